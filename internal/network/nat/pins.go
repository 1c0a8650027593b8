package nat

import (
	"net/netip"
	"slices"
	"sync"
	"time"

	"golang.org/x/sys/unix"
)

// A pin binds a flow to its server. A node that takes over an address finds the server of most flows by hashing. Pins
// cover the rest: flows that predate a change of servers, and flows whose server was chosen at random.
//
// The node that forwards a flow announces the pin when it is created and when the flow ends. It also repeats all pins
// in rounds, which repairs message loss and informs new nodes. If a pin is no longer repeated, because its node has
// failed and the flow is idle, the other nodes repeat it until it expires.

const (
	maxPins = 1 << 16

	pinTick        = 25 * time.Millisecond // minimum time between two calls of announce
	updatesPerTick = 10                    // messages with changes
	repeatsPerTick = 3                     // messages with repetitions
	roundInterval  = 250 * time.Millisecond
	deliveryTime   = 4 * pinTick     // allowed for another node to receive and load a pin
	tombstoneTime  = 5 * time.Second // minimum time during which late repetitions cannot revive an ended pin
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
	direct  bool      // the local flow is in a map of direct server return, not in conntrack
	shared  bool      // other nodes may have the pin
	id      uint32    // conntrack ID of a local flow
	seen    time.Time // when the local flow was last seen, or another node last announced the pin
	expires time.Time // unused for a local pin
}

// pinRoute is where the kernel sends a pinned flow. The zero value means no route.
type pinRoute struct {
	server netip.AddrPort
	mark   uint32
}

func (r pinRoute) isDirect() bool { return r.mark != 0 && r.mark&keepClientFlag == 0 }

// pins holds the pins of all nodes. It does no I/O.
type pins struct {
	wake chan struct{} // there is something to announce or to load; capacity 1

	mu       sync.Mutex
	services []*pinService
	servers  map[uint32]pinServer // by server number
	all      map[tuple]pin
	dirty    map[tuple]bool // flows whose routes may have changed
	overflow bool           // a pin did not fit

	updates    map[tuple]bool // flows to announce
	endRepeats []tuple        // ended flows to announce a second time
	round      []tuple        // pins still to repeat in this round
	nextRound  time.Time
	tombstones [2]map[tuple]bool // recently ended flows: the current and the previous generation
	rotatedAt  time.Time         // when tombstones[0] was created

	backlog     bool      // updates includes pins for flows that predate a change of servers
	backlogSent time.Time // when the last of these pins was announced
}

func newPins() *pins {
	return &pins{
		wake: make(chan struct{}, 1), all: make(map[tuple]pin), dirty: make(map[tuple]bool),
		updates: make(map[tuple]bool), tombstones: [2]map[tuple]bool{{}, {}},
	}
}

// setServices replaces the services, and reports whether more open flows may need pins. Only one goroutine may call it.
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
			case !slices.ContainsFunc(services, func(s *pinService) bool { return s.direct == e.direct && s.has(flow) }):
				p.disown(flow, now) // a stopping node deletes its flows, but they continue on the next node
			}
		}
	}
	translates := slices.ContainsFunc(all, Service.canFailOver)
	return translates && (!sameRoutes || !slices.EqualFunc(before, services, (*pinService).sameChoices))
}

// knowsServices reports whether setServices has been called. Only the goroutine that calls setServices may call it.
func (p *pins) knowsServices() bool { return p.servers != nil }

// observe handles a flow from an event or a dump.
func (p *pins) observe(f *flow, destroyed bool, now time.Time) {
	if f.mark&(ownerMask|keepClientFlag) != markOwner|keepClientFlag {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	key := f.tuple()
	e, pinned := p.all[key]
	if destroyed || (f.protocol == unix.IPPROTO_TCP && f.state >= timeWait) {
		if e.local && e.id == f.id {
			p.end(key)
		}
		return
	}
	s, movable := p.servers[f.mark&numberMask]
	switch {
	case e.local: // even if its server has been removed
	case !movable || s.service.direct:
		return
	case f.source != f.client: // another node would not choose the same source translation
		return
	case pinned: // this node has taken the flow over, and will announce its end
	case f.protocol == unix.IPPROTO_UDP && f.status&statusAssured == 0: // a single query, or datagrams without replies
		return
	case !p.wants(s, f.client) || !p.makeRoom(key, now):
		return
	}
	p.own(key, pin{server: f.server, id: f.id, seen: now})
}

// maxPrecautionaryPins leaves room for the pins that are certainly needed.
const maxPrecautionaryPins = maxPins / 4

// wants reports whether a client's flow to a server should get a pin.
func (p *pins) wants(s pinServer, client netip.AddrPort) bool {
	return s.needsPin(client) || (s.service.differs && len(p.all) < maxPrecautionaryPins)
}

// own stores the pin of a flow that this node forwards.
func (p *pins) own(flow tuple, e pin) {
	before, pinned := p.all[flow]
	if before.server != e.server {
		p.queueUpdate(flow)
	}
	if pinned && !before.local {
		p.markDirty(flow)
	}
	e.local = true
	e.shared = before.shared
	p.all[flow] = e
}

// observeDirect handles a connection with direct server return, and reports whether it was missing a pin.
func (p *pins) observeDirect(e dsrEntry, now time.Time) (missing bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s, known := p.serverOf(e)
	if !known {
		return false
	}
	before, pinned := p.all[e.flow]
	needed := p.wants(s, e.flow.from)
	if pinned || (needed && p.makeRoom(e.flow, now)) {
		p.own(e.flow, pin{server: s.addr, direct: true})
	}
	if pinned && !needed && before.server != s.addr { // the pin belongs to an earlier connection with the same ports
		p.end(e.flow)
	}
	return needed && !pinned
}

func (p *pins) serverOf(e dsrEntry) (s pinServer, known bool) {
	s, known = p.servers[e.mark&numberMask]
	return s, known && s.service.direct && s.service.addrs.has(e.flow.to)
}

// maxRoutinePins leaves room for precautionary pins, and limits the work of a node whose servers do not change.
const maxRoutinePins = maxPrecautionaryPins / 2

// addRoutine pins a connection with direct server return, unless there are many pins.
func (p *pins) addRoutine(e dsrEntry) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s, known := p.serverOf(e); known && len(p.all) < maxRoutinePins {
		p.own(e.flow, pin{server: s.addr, direct: true})
	}
}

// endDirect ends the pin of a connection with direct server return, if this node has forwarded the connection.
func (p *pins) endDirect(flow tuple) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.all[flow].direct {
		p.end(flow)
	}
}

// flowsOf returns the pinned flows of some services.
func (p *pins) flowsOf(services map[string]*pinService) map[*pinService][]tuple {
	p.mu.Lock()
	defer p.mu.Unlock()
	byAddr := make(map[tuple][]tuple)
	for flow := range p.all {
		addr := tuple{protocol: flow.protocol, to: flow.to}
		byAddr[addr] = append(byAddr[addr], flow)
	}
	flows := make(map[*pinService][]tuple)
	for addr, all := range byAddr {
		for _, s := range services {
			if s.protocol == addr.protocol && s.addrs[addr.to] {
				flows[s] = append(flows[s], all...)
			}
		}
	}
	return flows
}

// hasDirect reports whether a service uses direct server return.
func (p *pins) hasDirect() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return slices.ContainsFunc(p.services, func(s *pinService) bool { return s.direct })
}

// offerLifetime outlasts the probes after which the owner forwards a connection, and announces the pin itself.
const offerLifetime = time.Minute

// offer announces a pin for an abandoned flow whose server this process does not know, as after a crash while discovery
// is down. The previous process may have died before it sent the pin.
func (p *pins) offer(f *flow, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	key := f.tuple()
	_, known := p.servers[f.mark&numberMask]
	_, pinned := p.all[key]
	if !known && !pinned && len(p.all) < maxPins/2 {
		p.all[key] = pin{server: f.server, shared: true, expires: now.Add(offerLifetime)}
		p.queueUpdate(key)
	}
}

// endUnseen ends the local pins of flows that a dump with the given start time did not include.
func (p *pins) endUnseen(start time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for flow, e := range p.all {
		if e.local && !e.direct && e.seen.Before(start) {
			p.end(flow)
		}
	}
}

// beginBacklog records that a dump after a change of servers has queued its pins.
func (p *pins) beginBacklog() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if len(p.all) > 0 {
		p.backlog = true
		wake(p.wake)
	}
}

// backlogDelivered reports whether the other nodes have had time to load the pins of the last beginBacklog.
func (p *pins) backlogDelivered(now time.Time) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return !p.backlog && now.Sub(p.backlogSent) >= deliveryTime
}

// moved keeps the pins of flows that are about to be purged, because they continue on another node.
func (p *pins) moved(flows []tuple, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, flow := range flows {
		if p.all[flow].local {
			p.disown(flow, now)
		}
	}
}

// dropServers deletes other nodes' pins to servers whose flows are being ended.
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

// end deletes a local pin, and announces the end if other nodes may have the pin.
func (p *pins) end(flow tuple) {
	shared := p.all[flow].shared
	delete(p.all, flow)
	delete(p.updates, flow)
	if shared {
		p.addTombstone(flow)
		p.queueUpdate(flow)
	}
}

// drop deletes a remote pin.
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

// makeRoom reports whether another pin fits. It may evict a pin whose flow no node has confirmed for a minute.
func (p *pins) makeRoom(flow tuple, now time.Time) bool {
	// UDP must not crowd out TCP
	if len(p.all) < maxPins/2 || (len(p.all) < maxPins && flow.protocol == unix.IPPROTO_TCP) {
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

// receive applies records from another node.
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
		case !r.live && ((pinned && e.server != r.server) ||
			(!pinned && (p.tombstones[0][r.flow] || p.tombstones[1][r.flow] || len(p.all) >= maxPins))):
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

// announce returns messages for the other nodes, and the time until the next call unless wake is signaled.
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
		w.add(r)
		if r.lifetime == 0 {
			p.endRepeats = append(p.endRepeats, flow)
		}
		delete(p.updates, flow)
	}
	if p.backlog && len(p.updates) == 0 {
		p.backlog, p.backlogSent = false, now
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

// beginRound deletes expired pins, and queues the local pins and the remote pins that no other node repeats.
func (p *pins) beginRound(now time.Time) {
	p.round, p.nextRound = nil, now.Add(roundInterval)
	quiet := 2*roundInterval + time.Duration(len(p.all))*time.Second/2000 // longer than another node's round
	for flow, e := range p.all {
		switch {
		case !e.local && e.expires.Sub(now) < time.Second:
			p.drop(flow)
		case e.local || now.Sub(e.seen) >= quiet:
			p.round = append(p.round, flow)
		}
	}
}

// record returns the announcement of a flow's pin, or of the flow's end if it has no pin.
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

// route returns the route for a flow that conntrack does not know. Local pins have none, so ended flows stay ended.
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

func (p *pins) hasRoute(flow tuple) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.route(flow).mark != 0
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

// overflowed reports whether a pin was rejected for lack of room since the last call.
func (p *pins) overflowed() bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	refused := p.overflow
	p.overflow = false
	return refused
}
