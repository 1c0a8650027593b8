package vip

import "time"

// A node that receives no heartbeats cannot tell whether its peers have failed or its own network has. The other hosts
// on the network of an address show the difference (neighborhood.go).

const (
	// aloneAfter is how long a node receives no heartbeat before it queries other hosts.
	aloneAfter = 250 * time.Millisecond
	// heartbeatMargin is how long after the last heartbeat a node's own network may still have worked.
	heartbeatMargin = 2*HeartbeatInterval + tickInterval
	// absenceDelay is how long a node must be cut off before that delays its decisions. A busy node's queries are late.
	absenceDelay = 200 * time.Millisecond
)

// The bits of Heartbeat.View. When two owners meet, the higher value wins. Earlier releases compare it in the same way,
// but only count nodes.
const (
	viewHears   = 1 << 14 // the node has received packets from other hosts throughout stableAfter
	viewClients = 1 << 13 // the node has sessions with clients
	viewNodes   = viewClients - 1
)

// Contact is the evidence that a node receives packets on the network of an address.
type Contact struct {
	Heard    time.Time // the last ARP or NDP packet from another host
	Expected bool      // a host that is not a node should respond to this node's queries
}

// trackContact finds the addresses on whose networks this node receives nothing.
func (e *Elector) trackContact(now time.Time) {
	alone := len(e.live(now)) == 0 && now.Sub(e.lastCrash) > peerTimeout // the news of a crash came over the network
	hears := !alone
	for _, a := range e.addrs {
		heard := now.Sub(a.contact.Heard) <= witnessTimeout && a.contact.Heard.Sub(e.lastHeartbeat) > heartbeatMargin
		hears = hears || heard
		// A new process knows no host that should respond, but without a usable server it has no reason to guess.
		useless := e.joins && len(e.peers) == 0 && a.coverage.Served == 0 && len(a.coverage.Missing) > 0
		silent := !heard && (a.contact.Expected || (useless && a.role == Standby))
		cutOff := alone && (!a.usable || (silent && a.Driver == nil))
		e.changed = e.changed || cutOff == a.cutOffSince.IsZero()
		a.cutOffSince = trueSince(a.cutOffSince, cutOff, now)
		if heldFor(a.cutOffSince, absenceDelay, now) {
			a.recordAbsence(a.cutOffSince, now)
		}
	}
	e.deaf = !hears && (e.deaf || now.Sub(e.lastHeartbeat) > e.timers.timeout) // a new process has not had the time
	if e.deaf {
		e.lastDeaf = now
	}
}

// inheritDeafness keeps this node deaf after an upgrade, until it receives something. Otherwise it would seem to have
// recovered, and a working owner would yield to it.
func (e *Elector) inheritDeafness(now time.Time) {
	if len(e.peers) == 0 {
		e.deaf = true
		e.lastDeaf = now
	}
}

// recordAbsence records that this node has missed what happened to an address between two times.
func (a *address) recordAbsence(since, now time.Time) {
	if since.After(a.absent) {
		a.absentSince = since
	}
	a.absent = now
	if a.role != Standby { // the heartbeats of another owner must arrive first
		a.restartAnnouncements(now.Add(startupDelay))
	}
}

// view returns Heartbeat.View.
func (e *Elector) view(now time.Time) int {
	view := min(e.censusAt(now).stable, viewNodes)
	if now.Sub(e.lastDeaf) >= stableAfter {
		view |= viewHears
	}
	if e.hasClients {
		view |= viewClients
	}
	return view
}

// deaf reports whether the sender receives nothing, so that it can serve no client.
func (hb *Heartbeat) deaf() bool { return len(hb.Peers) == 0 && hb.View&viewHears == 0 }
