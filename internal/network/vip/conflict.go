package vip

import (
	"bytes"
	"encoding/binary"
	"net/netip"
	"slices"
	"time"
)

// Nodes that share a network but get no heartbeats from each other, as behind a firewall, resolve ownership by ARP and
// NDP. An owner probes for its own address, and a mark in the probe identifies the sender.

const (
	// An owner probes every idleProbeInterval to find hosts outside the cluster, every slowProbeInterval while a peer
	// is missing or a conflict lasts, and every fastProbeInterval at the start of a conflict.
	idleProbeInterval = 5 * time.Second
	slowProbeInterval = 250 * time.Millisecond
	fastProbeInterval = 100 * time.Millisecond
	// probedAddresses is how many addresses an owner probes in each routine interval.
	probedAddresses = 24
	// conflictTimeout is how long the other host must be silent for a conflict to end.
	conflictTimeout = 600 * time.Millisecond
	// An owner yields to an unmarked host after yieldFirst, or after yieldLast if the owner's MAC address is higher.
	yieldFirst = 350 * time.Millisecond
	yieldLast  = 600 * time.Millisecond
	// duplicateAfter is how long a conflict lasts before it is reported.
	duplicateAfter = time.Second
	// releaseGrace is how long a previous owner may still answer after it has reported releasing an address.
	releaseGrace = disconnectTimeout + 500*time.Millisecond
	// bidTimeout is when a bid that is not repeated expires.
	bidTimeout = slowQueryInterval + 300*time.Millisecond
)

// A mark is six bytes in a probe: a prefix, the kind, and an owner's view and term. Other hosts ignore it.
const (
	markPrefix = "vi"
	ownerMark  = 1 // the sender owns the address
	bidMark    = 2 // the sender wants the address, and has just reached a server behind it
	// Without heartbeats, a former owner and the owner exchange these marks to keep a drain alive.
	drainMark   = 3
	forwardMark = 4
)

func newMark(kind byte, view int, term uint64) macAddr {
	short := byte((view&^viewNodes)>>7 | min(view&viewNodes, viewNodes>>7)) // keeps the order of views
	m := macAddr{markPrefix[0], markPrefix[1], kind, short}
	binary.BigEndian.PutUint16(m[4:], uint16(term))
	return m
}

func markKind(mark macAddr) byte {
	if string(mark[:len(markPrefix)]) != markPrefix {
		return 0
	}
	return mark[len(markPrefix)]
}

// Observation is an ARP or NDP packet from another host.
type Observation struct {
	IP     netip.Addr
	From   macAddr
	Mark   macAddr // the mark of a probe; zero if the sender answers for the address
	Higher bool    // this host has the higher MAC address

	Announces bool // the packet is gratuitous ARP or an unsolicited neighbor advertisement
}

// conflict is what an owner knows about another host that uses its address.
type conflict struct {
	first, last time.Time // first and last observation; zero if there is no conflict
	lastReply   time.Time // when the host last answered for the address
	from        macAddr
	mark        macAddr   // from the host's probes; zero if none was seen
	higher      bool      // as in Observation
	defended    time.Time // when the address was last announced because of the conflict
	reported    bool
	announced   bool // the host has announced the address
}

// Observe handles a packet from another host.
func (e *Elector) Observe(s Observation, now time.Time) {
	a := e.find(s.IP)
	if a == nil {
		return
	}
	switch markKind(s.Mark) {
	case bidMark:
		a.lastBid = now
		return
	case drainMark:
		forwarder{e, a, now}.confirm(s.From)
		return
	case forwardMark:
		a.drain.confirmed = now
		return
	}
	if now.Before(a.remnant.until) && s.Mark == (macAddr{}) && a.role == Owner && a.conflict.first.IsZero() {
		a.remnant.answered = now
		return
	}
	if s.Announces || s.Mark != (macAddr{}) {
		a.claimed = now
	}
	a.answeredBy = s.From
	if s.IP == a.IP {
		a.ownerMAC = s.From
	}
	a.foreign.answered = now
	if s.Mark == (macAddr{}) && s.From != (macAddr{}) && !s.Announces && a.foreign.redirects(s.IP, now) {
		member := a.group()[slices.Index(a.ips(), s.IP)]
		e.actions = append(e.actions, Action{Kind: Redirect, Address: member, MAC: s.From})
	}
	if a.role != Owner || (now.Before(a.overlapUntil) && !a.hasDeafHolder(now)) {
		return
	}
	c := &a.conflict
	if c.first.IsZero() {
		c.first, a.probed = now, time.Time{}
		e.lastConflict = now
	}
	c.last, c.from, c.higher = now, s.From, s.Higher
	if markKind(s.Mark) == ownerMark {
		c.mark = s.Mark
		if !a.hasDeafHolder(now) { // that node's heartbeats may be about to return
			a.former.withholdUntil = now.Add(listSettleTime)
		}
	} else {
		c.lastReply = now
		c.announced = c.announced || s.Announces
	}
	if s.Announces && a.hasDeafHolder(now) && now.Sub(c.defended) >= tickInterval/2 {
		e.changed = true // the clients' packets are lost until detectConflict runs
	}
}

// detectConflict probes for other hosts that use an owned address. It returns a reason to yield, or the empty string.
func (e *Elector) detectConflict(a *address, now time.Time) string {
	c := &a.conflict
	if a.role != Owner || e.hasOtherOwner(a, now) { // heartbeats resolve this
		*c, a.overlapUntil = conflict{}, now.Add(releaseGrace)
		return ""
	}
	if !c.first.IsZero() && now.Sub(c.last) > conflictTimeout {
		*c = conflict{}
		a.restartAnnouncements(now) // neighbors may have cached the other host's MAC address
	}
	unheard := e.missesNode(now)
	own := newMark(ownerMark, e.view(now), a.term)
	if e.probeDue(a, unheard, now) {
		a.probed = now
		e.actions = append(e.actions, Action{Kind: Probe, Address: a.Address, MAC: own})
	}
	delay := yieldFirst
	if c.higher {
		delay = yieldLast
	}
	order, marked := bytes.Compare(own[:], c.mark[:]), c.mark != (macAddr{})
	switch wins := order > 0 || (order == 0 && c.higher); {
	case marked && wins && c.defended.IsZero(), ((marked && wins) || a.hasDeafHolder(now)) && c.lastReply.After(c.defended):
		c.defended = now // a deaf node cannot yield, and its announcements attract clients
		e.withholdResets(a, forwarder{e, a, now}.waits())
		a.restartAnnouncements(now)
	case c.lastReply.IsZero():
	case marked && !wins:
		a.term = max(a.term, uint64(binary.BigEndian.Uint16(c.mark[4:]))) // as if from a heartbeat
		return "another node, at " + c.from.String() + ", also owns it, and its heartbeats do not arrive"
	case !marked && unheard && (c.announced || !a.foreign.established) && c.lastReply.Sub(c.first) >= delay:
		a.foreign.yield(now)
		return "another host, at " + c.from.String() + ", also uses it"
	case !marked && !c.reported && c.lastReply.Sub(c.first) >= duplicateAfter:
		c.reported = true
		a.restartAnnouncements(now)
		e.events = append(e.events,
			Event{a.IP, Duplicate, "", "another host, at " + c.from.String() + ", also uses it"})
	}
	return ""
}

// hasDeafHolder reports whether a peer that receives nothing claims an address.
func (a *address) hasDeafHolder(now time.Time) bool {
	return slices.ContainsFunc(a.holders, func(p *peer) bool { return p.fresh(now) && p.deaf() })
}

// probeDue reports whether to probe for an owned address. unheard means that a node may be missing.
func (e *Elector) probeDue(a *address, unheard bool, now time.Time) bool {
	elapsed, interval := now.Sub(a.probed), idleProbeInterval
	switch {
	case now.Sub(a.conflict.first) < duplicateAfter:
		return elapsed >= fastProbeInterval
	case !a.conflict.first.IsZero(), unheard && a.probed.Before(e.lastConflict): // that node may have more addresses
		return elapsed >= slowProbeInterval
	case unheard:
		interval = slowProbeInterval
	case !now.After(a.overlapUntil):
		return false
	}
	if e.owned <= probedAddresses {
		return elapsed >= interval
	}
	// Probes are broadcasts, so many addresses take turns.
	interval *= time.Duration((e.owned-1)/probedAddresses + 1)
	sinceTurn := time.Duration((uint64(now.UnixNano()) + mix(uint64(a.id))>>1) % uint64(interval))
	return sinceTurn < min(elapsed, slowProbeInterval)
}

// outbid reports whether this node serves nothing behind an address, while a node that gets no heartbeats from it
// provably can. That happens when the owner loses the server and cluster networks, but keeps the client network.
func (e *Elector) outbid(a *address, now time.Time) bool {
	missing := a.coverage.Missing
	if a.role != Owner || a.coverage.Served > 0 || len(missing) == 0 || now.Sub(a.lastBid) > bidTimeout {
		a.bid = dispute{}
		return false
	}
	a.bid = a.bid.next(slices.MinFunc(missing, func(x, y Outage) int { return x.Failed.Compare(y.Failed) }).Failed, now)
	return a.bid.proven(now)
}
