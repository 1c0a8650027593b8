package vip

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/sweep"
)

// A node keeps its sessions when it loses an address. After a planned move, it drains them at once: it serves them
// without answering ARP or NDP, and the new owner forwards their packets. After a fault, it first suspends them: it only
// removes the address. It then either takes the address back, or drains the sessions once another node owns it.

const (
	// staleNeighborTime is how long neighbors may still send new connections to the previous owner.
	staleNeighborTime = 3 * overlap
	// emptyDrainTime is how long a drain outlasts its sessions. An upgrade hides UDP flows for a moment.
	emptyDrainTime = 2 * time.Second
	// exclusiveTimeout is how long an owner has to begin forwarding, after this node has received its heartbeat.
	exclusiveTimeout = 2 * time.Second
	// drainRefresh is how often the rules of a drain are loaded again, because some of them expire.
	drainRefresh = 30 * time.Second
	// A node that is cut off probes its servers after sessionGrace, and has until blackoutAfter to reach one. That must be
	// before sweep.VacancyGrace ends. Earlier probes could mark the servers as down during a brief fault.
	blackoutAfter = sessionGrace + time.Second
)

// unheardOwner stands for an owner that forwards packets, although its heartbeats do not arrive.
const unheardOwner = "an unreachable node"

// drain is the state of the sessions that this node keeps for an address that it does not own.
type drain struct {
	began      time.Time // zero if there is no drain
	suspended  bool      // this host does not have the address, so the sessions get no packets
	unattended bool      // this process is ending, and the kernel continues the drain
	loaded     time.Time // of the last Drain action
	ownerMAC   macAddr   // in that action
	diverts    bool      // in that action
	owner      string    // empty while no owner is known
	probed     time.Time // of the last probe with drainMark
	confirmed  time.Time // of the last probe with forwardMark

	vacant   time.Time // since when no owner is known, or zero
	cutOff   time.Time // since when this node cannot receive what the owner forwards, or zero
	ignored  time.Time // since when the owner forwards nothing, or zero
	impaired time.Time // since when the owner can serve more than this node, or zero
	empty    time.Time // since when there are no sessions, or zero
	expected time.Time // since when the owner reports that it has forwarded packets, or zero
	checked  time.Time // of the last CheckForwarding action
	arrived  bool      // forwarded packets have arrived

	flows  flowFilter
	listed [][]Flow // the UDP flows in the last listing
}

func (d *drain) active() bool { return !d.began.IsZero() }

// serving reports whether this process lets the sessions get packets.
func (d *drain) serving() bool { return d.active() && !d.suspended && !d.unattended }

// mayLackServers reports whether this node has served less than the owner for so long that it may also have lost the
// servers that have no health check.
func (d *drain) mayLackServers(now time.Time) bool { return heldFor(d.impaired, 2*proofDelay, now) }

// inBlackout reports whether this node has sessions, but reaches no node, neighbor or server, as while a switch restarts.
// Its resets would arrive nowhere, and the sessions continue if no other node has ended them.
func (a *address) inBlackout(now time.Time) bool {
	return a.drain.active() && !a.Unassigned && a.mac != macAddr{} && heldFor(a.cutOffSince, blackoutAfter, now) &&
		!a.coverage.Confirmed
}

// suspend removes an address after a fault, but keeps its sessions.
func (e *Elector) suspend(a *address, event Event, now time.Time) {
	a.beginDrain(now)
	a.drain.suspended = true
	e.stepDown(a, event, now)
	if a.getsStrayPackets() {
		e.withholdResets(a, true)
	}
	e.emit(Suspend, a)
}

// startDrain leaves an address to the node that has announced it, and keeps serving its sessions.
func (e *Elector) startDrain(a *address, to string, now time.Time) {
	a.beginDrain(now)
	e.stepDown(a, Event{Kind: Released, Node: to}, now)
	e.serveDrain(a, now)
}

func (a *address) beginDrain(now time.Time) {
	a.drain = drain{began: now, flows: newFlowFilter(a, now)}
}

func (e *Elector) serveDrain(a *address, now time.Time) {
	a.drain.suspended = false
	a.drain.loaded = now
	a.lease.extension = 0     // loading the rules replaces the lease
	e.withholdResets(a, true) // the owner may forward the packets of other nodes' sessions
	a.drain.ownerMAC = a.ownerMAC
	a.drain.diverts = e.diverts(a, now)
	owner := forwarding{previous: a.ownerMAC, diverts: a.drain.diverts}
	e.actions = append(e.actions, Action{Kind: Drain, Address: a.Address, forwarding: owner})
}

// maintainDrain renews a drain, or ends it when its sessions cannot continue.
func (e *Elector) maintainDrain(a *address, now time.Time) {
	d := &a.drain
	owner, _ := e.owner(a, now)
	name := ""
	unreachable, exclusive := false, false
	if owner != nil {
		name = owner.name
		theirs, _ := e.reportOn(owner, a)
		unreachable = !a.usable || (a.connectivity == CutOff && theirs.Connectivity == Connected)
		exclusive = owner.isExclusive(a.IP, e.reportOf(owner))
	}
	if owner == nil && now.Sub(d.confirmed) <= exclusiveTimeout {
		name = unheardOwner
	}
	d.owner = name
	d.vacant = trueSince(d.vacant, d.owner == "" && !a.inBlackout(now), now)
	a.unverified = a.unverified || a.inBlackout(now)
	if a.Unassigned { // its drain has no lease and no rules, and ends only with its sessions
		if d.suspended && (d.owner != "" || heldFor(d.vacant, sweep.VacancyGrace, now)) {
			e.serveDrain(a, now)
		}
		return
	}
	d.cutOff = trueSince(d.cutOff, unreachable, now)
	d.impaired = trueSince(d.impaired, owner != nil && servesMore(e, owner, a), now)
	d.ignored = trueSince(d.ignored, exclusive, now)
	a.unverified = a.unverified || exclusive || (d.owner == "" && !d.suspended) // the next owner has no list yet
	if heldFor(d.vacant, sweep.VacancyGrace, now) || heldFor(d.cutOff, e.timers.grace, now) ||
		heldFor(d.ignored, exclusiveTimeout, now) || (owner != nil && a.mac == macAddr{}) {
		e.endDrain(a)
		return
	}
	if a.unverified && !exclusive && !d.suspended && d.owner != "" {
		a.unverified = false
		e.emit(Verify, a)
	}
	switch outdated := d.ownerMAC != a.ownerMAC || d.diverts != e.diverts(a, now); {
	case d.suspended:
		return
	case now.Sub(d.loaded) >= drainRefresh, outdated && (d.ownerMAC == macAddr{} || now.Sub(d.loaded) >= forwardCheckInterval):
		e.serveDrain(a, now)
	case a.lease.due(e.renewals):
		e.emit(Renew, a)
	}
	heard := owner != nil && (owner.sees(e.id) || owner.peersFull())
	knowsMarks := func(p *peer) bool { return e.reportOf(p).listsSessions() }
	if !heard && now.Sub(d.probed) >= forwardCheckInterval && slices.ContainsFunc(a.holders, knowsMarks) {
		d.probed = now
		e.actions = append(e.actions, Action{Kind: Probe, Address: a.Address, MAC: newMark(drainMark, 0, 0)})
	}
	// The owner includes its MAC address in heartbeats once it has forwarded packets.
	var from macAddr
	if owner != nil && owner.owns(a.IP) {
		from = owner.drainMAC(a.IP)
	}
	d.expected = trueSince(d.expected, from != macAddr{} && !d.arrived, now)
	if heldFor(d.expected, forwardCheckInterval, now) && now.Sub(d.checked) >= forwardCheckInterval {
		d.checked = now
		e.actions = append(e.actions, Action{Kind: CheckForwarding, Address: a.Address, MAC: from})
	}
}

// SessionsListed receives the number of sessions in a drain.
func (e *Elector) SessionsListed(ip netip.Addr, sessions int, now time.Time) {
	a := e.find(ip)
	if a == nil || !a.drain.active() || a.drain.owner == "" {
		return
	}
	d := &a.drain
	d.empty = trueSince(d.empty, sessions == 0, now)
	switch {
	case heldFor(d.empty, emptyDrainTime, now), d.suspended && sessions == 0:
		e.endDrain(a)
	case d.suspended:
		a.lease.renewed = now
		a.unverified = true // a busy owner can be late to withhold its resets
		e.serveDrain(a, now)
	}
}

// endDrain ends a drain and resets its sessions. The sweeper resets suspended sessions.
func (e *Elector) endDrain(a *address) {
	if !a.drain.active() {
		return
	}
	if a.drain.serving() || a.Unassigned {
		e.emit(Release, a)
	}
	a.unverified = a.drain.suspended // the address can return before the sweeper's next round
	a.drain = drain{}
	e.withholdResets(a, false)
	e.changed = true
}

// ForwardingChecked receives the result of CheckForwarding.
func (e *Elector) ForwardingChecked(ip netip.Addr, other macAddr, seen bool, now time.Time) {
	switch a := e.find(ip); {
	case a == nil:
	case a.role != Standby:
		a.former.recordForwarded(other, seen)
	case seen:
		a.drain.arrived = true
	case heldFor(a.drain.expected, sessionGrace, now):
		e.events = append(e.events, Event{a.IP, Blocked, a.drain.owner, ""})
		e.endDrain(a)
	}
}

// upgrading reports whether a node is silent because its process is being replaced.
func (e *Elector) upgrading(p *peer, now time.Time) bool {
	r := e.reportOf(p)
	return r != nil && (r.Upgrading || r.Epoch > p.Epoch) && now.Sub(p.lastSeen) < replacementLease
}
