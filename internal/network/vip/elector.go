package vip

import (
	"fmt"
	"net/netip"
	"slices"
	"time"
)

const (
	// Lease is how long the kernel keeps an address that is not renewed.
	Lease = 2 * time.Second
	// renewInterval is how often the owner renews it. After lateRenewal it has most likely been paused: it lets go and asks first.
	renewInterval = 500 * time.Millisecond
	lateRenewal   = Lease - 300*time.Millisecond

	// HeartbeatInterval is how often a node tells the others its standing.
	HeartbeatInterval = 150 * time.Millisecond
	// peerTimeout is after how long without a standing a node counts as gone.
	peerTimeout = 700 * time.Millisecond
	// startupDelay is how long a node hears the others before it takes an address that seems to be free.
	startupDelay = time.Second
	// queryInterval is the time between two questions on the network whether somebody has an address, while somebody answers. After
	// slowQueryAfter, it is slowQueryInterval.
	queryInterval     = 50 * time.Millisecond
	slowQueryAfter    = 5 * time.Second
	slowQueryInterval = 500 * time.Millisecond

	// overlap is how long the old owner goes on after the new one has announced an address: for what is on its way.
	overlap = 100 * time.Millisecond
	// drainTimeout is how long it then serves the connections that it has, if it can.
	drainTimeout = time.Minute
	// staleNeighborTime is for how long neighbours may still send new connections to it.
	staleNeighborTime = 3 * overlap
	// forwardCheckInterval is how often the next node looks whether it has sent packets on. The former one expects them to arrive in this time.
	forwardCheckInterval = 500 * time.Millisecond
	// findPreviousTimeout is how long a new process waits to hear the node to which its predecessor has sent packets on.
	findPreviousTimeout = 5 * time.Second
	// successorTimeout is how long it waits for the new one.
	successorTimeout = time.Second
	// stableAfter is how long a node has to be heard without interruption to count in a view.
	stableAfter = 2 * time.Second
	// oneWayTimeout is after how long the owner gives way to another one that does not hear it.
	oneWayTimeout = 500 * time.Millisecond
	// retryDelay is how long a node does not try again to take an address that it could not add to its interface.
	retryDelay = 10 * time.Second

	// preemptDelay is how long a preferred node has to be ready before an address returns to it.
	preemptDelay = 10 * time.Second
	// An address moves by preference at most maxPreemptions times in preemptWindow: switches ignore addresses that move too often.
	preemptWindow  = 3 * time.Minute
	maxPreemptions = 2
)

// announceSchedule is when an address is announced once a node has taken it. After the last time, it is every announceInterval.
// The second time is for those that asked before the old owner knew of the new one, and got two answers.
var announceSchedule = [...]time.Duration{0, overlap, 1100 * time.Millisecond, 3 * time.Second, 5 * time.Second, 10 * time.Second}

const announceInterval = time.Minute

// ActionKind is what an Action does.
type ActionKind byte

const (
	Take            ActionKind = iota // add the address to the interface
	Renew                             // extend its lease
	Drain                             // leave it to another node that answers for it, but serve the connections that there are; Renew then extends that
	CheckForwarding                   // find out whether packets have been sent on from the next node to the former one; the result goes to Strays
	StopForwarding                    // no longer send packets to the former node
	Release                           // end the connections through it, and remove it
	Yield                             // the same, but soon: another node answers for it, too
	Announce                          // tell the neighbours where it is
	Query                             // ask the network whether somebody answers for it; the result goes to Answered
	Probe                             // ask once for an address that this node has; answers go to Sighted
)

// Action is something to do with an address.
type Action struct {
	Kind ActionKind
	Address
	MAC macAddr // of Take and CheckForwarding: where the former or the next node is, if connections outlast the move; of Ask and Probe: the mark
}

// Event is something that operators may want to know.
type Event struct {
	IP   netip.Addr
	Kind EventKind
	Node string // the other node in it; empty = none
	Why  string
}

// EventKind says what has happened to an address.
type EventKind byte

const (
	Taken     EventKind = iota // this node has the address now
	Moving                     // this node gives it to Node
	Released                   // this node no longer has it
	InUse                      // this node would take it, but another host answers for it
	Blocked                    // the network drops the packets that Node sends on, so connections have ended
	Duplicate                  // this node has it, and another host answers for it too
	Yielded                    // this node no longer has it, because of a host that it does not hear
)

// Elector decides which addresses this node has. It is not safe for concurrent use.
type Elector struct {
	self        string
	id          nodeID
	epoch, seq  uint64
	status      Fitness
	listenStart time.Time // when it began to hear the others
	ticked      time.Time // last Tick
	noWitness   bool      // there are witnesses, and none answers
	addrs       []*address
	peers       map[string]*peer
	move        MoveRequest
	moveUntil   time.Time
	liveCache   []*peer // of live
	liveCacheAt time.Time

	reports        map[string]peerReport // by node
	compared       time.Time             // when the following were last updated
	disputes       map[disputeKey]dispute
	requested      []ServiceID             // for Report.Asked
	requestedSince map[ServiceID]time.Time // for Questions.Asked; replaced, never changed
	stranded       time.Time               // see trackStranded

	actions []Action
	events  []Event
	changed bool // the others should hear at once
}

// NewElector returns an elector without addresses. run must be higher than in earlier processes of this node.
func NewElector(self string, epoch uint64, now time.Time) *Elector {
	return &Elector{
		self: self, id: idOf(self), epoch: epoch, listenStart: now, peers: make(map[string]*peer), reports: make(map[string]peerReport),
		move: MoveRequest{ID: uint32(epoch) >> 1}, // others remember the last one of the process before
	}
}

// Set replaces the configured addresses. It releases what is no longer configured.
func (e *Elector) Set(all []Address, now time.Time) {
	old := e.addrs
	e.addrs = nil
	for _, c := range all {
		i := slices.IndexFunc(old, func(a *address) bool { return a.IP == c.IP && a.Interface == c.Interface })
		if i < 0 {
			e.addrs = append(e.addrs, &address{Address: c, role: Standby, since: now})
			continue
		}
		e.reconfigure(old[i], c, now)
		e.addrs = append(e.addrs, old[i])
		old = slices.Delete(old, i, i+1)
	}
	for _, a := range old {
		if a.role != Standby {
			e.release(a, "", "it is no longer configured", now)
		}
		e.endDrain(a)
	}
	e.changed = true
}

// reconfigure applies another configuration of the same address.
func (e *Elector) reconfigure(a *address, c Address, now time.Time) {
	before := a.With
	a.Address = c
	if a.role == Standby || slices.Equal(before, c.With) {
		return
	}
	for _, ip := range before {
		if !slices.Contains(c.With, ip) {
			e.actions = append(e.actions, Action{Kind: Release, Address: Address{IP: ip}})
		}
	}
	e.emit(Renew, a) // adds the new ones
	a.announcements, a.nextAnnounce = 0, now
}

// SetWitnessReachable says whether a witness answers, also if there is none.
func (e *Elector) SetWitnessReachable(answers bool) { e.noWitness = !answers }

// isolated reports whether this node hears neither the other nodes nor a witness.
func (e *Elector) isolated(now time.Time) bool { return e.noWitness && len(e.live(now)) == 0 }

const isolatedReason = "this node hears neither another node nor a witness"

// SetConnectivity says whether a witness answers in the network of an address.
func (e *Elector) SetConnectivity(ip netip.Addr, c Connectivity) {
	if a := e.find(ip); a != nil && a.connectivity != c {
		a.connectivity, e.changed = c, true
	}
}

// SetUsable says whether the interface of an address is up.
func (e *Elector) SetUsable(ip netip.Addr, usable bool) {
	if a := e.find(ip); a != nil && a.usable != usable {
		a.usable, e.changed = usable, true
	}
}

// SetMAC says where packets for an address get to this node, if it can serve connections after another one has taken the address.
func (e *Elector) SetMAC(ip netip.Addr, at macAddr) {
	if a := e.find(ip); a != nil {
		a.mac = at
	}
}

// Tick does what is due.
func (e *Elector) Tick(now time.Time) {
	if !e.ticked.IsZero() && now.Sub(e.ticked) > peerTimeout {
		e.listenStart = now // this process was paused: the others only seem to be silent
	}
	e.ticked = now
	if now.Sub(e.compared) >= tickInterval/2 { // every standing causes a Tick
		e.compared = now
		e.compareServices(now)
		e.trackStranded(now)
		for _, a := range e.addrs {
			if a.role != Standby {
				e.compareNodes(a, now)
			}
		}
	}
	for _, a := range e.addrs {
		if a.role != Standby {
			e.maintain(a, now)
		} else if !a.drainStart.IsZero() {
			e.maintainDrain(a, now)
		}
	}
	e.claim(now)
}

// Flush returns what to do, what has happened, and whether the others should hear of it at once, since the last call.
func (e *Elector) Flush() (actions []Action, events []Event, changed bool) {
	actions, events, changed = e.actions, e.events, e.changed
	e.actions, e.events, e.changed = nil, nil, false
	return actions, events, changed
}

// Heartbeat returns what to tell the others.
func (e *Elector) Heartbeat(now time.Time) *Heartbeat {
	e.seq++
	hb := &Heartbeat{Epoch: e.epoch, Seq: e.seq, Ready: e.status.Ready, Health: e.legacyHealth(now), View: uint16(e.view(now))}
	for _, p := range e.live(now) {
		if len(hb.Peers) < maxPeers {
			hb.Peers = append(hb.Peers, p.id)
		}
	}
	for _, a := range e.addrs {
		c := Claim{IP: a.IP, Role: a.role, Term: a.term}
		switch {
		case a.role != Standby:
			c.Node, c.Age = 0, now.Sub(a.since)
			if a.role == Leaving {
				c.Node = idOf(a.successor)
			}
		case !a.available(now):
			c.Role = Unavailable
		}
		if a.role == Standby {
			if p, _ := e.owner(a, now); p != nil {
				c.Node = p.id
			}
		}
		hb.Claims = append(hb.Claims, c)
		if (a.role == Leaving || !a.drainStart.IsZero() || a.previous != "" && a.forwarded) && a.drainMAC() != (macAddr{}) && len(hb.Drains) < maxDrains {
			hb.Drains = append(hb.Drains, DrainInfo{a.IP, a.mac})
		}
	}
	if now.Before(e.moveUntil) {
		hb.Move = e.move
	}
	return hb
}

// Assignments returns which node has which address.
func (e *Elector) Assignments(now time.Time) []Place {
	all := make([]Place, 0, len(e.addrs))
	for _, a := range e.addrs {
		entry := Place{IP: a.IP}
		if a.role != Standby {
			entry.Node, entry.Since = e.self, a.since
		} else if p, c := e.owner(a, now); p != nil {
			entry.Node, entry.Since = p.name, now.Add(-c.Age)
		}
		all = append(all, entry)
		for _, entry.IP = range a.With {
			all = append(all, entry)
		}
	}
	return all
}

// Renewed says that the lease of an address begins anew at now.
func (e *Elector) Renewed(ip netip.Addr, now time.Time) {
	if a := e.find(ip); a != nil {
		a.renewed = now
	}
}

// NeedsHandover reports whether this node has an address that another one would take, or that neighbours still look for here.
func (e *Elector) NeedsHandover(now time.Time) bool {
	return slices.ContainsFunc(e.addrs, func(a *address) bool {
		return a.role == Leaving || !a.drainStart.IsZero() && now.Sub(a.drainStart) < staleNeighborTime || a.role == Owner && e.choose(a, e.loads(now), now, e.self) != ""
	})
}

// Has reports whether this node has an address, or serves connections that it had through it.
func (e *Elector) Has(ip netip.Addr) bool {
	a := e.find(ip)
	return a != nil && (a.role != Standby || !a.drainStart.IsZero())
}

// ReleaseAll releases everything, for a process that ends.
func (e *Elector) ReleaseAll(reason string, now time.Time) {
	for _, a := range e.addrs {
		if a.role != Standby {
			e.release(a, "", reason, now)
		}
	}
	e.EndDrains()
}

// Move gives an address to another node, by order of an operator. If another node has it, that one gets to know by the next standing.
func (e *Elector) Move(ip netip.Addr, to string, now time.Time) error {
	a := e.find(ip)
	if a == nil {
		return fmt.Errorf("%s is not among the virtual addresses of this node", ip)
	}
	if to != e.self {
		p := e.peers[to]
		if p == nil || !p.fresh(now) {
			return fmt.Errorf("node %s does not answer, or has no virtual addresses in its configuration", to)
		}
		c, ok := p.claim(a.IP)
		switch {
		case !ok:
			return fmt.Errorf("%s is not in the configuration of node %s", a.IP, to)
		case c.Role == Unavailable:
			return fmt.Errorf("node %s has no interface for %s that is up", to, ip)
		case !p.Ready:
			return fmt.Errorf("node %s is not ready", to)
		}
	}
	e.move = MoveRequest{ID: e.move.ID%(1<<31) + 1, IP: a.IP, To: idOf(to)}
	e.moveUntil = now.Add(2 * time.Second)
	e.changed = true
	e.applyMove(e.move, now)
	return nil
}

// applyMove follows the wish of an operator, if this node has the address.
func (e *Elector) applyMove(w MoveRequest, now time.Time) {
	a := e.find(w.IP)
	if a == nil || a.role == Standby {
		return
	}
	for _, p := range e.live(now) {
		if p.id == w.To {
			e.handOver(a, p.name, "an operator moves it", now)
		}
	}
}

// maintain looks after an address that this node has.
func (e *Elector) maintain(a *address, now time.Time) {
	if now.Sub(a.renewed) > lateRenewal {
		e.release(a, "", "this process has been paused for too long", now)
		return
	}
	if !a.usable {
		e.release(a, "", "its interface is down", now)
		return
	}
	if e.isolated(now) {
		e.release(a, "", isolatedReason, now)
		return
	}
	if a.previous != "" {
		e.maintainForwarding(a, now)
	}
	other, claim := e.rival(a, now)
	switch {
	case other != nil && a.role == Leaving && a.drainMAC() != (macAddr{}):
		e.startDrain(a, other.name, now)
		return
	case other != nil && a.role == Leaving:
		if a.replaced.IsZero() {
			a.replaced = now
		}
		if now.Sub(a.replaced) >= overlap {
			e.release(a, other.name, "", now)
			return
		}
	case other != nil && e.shouldYield(a, other, claim, now):
		e.release(a, other.name, "it has the address, too", now)
		e.actions[len(e.actions)-1].Kind = Yield
		return
	case e.hasOtherOwner(a, now):
		a.contested = true
	case a.contested: // neighbours may have believed the other one
		a.contested = false
		a.announcements, a.nextAnnounce = 0, now
	}
	if reason := e.detectConflict(a, now); reason != "" {
		e.yieldToUnknown(a, reason, now)
		return
	}
	if e.outbid(a, now) {
		e.yieldToUnknown(a, "this node has no usable server behind it, and a node that does not hear this one has", now)
		a.failedAt = now // leaves the other node time to take it
		return
	}
	e.considerHandover(a, now)
	if now.Sub(a.renewed) >= renewInterval {
		e.emit(Renew, a)
	}
	if !now.Before(a.nextAnnounce) && a.role == Owner {
		e.emit(Announce, a)
		a.announcements++
		a.nextAnnounce = now.Add(announceInterval)
		if a.announcements < len(announceSchedule) {
			a.nextAnnounce = now.Add(announceSchedule[a.announcements] - announceSchedule[a.announcements-1])
		}
	}
}

// considerHandover decides whether this node should give an address away.
func (e *Elector) considerHandover(a *address, now time.Time) {
	if a.role == Leaving {
		if !a.replaced.IsZero() || now.Before(a.giveUpAt) {
			return
		}
		a.role = Owner // the successor has not come
		e.changed = true
	}
	if reason := e.ineligible(now); reason != "" {
		if to := e.choose(a, e.loads(now), now, e.self); to != "" {
			e.handOver(a, to, reason, now)
		}
		return
	}
	if to, reason := e.healthierNode(a, now); to != "" {
		e.handOver(a, to, reason, now)
		return
	}
	if to := e.preemptTarget(a, now); to != "" {
		a.preemptions = append(slices.DeleteFunc(a.preemptions, func(t time.Time) bool { return now.Sub(t) > preemptWindow }), now)
		e.handOver(a, to, "it prefers that node", now)
	}
}

// handOver makes another node the successor of this one.
func (e *Elector) handOver(a *address, to, reason string, now time.Time) {
	a.role, a.successor, a.replaced, a.giveUpAt = Leaving, to, time.Time{}, now.Add(successorTimeout)
	e.changed = true
	e.events = append(e.events, Event{a.IP, Moving, to, reason})
}

// shouldYield reports whether this node gives way to another owner. The other one decides by the same rule.
func (e *Elector) shouldYield(a *address, other *peer, c Claim, now time.Time) bool {
	if !other.sees(e.id) {
		return now.Sub(other.upSince) > oneWayTimeout // it does not know, so it cannot give way
	}
	if mine, theirs := e.view(now), int(other.View); mine != theirs {
		return theirs > mine
	}
	if c.Term != a.term {
		return c.Term > a.term
	}
	return other.name < e.self
}

// yieldToUnknown releases an address at once, for a host that this node does not hear.
func (e *Elector) yieldToUnknown(a *address, reason string, now time.Time) {
	e.release(a, "", reason, now)
	e.actions[len(e.actions)-1].Kind = Yield
	e.events[len(e.events)-1].Kind = Yielded
}

// release makes this node a standby.
func (e *Elector) release(a *address, to, reason string, now time.Time) {
	a.role, a.since, a.wantedSince, a.successor, a.previous = Standby, now, time.Time{}, "", ""
	e.emit(Release, a)
	e.changed = true
	e.events = append(e.events, Event{a.IP, Released, to, reason})
}

func (e *Elector) emit(kind ActionKind, a *address) {
	e.actions = append(e.actions, Action{Kind: kind, Address: a.Address})
}

func (e *Elector) find(ip netip.Addr) *address {
	if i := slices.IndexFunc(e.addrs, func(a *address) bool { return a.Has(ip) }); i >= 0 {
		return e.addrs[i]
	}
	return nil
}
