package nat

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A pin says which server a flow has. The node that takes over an address finds the server of most flows by the hash. Pins are for the others:
// the servers have changed since the flow began, or the choice was random.
//
// The node that forwards a flow announces its pin when it is made and when the flow ends, and repeats all pins in rounds, which makes up for lost
// messages and informs nodes that join. If nobody repeats a pin, because the flow's node has failed and the flow is idle, the others repeat it until
// it expires.

const (
	maxPins = 1 << 16

	pinTick        = 25 * time.Millisecond // minimum time between two calls of announce
	updatesPerTick = 10                    // messages about changes
	repeatsPerTick = 3                     // messages of a round
	roundInterval  = 250 * time.Millisecond
	tombstoneTime  = 5 * time.Second // minimum time for which late repetitions cannot bring back the pin of a flow that has ended
)

// pinLifetime is how long a pin is valid after the last announcement by the node that forwards its flow.
func pinLifetime(flow tuple) time.Duration {
	if flow.protocol == unix.IPPROTO_UDP {
		return 2 * time.Minute
	}
	return 24 * time.Hour
}

type pin struct {
	server  netip.AddrPort
	local   bool      // this node forwards the flow
	shared  bool      // other nodes may have the pin
	id      uint32    // of the local flow
	seen    time.Time // when the local flow was last seen, or another node last announced the pin
	expires time.Time // unless it is local
}

// pinRoute is what the kernel does with a pinned flow. The zero value means nothing.
type pinRoute struct {
	server netip.AddrPort
	mark   uint32
}

// pins has the pins of all nodes. It opens no socket.
type pins struct {
	wake chan struct{} // there is something to announce or to load; capacity 1

	mu       sync.Mutex
	services []*pinService
	servers  map[uint32]pinServer // by number
	all      map[tuple]pin
	dirty    map[tuple]bool // their routes may have changed
	overflow bool           // a pin did not fit

	updates    map[tuple]bool // to announce
	endRepeats []tuple        // ends to announce a second time
	round      []tuple        // still to repeat
	nextRound  time.Time
	tombstones [2]map[tuple]bool // recently, and before that
	rotatedAt  time.Time         // when ended[0] began
}

func newPins() *pins {
	return &pins{
		wake: make(chan struct{}, 1), all: make(map[tuple]pin), dirty: make(map[tuple]bool), updates: make(map[tuple]bool),
		tombstones: [2]map[tuple]bool{{}, {}},
	}
}

// setServices replaces the services, and reports whether other open flows may need pins now. Only one goroutine may call it.
func (p *pins) setServices(all []Service, m *marks, now time.Time) (needsDump bool) {
	before := p.services
	services, servers := pinServicesOf(all, m, before)
	p.mu.Lock()
	defer p.mu.Unlock()
	p.services, p.servers = services, servers
	sameRoutes := slices.EqualFunc(before, services, (*pinService).sameRoutes)
	if !sameRoutes {
		for flow, e := range p.all {
			switch {
			case !e.local:
				p.markDirty(flow)
			case !slices.ContainsFunc(services, func(s *pinService) bool { return s.has(flow) }):
				p.disown(flow, now) // a node that stops ends its flows, which continue on the next one
			}
		}
	}
	return len(services) > 0 && (!sameRoutes || !slices.EqualFunc(before, services, (*pinService).sameChoices))
}

// observe handles a flow in an event or a listing. gone means that the kernel has forgotten it.
func (p *pins) observe(f *flow, destroyed bool, now time.Time) {
	if f.mark&(ownerMask|keepClientFlag) != markOwner|keepClientFlag {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := f.tuple()
	e, pinned := p.all[key]
	if destroyed || f.protocol == unix.IPPROTO_TCP && f.state >= timeWait {
		if e.local && e.id == f.id {
			p.end(key)
		}
		return
	}
	s, movable := p.servers[f.mark&numberMask]
	switch {
	case e.local: // even if its server has been removed
	case !movable || f.source != f.client: // another node would not translate the client's address in the same way
		return
	case pinned: // this node has taken the flow over, and will announce its end
	case f.protocol == unix.IPPROTO_UDP && f.status&statusAssured == 0: // a single query, or datagrams without replies
		return
	case !s.needsPin(f.client) || !p.makeRoom(key, now):
		return
	}
	if e.server != f.server {
		p.queueUpdate(key)
	}
	if pinned && !e.local {
		p.markDirty(key)
	}
	p.all[key] = pin{server: f.server, local: true, shared: e.shared, id: f.id, seen: now}
}

// endUnseen ends the local pins of flows that a listing has not found. It began at a time.
func (p *pins) endUnseen(start time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for flow, e := range p.all {
		if e.local && e.seen.Before(start) {
			p.end(flow)
		}
	}
}

// moved keeps the pins of flows that the kernel is about to forget, because they continue on another node.
func (p *pins) moved(flows []tuple, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, flow := range flows {
		if p.all[flow].local {
			p.disown(flow, now)
		}
	}
}

// dropServers deletes the pins of other nodes that lead to servers whose flows weir ends.
func (p *pins) dropServers(numbers map[uint32]bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for flow, e := range p.all {
		if !e.local && numbers[p.route(flow).mark&numberMask] {
			p.drop(flow)
		}
	}
}

func (p *pins) disown(flow tuple, now time.Time) {
	p.all[flow] = pin{server: p.all[flow].server, shared: true, expires: now.Add(pinLifetime(flow))}
	p.markDirty(flow)
}

// end deletes a local pin, and announces that if other nodes have it.
func (p *pins) end(flow tuple) {
	shared := p.all[flow].shared
	delete(p.all, flow)
	delete(p.updates, flow)
	if shared {
		p.addTombstone(flow)
		p.queueUpdate(flow)
	}
}

// drop deletes a pin that is not local.
func (p *pins) drop(flow tuple) {
	delete(p.all, flow)
	p.addTombstone(flow)
	p.markDirty(flow)
}

func (p *pins) addTombstone(flow tuple) {
	if len(p.tombstones[0]) < maxPins {
		p.tombstones[0][flow] = true
	}
}

func (p *pins) queueUpdate(flow tuple) {
	if len(p.updates) < 2*maxPins {
		p.updates[flow] = true
	}
	wake(p.wake)
}

func (p *pins) markDirty(flow tuple) {
	p.dirty[flow] = true
	wake(p.wake)
}

// makeRoom reports whether there is room for the pin of an open flow. It may evict a pin whose flow no node has confirmed for a minute.
func (p *pins) makeRoom(flow tuple, now time.Time) bool {
	if len(p.all) < maxPins/2 || len(p.all) < maxPins && flow.protocol == unix.IPPROTO_TCP { // UDP must not displace connections
		return true
	}
	tries := 8
	for other, e := range p.all {
		if !e.local && e.expires.Sub(now) < pinLifetime(other)-time.Minute {
			p.drop(other)
			return true
		}
		if tries--; tries == 0 {
			break
		}
	}
	p.overflow = true
	wake(p.wake)
	return false
}

// receive applies the records of another node.
func (p *pins) receive(records []pinRecord, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, r := range records {
		e, pinned := p.all[r.flow]
		switch {
		case e.local:
			continue
		case r.lifetime == 0:
			if pinned {
				p.drop(r.flow)
			}
			continue
		case !r.live && (pinned && e.server != r.server || !pinned && (p.tombstones[0][r.flow] || p.tombstones[1][r.flow] || len(p.all) >= maxPins)):
			continue
		case !pinned && !p.makeRoom(r.flow, now):
			continue
		}
		if e.server != r.server {
			p.markDirty(r.flow)
		}
		if expires := now.Add(r.lifetime); expires.After(e.expires) {
			e.expires = expires
		}
		p.all[r.flow] = pin{server: r.server, shared: true, seen: now, expires: e.expires}
	}
}

// announce returns the messages for the other nodes, and how long it may take until the next call unless wake is signaled.
func (p *pins) announce(now time.Time) (messages [][]byte, wait time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.rotatedAt) >= tombstoneTime {
		p.tombstones, p.rotatedAt = [2]map[tuple]bool{{}, p.tombstones[0]}, now
	}
	w := pinWriter{limit: updatesPerTick}
	for ; len(p.endRepeats) > 0 && !w.full(); p.endRepeats = p.endRepeats[1:] {
		w.add(p.record(p.endRepeats[0], now))
	}
	for flow := range p.updates {
		if w.full() {
			break
		}
		r := p.record(flow, now)
		if w.add(r); r.lifetime == 0 {
			p.endRepeats = append(p.endRepeats, flow)
		}
		delete(p.updates, flow)
	}
	if len(p.round) == 0 && !now.Before(p.nextRound) {
		p.beginRound(now)
	}
	for w.limit = len(w.messages) + repeatsPerTick; len(p.round) > 0 && !w.full(); p.round = p.round[1:] {
		if r := p.record(p.round[0], now); r.lifetime > 0 {
			w.add(r)
		}
	}
	switch {
	case len(p.updates)+len(p.endRepeats)+len(p.round) > 0:
		return w.messages, 0
	case len(p.all) > 0:
		return w.messages, p.nextRound.Sub(now)
	}
	return w.messages, checkInterval
}

// beginRound deletes expired pins, and lists the local ones and those that no other node repeats.
func (p *pins) beginRound(now time.Time) {
	p.round, p.nextRound = nil, now.Add(roundInterval)
	quiet := 2*roundInterval + time.Duration(len(p.all))*time.Second/2000 // longer than a round of another node takes
	for flow, e := range p.all {
		switch {
		case !e.local && e.expires.Sub(now) < time.Second:
			p.drop(flow)
		case e.local || now.Sub(e.seen) >= quiet:
			p.round = append(p.round, flow)
		}
	}
}

// record returns the announcement of a flow's pin, or of its end if it has none.
func (p *pins) record(flow tuple, now time.Time) pinRecord {
	e, pinned := p.all[flow]
	switch {
	case !pinned:
		return pinRecord{flow: flow, server: flow.to}
	case !e.local:
		return pinRecord{flow: flow, server: e.server, lifetime: max(e.expires.Sub(now), time.Second)}
	}
	e.shared = true
	p.all[flow] = e
	return pinRecord{flow: flow, server: e.server, lifetime: pinLifetime(flow), live: true}
}

// route returns what the kernel is to do with a flow that it does not know. A local pin has no route, so that a flow which weir ends stays ended.
func (p *pins) route(flow tuple) pinRoute {
	if e, pinned := p.all[flow]; pinned && !e.local {
		for _, s := range p.services {
			if mark := s.marks[s.serverKey(e.server)]; mark != 0 && s.has(flow) {
				return pinRoute{e.server, mark}
			}
		}
	}
	return pinRoute{}
}

// routes returns the routes that may have changed since the last call, or all of them.
func (p *pins) routes(all bool) map[tuple]pinRoute {
	p.mu.Lock()
	defer p.mu.Unlock()
	if all {
		for flow := range p.all {
			p.dirty[flow] = true
		}
	}
	routes := make(map[tuple]pinRoute, len(p.dirty))
	for flow := range p.dirty {
		routes[flow] = p.route(flow)
	}
	p.dirty = make(map[tuple]bool)
	return routes
}

// overflowed reports whether a pin has not fit since the last call.
func (p *pins) overflowed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	refused := p.overflow
	p.overflow = false
	return refused
}
