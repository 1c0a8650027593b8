package plan

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// WeightedChildren returns the services to which the one with a key distributes by weight, nil if it is not weighted.
func (p *Plan) WeightedChildren(key ServiceKey) []Child {
	if key.Protocol != HTTP {
		return p.Services[key].Weighted
	}
	if w := p.HTTP.Services[key.Name].Weighted; w != nil {
		return w.Children
	}
	return nil
}

// WeightedKeys returns the keys of all weighted services.
func (p *Plan) WeightedKeys() (keys []ServiceKey) {
	for key, s := range p.Services {
		if s.Weighted != nil {
			keys = append(keys, key)
		}
	}
	for name, s := range p.HTTP.Services {
		if s.Weighted != nil {
			keys = append(keys, HTTP.Key(name))
		}
	}
	slices.SortFunc(keys, ServiceKey.Compare)
	return keys
}

// ChildKeys returns the keys of the services to which the one with a key distributes in any way.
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

// Below returns the key of a service and those of all to which it distributes, directly or not.
func (p *Plan) Below(key ServiceKey) map[ServiceKey]bool {
	found := make(map[ServiceKey]bool)
	var add func(ServiceKey)
	add = func(key ServiceKey) {
		if !found[key] {
			found[key] = true
			for _, child := range p.ChildKeys(key) {
				add(child)
			}
		}
	}
	add(key)
	return found
}

// UsersOf returns the keys of the TCP and UDP services that are among some, or distribute to one of them.
func (p *Plan) UsersOf(keys []ServiceKey) []ServiceKey {
	uses := make(map[ServiceKey]bool) // has the services that were looked at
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

// ServicesOf returns the keys of the services that the routers of entrypoints name, sorted.
func (p *Plan) ServicesOf(entrypoints []string) (keys []ServiceKey) {
	var addHTTP func(routes []HTTPRoute)
	addHTTP = func(routes []HTTPRoute) {
		for _, r := range routes {
			if service := p.HTTP.Routers[r.Router].Service; service != "" {
				keys = append(keys, HTTP.Key(service))
			}
			addHTTP(r.Below)
		}
	}
	for _, name := range entrypoints {
		e := p.Entrypoints[name]
		for _, router := range e.Routers {
			keys = append(keys, p.Routers[router].Service)
		}
		if e.HTTP != nil {
			addHTTP(e.HTTP.Routes)
		}
		if e.UDP != nil {
			for _, router := range e.UDP.Routers {
				keys = append(keys, p.UDPRouters[router].Service)
			}
		}
	}
	slices.SortFunc(keys, ServiceKey.Compare)
	return slices.Compact(keys)
}

// ElectsPrimary reports whether weir decides which server of the pool is the primary, and not Patroni or Sentinel.
func (p *Pool) ElectsPrimary() bool {
	if p == nil || p.Check == nil {
		return false
	}
	role := p.Check.Params.Role
	return role.Want == health.Primary && p.Check.Kind != "patroni" && len(role.Sentinel.Servers) == 0
}

// Lists reports whether servers has an item: an address, or the name of the source for a host name.
func (p *Pool) Lists(item string) bool {
	return slices.ContainsFunc(p.Endpoints, func(e upstream.Endpoint) bool { return upstream.Show(e.Addr) == item }) ||
		slices.ContainsFunc(p.Sources, func(s Source) bool { return s.Name() == item })
}

// AddrSet returns the set of addresses.
func AddrSet(endpoints []upstream.Endpoint) map[netip.AddrPort]bool {
	set := make(map[netip.AddrPort]bool, len(endpoints))
	for _, e := range endpoints {
		set[e.Addr] = true
	}
	return set
}
