package vip

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"time"
)

// replicationWait is how long a planned move waits at most for the other nodes to learn this node's flows.
const replicationWait = 1500 * time.Millisecond

const (
	// maxLeaving limits the concurrent moves that drain connections, because both nodes load rules for each of them.
	maxLeaving = 32
	// busySuccessorTimeout replaces successorTimeout with many addresses.
	busySuccessorTimeout = 3 * time.Second
)

// SetReplicator sets a function that reports whether the other nodes know the flows that they would take over. Planned
// moves wait for it.
func (e *Elector) SetReplicator(replicate func(now time.Time) bool) { e.replicate = replicate }

// awaitsReplication reports whether a planned move of an address has to wait.
func (e *Elector) awaitsReplication(a *address, now time.Time) bool {
	waiting := e.replicate != nil && !e.replicate(now)
	a.deferred = trueSince(a.deferred, waiting, now)
	return waiting && !heldFor(a.deferred, replicationWait, now)
}

// Move applies an operator's request to move an address. A remote owner receives it with the next heartbeat.
func (e *Elector) Move(ip netip.Addr, to string, now time.Time) error {
	a := e.find(ip)
	if a == nil {
		return fmt.Errorf("%s is not among the virtual IPs of this node", ip)
	}
	if to == e.self && a.conditions.Failure != "" {
		return fmt.Errorf("node %s cannot take %s: %s", to, ip, a.conditions.Failure)
	}
	if to != e.self {
		p := e.peers[to]
		if p == nil || !p.fresh(now) {
			return fmt.Errorf("node %s does not respond, or has no virtual IPs in its configuration", to)
		}
		c, ok := p.claim(a.IP)
		switch {
		case !ok:
			return fmt.Errorf("%s is not in the configuration of node %s", a.IP, to)
		case c.Role == Unavailable && (a.Driver != nil || a.Conditions != nil):
			return fmt.Errorf("node %s cannot take %s: a condition, its driver or its interface has failed", to, ip)
		case c.Role == Unavailable:
			return fmt.Errorf("node %s has no interface for %s that is up", to, ip)
		case !p.Ready:
			return fmt.Errorf("node %s is not ready", to)
		}
	}
	owner := e.self
	if p, _ := e.owner(a, now); p != nil {
		owner = p.name
	}
	if e.compareTracks(a, to, owner, now) > 0 {
		return fmt.Errorf("node %s would not keep %s: its failed conditions have a higher penalty", to, ip)
	}
	e.move = MoveRequest{ID: e.move.ID%(1<<31) + 1, IP: a.IP, To: idOf(to)}
	e.moveUntil = now.Add(2 * time.Second)
	e.changed = true
	e.applyMove(e.move, now)
	return nil
}

// applyMove starts a requested move if this node owns the address.
func (e *Elector) applyMove(w MoveRequest, now time.Time) {
	a := e.find(w.IP)
	if a == nil || a.role == Standby {
		return
	}
	for _, p := range e.live(now) {
		if p.id == w.To {
			a.requested = p.name
			e.moveIfRequested(a, now)
		}
	}
}

// moveIfRequested starts the move that an operator has requested, unless it has to wait.
func (e *Elector) moveIfRequested(a *address, now time.Time) {
	if a.requested != "" && !e.awaitsReplication(a, now) {
		e.handOver(a, a.requested, "an operator requested the move", now)
	}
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
		if to := e.choose(a, e.loads(now), now, e.self); to != "" && !e.awaitsReplication(a, now) {
			e.handOver(a, to, reason, now)
		}
		return
	}
	if to, reason := e.healthierNode(a, now); to != "" {
		if !a.conditions.Proven || !e.awaitsReplication(a, now) { // a node with a mere penalty can keep its flows
			e.handOver(a, to, reason, now)
		}
		return
	}
	if a.standIn.due(e, a, now) {
		if !e.awaitsReplication(a, now) {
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
	case to != "" && !e.awaitsReplication(a, now):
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
