package server

import (
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// All nodes end their connections to a server that one of them is told to drain over a time.
func TestClusterDrainsOverATime(t *testing.T) {
	t.Parallel()
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	c := startCluster(t, 2, clusterConfig("", b.Addr))
	var clients []*lineClient
	for _, r := range c.nodes {
		client := dial(t, r.addr("web"))
		client.say("x")
		clients = append(clients, client)
	}
	yes := true
	begun := time.Now()
	if _, err := c.nodes[0].operator.Override(t.Context(), admin.Order{Service: "app", Backend: b.Addr, Drain: &yes, Over: time.Second}); err != nil {
		t.Fatal(err)
	}
	for i, client := range clients {
		client.waitClosed()
		if took := time.Since(begun); took < 900*time.Millisecond { // orders have their time in milliseconds
			t.Errorf("node %d has closed its last connection after %v", i, took)
		}
	}
	c.eventually("the server is empty", func(r *running) bool { return r.backend(b.Addr).Active == 0 })
}

// Impossible times are refused.
func TestDrainOverRefusals(t *testing.T) {
	r := start(t, tcpConfig("127.0.0.1:0", weirtest.Serve(t, weirtest.Echo).Addr))
	yes, no := true, false
	for _, o := range []admin.Order{
		{Service: "app", Drain: &yes, Over: -time.Second}, {Service: "app", Drain: &yes, Over: 1000 * time.Hour}, {Service: "app", Drain: &no, Over: time.Second},
	} {
		if _, err := r.operator.Override(t.Context(), o); err == nil {
			t.Errorf("%+v is obeyed", o)
		}
	}
}
