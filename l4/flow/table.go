package flow

import (
	"hash/maphash"
	"time"

	"github.com/weirlb/weir/upstream"
)

// maxFreeFlows is how many ended flows a table keeps for reuse.
const maxFreeFlows = 1024

// maxEndedPerCall is how many flows one call of Expire or EndAll ends, so that many expired flows do not block the
// loop.
const maxEndedPerCall = 256

// Table has the flows of one entrypoint on one loop.
type Table struct {
	options    Options
	index      index
	order      queue
	waits      waitList
	oneWay     oneWayFlows
	ignored    ignoredRequests
	epoch      time.Time
	latest     time.Duration // latest time seen, since epoch; never goes back
	sole       *Route        // of all flows, if the options have no Routes
	optionsSet uint32        // incremented by SetOptions
	generation uint32        // incremented by Reroute
	walk       uint32        // number of the last Walk
	stopping   bool
	lent       bool  // see Lend
	freeFlows  *Flow // free list, for reuse
	freeCount  int

	skipped []*upstream.Backend // memory for leaveQuiet
}

// NewTable returns an empty table whose clock starts at now.
func NewTable(o Options, now time.Time) *Table {
	return &Table{options: o.withDefaults(Options{}), sole: o.soleRoute(), index: newIndex(), oneWay: oneWayFlows{}, epoch: now}
}

// SetOptions replaces the options except Flows, Sockets and Counters. A new timeout applies to all flows immediately.
// If Gate has changed, each flow must be admitted again with the client's next datagram. Flows stay on their backends;
// Reroute moves them.
func (t *Table) SetOptions(o Options) {
	t.options, t.sole = o.withDefaults(t.options), o.soleRoute()
	t.optionsSet++
}

// Reroute makes each flow pick a backend again with the client's next datagram, because the entrypoint's service has
// changed.
func (t *Table) Reroute() { t.generation++ }

// Stop accepts no new flows. Existing ones continue.
func (t *Table) Stop() { t.stopping = true }

// Len returns the number of flows.
func (t *Table) Len() int { return t.index.used }

// Counters returns the counters in use.
func (t *Table) Counters() *Counters { return t.options.Counters }

// tick updates and returns the time. It never goes back, because the flows are sorted by it.
func (t *Table) tick(now time.Time) time.Duration {
	t.latest = max(t.latest, now.Sub(t.epoch))
	return t.latest
}

// FromClient appends the actions for a datagram of n bytes from a client to dst.
func (t *Table) FromClient(key Key, n int, now time.Time, dst []Action) []Action {
	return t.FromClientWithPayloadKey(key, 0, n, now, dst)
}

// hashOf returns the hash of a flow. The index compares hashes, so each payload key has its own flow.
func (t *Table) hashOf(key *Key, payloadKey uint64) uint64 {
	h := key.hash(t.index.seed)
	if payloadKey != 0 {
		h ^= maphash.Comparable(t.index.seed, payloadKey)
	}
	return h
}

// FromClientWithPayloadKey is like FromClient for a datagram with a key from upstream.PayloadRange.KeyOf.
func (t *Table) FromClientWithPayloadKey(key Key, payloadKey uint64, n int, now time.Time, dst []Action) []Action {
	h := t.hashOf(&key, payloadKey)
	if f := t.index.find(&key, h); f != nil {
		return t.FromClientOf(f, n, now, dst)
	}
	t.tick(now)
	f, dst, why := t.open(key, h, now, dst)
	switch {
	case f != nil:
		f.PayloadKey = payloadKey
		return t.await(f, n, now, append(dst, Action{Kind: Open, Flow: f}))
	case why == NotDropped:
		return append(dst, Action{Kind: Undecided})
	}
	return t.drop(why, nil, dst)
}

// Find returns a flow, or nil.
func (t *Table) Find(key Key, payloadKey uint64) *Flow {
	return t.index.find(&key, t.hashOf(&key, payloadKey))
}

// FromClientOf is like FromClient for a flow from Find.
func (t *Table) FromClientOf(f *Flow, n int, now time.Time, dst []Action) []Action {
	dst, ok := t.accept(f, now, dst)
	if !ok {
		return dst
	}
	return t.await(f, n, now, dst)
}

// CopyFromClient is like FromClientOf for a datagram that may be meant for another flow. It does not keep the flow
// open, and the backend need not respond.
func (t *Table) CopyFromClient(f *Flow, n int, now time.Time, dst []Action) []Action {
	dst, ok := t.accept(f, now, dst)
	if !ok {
		return dst
	}
	return t.pass(f, n, dst)
}

// accept reports whether an existing flow may forward a datagram of its client.
func (t *Table) accept(f *Flow, now time.Time, dst []Action) (actions []Action, ok bool) {
	t.tick(now)
	dst = t.recheck(f, now, dst)
	if f.reason != Live {
		return dst, false
	}
	if f.route.Rate != nil {
		if why := f.route.Rate(f.Key.Client.Addr(), now); why != NotDropped {
			return t.drop(why, f.assignment.Counters, dst), false
		}
	}
	return dst, true
}

// await forwards a datagram of the client, and begins to wait for the response.
func (t *Table) await(f *Flow, n int, now time.Time, dst []Action) []Action {
	at := t.latest
	t.touch(f, at)
	f.sent(at)
	t.reportSilence(f, now)
	t.waits.add(f, at)
	t.oneWay.update(f, at)
	f.expectedReplies += int64(f.assignment.Responses)
	return t.pass(f, n, dst)
}

// pass counts and forwards a datagram of the client.
func (t *Table) pass(f *Flow, n int, dst []Action) []Action {
	f.validated = f.validated || f.clientSentTo
	f.in.add(n)
	f.pending.add(f.assignment.Backend, n, 0)
	t.options.Counters.in(n)
	f.assignment.Counters.in(n)
	return append(dst, Action{Kind: ToBackend, Flow: f})
}

// FromBackend appends the actions for a datagram of n bytes from the flow's backend to dst. The caller must ignore
// datagrams from sockets other than the flow's current one.
func (t *Table) FromBackend(f *Flow, n int, now time.Time, dst []Action) []Action {
	at := t.tick(now)
	if f.reason != Live || !f.hasSlot {
		return t.drop(FlowEnded, nil, dst)
	}
	t.touch(f, at)
	t.waits.remove(f)
	f.expectedReplies--
	t.succeed(f, now)
	if f.withinAmplification(n, t.options.Amplification) {
		f.clientSentTo = true
		f.out.add(n)
		f.pending.add(f.assignment.Backend, 0, n)
		t.options.Counters.out(n)
		f.assignment.Counters.out(n)
		dst = append(dst, Action{Kind: ToClient, Flow: f})
	} else {
		dst = t.drop(Amplified, f.assignment.Counters, dst)
	}
	if f.assignment.Responses > 0 && f.expectedReplies <= 0 {
		dst = t.end(f, Done, dst)
	}
	return dst
}

// activityStep is how old a flow's last activity must be before a datagram moves the flow to the end of the queue.
// Moving it with each datagram would access its neighbours, which are rarely in the CPU cache.
func (t *Table) activityStep() time.Duration { return t.options.IdleTimeout / 64 }

func (t *Table) touch(f *Flow, at time.Duration) {
	f.idleBefore = 0
	if at-f.lastActive >= t.activityStep() {
		t.order.remove(f)
		t.order.push(f)
		f.lastActive = at
	}
}

// drop counts a dropped datagram, also for the service if it is known.
func (t *Table) drop(why DropReason, service *Counters, dst []Action) []Action {
	t.options.Counters.Dropped(why)
	service.Dropped(why)
	return append(dst, Action{Kind: Drop, Cause: why})
}

// Unreachable reports that the flow's backend refuses datagrams (ICMP port unreachable). It counts
// against the backend. The datagram is lost, and the client's next one goes to another backend. The flow ends instead
// if it has used the retries in the pool's options, at most three in a row, or if the retry budget is exhausted.
func (t *Table) Unreachable(f *Flow, now time.Time, dst []Action) []Action {
	t.tick(now)
	b, pool := f.assignment.Backend, f.assignment.Pool
	if f.reason != Live || !f.hasSlot {
		return dst
	}
	if !pool.Options().KeepPort || f.Key.Local.Port() == b.Addr().Port() { // otherwise the client has chosen the port
		b.AddConnectFailure(false)
		pool.Refused(b, now)
	}
	return t.leaveUnreachable(f, now, dst)
}

// NoRoute is like Unreachable if the backend's host or network cannot be reached. That may be brief, so a session stays
// (RFC 8085, section 5.2), and its errors count against the backend only if they persist.
func (t *Table) NoRoute(f *Flow, now time.Time, dst []Action) []Action {
	t.tick(now)
	b, pool := f.assignment.Backend, f.assignment.Pool
	if f.reason != Live || !f.hasSlot {
		return dst
	}
	persists := pool.NoRoute(b, now)
	counts := persists || (!f.isSession() && !pool.Options().ActiveStandby) // a switchover would end all sessions
	if counts && !t.awaySince(f, max(f.assignedAt, f.lastSent)) {
		b.AddConnectFailure(false)
		pool.Failed(b, now)
	}
	if !f.isSession() || f.Socket == nil {
		return t.leaveUnreachable(f, now, dst)
	}
	if persists && f.miss() { // the pool may be unable to eject the backend
		f.wait.overdue = true
	}
	return dst
}

// awaySince calls Options.AwaySince for a flow.
func (t *Table) awaySince(f *Flow, since time.Duration) bool {
	return t.options.AwaySince != nil && t.options.AwaySince(f.Key.Local.Addr(), t.epoch.Add(since))
}

// leaveUnreachable closes the flow's socket, and ends the flow unless it may try another backend.
func (t *Table) leaveUnreachable(f *Flow, now time.Time, dst []Action) []Action {
	b, pool := f.assignment.Backend, f.assignment.Pool
	if !f.addFailed(b, pool.Options().Connect.Retries) || !pool.AllowReconnect(now) {
		return t.end(f, Unreachable, dst)
	}
	t.options.fail(Failure{Key: f.Key, Route: f.route, Backend: b, Refused: true}, f.assignment.Counters, now)
	t.leaveBackend(f)
	f.socketOpen = false
	return append(dst, Action{Kind: Close, Flow: f})
}

// NoSocket reports that this host could not open the flow's socket. It ends the flow and does not count against the
// backend.
func (t *Table) NoSocket(f *Flow, now time.Time, dst []Action) []Action {
	t.tick(now)
	if f.reason != Live || !f.socketOpen {
		return dst
	}
	f.socketOpen = false
	return t.end(f, NoSocket, dst)
}

// Next returns when Expire should be called, or false if there are no flows.
func (t *Table) Next() (time.Time, bool) {
	if t.order.head == nil {
		return time.Time{}, false
	}
	next := t.order.head.lastActive + t.options.IdleTimeout + t.activityStep()
	if f := t.waits.head; f != nil {
		next = min(next, t.responseDue(f))
	}
	return t.epoch.Add(next), true
}

// Expire ends flows that have been idle for the timeout, the longest idle first, at most 256 in one call; Next returns
// when to call it again. Its cost depends only on the number of flows it ends. A flow never ends early, and at most
// 1/64 of the timeout late. Expire also notices overdue responses.
func (t *Table) Expire(now time.Time, dst []Action) []Action {
	at := t.tick(now)
	t.reportOverdue(now)
	for range maxEndedPerCall {
		f := t.order.head
		if f == nil || at-f.lastActive < t.options.IdleTimeout+t.activityStep() {
			break
		}
		if t.extend(f) {
			continue
		}
		if f.missedResponse() {
			a := &f.assignment
			t.options.fail(Failure{Key: f.Key, Route: f.route, Backend: a.Backend}, a.Counters, now)
		}
		dst = t.end(f, Idle, dst)
	}
	return dst
}

// EndAll ends up to 256 flows. The caller repeats the call until Len is 0. The reason is Removed or Stopped.
func (t *Table) EndAll(why EndReason, now time.Time, dst []Action) []Action {
	t.tick(now)
	for range maxEndedPerCall {
		if t.order.head == nil {
			break
		}
		dst = t.end(t.order.head, why, dst)
	}
	return dst
}

// EndBackend ends up to 256 flows of a backend, and reports whether there may be more; the caller then repeats the
// call. It looks at every flow.
func (t *Table) EndBackend(b *upstream.Backend, why EndReason, now time.Time, dst []Action) (actions []Action, more bool) {
	return t.EndBackends(map[*upstream.Backend]bool{b: true}, why, now, dst)
}

// EndBackends is like EndBackend for several backends.
func (t *Table) EndBackends(all map[*upstream.Backend]bool, why EndReason, now time.Time, dst []Action) (actions []Action, more bool) {
	t.tick(now)
	budget := maxEndedPerCall
	for f := t.order.head; f != nil; {
		next := f.next
		if f.hasSlot && all[f.assignment.Backend] {
			if budget == 0 {
				return dst, true
			}
			dst = t.end(f, why, dst)
			budget--
		}
		f = next
	}
	return dst, false
}

// Sync updates the counters of the backends, which are a few datagrams behind for each flow. It looks at every flow.
func (t *Table) Sync() {
	for f := t.order.head; f != nil; f = f.next {
		if f.hasSlot {
			f.pending.flush(f.assignment.Backend)
		}
	}
}

// Record returns the access log fields of a flow that has ended and was not freed.
func (t *Table) Record(f *Flow) Record {
	return Record{
		Key:     f.Key,
		Backend: f.assignment.Backend,
		Start:   t.epoch.Add(f.start),
		Total:   f.lastActive - f.start,
		In:      f.in,
		Out:     f.out,
		Moves:   int(f.moves),
		Reason:  f.reason,
	}
}
