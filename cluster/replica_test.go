package cluster

import (
	"fmt"
	"maps"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// newReplica returns the replica of a node with these other members.
func newReplica(t *testing.T, self string, others ...string) *Replica {
	t.Helper()
	r := NewReplica(self, 5)
	for _, name := range others {
		if out := r.Join(name, 0); len(out) != 1 || out[0].Path != Stream || out[0].To != name || len(out[0].Pull) == 0 {
			t.Fatalf("joining %s sends %+v", name, out)
		}
	}
	return r
}

func set(t *testing.T, r *Replica, key Key, value string, now time.Time) {
	t.Helper()
	if err := r.Set(key, []byte(value), now); err != nil {
		t.Fatal(err)
	}
}

// exchange delivers messages between two replicas until there are no more.
func exchange(t *testing.T, a, b *Replica, now time.Time, fromA ...Outgoing) {
	t.Helper()
	fromB := []Outgoing(nil)
	for range 20 {
		var repliesA, repliesB []Outgoing
		for _, m := range fromA {
			_, out := b.Receive(m.Message, now)
			repliesB = append(repliesB, out...)
		}
		for _, m := range fromB {
			_, out := a.Receive(m.Message, now)
			repliesA = append(repliesA, out...)
		}
		if fromA, fromB = repliesA, repliesB; len(fromA)+len(fromB) == 0 {
			return
		}
	}
	t.Fatal("the exchange does not end")
}

// heartbeatOf returns the next heartbeat of a replica, as a message to all.
func heartbeatOf(r *Replica) Outgoing {
	return Outgoing{Message: Message{From: r.Store().Self(), Beacons: []Heartbeat{r.heartbeat()}}}
}

// Records of a member have no effect after it left, and after five seconds without a heartbeat.
func TestDepartedMembersHaveNoEffect(t *testing.T) {
	a, b := newReplica(t, "a", "b"), newReplica(t, "b", "a")
	set(t, b, "k", "first", start)
	exchange(t, b, a, start, b.Tick(start)...)
	counts := func(d time.Duration) bool { return a.Members()["b"].confirmed(5, after(d)) }
	if !counts(0) || !counts(MaxSilence) {
		t.Error("b's record does not count")
	}
	if counts(MaxSilence + 1) {
		t.Error("b's record counts after more than five seconds without a heartbeat")
	}
	old := heartbeatOf(b)
	exchange(t, b, a, after(4*time.Second), old)
	if !counts(8 * time.Second) {
		t.Error("a heartbeat does not confirm b's record")
	}
	exchange(t, b, a, after(8*time.Second), old) // a delayed copy
	if counts(4*time.Second + MaxSilence + 1) {
		t.Error("a delayed copy of a heartbeat confirms b's record")
	}

	set(t, b, "k", "second, lost", after(9*time.Second))
	a.Receive(heartbeatOf(b).Message, after(9*time.Second))
	if counts(4*time.Second + MaxSilence + 1) {
		t.Error("a heartbeat with another hash confirms b's record")
	}

	a.Leave("b", after(9*time.Second))
	if counts(9 * time.Second) {
		t.Error("b's record counts although it has left")
	}
	if _, ok := a.Store().Get("b", "k"); !ok {
		t.Error("b's records are removed at once")
	}
	a.Tick(after(9*time.Second + forgetAfter))
	if _, ok := a.Store().Get("b", "k"); ok {
		t.Error("b's records are never removed")
	}
	fresh, _ := a.Receive(Message{From: "c", Cells: []Record{record("b", "k", 5, 9)}}, after(2*time.Minute))
	if _, ok := a.Store().Get("b", "k"); ok || len(fresh) > 0 {
		t.Error("records of a node that is no member are stored")
	}
}

// A restarted member replaces its earlier records, even if its boot is lower than before, or if it has no records now.
func TestRestartedMember(t *testing.T) {
	tests := []struct {
		name   string
		boot   uint64
		leaves bool // memberlist noticed the restart
		says   bool
		asks   bool // its request after joining arrives, and is answered with its earlier records
	}{
		{"later", 6, true, true, true},
		{"later, unnoticed", 6, false, true, true},
		{"later, without records", 6, false, false, true},
		{"with its clock put back", 2, true, true, true},
		{"with its clock put back, unnoticed", 2, false, true, true},
		{"with its clock put back and without records", 2, true, false, true},
		{"with its clock put back, and its request is lost", 2, true, true, false},
		{"with the boot it had", 5, true, true, true},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			a, b := newReplica(t, "a", "b"), newReplica(t, "b", "a")
			set(t, b, "k", "of the former boot", start)
			set(t, b, "l", "of the former boot", start)
			exchange(t, b, a, start, b.Tick(start)...)

			b = NewReplica("b", tt.boot)
			if tt.leaves {
				a.Leave("b", after(time.Second))
				a.Join("b", tt.boot)
			}
			joining := b.Join("a", 0)
			if tt.asks {
				exchange(t, b, a, after(time.Second), joining...)
			}
			want := map[Key]string{}
			if tt.says {
				set(t, b, "l", "of this boot", after(time.Second))
				want["l"] = "of this boot"
			}
			for i := range 3 {
				now := after(time.Duration(2+i) * time.Second)
				exchange(t, b, a, now, b.Tick(now)...)
				exchange(t, a, b, now, a.Tick(now)...)
			}
			if got := recordsOf(a.Store(), "b"); !maps.Equal(got, want) {
				t.Errorf("a holds of b:\n%s", cmp.Diff(want, got))
			}
			if m := a.Members()["b"]; !m.confirmed(b.Store().Boot(), after(4*time.Second)) {
				t.Errorf("b's records do not count: %+v, its boot is %d", m, b.Store().Boot())
			}
		})
	}
}

// A node that learns of an earlier boot of its own sends its new boot at once.
func TestNewBootIsAnnounced(t *testing.T) {
	r := newReplica(t, "a", "b")
	_, out := r.Receive(Message{From: "b", Cells: []Record{record("a", "k", 8, 1)}}, start)
	if d := paths(out, 1, 0, 0); d != "" || out[0].Beacons[0].Boot != 9 {
		t.Errorf("%s: %+v", d, out)
	}
}

// paths counts messages by path.
func paths(out []Outgoing, direct, gossip, stream int) string {
	got := [3]int{}
	for _, o := range out {
		got[o.Path]++
	}
	if want := [3]int{Gossip: gossip, Direct: direct, Stream: stream}; got != want {
		return fmt.Sprintf("gossip, direct, stream: %v, want %v", got, want)
	}
	return ""
}

func TestBroadcast(t *testing.T) {
	tests := []struct {
		members        int
		direct, gossip int
	}{
		{1, 0, 2}, // nobody receives this gossip
		{2, 1 + 1, 1},
		{directMembers, 15 + 15, 1},
		{directMembers + 1, 16, 1},
		{directHeartbeats, 63, 1},
		{directHeartbeats + 1, 0, 2},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprint(tt.members, " members"), func(t *testing.T) {
			r := newReplica(t, "lb-00", names(tt.members)[1:]...)
			set(t, r, "k", "v", start)
			out := r.Tick(start)
			if tt.members == 1 {
				tt.gossip = 1
			}
			if d := paths(out, tt.direct, tt.gossip, 0); d != "" {
				t.Error(d)
			}
			for _, o := range out {
				if o.To == "lb-00" || o.From != "lb-00" || (o.Path == Gossip) != (o.To == "") {
					t.Errorf("sends %+v", o)
				}
			}
		})
	}
}

// A record that changes all the time is sent ten times a second, with the latest value.
func TestSendInterval(t *testing.T) {
	r := newReplica(t, "a", "b")
	r.Tick(start) // sends the heartbeat
	var sent []string
	for ms := range 1000 {
		now := after(time.Duration(ms) * time.Millisecond)
		set(t, r, "k", fmt.Sprint(ms), now)
		for _, o := range r.Tick(now) {
			for _, c := range o.Cells {
				if o.Path == Direct {
					sent = append(sent, string(c.Value))
				}
			}
		}
	}
	if d := cmp.Diff([]string{"0", "100", "200", "300", "400", "500", "600", "700", "800", "900"}, sent); d != "" {
		t.Errorf("sent (-want +got):\n%s", d)
	}
	r.Delete("k", after(time.Second))
	if out := r.Tick(after(time.Second)); len(out) == 0 || !out[0].Cells[0].Gone {
		t.Errorf("the deletion is sent as %+v", out)
	}
}

// New records are relayed once, known ones are not.
func TestGossip(t *testing.T) {
	r := newReplica(t, "a", "b", "c")
	m := Message{From: "b", Cells: []Record{record("b", "k", 7, 1), record("c", "k", 7, 1), record("unknown", "k", 7, 1)}}
	fresh, out := r.Receive(m, start)
	if d := cmp.Diff(m.Cells[:2], fresh); d != "" {
		t.Errorf("new records (-want +got):\n%s", d)
	}
	want := []Outgoing{{Path: Gossip, Message: Message{From: "a", Cells: m.Cells[:2]}}}
	if d := cmp.Diff(want, out); d != "" {
		t.Errorf("sent (-want +got):\n%s", d)
	}
	if fresh, out := r.Receive(m, start); len(fresh)+len(out) > 0 {
		t.Errorf("the second time: %v, %v", fresh, out)
	}
}

// In a cluster too large for direct heartbeats, new heartbeats are relayed.
func TestGossipOfHeartbeats(t *testing.T) {
	r := newReplica(t, "lb-00", names(directHeartbeats + 1)[1:]...)
	b := Heartbeat{Summary: Summary{"lb-07", 3, 0, 0}, Beat: 9}
	_, out := r.Receive(Message{From: "lb-01", Beacons: []Heartbeat{b}}, start)
	if d := cmp.Diff([]Outgoing{{Path: Gossip, Message: Message{From: "lb-00", Beacons: []Heartbeat{b}}}}, out); d != "" {
		t.Errorf("sent (-want +got):\n%s", d)
	}
	if _, out := r.Receive(Message{From: "lb-02", Beacons: []Heartbeat{b}}, start); len(out) > 0 {
		t.Errorf("the second time: %v", out)
	}
}

// A node requests the records of a member at most once per pullInterval, however many heartbeats show that some are
// missing.
func TestPullInterval(t *testing.T) {
	r := newReplica(t, "a", "b")
	asked := 0
	for i := range 20 {
		b := Heartbeat{Summary: Summary{"b", 3, uint64(i + 1), 1}, Beat: uint64(i + 1)}
		_, out := r.Receive(Message{From: "b", Beacons: []Heartbeat{b}}, after(time.Duration(i)*100*time.Millisecond))
		asked += len(out)
		for _, o := range out {
			if d := cmp.Diff(Digest{{"b", 3, 0, 0}}, o.Pull); d != "" || o.Path != Stream || o.To != "b" {
				t.Errorf("requests %+v", o)
			}
		}
	}
	if asked != 4 {
		t.Errorf("requested %d times in 2 s, want 4", asked)
	}
}

// One full exchange with a node that has everything is enough in both directions, and sends no records that both have.
func TestState(t *testing.T) {
	a, b := newReplica(t, "a", "b", "c"), newReplica(t, "b", "a", "c")
	set(t, a, "k", "of a", start)
	set(t, b, "k", "of b", start)
	b.Receive(Message{From: "c", Cells: []Record{record("c", "k", 9, 1)},
		Beacons: []Heartbeat{{Summary: storeOf(record("c", "k", 9, 1)).Summary("c"), Beat: 4}}}, start)
	ofA, ofB := a.State(), b.State()
	if len(ofA.Cells)+len(ofB.Cells) > 0 {
		t.Error("records are sent without a request")
	}
	_, fromA := a.Receive(ofB, start)
	_, fromB := b.Receive(ofA, start)
	exchange(t, a, b, start, fromA...)
	exchange(t, b, a, start, fromB...)
	for name, want := range map[string]string{"b": "of b", "c": "k 9.1"} {
		if c, _ := a.Store().Get(name, "k"); string(c.Value) != want {
			t.Errorf("of %s: %q, want %q", name, c.Value, want)
		}
	}
	if m := a.Members()["b"]; m.Confirmed != start {
		t.Errorf("b is confirmed at %s", m.Confirmed)
	}
	if c, _ := b.Store().Get("a", "k"); string(c.Value) != "of a" {
		t.Errorf("b holds %q of a", c.Value)
	}
	_, out := a.Receive(b.State(), start)
	for _, o := range out {
		if len(o.Cells) > 0 {
			t.Errorf("sent although it is there: %v", o.Cells)
		}
	}
}

// Memory stays bounded when the backends of a member change for ever.
func TestChurnIsBounded(t *testing.T) {
	a, b := newReplica(t, "a", "b"), newReplica(t, "b", "a")
	for i := range 1000 {
		now := after(time.Duration(i) * time.Second)
		for j := range 10 {
			set(t, b, Key(fmt.Sprint("pod ", i, j)), "up", now)
			if i > 0 {
				b.Delete(Key(fmt.Sprint("pod ", i-1, j)), now)
			}
		}
		exchange(t, b, a, now, b.Tick(now)...)
	}
	if n := len(a.store.observers["b"].records); n > 2*minTombstones+20 {
		t.Errorf("a holds %d records of b", n)
	}
	if d := cmp.Diff(b.Store().Summary("b"), a.Store().Summary("b")); d != "" {
		t.Errorf("summary (-b +a):\n%s", d)
	}
	if len(b.sent)+len(b.pending) > 40 {
		t.Errorf("b has %d records sent, %d to send", len(b.sent), len(b.pending))
	}
}

func TestMembersAreBounded(t *testing.T) {
	r := NewReplica("lb-00", 1)
	for i := range MaxMembers + 50 {
		r.Join(fmt.Sprint("node ", i), 0)
	}
	if n := len(r.Members()); n != MaxMembers {
		t.Errorf("%d members", n)
	}
	if out := r.Join("lb-00", 9); out != nil {
		t.Errorf("joining itself sends %v", out)
	}
	r.Leave("lb-00", start)
	if !slices.Contains(r.Members().Names(), "lb-00") {
		t.Error("it has left itself")
	}
}

func TestDoubtIsReplicated(t *testing.T) {
	a, b := newReplica(t, "a", "b"), newReplica(t, "b", "a")
	b.Doubt(MostFailed)
	exchange(t, b, a, start, b.Tick(start)...)
	if d := a.Members()["b"].Doubt; d != MostFailed {
		t.Errorf("b %s", d)
	}
}
