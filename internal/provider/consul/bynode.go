package consul

import (
	"context"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"slices"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/longpoll"
)

// fewServices is the number of services up to which they are always read one by one.
const fewServices = 16

var errByService = errors.New("it takes fewer requests to read the services one by one")

type registrationID struct{ node, id string }

func (i *instance) id() registrationID { return registrationID{i.Node.Node, i.Service.ID} }

// byNode returns the instances of each service. It takes one request per node plus two, and a catalog usually has far
// fewer nodes than services. After an error, the caller must read the services one by one.
func (c *catalog) byNode(ctx context.Context, services []string) (map[string][]instance, error) {
	// The agent caches only single services, and other namespaces hide node checks. Stale responses come from different
	// servers, so one may list an instance whose checks the next does not have yet.
	if len(services) <= fewServices || c.Cached || c.Namespace != "" || c.Mode == "stale" {
		return nil, errByService
	}
	var nodes []node
	if err := c.client.Get(ctx, "/v1/catalog/nodes", &nodes); err != nil {
		return nil, err
	}
	if len(nodes) == 0 || len(nodes) >= len(services) {
		return nil, errByService
	}
	names := make([]string, len(nodes))
	for i, n := range nodes {
		names[i] = n.Node
	}
	registered, err := provider.ReadAll(ctx, names, c.onNode)
	if err != nil {
		return nil, err
	}
	// Read the checks last. Otherwise, a newly registered instance would have no checks and appear healthy.
	var checks []check
	if err := c.client.Get(ctx, "/v1/health/state/any", &checks); err != nil {
		return nil, err
	}
	byInstance := make(map[registrationID][]check)
	for _, check := range checks {
		id := registrationID{check.Node, check.ServiceID}
		byInstance[id] = append(byInstance[id], check)
	}
	found := make(map[string][]instance, len(services))
	for _, service := range services {
		found[service] = nil
	}
	var suspect []string
	c.nodes = make(map[string]nodeInstances, len(names))
	for n, on := range registered {
		c.nodes[names[n]] = on
		for _, i := range on.instances {
			service := i.Service.Service
			if _, wanted := found[service]; !wanted {
				continue
			}
			i.Checks = slices.Concat(byInstance[i.id()], byInstance[registrationID{node: i.Node.Node}])
			found[service] = append(found[service], i)
			// A critical instance that is deregistered meanwhile loses its checks, but must not appear healthy.
			if len(i.Checks) < c.checks[i.id()] {
				suspect = append(suspect, service)
			}
		}
	}
	suspect = slices.Compact(slices.Sorted(slices.Values(suspect)))
	reread, err := provider.ReadAll(ctx, suspect, c.instances)
	if err != nil {
		return nil, err
	}
	for i, service := range suspect {
		found[service] = reread[i]
	}
	c.checks = make(map[registrationID]int)
	for _, list := range found {
		for _, i := range list {
			c.checks[i.id()] = len(i.Checks)
		}
	}
	return found, nil
}

// nodeInstances are the instances on a node, without their checks.
type nodeInstances struct {
	sum       [sha256.Size]byte // of the response
	instances []instance
}

// onNode reads a node, and decodes the response if it has changed.
func (c *catalog) onNode(ctx context.Context, name string) (on nodeInstances, err error) {
	var text longpoll.Text
	if err := c.client.Get(ctx, "/v1/catalog/node/"+name, &text); err != nil {
		return on, err
	}
	if on.sum = sha256.Sum256([]byte(text)); on.sum == c.nodes[name].sum {
		return c.nodes[name], nil
	}
	var response struct { // null means that the node has just left
		Node     node
		Services map[string]registration
	}
	err = json.Unmarshal([]byte(text), &response)
	for _, r := range response.Services {
		on.instances = append(on.instances, instance{Node: response.Node, Service: r})
	}
	return on, err
}
