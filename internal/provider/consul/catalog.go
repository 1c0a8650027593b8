// Package consul finds the services in Consul's catalog and follows their changes.
package consul

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/longpoll"
)

// Options say where Consul is, and which services count.
type Options struct {
	API        longpoll.Options
	Token      string // empty = none
	Datacenter string // empty = that of the agent
	Namespace  string // empty = that of the token
	Mode       string // of consistency: stale or consistent; empty = default
	Cached     bool   // the agent may answer from its cache

	Tags    provider.Tags
	Healthy []string      // states of an instance that gets requests, such as passing
	Every   time.Duration // time between two requests for everything
	Watch   bool          // follow changes in the meantime

	ConnectByDefault bool // instances without the tag consulcatalog.connect use Consul Connect

	pause func(context.Context, time.Duration) bool // as in provider.Schedule
}

// Follow calls emit with the instances of all services, first at once and then after each change, until ctx ends. It calls emit with an error
// whenever Consul cannot be read, and goes on trying.
func Follow(ctx context.Context, o Options, emit func([]provider.Object, error)) {
	var parts provider.Parts
	provider.Follow(ctx, provider.Schedule{Every: o.Every, Forgetful: true, Pause: o.pause}, func() (provider.System, error) { return o.connect(&parts) }, func(all []provider.Object, err error) {
		emit(all, explained(err))
	})
}

// catalog is a connection to an agent.
type catalog struct {
	Options
	client *longpoll.Client
	query  url.Values // of all requests
	parts  *provider.Parts
	seen   atomic.Int64           // instances in the last list, used or not
	checks map[registrationID]int // of each instance in the last list that was read by node; see byNode
}

func (o Options) connect(parts *provider.Parts) (provider.System, error) {
	if o.Token != "" {
		o.API.Headers = http.Header{"X-Consul-Token": {o.Token}}
	}
	client, err := longpoll.New(o.API)
	if err != nil {
		return nil, err
	}
	c := &catalog{Options: o, client: client, query: make(url.Values), parts: parts}
	for name, value := range map[string]string{"dc": o.Datacenter, "ns": o.Namespace} {
		if value != "" {
			c.query.Set(name, value)
		}
	}
	if o.Mode != "" {
		c.query.Set(o.Mode, "")
	}
	if o.Cached {
		c.query.Set("cached", "")
	}
	return c, nil
}

func (c *catalog) Close() { c.client.Close() }

// Watch waits for changes of services and of their health. Those of nodes are found by the regular requests.
func (c *catalog) Watch(ctx context.Context) (<-chan error, error) {
	if !c.Options.Watch {
		return nil, nil
	}
	sick := url.Values{"filter": {`Status != "passing"`}}
	maps.Copy(sick, c.query)
	services, checks := c.client.Query("/v1/catalog/services", c.query), c.client.Query("/v1/health/state/any", sick)
	checks.Compare = true // the index also grows when only the output of a check is another one
	return longpoll.Watch(ctx, services, checks)
}

// List reads the instances of all services that may be of use.
func (c *catalog) List(ctx context.Context) ([]provider.Object, error) {
	var tags map[string][]string // by service
	if err := c.client.Get(ctx, "/v1/catalog/services", c.query, &tags); err != nil {
		return nil, err
	}
	if len(tags) == 0 && c.Namespace == "" {
		return nil, errors.New("there is no service, not even Consul itself: it has lost its data, or the token lacks service:read and node:read")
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
		return nil, errors.New("there are services, but no instance of any; if that stays so, the token lacks node:read")
	}
	return objects, err
}

// read reads the instances of services in the way that takes fewer requests.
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

// instances reads the instances of one service.
func (c *catalog) instances(ctx context.Context, service string) (list []instance, err error) {
	err = c.client.Get(ctx, "/v1/health/service/"+url.PathEscape(service), c.query, &list)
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

// explained adds to an error what mends it.
func explained(err error) error {
	status := new(longpoll.StatusError)
	if errors.Is(err, longpoll.ErrFiltered) || errors.As(err, &status) && status.Code == http.StatusForbidden {
		return fmt.Errorf("%w; the token must be valid and have service:read and node:read", err)
	}
	return err
}
