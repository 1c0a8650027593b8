package vip

import (
	"slices"
	"time"
)

// A takeover on suspicion is undone if the owner returns within the grace period. That node has the older sessions, and
// is known to work for the clients, whereas neither the standby nor the forwarding of packets may ever have been used.

const (
	// The address returns once its owner has been back for handBackDelay, unless that node is unfit for handBackTimeout.
	handBackDelay   = 300 * time.Millisecond
	handBackTimeout = 5 * time.Second
)

// standIn is the state of a node that has taken an address from a silent owner.
type standIn struct {
	owner     *peer     // nil if the address stays here
	epoch     uint64    // of the owner's process
	until     time.Time // the end of the owner's grace period
	back      time.Time // since when the owner exchanges heartbeats again, or zero
	handBacks []time.Time
	returned  bool // this node has handed the address back, and has not owned it since

	earlierFlows [][]Flow // the UDP sessions that this node had as a former owner
}

// begin records whom this node replaces. An owner does not get the address back if that would end this node's sessions.
func (s *standIn) begin(a *address, planned bool, grace time.Duration, now time.Time) {
	expired := func(t time.Time) bool { return now.Sub(t) > preemptWindow }
	*s = standIn{handBacks: slices.DeleteFunc(s.handBacks, expired)}
	if planned || a.reclaims() || a.Unassigned || a.mac == (macAddr{}) {
		return
	}
	if s.flaps() {
		grace = briefFault + time.Second
	}
	for _, p := range a.holders {
		if until := p.lastWorking.Add(grace); p.owns(a.IP) && until.After(s.until) {
			s.owner = p
			s.epoch = p.Epoch
			s.until = until
			s.earlierFlows = a.drain.listed
		}
	}
}

// flaps reports whether the owner keeps failing. The address then returns only after a brief fault, and only to sessions.
func (s *standIn) flaps() bool { return len(s.handBacks) >= maxPreemptions }

// due reports whether to hand the address back now.
func (s *standIn) due(e *Elector, a *address, now time.Time) bool {
	p := s.owner
	if p == nil {
		return false
	}
	overdue := (s.back.IsZero() && now.After(s.until)) || heldFor(s.back, handBackTimeout, now)
	preferred := a.pinned || (a.Preempt && rank(a, e.self) < rank(a, p.name))
	if overdue || preferred || p.Epoch != s.epoch {
		s.owner = nil
		return false
	}
	heard := now.Sub(p.lastSeen) < handBackDelay && (p.sees(e.id) || p.peersFull())
	s.back = trueSince(s.back, heard, now)
	if lacksRoute(e, p, a) || (s.flaps() && !slices.Contains(a.drainers, p)) {
		return false
	}
	return heldFor(s.back, handBackDelay, now) && p.canTake(a) && !p.owns(a.IP) && e.reportOf(p).listsSessions() &&
		e.penalty(a, p.name, now) <= e.penalty(a, e.self, now) && e.compareTracks(a, p.name, e.self, now) <= 0
}

// end records a hand-back, and returns the name of the owner.
func (s *standIn) end(now time.Time) string {
	name := s.owner.name
	*s = standIn{handBacks: append(s.handBacks, now), returned: true}
	return name
}
