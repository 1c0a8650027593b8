// Package consul discovers and watches the services in Consul's catalog.
package consul

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/consul/agent"
	"github.com/weirlb/weir/internal/provider/longpoll"
)

// Options configure the connection to Consul and select services.
type Options struct {
	API        longpoll.Options
	Token      string // optional
	Datacenter string // empty means the agent's datacenter
	Namespace  string // empty means the token's namespace
	Mode       string // consistency mode: stale, consistent, or empty for the default
	Cached     bool   // the agent may respond from its cache

	Tags    provider.Tags
	Healthy []string      // check states in which an instance gets requests, such as passing
	Every   time.Duration // polling interval
	Watch   bool          // also watch for changes between polls

	ConnectByDefault bool // instances without the tag consulcatalog.connect use Consul Connect

	wait func(context.Context, time.Duration) bool // see provider.Schedule; set by tests
}

// Follow calls emit with the instances of all services, at once and after each change, until ctx ends. Whenever Consul
// cannot be read, it calls emit with the error and retries.
func Follow(ctx context.Context, o Options, emit func([]provider.Object, error)) {
	var parts provider.ServiceCache
	provider.Follow(ctx, provider.Schedule{Every: o.Every, Forgetful: true, Wait: o.wait},
		func() (provider.System, error) { return o.connect(&parts) },
		func(all []provider.Object, err error) { emit(all, withHint(err)) })
}

type catalog struct {
	Options
	client *agent.Client
	parts  *provider.ServiceCache
	seen   atomic.Int64             // instances in the last list, including unselected ones
	checks map[registrationID]int   // number of checks per instance in the last result of byNode
	nodes  map[string]nodeInstances // by name, from the last call of byNode
}

func (o Options) connect(parts *provider.ServiceCache) (provider.System, error) {
	client, err := agent.New(agent.Options{
		API: o.API, Token: o.Token, Datacenter: o.Datacenter, Namespace: o.Namespace, Mode: o.Mode, Cached: o.Cached,
	})
	if err != nil {
		return nil, err
	}
	o.Namespace = client.Namespace
	return &catalog{Options: o, client: client, parts: parts}, nil
}

func (c *catalog) Close() { c.client.Close() }

// Watch subscribes to changes of services and their health. Only polling finds changes of nodes.
func (c *catalog) Watch(ctx context.Context) (<-chan error, error) {
	if !c.Options.Watch {
		return nil, nil
	}
	services := c.client.Query("/v1/catalog/services", "")
	checks := c.client.Query("/v1/health/state/any", `Status != "passing"`)
	checks.Compare = true // the index also grows when only the output of a check changes
	return longpoll.Watch(ctx, services, checks)
}

// List reads the instances of all services that may be selected.
func (c *catalog) List(ctx context.Context) ([]provider.Object, error) {
	return c.parts.Consistent(func() ([]provider.Object, error) { return c.list(ctx) })
}

func (c *catalog) list(ctx context.Context) ([]provider.Object, error) {
	var tags map[string][]string // by service
	if err := c.client.Get(ctx, "/v1/catalog/services", &tags); err != nil {
		return nil, err
	}
	if len(tags) == 0 && c.Namespace == "" {
		return nil, errors.New("there is no service, not even Consul itself: it has lost its data, or the token " +
			"lacks service:read and node:read")
	}
	var services []string
	for name, all := range tags {
		if own := name == "consul" && len(all) == 0; !own && c.Tags.MayUse(all) {
			services = append(services, name)
		}
	}
	c.seen.Store(0)
	objects, err := c.read(ctx, services)
	if err == nil && len(services) > 0 && c.seen.Load() == 0 {
		return nil, errors.New("there are services, but no instance of any; if that stays so, " +
			"the token lacks node:read")
	}
	return objects, err
}

// read reads the instances by node or by service, whichever takes fewer requests.
func (c *catalog) read(ctx context.Context, services []string) ([]provider.Object, error) {
	if found, err := c.byNode(ctx, services); err == nil {
		known := make(map[string][]provider.Object, len(services))
		for _, service := range services {
			known[service] = c.objects(service, found[service])
		}
		return c.parts.Set(known), nil
	}
	return c.parts.Read(ctx, services, func(ctx context.Context, service string) ([]provider.Object, error) {
		list, err := c.instances(ctx, service)
		return c.objects(service, list), err
	})
}

func (c *catalog) instances(ctx context.Context, service string) (list []instance, err error) {
	err = c.client.Get(ctx, "/v1/health/service/"+service, &list)
	if err != nil && !errors.Is(err, longpoll.ErrNotFound) {
		return nil, err
	}
	return list, nil
}

func (c *catalog) objects(service string, list []instance) (all []provider.Object) {
	c.seen.Add(int64(len(list)))
	for i := range list {
		if o, ok := list[i].object(service, &c.Options); ok {
			all = append(all, o)
		}
	}
	return all
}

func withHint(err error) error {
	if errors.Is(err, longpoll.ErrFiltered) || longpoll.Forbidden(err) {
		return fmt.Errorf("%w; the token must be valid and have service:read and node:read", err)
	}
	return err
}

// instance is an instance of a service, as Consul's API returns it.
type instance struct {
	Node    node
	Service registration
	Checks  []check // of the instance and of its node
}

type node struct {
	Node    string // its name
	Address string
}

type registration struct {
	Service string // its name
	Kind    string
	ID      string // unique only within its node
	Address string // empty means the node's address
	Tags    []string
	Port    int
	Ports   []struct {
		Port    int
		Default bool
	}
	CreateIndex uint64
}

type check struct {
	Node      string
	ServiceID string // empty for a node check
	CheckID   string
	Status    string
}

// object converts the instance. It returns false if the instance is not selected.
func (i *instance) object(service string, options *Options) (provider.Object, bool) {
	// These kinds accept only Connect's mTLS, and a sidecar inherits the tags of its service.
	if slices.Contains([]string{"connect-proxy", "mesh-gateway", "terminating-gateway"}, i.Service.Kind) {
		return provider.Object{}, false
	}
	o, ok := options.Tags.Object(service, i.Service.Tags)
	if !ok {
		return o, false
	}
	o.Name = fmt.Sprintf("service %s on %s", cmp.Or(i.Service.ID, service), i.Node.Node)
	if state := worst(i.Checks); slices.Contains(options.Healthy, state) {
		o.Ready = true
	} else {
		o.Waiting = "a check is " + state
	}
	if options.Tags.Flag(&o, "connect", options.ConnectByDefault) {
		// A direct connection would bypass the intentions and the encryption of Connect.
		o.Ready, o.Waiting = false, "it uses Consul Connect, which weir does not support"
	}
	o.Created = time.Unix(int64(i.Service.CreateIndex), 0) // only the order matters
	o.SetAddress(cmp.Or(i.Service.Address, i.Node.Address), i.port())
	return o, true
}

func (i *instance) port() int {
	for _, p := range i.Service.Ports {
		if p.Default {
			return p.Port
		}
	}
	return i.Service.Port
}

// states lists the states of a check, from best to worst.
var states = []string{"passing", "warning", "critical", "maintenance"}

// worst returns the worst state of the checks. An unknown state is worse than any other.
func worst(checks []check) string {
	state := states[0]
	for _, c := range checks {
		if c.CheckID == "_node_maintenance" || strings.HasPrefix(c.CheckID, "_service_maintenance:") {
			c.Status = "maintenance"
		}
		if i := slices.Index(states, c.Status); i < 0 {
			return c.Status
		} else if i > slices.Index(states, state) {
			state = c.Status
		}
	}
	return state
}
