package vip

import (
	"context"
	"slices"
	"time"
)

// Driver makes a network that ignores ARP deliver an address to this node.
type Driver struct {
	// Acquire and Release must be safe to repeat, and must return when ctx ends. Calls for one address never overlap.
	Acquire, Release func(ctx context.Context) error
	// Interval is the longest time between two successful calls of Acquire.
	Interval time.Duration
}

const (
	// claimDelay is how long an address must seem free before a node takes it, since no ARP query can confirm that. A
	// node that has neither heard a peer nor had the address waits for firstClaimDelay.
	claimDelay      = 300 * time.Millisecond
	firstClaimDelay = 2 * time.Second
	// lingerTime is how long the previous owner keeps an address, because a cloud applies a change after confirming it.
	lingerTime = 2 * time.Second
	// A node whose driver still fails after acquirePatience lets another node try, and stands back for benchTime.
	acquirePatience = 10 * time.Second
	benchTime       = time.Minute
)

// acquisition is the election state of an address with a driver.
type acquisition struct {
	pendingSince time.Time // since when this node waits for its driver; zero once the driver has succeeded
	exhausted    bool      // the driver has failed for acquirePatience
	benchedUntil time.Time
	succeeds     bool // a peer that has acquired the address is leaving it
}

// pending reports whether this node has been elected, but does not count as the owner yet.
func (a *address) pending() bool {
	return a.Driver != nil && a.role != Standby && !a.acquisition.pendingSince.IsZero()
}

// claimWithDriver takes a free address for which this node is the best owner.
func (e *Elector) claimWithDriver(a *address, now time.Time) {
	delay := claimDelay
	if len(e.peers) == 0 && a.term == 0 {
		delay = firstClaimDelay
	}
	for _, p := range e.peers {
		if c, _ := p.claim(a.IP); c.Role >= Owner && e.upgrading(p, now) {
			return
		}
	}
	for name, r := range e.replicas {
		if r.incomplete(now) && !e.censusAt(now).ids[idOf(name)] {
			return // that node is running, and may own the address
		}
	}
	if heldFor(a.wantedSince, delay, now) {
		e.takeOver(a, now)
	}
}

// reacquire makes this node's claim pending until a new call of the driver has succeeded.
func (e *Elector) reacquire(a *address, now time.Time) {
	a.acquisition.pendingSince, a.acquisition.exhausted, e.changed = now, false, true
	if c := e.calls[a.IP]; c != nil {
		e.abort(c)
		c.restart(now)
	}
}

// resolveWithDriver is resolveByARP for an address with a driver.
func (e *Elector) resolveWithDriver(a *address, now time.Time) (kept bool) {
	forwarder{e, a, now}.maintain() // ends the precautions of a process that has adopted the address
	other, claim := e.rival(a, now)
	switch {
	case a.role == Leaving:
		return e.awaitSuccessor(a, other, now)
	case other != nil && e.shouldYield(a, other, claim, now):
		e.handOver(a, other.name, "another node also owns it", now) // the network may still deliver to this node
		return true
	}
	succeeds := slices.ContainsFunc(e.live(now), func(p *peer) bool {
		c, _ := p.claim(a.IP)
		return c.Role == Leaving && !p.isPending(a.IP)
	})
	contested := e.hasOtherOwner(a, now)
	switch {
	case succeeds && !a.acquisition.succeeds:
		e.reacquire(a, now)
	case a.contested && !contested: // the other node's last call may have undone this node's
		e.calls[a.IP].restart(now)
		a.unverified = true // and that node may have reset this node's clients
	}
	a.acquisition.succeeds, a.contested = succeeds, contested
	return !a.acquisition.exhausted || e.standBack(a, now)
}

// awaitSuccessor keeps an address that this node is leaving until another node has acquired it. other may be nil.
func (e *Elector) awaitSuccessor(a *address, other *peer, now time.Time) (kept bool) {
	if other != nil {
		a.successor, a.giveUpAt = other.name, now.Add(successorTimeout)
		a.replaced = trueSince(a.replaced, !other.isPending(a.IP), now)
	}
	if heldFor(a.replaced, lingerTime, now) || (!a.replaced.IsZero() && (other == nil || a.pending())) {
		e.release(a, a.successor, "", now)
		return false
	}
	return true
}

// standBack lets another node try to acquire the address, if there is one. One node keeps the address on its interface
// meanwhile: if the API is down for all nodes, the network still delivers to the previous owner.
func (e *Elector) standBack(a *address, now time.Time) (kept bool) {
	const reason = "its driver keeps failing"
	to := e.choose(a, e.loads(now), now, e.self)
	a.acquisition.exhausted = false
	if to == "" {
		return true
	}
	a.acquisition.benchedUntil = now.Add(benchTime)
	if a.contested {
		e.release(a, "", reason, now)
		return false
	}
	e.handOver(a, to, reason, now)
	return true
}

// acquiredBy returns the peer that counts as the owner of an address, or nil.
func (e *Elector) acquiredBy(a *address, now time.Time) (owner *peer, claim Claim) {
	if a.Driver == nil {
		return e.owner(a, now)
	}
	for _, p := range e.live(now) {
		if c, _ := p.claim(a.IP); !p.isPending(a.IP) && (c.Role == Owner || (c.Role == Leaving && owner == nil)) {
			owner, claim = p, c
		}
	}
	return owner, claim
}
