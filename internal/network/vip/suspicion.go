package vip

import (
	"slices"
	"time"
)

// Silence alone makes a peer count as down after the node timeout. Two kinds of evidence shorten that wait:
//
//   - The peer's kernel has closed the sockets of its process, and a heartbeat is missing. Its host still answers for
//     its addresses until their leases end, so the new owner keeps correcting the neighbors.
//   - Two heartbeats are missing, and the peer's host does not answer for its addresses, although other hosts respond.
//     That may be a brief fault, so it counts only where a move keeps the sessions.

const (
	crashSilence = HeartbeatInterval + tickInterval/2
	// suspectAfter is how long a peer is silent before its addresses are queried.
	suspectAfter = heartbeatMargin
	// correctionInterval is how often an address is announced while the host of a dead process answers for it.
	correctionInterval = 200 * time.Millisecond
)

// suspicion is the evidence against a peer.
type suspicion struct {
	crashed time.Time // when its sockets were closed, or zero
	queried time.Time // when its addresses were queried during its current silence, or zero
}

// refute handles a heartbeat. The last heartbeat of a process can arrive after the news of its crash.
func (s *suspicion) refute(restarted bool, now time.Time) {
	s.queried = time.Time{}
	if restarted || now.Sub(s.crashed) > HeartbeatInterval {
		s.crashed = time.Time{}
	}
}

// vacancy is the evidence that the owner of an address is gone.
type vacancy struct {
	suspect *peer     // the owner, while the query runs
	hears   bool      // another host has responded before the last attempt of that query
	until   time.Time // until when this node may take the address without another query
}

// remnant is an address on the host of a dead process.
type remnant struct{ until, answered, corrected time.Time }

// correct reports whether to announce the address, because neighbors may have learned the other host's MAC address.
func (r *remnant) correct(now time.Time) bool {
	if now.Sub(r.answered) > conflictTimeout || now.Sub(r.corrected) < correctionInterval {
		return false
	}
	r.corrected = now
	return true
}

// Crashed records that the kernel has closed the sockets of a peer's process.
func (m *Manager) Crashed(name string) {
	m.deliver(func(now time.Time) {
		if p := m.elector.peers[name]; p != nil {
			p.suspicion.crashed = now
		}
	})
}

// detector weighs the evidence against peers, at one time.
type detector struct {
	elector *Elector
	now     time.Time
}

func (d detector) run() {
	e := d.elector
	for _, p := range e.peers {
		r, silence := e.reportOf(p), d.now.Sub(p.lastSeen)
		switch {
		case !p.fresh(d.now) || r == nil || !r.Sole || e.upgrading(p, d.now):
		case !p.suspicion.crashed.IsZero() && silence >= crashSilence:
			d.confirmCrash(p)
		case p.suspicion.queried.IsZero() && silence >= suspectAfter && e.timers.configured == 0 && !e.timers.filtered:
			d.query(p)
		}
	}
	for _, a := range e.addrs {
		if v := &a.vacancy; v.suspect != nil && d.now.Sub(v.suspect.suspicion.queried) < queryTimeout-queryRetry {
			v.hears = d.hearsSince(a, v.suspect.suspicion.queried)
		}
	}
}

func (d detector) confirmCrash(p *peer) {
	e := d.elector
	d.expire(p)
	e.lastCrash = d.now
	for _, a := range e.addrs {
		if slices.Contains(a.holders, p) {
			a.vacancy.until = d.now.Add(e.timers.timeout)
			a.remnant.until = d.now.Add(e.timers.lease + maxExtension)
		}
	}
}

// query starts the queries for the first addresses of a peer.
func (d detector) query(p *peer) {
	e := d.elector
	p.suspicion.queried = d.now
	if slices.ContainsFunc(e.addrs, func(a *address) bool { return a.mac == macAddr{} || !a.canDrain() }) {
		return
	}
	left := probedAddresses
	for _, a := range e.addrs {
		if left > 0 && a.role == Standby && a.usable && !a.querying && slices.Contains(a.holders, p) {
			left--
			a.querying = true
			a.vacancy = vacancy{suspect: p}
			e.surveyDue = true
			e.emit(Query, a)
		}
	}
}

// hearsSince reports whether the network of an address and the witnesses have worked after a time.
func (d detector) hearsSince(a *address, since time.Time) bool {
	w := d.elector.isolation
	return a.contact.Heard.After(since) && (w.ignored || w.WitnessState == WitnessState{} || w.LastReply.After(since))
}

// queryDone handles the result of any query for an address.
func (d detector) queryDone(a *address, unanswered bool) {
	v := a.vacancy
	a.vacancy = vacancy{until: v.until}
	if unanswered && v.hears && !v.suspect.suspicion.queried.IsZero() {
		d.expire(v.suspect)
		a.vacancy.until = d.now.Add(HeartbeatInterval) // other nodes must report the same first
	}
}

func (d detector) expire(p *peer) {
	p.freshUntil = p.lastSeen
	d.elector.census.at = time.Time{}
	d.elector.changed = true
}
