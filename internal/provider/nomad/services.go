// Package nomad discovers and watches the services that are registered in Nomad.
package nomad

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/longpoll"
)

// Options configure the connection to Nomad and select services.
type Options struct {
	API       longpoll.Options
	Token     string // optional
	Region    string // empty means the agent's region
	Namespace string // empty means the default namespace
	Stale     bool   // servers other than the leader may respond

	Tags  provider.Tags
	Every time.Duration // polling interval
	Gap   time.Duration // minimum time between two lists
	Watch bool          // also watch for changes between polls

	subscribeTimeout time.Duration                             // zero means the default; set by tests
	wait             func(context.Context, time.Duration) bool // see provider.Schedule; set by tests
}

// Follow calls emit with the instances of all services, at once and after each change, until ctx ends. Whenever Nomad
// cannot be read, it calls emit with the error and retries.
func Follow(ctx context.Context, o Options, emit func([]provider.Object, error)) {
	var parts provider.ServiceCache
	provider.Follow(ctx, provider.Schedule{Every: o.Every, Gap: o.Gap, Forgetful: true, Wait: o.wait},
		func() (provider.System, error) { return o.connect(&parts) },
		func(all []provider.Object, err error) { emit(all, o.withHint(err)) })
}

type services struct {
	Options
	client *longpoll.Client
	query  url.Values // sent with every request
	parts  *provider.ServiceCache

	changed changed
	read    time.Time // when this connection last read all services; zero if never
}

func (o Options) connect(parts *provider.ServiceCache) (provider.System, error) {
	if o.Token != "" {
		o.API.Headers = http.Header{"X-Nomad-Token": {o.Token}}
	}
	client, err := longpoll.New(o.API)
	if err != nil {
		return nil, err
	}
	flags := map[string]bool{"stale": o.Stale}
	query := longpoll.Params(map[string]string{"region": o.Region, "namespace": o.Namespace}, flags)
	return &services{Options: o, client: client, query: query, parts: parts}, nil
}
func (s *services) Close() { s.client.Close() }

func (s *services) Watch(ctx context.Context) (<-chan error, error) {
	if !s.Options.Watch {
		return nil, nil
	}
	if events := s.subscribe(ctx); events != nil {
		return events, nil
	}
	return longpoll.Watch(ctx, s.client.Query("/v1/services", s.query))
}

// List returns the instances of all services that may be selected. Between polls, it rereads only changed services.
func (s *services) List(ctx context.Context) ([]provider.Object, error) {
	again := false
	return s.parts.Consistent(func() ([]provider.Object, error) {
		if again {
			for _, service := range s.parts.Emptied() {
				s.changed.add(service) // without a named service, all would be read again
			}
		}
		all, err := s.list(ctx, again)
		again = true
		return all, err
	})
}

// list requests the names of all services only if that is necessary, or if withNames is set.
func (s *services) list(ctx context.Context, withNames bool) ([]provider.Object, error) {
	changed, began := s.changed.take(), time.Now()
	if len(changed) == 0 || began.Sub(s.read) >= s.Every {
		changed, s.read = nil, began
	} else if !withNames {
		if all, ok := s.parts.Update(ctx, slices.Collect(maps.Keys(changed)), s.instances); ok {
			return all, nil
		}
	}
	var namespaces []struct {
		Services []struct {
			ServiceName string
			Tags        []string // of all instances
		}
	}
	if err := s.client.Get(ctx, "/v1/services", s.query, &namespaces); err != nil {
		return nil, err
	}
	if namespaces == nil { // null is not a list
		return nil, errors.New("the answer is not a list of services")
	}
	var names []string
	for _, n := range namespaces {
		for _, service := range n.Services {
			if s.Tags.MayUse(service.Tags) {
				names = append(names, service.ServiceName)
			}
		}
	}
	return s.parts.Read(ctx, names, func(ctx context.Context, service string) ([]provider.Object, error) {
		if known, ok := s.parts.Known(service); ok && changed != nil && !changed[service] {
			return known, nil
		}
		objects, err := s.instances(ctx, service)
		if err != nil {
			s.changed.add(service)
		}
		return objects, err
	})
}

func (s *services) instances(ctx context.Context, service string) (all []provider.Object, err error) {
	var list []struct {
		ID, AllocID, Address string
		Tags                 []string
		Port                 int
		CreateIndex          uint64
	}
	err = s.client.Get(ctx, "/v1/service/"+url.PathEscape(service), s.query, &list)
	if err != nil && !errors.Is(err, longpoll.ErrNotFound) {
		return nil, err
	}
	selected := false
	for _, i := range list {
		selected = selected || s.Tags.MayUse(i.Tags)
		o, ok := s.Tags.Object(service, i.Tags)
		if !ok {
			continue
		}
		o.Name = fmt.Sprintf("service %s in allocation %.8s", service, i.AllocID)
		o.Ready = true                                 // this API does not report health
		o.Created = time.Unix(int64(i.CreateIndex), 0) // only the order matters
		o.SetAddress(i.Address, i.Port)
		all = append(all, o)
	}
	if !selected {
		return nil, nil
	}
	return all, nil
}

func (o *Options) withHint(err error) error {
	if longpoll.Forbidden(err) {
		return fmt.Errorf("%w; the token must be valid and have the capability read-job in the namespace %s",
			err, cmp.Or(o.Namespace, "default"))
	}
	return err
}
