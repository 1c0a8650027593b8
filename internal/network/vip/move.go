package vip

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const (
	// moveRepeatTime is how long heartbeats repeat an operator's request.
	moveRepeatTime = 2 * time.Second
	// pinWindow is how long after a request its target attributes a takeover to the request.
	pinWindow = replicationWait + busySuccessorTimeout
)

// moveQueue has the recent requests that this node has made or carried out. A heartbeat has room for one request, so
// they rotate.
type moveQueue struct {
	lastID  uint32
	entries []*queuedMove // at most one for each address; the first entry is sent next
}

type queuedMove struct {
	MoveRequest
	target  string
	expires time.Time
	arrived bool // the target has owned the address
}

// add queues a request, which replaces any other request for the address.
func (q *moveQueue) add(ip netip.Addr, target string, now time.Time) MoveRequest {
	q.lastID = q.lastID%(1<<31) + 1
	request := MoveRequest{ID: q.lastID, IP: ip, To: idOf(target)}
	q.entries = slices.DeleteFunc(q.entries, func(m *queuedMove) bool { return m.IP == ip })
	q.entries = slices.Insert(q.entries, 0, &queuedMove{MoveRequest: request, target: target, expires: now.Add(moveRepeatTime)})
	return request
}

// prune drops the expired requests, and each request whose address has reached its target and left again. An owner that
// has just been upgraded would take such a request for a new one.
func (q *moveQueue) prune(e *Elector, now time.Time) {
	q.entries = slices.DeleteFunc(q.entries, func(m *queuedMove) bool {
		atTarget := m.atTarget(e)
		m.arrived = m.arrived || atTarget
		return !now.Before(m.expires) || (m.arrived && !atTarget)
	})
}

func (m *queuedMove) atTarget(e *Elector) bool {
	if p := e.peers[m.target]; p != nil {
		return p.owns(m.IP)
	}
	a := e.find(m.IP)
	return a != nil && a.role == Owner
}

// next returns the request for a heartbeat, or the zero value.
func (q *moveQueue) next(e *Elector, now time.Time) MoveRequest {
	q.prune(e, now)
	if len(q.entries) == 0 {
		return MoveRequest{}
	}
	first := q.entries[0]
	q.entries = append(q.entries[1:], first)
	return first.MoveRequest
}

// backlogged reports whether the requests need more heartbeats than usual.
func (q *moveQueue) backlogged() bool { return len(q.entries) > 1 }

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
	request := e.moves.add(a.IP, to, now)
	e.changed = true
	e.applyMove(request, now)
	return nil
}

// receiveMove applies the request in a peer's heartbeat, unless it is a repetition.
func (e *Elector) receiveMove(p *peer, now time.Time) {
	a := e.find(p.Move.IP)
	if a == nil || a.lastMoves[p.id] == p.Move.ID {
		return
	}
	if a.lastMoves == nil {
		a.lastMoves = make(map[nodeID]uint32)
	}
	a.lastMoves[p.id] = p.Move.ID
	e.applyMove(p.Move, now)
}

// applyMove starts a move if this node owns the address, and pins the address if this node is the target. The address
// of the request must be configured.
func (e *Elector) applyMove(request MoveRequest, now time.Time) {
	switch a := e.find(request.IP); {
	case request.To == e.id && a.role == Owner: // the address has arrived before the request
		a.pinned = true
	case request.To == e.id:
		a.pinUntil = now.Add(pinWindow)
	case a.role != Standby:
		for _, p := range e.live(now) {
			if p.id == request.To {
				a.requested = p.name
				a.requestedAt = now
				e.moveIfRequested(a, now)
			}
		}
	}
}

// moveIfRequested starts the move that an operator has requested, unless it has to wait. A move in progress keeps its
// successor, which may already be taking the address.
func (e *Elector) moveIfRequested(a *address, now time.Time) {
	switch {
	case a.requested == "" || a.role != Owner:
	case e.awaitsUpgrade(a, a.requested, now):
		a.deferred = time.Time{}
		if now.Sub(a.requestedAt) > moveRepeatTime {
			a.requested = "" // the requester repeats it after the upgrade, unless the operator has given up
		}
	case !e.defersMove(a, now):
		e.moves.add(a.IP, a.requested, now) // for the pin, if the target misses the request or is upgraded
		e.handOver(a, a.requested, "an operator requested the move", now)
	}
}

// overlaps reports whether a peer that cannot drain connections is still leaving the address.
func (a *address) overlaps(now time.Time) bool {
	return a.Driver == nil && slices.ContainsFunc(a.holders, func(p *peer) bool {
		return p.counts(a, now) && !p.owns(a.IP) && p.drainMAC(a.IP) == macAddr{}
	})
}
