package plan

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// WeightedChildren returns the children of a weighted service, or nil for any other service.
func (p *Plan) WeightedChildren(key ServiceKey) []Child {
	if key.Protocol != HTTP {
		return p.Services[key].Weighted
	}
	if w := p.HTTP.Services[key.Name].Weighted; w != nil {
		return w.Children
	}
	return nil
}

// serviceKeys returns the keys of the services of all protocols, in no particular order.
func (p *Plan) serviceKeys() []ServiceKey {
	keys := slices.AppendSeq(make([]ServiceKey, 0, len(p.Services)+len(p.HTTP.Services)), maps.Keys(p.Services))
	for name := range p.HTTP.Services {
		keys = append(keys, HTTP.Key(name))
	}
	return keys
}

// WeightedKeys returns the sorted keys of all weighted services.
func (p *Plan) WeightedKeys() []ServiceKey {
	keys := slices.DeleteFunc(p.serviceKeys(), func(key ServiceKey) bool { return p.WeightedChildren(key) == nil })
	slices.SortFunc(keys, ServiceKey.Compare)
	return keys
}

// ChildKeys returns the keys of the services that a service distributes to, whatever its type.
func (p *Plan) ChildKeys(key ServiceKey) (keys []ServiceKey) {
	names := p.Services[key].Children()
	if key.Protocol == HTTP {
		names = p.HTTP.Services[key.Name].Children()
	}
	for _, name := range names {
		keys = append(keys, key.Protocol.Key(name))
	}
	return keys
}

// Reachable returns the keys of a service and of all services that it distributes to, directly or indirectly.
func (p *Plan) Reachable(key ServiceKey) map[ServiceKey]bool {
	found := make(map[ServiceKey]bool)
	p.walk(key, found)
	return found
}

// descendants is like Reachable, but returns the keys in depth-first order.
func (p *Plan) descendants(key ServiceKey) []ServiceKey {
	return p.walk(key, make(map[ServiceKey]bool))
}

func (p *Plan) walk(key ServiceKey, seen map[ServiceKey]bool) []ServiceKey {
	if seen[key] {
		return nil
	}
	seen[key] = true
	keys := []ServiceKey{key}
	for _, child := range p.ChildKeys(key) {
		keys = append(keys, p.walk(child, seen)...)
	}
	return keys
}

// Dependents returns the TCP and UDP services that are in keys, or that distribute to one of these, even indirectly.
func (p *Plan) Dependents(keys []ServiceKey) []ServiceKey {
	uses := make(map[ServiceKey]bool) // has an entry for each visited service
	for _, key := range keys {
		uses[key] = true
	}
	var isUser func(ServiceKey) bool
	isUser = func(key ServiceKey) bool {
		if _, known := uses[key]; !known {
			uses[key] = slices.ContainsFunc(p.ChildKeys(key), isUser)
		}
		return uses[key]
	}
	return slices.DeleteFunc(SortedKeys(p.Services), func(key ServiceKey) bool { return !isUser(key) })
}

// ServicesOf returns the sorted keys of the services that the routers of the given entrypoints refer to.
func (p *Plan) ServicesOf(entrypoints []string) (keys []ServiceKey) {
	var addHTTP func(routes []HTTPRoute)
	addHTTP = func(routes []HTTPRoute) {
		for _, r := range routes {
			if service := p.HTTP.Routers[r.Router].Service; service != "" {
				keys = append(keys, HTTP.Key(service))
			}
			addHTTP(r.Children)
		}
	}
	for _, name := range entrypoints {
		e := p.Entrypoints[name]
		for _, router := range e.Routers {
			keys = append(keys, p.Routers[router].Service)
		}
		addHTTP(e.httpRoutes())
		for _, router := range e.udpRouters() {
			keys = append(keys, p.UDPRouters[router].Service)
		}
	}
	slices.SortFunc(keys, ServiceKey.Compare)
	return slices.Compact(keys)
}

// ElectsPrimary reports whether weir, rather than Patroni or Sentinel, decides which server is the primary.
func (p *Pool) ElectsPrimary() bool { return p.decidesRole(health.Primary) }

// ScreensReplicas reports whether weir, rather than Patroni or Sentinel, decides which replicas have the right data.
func (p *Pool) ScreensReplicas() bool { return p.decidesRole(health.Replica) }

func (p *Pool) decidesRole(want health.Role) bool {
	if p == nil || p.Check == nil {
		return false
	}
	role := p.Check.Params.Role
	return role.Want == want && p.Check.Kind != "patroni" && len(role.Sentinel.Servers) == 0
}

// HasServer reports whether the pool lists a server. item is an address, or the Source.Name of a host name.
func (p *Pool) HasServer(item string) bool {
	return slices.ContainsFunc(p.Endpoints, func(e upstream.Endpoint) bool { return upstream.Show(e.Addr) == item }) ||
		slices.ContainsFunc(p.Sources, func(s Source) bool { return s.Name() == item })
}

// AddrSet returns the addresses of endpoints as a set.
func AddrSet(endpoints []upstream.Endpoint) map[netip.AddrPort]bool {
	set := make(map[netip.AddrPort]bool, len(endpoints))
	for _, e := range endpoints {
		set[e.Addr] = true
	}
	return set
}

// RouterEntrypoints maps each router to its entrypoints. It is built once per plan, because searching all entrypoints
// for each router takes quadratic time.
type RouterEntrypoints struct {
	TCP, UDP map[string][]string // sorted names of entrypoints
	HTTP     map[string]*HTTPRouterEntrypoints
}

// HTTPRouterEntrypoints lists the entrypoints of an HTTP router, with the settings that they add to the router.
type HTTPRouterEntrypoints struct {
	Entrypoints []string
	Middlewares []string
	TLS         bool
}

// NewRouterEntrypoints builds the index for a plan.
func NewRouterEntrypoints(p *Plan) *RouterEntrypoints {
	out := &RouterEntrypoints{
		TCP: make(map[string][]string), UDP: udpEntrypoints(p),
		HTTP: make(map[string]*HTTPRouterEntrypoints, len(p.HTTP.Routers)),
	}
	for _, name := range control.SortedKeys(p.Entrypoints) {
		e := p.Entrypoints[name]
		for _, router := range e.Routers {
			out.TCP[router] = append(out.TCP[router], name)
		}
		out.addHTTPEntrypoint(name, e.httpRoutes())
	}
	return out
}

func udpEntrypoints(p *Plan) map[string][]string {
	byRouter := make(map[string][]string)
	for _, name := range control.SortedKeys(p.Entrypoints) {
		e := p.Entrypoints[name]
		for _, router := range e.udpRouters() {
			byRouter[router] = append(byRouter[router], name)
		}
	}
	return byRouter
}

// Replace returns the index for a plan that Patch has derived from the plan of p.
func (p *RouterEntrypoints) Replace(to *Plan, scope Scope) *RouterEntrypoints {
	out, part := *p, NewRouterEntrypoints(to.only(scope))
	patchMap(&out.TCP, p.TCP, part.TCP, scope.TCP.Routers)
	if len(scope.UDP.Routers) > 0 {
		out.UDP = udpEntrypoints(to)
	}
	patchMap(&out.HTTP, p.HTTP, part.HTTP, scope.HTTP.Routers)
	return &out
}

// addHTTPEntrypoint adds an entrypoint to its HTTP routers. If a router has several routes there, only the first
// counts.
func (p *RouterEntrypoints) addHTTPEntrypoint(entrypoint string, routes []HTTPRoute) {
	for _, r := range routes {
		w := p.HTTP[r.Router]
		if w == nil {
			w = new(HTTPRouterEntrypoints)
			p.HTTP[r.Router] = w
		}
		if n := len(w.Entrypoints); n > 0 && w.Entrypoints[n-1] == entrypoint {
			continue
		}
		w.Entrypoints = append(w.Entrypoints, entrypoint)
		w.Middlewares = r.Middlewares
		w.TLS = w.TLS || r.TLSKey != ""
		p.addHTTPEntrypoint(entrypoint, r.Children)
	}
}
