package vip

import (
	"slices"
	"time"
)

// Legacy nodes run a release that sends no Report. They compare Heartbeat.Health, which to them is the share of servers
// that are up. A node below poorHealth gives up its addresses immediately, and takes none, if another node has at least
// poorHealth and twice its value.

const (
	poorHealth = 500
	// neutralHealth is the highest value that makes no legacy node give up an address.
	neutralHealth = poorHealth - 1
	fullHealth    = 1000
)

func (e *Elector) hasLegacyPeer(now time.Time) bool { return e.censusAt(now).legacy }

func (e *Elector) legacyHealth(now time.Time) uint16 {
	switch {
	case !slices.ContainsFunc(e.addrs, func(a *address) bool { return a.shortfall != servesNothing }):
		return 0
	case e.status.Services != nil && heldFor(e.stranded, unprovenDelay+e.status.Services.Interval, now):
		return fullHealth // makes the owner give up the address
	}
	return neutralHealth
}

// trackStranded records since when a legacy node without servers owns an address that this node could serve.
func (e *Elector) trackStranded(now time.Time) {
	e.stranded = trueSince(e.stranded, slices.ContainsFunc(e.inline, func(a *address) bool {
		p, _ := e.owner(a, now)
		return p != nil && e.reportOf(p) == nil && p.Health == 0 && a.coverage.Served > 0 && e.status.Services != nil &&
			e.status.Services.UpPerMille > 0
	}), now)
}

// legacyUnfit reports whether legacy nodes would skip a node with this health.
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

// compareByShare is negative if a legacy node seems to serve an address better than this node, and positive if worse.
func (e *Elector) compareByShare(a *address, p *peer) int {
	switch s := e.status.Services; {
	case s == nil:
	case len(a.coverage.Missing) > 0 && p.Health > s.UpPerMille:
		return -1
	case p.Health < s.UpPerMille:
		return 1
	}
	return 0
}
