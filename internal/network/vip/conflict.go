package vip

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// Nodes that share a network but do not hear each other, for example because of a firewall, settle who has an address by ARP and
// neighbour discovery. An owner probes for its own address while a node is missing, and a mark in the probe says who is asking.

const (
	// slowProbeInterval is the time between two probes of an owner. At the start of a conflict, it is fastProbeInterval.
	slowProbeInterval = 250 * time.Millisecond
	fastProbeInterval = 100 * time.Millisecond
	// conflictTimeout is after how long without a sign of the other host a conflict has ended.
	conflictTimeout = 600 * time.Millisecond
	// An owner gives way to a host that answers without marks after yieldFirst, or after yieldLast if its hardware address is the higher one.
	yieldFirst = 350 * time.Millisecond
	yieldLast  = 600 * time.Millisecond
	// duplicateAfter is after how long a conflict that does not end is reported.
	duplicateAfter = time.Second
	// releaseGrace is how long a former owner may still answer after it has said that it has released an address.
	releaseGrace = disconnectTimeout + 500*time.Millisecond
	// bidTimeout is after how long a bid has been withdrawn.
	bidTimeout = slowQueryInterval + 300*time.Millisecond
)

// A mark is six bytes in a probe: a prefix, its kind, and for an owner the view and the term. Other hosts ignore it.
const (
	markPrefix = "vi"
	ownerMark  = 1 // the sender has the address
	bidMark    = 2 // the sender would take the address, and has just reached a server behind it
)

func newMark(kind byte, view int, term uint64) macAddr {
	m := macAddr{markPrefix[0], markPrefix[1], kind, byte(min(view, 255))}
	binary.BigEndian.PutUint16(m[4:], uint16(term))
	return m
}

func markKind(mark macAddr) byte {
	if string(mark[:len(markPrefix)]) != markPrefix {
		return 0
	}
	return mark[len(markPrefix)]
}

// Observation is a packet of another host about an address.
type Observation struct {
	IP     netip.Addr
	From   macAddr
	Mark   macAddr // of a probe; zero = the sender answers for the address
	Higher bool    // this host has the higher hardware address
}

// conflict is what an owner knows of another host that has its address.
type conflict struct {
	first, last time.Time // first and last sighting; zero = no conflict
	lastReply   time.Time // when the host last answered for the address
	from        macAddr
	mark        macAddr // of its probes; zero = none seen
	higher      bool    // as in Sighting
	defended    bool    // the address has been announced since the conflict began
	reported    bool
}

// Observe handles a packet of another host.
func (e *Elector) Observe(s Observation, now time.Time) {
	a := e.find(s.IP)
	if a == nil || a.role != Owner {
		return
	}
	if markKind(s.Mark) == bidMark {
		a.lastBid = now
		return
	}
	if now.Before(a.overlapUntil) {
		return
	}
	c := &a.conflict
	if c.first.IsZero() {
		c.first, a.probed = now, time.Time{}
	}
	c.last, c.from, c.higher = now, s.From, s.Higher
	if markKind(s.Mark) == ownerMark {
		c.mark = s.Mark
	} else {
		c.lastReply = now
	}
}

// detectConflict looks for other hosts with an address that this node has. It returns why this node gives way, empty if it does not.
func (e *Elector) detectConflict(a *address, now time.Time) string {
	c := &a.conflict
	if a.role != Owner || e.hasOtherOwner(a, now) { // the standings settle it
		*c, a.overlapUntil = conflict{}, now.Add(releaseGrace)
		return ""
	}
	if !c.first.IsZero() && now.Sub(c.last) > conflictTimeout {
		*c = conflict{}
		a.announcements, a.nextAnnounce = 0, now // neighbours may have believed the other host
	}
	unheard := len(e.live(now)) == 0 || e.HasLostPeers(now)
	own := newMark(ownerMark, e.view(now), a.term)
	interval := slowProbeInterval
	if now.Sub(c.first) < duplicateAfter {
		interval = fastProbeInterval
	}
	if (unheard || !c.first.IsZero()) && now.Sub(a.probed) >= interval {
		a.probed = now
		e.actions = append(e.actions, Action{Probe, a.Address, own})
	}
	delay := yieldFirst
	if c.higher {
		delay = yieldLast
	}
	order, marked := bytes.Compare(own[:], c.mark[:]), c.mark != (macAddr{})
	switch wins := order > 0 || order == 0 && c.higher; {
	case marked && wins && !c.defended:
		c.defended = true
		a.announcements, a.nextAnnounce = 0, now
	case c.lastReply.IsZero():
	case marked && !wins:
		a.term = max(a.term, uint64(binary.BigEndian.Uint16(c.mark[4:]))) // as from a standing
		return "another node, at " + c.from.String() + ", has it too, and is not heard at the cluster's port"
	case !marked && unheard && c.lastReply.Sub(c.first) >= delay:
		return "another host, at " + c.from.String() + ", answers for it too"
	case !c.reported && c.lastReply.Sub(c.first) >= duplicateAfter:
		c.reported = true
		a.announcements, a.nextAnnounce = 0, now
		e.events = append(e.events, Event{a.IP, Duplicate, "", "another host, at " + c.from.String() + ", answers for it too"})
	}
	return ""
}

// outbid reports whether this node serves nothing behind an address, while a node that does not hear it is proven to. That happens when the
// owner loses the network of the servers and of the cluster, and keeps the network of the clients.
func (e *Elector) outbid(a *address, now time.Time) bool {
	missing := a.coverage.Missing
	if a.role != Owner || a.coverage.Served > 0 || len(missing) == 0 || now.Sub(a.lastBid) > bidTimeout {
		a.bid = dispute{}
		return false
	}
	a.bid = a.bid.next(slices.MinFunc(missing, func(x, y Outage) int { return x.Failed.Compare(y.Failed) }).Failed, now)
	return a.bid.proven(now)
}
