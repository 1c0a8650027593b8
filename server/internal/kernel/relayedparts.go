package kernel

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
)

// addRelayedOrigins adds former origins for the entrypoints without kernel forwarding that share a port with one of the
// services of the last update. Such an entrypoint may have taken over addresses with open flows.
func (k *Forwarder) addRelayedOrigins() {
	type port struct {
		network string
		number  uint16
	}
	changed := make(map[port][]*nat.Service)
	for name, s := range k.removed.services {
		if s.Direct || (k.poolOf(name) != nil && slices.Equal(s.Addrs, k.addrsOf(name))) {
			continue
		}
		for _, addr := range s.Addrs {
			key := port{s.Network, addr.Port()}
			changed[key] = append(changed[key], &s)
		}
	}
	if len(changed) == 0 {
		return
	}
	for name, e := range k.topology.Entrypoints() {
		p := k.topology.Plan().Entrypoints[name]
		seen := make(map[*nat.Service]bool)
		for _, addr := range e.Addrs() {
			for _, s := range changed[port{p.Network(), addr.Port()}] {
				if !seen[s] && k.poolOf(name) == nil {
					seen[s] = true
					k.addOriginsLike(s, name, addr)
				}
			}
		}
	}
}

// addOriginsLike adds former origins from an entrypoint to those servers of a service that the entrypoint leads to.
func (k *Forwarder) addOriginsLike(s *nat.Service, entrypoint string, local netip.AddrPort) {
	for _, addr := range s.Inactive {
		server := nat.Server{Service: entrypoint, Addr: addr}
		path := k.findPath(server, local, s.Network == "udp")
		if k.origins[server] == nil && k.topology.Pool(path.Pool) != nil {
			k.origins[server] = &origin{path: path, keepClient: s.KeepClient, noEvents: s.NoEvents}
		}
	}
}

// claimRelayed gives a former service the open flows at the addresses of the entrypoint with its name.
func (k *Forwarder) claimRelayed(s *nat.Service, o *origin) {
	if o.path.Entrypoint != s.Name {
		return
	}
	lists := k.topology.Plan().AllowLists(&plan.Kernel{Router: o.path.Router, Service: o.path.Service})
	s.RelayedAddrs = k.addrsOf(s.Name)
	s.Allowed = slices.DeleteFunc(slices.Clone(lists), func(list []netip.Prefix) bool { return len(list) == 0 })
	if len(s.Allowed) == len(lists) && k.takesAllClients(o) { // another middleware or router might refuse a client
		s.Adopting = adopting(o.pool, s.Inactive)
	}
}

// takesAllClients reports whether an origin's router gets all clients of its entrypoint.
func (k *Forwarder) takesAllClients(o *origin) bool {
	e := k.topology.Plan().Entrypoints[o.path.Entrypoint]
	routers := e.Routers
	if e.UDP != nil {
		routers = e.UDP.Routers
	}
	router, _ := o.entrypoint.Lookup(l4.Client{})
	return len(routers) == 1 && router == o.path.Router
}
