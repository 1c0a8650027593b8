package nat

import (
	"net/netip"
	"sync"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/eventloop/freelist"
)

// Account is told of the flows to one server of a service. No two methods of any accounts run at the same time.
type Account interface {
	// Begin counts a flow. adopted means that it is older than this process.
	Begin(adopted bool)
	// Pass counts what has passed since the last call.
	Pass(in, out Traffic)
	// End counts a flow that has ended.
	End(End)
	// Unanswered counts a connection that the server neither accepts nor refuses. Its End comes later.
	Unanswered()
	// RefusedDatagrams counts datagrams that the server's host has refused.
	RefusedDatagrams(n int)
	// HandOver takes back what Begin has counted, because another process counts the flow from now on.
	HandOver()
	// Record describes a flow that has ended. The kernel keeps the last counters for itself until it forgets the flow, which takes two minutes
	// with TCP. The record is valid during the call.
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
	Start, End    time.Time
	In, Out       Traffic
	Why           End
}

// End is why a flow has ended, as far as the kernel knows.
type End byte

// The values of End.
const (
	Finished  End = iota // both sides have closed
	Refused              // the server has refused it
	NoAnswer             // the server has not answered
	Abandoned            // the client has not completed the handshake
	Reset                // one side has reset it
	Idle                 // nothing came for so long that the kernel has forgotten it
	Deleted              // by Forwarder.End, because its server is down or was removed, or by hand
)

// flowTable keeps the accounts of open flows. It opens no socket.
type flowTable struct {
	mu         sync.Mutex
	counters   map[server]Account
	servers    map[uint32]server // by the number in their marks
	entries    map[flowKey]*flowEntry
	deleted    map[uint32]time.Time // when flows to a server were last deleted
	paused     bool                 // another process counts
	adopting   bool                 // this is the first comparison since then
	free       []*flowEntry         // for reuse
	generation int                  // number of the last comparison
	urgent     func() bool          // see Forwarder.Count
	record     Record               // the one that an account gets
}

// flowKey identifies a flow. The kernel's id alone is too short for many thousand flows. A client that uses its port again may get
// the same key, so an entry that has ended is replaced if its last event was lost.
type flowKey struct {
	id   uint32
	port uint16
}

// flowEntry is a flow that the kernel knows.
type flowEntry struct {
	counters      Account
	client, local netip.AddrPort
	start         int64 // nanoseconds since the Unix epoch; end too
	end           int64 // 0 = it is open
	in, out       Traffic
	reason        End
	generation    int  // the last comparison that found it
	timedOut      bool // Unanswered has been called
}

func newFlowTable() *flowTable {
	return &flowTable{entries: make(map[flowKey]*flowEntry), deleted: make(map[uint32]time.Time), paused: true, urgent: func() bool { return false }}
}

// setServers replaces the servers.
func (t *flowTable) setServers(servers map[uint32]server) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.servers = servers
}

// expectDeletion notes that flows to a server are about to be deleted.
func (t *flowTable) expectDeletion(number uint32, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.deleted[number] = now
}

// countersOf returns the account of a flow, nil if it has none.
func (t *flowTable) countersOf(f *flow) Account {
	if f.mark&ownerMask != markOwner {
		return nil
	}
	return t.counters[t.servers[f.mark&numberMask]]
}

// eventKind is what has happened to a flow.
type eventKind byte

const (
	eventNew     eventKind = iota
	eventUpdate            // its state
	eventDestroy           // by the kernel
)

// handle enters an event.
func (t *flowTable) handle(kind eventKind, f *flow, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.paused {
		return
	}
	key := flowKey{f.id, f.client.Port()}
	e := t.entries[key]
	if e == nil || kind == eventNew && e.end != 0 {
		if e = t.add(key, f, now, false); e == nil {
			return
		}
	}
	if kind == eventDestroy || f.protocol == unix.IPPROTO_TCP && f.state >= timeWait {
		t.end(e, f, now)
	}
	if kind == eventDestroy {
		e.addTraffic(f)
		t.remove(key, e)
	}
}

// remove writes the record of a flow that has ended, and drops its entry.
func (t *flowTable) remove(key flowKey, e *flowEntry) {
	delete(t.entries, key)
	t.record = Record{Client: e.client, Local: e.local, Start: time.Unix(0, e.start), End: time.Unix(0, e.end), In: e.in, Out: e.out, Why: e.reason}
	e.counters.Record(&t.record)
	freelist.Push(&t.free, e)
}

// add opens an entry, unless nobody wants to know.
func (t *flowTable) add(key flowKey, f *flow, now time.Time, adopted bool) *flowEntry {
	a := t.countersOf(f)
	if a == nil {
		return nil
	}
	e := freelist.Pop(&t.free)
	*e = flowEntry{counters: a, client: f.client, local: f.local, start: f.start, generation: t.generation}
	if e.start == 0 {
		e.start = now.UnixNano()
	}
	t.entries[key] = e
	a.Begin(adopted)
	return e
}

// startedAfter reports whether a flow is known to have begun after a time.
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
	e.end, e.reason = now.UnixNano(), t.reason(f, now)
	if e.reason == NoAnswer {
		e.unanswered()
	}
	e.counters.End(e.reason)
}

func (e *flowEntry) unanswered() {
	if !e.timedOut {
		e.timedOut = true
		e.counters.Unanswered()
	}
}

// reason returns why a flow has ended.
func (t *flowTable) reason(f *flow, now time.Time) End {
	// The kernel reports what was deleted at once.
	wasDeleted := now.Sub(t.deleted[f.mark&numberMask]) < time.Second
	switch {
	case f.protocol != unix.IPPROTO_TCP || f.state > synReceived && f.state < timeWait || f.state == 0:
		if wasDeleted {
			return Deleted
		}
		return Idle
	case f.state == timeWait:
		return Finished
	case f.state == closed && f.status&statusAssured != 0:
		return Reset
	case f.state == closed:
		return Refused
	case f.state == synReceived:
		return Abandoned
	case f.status&statusSeenReply != 0:
		return Refused
	}
	return NoAnswer
}

// addTraffic passes on what has come since the last time.
func (e *flowEntry) addTraffic(f *flow) {
	in, out := f.payload()
	if in.Packets < e.in.Packets || out.Packets < e.out.Packets || in == e.in && out == e.out {
		return
	}
	e.counters.Pass(in.sub(e.in), out.sub(e.out))
	e.in, e.out = in, out
}

// unansweredAfter is how old a connection without an answer has to be. By then the client has asked three times.
const unansweredAfter = 4 * time.Second

// beginDump begins a comparison with all flows that the kernel knows: seen is called for each, then done. It finds flows that began before this
// process, or while events were lost, and counts what passes in those that stay open for long.
func (t *flowTable) beginDump() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.generation++
	t.adopting, t.paused = t.paused, false
}

func (t *flowTable) dumped(f *flow, now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	key := flowKey{f.id, f.client.Port()}
	e, ended := t.entries[key], f.protocol == unix.IPPROTO_TCP && f.state >= timeWait
	if e == nil || !ended && e.end != 0 && e.end < now.UnixNano() {
		if ended && !t.adopting {
			return // its event opens and closes it
		}
		if e = t.add(key, f, now, t.adopting); e == nil {
			return
		}
	}
	e.generation = t.generation
	e.addTraffic(f)
	switch {
	case ended:
		t.end(e, f, now)
	case f.protocol == unix.IPPROTO_TCP && f.state == synSent && now.UnixNano()-e.start > int64(unansweredAfter):
		e.unanswered()
	}
}

// endDump ends the flows that have gone without an event, with the counters that were last seen. The event was lost, or the flow has none because it
// began while no process of the machine read any.
func (t *flowTable) endDump(now time.Time) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for key, e := range t.entries {
		if e.generation < t.generation-1 { // twice, because its event may be on the way
			t.end(e, &flow{protocol: unix.IPPROTO_TCP, state: timeWait}, now)
			t.remove(key, e)
		}
	}
	for number, at := range t.deleted {
		if now.Sub(at) > time.Minute {
			delete(t.deleted, number)
		}
	}
}

// finish ends and records the flows for which no event came after a stop has deleted them.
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

// handOver forgets all flows, because another process counts them.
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

// hasFlows reports whether there are flows of which the kernel has not sent the last counters.
func (t *flowTable) hasFlows() bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return len(t.entries) > 0
}

// describe returns what others may know of an open flow, false if it is not of a known server or has ended.
func (t *flowTable) describe(f *flow) (out Flow, ok bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	e := t.entries[flowKey{f.id, f.client.Port()}]
	if e == nil || e.end != 0 {
		return out, false
	}
	out = Flow{
		ID: uint64(f.id)<<16 | uint64(f.client.Port()), Account: e.counters, Client: f.client, Local: f.local, Start: time.Unix(0, e.start),
		UDP: f.protocol == unix.IPPROTO_UDP, Connected: f.state != synSent && f.state != synReceived, number: f.mark & numberMask,
		keepClient: f.mark&keepClientFlag != 0, resets: f.resets(nil),
	}
	out.In, out.Out = f.payload()
	return out, true
}

// Flow is an open flow.
type Flow struct {
	ID            uint64 // of this flow alone, as long as it is open
	Account       Account
	Client, Local netip.AddrPort // the two ends as the client sees them
	Start         time.Time
	In, Out       Traffic
	UDP           bool
	Connected     bool // the server has accepted it

	number     uint32 // of the server
	keepClient bool   // the server sees the client's address
	resets     []reset
}
