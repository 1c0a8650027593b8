package cluster

import (
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/hashicorp/memberlist"
)

func TestSignalledNodes(t *testing.T) {
	now := time.Unix(1e9, 0)
	r := newMemberList("self", time.Minute)
	for _, name := range []string{"alive", "failed", "failed long ago", "left"} {
		r.set(&memberlist.Node{Name: name, Addr: net.IPv4(10, 0, 0, 1), Port: 1}, now)
	}
	r.markGone("failed long ago", now)
	r.markGone("left", now)
	r.markLeft("left", 1)
	now = now.Add(2 * recentlyFailed)
	r.markGone("failed", now)
	if got := len(r.signalled(now, false)); got != 2 {
		t.Errorf("%d nodes, want the live one and the one that has just failed", got)
	}
	if got := len(r.signalled(now, true)); got != 3 {
		t.Errorf("%d nodes when it is the turn of old failures, want 3", got)
	}
}

func TestSavedPeersGetSignalsBeforeTheyJoin(t *testing.T) {
	now := time.Unix(1e9, 0)
	r := newMemberList("self", time.Minute)
	check := func(want ...string) {
		t.Helper()
		var got []string
		for _, n := range r.signalled(now, false) {
			got = append(got, n.Name+" "+n.Address())
		}
		if !slices.Equal(got, want) {
			t.Errorf("signals go to %q, want %q", got, want)
		}
	}
	addr := netip.MustParseAddrPort("10.0.0.1:1")
	r.expect([]Peer{{Name: "silent", Addr: addr}, {Name: "moved", Addr: addr}, {Name: "forgotten", Addr: addr}}, now)
	r.remove("forgotten")
	r.set(&memberlist.Node{Name: "moved", Addr: net.IPv4(10, 0, 0, 2), Port: 1}, now)
	check("moved 10.0.0.2:1", "silent 10.0.0.1:1")
	r.sweep(now.Add(2 * rememberFor))
	check("moved 10.0.0.2:1")
}
