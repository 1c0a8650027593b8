package core

import "time"

// A node that receives no heartbeats cannot tell whether its peers have failed or its own network has. The other hosts
// on the network of an address show the difference (neighborhood.go).

const (
	// aloneAfter is how long a node receives no heartbeat before it queries other hosts.
	aloneAfter = 250 * time.Millisecond
	// heartbeatMargin is how long after the last heartbeat a node's own network may still have worked.
	heartbeatMargin = 2*HeartbeatInterval + TickInterval
	// absenceDelay is how long a node must be cut off before that delays its decisions. A busy node's queries are late.
	absenceDelay = 200 * time.Millisecond
)

// LinkState says whether this node knows what happens on the network of an address.
type LinkState string

// The states of a link.
const (
	LinkListening LinkState = "Listening" // heartbeats may be missing, so no address counts as free
	LinkConnected LinkState = "Connected"
	LinkCutOff    LinkState = "CutOff" // neither a peer nor another host is heard
)

// ownLink is this node's link to the network of an address.
type ownLink struct {
	Phase[LinkState]
	ListenUntil time.Time
	Absent      time.Time // when this node was last cut off or paused
	Contact     Contact
}

// Contact is the evidence that a node receives packets on the network of an address.
type Contact struct {
	Heard    time.Time // the last ARP or NDP packet from another host
	Replied  time.Time // the last reply from a host that is not a node
	Expected bool      // such a host should respond to this node's queries
}

// noticePause handles the gap since the last Tick. The peers may have taken this node for dead, and they only seem
// silent themselves. An upgrade is such a gap too.
func (e *Elector) noticePause(now time.Time) (absent bool) {
	gap := now.Sub(e.Ticked)
	if gap > e.Timers.Earliest-HeartbeatInterval {
		for _, a := range e.addrs {
			a.awaitBacklog(now)
		}
	}
	if e.Ticked.IsZero() || gap <= PeerTimeout {
		return false
	}
	e.Resumed = now
	if !e.wasAbsent(now) {
		return false
	}
	e.LastDeaf = now
	for _, a := range e.addrs {
		e.recordAbsence(a, CausePaused, now)
	}
	return true
}

// wasAbsent reports whether the gap since the last Tick is so long that the peers have taken this node for dead.
func (e *Elector) wasAbsent(now time.Time) bool {
	return !e.Ticked.IsZero() && now.Sub(e.Ticked) > e.Timers.Timeout
}

// updateLinks finds the addresses on whose networks this node receives nothing. It reports whether that is all of them.
func (e *Elector) updateLinks(now time.Time) (absent bool) {
	alone := len(e.live()) == 0 && now.Sub(e.LastCrash) > PeerTimeout // the news of a crash came over the network
	hears := !alone
	absent = alone
	for _, a := range e.addrs {
		c := &a.Link.Contact
		heard := now.Sub(c.Heard) <= witnessTimeout && c.Heard.Sub(e.LastHeartbeat) > heartbeatMargin
		hears = hears || heard
		// A new process knows no host that should respond, but without a usable server it has no reason to guess.
		useless := e.joins && len(e.Peers) == 0 && a.coverage.Served == 0 && len(a.coverage.Missing) > 0
		silent := !heard && (c.Expected || (useless && !a.holds()))
		e.updateLink(a, alone && (!a.usable || (silent && a.Driver == nil)), now)
		absent = absent && a.Link.Absent.Equal(now)
	}
	listened := now.Sub(e.LastHeartbeat) > e.Timers.Timeout && now.Sub(e.started) > heartbeatMargin
	e.Deaf = !hears && (e.Deaf || listened) // a new process has not had the time to query other hosts
	if e.Deaf {
		e.LastDeaf = now
	}
	return absent
}

// updateLink makes the transitions of a link.
func (e *Elector) updateLink(a *address, cutOff bool, now time.Time) {
	l := &a.Link
	l.ListenUntil = later(e.Resumed, l.Absent).Add(StartupDelay)
	to, cause := LinkConnected, CauseTimeout
	switch {
	case cutOff && !a.usable:
		to, cause = LinkCutOff, CauseInterfaceDown
	case cutOff:
		to, cause = LinkCutOff, CauseCutOff
	case now.Before(l.ListenUntil):
		to, cause = LinkListening, CausePaused
	}
	if l.State == LinkCutOff && !cutOff {
		cause = CauseRecovered
	}
	e.out.Changed = e.out.Changed || cutOff != (l.State == LinkCutOff)
	l.enter(&e.out, LinkMachine, a, to, cause, now)
	if l.heldFor(LinkCutOff, absenceDelay, now) {
		e.recordAbsence(a, CauseCutOff, now)
	}
}

// recordAbsence records that this node may have missed what has happened to an address.
func (e *Elector) recordAbsence(a *address, cause Cause, now time.Time) {
	a.Link.Absent = now
	e.doubt(a, cause, now)
}

// hasWorkingNetwork reports whether a host that is not a node responds, which proves both directions of a link.
func (e *Elector) hasWorkingNetwork(now time.Time) bool {
	for _, a := range e.addrs {
		if now.Sub(a.Link.Contact.Replied) <= witnessTimeout {
			return true
		}
	}
	return false
}
