package flow

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/upstream"
)

// step is one event for client 1's flow, and the expected actions.
type step struct {
	event string
	want  []string
}

// TestLife runs flows from start to end with three backends, which client 1 prefers in this order.
func TestLife(t *testing.T) {
	tests := []struct {
		name      string
		responses int
		factor    int
		pool      upstream.Options
		steps     []step
	}{
		{"a flow that becomes idle", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"client", []string{"backend"}},
			{"backend", []string{"client"}},
			{"59s", nil},
			{"backend", []string{"client"}},
			{"59s", nil},
			{"client", []string{"backend"}},
			{"59s", nil},
			{"2s", []string{"close", "end idle"}},
			{"client", []string{"open 1", "backend"}},
		}},
		{"a question and its answer", 1, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"backend", []string{"client", "close", "end done"}},
			{"client", []string{"open 1", "backend"}},
		}},
		{"two questions at once get two answers", 1, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"client", []string{"backend"}},
			{"backend", []string{"client"}},
			{"backend", []string{"client", "close", "end done"}},
		}},
		{"two answers to each", 2, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"backend", []string{"client"}},
			{"backend", []string{"client", "close", "end done"}},
		}},
		{"responses expected from the old backend do not count", 1, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"client", []string{"backend"}},
			{"down 1", nil},
			{"client", []string{"close", "open 2", "backend"}},
			{"backend", []string{"client", "close", "end done"}},
		}},
		{"refused once", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"unreachable", []string{"close"}},
			{"unreachable", nil},
			{"backend", []string{"drop late"}},
			{"client", []string{"open 2", "backend"}},
			{"backend", []string{"client"}},
		}},
		{"refused by all that may be tried", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"unreachable", []string{"close"}},
			{"client", []string{"open 2", "backend"}},
			{"unreachable", []string{"close"}},
			{"client", []string{"open 3", "backend"}},
			{"unreachable", []string{"close", "end unreachable"}},
			{"client", []string{"open 1", "backend"}},
		}},
		{"an answer clears what was before", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"unreachable", []string{"close"}},
			{"client", []string{"open 2", "backend"}},
			{"backend", []string{"client"}},
			{"unreachable", []string{"close"}},
			{"client", []string{"open 1", "backend"}},
			{"unreachable", []string{"close"}},
			{"client", []string{"open 3", "backend"}},
		}},
		{"no retries", 0, 0, upstream.Options{}, []step{
			{"client", []string{"open 1", "backend"}},
			{"unreachable", []string{"close", "end unreachable"}},
		}},
		{"refused, and then silent", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"unreachable", []string{"close"}},
			{"61s", []string{"end idle"}},
		}},
		{"refused, and no other backend", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"down 2", nil},
			{"down 3", nil},
			{"unreachable", []string{"close"}},
			{"client", []string{"drop no-backend", "end unreachable"}},
		}},
		{"its backend goes down", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"down 1", nil},
			{"backend", []string{"client"}},
			{"client", []string{"close", "open 2", "backend"}},
			{"client", []string{"backend"}},
		}},
		{"its backend is ejected because it has refused others", 0, 0, upstream.Options{Passive: upstream.PassiveOptions{MaxFailedAttempts: 1, EjectionTime: time.Minute}}, []step{
			{"client", []string{"open 1", "backend"}},
			{"backend", []string{"client"}},
			{"eject 1", nil},
			{"client", []string{"backend"}},
			{"backend", []string{"client"}},
			{"client", []string{"backend"}},
			{"client", []string{"close", "open 2", "backend"}},
			{"client", []string{"backend"}},
		}},
		{"a session stays while its backend is suspect", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"backend", []string{"client"}},
			{"suspect 1", nil},
			{"down 1", nil},
			{"client", []string{"backend"}},
			{"proven 1", nil},
			{"client", []string{"close", "open 2", "backend"}},
		}},
		{"a flow without a response leaves a suspect backend", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"suspect 1", nil},
			{"down 1", nil},
			{"client", []string{"close", "open 2", "backend"}},
		}},
		{"its backend drains", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"drain 1", nil},
			{"client", []string{"close", "open 2", "backend"}},
		}},
		{"all go down, one after the other", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"down 1", nil},
			{"down 2", nil},
			{"down 3", nil},
			{"client", []string{"drop no-backend", "close", "end no-backend"}},
			{"client", []string{"drop no-backend"}},
			{"up 3", nil},
			{"client", []string{"open 3", "backend"}},
		}},
		{"a pool in panic mode keeps its flows", 0, 0, upstream.Options{PanicThreshold: 50}, []step{
			{"client", []string{"open 1", "backend"}},
			{"down 1", nil},
			{"down 2", nil},
			{"down 3", nil},
			{"client", []string{"backend"}},
			{"client", []string{"backend"}},
			{"up 1", nil},
			{"client", []string{"backend"}},
			{"up 2", nil},
			{"up 3", nil},
			{"down 1", nil},
			{"client", []string{"close", "open 2", "backend"}},
		}},
		{"new routes, to another backend and to the same", 0, 0, retries, []step{
			{"down 1", nil},
			{"client", []string{"open 2", "backend"}},
			{"up 1", nil},
			{"reroute", nil},
			{"client", []string{"close", "open 1", "backend"}},
			{"reroute", nil},
			{"client", []string{"backend"}},
		}},
		{"weir stops", 0, 0, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"stop", nil},
			{"client", []string{"backend"}},
			{"cut", []string{"close", "end stopped"}},
			{"client", []string{"drop stopping"}},
		}},
		{"this host is out of sockets", 0, 0, retries, []step{
			{"broken", nil},
			{"client", []string{"open 1", "backend", "end no-socket"}},
			{"mended", nil},
			{"client", []string{"open 1", "backend"}},
		}},
		{"a response too large for an unvalidated client", 0, 3, retries, []step{ // 128 bytes with headers allow a response of 384
			{"client", []string{"open 1", "backend"}},
			{"backend 357", []string{"drop amplified"}},
			{"backend 300", []string{"client"}},
			{"backend 29", []string{"drop amplified"}},
			{"client", []string{"backend"}},
			{"backend 65507", []string{"client"}},
		}},
		{"two datagrams before any response do not validate the client", 0, 3, retries, []step{
			{"client", []string{"open 1", "backend"}},
			{"client", []string{"backend"}},
			{"backend 741", []string{"drop amplified"}},
			{"backend 740", []string{"client"}},
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			l := newFlowTest(t, tt.pool, tt.responses, tt.factor)
			for i, s := range tt.steps {
				if diff := cmp.Diff(s.want, l.play(s.event)); diff != "" {
					t.Fatalf("step %d, %s (-want +got):\n%s", i, s.event, diff)
				}
			}
			l.close()
		})
	}
}

func TestCaps(t *testing.T) {
	backends := backendsOf(1)
	o := Options{Pick: through(poolOf(retries, backends...), 0, nil), Flows: NewLimit(3)}
	one, other := newExecutor(t, o), newExecutor(t, o)
	expect(t, "first", one.client(1, 1), "open 1", "backend")
	expect(t, "second", other.client(2, 1), "open 1", "backend")
	expect(t, "third", one.client(3, 1), "open 1", "backend")
	expect(t, "one more than both may have", one.client(4, 1), "drop too-many")
	expect(t, "the other likewise", other.client(4, 1), "drop too-many")
	expect(t, "one that lives", one.client(3, 1), "backend")
	expect(t, "its end", one.run(one.table.end(one.flow(3), Done, nil)), "close", "end done")
	expect(t, "its place", other.client(4, 1), "open 1", "backend")
	if got := Sum(one.table.Counters(), other.table.Counters()); got.Dropped[FlowLimit] != 2 || got.Active != 3 {
		t.Errorf("%d are dropped, want 2; %d live, want 3", got.Dropped[FlowLimit], got.Active)
	}
}

// TestCapOfAll: the limit of sockets applies to the tables of all entrypoints together.
func TestCapOfAll(t *testing.T) {
	sockets := NewLimit(2)
	o := Options{Pick: through(poolOf(retries, backendsOf(1)...), 0, nil), Sockets: sockets}
	one, other := newExecutor(t, o), newExecutor(t, o)
	expect(t, "first", one.client(1, 1), "open 1", "backend")
	expect(t, "second", other.client(2, 1), "open 1", "backend")
	expect(t, "third", one.client(3, 1), "drop too-many")
	if n := one.table.options.Flows.Used(); n != 1 {
		t.Errorf("%d flows are counted for the first entrypoint, want 1", n)
	}
	one.after(idle)
	other.after(idle)
	if n := sockets.Used(); n != 0 {
		t.Errorf("%d sockets are left", n)
	}
}

// sourceLimit is an Admission that limits the flows of each source.
type sourceLimit struct {
	most    int
	sources map[netip.Addr]int
}

func (l *sourceLimit) Enter(a netip.Addr, _ time.Time) DropReason {
	if l.sources[a] >= l.most {
		return TooManySource
	}
	l.sources[a]++
	return NotDropped
}

func (l *sourceLimit) Leave(a netip.Addr) {
	if l.sources[a]--; l.sources[a] == 0 {
		delete(l.sources, a)
	}
}

func newSourceLimit(most int) *sourceLimit { return &sourceLimit{most, map[netip.Addr]int{}} }

func TestCapOfSource(t *testing.T) {
	gate := newSourceLimit(2)
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backendsOf(1)...), 0, nil), Gate: gate})
	send := func(client string, want ...string) {
		t.Helper()
		key := Key{netip.MustParseAddrPort(client), local}
		expect(t, client, s.run(s.table.FromClient(key, 1, s.now, nil)), want...)
	}
	send("10.0.0.1:1", "open 1", "backend")
	send("10.0.0.1:2", "open 1", "backend")
	send("10.0.0.1:3", "drop too-many-of-source")
	send("10.0.0.1:2", "backend")
	send("10.0.0.2:3", "open 1", "backend")
	if n := s.table.options.Flows.Used(); n != 3 {
		t.Errorf("%d flows are counted, want 3", n)
	}
	s.after(idle)
	send("10.0.0.1:3", "open 1", "backend")
	s.after(idle)
	if len(gate.sources) != 0 {
		t.Errorf("%v is left", gate.sources)
	}
}

// TestAdmissionIsReplaced: a flow leaves the old Admission, must be admitted by the new one, and stays on its backend.
func TestAdmissionIsReplaced(t *testing.T) {
	first, second := newSourceLimit(2), newSourceLimit(1)
	o := Options{Pick: through(poolOf(retries, backendsOf(2)...), 0, nil), Gate: first}
	s := newExecutor(t, o)
	one, other := keyOf(1), keyOf(1)
	other.Client = netip.AddrPortFrom(other.Client.Addr(), 4001)
	send := func(key Key) []string { return s.run(s.table.FromClient(key, 1, s.now, nil)) }
	send(one)
	send(other)
	o.Gate = second
	s.table.SetOptions(o)
	expect(t, "the first comes again", send(one), "backend")
	expect(t, "so does the second", send(other), "drop too-many-of-source", "close", "end excluded")
	if len(first.sources) != 0 {
		t.Errorf("%v is left at the first Admission", first.sources)
	}
	s.after(idle)
	if len(second.sources) != 0 {
		t.Errorf("%v is left at the second Admission", second.sources)
	}
}

func TestEndBackend(t *testing.T) {
	backends := backendsOf(2)
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backends...), 0, nil)})
	for i := range 4 {
		s.client(i+1, 1)
	}
	actions, more := s.table.EndBackend(backends[0], Lost, s.now, nil)
	expect(t, "those of the backend", s.run(actions), "close", "end lost", "close", "end lost")
	if more || s.table.Len() != 2 || backends[0].Active() != 0 || backends[1].Active() != 2 {
		t.Errorf("more: %v; %d flows, %d and %d slots; want false, 2, 0 and 2",
			more, s.table.Len(), backends[0].Active(), backends[1].Active())
	}
}

func TestEndBackendInPortions(t *testing.T) {
	const flows = maxEndedPerCall + 3
	backends := backendsOf(1)
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backends...), 0, nil)})
	for i := range flows {
		s.client(i+1, 1)
	}
	for _, want := range []int{flows - maxEndedPerCall, 0} {
		actions, more := s.table.EndBackend(backends[0], Lost, s.now, nil)
		s.run(actions)
		if s.table.Len() != want || more != (want > 0) {
			t.Fatalf("%d flows are left, more: %v; want %d", s.table.Len(), more, want)
		}
	}
}

// TestRefusalTakesNothing: if a flow is refused after it was counted, the counters are restored.
func TestRefusalTakesNothing(t *testing.T) {
	full := backendsOf(1)
	full[0].SetEndpoint(upstream.Endpoint{Weight: 1, MaxConnections: 1})
	gate := newSourceLimit(9)
	s := newExecutor(t, Options{Pick: through(poolOf(retries, full...), 0, nil), Gate: gate})
	expect(t, "first", s.client(1, 1), "open 1", "backend")
	expect(t, "second", s.client(2, 1), "drop no-room")
	if n, entered := s.table.options.Flows.Used(), len(gate.sources); n != 1 || entered != 1 || full[0].Active() != 1 {
		t.Errorf("%d flows, %d entered, %d slots; want one of each", n, entered, full[0].Active())
	}
	spare := backendsOf(2)
	spare[1].SetEndpoint(upstream.Endpoint{Weight: 1, MaxConnections: 1})
	p := poolOf(retries, spare[1])
	mustAcquire(t, p)
	full[0].SetDraining(true, s.now)
	s.table.SetOptions(Options{Pick: through(p, 0, nil), Gate: gate})
	expect(t, "nowhere to move", s.client(1, 1), "drop no-room", "close", "end no-room")
	if len(gate.sources) != 0 {
		t.Errorf("%d are entered after the end", len(gate.sources))
	}
}

func TestStrangeSenders(t *testing.T) {
	own := netip.MustParseAddrPort("192.0.2.1:53")
	s := newExecutor(t, Options{
		Pick: through(poolOf(retries, backendsOf(1)...), 0, nil),
		Own:  func(a netip.AddrPort) bool { return a == own },
	})
	for _, tt := range []struct{ name, client, want string }{
		{"our own socket", "192.0.2.1:53", "drop looped"},
		{"no port", "10.0.0.1:0", "drop unanswerable"},
		{"unspecified", "0.0.0.0:7", "drop unanswerable"},
		{"unspecified IPv6", "[::]:7", "drop unanswerable"},
		{"broadcast", "255.255.255.255:7", "drop unanswerable"},
		{"multicast", "224.0.0.1:7", "drop unanswerable"},
		{"IPv6 multicast", "[ff02::1]:7", "drop unanswerable"},
		{"our host, another port", "192.0.2.1:54", "open 1"},
		{"a link-local address", "[fe80::1%eth0]:7", "open 1"},
		{"the same on another link", "[fe80::1%eth1]:7", "open 1"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := s.run(s.table.FromClient(Key{netip.MustParseAddrPort(tt.client), local}, 1, s.now, nil))
			expect(t, tt.client, got[:1], tt.want)
		})
	}
}

func TestFlowsOfOneClientToTwoAddresses(t *testing.T) {
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backendsOf(2)...), 0, nil)})
	key := keyOf(1)
	s.run(s.table.FromClient(key, 1, s.now, nil))
	key.Local = netip.MustParseAddrPort("192.0.2.2:53")
	expect(t, "second address", s.run(s.table.FromClient(key, 1, s.now, nil)), "open 2", "backend")
}

func TestRecord(t *testing.T) {
	backends := backendsOf(2)
	p := poolOf(retries, backends...)
	s := newExecutor(t, Options{Pick: through(p, 0, nil)})
	s.client(1, 100)
	s.client(1, 0)
	s.now = s.now.Add(time.Second)
	s.backend(1, 65507)
	backends[0].SetHealth(upstream.Down, s.now)
	s.client(1, 7)
	s.after(idle)
	want := []Record{{
		Key: keyOf(1), Backend: backends[1], Start: start, Total: idle + time.Second,
		In: Traffic{3, 107}, Out: Traffic{1, 65507}, Moves: 1, Reason: Idle,
	}}
	if diff := cmp.Diff(want, s.records, cmp.Comparer(func(a, b *upstream.Backend) bool { return a == b }),
		cmp.Comparer(func(a, b netip.AddrPort) bool { return a == b })); diff != "" {
		t.Errorf("records (-want +got):\n%s", diff)
	}
	if a, b := backends[0].Stats(), backends[1].Stats(); a.BytesIn != 100 || a.BytesOut != 65507 || b.BytesIn != 7 {
		t.Errorf("the backends count %d, %d and %d bytes, want 100, 65507 and 7", a.BytesIn, a.BytesOut, b.BytesIn)
	}
	got := Sum(s.table.Counters())
	if got.In != (Traffic{3, 107}) || got.Out != (Traffic{1, 65507}) || got.Moved != 1 || got.Ended[Idle] != 1 {
		t.Errorf("the entrypoint counts %+v", got)
	}
}

// TestPassiveFailure: refused datagrams eject a backend, and a response resets the count.
func TestPassiveFailure(t *testing.T) {
	failed := 0
	o := retries
	o.Passive = upstream.PassiveOptions{MaxFailedAttempts: 2, EjectionTime: time.Minute}
	backends := backendsOf(1)
	p := upstream.NewPool("dns", func(*upstream.Backend) { failed++ })
	p.Update(o, backends, start)
	s := newExecutor(t, Options{Pick: through(p, 0, nil)})
	for n := 1; n <= 3; n++ {
		s.client(n, 1)
	}
	s.unreachable(1)
	s.backend(2, 1)
	s.unreachable(2)
	if failed != 0 {
		t.Fatal("ejected although it has answered in between")
	}
	s.unreachable(3)
	if failed != 1 || backends[0].Stats().ConnectFailures != 3 {
		t.Fatalf("%d ejections after %d failures, want 1 after 3", failed, backends[0].Stats().ConnectFailures)
	}
}

func TestExpireEndsABoundedNumberInOrder(t *testing.T) {
	const grain = time.Second / 64
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backendsOf(1)...), 0, nil), IdleTimeout: time.Second})
	for n := range 2*maxEndedPerCall + 10 {
		s.client(n, 1)
	}
	s.now = s.now.Add(grain - 1)
	s.client(1, 1) // too early to move it in the queue
	s.now = s.now.Add(1)
	s.client(0, 1) // moves it to the end of the queue
	for _, want := range []int{maxEndedPerCall + 10, 10, 1} {
		s.now = start.Add(time.Second + grain)
		s.run(s.table.Expire(s.now, nil))
		if n := s.table.Len(); n != want {
			t.Fatalf("%d live, want %d", n, want)
		}
	}
	if at, any := s.table.Next(); !any || !at.Equal(start.Add(time.Second+2*grain)) {
		t.Errorf("the last one ends at %v", at)
	}
	for i, r := range s.records {
		if r.Key != keyOf(i+1) {
			t.Fatalf("the end number %d is that of %v, want %v", i, r.Key, keyOf(i+1))
		}
	}
}

func TestSetOptions(t *testing.T) {
	first, second := backendsOf(2), poolOf(retries, backendsOf(3)[2])
	o := Options{Pick: through(poolOf(retries, first[0]), 0, nil), Flows: NewLimit(3)}
	s := newExecutor(t, o)
	s.client(1, 1)
	s.client(2, 1)
	o.Pick, o.IdleTimeout = through(second, 0, nil), time.Second
	o.Flows.SetMax(1)
	s.table.SetOptions(o)
	expect(t, "a new one", s.client(3, 1), "drop too-many")
	expect(t, "an old one", s.client(1, 1), "backend")
	s.table.Reroute()
	expect(t, "an old one, rerouted", s.client(1, 1), "close", "open 3", "backend")
	expect(t, "the new timeout", s.after(idle/60), "close", "end idle", "close", "end idle")
	expect(t, "room again", s.client(3, 1), "open 3", "backend")
}

func TestTimeThatGoesBack(t *testing.T) {
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backendsOf(1)...), 0, nil)})
	s.client(1, 1)
	s.now = start.Add(-time.Hour)
	s.client(2, 1)
	if at, _ := s.table.Next(); !at.Equal(start.Add(idle)) {
		t.Errorf("the first ends at %v", at)
	}
	s.now = start
	expect(t, "both end", s.after(idle), "close", "end idle", "close", "end idle")
}

func TestFree(t *testing.T) {
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backendsOf(1)...), 0, nil)})
	s.client(1, 1)
	f := s.flow(1)
	s.table.Free(f) // not ended: ignored
	expect(t, "goes on", s.client(1, 1), "backend")
	s.after(idle)
	s.table.Free(f) // already freed: ignored
	if s.table.freeCount != 1 {
		t.Fatalf("%d flows are in the free list, want 1", s.table.freeCount)
	}
	expect(t, "after the end", s.run(s.table.FromBackend(f, 1, s.now, nil)), "drop late")
	expect(t, "refused after the end", s.run(s.table.Unreachable(f, s.now, nil)))
	expect(t, "no socket after the end", s.run(s.table.NoSocket(f, s.now, nil)))
}

func TestWords(t *testing.T) {
	seen := map[string]bool{}
	for r := range EndReason(NumEndReasons) {
		seen[r.String()] = true
	}
	for c := range DropReason(NumDropReasons) {
		seen[c.String()] = true
	}
	// no-backend, no-room and no-socket are in both sets.
	if want := NumEndReasons + NumDropReasons - 3; len(seen) != want || seen[""] {
		t.Errorf("%d words, want %d: %v", len(seen), want, seen)
	}
	if EndReason(200).String() != "invalid" || DropReason(200).String() != "invalid" {
		t.Error("a value out of range has a word")
	}
}

// TestServiceCountersFollow: a flow that moves to another service is counted there and no longer here.
func TestServiceCountersFollow(t *testing.T) {
	var old, next Counters
	backends := backendsOf(2)
	o := Options{Pick: through(poolOf(retries, backends[0]), 0, &old)}
	s := newExecutor(t, o)
	s.client(1, 10)
	s.backend(1, 20)
	o.Pick = through(poolOf(retries, backends[1]), 0, &next)
	s.table.SetOptions(o)
	s.table.Reroute()
	s.client(1, 30)
	a, b := Sum(&old), Sum(&next)
	if a.Opened != 1 || a.Active != 0 || a.Ended[Removed] != 1 || a.In != (Traffic{1, 10}) || a.Out != (Traffic{1, 20}) {
		t.Errorf("the old service counts %+v", a)
	}
	if b.Opened != 1 || b.Active != 1 || b.Moved != 1 || b.In != (Traffic{1, 30}) {
		t.Errorf("the next service counts %+v", b)
	}
}

// TestRetryBudget: if all backends refuse, flows end when the retry budget is exhausted.
func TestRetryBudget(t *testing.T) {
	p := poolOf(retries, backendsOf(2)...)
	s := newExecutor(t, Options{Pick: through(p, 0, nil)})
	allowed, ended := 0, 0
	for n := range 200 {
		s.client(n, 1)
	}
	for n := range 200 {
		if said := s.unreachable(n); said[len(said)-1] == "end unreachable" {
			ended++
		} else {
			allowed++
		}
	}
	if allowed == 0 || ended == 0 || p.Stats().RetriesRefused != uint64(ended) {
		t.Errorf("%d may try again, %d may not, the pool refused %d", allowed, ended, p.Stats().RetriesRefused)
	}
}

// TestBackendLearnsOfBytes: the bytes of a flow are counted for the backend before the flow ends.
func TestBackendLearnsOfBytes(t *testing.T) {
	backends := backendsOf(1)
	s := newExecutor(t, Options{Pick: through(poolOf(retries, backends...), 0, nil)})
	for range maxPendingDatagrams {
		s.client(1, 65507)
	}
	if got := backends[0].Stats().BytesIn; got != maxPendingDatagrams*65507 {
		t.Errorf("the backend counts %d bytes, want %d", got, maxPendingDatagrams*65507)
	}
}
