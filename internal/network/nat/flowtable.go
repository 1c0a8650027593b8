package nat

import (
	"cmp"
	"maps"
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop/freelist"
)

// Counters counts the flows to one server of a service. Calls are serialized across all Counters.
type Counters interface {
	// Begin counts a new flow. An adopted flow is older than this process.
	Begin(adopted bool)
	// AddTraffic counts the traffic since the last call.
	AddTraffic(in, out Traffic)
	// End counts a flow that has ended.
	End(EndReason)
	// Unanswered counts a connection that the server neither accepts nor refuses. End follows later. outdated
	// means that the server has since accepted a newer connection.
	Unanswered(outdated bool)
	// RefusedDatagrams counts datagrams that the server's host has refused by ICMP.
	RefusedDatagrams(n int)
	// HandOver reverts Begin, because another process counts the flow from now on.
	HandOver()
	// MoveTo counts an open flow on other counters from now on.
	MoveTo(Counters)
	// Record logs a flow that has ended. The kernel reports the final traffic only when it destroys the entry, two
	// minutes after a TCP close. The record is valid only during the call.
	Record(*Record)
}

// Server identifies a server of a service.
type Server struct {
	Service string // as in Service.Name
	Addr    netip.AddrPort
}

// Record describes a flow that has ended.
type Record struct {
	Client, Local netip.AddrPort // the two ends as the client sees them
	SourcePort    uint16         // the port that the server sees
	Start, End    time.Time
	In, Out       Traffic
	Reason        EndReason
}

// EndReason is why a flow has ended, as far as conntrack knows.
type EndReason byte

// The values of EndReason.
const (
	Finished  EndReason = iota // both sides have closed
	Refused                    // the server has refused it
	NoAnswer                   // the server has not answered
	Abandoned                  // the client has not completed the handshake
	Reset                      // one side has reset it
	Idle                       // the conntrack entry has expired
	Deleted                    // by EndFlows, because its server is down or removed, or manually
)

// flowTable mirrors the conntrack entries of this package, and updates their counters. It does no I/O.
type flowTable struct {
	mu         sync.Mutex
	counters   map[server]Counters
	servers    map[uint32]server // by server number
	entries    map[flowKey]*flowEntry
	deleted    map[uint32]time.Time // when flows to each server were last deleted
	accepted   map[uint32]int64     // the start of the newest connection that each server has accepted
	paused     bool                 // another process counts the flows
	adopting   bool                 // the current dump is the first after a pause
	destroyed  map[flowKey]bool     // since the current dump began, which may still list them; nil between dumps
	free       []*flowEntry         // for reuse
	generation int                  // number of the last dump
	urgent     func() bool          // see Forwarder.SetCounters
	record     Record               // reused for each call of Counters.Record
}

// flowKey includes the client port, because conntrack IDs collide among many thousand flows. A client that reuses its
// port may get the same key, so a new flow replaces an ended entry whose last event was lost.
type flowKey struct {
	id   uint32
	port uint16
}

type flowEntry struct {
	counters      Counters
	client, local netip.AddrPort
	server        netip.AddrPort // only if it sees the client's address
	start         int64          // Unix nanoseconds
	end           int64          // Unix nanoseconds; zero while the flow is open
	in, out       Traffic
	reason        EndReason
	generation    int    // the last dump that included the flow
	number        uint32 // of the server
	sourcePort    uint16
	connecting    bool // when it was last seen
	timedOut      bool // Unanswered has been called
	tcp           bool
	established   bool // when it was first seen, as is a connection that has moved here
}

func newFlowTable() *flowTable {
	return &flowTable{
		entries: make(map[flowKey]*flowEntry), deleted: make(map[uint32]time.Time), paused: true,
		accepted: make(map[uint32]int64), urgent: func() bool { return false },
	}
}

func (t *flowTable) setServers(servers map[uint32]server) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.servers = servers
	maps.DeleteFunc(t.accepted, func(number uint32, _ int64) bool { return servers[number] == server{} })
}

// startCounting counts all flows from now on as new. Call it before the first rules are loaded, if there are no rules
// of an earlier process: the first dump would otherwise adopt the flows that begin between the load and the dump.
func (t *flowTable) startCounting() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.paused = false
}

func (t *flowTable) expectDeletion(number uint32, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleted[number] = now
}

func (t *flowTable) countersOf(f *flow) Counters {
	if f.mark&ownerMask != markOwner {
		return nil
	}
	return t.counters[t.servers[f.mark&numberMask]]
}

// recount moves an open flow to the counters of its mark.
func (t *flowTable) recount(f *flow) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e, to := t.entries[flowKey{f.id, f.client.Port()}], t.countersOf(f)
	if e != nil && e.end == 0 && to != nil && to != e.counters {
		e.counters.MoveTo(to)
		e.counters = to
		e.number = f.mark & numberMask
	}
}

type eventKind byte

const (
	eventNew eventKind = iota
	eventUpdate
	eventDestroy
)

func (t *flowTable) handle(kind eventKind, f *flow, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paused {
		return
	}
	key := flowKey{f.id, f.client.Port()}
	e := t.entries[key]
	if e == nil || (kind == eventNew && e.end != 0) {
		if e = t.add(key, f, now, false); e == nil {
			return
		}
	}
	t.observeHandshake(e, f)
	if kind == eventDestroy || (f.protocol == unix.IPPROTO_TCP && f.state >= timeWait) {
		t.end(e, f, now)
	}
	if kind == eventDestroy {
		e.addTraffic(f)
		t.remove(key, e)
		if t.destroyed != nil {
			t.destroyed[key] = true
		}
	}
}

// remove writes the record of a flow that has ended, and frees its entry.
func (t *flowTable) remove(key flowKey, e *flowEntry) {
	delete(t.entries, key)
	t.record = Record{
		Client: e.client, Local: e.local, Start: time.Unix(0, e.start), End: time.Unix(0, e.end),
		In: e.in, Out: e.out, Reason: e.reason, SourcePort: e.sourcePort,
	}
	e.counters.Record(&t.record)
	freelist.Push(&t.free, e)
}

// add creates an entry. It returns nil if the flow's server has no counters.
func (t *flowTable) add(key flowKey, f *flow, now time.Time, adopted bool) *flowEntry {
	a := t.countersOf(f)
	if a == nil {
		return nil
	}
	e := freelist.Pop(&t.free)
	*e = flowEntry{counters: a, client: f.client, local: f.local, start: f.start, generation: t.generation}
	e.number = f.mark & numberMask
	e.sourcePort = f.source.Port()
	e.tcp = f.protocol == unix.IPPROTO_TCP
	e.established = f.state > synReceived && f.state < timeWait
	if !f.masqueraded() {
		e.server = f.server
	}
	if e.start == 0 {
		e.start = now.UnixNano()
	}
	t.entries[key] = e
	a.Begin(adopted)
	return e
}

func (t *flowTable) startedAfter(f *flow, at time.Time) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[flowKey{f.id, f.client.Port()}]
	return e != nil && e.start > at.UnixNano()
}

func (t *flowTable) end(e *flowEntry, f *flow, now time.Time) {
	if e.end != 0 {
		return
	}
	e.end, e.reason = now.UnixNano(), t.reason(e, f, now)
	if e.reason == NoAnswer {
		t.unanswered(e)
	}
	e.counters.End(e.reason)
}

// observeHandshake records whether the server has accepted a connection.
func (t *flowTable) observeHandshake(e *flowEntry, f *flow) {
	e.connecting = e.tcp && f.state == synSent
	if e.tcp && f.status&statusAssured != 0 {
		t.accepted[e.number] = max(t.accepted[e.number], e.start)
	}
}

// unanswered counts a connection attempt once. Attempts are found late and in batches, so their order in time decides
// whether they are consecutive failures.
func (t *flowTable) unanswered(e *flowEntry) {
	if !e.timedOut {
		e.timedOut = true
		e.counters.Unanswered(t.accepted[e.number] > e.start)
	}
}

func (t *flowTable) reason(e *flowEntry, f *flow, now time.Time) EndReason {
	// A deletion ends all earlier flows, however late their events are read. It may also hit flows that began just after
	// it was announced.
	at, announced := t.deleted[f.mark&numberMask]
	wasDeleted := announced && (e.start <= at.UnixNano() || now.Sub(at) < time.Second)
	switch {
	case e.tcp && f.state == 0 && !e.established && f.status&statusSeenReply == 0 && f.out.Packets > 0:
		return Refused // Linux 5.10 omits the state from the last event; only a reset does not count as a reply
	case f.protocol != unix.IPPROTO_TCP || (f.state > synReceived && f.state < timeWait) || f.state == 0:
		if wasDeleted {
			return Deleted
		}
		return Idle
	case f.state == timeWait:
		return Finished
	case f.state == closed && (e.established || f.status&statusAssured != 0):
		return Reset
	case f.state == closed && f.in.Packets > 1 && f.out.Packets == 0:
		return Abandoned // the client sent the reset, as it does if the server still has its port in TIME_WAIT
	case f.state == closed:
		return Refused
	case f.state == synReceived:
		return Abandoned
	case f.status&statusSeenReply != 0:
		return Refused
	}
	return NoAnswer
}

// addTraffic counts the traffic since the last call.
func (e *flowEntry) addTraffic(f *flow) {
	in, out := f.payload()
	if in.Packets < e.in.Packets || out.Packets < e.out.Packets || (in == e.in && out == e.out) {
		return
	}
	e.counters.AddTraffic(in.sub(e.in), out.sub(e.out))
	e.in, e.out = in, out
}

// unansweredAfter is when a connection without a reply counts as unanswered. The client has sent three SYNs by then.
const unansweredAfter = 4 * time.Second

// beginDump starts a reconciliation: call dumped for each conntrack entry, then endDump. This finds flows that predate
// this process or whose events were lost, and counts the traffic of long-lived flows.
func (t *flowTable) beginDump() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.generation++
	t.destroyed = make(map[flowKey]bool)
	t.adopting, t.paused = t.paused, false
}

func (t *flowTable) dumped(f *flow, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := flowKey{f.id, f.client.Port()}
	if t.destroyed[key] {
		return
	}
	e, ended := t.entries[key], f.protocol == unix.IPPROTO_TCP && f.state >= timeWait
	if e == nil || (!ended && e.end != 0 && e.end < now.UnixNano()) {
		if ended && !t.adopting {
			return // its event will add and end it
		}
		if e = t.add(key, f, now, t.adopting); e == nil {
			return
		}
	}
	e.generation = t.generation
	e.addTraffic(f)
	t.observeHandshake(e, f)
	if ended {
		t.end(e, f, now)
	}
}

// abortDump replaces endDump after a failure.
func (t *flowTable) abortDump() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.destroyed = nil
}

// endDump counts the unanswered connections, and ends the flows that vanished without an event, with their last known
// traffic. Either the event was lost, or the flow had no events because no process was listening when it started.
func (t *flowTable) endDump(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.destroyed = nil
	for key, e := range t.entries {
		switch {
		case e.generation < t.generation-1: // missing from two dumps, because its event may be in flight
			t.end(e, &flow{protocol: unix.IPPROTO_TCP, state: timeWait}, now)
			t.remove(key, e)
		case e.generation == t.generation && e.connecting && now.UnixNano()-e.start > int64(unansweredAfter):
			t.unanswered(e)
		}
	}
	for number, at := range t.deleted {
		if now.Sub(at) > time.Minute {
			delete(t.deleted, number)
		}
	}
}

// finish ends and records the flows for which no event arrived after Remove deleted them.
func (t *flowTable) finish(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, e := range t.entries {
		if e.end == 0 {
			e.end, e.reason = now.UnixNano(), Deleted
			e.counters.End(e.reason)
		}
		t.remove(key, e)
	}
}

// handOver drops all entries and pauses counting, because another process takes over.
func (t *flowTable) handOver() {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paused {
		return
	}
	t.paused = true
	for _, e := range t.entries {
		if e.end == 0 {
			e.counters.HandOver()
		}
	}
	clear(t.entries)
}

// hasFlows reports whether any flow is still waiting for its final event.
func (t *flowTable) hasFlows() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.entries) > 0
}

// describe returns the public view of an open flow, even if it has not been counted yet. ok is false if its server is
// unknown, or the flow has ended.
func (t *flowTable) describe(f *flow) (out Flow, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	counters, start := t.countersOf(f), cmp.Or(f.start, time.Now().UnixNano())
	if e := t.entries[flowKey{f.id, f.client.Port()}]; e != nil && e.end == 0 {
		counters, start = cmp.Or(counters, e.counters), e.start
	}
	if counters == nil || (f.protocol == unix.IPPROTO_TCP && f.state >= timeWait) {
		return out, false
	}
	out = Flow{
		ID: uint64(f.id)<<16 | uint64(f.client.Port()), Counters: counters, Client: f.client, Local: f.local,
		Start: time.Unix(0, start), UDP: f.protocol == unix.IPPROTO_UDP, number: f.mark & numberMask,
		Connected: f.state != synSent && f.state != synReceived, keepClient: f.mark&keepClientFlag != 0,
		resets: f.resets(nil), SourcePort: f.source.Port(),
	}
	out.In, out.Out = f.payload()
	return out, true
}

// Flow is an open flow.
type Flow struct {
	ID            uint64 // unique among open flows
	Counters      Counters
	Client, Local netip.AddrPort // the two ends as the client sees them
	SourcePort    uint16         // the port that the server sees
	Start         time.Time
	In, Out       Traffic
	UDP           bool
	Connected     bool // the server has accepted it

	number     uint32 // of the server
	keepClient bool   // the server sees the client's address
	resets     []reset
}
