package loadbalancer

import (
	"net/netip"
	"slices"
)

// Pool is a set of addresses. Pools do not overlap.
type Pool struct {
	Name                  string
	Ranges                []Range
	BGP                   bool // otherwise the addresses are virtual IPs
	Interface             string
	Namespaces            []string // empty means all
	Nodes                 []string // that may announce the addresses; empty means all
	AutoAssign            bool
	ShareAcrossNamespaces bool
}

// Range is the addresses from First to Last, inclusive.
type Range struct{ First, Last netip.Addr }

func (r Range) contains(ip netip.Addr) bool { return !ip.Less(r.First) && !r.Last.Less(ip) }

// avoids reports whether an address is assigned only on request, because it may be a network's or broadcast address.
func (r Range) avoids(ip netip.Addr) bool {
	last := ip.As16()[15]
	return r.First != r.Last && (last == 0 || last == 255)
}

func (p *Pool) allows(s *service) bool {
	return len(p.Namespaces) == 0 || slices.Contains(p.Namespaces, s.Metadata.Namespace)
}

// PoolOf returns the pool that contains an address, or nil.
func (o *Options) PoolOf(ip netip.Addr) *Pool {
	for _, p := range o.Pools {
		if slices.ContainsFunc(p.Ranges, func(r Range) bool { return r.contains(ip) }) {
			return p
		}
	}
	return nil
}

// limit returns how many addresses the pools with the same protocol as p may have in use.
func (o *Options) limit(p *Pool) int {
	if p.BGP {
		return o.MaxBGP
	}
	return o.MaxLayer2
}
