package cluster

import (
	"testing"
	"time"
)

// startWithStateFiles starts the nodes a, b and moved, which all join a.
func (c *testCluster) startWithStateFiles() {
	c.t.Helper()
	c.start("a", c.withStateFile("a"))
	for _, name := range []string{"b", "moved"} {
		c.start(name, c.withStateFile(name), c.addrs["a"].String())
	}
	c.awaitFormed()
}

func TestReassignedNodeMergesNoClusters(t *testing.T) {
	for name, stop := range map[string]func(*testCluster, string){"leave": (*testCluster).leave, "crash": (*testCluster).crash} {
		t.Run(name, func(t *testing.T) {
			bubble(t, 1, func(t *testing.T, c *testCluster) {
				c.startWithStateFiles()
				c.start("new", nil)
				for range 2 { // the second start has the same Join as the first
					stop(c, "moved")
					c.start("moved", c.withStateFile("moved"), c.addrs["moved"].String(), c.addrs["new"].String())
					time.Sleep(2 * time.Minute)
					if first, second := c.alive("a"), c.alive("new"); first != "a b" || second != "moved new" {
						t.Fatalf("got the clusters [%s] and [%s], want [a b] and [moved new]", first, second)
					}
				}
			})
		})
	}
}

func TestChangedJoinKeepsNodeInItsCluster(t *testing.T) {
	for _, seed := range []string{"b", "new", "moved"} {
		t.Run(seed, func(t *testing.T) {
			bubble(t, 1, func(_ *testing.T, c *testCluster) {
				c.startWithStateFiles()
				c.crash("moved")
				c.start("new", nil, c.addrs["a"].String())
				c.start("moved", c.withStateFile("moved"), c.addrs[seed].String())
				time.Sleep(time.Minute)
				c.awaitFormed()
			})
		})
	}
}
