package vip

import (
	"cmp"
	"slices"
	"time"
)

const (
	// cutOffDelay is how long a peer must reach a witness while the owner does not. It gives the peer time to notice
	// and report a failure of the witness itself.
	cutOffDelay = 800 * time.Millisecond
	// unprovenDelay, plus a health check interval, stands in for proof where probes cannot provide it.
	unprovenDelay = 5 * time.Second
)

// Eligibility says whether this node may own addresses, and what it can serve.
type Eligibility struct {
	Ready    bool
	Reason   string    // why the node is not ready
	Services *Services // nil while another process serves; the last reported values then remain

	Upgrading   bool // another process would continue if this process died
	PausesMoves bool // an upgrade is in progress, not counting its probation
}

// SetEligibility sets whether this node may own addresses.
func (e *Elector) SetEligibility(f Eligibility) {
	e.changed = e.changed || f.Ready != e.status.Ready
	e.status = f
	if f.Services == nil {
		return
	}
	for _, a := range e.addrs {
		c := f.Services.ByAddress[a.IP]
		e.changed = e.changed || c.shortfall() != a.shortfall
		a.coverage, a.shortfall = c, c.shortfall()
	}
}

// ineligible returns why this node should own no addresses, or the empty string.
func (e *Elector) ineligible(now time.Time) string {
	switch {
	case !e.status.Ready && e.status.Reason != "":
		return e.status.Reason
	case !e.status.Ready:
		return "this node is not ready"
	case e.isolated(now):
		return isolatedReason
	}
	return ""
}

// comparison is how a peer compares with the owner of an address.
type comparison struct {
	better    time.Time // since when the peer can serve more; zero if it cannot
	connected time.Time // since when the peer reaches a witness and the owner does not; otherwise zero
	fitter    time.Time // since when the peer has a lower penalty, and can serve as much; otherwise zero
	worse     time.Time // when the peer last could serve less, or did not meet the conditions
}

// trueSince returns when a condition became true, given the last result. It is zero while the condition is false.
func trueSince(last time.Time, condition bool, now time.Time) time.Time {
	switch {
	case !condition:
		return time.Time{}
	case last.IsZero():
		return now
	}
	return last
}

// heldFor reports whether a result of trueSince is at least d ago.
func heldFor(began time.Time, d time.Duration, now time.Time) bool {
	return !began.IsZero() && now.Sub(began) >= d
}

// compareNodes updates the comparisons with all peers for an owned address.
func (e *Elector) compareNodes(a *address, now time.Time) {
	var leads map[string]comparison
	for _, p := range e.live(now) {
		c := a.comparisons[p.name]
		theirs, reported := e.reportOn(p, a)
		diff := theirs.penalty() - a.report().penalty()
		if !reported {
			diff = e.compareByShare(a, p)
		}
		c.better = trueSince(c.better, diff < 0, now)
		c.connected = trueSince(c.connected, a.connectivity == CutOff && theirs.Connectivity == Connected, now)
		tracks := e.compareTracks(a, p.name, e.self, now)
		c.fitter = trueSince(c.fitter, diff <= 0 && tracks < 0 && p.canTake(a), now)
		if cmp.Or(diff, tracks) > 0 || (a.Conditions != nil && !p.canTake(a)) {
			c.worse = now
		}
		if c == (comparison{}) {
			continue
		}
		if leads == nil {
			leads = make(map[string]comparison)
		}
		leads[p.name] = c
	}
	a.comparisons = leads
}

// healthierNode returns a peer that should take over because it can serve what this node cannot, and the reason. Both
// are empty if the address should stay.
func (e *Elector) healthierNode(a *address, now time.Time) (to, why string) {
	if e.status.Services == nil || len(a.comparisons) == 0 {
		return "", ""
	}
	var loads map[string]int
	for _, p := range e.live(now) {
		reason := e.advantage(a, p, now)
		if reason == "" || !p.canTake(a) {
			continue
		}
		if loads == nil {
			loads = e.loads(now)
		}
		if to == "" || e.compare(a, loads, p.name, to, now) < 0 {
			to, why = p.name, reason
		}
	}
	return to, why
}

// advantage returns why a peer would serve an address better, or the empty string.
func (e *Elector) advantage(a *address, p *peer, now time.Time) string {
	c, missing := a.comparisons[p.name], a.coverage.Missing
	if heldFor(c.connected, cutOffDelay+e.timers.timeout-peerTimeout, now) {
		return "this node is cut off from the network of the address, and that node is not"
	}
	if heldFor(c.fitter, proofDelay, now) || (a.conditions.Proven && !c.fitter.IsZero()) {
		return "a condition has failed on this node, and that node has a lower penalty"
	}
	if !heldFor(c.better, proofDelay, now) {
		return ""
	}
	proven := func(o Outage) bool { return e.disputes[disputeKey{p.name, o.ID}].proven(now) }
	if i := slices.IndexFunc(missing, proven); i >= 0 {
		return "this node has no usable server of service " + missing[i].Name + ", and that node has"
	}
	switch {
	case !heldFor(c.better, unprovenDelay+e.status.Services.Interval, now):
	case len(missing) > 0 && e.reportOf(p) == nil:
		return "this node has no usable server of service " + missing[0].Name + ", and more servers are up at that node"
	case len(missing) == 0 && a.coverage.Served == 0 && a.connectivity != CutOff:
		return "this node has no service behind the address, and that node has"
	}
	return ""
}
