package core

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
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
	// A node whose driver still fails after acquirePatience lets another node try, and stands back for benchTime. An
	// owner waits as long for the host of its successor.
	acquirePatience = 10 * time.Second
	benchTime       = time.Minute
)

// acquisition is the election state of an address with a driver.
type acquisition struct {
	PendingSince time.Time // since when this node waits for its driver; zero once the driver has succeeded
	Exhausted    bool      // the driver has failed for acquirePatience
	BenchedUntil time.Time
	Event        Event     // the takeover, which is reported once the driver has succeeded
	Began        time.Time // of the takeover
	Succeeds     bool      // a peer that has acquired the address is leaving it
}

// acquiredEvent returns the event for a successful call of the driver. Only the first call after a takeover has a cause.
func (q *acquisition) acquiredEvent(now time.Time) Event {
	event := q.Event
	q.Event = Event{}
	if event.Gap > 0 {
		event.Gap += now.Sub(q.Began)
	}
	event.Kind, event.Reason = Taken, "its driver has acquired it"
	event.Cause = cmp.Or(event.Cause, CauseRecovered)
	return event
}

// pending reports whether this node has been elected, but does not count as the owner yet.
func (a *address) pending() bool {
	return a.Driver != nil && a.holds() && !a.Acquisition.PendingSince.IsZero()
}

// claimWithDriver takes a free address for which this node is the best owner.
func (e *Elector) claimWithDriver(a *address, now time.Time) {
	delay := claimDelay
	if len(e.Peers) == 0 && a.Term == 0 {
		delay = firstClaimDelay
	}
	for _, p := range e.Peers {
		if c, _ := p.claim(a.IP); c.Role >= wire.Owner && e.announcesUpgrade(p, now) {
			return
		}
	}
	for name, r := range e.Replicas {
		if r.incomplete(now) && !e.ids[wire.IDOf(name)] {
			return // that node is running, and may own the address
		}
	}
	listened := now.Sub(e.started) >= claimDelay // heartbeats are lost during an upgrade
	if listened && a.Ownership.heldFor(AddressClaiming, delay, now) {
		e.takeOver(a, now)
	}
}

// reacquire makes this node's claim pending until a new call of the driver has succeeded.
func (e *Elector) reacquire(a *address, cause Cause, now time.Time) {
	a.Acquisition.PendingSince, a.Acquisition.Exhausted, e.out.Changed = now, false, true
	e.keep(a, cause, now)
	if c := e.calls[a.IP]; c != nil {
		e.abort(c)
		c.restart(now)
	}
}

// resolveWithDriver is resolveByARP for an address with a driver.
func (e *Elector) resolveWithDriver(a *address, now time.Time) (kept bool) {
	forwarder{e, a, now}.maintain() // ends the precautions of a process that has adopted the address
	other, claim := e.rival(a)
	switch {
	case a.leaves():
		return e.awaitSuccessor(a, other, now)
	case other != nil && e.shouldYield(a, other, claim, now):
		// The network may still deliver to this node, so it serves until the other node has acquired the address.
		e.handOver(a, plannedMove{to: other.Name, cause: CauseTwoOwners, reason: "another node also owns it"}, now)
		return true
	}
	succeeds := slices.ContainsFunc(e.live(), func(p *peer) bool {
		c, _ := p.claim(a.IP)
		return c.Role == wire.Leaving && !p.isPending(a.IP)
	})
	contested := e.hasOtherOwner(a)
	switch {
	case succeeds && !a.Acquisition.Succeeds:
		e.reacquire(a, CauseHandover, now)
	case a.Contested && !contested: // the other node's last call may have undone this node's
		e.calls[a.IP].restart(now)
		a.Unverified = true // and that node may have reset this node's clients
	}
	a.Acquisition.Succeeds, a.Contested = succeeds, contested
	return !a.Acquisition.Exhausted || e.standBack(a, now)
}

// awaitSuccessor keeps an address that this node is leaving until another node has acquired it. other may be nil.
func (e *Elector) awaitSuccessor(a *address, other *peer, now time.Time) (kept bool) {
	if other != nil {
		a.Successor, a.GiveUpAt = other.Name, now.Add(successorTimeout)
		a.Replaced = trueSince(a.Replaced, !other.isPending(a.IP), now)
	}
	unused := a.pending() && !e.hasClients // a call can have an effect although it fails or is aborted
	if heldFor(a.Replaced, lingerTime, now) || (!a.Replaced.IsZero() && (other == nil || unused)) {
		e.release(a, Event{Node: a.Successor, Cause: CauseHandover}, now)
		return false
	}
	return true
}

// standBack lets another node try to acquire the address, if there is one. One node keeps the address on its interface
// meanwhile: if the API is down for all nodes, the network still delivers to the previous owner.
func (e *Elector) standBack(a *address, now time.Time) (kept bool) {
	const reason = "its driver keeps failing"
	to := e.choose(a, e.loads(), now, e.self)
	a.Acquisition.Exhausted = false
	if to == "" {
		return true
	}
	a.Acquisition.BenchedUntil = now.Add(benchTime)
	if a.Contested {
		e.release(a, Event{Cause: CauseDriverFailed, Reason: reason}, now)
		return false
	}
	e.handOver(a, plannedMove{to: to, cause: CauseDriverFailed, reason: reason}, now)
	return true
}

// acquiredBy returns the peer that counts as the owner of an address, or nil.
func (e *Elector) acquiredBy(a *address) (owner *peer, claim wire.Claim) {
	if a.Driver == nil {
		return e.owner(a)
	}
	for _, p := range e.live() {
		if c, _ := p.claim(a.IP); !p.isPending(a.IP) && (c.Role == wire.Owner || (c.Role == wire.Leaving && owner == nil)) {
			owner, claim = p, c
		}
	}
	return owner, claim
}
