package ecmp

import (
	"bytes"
	"encoding/json"
	"fmt"
	"log/slog"
	"math"
	"net/netip"
	"reflect"
	"slices"
	"strings"
	"testing"
)

func nodeAddr(i int) netip.Addr { return netip.AddrFrom4([4]byte{10, 0, 0, byte(i + 1)}) }

var onSegment = netip.MustParsePrefix("10.0.0.0/24").Contains

func activeRecord(addr netip.Addr) []byte {
	return record{Addr: addr, MAC: make([]byte, 6), Active: true}.encode()
}

// viewOf returns the view of one of several nodes that all respond.
func viewOf(self, size int) *Members {
	records, responded := make(map[string][]byte), make(map[netip.Addr]response)
	for i := range size {
		if i != self {
			records[fmt.Sprint(i)] = activeRecord(nodeAddr(i))
			responded[nodeAddr(i)] = processRunning
		}
	}
	m := &Members{Active: true, Peers: make(map[string]peer)}
	m.update(records, nodeAddr(self), onSegment)
	m.count(responded, nil)
	return m
}

func TestRouteVisitsEveryNode(t *testing.T) {
	for size := 2; size <= MaxNodes; size++ {
		for i := range size {
			if next, hops := viewOf(i, size).route(nodeAddr(i)); next != nodeAddr((i+1)%size) || hops != size {
				t.Errorf("node %d of %d: got %s and %d hops", i, size, next, hops)
			}
		}
	}
	m := viewOf(0, MaxNodes+1)
	if next, _ := m.route(nodeAddr(0)); next.IsValid() || !strings.Contains(m.fault, "more than 32") {
		t.Errorf("too many nodes: got %s and the fault %q", next, m.fault)
	}
}

func TestEnteringNodeOnlyCountsAsHop(t *testing.T) {
	m := viewOf(0, 3)
	m.update(map[string][]byte{"1": record{Addr: nodeAddr(1), MAC: make([]byte, 6)}.encode()}, nodeAddr(0), onSegment)
	if next, hops := m.route(nodeAddr(0)); next != nodeAddr(2) || hops != 3 {
		t.Errorf("got %s and %d hops, want %s and 3", next, hops, nodeAddr(2))
	}
}

func TestNodeWithoutRecordIsProbedUntilForgotten(t *testing.T) {
	m := viewOf(0, 3)
	for misses := 1; misses <= forgetRounds; misses++ {
		m.count(map[netip.Addr]response{nodeAddr(2): processRunning}, nil)
		m.update(nil, nodeAddr(0), onSegment)
		if _, kept := m.Peers["1"]; kept != (misses < forgetRounds) || !m.Peers["2"].usable() {
			t.Fatalf("after %d misses: got %v", misses, m.Peers)
		}
	}
}

func TestFormerNodesMakeRoom(t *testing.T) {
	m := viewOf(0, MaxNodes)
	for range maxMisses {
		m.count(nil, func() bool { return true })
	}
	m.update(map[string][]byte{"successor": activeRecord(nodeAddr(1))}, nodeAddr(0), onSegment)
	if _, kept := m.Peers["1"]; kept || len(m.Peers) != MaxNodes-1 {
		t.Errorf("a new node with a former node's address: got %v", m.Peers)
	}
	m.update(map[string][]byte{"new": activeRecord(nodeAddr(MaxNodes))}, nodeAddr(0), onSegment)
	if _, added := m.Peers["new"]; !added {
		t.Errorf("a new node in a full ring: got %v and the fault %q", m.Peers, m.fault)
	}
}

func TestHoldLastsWhileSilenceIsBrief(t *testing.T) {
	for _, cutOff := range []int{0, 1000} {
		m, h := viewOf(0, 2), hold{}
		var got hold
		for round := range 2000 {
			m.count(nil, func() bool { return round >= cutOff })
			h.update(m.Peers, false)
			got.Connections += min(h.Connections, 1)
			got.Flows += min(h.Flows, 1)
		}
		extra := max(0, cutOff-1)
		if want := (hold{connectionRounds - 1 + extra, flowRounds - 2 + extra}); got != want {
			t.Errorf("cut off for %d rounds: held for %+v rounds, want %+v", cutOff, got, want)
		}
	}
}

func TestFaults(t *testing.T) {
	for want, published := range map[string][]byte{
		"does not take part":            nil,
		"is not on the network segment": activeRecord(netip.MustParseAddr("10.0.1.1")),
		"does not return probes":        activeRecord(nodeAddr(1)),
	} {
		m := viewOf(0, 1)
		m.update(map[string][]byte{"other": published}, nodeAddr(0), onSegment)
		if next, _ := m.route(nodeAddr(0)); next.IsValid() || !strings.Contains(m.fault, want) {
			t.Errorf("got %s and the fault %q, want no node and %q", next, m.fault, want)
		}
	}
}

func TestMembersSurviveHandover(t *testing.T) {
	want := viewOf(0, 3)
	if got := handOver(t, *want); !got.Active || !reflect.DeepEqual(got.Peers, want.Peers) {
		t.Errorf("got %+v, want %+v", got, want)
	}
}

func TestUpgradeDoesNotShortenAHold(t *testing.T) {
	run := func(got response, upgradeAt int) (holds []hold) {
		start := func(m Members) *Ring {
			return newRing(Options{Inherited: m, Log: slog.New(slog.DiscardHandler)}, Settings{Router: nodeAddr(0)})
		}
		r := start(*viewOf(0, 2))
		countAbsences(r.members.Peers)
		for round := range 2 * connectionRounds {
			m := &r.members
			m.count(map[netip.Addr]response{nodeAddr(1): got}, func() bool { return true })
			countAbsences(m.Peers)
			m.Hold.update(m.Peers, false)
			holds = append(holds, m.Hold)
			if round == upgradeAt {
				r.report(true)
				r = start(handOver(t, r.Status().Members))
			}
		}
		return holds
	}
	for _, got := range []response{silent, processEntering} {
		want := run(got, -1)
		for round := range connectionRounds {
			if holds := run(got, round); !slices.Equal(holds, want) {
				t.Fatalf("response %d, upgrade in round %d: got %v, want %v", got, round, holds, want)
			}
		}
	}
}

// handOver returns what the next process receives.
func handOver(t *testing.T, sent Members) (received Members) {
	t.Helper()
	text, err := json.Marshal(sent)
	if err == nil {
		err = json.Unmarshal(text, &received)
	}
	if err != nil {
		t.Fatal(err)
	}
	return received
}

func TestLargestRecordFits(t *testing.T) {
	const limit = 512 // cluster.MaxValue
	r := record{
		Addr: netip.MustParseAddr("2001:db8:ffff:ffff:ffff:ffff:ffff:ffff"), MAC: make([]byte, 6),
		Uses: slices.Repeat([]uint32{math.MaxUint32}, MaxNodes),
	}
	if size := len(r.encode()); size > limit {
		t.Errorf("got %d bytes, want at most %d", size, limit)
	}
}

func FuzzParseRecord(f *testing.F) {
	for _, addr := range []string{"10.0.0.2", "224.0.0.1", "::ffff:10.0.0.2", "fe80::1%eth0"} {
		f.Add(activeRecord(netip.MustParseAddr(addr)))
	}
	f.Fuzz(func(t *testing.T, b []byte) {
		r, ok := parseRecord(b, nodeAddr(0))
		if !ok {
			return
		}
		again, ok := parseRecord(r.encode(), nodeAddr(0))
		if !ok || !bytes.Equal(again.encode(), r.encode()) || !r.Addr.Is4() || r.Addr.IsMulticast() {
			t.Errorf("accepted %+v, which is read back as %+v", r, again)
		}
	})
}

func TestHoldBeginsBeforeRestartedNodeIsSkipped(t *testing.T) {
	m, h := viewOf(0, 2), hold{}
	countAbsences(m.Peers)
	for round := 1; round <= 2*connectionRounds; round++ {
		m.count(map[netip.Addr]response{nodeAddr(1): processEntering}, nil)
		countAbsences(m.Peers)
		h.update(m.Peers, false)
		used, held := m.Peers["1"].usable(), h.Connections > 0
		if used != (round <= noticeRounds) || held != (round < connectionRounds-1) || h.Flows > 0 {
			t.Errorf("round %d: used is %t, and the hold is %+v", round, used, h)
		}
	}
}
