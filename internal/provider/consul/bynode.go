package consul

import (
	"context"
	"errors"
	"net/url"
	"slices"

	"github.com/weirlb/weir/internal/provider"
)

// fewServices are always read one by one.
const fewServices = 16

var errByService = errors.New("it takes fewer requests to read the services one by one")

// registrationID names an instance.
type registrationID struct{ node, id string }

func (i *instance) id() registrationID { return registrationID{i.Node.Node, i.Service.ID} }

// byNode returns the instances of services by the name of the service. It takes one request for each node and two more: a catalog usually has far more
// services than nodes. After an error, the services have to be read one by one.
func (c *catalog) byNode(ctx context.Context, services []string) (map[string][]instance, error) {
	// The agent only caches single services, and other namespaces do not show the checks of nodes. Stale answers come from different servers: one may
	// know an instance, and the next one not its checks yet.
	if len(services) <= fewServices || c.Cached || c.Namespace != "" || c.Mode == "stale" {
		return nil, errByService
	}
	var nodes []node
	if err := c.client.Get(ctx, "/v1/catalog/nodes", c.query, &nodes); err != nil {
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
	// Checks come last. Otherwise an instance that has just been registered would seem to have none, and so be healthy.
	var checks []check
	if err := c.client.Get(ctx, "/v1/health/state/any", c.query, &checks); err != nil {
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
	doubtful := make(map[string]bool)
	for _, list := range registered {
		for _, i := range list {
			service := i.Service.Service
			if _, wanted := found[service]; !wanted {
				continue
			}
			i.Checks = slices.Concat(byInstance[i.id()], byInstance[registrationID{node: i.Node.Node}])
			found[service] = append(found[service], i)
			// If a critical instance ends between these requests, its checks are gone. It must not seem to be healthy.
			doubtful[service] = doubtful[service] || len(i.Checks) < c.checks[i.id()]
		}
	}
	if err := c.readAgain(ctx, found, doubtful); err != nil {
		return nil, err
	}
	c.checks = make(map[registrationID]int)
	for _, list := range found {
		for _, i := range list {
			c.checks[i.id()] = len(i.Checks)
		}
	}
	return found, nil
}

// readAgain reads some of the services one by one.
func (c *catalog) readAgain(ctx context.Context, found map[string][]instance, wanted map[string]bool) error {
	var services []string
	for service, doubtful := range wanted {
		if doubtful {
			services = append(services, service)
		}
	}
	lists, err := provider.ReadAll(ctx, services, c.instances)
	for i := range lists {
		found[services[i]] = lists[i]
	}
	return err
}

// onNode returns the instances on a node, without their checks.
func (c *catalog) onNode(ctx context.Context, name string) (all []instance, err error) {
	var answer *struct {
		Node     node
		Services map[string]registration
	}
	if err := c.client.Get(ctx, "/v1/catalog/node/"+url.PathEscape(name), c.query, &answer); err != nil || answer == nil { // null = the node has just ended
		return nil, err
	}
	for _, r := range answer.Services {
		all = append(all, instance{Node: answer.Node, Service: r})
	}
	return all, nil
}
