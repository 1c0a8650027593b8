//go:build system

package clustertest

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// clustersAtOnce is how many clusters run in parallel. They mostly wait: a node of an idle cluster uses about 1 % of a CPU.
const clustersAtOnce = 6

// clusterScenario is a disturbance of a cluster.
type clusterScenario struct {
	name  string
	takes time.Duration   // approximate duration
	ahead []time.Duration // clock offsets, see newTestCluster
	nodes int             // 0 = as clusterSizes says
	run   func(c *testCluster)
}

// clusterScenarios returns all scenarios, the longest first.
func clusterScenarios() []clusterScenario {
	all := []clusterScenario{
		{name: "killed", takes: 15 * time.Second, run: killed},
		{name: "stopped", takes: 15 * time.Second, run: stopped},
		{name: "restarted in turn", takes: 30 * time.Second, run: restartedInTurn},
		{name: "restarted at once", takes: 15 * time.Second, run: restartedAtOnce},
		{name: "one direction lost", takes: 30 * time.Second, run: oneDirectionLost},
		{name: "datagrams lost", takes: 45 * time.Second, run: lossy(weirtest.Fault{Protocol: "udp"})},
		{name: "connections lost", takes: 30 * time.Second, run: lossy(weirtest.Fault{Protocol: "tcp"})},
		{name: "a fifth lost", takes: 30 * time.Second, run: lossy(weirtest.Fault{Percent: 20})},
		{name: "gossip lost", takes: 30 * time.Second, run: gossipLost},
		{name: "clocks wrong", takes: 60 * time.Second, ahead: []time.Duration{time.Hour, -time.Hour}, run: clocksWrong},
		{name: "wrong key", takes: 20 * time.Second, run: strangerWithWrongKey},
		{name: "backend unreachable from one", takes: 30 * time.Second, run: unreachableFromOne},
		{name: "backend flaps", takes: 90 * time.Second, run: flaps},
		{name: "split during a trial", takes: 60 * time.Second, run: splitDuringTrial},
		{name: "killed during a trial", takes: 45 * time.Second, run: killedDuringTrial},
		{name: "orders certificates", takes: 40 * time.Second, nodes: 3, run: ordersCertificates},
		{name: "liar", takes: 60 * time.Second, run: lying(false)},
		{name: "inventive liar", takes: 45 * time.Second, run: lying(true)},
	}
	for _, d := range []time.Duration{120 * time.Second, 40 * time.Second, 5 * time.Second} { // a failed node is forgotten after a minute
		all = append(all, clusterScenario{name: fmt.Sprintf("partitioned for %v", d), takes: d + 20*time.Second, run: partitioned(d)})
	}
	slices.SortStableFunc(all, longestFirst)
	return all
}

// clusterSizes returns the numbers of nodes for scenario i: two or five; in `make soak` also three. The race detector, which makes them
// cost several times as much, gets every other scenario, with three nodes.
func clusterSizes(i int) []int {
	switch {
	case weirtest.Soak():
		return []int{2, 3, 5}
	case !raceEnabled:
		return []int{[]int{2, 5}[i%2]}
	case i%2 == 1: // not the longest, which only waits longer
		return []int{3}
	}
	return nil
}

// TestCluster disturbs clusters of real processes, each on its own network, and checks what must always hold: a failed
// backend gets no connections from any balancer that can know of it, a working one is not taken out because of what other
// nodes report or fail to report, operator orders are not lost, and all nodes are members again soon afterwards.
func TestCluster(t *testing.T) {
	var all sync.WaitGroup
	slots := make(chan struct{}, clustersAtOnce)
	for i, s := range clusterScenarios() {
		sizes := clusterSizes(i)
		if s.nodes != 0 && len(sizes) > 0 {
			sizes = []int{s.nodes}
		}
		for _, n := range sizes {
			slots <- struct{}{}
			all.Go(func() {
				defer func() { <-slots }()
				t.Run(fmt.Sprintf("%s/%d", s.name, n), func(t *testing.T) { s.run(newTestCluster(t, n, s.ahead...)) })
			})
		}
	}
	all.Wait()
}

// killed: a node crashes. The others notice and continue. After a restart it still has its orders.
func killed(c *testCluster) {
	victim, others := c.last()
	c.order(victim, "drain", 3, c.nodes...)
	before := c.snapshot(others...)
	victim.Kill()
	start := time.Now()
	c.awaitMembers(others...)
	c.t.Logf("node failure noticed by all after %v", time.Since(start).Round(time.Millisecond))
	c.unchanged(before, -1)
	c.awaitDraining(0, 3, true, others...)
	c.killBackend(0, 3, soon, others...)
	c.unchanged(before, 0)
	victim.Start()
	c.awaitMembers(c.nodes...)
	c.awaitDraining(soon, 3, true, victim)
	c.awaitBackend(soon, 0, "down", victim)
	c.checkBalancing(c.nodes, 1, 2)
	c.restoreBackend(0, c.nodes...)
	c.unchanged(before, 0)
}

// stopped: a node is paused for three seconds (SIGSTOP) and then continues.
func stopped(c *testCluster) {
	victim, others := c.last()
	before := c.snapshot(c.nodes...)
	victim.Pause()
	time.Sleep(3 * time.Second)
	c.unchanged(subset(before, others), -1)
	victim.Resume()
	c.awaitMembers(c.nodes...)
	c.unchanged(before, -1)
	c.killBackend(0, -1, soon, c.nodes...)
	c.unchanged(before, 0)
}

// subset returns the part of a snapshot that is about some nodes.
func subset(of snapshot, nodes []*balancer) snapshot {
	some := snapshot{}
	for _, b := range nodes {
		some[b] = of[b]
	}
	return some
}

// restartedInTurn: a rolling restart. Orders remain in force, and the other nodes serve clients.
func restartedInTurn(c *testCluster) {
	c.order(c.nodes[0], "drain", 3, c.nodes...)
	for i, b := range c.nodes {
		others := slices.Delete(slices.Clone(c.nodes), i, i+1)
		before := c.snapshot(others...)
		b.Stop()
		if code := b.ExitCode(soon); code != 0 {
			c.t.Errorf("%s ends with code %d", b.name, code)
		}
		c.awaitMembers(others...)
		c.checkBalancing(others, 0, 1, 2)
		b.Start()
		c.awaitMembers(c.nodes...)
		c.awaitDraining(soon, 3, true, c.nodes...)
		c.awaitUp(b)
		c.unchanged(before, -1)
	}
	c.killBackend(0, 3, soon, c.nodes...)
}

// restartedAtOnce: all nodes are killed at the same time, as by a power failure, and restarted.
func restartedAtOnce(c *testCluster) {
	c.order(c.nodes[0], "drain", 3, c.nodes...)
	for _, b := range c.nodes {
		b.Kill()
	}
	startAll(c.nodes...)
	c.awaitMembers(c.nodes...)
	c.awaitDraining(soon, 3, true, c.nodes...)
	c.awaitUp(c.nodes...)
	c.checkBalancing(c.nodes, 0, 1, 2)
	c.killBackend(0, 3, soon, c.nodes...)
}

// partitioned: the cluster is split in two for a time, and both halves reach the backends. Each half sees only its own
// nodes, takes out backends that it sees fail, and accepts orders. Afterwards the halves merge and the orders hold on all
// nodes.
func partitioned(d time.Duration) func(c *testCluster) {
	return func(c *testCluster) {
		left, right := c.nodes[:len(c.nodes)/2], c.nodes[len(c.nodes)/2:]
		before := c.snapshot(c.nodes...)
		start := time.Now()
		heal := c.network.Part(weirtest.Fault{}, hosts(left), hosts(right))
		dead, drained := -1, -1
		if d > 30*time.Second { // long enough for changes during the partition
			dead, drained = 0, 3
			c.awaitMembers(left...)
			c.awaitMembers(right...)
			c.unchanged(before, -1)
			c.killBackend(dead, -1, soon, c.nodes...)
			c.order(left[0], "drain", drained, left...)
			c.awaitDraining(soon, drained, true, left...)
		}
		time.Sleep(time.Until(start.Add(d)))
		c.unchanged(before, dead)
		heal()
		healed := time.Now()
		c.awaitMembers(c.nodes...)
		c.t.Logf("merged after %v", time.Since(healed).Round(time.Millisecond))
		if drained >= 0 {
			c.awaitDraining(soon, drained, true, c.nodes...)
			c.order(right[0], "undrain", drained, c.nodes...)
			c.awaitDraining(soon, drained, false, c.nodes...)
			c.restoreBackend(dead, c.nodes...)
		}
		c.killBackend(1, -1, soon, c.nodes...)
		if dead < 0 {
			c.unchanged(before, 1)
		}
	}
}

// oneDirectionLost: packets from one node to another are lost, but not in the other direction. With a third node to ask,
// neither remains marked as failed for long.
func oneDirectionLost(c *testCluster) {
	victim, others := c.last()
	before := c.snapshot(c.nodes...)
	end := victim.host.Lose(weirtest.Fault{}, others[0].host)
	c.during(10*time.Second, func() string { return c.changed(before, -1) })
	if len(c.nodes) > 2 {
		c.awaitMembers(c.nodes...)
	}
	c.killBackend(0, -1, soon, c.nodes...)
	c.unchanged(before, 0)
	end()
	c.awaitMembers(c.nodes...)
	c.unchanged(before, 0)
}

// lossy: some of the traffic between the nodes is lost. The membership survives or recovers soon, and every update reaches
// all nodes.
func lossy(f weirtest.Fault) func(c *testCluster) {
	return func(c *testCluster) {
		before := c.snapshot(c.nodes...)
		end := c.network.Among(f, hosts(c.nodes)...)
		c.during(5*time.Second, func() string { return c.changed(before, -1) })
		c.awaitMembers(c.nodes...)
		within := soon
		if f.Protocol == "udp" {
			within = soon * clusterDelay // only the full state sync remains, with one other node every ten seconds
		}
		c.killBackend(0, -1, within, c.nodes...)
		start := time.Now()
		acked, _ := c.tryOrder(c.nodes[0], "drain", 3)
		c.awaitDraining(soon, 3, true, c.nodes...)
		c.t.Logf("an order was acked by %v and in force on all nodes after %v", acked, time.Since(start).Round(time.Millisecond))
		c.unchanged(before, 0)
		end()
		c.awaitMembers(c.nodes...)
		c.unchanged(before, 0)
		c.restoreBackend(0, c.nodes...)
	}
}

// gossipLost: all traffic between the nodes is lost, but nothing else. Each node decides by its own probes.
func gossipLost(c *testCluster) {
	before := c.snapshot(c.nodes...)
	end := c.network.Among(weirtest.Fault{Port: gossipPort}, hosts(c.nodes)...)
	for _, b := range c.nodes {
		c.awaitMembers(b)
	}
	c.killBackend(0, -1, soon, c.nodes...)
	c.unchanged(before, 0)
	end()
	c.awaitMembers(c.nodes...)
	c.unchanged(before, 0)
	c.restoreBackend(0, c.nodes...)
}

// clocksWrong: one clock is an hour ahead, another an hour behind. Of two orders, the one given later in real time still
// wins.
func clocksWrong(c *testCluster) {
	var status struct{ Started time.Time }
	c.nodes[0].JSON("/api/v1/status", &status)
	if ahead := time.Until(status.Started); ahead < 50*time.Minute {
		c.t.Fatalf("the clock of %s is ahead by %v", c.nodes[0].name, ahead)
	}
	before := c.snapshot(c.nodes...)
	c.killBackend(0, -1, soon, c.nodes...)
	c.unchanged(before, 0)
	last, _ := c.last()
	c.order(c.nodes[0], "drain", 3, c.nodes...)
	c.awaitDraining(soon, 3, true, c.nodes...)
	c.order(last, "undrain", 3, c.nodes...)
	c.awaitDraining(soon, 3, false, c.nodes...)
	c.order(last, "drain", 3, c.nodes...)
	c.order(c.nodes[0], "undrain", 3, c.nodes...)
	c.awaitDraining(soon, 3, false, c.nodes...)
	c.nodes[0].Kill()
	c.awaitMembers(c.nodes[1:]...)
	c.nodes[0].Start()
	c.awaitMembers(c.nodes...)
	c.restoreBackend(0, c.nodes...)
}

// strangerWithWrongKey: a node with the same cluster name but another key never becomes a member and changes nothing.
func strangerWithWrongKey(c *testCluster) {
	before := c.snapshot(c.nodes...)
	refused := map[*balancer]uint64{}
	for _, b := range c.nodes {
		refused[b] = b.refusedKeys()
	}
	stranger := &balancer{t: c.t, name: "stranger", host: c.network.Host()}
	stranger.WeirProcess = stranger.host.Weir(c.config(stranger, wrongKey))
	c.during(rejoinTime, func() string {
		for _, b := range c.nodes {
			if members := b.alive(); slices.Contains(strings.Fields(members), stranger.name) {
				return fmt.Sprintf("%s considers alive: %s", b.name, members)
			}
		}
		return notAlive([]*balancer{stranger})
	})
	c.awaitMembers(c.nodes...)
	for _, b := range c.nodes {
		if !weirtest.Poll(timeLimit(0, soon), func() bool { return b.refusedKeys() > refused[b] }) {
			c.t.Errorf("%s has not counted the messages it could not decrypt", b.name)
		}
	}
	c.unchanged(before, -1)
	c.killBackend(0, -1, soon, append(slices.Clone(c.nodes), stranger)...)
	c.unchanged(before, 0)
}

// unreachableFromOne: one balancer cannot reach a backend. It takes the backend out, the others do not.
func unreachableFromOne(c *testCluster) {
	alone, others := c.last()
	before := c.snapshot(c.nodes...)
	end := c.servers.Lose(weirtest.Fault{Port: backendPort}, alone.host)
	// A node that does not probe the backend learns of it from failed client connections.
	weirtest.Await(c.t, soon, func() string {
		if _, err := c.ask(alone); err != nil {
			return err.Error()
		}
		if v := c.backendViews(alone)[0]; v.Health != "down" && v.EjectedUntil.IsZero() {
			return fmt.Sprintf("%s: %s is %s (%s)", alone.name, backendName(0), v.Health, v.Reason)
		}
		return ""
	})
	c.checkBalancing([]*balancer{alone}, allBut(0)...)
	c.during(10*time.Second, func() string { return c.changed(subset(before, others), -1) })
	c.checkBalancing(others, allBut()...)
	c.unchanged(before, 0)
	end()
	weirtest.Await(c.t, upTimeout, func() string {
		if v := c.backendViews(alone)[0]; v.Health != "up" || v.EjectedUntil.After(time.Now()) {
			return fmt.Sprintf("%s: %s is %s (%s), ejected until %s", alone.name, backendName(0), v.Health, v.Reason, v.EjectedUntil)
		}
		return ""
	})
}

// flaps: a backend fails and recovers about every second. Clients are served, the other backends remain unaffected, and
// the backend returns without a penalty.
func flaps(c *testCluster) {
	before := c.snapshot(c.nodes...)
	latest := c.snapshot(c.nodes...)
	changes := map[*balancer]int{}
	count := func() {
		for _, b := range c.nodes {
			now := c.backendViews(b)
			if !now[0].Since.Equal(latest[b][0].Since) {
				changes[b]++
			}
			latest[b] = now
		}
	}
	// A failure must outlast the fast interval of 500 ms to fail two checks. The period differs from the check interval,
	// so that the checks meet every part of it.
	phases := []struct {
		begin  func()
		length time.Duration
	}{{c.backends[0].Kill, 800 * time.Millisecond}, {c.backends[0].Accept, 500 * time.Millisecond}}
	const duration = 10 * time.Second
	start := time.Now()
	for time.Since(start) < duration || (len(changes) == 0 && time.Since(start) < timeLimit(3*duration, soon)) {
		for _, phase := range phases {
			phase.begin()
			for end := time.Now().Add(phase.length); time.Now().Before(end); time.Sleep(50 * time.Millisecond) {
				count()
			}
			for _, b := range c.nodes {
				// A connection that is open when the backend dies fails.
				if _, err := c.ask(b); err != nil && !strings.Contains(err.Error(), "EOF") && !strings.Contains(err.Error(), "reset") {
					c.t.Errorf("a client of %s is not served: %v", b.name, err)
				}
			}
		}
	}
	some := 0
	for _, b := range c.nodes {
		c.t.Logf("%s changed the health %d times", b.name, changes[b])
		some += changes[b]
	}
	if some == 0 {
		c.t.Error("no node noticed a failure")
	}
	c.unchanged(before, 0)
	c.awaitBackend(10*time.Second, 0, "up", c.nodes...)
	c.unchanged(before, 0)
}

// lying: a member reports all backends as down. The balancers rely on their own probes, and still notice a backend that
// really fails.
func lying(anew bool) func(c *testCluster) {
	return func(c *testCluster) {
		before := c.snapshot(c.nodes...)
		c.startLiar(anew)
		c.during(15*time.Second, func() string { return c.changed(before, -1) })
		c.checkBalancing(c.nodes, allBut()...)
		c.killBackend(0, -1, soon, c.nodes...)
		c.unchanged(before, 0)
		c.restoreBackend(0, c.nodes...)
		c.unchanged(before, 0)
	}
}
