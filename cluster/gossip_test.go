package cluster

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/random"
)

func TestGossipIsBounded(t *testing.T) {
	g := newGossip(func() int { return 3 })
	for i := range maxGossip + 10 {
		g.put([]byte("packet"), after(time.Duration(i)*time.Second))
	}
	if n, age := g.measure(after(maxGossip * time.Second)); n != maxGossip || age > maxGossip*time.Second {
		t.Errorf("%d wait, the oldest for %s", n, age)
	}
	for range retransmitMult * (maxGossip + 1) {
		g.take(2, 100)
	}
	if n, age := g.measure(start); n != 0 || age != 0 {
		t.Errorf("%d wait for %s after all have been sent", n, age)
	}
}

// Every packet is sent as often as intended, whenever others are queued. memberlist's own queue loses some.
func TestGossipLosesNothing(t *testing.T) {
	g := newGossip(func() int { return 3 })
	sent := map[string]int{}
	send := func() {
		for _, p := range g.take(3, 1300) {
			sent[string(p[:1])]++
		}
	}
	packet := func(name string) []byte { return append([]byte(name), make([]byte, 1000)...) }
	g.put(packet("a"), start)
	send()
	g.put(packet("b"), start)
	for range 3 * retransmitMult {
		send()
	}
	for _, name := range []string{"a", "b"} {
		if sent[name] != retransmitMult {
			t.Errorf("%s was sent %d times, want %d", name, sent[name], retransmitMult)
		}
	}
	if n, age := g.measure(start); n != 0 {
		t.Errorf("%d wait for %s after all have been sent", n, age)
	}
}

// With three probers for each of 2,000 servers, 25 nodes write far more records at startup than gossip can carry.
func TestGossipIsEmptyAtRest(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *testCluster) {
		const nodes = 25
		for i := range nodes {
			c.start(fmt.Sprintf("lb-%02d", i), func(o *NodeOptions) { o.Profile = WAN }, c.seed()...)
		}
		c.eventually(2*time.Minute, c.complete)
		for server := range random.Scaled(3 * 2000 / nodes) {
			for _, name := range c.names() {
				c.set(name, fmt.Sprint("server-", server), "a report of about the usual size, in bytes")
			}
		}
		c.eventually(10*HeartbeatInterval, c.converged)
		time.Sleep(maxGossipAge + HeartbeatInterval)
		for _, name := range c.names() {
			if n := c.stats(name).GossipQueue; n > 0 {
				t.Errorf("%s has %d packets in its queue, want 0", name, n)
			}
		}
	})
}
