package vip

import (
	"cmp"
	"slices"
	"time"
)

// replicationWait is how long a planned move waits at most for the other nodes to learn this node's flows.
const replicationWait = 1500 * time.Millisecond

// listWait is how long after a move the next move waits at most for the previous owner's list. It must leave a part of
// replicationWait for the replication, which begins afterwards so that it includes the latest flows.
const listWait = time.Second

// takeoverWait is how long a successor waits at most for the lists of earlier owners.
const takeoverWait = successorTimeout / 2

const (
	// maxLeaving limits the concurrent moves that drain connections, because both nodes load rules for each of them.
	maxLeaving = 32
	// busySuccessorTimeout replaces successorTimeout with many addresses.
	busySuccessorTimeout = 3 * time.Second
)

// SetReplicator sets a function that reports whether the other nodes know the flows that they would take over. Planned
// moves wait for it.
func (e *Elector) SetReplicator(replicate func(now time.Time) bool) { e.replicate = replicate }

// defersMove reports whether a planned move of an address has to wait, for replication or for the previous move. An
// owner stops leaving only when it sees its successor as the owner.
func (e *Elector) defersMove(a *address, now time.Time) bool {
	_, previous := e.owner(a, now)
	arriving := previous.Role == Leaving && a.Driver == nil
	waiting := a.awaitsList(now) || (e.replicate != nil && !e.replicate(now)) || arriving
	a.deferred = trueSince(a.deferred, waiting, now)
	return waiting && !heldFor(a.deferred, replicationWait, now)
}

// awaitsList reports whether the previous owner is about to list its sessions. Until then, only this node can forward
// their packets.
func (a *address) awaitsList(now time.Time) bool {
	return a.former.previous != "" && now.Sub(a.since) < listWait
}

// defersTakeover reports whether a successor lacks the list of an earlier owner, and so would serve that node's UDP
// flows itself. A second holder is an earlier owner whose latest heartbeat has been lost.
func (e *Elector) defersTakeover(a *address, now time.Time) bool {
	if a.mac == (macAddr{}) || heldFor(a.offered, takeoverWait, now) {
		return false
	}
	owner, _ := e.owner(a, now)
	return slices.ContainsFunc(a.holders, func(p *peer) bool { return p != owner && p.counts(a, now) }) ||
		slices.ContainsFunc(a.drainers, func(p *peer) bool {
			return p.counts(a, now) && e.reportOf(p).listsSessions() && a.former.lists.completed(p.name, &a.Address).IsZero()
		})
}

// successorMayWait reports whether a move between two other nodes is slow enough to be waiting for this node's list.
func (a *address) successorMayWait(now time.Time) bool {
	return heldFor(a.offered, tickInterval, now) && !heldFor(a.offered, takeoverWait, now)
}

// considerHandover starts a move if there is a reason for one.
func (e *Elector) considerHandover(a *address, now time.Time) {
	e.moveIfRequested(a, now)
	if a.role == Leaving {
		if !a.replaced.IsZero() || now.Before(a.giveUpAt) {
			return
		}
		a.role = Owner // the successor has not taken over
		e.leaving--
		e.changed = true
		if a.Driver != nil {
			e.reacquire(a, now) // the successor's calls may have had an effect
		}
	} else if e.leaving+e.backlog >= maxLeaving && a.mac != (macAddr{}) {
		return
	}
	if reason := cmp.Or(e.ineligible(now), a.conditions.Failure); reason != "" {
		if to := e.choose(a, e.loads(now), now, e.self); to != "" && !e.defersMove(a, now) {
			e.handOver(a, to, reason, now)
		}
		return
	}
	if to, reason := e.healthierNode(a, now); to != "" {
		if !a.conditions.Proven || !e.defersMove(a, now) { // a node with a mere penalty can keep its flows
			e.handOver(a, to, reason, now)
		}
		return
	}
	if a.standIn.due(e, a, now) {
		if !e.defersMove(a, now) {
			if slices.Contains(a.drainers, a.standIn.owner) { // its list may not have arrived
				a.former.recent = recentFilter{newFlowFilter(a, now), now}
			}
			e.handOver(a, a.standIn.end(now), "that node is back after a brief fault", now)
		}
		return
	}
	switch to := e.preemptTarget(a, now); {
	case to == "" && a.requested == "":
		a.deferred = time.Time{}
	case to != "" && !e.defersMove(a, now):
		expired := func(t time.Time) bool { return now.Sub(t) > preemptWindow }
		a.preemptions = append(slices.DeleteFunc(a.preemptions, expired), now)
		e.handOver(a, to, "that node is its preferred owner", now)
	}
}

// handOver names a successor.
func (e *Elector) handOver(a *address, to, reason string, now time.Time) {
	a.role, a.successor, a.replaced, a.giveUpAt = Leaving, to, time.Time{}, now.Add(successorTimeout)
	a.requested, a.deferred = "", time.Time{}
	if e.hasTable() {
		a.giveUpAt = now.Add(busySuccessorTimeout)
	}
	e.leaving++
	e.changed = true
	e.events = append(e.events, Event{a.IP, Moving, to, reason})
}
