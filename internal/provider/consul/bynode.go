package consul

import (
	"context"
	"errors"
	"slices"

	"github.com/weirlb/weir/internal/provider"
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
	for _, list := range registered {
		for _, i := range list {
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

// onNode returns the instances on a node, without their checks.
func (c *catalog) onNode(ctx context.Context, name string) (all []instance, err error) {
	var response *struct {
		Node     node
		Services map[string]registration
	}
	err = c.client.Get(ctx, "/v1/catalog/node/"+name, &response)
	if err != nil || response == nil { // null means that the node has just left
		return nil, err
	}
	for _, r := range response.Services {
		all = append(all, instance{Node: response.Node, Service: r})
	}
	return all, nil
}
