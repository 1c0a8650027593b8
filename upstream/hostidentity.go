package upstream

import (
	"net/netip"
	"slices"
	"sync/atomic"
)

// HashAddrs returns the address that hashing uses in place of each backend's address. It is nil unless
// Options.IgnorePort is set. The caller must not change the map.
func (p *Pool) HashAddrs() map[netip.AddrPort]netip.AddrPort { return p.snapshot.Load().hashAddrs }

// withoutPorts replaces the port of each backend by its rank among the backends on the same host. All backends count,
// whatever their health, so that a failure moves no clients of the other backends.
func withoutPorts(backends []*Backend) map[netip.AddrPort]netip.AddrPort {
	addrs := make([]netip.AddrPort, len(backends))
	for i, b := range backends {
		addrs[i] = b.Addr()
	}
	slices.SortFunc(addrs, netip.AddrPort.Compare)
	replaced, ranks := make(map[netip.AddrPort]netip.AddrPort, len(addrs)), make(map[netip.Addr]uint16)
	for _, a := range addrs {
		replaced[a] = netip.AddrPortFrom(a.Addr(), ranks[a.Addr()])
		ranks[a.Addr()]++
	}
	return replaced
}

// newBalancer returns the balancer for some of the backends.
func (s *snapshot) newBalancer(weighted []WeightedBackend, cursor *atomic.Uint64) Balancer {
	if s.hashAddrs == nil || len(weighted) == 0 {
		return NewBalancer(s.options.Strategy, weighted, cursor)
	}
	aliases := slices.Clone(weighted)
	for i, w := range aliases {
		aliases[i].Backend = NewBackend("", Endpoint{Addr: s.hashAddrs[w.Backend.Addr()]})
	}
	b := NewBalancer(s.options.Strategy, aliases, cursor)
	b.(hashingBalancer).replaceSet(weighted) // both sets have the same order
	return b
}

// hashingBalancer is the Balancer of a strategy that hashes.
type hashingBalancer interface {
	// replaceSet replaces each backend by the one with the same index, without hashing again.
	replaceSet([]WeightedBackend)
}
