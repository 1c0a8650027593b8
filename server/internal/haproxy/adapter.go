// Package haproxy lets tools that were written for HAProxy read statistics and drain servers. It translates HAProxy's
// CSV and runtime commands to and from the functions behind the admin API.
package haproxy

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/topology"
)

// API is what an Adapter needs of the server. The functions may block, and must be safe for concurrent use.
type API struct {
	State     func(admin.Part) *admin.State
	Override  func(context.Context, admin.Order) (admin.Ordered, error)
	Overrides func() []admin.StandingOrder
	Close     func(admin.CloseConnections) (int, error)
	View      func() *topology.View
	Phase     func() control.Phase
}

// Adapter presents the server in HAProxy's terms. It is safe for concurrent use.
type Adapter struct {
	api API

	// HAProxy's states MAINT and DRAIN are both a drain in weir, but tools wait for the state that they have set.
	mu          sync.Mutex
	maintenance map[string]time.Time // when each BACKEND/SERVER was set to MAINT
}

// New returns an adapter.
func New(api API) *Adapter { return &Adapter{api: api, maintenance: make(map[string]time.Time)} }

// backend is a service with its servers.
type backend struct {
	name    string
	service *admin.Service
	servers []*server
}

// server is what HAProxy knows as one server. A host name can have several addresses.
type server struct {
	name        string
	path        string           // BACKEND/SERVER
	addresses   []*admin.Backend // not empty
	maintenance bool
}

// read returns the current state, and its services as backends.
func (a *Adapter) read() (*admin.State, []*backend) {
	state := a.api.State(admin.Services | admin.Backends)
	backends := backendsOf(state)
	servers := addServers(backends, state)

	a.mu.Lock()
	defer a.mu.Unlock()
	for path, since := range a.maintenance {
		s := servers[path]
		if s != nil && s.drained() {
			s.maintenance = true
		} else if since.Before(state.Now) {
			delete(a.maintenance, path) // the server has been removed, or undrained in another way
		}
	}
	return state, backends
}

func backendsOf(state *admin.State) (all []*backend) {
	taken := make(map[string]bool)
	for _, protocol := range []string{"tcp", "http", "udp"} {
		for i := range state.Services {
			s := &state.Services[i]
			if s.Protocol != protocol {
				continue
			}
			name := plainName(s.Name)
			if taken[name] {
				name += "@" + protocol
			}
			taken[name] = true
			all = append(all, &backend{name: name, service: s})
		}
	}
	return all
}

// addServers gives the backends their servers, and returns all servers by path.
func addServers(backends []*backend, state *admin.State) map[string]*server {
	type serviceID struct{ protocol, name string }
	byService := make(map[serviceID]*backend)
	for _, b := range backends {
		byService[serviceID{b.service.Protocol, b.service.Name}] = b
	}
	servers := make(map[string]*server)
	for i := range state.Backends {
		address := &state.Backends[i]
		b := byService[serviceID{address.Protocol, address.Service}]
		if b == nil {
			continue // its service has been removed
		}
		name := plainName(cmp.Or(address.Name, address.Address))
		path := b.name + "/" + name
		if servers[path] == nil {
			servers[path] = &server{name: name, path: path}
			b.servers = append(b.servers, servers[path])
		}
		servers[path].addresses = append(servers[path].addresses, address)
	}
	return servers
}

// plainName replaces the characters that separate fields or commands. Names can come from providers and from DNS, and
// tools copy them into commands.
func plainName(name string) string {
	return strings.Map(func(r rune) rune {
		if r <= ' ' || r > '~' || strings.ContainsRune(`,;"/\`, r) {
			return '_'
		}
		return r
	}, name)
}

func (s *server) drained() bool {
	return !slices.ContainsFunc(s.addresses, func(b *admin.Backend) bool { return !b.Draining })
}

// status returns HAProxy's word for the best state among the server's addresses.
func (s *server) status() string {
	if s.maintenance {
		return "MAINT"
	}
	status := "DOWN"
	for _, b := range s.addresses {
		switch {
		case b.Health == "down" || !b.EjectedUntil.IsZero():
		case b.Draining || b.Weight == 0:
			status = "DRAIN"
		default:
			return "UP"
		}
	}
	return status
}

// setMaintenance records which of the two states a server's drain stands for.
func (a *Adapter) setMaintenance(path string, on bool) {
	a.mu.Lock()
	defer a.mu.Unlock()
	delete(a.maintenance, path)
	if on {
		a.maintenance[path] = time.Now()
	}
}

func (a *Adapter) inMaintenance() []string {
	a.mu.Lock()
	defer a.mu.Unlock()
	return slices.Collect(maps.Keys(a.maintenance))
}
