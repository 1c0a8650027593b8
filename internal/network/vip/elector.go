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

	// BeatInterval is how often a node tells the others its standing.
	BeatInterval = 150 * time.Millisecond
	// silence is after how long without a standing a node counts as gone.
	silence = 700 * time.Millisecond
	// listenFirst is how long a node hears the others before it takes an address that seems to be free.
	listenFirst = time.Second
	// askAgain is the time between two questions on the network whether somebody has an address, while somebody answers. After
	// askPatience, it is askRarely.
	askAgain    = 50 * time.Millisecond
	askPatience = 5 * time.Second
	askRarely   = 500 * time.Millisecond

	// overlap is how long the old owner goes on after the new one has announced an address: for what is on its way.
	overlap = 100 * time.Millisecond
	// servesFormer is how long it then serves the connections that it has, if it can.
	servesFormer = time.Minute
	// stale is for how long neighbours may still send new connections to it.
	stale = 3 * overlap
	// lookForStrays is how often the next node looks whether it has sent packets on. The former one expects them to arrive in this time.
	lookForStrays = 500 * time.Millisecond
	// findFormer is how long a new process waits to hear the node to which its predecessor has sent packets on.
	findFormer = 5 * time.Second
	// successorTimeout is how long it waits for the new one.
	successorTimeout = time.Second
	// steady is how long a node has to be heard without interruption to count in a view.
	steady = 2 * time.Second
	// deaf is after how long the owner gives way to another one that does not hear it.
	deaf = 500 * time.Millisecond
	// failedFor is how long a node does not try again to take an address that it could not add to its interface.
	failedFor = 10 * time.Second

	// returnAfter is how long a preferred node has to be ready before an address returns to it.
	returnAfter = 10 * time.Second
	// An address moves by preference at most maxReturns times in returnWindow: switches ignore addresses that move too often.
	returnWindow = 3 * time.Minute
	maxReturns   = 2
)

// announceAfter is when an address is announced once a node has taken it. After the last time, it is every announceInterval.
// The second time is for those that asked before the old owner knew of the new one, and got two answers.
var announceAfter = [...]time.Duration{0, overlap, 1100 * time.Millisecond, 3 * time.Second, 5 * time.Second, 10 * time.Second}

const announceInterval = time.Minute

// Do is what an Action does.
type Do byte

const (
	Take        Do = iota // add the address to the interface
	Renew                 // extend its lease
	Retire                // leave it to another node that answers for it, but serve the connections that there are; Renew then extends that
	CheckStrays           // find out whether packets have been sent on from the next node to the former one; the result goes to Strays
	Settle                // no longer send packets to the former node
	Release               // end the connections through it, and remove it
	Yield                 // the same, but soon: another node answers for it, too
	Announce              // tell the neighbours where it is
	Ask                   // ask the network whether somebody answers for it; the result goes to Answered
	Probe                 // ask once for an address that this node has; answers go to Sighted
)

// Action is something to do with an address.
type Action struct {
	Do Do
	Address
	Other hardware // of Take and CheckStrays: where the former or the next node is, if connections outlast the move; of Ask and Probe: the mark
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
	self      string
	id        nodeID
	run, seq  uint64
	fit       Fitness
	listening time.Time // when it began to hear the others
	ticked    time.Time // last Tick
	unseen    bool      // there are witnesses, and none answers
	addrs     []*address
	peers     map[string]*peer
	wish      Wish
	wishUntil time.Time
	present   []*peer // of live
	presentAt time.Time

	reports    map[string]heardReport // by node
	compared   time.Time              // when the following were last updated
	disputes   map[disputeKey]dispute
	asked      []ServiceID             // for Report.Asked
	askedSince map[ServiceID]time.Time // for Questions.Asked; replaced, never changed
	stranded   time.Time               // see noteStranded

	actions []Action
	events  []Event
	news    bool // the others should hear at once
}

// NewElector returns an elector without addresses. run must be higher than in earlier processes of this node.
func NewElector(self string, run uint64, now time.Time) *Elector {
	return &Elector{
		self: self, id: idOf(self), run: run, listening: now, peers: make(map[string]*peer), reports: make(map[string]heardReport),
		wish: Wish{ID: uint32(run) >> 1}, // others remember the last one of the process before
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
		e.change(old[i], c, now)
		e.addrs = append(e.addrs, old[i])
		old = slices.Delete(old, i, i+1)
	}
	for _, a := range old {
		if a.role != Standby {
			e.release(a, "", "it is no longer configured", now)
		}
		e.endService(a)
	}
	e.news = true
}

// change applies another configuration of the same address.
func (e *Elector) change(a *address, c Address, now time.Time) {
	before := a.With
	a.Address = c
	if a.role == Standby || slices.Equal(before, c.With) {
		return
	}
	for _, ip := range before {
		if !slices.Contains(c.With, ip) {
			e.actions = append(e.actions, Action{Do: Release, Address: Address{IP: ip}})
		}
	}
	e.do(Renew, a) // adds the new ones
	a.announced, a.announce = 0, now
}

// SetWitnessed says whether a witness answers, also if there is none.
func (e *Elector) SetWitnessed(answers bool) { e.unseen = !answers }

// isolated reports whether this node hears neither the other nodes nor a witness.
func (e *Elector) isolated(now time.Time) bool { return e.unseen && len(e.live(now)) == 0 }

const isolatedReason = "this node hears neither another node nor a witness"

// SetContact says whether a witness answers in the network of an address.
func (e *Elector) SetContact(ip netip.Addr, c Contact) {
	if a := e.find(ip); a != nil && a.contact != c {
		a.contact, e.news = c, true
	}
}

// SetUsable says whether the interface of an address is up.
func (e *Elector) SetUsable(ip netip.Addr, usable bool) {
	if a := e.find(ip); a != nil && a.usable != usable {
		a.usable, e.news = usable, true
	}
}

// SetHardware says where packets for an address get to this node, if it can serve connections after another one has taken the address.
func (e *Elector) SetHardware(ip netip.Addr, at hardware) {
	if a := e.find(ip); a != nil {
		a.at = at
	}
}

// Tick does what is due.
func (e *Elector) Tick(now time.Time) {
	if !e.ticked.IsZero() && now.Sub(e.ticked) > silence {
		e.listening = now // this process was paused: the others only seem to be silent
	}
	e.ticked = now
	if now.Sub(e.compared) >= tickInterval/2 { // every standing causes a Tick
		e.compared = now
		e.compareServices(now)
		e.noteStranded(now)
		for _, a := range e.addrs {
			if a.role != Standby {
				e.compareNodes(a, now)
			}
		}
	}
	for _, a := range e.addrs {
		if a.role != Standby {
			e.keep(a, now)
		} else if !a.retired.IsZero() {
			e.serveFormer(a, now)
		}
	}
	e.claim(now)
}

// Take returns what to do, what has happened, and whether the others should hear of it at once, since the last call.
func (e *Elector) Take() (actions []Action, events []Event, news bool) {
	actions, events, news = e.actions, e.events, e.news
	e.actions, e.events, e.news = nil, nil, false
	return actions, events, news
}

// Standing returns what to tell the others.
func (e *Elector) Standing(now time.Time) *Standing {
	e.seq++
	s := &Standing{Run: e.run, Seq: e.seq, Ready: e.fit.Ready, Health: e.health(now), View: uint16(e.view(now))}
	for _, p := range e.live(now) {
		if len(s.Heard) < maxHeard {
			s.Heard = append(s.Heard, p.id)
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
		case !a.able(now):
			c.Role = Unable
		}
		if a.role == Standby {
			if p, _ := e.owner(a, now); p != nil {
				c.Node = p.id
			}
		}
		s.Claims = append(s.Claims, c)
		if (a.role == Leaving || !a.retired.IsZero() || a.former != "" && a.strays) && a.keptAt() != (hardware{}) && len(s.Kept) < maxKept {
			s.Kept = append(s.Kept, Kept{a.IP, a.at})
		}
	}
	if now.Before(e.wishUntil) {
		s.Wish = e.wish
	}
	return s
}

// Places returns which node has which address.
func (e *Elector) Places(now time.Time) []Place {
	all := make([]Place, 0, len(e.addrs))
	for _, a := range e.addrs {
		place := Place{IP: a.IP}
		if a.role != Standby {
			place.Node, place.Since = e.self, a.since
		} else if p, c := e.owner(a, now); p != nil {
			place.Node, place.Since = p.name, now.Add(-c.Age)
		}
		all = append(all, place)
		for _, place.IP = range a.With {
			all = append(all, place)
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

// Holds reports whether this node has an address that another one would take, or that neighbours still look for here.
func (e *Elector) Holds(now time.Time) bool {
	return slices.ContainsFunc(e.addrs, func(a *address) bool {
		return a.role == Leaving || !a.retired.IsZero() && now.Sub(a.retired) < stale || a.role == Owner && e.choose(a, e.loads(now), now, e.self) != ""
	})
}

// Has reports whether this node has an address, or serves connections that it had through it.
func (e *Elector) Has(ip netip.Addr) bool {
	a := e.find(ip)
	return a != nil && (a.role != Standby || !a.retired.IsZero())
}

// ReleaseAll releases everything, for a process that ends.
func (e *Elector) ReleaseAll(why string, now time.Time) {
	for _, a := range e.addrs {
		if a.role != Standby {
			e.release(a, "", why, now)
		}
	}
	e.EndService()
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
		case c.Role == Unable:
			return fmt.Errorf("node %s has no interface for %s that is up", to, ip)
		case !p.Ready:
			return fmt.Errorf("node %s is not ready", to)
		}
	}
	e.wish = Wish{ID: e.wish.ID%(1<<31) + 1, IP: a.IP, To: idOf(to)}
	e.wishUntil = now.Add(2 * time.Second)
	e.news = true
	e.grant(e.wish, now)
	return nil
}

// grant follows the wish of an operator, if this node has the address.
func (e *Elector) grant(w Wish, now time.Time) {
	a := e.find(w.IP)
	if a == nil || a.role == Standby {
		return
	}
	for _, p := range e.live(now) {
		if p.id == w.To {
			e.leave(a, p.name, "an operator moves it", now)
		}
	}
}

// keep looks after an address that this node has.
func (e *Elector) keep(a *address, now time.Time) {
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
	if a.former != "" {
		e.sendOn(a, now)
	}
	other, claim := e.rival(a, now)
	switch {
	case other != nil && a.role == Leaving && a.keptAt() != (hardware{}):
		e.retire(a, other.name, now)
		return
	case other != nil && a.role == Leaving:
		if a.replaced.IsZero() {
			a.replaced = now
		}
		if now.Sub(a.replaced) >= overlap {
			e.release(a, other.name, "", now)
			return
		}
	case other != nil && e.yields(a, other, claim, now):
		e.release(a, other.name, "it has the address, too", now)
		e.actions[len(e.actions)-1].Do = Yield
		return
	case e.hasOther(a, now):
		a.contested = true
	case a.contested: // neighbours may have believed the other one
		a.contested = false
		a.announced, a.announce = 0, now
	}
	if why := e.watch(a, now); why != "" {
		e.giveWay(a, why, now)
		return
	}
	if e.outbid(a, now) {
		e.giveWay(a, "this node has no usable server behind it, and a node that does not hear this one has", now)
		a.failed = now // leaves the other node time to take it
		return
	}
	e.consider(a, now)
	if now.Sub(a.renewed) >= renewInterval {
		e.do(Renew, a)
	}
	if !now.Before(a.announce) && a.role == Owner {
		e.do(Announce, a)
		a.announced++
		a.announce = now.Add(announceInterval)
		if a.announced < len(announceAfter) {
			a.announce = now.Add(announceAfter[a.announced] - announceAfter[a.announced-1])
		}
	}
}

// consider decides whether this node should give an address away.
func (e *Elector) consider(a *address, now time.Time) {
	if a.role == Leaving {
		if !a.replaced.IsZero() || now.Before(a.giveUp) {
			return
		}
		a.role = Owner // the successor has not come
		e.news = true
	}
	if why := e.unfit(now); why != "" {
		if to := e.choose(a, e.loads(now), now, e.self); to != "" {
			e.leave(a, to, why, now)
		}
		return
	}
	if to, why := e.fitterFor(a, now); to != "" {
		e.leave(a, to, why, now)
		return
	}
	if to := e.betterFor(a, now); to != "" {
		a.returns = append(slices.DeleteFunc(a.returns, func(t time.Time) bool { return now.Sub(t) > returnWindow }), now)
		e.leave(a, to, "it prefers that node", now)
	}
}

// leave makes another node the successor of this one.
func (e *Elector) leave(a *address, to, why string, now time.Time) {
	a.role, a.successor, a.replaced, a.giveUp = Leaving, to, time.Time{}, now.Add(successorTimeout)
	e.news = true
	e.events = append(e.events, Event{a.IP, Moving, to, why})
}

// yields reports whether this node gives way to another owner. The other one decides by the same rule.
func (e *Elector) yields(a *address, other *peer, c Claim, now time.Time) bool {
	if !other.hears(e.id) {
		return now.Sub(other.first) > deaf // it does not know, so it cannot give way
	}
	if mine, theirs := e.view(now), int(other.View); mine != theirs {
		return theirs > mine
	}
	if c.Term != a.term {
		return c.Term > a.term
	}
	return other.name < e.self
}

// giveWay releases an address at once, for a host that this node does not hear.
func (e *Elector) giveWay(a *address, why string, now time.Time) {
	e.release(a, "", why, now)
	e.actions[len(e.actions)-1].Do = Yield
	e.events[len(e.events)-1].Kind = Yielded
}

// release makes this node a standby.
func (e *Elector) release(a *address, to, why string, now time.Time) {
	a.role, a.since, a.free, a.successor, a.former = Standby, now, time.Time{}, "", ""
	e.do(Release, a)
	e.news = true
	e.events = append(e.events, Event{a.IP, Released, to, why})
}

func (e *Elector) do(what Do, a *address) {
	e.actions = append(e.actions, Action{Do: what, Address: a.Address})
}

func (e *Elector) find(ip netip.Addr) *address {
	if i := slices.IndexFunc(e.addrs, func(a *address) bool { return a.Has(ip) }); i >= 0 {
		return e.addrs[i]
	}
	return nil
}
