package server

import (
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Each node of a cluster ends its own surplus, and the new server gets as many connections for it.
func TestNodesMoveTheirOwnConnections(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	c := startCluster(t, 2, clusterConfig("rebalance: 500ms, ", a.Addr))
	const each = 6
	for _, r := range c.nodes {
		for range each {
			dial(t, r.addr("web")).say("x")
		}
	}
	for i, r := range c.nodes {
		r.mustReload(c.text(i, clusterConfig("rebalance: 500ms, ", a.Addr, b.Addr)))
	}
	c.eventually("half of the connections have ended", func(r *running) bool { return r.backend(a.Addr).Active == each/2 })
	for i, r := range c.nodes {
		for range each / 2 {
			if got := dial(t, r.addr("web")).say("x"); got != "b" {
				t.Errorf("a new client of node %d gets %q", i, got)
			}
		}
	}
}
