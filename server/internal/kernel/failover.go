package kernel

import (
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// suspects returns the servers that are down or ejected, but keep the flows that move here from another node. The fault
// that moves an address often makes a node's health checks fail too.
func suspects(p *topology.Pool, udp bool) (all []netip.AddrPort) {
	o := p.Live().Options()
	for _, b := range p.Live().Backends() {
		s := b.Status()
		unproven := s.Suspect || (s.Ejected() && s.Health != upstream.Down)
		if unproven && keepsFlows(udp, s) && (!o.ActiveStandby || o.Active == b) {
			all = append(all, b.Addr())
		}
	}
	return all
}

// nominalTargets returns the servers that get new connections when all are healthy and none is drained, with their
// configured weights. If roles decide that, it returns the suspects and the servers that have the role, but only if
// there are suspects or the service is held. It returns nil if the servers depend on the node's zone.
func nominalTargets(p *topology.Pool, suspects []netip.AddrPort) (all []nat.Target) {
	best := math.MaxInt
	for _, b := range p.Backends() {
		e := b.Live().Endpoint()
		byRole := p.Options().ActiveStandby || (b.Check() != nil && b.Check().Params.Role.Want != "")
		hasRole := slices.Contains(suspects, e.Addr) || p.Options().Active == b.Live() ||
			(b.Live().Health() == upstream.Up && !p.Options().ActiveStandby)
		switch {
		case p.Options().Zones != nil, byRole && len(suspects) == 0 && !p.Live().Held():
			return nil
		case e.Weight == 0, e.Priority > best, byRole && !hasRole:
			continue
		case e.Priority < best:
			all, best = nil, e.Priority
		}
		all = append(all, nat.Target{Addr: e.Addr, Weight: e.Weight})
	}
	return all
}

// settledTargets returns the servers in use with their full weights, or nil if none of them is in a slow start.
func settledTargets(p *topology.Pool, now time.Time) (all []nat.Target) {
	starting := false
	for _, b := range p.Live().InUse() {
		s := b.Backend.Status()
		starting = starting || now.Sub(s.Since) < p.Options().SlowStart
		all = append(all, nat.Target{Addr: s.Addr, Weight: max(s.Weight, 1)})
	}
	if !starting {
		return nil
	}
	return all
}
