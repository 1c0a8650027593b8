package status

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/objectid"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

func isFiltered(f admin.Filter) bool {
	return f.Protocol != "" || f.Router != "" || f.Service != "" || f.Middleware != "" || f.Backends != nil
}

// narrow returns a view with only the services, backends and sources that a filter selects. It compares every backend
// and source, which is thousands of times cheaper than reading their counters.
func narrow(v *topology.View, f admin.Filter) *topology.View {
	if !isFiltered(f) {
		return v
	}
	out := *v
	out.Backends, out.Sources = nil, nil
	if f.Service != "" {
		out.Pools = make(map[plan.ServiceKey]*topology.PoolView)
		for _, p := range []plan.Protocol{plan.TCP, plan.UDP, plan.HTTP} {
			maps.Copy(out.Pools, only(v.Pools, f.Service, p.Key(f.Service)))
		}
	}
	out.Services, out.UDPServices, out.HTTP.Services = nil, nil, nil
	if f.NoCounters {
		out.HTTP.Routers = nil
	}
	if f.Router != "" || f.Middleware != "" {
		return &out
	}
	if selects(f, plan.TCP) {
		out.Services = only(v.Services, f.Service, plan.TCP.Key(f.Service))
	}
	if selects(f, plan.UDP) {
		out.UDPServices = only(v.UDPServices, f.Service, plan.UDP.Key(f.Service))
	}
	if selects(f, plan.HTTP) {
		out.HTTP.Services = only(v.HTTP.Services, f.Service, f.Service)
	}
	if f.ProvidedServices {
		out.HTTP.Services = maps.Clone(out.HTTP.Services)
		maps.DeleteFunc(out.HTTP.Services, func(name string, _ *exchange.Service) bool {
			return !objectid.HasProvider(name)
		})
	}
	selected := func(key plan.ServiceKey) bool {
		return (f.Service == "" || key.Name == f.Service) && selects(f, key.Protocol)
	}
	hasAddress := addressFilter(f.Backends)
	for i := range v.Backends {
		if b := &v.Backends[i]; selected(b.Service) && hasAddress(b.Backend) {
			out.Backends = append(out.Backends, *b)
		}
	}
	for _, s := range v.Sources {
		if selected(s.Key) {
			out.Sources = append(out.Sources, s)
		}
	}
	return &out
}

func selects(f admin.Filter, p plan.Protocol) bool {
	return f.Protocol == "" || f.Protocol == string(p)
}

// only returns a map with at most the entry for key, or all entries if name is empty.
func only[K comparable, V any](all map[K]V, name string, key K) map[K]V {
	if name == "" {
		return all
	}
	if v, ok := all[key]; ok {
		return map[K]V{key: v}
	}
	return nil
}

// addressFilter returns a function that selects at least the backends with these addresses, or all if there are none.
func addressFilter(addresses []string) func(*upstream.Backend) bool {
	var parsed []netip.AddrPort
	for _, text := range addresses {
		if addr, err := netip.ParseAddrPort(text); err == nil {
			parsed = append(parsed, addr)
		}
	}
	all := len(addresses) == 0 || len(parsed) < len(addresses) // the path of a Unix socket cannot be parsed
	return func(b *upstream.Backend) bool { return all || slices.Contains(parsed, b.Addr()) }
}

// routerStates returns the routers that a filter selects.
func routerStates(v *topology.View, f admin.Filter) (all []admin.Router) {
	uses := func(service string, middlewares []string) bool {
		return (f.Service == "" || service == f.Service) &&
			(f.Middleware == "" || slices.Contains(middlewares, f.Middleware))
	}
	if selects(f, plan.TCP) {
		all = appendStates(all, v, routerNames(v.Plan.Routers, f, func(r plan.Router) bool {
			return uses(r.Service.Name, r.Middlewares)
		}), tcpRouterState)
	}
	if selects(f, plan.UDP) {
		all = appendStates(all, v, routerNames(v.Plan.UDPRouters, f, func(r plan.UDPRouter) bool {
			return uses(r.Service.Name, r.Middlewares)
		}), udpRouterState)
	}
	switch {
	case !selects(f, plan.HTTP):
	case f.Middleware == "":
		all = appendStates(all, v, routerNames(v.Plan.HTTP.Routers, f, func(r plan.HTTPRouter) bool {
			return uses(r.Service, nil)
		}), httpRouterState)
	default:
		all = appendStates(all, v, routerNames(v.RouterEntrypoints.HTTP, f, func(r *plan.HTTPRouterEntrypoints) bool {
			return slices.Contains(r.Middlewares, f.Middleware)
		}), httpRouterState)
	}
	return all
}

// routerNames returns the sorted names of the routers that a filter selects and that keep returns true for.
func routerNames[R any](routers map[string]R, f admin.Filter, keep func(R) bool) (names []string) {
	for name, r := range only(routers, f.Router, f.Router) {
		if (!f.ProvidedRouters || objectid.HasProvider(name)) && keep(r) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
