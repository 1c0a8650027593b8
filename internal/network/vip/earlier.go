package vip

import (
	"slices"
	"time"
)

// Nodes of earlier releases send no Report. They compare Standing.Health, for them the share of servers that are up: a node below
// poorHealth gives its addresses away at once, and gets none, if another one has at least poorHealth and twice as much.

const (
	poorHealth = 500
	// neutralHealth is the highest value that makes no node of an earlier release give an address away.
	neutralHealth = poorHealth - 1
	fullHealth    = 1000
)

// hasLegacyPeer reports whether a node of an earlier release is heard.
func (e *Elector) hasLegacyPeer(now time.Time) bool {
	return slices.ContainsFunc(e.live(now), func(p *peer) bool { return e.reportOf(p) == nil })
}

// legacyHealth returns the value for Standing.Health.
func (e *Elector) legacyHealth(now time.Time) uint16 {
	switch {
	case !slices.ContainsFunc(e.addrs, func(a *address) bool { return a.shortfall != servesNothing }):
		return 0
	case e.status.Services != nil && heldFor(e.stranded, unprovenDelay+e.status.Services.Interval, now):
		return fullHealth // the owner gives the address away
	}
	return neutralHealth
}

// trackStranded notes since when a node of an earlier release has an address and no server, while this node could serve the address.
func (e *Elector) trackStranded(now time.Time) {
	e.stranded = trueSince(e.stranded, slices.ContainsFunc(e.addrs, func(a *address) bool {
		p, _ := e.owner(a, now)
		return p != nil && e.reportOf(p) == nil && p.Health == 0 && a.coverage.Served > 0 && e.status.Services != nil && e.status.Services.Share > 0
	}), now)
}

// legacyUnfit reports whether nodes of earlier releases pass over a node with this health.
func (e *Elector) legacyUnfit(health uint16, now time.Time) bool {
	best := uint16(0)
	if e.status.Ready {
		best = e.legacyHealth(now)
	}
	for _, p := range e.live(now) {
		if p.Ready {
			best = max(best, p.Health)
		}
	}
	return health < poorHealth && best >= 2*health && best >= poorHealth
}

// compareByShare is negative if a node without reports seems to serve an address better than this one, and positive if worse.
func (e *Elector) compareByShare(a *address, p *peer) int {
	switch s := e.status.Services; {
	case s == nil:
	case len(a.coverage.Missing) > 0 && p.Health > s.Share:
		return -1
	case p.Health < s.Share:
		return 1
	}
	return 0
}
