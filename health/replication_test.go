package health

import (
	"net/netip"
	"strings"
	"testing"
	"time"
)

func TestStuckReplica(t *testing.T) {
	start := time.Unix(1e9, 0)
	for name, tt := range map[string]struct {
		last  replicaState
		stuck bool
	}{
		"no progress":        {replicaState{position: 5, written: 9}, true},
		"after an upgrade":   {replicaState{position: 5}, true},
		"slow progress":      {replicaState{position: 6, written: 9}, false},
		"nothing to apply":   {replicaState{position: 5, written: 5}, false},
		"allowed by maxLag":  {replicaState{position: 5, written: 9, maxLag: time.Hour}, false},
		"without a position": {replicaState{written: 9}, false},
	} {
		behind := replicaState{position: 5, written: 9}
		r := Replication{}.after(behind, start).after(behind, start).after(tt.last, start.Add(time.Minute))
		if (r.Fault != "") != tt.stuck {
			t.Errorf("%s: got the fault %q, want one: %t", name, r.Fault, tt.stuck)
		}
	}
}

func TestReplicaOfWrongSource(t *testing.T) {
	follows := func(source uint64) standing {
		return standing{role: Replica, link: linkUp, sources: []uint64{source}}
	}
	var p Peers
	now := time.Unix(1e9, 0)
	for i, tt := range []struct {
		standing standing
		want     string
	}{
		{standing{role: Primary, id: 1}, ""},
		{follows(1), ""},
		{standing{role: Replica, id: 2, link: linkDown}, "not connected"},
		{follows(2), "whose replication is broken"},
		{standing{role: Primary, id: 3}, ""},
		{follows(3), "which is not the primary"},
	} {
		addr := netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i+1))
		for range 2 {
			now = now.Add(time.Minute)
			_ = p.observe(addr, observation{start: now, end: now, standing: tt.standing}, RoleCheck{Want: Replica})
		}
		if got := p.replicaState(addr, now).fault; !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("server %d: got the fault %q, want %q", i, got, tt.want)
		}
	}
}

// After a restart, only the record of the service for writes shows which of two primaries was replaced.
func TestStandbyOfReplacedPrimary(t *testing.T) {
	addr := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(netip.IPv6Loopback(), port) }
	for position, broken := range map[uint64]bool{900: true, 500: false} {
		p := Peers{writer: PrimaryRecord{Addr: addr(2)}, servers: map[netip.AddrPort]*peer{
			addr(1): {answered: true, claims: true, standing: standing{id: 1, position: 900, lineage: Lineage{Timeline: 1}}},
			addr(2): {answered: true, claims: true, standing: standing{id: 2, position: 490, lineage: Lineage{Timeline: 2}}},
			addr(3): {answered: true, standing: standing{link: linkUp, sources: []uint64{1}, position: position}},
		}}
		if got := p.replicaState(addr(3), time.Now()).fault; (got != "") != broken {
			t.Errorf("at position %d: got the fault %q, want one: %t", position, got, broken)
		}
	}
}

func FuzzPatroniReplicaState(f *testing.F) {
	const replica = `{"state": "running", "role": "replica", `
	faults := map[string]string{
		replica + `"patroni": {"version": "4.0.1"}, "replication_state": "streaming"}`: "",
		replica + `"patroni": {"version": "4.0.1"}}`:                                   faultDisconnected,
		replica + `"patroni": {"version": "3.0.2"}}`:                                   "",
		replica + `"xlog": {"paused": true}}`:                                          "its replay is paused",
		`{"state": "running", "role": "primary", "patroni": {"version": "4.0.1"}}`:     "",
	}
	for body := range faults {
		f.Add(body)
	}
	f.Fuzz(func(t *testing.T, body string) {
		got := patroniReplicaState([]byte(body)).fault
		if want, known := faults[body]; known && got != want {
			t.Errorf("got the fault %q, want %q", got, want)
		}
	})
}

func TestStandbyOfStoppingPrimary(t *testing.T) {
	for _, feeds := range []bool{false, true} {
		p := Peers{record: PrimaryRecord{Addr: serverAddr("b")}, servers: map[netip.AddrPort]*peer{
			serverAddr("a"): {answered: true, probed: time.Now(), gone: true, standing: standing{id: 1}},
			serverAddr("b"): {answered: true, claims: true, standing: standing{id: 2, feeds: feeds, evidence: evidence{forkedAt: 9}}},
			serverAddr("c"): {answered: true, standing: standing{link: linkUp, sources: []uint64{1}}},
		}}
		if got := p.replicaState(serverAddr("c"), time.Now()).fault; (got == "") != feeds {
			t.Errorf("the primary has a standby: %t; got the fault %q", feeds, got)
		}
	}
}

func TestReplicaOfForeignMaster(t *testing.T) {
	for history, broken := range map[uint64]bool{1: false, 2: false, 3: true} {
		replica := &standing{role: Replica, link: linkUp, sources: []uint64{history}}
		n := newTestService(t, redisMaster(2, 1, true), replica).start(PrimaryRecord{})
		n.expect("a")
		if got := n.peers.replicaState(serverAddr("b"), n.now).fault; (got != "") != broken {
			t.Errorf("history %d: got the fault %q, want one: %t", history, got, broken)
		}
	}
}
