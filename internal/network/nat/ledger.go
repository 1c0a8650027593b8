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

// ledger keeps the accounts of open flows. It opens no socket.
type ledger struct {
	mu       sync.Mutex
	accounts map[server]Account
	servers  map[uint32]server // by the number in their marks
	flows    map[flowKey]*entry
	deleted  map[uint32]time.Time // when flows to a server were last deleted
	paused   bool                 // another process counts
	adopting bool                 // this is the first comparison since then
	free     []*entry             // for reuse
	pass     int                  // number of the last comparison
	urgent   func() bool          // see Forwarder.Count
	record   Record               // the one that an account gets
}

// flowKey identifies a flow. The kernel's id alone is too short for many thousand flows. A client that uses its port again may get
// the same key, so an entry that has ended is replaced if its last event was lost.
type flowKey struct {
	id   uint32
	port uint16
}

// entry is a flow that the kernel knows.
type entry struct {
	account       Account
	client, local netip.AddrPort
	start         int64 // nanoseconds since the Unix epoch; end too
	end           int64 // 0 = it is open
	in, out       Traffic
	why           End
	pass          int  // the last comparison that found it
	silent        bool // Unanswered has been called
}

func newLedger() *ledger {
	return &ledger{flows: make(map[flowKey]*entry), deleted: make(map[uint32]time.Time), paused: true, urgent: func() bool { return false }}
}

// know replaces the servers.
func (l *ledger) know(servers map[uint32]server) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.servers = servers
}

// expect notes that flows to a server are about to be deleted.
func (l *ledger) expect(number uint32, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.deleted[number] = now
}

// account returns the account of a flow, nil if it has none.
func (l *ledger) account(f *flow) Account {
	if f.mark&ownerMask != markOwner {
		return nil
	}
	return l.accounts[l.servers[f.mark&numberMask]]
}

// change is what has happened to a flow.
type change byte

const (
	begun     change = iota
	changed          // its state
	forgotten        // by the kernel
)

// handle enters an event.
func (l *ledger) handle(c change, f *flow, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.paused {
		return
	}
	key := flowKey{f.id, f.client.Port()}
	e := l.flows[key]
	if e == nil || c == begun && e.end != 0 {
		if e = l.begin(key, f, now, false); e == nil {
			return
		}
	}
	if c == forgotten || f.protocol == unix.IPPROTO_TCP && f.state >= timeWait {
		l.end(e, f, now)
	}
	if c == forgotten {
		e.count(f)
		l.forget(key, e)
	}
}

// forget writes the record of a flow that has ended, and drops its entry.
func (l *ledger) forget(key flowKey, e *entry) {
	delete(l.flows, key)
	l.record = Record{Client: e.client, Local: e.local, Start: time.Unix(0, e.start), End: time.Unix(0, e.end), In: e.in, Out: e.out, Why: e.why}
	e.account.Record(&l.record)
	freelist.Push(&l.free, e)
}

// begin opens an entry, unless nobody wants to know.
func (l *ledger) begin(key flowKey, f *flow, now time.Time, adopted bool) *entry {
	a := l.account(f)
	if a == nil {
		return nil
	}
	e := freelist.Pop(&l.free)
	*e = entry{account: a, client: f.client, local: f.local, start: f.start, pass: l.pass}
	if e.start == 0 {
		e.start = now.UnixNano()
	}
	l.flows[key] = e
	a.Begin(adopted)
	return e
}

// begunAfter reports whether a flow is known to have begun after a time.
func (l *ledger) begunAfter(f *flow, at time.Time) bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.flows[flowKey{f.id, f.client.Port()}]
	return e != nil && e.start > at.UnixNano()
}

func (l *ledger) end(e *entry, f *flow, now time.Time) {
	if e.end != 0 {
		return
	}
	e.end, e.why = now.UnixNano(), l.reason(f, now)
	if e.why == NoAnswer {
		e.unanswered()
	}
	e.account.End(e.why)
}

func (e *entry) unanswered() {
	if !e.silent {
		e.silent = true
		e.account.Unanswered()
	}
}

// reason returns why a flow has ended.
func (l *ledger) reason(f *flow, now time.Time) End {
	// The kernel reports what was deleted at once.
	wasDeleted := now.Sub(l.deleted[f.mark&numberMask]) < time.Second
	switch {
	case f.protocol != unix.IPPROTO_TCP || f.state > synReceived && f.state < timeWait || f.state == 0:
		if wasDeleted {
			return Deleted
		}
		return Idle
	case f.state == timeWait:
		return Finished
	case f.state == closed && f.status&assured != 0:
		return Reset
	case f.state == closed:
		return Refused
	case f.state == synReceived:
		return Abandoned
	case f.status&answered != 0:
		return Refused
	}
	return NoAnswer
}

// count passes on what has come since the last time.
func (e *entry) count(f *flow) {
	in, out := f.payload()
	if in.Packets < e.in.Packets || out.Packets < e.out.Packets || in == e.in && out == e.out {
		return
	}
	e.account.Pass(in.since(e.in), out.since(e.out))
	e.in, e.out = in, out
}

// unansweredAfter is how old a connection without an answer has to be. By then the client has asked three times.
const unansweredAfter = 4 * time.Second

// compare begins a comparison with all flows that the kernel knows: seen is called for each, then done. It finds flows that began before this
// process, or while events were lost, and counts what passes in those that stay open for long.
func (l *ledger) compare() {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.pass++
	l.adopting, l.paused = l.paused, false
}

func (l *ledger) seen(f *flow, now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	key := flowKey{f.id, f.client.Port()}
	e, over := l.flows[key], f.protocol == unix.IPPROTO_TCP && f.state >= timeWait
	if e == nil || !over && e.end != 0 && e.end < now.UnixNano() {
		if over && !l.adopting {
			return // its event opens and closes it
		}
		if e = l.begin(key, f, now, l.adopting); e == nil {
			return
		}
	}
	e.pass = l.pass
	e.count(f)
	switch {
	case over:
		l.end(e, f, now)
	case f.protocol == unix.IPPROTO_TCP && f.state == synSent && now.UnixNano()-e.start > int64(unansweredAfter):
		e.unanswered()
	}
}

// done ends the flows that have gone without an event, with the counters that were last seen. The event was lost, or the flow has none because it
// began while no process of the machine read any.
func (l *ledger) done(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, e := range l.flows {
		if e.pass < l.pass-1 { // twice, because its event may be on the way
			l.end(e, &flow{protocol: unix.IPPROTO_TCP, state: timeWait}, now)
			l.forget(key, e)
		}
	}
	for number, at := range l.deleted {
		if now.Sub(at) > time.Minute {
			delete(l.deleted, number)
		}
	}
}

// finish ends and records the flows for which no event came after a stop has deleted them.
func (l *ledger) finish(now time.Time) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for key, e := range l.flows {
		if e.end == 0 {
			e.end, e.why = now.UnixNano(), Deleted
			e.account.End(e.why)
		}
		l.forget(key, e)
	}
}

// handOver forgets all flows, because another process counts them.
func (l *ledger) handOver() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.paused {
		return
	}
	l.paused = true
	for _, e := range l.flows {
		if e.end == 0 {
			e.account.HandOver()
		}
	}
	clear(l.flows)
}

// open reports whether there are flows of which the kernel has not sent the last counters.
func (l *ledger) open() bool {
	l.mu.Lock()
	defer l.mu.Unlock()
	return len(l.flows) > 0
}

// describe returns what others may know of an open flow, false if it is not of a known server or has ended.
func (l *ledger) describe(f *flow) (out Flow, ok bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	e := l.flows[flowKey{f.id, f.client.Port()}]
	if e == nil || e.end != 0 {
		return out, false
	}
	out = Flow{
		ID: uint64(f.id)<<16 | uint64(f.client.Port()), Account: e.account, Client: f.client, Local: f.local, Start: time.Unix(0, e.start),
		UDP: f.protocol == unix.IPPROTO_UDP, Connected: f.state != synSent && f.state != synReceived, number: f.mark & numberMask,
		keeps: f.mark&keepsFlag != 0, resets: f.resets(nil),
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

	number uint32 // of the server
	keeps  bool   // the server sees the client's address
	resets []reset
}
