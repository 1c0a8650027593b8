package election

import (
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

func TestReplicaOfWrongSource(t *testing.T) {
	follows := func(source uint64) Standing {
		return Standing{Role: failure.Replica, Link: LinkUp, Sources: []uint64{source}}
	}
	var p Election
	now := time.Unix(1e9, 0)
	for i, tt := range []struct {
		standing Standing
		want     string
	}{
		{Standing{Role: failure.Primary, ID: 1}, ""},
		{follows(1), ""},
		{Standing{Role: failure.Replica, ID: 2, Link: LinkDown}, "not connected"},
		{follows(2), "whose replication is broken"},
		{Standing{Role: failure.Primary, ID: 3}, ""},
		{follows(3), "which is not the primary"},
	} {
		addr := netip.AddrPortFrom(netip.IPv6Loopback(), uint16(i+1))
		for range 2 {
			now = now.Add(time.Minute)
			_ = p.Observe(addr, Observation{Start: now, End: now, Standing: tt.standing}, Requirement{Want: failure.Replica})
		}
		if got := p.ReplicaState(addr, now).Fault; !strings.Contains(got, tt.want) || (got == "") != (tt.want == "") {
			t.Errorf("server %d: got the fault %q, want %q", i, got, tt.want)
		}
	}
}

// After a restart, only the record of the service for writes shows which of two primaries was replaced.
func TestStandbyOfReplacedPrimary(t *testing.T) {
	addr := func(port uint16) netip.AddrPort { return netip.AddrPortFrom(netip.IPv6Loopback(), port) }
	for position, broken := range map[uint64]bool{900: true, 500: false} {
		p := core{Writer: PrimaryRecord{Addr: addr(2)}, Servers: map[netip.AddrPort]*peer{
			addr(1): {Answered: true, Claims: true, Standing: Standing{ID: 1, Position: 900, Lineage: Lineage{Timeline: 1}}},
			addr(2): {Answered: true, Claims: true, Standing: Standing{ID: 2, Position: 490, Lineage: Lineage{Timeline: 2}}},
			addr(3): {Answered: true, Standing: Standing{Link: LinkUp, Sources: []uint64{1}, Position: position}},
		}}
		p.locate()
		if got := p.replicaState(addr(3), time.Now()).Fault; (got != "") != broken {
			t.Errorf("at position %d: got the fault %q, want one: %t", position, got, broken)
		}
	}
}

func TestStandbyOfStoppingPrimary(t *testing.T) {
	for _, feeds := range []bool{false, true} {
		p := core{Record: PrimaryRecord{Addr: serverAddr("b")}, Servers: map[netip.AddrPort]*peer{
			serverAddr("a"): {Answered: true, Probed: time.Now(), Gone: true, Standing: Standing{ID: 1}},
			serverAddr("b"): {Answered: true, Claims: true, Standing: Standing{ID: 2, Feeds: feeds, Evidence: Evidence{ForkedAt: 9}}},
			serverAddr("c"): {Answered: true, Standing: Standing{Link: LinkUp, Sources: []uint64{1}}},
		}}
		p.locate()
		if got := p.replicaState(serverAddr("c"), time.Now()).Fault; (got == "") != feeds {
			t.Errorf("the primary has a standby: %t; got the fault %q", feeds, got)
		}
	}
}

func TestReplicaOfForeignMaster(t *testing.T) {
	for history, broken := range map[uint64]bool{1: false, 2: false, 3: true} {
		replica := &Standing{Role: failure.Replica, Link: LinkUp, Sources: []uint64{history}}
		n := newTestService(t, redisMaster(2, 1, true), replica).start(PrimaryRecord{})
		n.expect("a")
		if got := n.peers.ReplicaState(serverAddr("b"), n.now).Fault; (got != "") != broken {
			t.Errorf("history %d: got the fault %q, want one: %t", history, got, broken)
		}
	}
}
