package vip

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// renewInterval is how often the owner renews the lease.
	renewInterval = 500 * time.Millisecond

	// HeartbeatInterval is how often a node sends heartbeats.
	HeartbeatInterval = 150 * time.Millisecond
	// startupDelay is how long a node listens for heartbeats before it takes an address that seems free.
	startupDelay = time.Second
	// A new address waits for newAddressDelay, and up to spreadDelay for nodes that are about to become candidates.
	newAddressDelay = 500 * time.Millisecond
	spreadDelay     = 3 * time.Second
	// A node leaves a free address to a better owner for claimPatience, plus claimTurn for each node with a lower name.
	claimPatience = 2 * time.Second
	claimTurn     = 500 * time.Millisecond
	// While another host answers for a wanted address, queries are repeated every queryInterval, and after
	// slowQueryAfter every slowQueryInterval.
	queryInterval     = 50 * time.Millisecond
	slowQueryAfter    = 5 * time.Second
	slowQueryInterval = 500 * time.Millisecond
	// requeryGap, times the number of wanted addresses, replaces a shorter queryInterval.
	requeryGap = 400 * time.Microsecond

	// overlap is how long an owner keeps an address after its successor's announcement, for packets in flight.
	overlap          = 100 * time.Millisecond
	successorTimeout = time.Second
	// stableAfter is how long a peer must be up without interruption to count in a view.
	stableAfter = 2 * time.Second
	// oneWayTimeout is when an owner yields to another owner that does not receive its heartbeats.
	oneWayTimeout = 500 * time.Millisecond
	// unlistedTimeout replaces oneWayTimeout if the other owner has too many peers to list them all.
	unlistedTimeout = 2 * time.Second
	// retryDelay is how long a node does not take an address again after failing to add it.
	retryDelay = 10 * time.Second

	// preemptDelay is how long a node must be ready before it preempts the owner.
	preemptDelay = 10 * time.Second
	// At most maxPreemptions are allowed per address in preemptWindow, because switches ignore flapping addresses.
	preemptWindow  = 3 * time.Minute
	maxPreemptions = 2
)

// announceSchedule is when a new owner announces an address; afterwards it does so every announceInterval. The second
// announcement corrects neighbors that got replies from both owners during the move.
var announceSchedule = [...]time.Duration{
	0, overlap, 1100 * time.Millisecond, 3 * time.Second, 5 * time.Second, 10 * time.Second,
}

const announceInterval = time.Minute

// ActionKind is what an Action does.
type ActionKind byte

const (
	Take            ActionKind = iota // add the address to the interface, and forward as for Forward
	Renew                             // extend the lease, also while draining
	Drain                             // stop answering for the address, but keep serving its sessions
	Suspend                           // remove the address, but keep its sessions
	Release                           // reset the connections and remove the address
	Forward                           // replace the rules that forward packets to former owners
	CheckForwarding                   // check for packets forwarded to or from a node; see ForwardingChecked
	WithholdResets                    // do not reset connections that this host does not have
	AllowResets                       // end WithholdResets
	Verify                            // close the connections whose clients another owner has reset
	Announce                          // send gratuitous ARP or an unsolicited neighbor advertisement
	Redirect                          // like Announce, but with the MAC address of a foreign host
	Query                             // check whether any host answers for the address; see QueryDone
	Probe                             // send one probe for an owned address; see Observe
	CallAcquire                       // call Driver.Acquire; see DriverDone
	CallRelease                       // call Driver.Release; see DriverDone
	AbortDriver                       // cancel the running call
)

// Action is an operation that the Elector wants done on an address.
type Action struct {
	Kind ActionKind
	Address
	MAC        macAddr    // CheckForwarding, Redirect: the other host; Query, Probe: the mark
	holder     macAddr    // Query: while this foreign host is silent, the address counts as in use; may be zero
	pings      bool       // Query: a reply counts only if the address also responds to a ping
	forwarding forwarding // Take, Forward, Drain
}

// Event is a change that is of interest to operators.
type Event struct {
	IP     netip.Addr
	Kind   EventKind
	Node   string // the other node involved, if any
	Reason string
}

// EventKind says what has happened to an address.
type EventKind byte

const (
	Taken        EventKind = iota // this node now owns the address
	Moving                        // this node is handing the address over to Node
	Released                      // this node no longer owns the address
	InUse                         // this node would take the address, but another host answers for it
	Blocked                       // the network drops the packets that Node forwards, so connections have ended
	Duplicate                     // this node owns the address, and another host also answers for it
	Yielded                       // this node has given up the address to a host that sends it no heartbeats
	DriverFailed                  // a call of the driver has failed, and will be retried
)

// Elector decides which addresses this node owns. It is not safe for concurrent use.
type Elector struct {
	self        string
	id          nodeID
	epoch, seq  uint64
	status      Eligibility
	listenStart time.Time // when this node began to listen for heartbeats
	ticked      time.Time // last Tick
	renewals    time.Time // when the current round of renewals began
	timers      timers
	addrs       []*address
	peers       map[string]*peer
	calls       map[netip.Addr]*driverCalls
	moves       moveQueue
	pausedUntil time.Time                               // see pauseMoves
	replicate   func(time.Time) bool                    // see SetReplicator; may be nil
	taking      func(netip.Addr) bool                   // reports whether the host has yet to complete a Take
	flows       func(node string, ip netip.Addr) []Flow // see Options.Flows; may be nil
	census      census

	isolation     isolation
	lastHeartbeat time.Time  // from any peer; at first, the start of this Elector
	deaf          bool       // this node receives nothing from any host
	lastDeaf      time.Time  // when this node last received nothing from any host
	lastCrash     time.Time  // when the crash of a peer was last confirmed
	surveyDue     bool       // other hosts must be queried at once; see suspicion.go
	joins         bool       // see Options.Joins
	hasClients    bool       // see viewClients
	unrouted      ipVersions // see Report.Unrouted
	arrivals      int        // how often a peer has appeared, returned or restarted

	byIP     map[netip.Addr]*address // includes secondary addresses
	inline   []*address              // see selectInline
	common   []*address              // the counted addresses that all live nodes have
	table    table
	replicas map[string]*replica // by node

	owned, leaving, wanted int       // numbers of addresses, counted by each Tick
	backlog                int       // addresses for which the host has work in progress
	renewalsWaiting        bool      // the host has postponed renewals
	lastConflict           time.Time // when Observe last found a new conflict

	reports        map[string]peerReport // by node
	compared       time.Time             // when compareServices and compareNodes last ran
	disputes       map[disputeKey]dispute
	requested      []ServiceID             // for Report.Requested
	requestedSince map[ServiceID]time.Time // for ProbeRequests.Requested; replaced, never changed
	stranded       time.Time               // see trackStranded

	actions []Action
	events  []Event
	changed bool // a heartbeat is due immediately
}

// NewElector returns an Elector without addresses. epoch must be higher than in this node's previous processes.
func NewElector(self string, epoch uint64, now time.Time) *Elector {
	return &Elector{
		self: self, id: idOf(self), epoch: epoch, listenStart: now, peers: make(map[string]*peer),
		reports: make(map[string]peerReport), calls: make(map[netip.Addr]*driverCalls),
		replicas: make(map[string]*replica), census: census{ids: make(map[nodeID]bool)},
		taking: func(netip.Addr) bool { return false }, timers: newTimers(0), lastHeartbeat: now,
		moves: moveQueue{lastID: uint32(epoch) >> 1}, // peers remember the previous process's last ID
	}
}

// Set replaces the configured addresses, at most MaxAddresses, and releases those that were removed.
func (e *Elector) Set(all []Address, now time.Time) {
	old, known := e.addrs, e.byIP
	moved := newRegrouping(known, all)
	e.addrs, e.byIP = nil, make(map[netip.Addr]*address, len(all))
	for _, c := range all {
		a := known[c.IP]
		if a == nil || a.IP != c.IP {
			a = &address{Address: c, id: addressID(c.IP), role: Standby, since: now}
			for _, p := range e.peers {
				a.learn(p)
			}
			moved.inherit(a)
		}
		e.addrs = append(e.addrs, a)
		for _, ip := range c.ips() {
			e.byIP[ip] = a
		}
		e.reconfigure(a, c, moved, now)
	}
	e.selectInline(now)
	for _, a := range old {
		if e.find(a.IP) == a {
			continue
		}
		switch regrouped := slices.ContainsFunc(a.ips(), moved.has); {
		case regrouped && (a.role != Standby || a.drain.serving()):
			moved.releaseDropped(e, a.ips(), nil)
		case a.role != Standby:
			e.release(a, "", "it is no longer configured", now)
		default:
			e.endDrain(a)
		}
		e.withholdResets(a, false)
	}
	for _, a := range e.addrs {
		moved.settle(e, a, now)
	}
	e.changed = true
}

func (e *Elector) reconfigure(a *address, c Address, moved regrouping, now time.Time) {
	before := a.Secondary
	if slices.Equal(before, c.Secondary) {
		switched := a.Unassigned != c.Unassigned
		a.Address = c
		if switched {
			e.Relinked(a.IP, now)
		}
		return
	}
	withholds := a.former.withholds
	e.withholdResets(a, false)
	a.Address = c
	e.withholdResets(a, withholds)
	if !e.Has(a.IP) {
		return
	}
	moved.releaseDropped(e, before, c.Secondary)
	e.Relinked(a.IP, now) // adds the new secondary addresses
}

// Relinked records that the interfaces of an address or their MAC addresses have changed.
func (e *Elector) Relinked(ip netip.Addr, now time.Time) {
	switch a := e.find(ip); {
	case a == nil || !a.usable:
	case a.role != Standby:
		e.emit(Renew, a)
		a.restartAnnouncements(now)
		a.former.outdated = a.former.outdated || !a.former.loaded.empty()
	case a.drain.serving():
		e.serveDrain(a, now)
	}
}

// SetNodeTimeout sets how long a peer may be silent before it is considered down. Zero selects the default.
func (e *Elector) SetNodeTimeout(d time.Duration) {
	filtered := e.timers.filtered
	e.timers = newTimers(d)
	e.timers.setFiltered(filtered)
}

// SetConnectivity sets whether a witness replies on the network of an address.
func (e *Elector) SetConnectivity(ip netip.Addr, c Connectivity) {
	if a := e.find(ip); a != nil && a.connectivity != c {
		a.connectivity, e.changed = c, true
	}
}

// SetUsable sets whether the interface of an address is up.
func (e *Elector) SetUsable(ip netip.Addr, usable bool) {
	if a := e.find(ip); a != nil && a.usable != usable {
		a.usable, e.changed = usable, true
	}
}

// SetConditions sets whether this node meets the conditions for an address.
func (e *Elector) SetConditions(ip netip.Addr, c Conditions) {
	a := e.find(ip)
	if a == nil {
		return
	}
	if a.unnumbered {
		c.Penalty++
	}
	e.changed = e.changed || a.conditions != c
	a.conditions = c
}

// SetMAC sets the MAC address at which this node can drain the connections to an address. Zero means that it cannot.
func (e *Elector) SetMAC(ip netip.Addr, at macAddr) {
	if a := e.find(ip); a != nil {
		a.mac = at
	}
}

// Tick does the work that is due.
func (e *Elector) Tick(now time.Time) {
	if !e.ticked.IsZero() {
		e.noticePause(now)
	}
	e.ticked = now
	// All leases are renewed together: after IPv6 renewals, Linux reports all multicast groups of the interface again.
	if now.Sub(e.renewals) >= renewInterval {
		e.renewals = now
	}
	if e.status.PausesMoves {
		e.pauseMoves(now)
	}
	e.moves.prune(e, now)
	e.changed = e.changed || e.moves.backlogged() || (e.hasTable() && e.table.resendDue(now))
	detector{e, now}.run()
	e.selectInline(now)
	e.count()
	e.trackContact(now)
	e.trackIsolation(now)
	if now.Sub(e.compared) >= tickInterval/2 { // news from a peer also causes a Tick
		e.compared = now
		e.forgetPeers(now)
		e.compareServices(now)
		e.trackStranded(now)
		e.trackForeignUse(now)
		for _, a := range e.addrs {
			a.former.lists.prune(a, e.peers)
			if a.role != Standby {
				e.compareNodes(a, now)
			}
		}
	}
	for _, a := range e.addrs {
		if a.role != Standby {
			e.maintain(a, now)
		} else if a.drain.active() && !a.drain.unattended {
			e.maintainDrain(a, now)
		}
	}
	e.claim(now)
	e.callDrivers(now)
}

// noticePause handles a gap between two calls of Tick. The peers may have taken this node for dead, and they only seem
// silent themselves.
func (e *Elector) noticePause(now time.Time) {
	gap := now.Sub(e.ticked)
	if gap > peerTimeout {
		e.listenStart = now
	}
	if gap > e.timers.timeout {
		e.lastDeaf = now
		for _, a := range e.addrs {
			a.recordAbsence(e.ticked, now)
		}
	}
}

func (e *Elector) count() {
	e.owned, e.leaving, e.wanted = 0, 0, 0
	for _, a := range e.addrs {
		switch {
		case a.role == Owner:
			e.owned++
		case a.role == Leaving:
			e.leaving++
		case !a.wantedSince.IsZero():
			e.wanted++
		}
	}
}

// Flush returns the actions and events since the last call, and whether a heartbeat is due immediately.
func (e *Elector) Flush() (actions []Action, events []Event, changed bool) {
	actions, events, changed = e.actions, e.events, e.changed
	e.actions, e.events, e.changed = nil, nil, false
	return actions, events, changed
}

// Assignments returns the owner of each address.
func (e *Elector) Assignments(now time.Time) []Assignment {
	all := make([]Assignment, 0, len(e.addrs))
	for _, a := range e.addrs {
		entry := Assignment{IP: a.IP}
		lingering := a.Driver != nil && a.role == Leaving && !a.replaced.IsZero()
		if a.role != Standby && !a.pending() && !lingering {
			entry.Node, entry.Since = e.self, a.since
			entry.Moving = a.role == Leaving || a.overlaps(now)
		} else if p, c := e.acquiredBy(a, now); p != nil {
			entry.Node, entry.Since = p.name, p.ownerSince(c, now)
			entry.Moving = c.Role == Leaving || a.overlaps(now)
		}
		all = append(all, entry)
		for _, entry.IP = range a.Secondary {
			all = append(all, entry)
		}
	}
	return all
}

// Renewed records that the lease of an address restarts at now.
func (e *Elector) Renewed(ip netip.Addr, extension time.Duration, now time.Time) {
	if a := e.find(ip); a != nil {
		a.lease = lease{now, extension}
	}
}

// prepared records that a delayed Take can complete, and reports whether it still should. The announcements restart.
func (e *Elector) prepared(ip netip.Addr, now time.Time) bool {
	a := e.find(ip)
	if a == nil || a.role == Standby || a.lease.lost(e, now) {
		return false
	}
	a.restartAnnouncements(now)
	a.former.checked = now
	e.changed = true
	return true
}

// NeedsHandover reports whether this node owns an address that a peer could take, or that neighbors still send here.
func (e *Elector) NeedsHandover(now time.Time) bool {
	return slices.ContainsFunc(e.addrs, func(a *address) bool {
		return a.role == Leaving || (a.drain.serving() && now.Sub(a.drain.began) < staleNeighborTime) ||
			(a.role == Owner && e.choose(a, e.loads(now), now, e.self) != "")
	})
}

// Has reports whether this host has an address, as its owner or in a drain.
func (e *Elector) Has(ip netip.Addr) bool {
	a := e.find(ip)
	return a != nil && (a.role != Standby || a.drain.serving())
}

// ReleaseAll releases all addresses, for a process that is stopping.
func (e *Elector) ReleaseAll(reason string, now time.Time) {
	for _, a := range e.addrs {
		if a.Unassigned && a.role != Standby && len(a.former.loaded.lists) > 0 {
			e.stepDown(a, Event{Kind: Released, Reason: reason}, now)
			e.emit(Suspend, a) // without a successor, other nodes' connections still arrive here
		} else if a.role != Standby {
			e.release(a, "", reason, now)
		}
		if a.drain.suspended {
			e.emit(Release, a)
		}
		if a.Unassigned && a.drain.active() {
			a.drain.unattended = true
		} else {
			e.endDrain(a)
		}
		e.withholdResets(a, false)
	}
}

// maintain releases, hands over, renews or announces an owned address as necessary.
func (e *Elector) maintain(a *address, now time.Time) {
	if reason := e.fault(a, now); reason != "" {
		e.suspend(a, Event{Kind: Released, Reason: reason}, now)
		return
	}
	rival, _ := e.rival(a, now)
	a.rivalSince = trueSince(a.rivalSince, rival != nil, now)
	resolve := e.resolveByARP
	if a.Driver != nil {
		resolve = e.resolveWithDriver
	}
	if !resolve(a, now) {
		return
	}
	if a.unverified && !a.contested {
		a.unverified = false
		e.emit(Verify, a)
	}
	e.considerHandover(a, now)
	if a.lease.due(e.renewals) {
		e.emit(Renew, a)
	}
	if !now.Before(a.nextAnnounce) && a.role == Owner && !a.pending() {
		e.emit(Announce, a)
		a.announcements++
		a.nextAnnounce = now.Add(announceInterval)
		if a.announcements < len(announceSchedule) {
			a.nextAnnounce = now.Add(announceSchedule[a.announcements] - announceSchedule[a.announcements-1])
		}
	}
}

// fault returns why this node must give up an owned address without a successor, or the empty string.
func (e *Elector) fault(a *address, now time.Time) string {
	switch {
	case a.lease.lost(e, now):
		return "this process has been paused for too long"
	case !a.usable:
		return "its interface is down"
	case e.isolated(now) && now.Sub(e.listenStart) > witnessTimeout:
		return isolatedReason
	case a.conditions.Failure != "" && e.choose(a, e.loads(now), now, e.self) == "":
		return a.conditions.Failure
	}
	return ""
}

// resolveByARP completes a move, and resolves conflicts with other owners. It reports whether this node still has the
// address.
func (e *Elector) resolveByARP(a *address, now time.Time) (kept bool) {
	other, claim := e.rival(a, now)
	switch {
	case other != nil && a.role == Leaving && a.mac != (macAddr{}):
		e.startDrain(a, other.name, now)
		return false
	case other != nil && a.role == Leaving:
		if a.replaced.IsZero() {
			a.replaced = now
		}
		if now.Sub(a.replaced) >= overlap {
			e.release(a, other.name, "", now)
			return false
		}
	case other != nil && e.shouldYield(a, other, claim, now):
		e.suspend(a, Event{Kind: Released, Node: other.name, Reason: "another node also owns it"}, now)
		return false
	case e.hasOtherOwner(a, now):
		a.contested = true
		a.unverified = a.unverified || other != nil
	case a.contested: // neighbors may have cached the other owner's MAC address
		a.contested = false
		a.restartAnnouncements(now)
	}
	forwarder{e, a, now}.maintain()
	if a.role == Owner && a.remnant.correct(now) {
		e.emit(Announce, a)
	}
	if reason := e.detectConflict(a, now); reason != "" {
		e.suspend(a, Event{Kind: Yielded, Reason: reason}, now)
		return false
	}
	if !e.status.Ready && now.Sub(a.lastBid) <= bidTimeout { // no handover can reach that node
		e.suspend(a, Event{Kind: Yielded, Reason: e.ineligible(now) + ", and a node that cannot reach this node wants it"}, now)
		return false
	}
	if e.outbid(a, now) {
		const reason = "only a node that cannot reach this node has a usable server for it"
		e.suspend(a, Event{Kind: Yielded, Reason: reason}, now)
		a.failedAt = now // gives the other node time to take the address
		a.failure = reason
		return false
	}
	return true
}

// shouldYield reports whether this node yields to another owner, which applies the same rule.
func (e *Elector) shouldYield(a *address, other *peer, c Claim, now time.Time) bool {
	if !other.sees(e.id) && (!other.peersFull() || heldFor(a.rivalSince, unlistedTimeout, now)) {
		return other.hasListened(now) // the other owner is unaware of the conflict, so it cannot yield
	}
	if a.pending() != other.isPending(a.IP) {
		return a.pending()
	}
	if mine, theirs := e.view(now), int(other.View); mine != theirs {
		return theirs > mine
	}
	if c.Term != a.term {
		return c.Term > a.term
	}
	return other.name < e.self
}

// release gives up an address for good, and resets its connections.
func (e *Elector) release(a *address, to, reason string, now time.Time) {
	e.stepDown(a, Event{Kind: Released, Node: to, Reason: reason}, now)
	e.emit(Release, a)
}

// stepDown ends this node's ownership of an address.
func (e *Elector) stepDown(a *address, event Event, now time.Time) {
	a.role = Standby
	a.since = now
	a.wantedSince = time.Time{}
	a.successor = ""
	a.requested = ""
	a.deferred = time.Time{}
	a.former.resign()
	e.changed = true
	event.IP = a.IP
	e.events = append(e.events, event)
}

func (e *Elector) emit(kind ActionKind, a *address) {
	e.actions = append(e.actions, Action{Kind: kind, Address: a.Address})
}

func (e *Elector) find(ip netip.Addr) *address { return e.byIP[ip] }
