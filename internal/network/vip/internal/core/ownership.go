package core

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/vip/internal/wire"
)

// AddressPhase says whether this node has an address.
type AddressPhase string

// The states of ownership. This node holds the address in the last four.
const (
	AddressUnavailable AddressPhase = "Unavailable" // this node could not take the address
	AddressStandby     AddressPhase = "Standby"
	AddressClaiming    AddressPhase = "Claiming"  // the address seems free, and this node verifies that
	AddressAcquiring   AddressPhase = "Acquiring" // the host or the driver is not ready yet
	AddressOwned       AddressPhase = "Owner"
	AddressUnconfirmed AddressPhase = "Unconfirmed" // this node serves, but another may have taken the address
	AddressLeaving     AddressPhase = "Leaving"     // this node serves until its successor does
)

// StandbyData is valid while this node does not hold the address.
type StandbyData struct {
	Offered      time.Time // since when the owner is leaving, or zero
	OfferedFlows []*wire.SessionList
	FreeSince    time.Time // since when this node leaves the free address to another node, or zero
	Awaited      time.Time // see awaitsPeers
	InUse        bool      // InUse has been reported
	NextQuery    time.Time
	Vacancy      vacancy
}

// HolderData is valid while this node holds the address.
type HolderData struct {
	Placed        bool      // the host answers for the address
	ConfirmAt     time.Time // the deadline of AddressUnconfirmed
	Announcements int       // since they last restarted
	NextAnnounce  time.Time
	Announced     bool

	Pinned      bool                  // an operator has moved the address here, which disables preemption
	Requested   string                // the node to which an operator moves the address, while the move waits
	RequestedAt time.Time             // of that request
	Deferred    time.Time             // since when a planned move waits at the gate; zero if none does
	Comparisons map[string]comparison // by node

	Contested    bool      // another node also claims the address
	RivalSince   time.Time // since when another node also owns it; zero if none does
	Conflict     conflict
	Probed       time.Time // when this node last probed for a conflict
	OverlapUntil time.Time // until when a known peer may still answer for the address
	Bid          dispute   // with an unreachable node that wants the address

	Former formerOwners
}

// LeavingData is valid in AddressLeaving.
type LeavingData struct {
	Successor string
	GiveUpAt  time.Time // when to choose another successor
	Replaced  time.Time // when the successor was first seen as owner; zero if not yet
}

// owns reports whether this node holds the address, and is not leaving it.
func (a *address) owns() bool {
	s := a.Ownership.State
	return s == AddressAcquiring || s == AddressOwned || s == AddressUnconfirmed
}

func (a *address) leaves() bool { return a.Ownership.State == AddressLeaving }
func (a *address) holds() bool  { return a.owns() || a.leaves() }
func (a *address) claims() bool { return a.Ownership.State == AddressClaiming }

// taking reports whether this node has been elected, but its host does not answer for the address yet.
func (a *address) taking() bool { return a.holds() && !a.Placed }

// role returns Owner, Leaving or Standby.
func (a *address) role() wire.Role {
	switch {
	case a.owns():
		return wire.Owner
	case a.leaves():
		return wire.Leaving
	}
	return wire.Standby
}

// setOwnership makes the transitions of ownership, and discards the data of the states that it leaves.
func (e *Elector) setOwnership(a *address, to AddressPhase, cause Cause, now time.Time) {
	from, held, role := a.Ownership.State, a.holds(), a.role()
	if !a.Ownership.enter(&e.out, OwnershipMachine, a, to, cause, now) {
		return
	}
	a.LeavingData = LeavingData{}
	if held != a.holds() {
		a.StandbyData = StandbyData{}
		a.HolderData = HolderData{}
		a.Since = now
		a.querying = false
	}
	switch {
	case to == AddressOwned && from != AddressLeaving:
		a.restartAnnouncements(now)
	case to == AddressClaiming:
		a.NextQuery = now
	}
	advertised := role != a.role() || from == AddressUnavailable || to == AddressUnavailable
	e.out.Changed = e.out.Changed || advertised
	e.touch(a)
}

// keep enters the state of an owner that follows from what it still waits for.
func (e *Elector) keep(a *address, cause Cause, now time.Time) {
	switch {
	case !a.Placed || a.pending():
		e.setOwnership(a, AddressAcquiring, cause, now)
	case now.Before(a.ConfirmAt):
		e.setOwnership(a, AddressUnconfirmed, cause, now)
	default:
		e.setOwnership(a, AddressOwned, cause, now)
	}
}

// doubt stops an owner's announcements until the heartbeats of a possible successor have had the time to arrive.
func (e *Elector) doubt(a *address, cause Cause, now time.Time) {
	if !a.holds() {
		return
	}
	a.ConfirmAt = now.Add(StartupDelay)
	a.Attractions++ // the neighbors may return without an announcement
	if a.owns() {
		e.keep(a, cause, now)
	}
}

// confirm attracts the clients again, because they may have gone to a host that no longer has a claim to the address.
func (e *Elector) confirm(a *address, now time.Time) {
	a.ConfirmAt = time.Time{}
	a.restartAnnouncements(now)
	if a.owns() {
		e.keep(a, CauseUncontested, now)
	}
}

// takeOver makes this node the owner of an address that is free, or offered to it.
func (e *Elector) takeOver(a *address, now time.Time) {
	event, flows := e.takenEvent(a, now), a.OfferedFlows
	e.displaceForeignHost(a, now)
	a.StandIn.begin(a, event.Node != "", e.Timers.Grace, now)
	var recent recentFilter
	if a.reclaims() {
		recent = recentFilter{a.Drain.Flows, a.Drain.Began}
	}
	e.setSessions(a, SessionsNone, CauseTaken, now)
	e.setOwnership(a, AddressAcquiring, event.Cause, now)
	a.AnsweredBy = wire.MAC{}
	a.OwnerMAC = wire.MAC{}
	a.Lease = lease{Renewed: now}
	a.Pinned = now.Before(a.PinUntil)
	a.PinUntil = time.Time{}
	a.Term++
	a.Former.Recent = recent
	forwarder{e, a, now}.begin(event.Node, flows)
	a.Acquisition = acquisition{Event: event, Began: now}
	if a.Driver != nil {
		e.reacquire(a, event.Cause, now)
	} else {
		e.report(a, event)
	}
	e.maintain(a, now)
}

// MayAnswer reports whether the decision to take an address still holds. A pause of the process can outdate it.
func (e *Elector) MayAnswer(ip netip.Addr, now time.Time) bool {
	a := e.find(ip)
	return a != nil && a.holds() && !a.Lease.lost(e, now)
}

// Placed records that the host has reached the placement Answering.
func (e *Elector) Placed(ip netip.Addr, now time.Time) {
	a := e.find(ip)
	if a == nil || !a.holds() {
		return
	}
	a.Placed = true
	a.Former.Checked = now
	a.restartAnnouncements(now)
	e.out.Changed = true
	e.touch(a)
	if a.owns() {
		e.keep(a, CauseAcquired, now)
	}
	e.maintain(a, now) // announces the address
}

// Failed records that this node cannot own an address for now: adding it has failed, or capabilities are missing.
func (e *Elector) Failed(ip netip.Addr, cause error, now time.Time) {
	a := e.find(ip)
	if a == nil {
		return
	}
	a.reservation.settle(now)
	a.querying = false
	a.Vacancy = vacancy{}
	a.Failure = "weir cannot configure the address: " + cause.Error()
	a.FailedAt = now
	if a.holds() {
		e.release(a, Event{Cause: CauseHostError, Reason: "it cannot be added to the interface"}, now)
	}
	e.setOwnership(a, AddressUnavailable, CauseHostError, now)
}

// maintain releases, hands over, renews or announces a held address as necessary.
func (e *Elector) maintain(a *address, now time.Time) {
	if cause, reason := e.fault(a, now); cause != "" {
		e.suspend(a, Event{Kind: Released, Cause: cause, Reason: reason}, now)
		return
	}
	if a.Ownership.State == AddressUnconfirmed {
		e.keep(a, CauseTimeout, now)
	}
	rival, _ := e.rival(a)
	a.RivalSince = trueSince(a.RivalSince, rival != nil, now)
	resolve := e.resolveByARP
	if a.Driver != nil {
		resolve = e.resolveWithDriver
	}
	if !resolve(a, now) {
		return
	}
	if a.Unverified && !a.Contested {
		a.Unverified = false
		e.emit(Verify, a)
	}
	e.considerMove(a, now)
	e.renew(a, now)
	e.announceIfDue(a, now)
}

// fault returns why this node must give up a held address without a successor. The cause is empty if it need not.
func (e *Elector) fault(a *address, now time.Time) (_ Cause, reason string) {
	switch {
	case a.Lease.lost(e, now):
		return CausePaused, "this process has been paused for too long"
	case !a.usable:
		return CauseInterfaceDown, "its interface is down"
	case e.isolated() && now.Sub(e.Resumed) > witnessTimeout:
		return CauseIsolated, isolatedReason
	case a.conditions.Failure != "" && !e.hasSuccessor(a, now):
		return CauseConditionFailed, a.conditions.Failure
	}
	return "", ""
}

// resolveByARP completes a move, and resolves conflicts with other owners. It reports whether this node still has the
// address.
func (e *Elector) resolveByARP(a *address, now time.Time) (kept bool) {
	other, claim := e.rival(a)
	switch {
	case other != nil && a.leaves() && a.mac != (wire.MAC{}):
		e.startDrain(a, other.Name, now)
		return false
	case other != nil && a.leaves():
		a.Replaced = trueSince(a.Replaced, true, now)
		if heldFor(a.Replaced, overlap, now) {
			e.release(a, Event{Node: other.Name, Cause: CauseHandover}, now)
			return false
		}
	case other != nil && e.shouldYield(a, other, claim, now):
		e.suspend(a, Event{Kind: Released, Node: other.Name, Cause: CauseTwoOwners, Reason: "another node also owns it"}, now)
		return false
	case e.hasOtherOwner(a):
		a.Contested = true
		a.Unverified = a.Unverified || other != nil
	case a.Contested: // neighbors may have cached the other owner's MAC address
		a.Contested = false
		e.confirm(a, now)
	}
	forwarder{e, a, now}.maintain()
	cause, reason := e.detectConflict(a, now)
	if cause == "" {
		cause, reason = e.weighBid(a, now)
	}
	if cause != "" {
		e.suspend(a, Event{Kind: Yielded, Cause: cause, Reason: reason}, now)
	}
	return cause == ""
}

// release gives up an address for good, and resets its connections.
func (e *Elector) release(a *address, event Event, now time.Time) {
	event.Kind = Released
	e.stepDown(a, event, now)
}

// stepDown ends this node's ownership of an address.
func (e *Elector) stepDown(a *address, event Event, now time.Time) {
	to := AddressStandby
	if a.unavailability(now) != "" {
		to = AddressUnavailable
	}
	e.setOwnership(a, to, event.Cause, now)
	e.report(a, event)
}

// NeedsHandover reports whether this node owns an address that a peer could take, or that neighbors still send here.
func (e *Elector) NeedsHandover(now time.Time) bool {
	return e.lists.undelivered(e, now) || slices.ContainsFunc(e.addrs, func(a *address) bool {
		return a.leaves() || (a.Drain.serving() && now.Sub(a.Drain.Began) < staleNeighborTime) ||
			(a.owns() && e.hasSuccessor(a, now))
	})
}

// ReleaseAll releases all addresses, for a process that is stopping.
func (e *Elector) ReleaseAll(reason string, now time.Time) {
	for _, a := range e.addrs {
		if a.holds() {
			a.keepsRules = a.Unassigned && len(a.Former.Loaded.Lists) > 0
			e.release(a, Event{Cause: CauseStopped, Reason: reason}, now)
		}
		if a.Unassigned && a.Drain.active() {
			e.setSessions(a, SessionsUnattended, CauseStopped, now)
		} else {
			e.endDrain(a, CauseStopped, now)
		}
	}
}
