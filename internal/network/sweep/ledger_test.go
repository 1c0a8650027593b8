package sweep

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

var (
	virtual    = netip.MustParseAddrPort("192.0.2.10:5432")
	someClient = ClientEnd(virtual, netip.MustParseAddrPort("198.51.100.1:40000"))
	someServer = End{Local: someClient.Peer, Peer: netip.MustParseAddrPort("10.0.0.1:5432"), Server: true, Via: virtual.Addr()}
	start      = time.Unix(1e9, 0)
)

func at(p Presence) map[netip.Addr]Presence { return map[netip.Addr]Presence{virtual.Addr(): p} }
func inRound(n int) time.Time               { return start.Add(time.Duration(n) * roundInterval) }

func TestOwnerClosesReportedEnds(t *testing.T) {
	former, owner := newLedger(nil), newLedger(nil)
	former.lose(start, someClient, someServer)
	const linkReturns, serverReturns = 600, 700
	var probes []int
	for i := range 720 {
		now := inRound(i)
		reports := former.plan(at(Elsewhere), now)
		if len(reports.clients)+len(reports.servers) > 0 {
			t.Fatalf("the former owner plans %+v, want only reports", reports)
		}
		if i >= linkReturns {
			owner.receive(reports.records, at(Owned), now)
		}
		w := owner.plan(at(Owned), now)
		former.receive(w.records, at(Elsewhere), now)
		if len(w.clients) > 0 {
			probes = append(probes, i-linkReturns)
		}
		if i >= serverReturns && len(w.servers) > 0 {
			owner.closed(someServer)
		}
	}
	if want := []int{0, 1, 3, 7, 15}; !slices.Equal(probes, want) {
		t.Errorf("probes in the rounds %v, want %v", probes, want)
	}
	if len(former.lost)+len(owner.lost) > 0 {
		t.Errorf("%v and %v are left, want nothing", former.lost, owner.lost)
	}
}

// An unreachable server is tried for hours, which must not cost a listing of sockets in every round.
func TestOnlyFirstAttemptsListSockets(t *testing.T) {
	l := newLedger(nil)
	l.lose(start, someServer)
	for i := range 100 {
		w := l.plan(at(Owned), inRound(i))
		if want := i < clientProbes; len(w.servers) != 1 || slices.Contains(w.fresh, someServer) != want {
			t.Fatalf("round %d plans %+v, want one server, which is fresh: %t", i, w, want)
		}
	}
}

func TestInheritedEnds(t *testing.T) {
	movable := someServer
	movable.Movable = true
	for _, tt := range []struct {
		name                   string
		presence               Presence
		after                  int
		failed, probed, dialed bool
	}{
		{name: "takeover", presence: Owned, probed: true},
		{name: "failed server", presence: Owned, failed: true, probed: true, dialed: true},
		{name: "the previous owner drains", presence: Shared, failed: true},
		{name: "closed long ago", presence: Owned, failed: true, after: 100},
	} {
		l := newLedger(func(netip.AddrPort) bool { return tt.failed })
		l.receive([]record{{someClient, stateOpen}, {movable, stateOpen}}, at(Elsewhere), start)
		for i := range tt.after {
			l.plan(at(Elsewhere), inRound(i))
		}
		l.inherit(at(tt.presence), inRound(tt.after))
		probed, dialed := false, false
		for i := range 10 {
			w := l.plan(at(tt.presence), inRound(tt.after+i))
			probed = probed || len(w.clients) > 0
			dialed = dialed || len(w.servers) > 0
		}
		if probed != tt.probed || dialed != tt.dialed {
			t.Errorf("%s: probed %t, dialed %t; want %t, %t", tt.name, probed, dialed, tt.probed, tt.dialed)
		}
	}
}

func TestUnknownAddressIsIgnored(t *testing.T) {
	l := newLedger(nil)
	l.receive([]record{{someClient, stateLost}, {someServer, stateLost}}, nil, start)
	if n := len(l.lost) + len(l.remembered()); n > 0 {
		t.Errorf("%d ends are stored, want none", n)
	}
}

func FuzzDecode(f *testing.F) {
	six := netip.MustParseAddrPort("[2001:db8::1]:1")
	want := []record{
		{someClient, stateOpen}, {someServer, stateLost},
		{End{Local: six, Peer: six, Server: true, Via: six.Addr(), Movable: true}, stateSwept},
	}
	roundTrip := func(t testing.TB, want []record) {
		var got []record
		for _, b := range encode(want) {
			some, err := decode(b)
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, some...)
		}
		if !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	}
	roundTrip(f, slices.Repeat(want, 40))
	f.Add(encode(want)[0])
	f.Fuzz(func(t *testing.T, b []byte) {
		if records, err := decode(b); err == nil {
			roundTrip(t, records)
		}
	})
}

// After several moves, the owner probes clients whose connections still work. One of them ends before the last probe.
func TestLossDuringEarlierProbesGetsAllProbes(t *testing.T) {
	end := ClientEnd(netip.MustParseAddrPort("192.0.2.200:80"), netip.MustParseAddrPort("192.0.2.1:4000"))
	owned, shared := map[netip.Addr]Presence{end.Via: Forwarding}, map[netip.Addr]Presence{end.Via: Shared}
	for loser := range 2 {
		now := time.Unix(1e9, 0)
		owner, former := newLedger(nil), newLedger(nil)
		owner.receive([]record{{end, stateLost}}, owned, now)
		probes := 0
		for round := range 60 {
			if round == 13 {
				[]*ledger{owner, former}[loser].lose(now, end)
				probes = 0
			}
			w := owner.plan(owned, now)
			probes += len(w.clients)
			former.receive(w.records, shared, now)
			owner.receive(former.plan(shared, now).records, owned, now)
			now = now.Add(roundInterval)
		}
		if left := len(owner.lost) + len(former.lost); probes < clientProbes || left > 0 {
			t.Errorf("loss at node %d: %d probes have followed, and %d ends are left", loser, probes, left)
		}
	}
}
