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
	newsPerTick    = 10                    // messages about changes
	repeatsPerTick = 3                     // messages of a round
	roundEvery     = 250 * time.Millisecond
	endedFor       = 5 * time.Second // minimum time for which late repetitions cannot bring back the pin of a flow that has ended
)

// pinLifetime is how long a pin is valid after the last announcement by the node that forwards its flow.
func pinLifetime(flow endpoints) time.Duration {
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
	all      map[endpoints]pin
	dirty    map[endpoints]bool // their routes may have changed
	refused  bool               // a pin did not fit

	news      map[endpoints]bool // to announce
	again     []endpoints        // ends to announce a second time
	round     []endpoints        // still to repeat
	nextRound time.Time
	ended     [2]map[endpoints]bool // recently, and before that
	endedAt   time.Time             // when ended[0] began
}

func newPins() *pins {
	return &pins{
		wake: make(chan struct{}, 1), all: make(map[endpoints]pin), dirty: make(map[endpoints]bool), news: make(map[endpoints]bool),
		ended: [2]map[endpoints]bool{{}, {}},
	}
}

// setServices replaces the services, and reports whether other open flows may need pins now. Only one goroutine may call it.
func (p *pins) setServices(all []Service, m *marks, now time.Time) (relist bool) {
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
				p.touch(flow)
			case !slices.ContainsFunc(services, func(s *pinService) bool { return s.has(flow) }):
				p.disown(flow, now) // a node that stops ends its flows, which continue on the next one
			}
		}
	}
	return len(services) > 0 && (!sameRoutes || !slices.EqualFunc(before, services, (*pinService).sameChoices))
}

// observe handles a flow in an event or a listing. gone means that the kernel has forgotten it.
func (p *pins) observe(f *flow, gone bool, now time.Time) {
	if f.mark&(ownerMask|keepsFlag) != markOwner|keepsFlag {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := f.endpoints()
	e, pinned := p.all[key]
	if gone || f.protocol == unix.IPPROTO_TCP && f.state >= timeWait {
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
	case f.protocol == unix.IPPROTO_UDP && f.status&assured == 0: // a single query, or datagrams without replies
		return
	case !s.needsPin(f.client) || !p.makeRoom(key, now):
		return
	}
	if e.server != f.server {
		p.tell(key)
	}
	if pinned && !e.local {
		p.touch(key)
	}
	p.all[key] = pin{server: f.server, local: true, shared: e.shared, id: f.id, seen: now}
}

// listed ends the local pins of flows that a listing has not found. It began at a time.
func (p *pins) listed(began time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for flow, e := range p.all {
		if e.local && e.seen.Before(began) {
			p.end(flow)
		}
	}
}

// moved keeps the pins of flows that the kernel is about to forget, because they continue on another node.
func (p *pins) moved(flows []endpoints, now time.Time) {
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

func (p *pins) disown(flow endpoints, now time.Time) {
	p.all[flow] = pin{server: p.all[flow].server, shared: true, expires: now.Add(pinLifetime(flow))}
	p.touch(flow)
}

// end deletes a local pin, and announces that if other nodes have it.
func (p *pins) end(flow endpoints) {
	shared := p.all[flow].shared
	delete(p.all, flow)
	delete(p.news, flow)
	if shared {
		p.noteEnded(flow)
		p.tell(flow)
	}
}

// drop deletes a pin that is not local.
func (p *pins) drop(flow endpoints) {
	delete(p.all, flow)
	p.noteEnded(flow)
	p.touch(flow)
}

func (p *pins) noteEnded(flow endpoints) {
	if len(p.ended[0]) < maxPins {
		p.ended[0][flow] = true
	}
}

func (p *pins) tell(flow endpoints) {
	if len(p.news) < 2*maxPins {
		p.news[flow] = true
	}
	wake(p.wake)
}

func (p *pins) touch(flow endpoints) {
	p.dirty[flow] = true
	wake(p.wake)
}

// makeRoom reports whether there is room for the pin of an open flow. It may evict a pin whose flow no node has confirmed for a minute.
func (p *pins) makeRoom(flow endpoints, now time.Time) bool {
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
	p.refused = true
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
		case !r.live && (pinned && e.server != r.server || !pinned && (p.ended[0][r.flow] || p.ended[1][r.flow] || len(p.all) >= maxPins)):
			continue
		case !pinned && !p.makeRoom(r.flow, now):
			continue
		}
		if e.server != r.server {
			p.touch(r.flow)
		}
		if expires := now.Add(r.lifetime); expires.After(e.expires) {
			e.expires = expires
		}
		p.all[r.flow] = pin{server: r.server, shared: true, seen: now, expires: e.expires}
	}
}

// announce returns the messages for the other nodes, and how long it may take until the next call unless wake is signaled.
func (p *pins) announce(now time.Time) (messages [][]byte, pause time.Duration) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if now.Sub(p.endedAt) >= endedFor {
		p.ended, p.endedAt = [2]map[endpoints]bool{{}, p.ended[0]}, now
	}
	w := pinWriter{limit: newsPerTick}
	for ; len(p.again) > 0 && !w.full(); p.again = p.again[1:] {
		w.add(p.record(p.again[0], now))
	}
	for flow := range p.news {
		if w.full() {
			break
		}
		r := p.record(flow, now)
		if w.add(r); r.lifetime == 0 {
			p.again = append(p.again, flow)
		}
		delete(p.news, flow)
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
	case len(p.news)+len(p.again)+len(p.round) > 0:
		return w.messages, 0
	case len(p.all) > 0:
		return w.messages, p.nextRound.Sub(now)
	}
	return w.messages, checkEvery
}

// beginRound deletes expired pins, and lists the local ones and those that no other node repeats.
func (p *pins) beginRound(now time.Time) {
	p.round, p.nextRound = nil, now.Add(roundEvery)
	silence := 2*roundEvery + time.Duration(len(p.all))*time.Second/2000 // longer than a round of another node takes
	for flow, e := range p.all {
		switch {
		case !e.local && e.expires.Sub(now) < time.Second:
			p.drop(flow)
		case e.local || now.Sub(e.seen) >= silence:
			p.round = append(p.round, flow)
		}
	}
}

// record returns the announcement of a flow's pin, or of its end if it has none.
func (p *pins) record(flow endpoints, now time.Time) pinRecord {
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
func (p *pins) route(flow endpoints) pinRoute {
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
func (p *pins) routes(all bool) map[endpoints]pinRoute {
	p.mu.Lock()
	defer p.mu.Unlock()
	if all {
		for flow := range p.all {
			p.dirty[flow] = true
		}
	}
	routes := make(map[endpoints]pinRoute, len(p.dirty))
	for flow := range p.dirty {
		routes[flow] = p.route(flow)
	}
	p.dirty = make(map[endpoints]bool)
	return routes
}

// overflowed reports whether a pin has not fit since the last call.
func (p *pins) overflowed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	refused := p.refused
	p.refused = false
	return refused
}
