package cluster

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/goleak"

	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

var secret = []byte("a secret of the tests, long enough")

// testCluster is the nodes of a test on one simulated network.
type testCluster struct {
	t       *testing.T
	network *network
	nodes   map[string]*Node
	addrs   map[string]netip.AddrPort
	dir     string
}

func newTestCluster(t *testing.T, seed uint64) *testCluster {
	return &testCluster{t: t, network: newNetwork(t, seed), nodes: map[string]*Node{}, addrs: map[string]netip.AddrPort{}, dir: t.TempDir()}
}

// start starts a node at its former address or a new one. It looks for other nodes at join.
func (c *testCluster) start(name string, change func(*NodeOptions), join ...string) *Node {
	c.t.Helper()
	if _, ok := c.addrs[name]; !ok {
		c.addrs[name] = c.network.address()
	}
	o := NodeOptions{
		Name: "test", Node: name, Bind: c.addrs[name], Keys: [][]byte{secret}, Join: join, Version: "v1",
		Transport: c.network.attach(c.addrs[name]),
	}
	if change != nil {
		change(&o)
	}
	n, err := New(o)
	if err != nil {
		c.t.Fatal(err)
	}
	c.nodes[name] = n
	return n
}

// withStateFile gives a node a state file.
func (c *testCluster) withStateFile(name string) func(*NodeOptions) {
	return func(o *NodeOptions) { o.StateFile = filepath.Join(c.dir, name+".json") }
}

// startNodes starts n nodes that all know the first one.
func (c *testCluster) startNodes(n int) {
	c.t.Helper()
	for i := range n {
		name := fmt.Sprintf("lb-%02d", i)
		c.start(name, nil, c.seed()...)
	}
}

func (c *testCluster) seed() []string {
	if addr, ok := c.addrs["lb-00"]; ok {
		return []string{addr.String()}
	}
	return nil
}

// crash stops a node without announcing it.
func (c *testCluster) crash(name string) {
	c.t.Helper()
	if err := c.nodes[name].Close(); err != nil {
		c.t.Error(err)
	}
	delete(c.nodes, name)
}

func (c *testCluster) leave(name string) {
	c.t.Helper()
	if err := c.nodes[name].Leave(DefaultLeave); err != nil {
		c.t.Error(err)
	}
	delete(c.nodes, name)
}

// closeAll closes all nodes, and waits until no message is in flight.
func (c *testCluster) closeAll() {
	for _, name := range c.names() {
		c.crash(name)
	}
	time.Sleep(time.Minute)
}

func (c *testCluster) names() []string {
	var names []string
	for name := range c.nodes {
		names = append(names, name)
	}
	slices.Sort(names)
	return names
}

// alive returns the members that a node considers alive.
func (c *testCluster) alive(name string) string {
	c.t.Helper()
	views, err := c.nodes[name].Members()
	if err != nil {
		c.t.Fatal(err)
	}
	var names []string
	for _, v := range views {
		if v.State == MemberAlive {
			names = append(names, v.Name)
		}
	}
	return strings.Join(names, " ")
}

// complete checks that each node considers exactly the running nodes alive.
func (c *testCluster) complete() error {
	c.t.Helper()
	want := strings.Join(c.names(), " ")
	for _, name := range c.names() {
		if got := c.alive(name); got != want {
			return fmt.Errorf("%s has the members [%s], want [%s]", name, got, want)
		}
	}
	return nil
}

// awaitFormed waits until a new cluster is complete. With five or more nodes the gossip about a join sometimes misses one, which then
// depends on a full exchange. The first of these comes after one to two intervals.
func (c *testCluster) awaitFormed() {
	c.t.Helper()
	timing, _ := LAN.timing()
	c.eventually(3*timing.pushPull+time.Second, c.complete)
}

// eventually waits in virtual time until check returns no error.
func (c *testCluster) eventually(limit time.Duration, check func() error) {
	c.t.Helper()
	began := time.Now()
	for {
		err := check()
		if err == nil {
			return
		}
		if time.Since(began) > limit {
			c.t.Fatalf("after %s: %v", limit, err)
		}
		time.Sleep(50 * time.Millisecond)
	}
}

// digests returns the summaries of all members in a node's store, on one line.
func (c *testCluster) digests(name string) string {
	c.t.Helper()
	var line string
	err := c.nodes[name].Read(func(t *Store, m Members, _ *OperatorOrders) {
		for _, s := range t.Digest(m.Names()) {
			line += fmt.Sprintf("%s:%d.%d.%x ", s.Observer, s.Boot, s.Seq, s.Hash)
		}
	})
	if err != nil {
		c.t.Fatal(err)
	}
	return line
}

// converged checks that all nodes have the same records.
func (c *testCluster) converged() error {
	c.t.Helper()
	first := c.digests(c.names()[0])
	for _, name := range c.names()[1:] {
		if got := c.digests(name); got != first {
			return fmt.Errorf("%s holds %s\nand %s %s", c.names()[0], first, name, got)
		}
	}
	return nil
}

// hasKeys checks that all nodes use these keys, accept no others, and have acknowledged that.
func (c *testCluster) hasKeys(want ...string) error {
	c.t.Helper()
	for _, name := range c.names() {
		s, err := c.nodes[name].Keys()
		if err != nil || !slices.Equal(s.Fingerprints, want) || len(s.Retiring) > 0 || len(s.Acks.Missing) > 0 {
			return fmt.Errorf("%s has %+v, want %s; %v", name, s, want, err)
		}
	}
	return nil
}

func (c *testCluster) set(name, key, value string) {
	c.t.Helper()
	if err := c.nodes[name].Set(Key(key), []byte(value)); err != nil {
		c.t.Fatal(err)
	}
}

// get returns the record of a member in the store of a node.
func (c *testCluster) get(name, observer, key string) string {
	c.t.Helper()
	var value string
	if err := c.nodes[name].Read(func(t *Store, _ Members, _ *OperatorOrders) {
		record, _ := t.Get(observer, Key(key))
		value = string(record.Value)
	}); err != nil {
		c.t.Fatal(err)
	}
	return value
}

func (c *testCluster) view(name, of string) MemberView {
	c.t.Helper()
	views, err := c.nodes[name].Members()
	if err != nil {
		c.t.Fatal(err)
	}
	for _, v := range views {
		if v.Name == of {
			return v
		}
	}
	return MemberView{}
}

func (c *testCluster) stats(name string) Stats {
	c.t.Helper()
	s, err := c.nodes[name].Stats()
	if err != nil {
		c.t.Fatal(err)
	}
	return s
}

// bubble runs a test in virtual time.
func bubble(t *testing.T, seed uint64, f func(t *testing.T, c *testCluster)) {
	t.Helper()
	weirtest.Bubble(t, func(t *testing.T) {
		c := newTestCluster(t, seed)
		defer c.closeAll()
		f(t, c)
	})
}

// When no more records change, all nodes have the same ones after two heartbeats, whatever the network loses.
func TestNodesConverge(t *testing.T) {
	tests := []struct {
		nodes int
		loss  float64
		delay time.Duration
	}{
		{3, 0, time.Millisecond},
		{5, 0.05, time.Millisecond},
		{7, 0.2, 5 * time.Millisecond},
		{20, 0.05, 2 * time.Millisecond},
	}
	for _, tt := range tests {
		t.Run(fmt.Sprintf("%d nodes, %.0f %% lost", tt.nodes, tt.loss*100), func(t *testing.T) {
			bubble(t, uint64(tt.nodes), func(t *testing.T, c *testCluster) {
				c.network.loss, c.network.delay = tt.loss, tt.delay
				c.startNodes(tt.nodes)
				c.awaitFormed()
				for round := range 10 {
					for _, name := range c.names() {
						c.set(name, fmt.Sprint("k", round%4), fmt.Sprint(name, " ", round))
					}
					time.Sleep(30 * time.Millisecond)
				}
				if err := c.nodes["lb-01"].Delete("k3"); err != nil {
					t.Fatal(err)
				}
				limit := 2*HeartbeatInterval + 500*time.Millisecond
				if tt.loss > 0 {
					limit *= 3 // heartbeats may be lost, too
				}
				c.eventually(limit, c.converged)
				if got, want := c.get("lb-00", "lb-01", "k1"), "lb-01 9"; got != want {
					t.Errorf("k1 of lb-01 is %q, want %q", got, want)
				}
				if got := c.get("lb-00", "lb-01", "k3"); got != "" {
					t.Errorf("k3 of lb-01 is %q after it was deleted", got)
				}
				if worst := c.network.largestPacket(); worst > 1400 {
					t.Errorf("a packet of %d bytes", worst)
				}
			})
		})
	}
}

// Without packet loss a change reaches all other nodes after one network delay.
func TestChangeTakesOneWay(t *testing.T) {
	bubble(t, 1, func(t *testing.T, c *testCluster) {
		c.startNodes(5)
		c.awaitFormed()
		c.eventually(5*time.Second, c.converged)
		c.set("lb-03", "k", "now")
		time.Sleep(2 * c.network.delay)
		synctest.Wait()
		for _, name := range c.names() {
			if got := c.get(name, "lb-03", "k"); got != "now" {
				t.Errorf("%s holds %q", name, got)
			}
		}
	})
}

func TestNodeLeavesAndFails(t *testing.T) {
	bubble(t, 2, func(t *testing.T, c *testCluster) {
		c.startNodes(5)
		c.awaitFormed()
		c.set("lb-03", "k", "v")
		c.leave("lb-04")
		c.eventually(2*time.Second, c.complete)
		if s := c.view("lb-00", "lb-04").State; s != MemberLeft {
			t.Errorf("lb-04 has %s, want left", s)
		}
		c.crash("lb-03")
		c.eventually(4*time.Second, c.complete)
		if s := c.view("lb-00", "lb-03").State; s != MemberFailed {
			t.Errorf("lb-03 has %s, want failed", s)
		}
		if err := c.nodes["lb-00"].Leave(DefaultLeave); err != nil {
			t.Error(err)
		}
		if err := c.nodes["lb-00"].Set("k", nil); err != ErrStopped {
			t.Errorf("a node that has left accepts records: %v", err)
		}
		if err := c.nodes["lb-00"].Leave(DefaultLeave); err != nil {
			t.Errorf("leaving twice: %v", err)
		}
	})
}

// A node that is busy while another leaves finds the announcement and the departure both waiting.
func TestBusyNodeSeesLeave(t *testing.T) {
	bubble(t, 2, func(t *testing.T, c *testCluster) {
		c.startNodes(2)
		c.eventually(5*time.Second, c.complete)
		busy := c.nodes["lb-00"]
		go func() { _ = busy.Read(func(*Store, Members, *OperatorOrders) { time.Sleep(2 * DefaultLeave) }) }()
		synctest.Wait()
		c.leave("lb-01")
		time.Sleep(3 * DefaultLeave)
		if s := c.view("lb-00", "lb-01").State; s != MemberLeft {
			t.Errorf("lb-01 has %s, want left", s)
		}
	})
}

// The announcement that a node leaves may arrive after its departure. That of an earlier run says nothing about a crash.
func TestLateLeaveRecord(t *testing.T) {
	bubble(t, 2, func(t *testing.T, c *testCluster) {
		c.startNodes(2)
		c.eventually(5*time.Second, c.complete)
		var boot uint64
		if err := c.nodes["lb-01"].Read(func(s *Store, _ Members, _ *OperatorOrders) { boot = s.Boot() }); err != nil {
			t.Fatal(err)
		}
		c.crash("lb-01")
		c.eventually(5*time.Second, c.complete)
		for _, tt := range []struct {
			boot uint64
			want MemberState
		}{{boot - 1, MemberFailed}, {boot, MemberLeft}} {
			record := Record{Key: Key(KindLeave), Observer: "lb-01", Version: Version{Boot: tt.boot, Seq: 9}}
			c.nodes["lb-00"].delegate.NotifyMsg(Encode(Message{From: "lb-01", Cells: []Record{record}}))
			synctest.Wait()
			if s := c.view("lb-00", "lb-01").State; s != tt.want {
				t.Errorf("boot %d of %d: lb-01 has %s, want %s", tt.boot, boot, s, tt.want)
			}
		}
	})
}

// Records of a failed node have no effect five seconds after its last heartbeat, and a restart replaces them.
func TestDeadNodeHasNoEffect(t *testing.T) {
	bubble(t, 3, func(t *testing.T, c *testCluster) {
		c.startNodes(4)
		c.eventually(5*time.Second, c.complete)
		c.eventually(5*time.Second, c.converged)
		key := HealthKey(IDOf("s", netip.MustParseAddrPort("10.9.9.9:80")), 1)
		c.set("lb-03", string(key), string(Report{State: Down}.Append(nil)))
		counts := func() bool {
			var count bool
			_ = c.nodes["lb-00"].Read(func(t *Store, m Members, _ *OperatorOrders) {
				for _, v := range t.Votes(key) {
					count = count || m["lb-03"].confirmed(v.Boot, time.Now())
				}
			})
			return count
		}
		time.Sleep(2 * HeartbeatInterval)
		if !counts() {
			t.Fatal("the report of a member does not count")
		}
		former := c.view("lb-00", "lb-03").Boot
		c.crash("lb-03")
		time.Sleep(MaxSilence)
		if counts() {
			t.Error("the report of a failed node counts")
		}
		c.start("lb-03", nil, c.seed()...)
		c.eventually(5*time.Second, c.complete)
		c.eventually(3*time.Second, c.converged)
		if boot := c.view("lb-00", "lb-03").Boot; boot <= former {
			t.Errorf("boot %d after %d", boot, former)
		}
		if got := c.get("lb-00", "lb-03", string(key)); got != "" {
			t.Error("a record of the former boot is still there")
		}
	})
}

// A node that restarts before others have noticed its failure starts a new boot all the same.
func TestQuickRestart(t *testing.T) {
	bubble(t, 4, func(t *testing.T, c *testCluster) {
		c.startNodes(3)
		c.eventually(5*time.Second, c.complete)
		c.set("lb-02", "k", "old")
		c.eventually(3*time.Second, c.converged)
		c.crash("lb-02")
		c.start("lb-02", nil, c.seed()...)
		c.set("lb-02", "other", "new")
		c.eventually(5*time.Second, func() error {
			if got := c.get("lb-00", "lb-02", "other"); got != "new" {
				return fmt.Errorf("lb-00 holds %q of the new boot", got)
			}
			if got := c.get("lb-00", "lb-02", "k"); got != "" {
				return fmt.Errorf("lb-00 holds %q of the old boot", got)
			}
			return c.complete()
		})
	})
}

// A node that comes back at another address gets its name again once others have noticed its failure.
func TestReaddressedNode(t *testing.T) {
	bubble(t, 5, func(t *testing.T, c *testCluster) {
		c.startNodes(3)
		c.eventually(5*time.Second, c.complete)
		c.crash("lb-02")
		delete(c.addrs, "lb-02")
		n := c.start("lb-02", nil, c.seed()...)
		// Its first full exchange, after up to two intervals, tells one node. Gossip then tells the other.
		timing, _ := LAN.timing()
		c.eventually(2*timing.pushPull+time.Second, func() error {
			for _, name := range []string{"lb-00", "lb-01"} {
				if got := c.view(name, "lb-02").Addr; got != n.Addr() {
					return fmt.Errorf("for %s lb-02 is at %s, want %s", name, got, n.Addr())
				}
			}
			return c.complete()
		})
		for _, conflict := range c.stats("lb-00").Conflicts {
			if conflict.Alarm {
				t.Errorf("an alarm for a node that moved: %+v", conflict)
			}
		}
	})
}

// After a network partition the cluster is complete again within two rejoin intervals, however long it lasted:
// memberlist forgets failed nodes after a minute. Only the first node is in the settings of others.
func TestPartitionHeals(t *testing.T) {
	for _, lasts := range []time.Duration{2 * time.Second, 5 * time.Second, 40 * time.Second, 3 * time.Minute} {
		for _, nodes := range clusterSizes(2, 3, 6) {
			t.Run(fmt.Sprintf("%d nodes, %s", nodes, lasts), func(t *testing.T) {
				bubble(t, uint64(lasts)+uint64(nodes), func(t *testing.T, c *testCluster) {
					c.startNodes(nodes)
					c.awaitFormed()
					names := c.names()
					for _, name := range names[nodes/2:] {
						c.network.cut(1, c.addrs[name])
					}
					time.Sleep(lasts)
					if here, there := c.alive(names[0]), c.alive(names[nodes-1]); lasts > 4*time.Second && here == there {
						t.Errorf("both sides see [%s]", here)
					}
					c.set(names[0], "k", "of one side")
					c.set(names[nodes-1], "k", "of the other")
					for _, name := range names {
						c.network.cut(0, c.addrs[name])
					}
					timing, _ := LAN.timing()
					c.eventually(2*timing.rejoin+2*time.Second, c.complete)
					c.eventually(3*time.Second, c.converged)
				})
			})
		}
	}
}

// All nodes crash and start again at once, without any addresses in their settings: they find each other by their state
// files.
func TestMassRestart(t *testing.T) {
	bubble(t, 6, func(t *testing.T, c *testCluster) {
		for i := range 5 {
			name := fmt.Sprintf("lb-%02d", i)
			c.start(name, c.withStateFile(name), c.seed()...)
		}
		c.awaitFormed()
		drain := OperatorOrder{Target: Target{Service: "orders"}, Aspect: Drain, On: true, By: "ops"}
		drain, err := c.nodes["lb-02"].Issue(drain)
		if err != nil {
			t.Fatal(err)
		}
		c.eventually(2*time.Second, func() error {
			acks, err := c.nodes["lb-02"].Acks(drain)
			if len(acks.Holders) != 5 {
				return fmt.Errorf("%s, %v", acks, err)
			}
			return nil
		})
		time.Sleep(2 * saveInterval) // changed peers are saved with a delay
		for _, name := range c.names() {
			c.crash(name)
		}
		for i := range 5 {
			name := fmt.Sprintf("lb-%02d", i)
			c.start(name, c.withStateFile(name))
		}
		timing, _ := LAN.timing()
		c.eventually(2*timing.rejoin, c.complete)
		c.eventually(3*time.Second, c.converged)
		for _, name := range c.names() {
			_ = c.nodes[name].Read(func(_ *Store, _ Members, orders *OperatorOrders) {
				if !orders.Order("orders", netip.AddrPort{}).Drained {
					t.Errorf("the drain is lost at %s", name)
				}
			})
		}
	})
}

// Nodes join, leave and crash a thousand times, and the memory and goroutines of the others do not grow.
func TestChurn(t *testing.T) {
	warm, cycles := random.Scaled(100), random.Scaled(1000)
	if raced {
		warm, cycles = 20, 20 // the memory of more is measured without the race detector
	}
	bubble(t, 8, func(t *testing.T, c *testCluster) {
		c.startNodes(3)
		c.eventually(5*time.Second, c.complete)
		measure := func() (uint64, int) {
			synctest.Wait()
			runtime.GC()
			var m runtime.MemStats
			runtime.ReadMemStats(&m)
			lowest := runtime.NumGoroutine() // each probe and exchange starts some for a short time
			for range 100 {
				time.Sleep(70 * time.Millisecond)
				lowest = min(lowest, runtime.NumGoroutine())
			}
			return m.HeapAlloc, lowest
		}
		cycle := func(i int) {
			name := fmt.Sprint("guest-", i%7)
			c.start(name, nil, c.seed()...)
			c.set(name, "k", strings.Repeat("v", 400))
			time.Sleep(300 * time.Millisecond)
			if i%3 == 0 {
				c.crash(name)
			} else {
				c.leave(name)
			}
			time.Sleep(200 * time.Millisecond)
		}
		for i := range warm {
			cycle(i)
		}
		time.Sleep(2 * time.Minute)
		heap, routines := measure()
		for i := range cycles {
			cycle(i)
		}
		time.Sleep(2 * time.Minute)
		after, now := measure()
		t.Logf("heap %d -> %d KiB, goroutines %d -> %d", heap>>10, after>>10, routines, now)
		if after > heap+heap/2+4<<20 {
			t.Errorf("the heap grew from %d to %d bytes", heap, after)
		}
		if now > routines+5 {
			t.Errorf("goroutines grew from %d to %d", routines, now)
		}
		c.eventually(5*time.Second, c.complete)
	})
}

func TestForeignNodesAreRefused(t *testing.T) {
	tests := []struct {
		name   string
		change func(*NodeOptions)
		count  func(Refused) uint64
	}{
		{"another key", func(o *NodeOptions) { o.Keys = [][]byte{[]byte("another secret, as long")} },
			func(r Refused) uint64 { return r.WrongKey }},
		{"another cluster", func(o *NodeOptions) { o.Name = "other" }, func(r Refused) uint64 { return r.WrongLabel }},
		{"no key", func(o *NodeOptions) {
			o.Keys, o.Bind = nil, netip.MustParseAddrPort("127.0.0.1:7946") // only loopback addresses are allowed without a key
		}, func(r Refused) uint64 { return r.WrongKey }},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			bubble(t, 9, func(t *testing.T, c *testCluster) {
				c.startNodes(2)
				c.eventually(5*time.Second, c.complete)
				c.start("foreign", tt.change, c.seed()...)
				time.Sleep(20 * time.Second)
				if got := c.alive("lb-00"); got != "lb-00 lb-01" {
					t.Errorf("members: %s", got)
				}
				if got := c.alive("foreign"); got != "foreign" {
					t.Errorf("members of the foreign node: %s", got)
				}
				s := c.stats("lb-00")
				if tt.count(s.Refused) == 0 {
					t.Errorf("nothing is counted: %+v", s.Refused)
				}
			})
		})
	}
}

// A second node with the same name is refused, and both sides report the conflict.
func TestNameTakenTwice(t *testing.T) {
	bubble(t, 10, func(t *testing.T, c *testCluster) {
		var alarms []Conflict
		c.start("lb-00", func(o *NodeOptions) {
			o.Watch = func(n Update) { alarms = append(alarms, n.Conflicts...) }
		})
		c.start("lb-01", nil, c.seed()...)
		c.eventually(5*time.Second, c.complete)
		first := c.nodes["lb-01"]
		delete(c.addrs, "lb-01")
		second := c.start("lb-01", nil, c.seed()...)
		defer first.Close()
		time.Sleep(30 * time.Second)
		synctest.Wait()
		if len(alarms) != 1 || alarms[0].Name != "lb-01" || alarms[0].Claimant != second.Addr() || alarms[0].Holder != first.Addr() {
			t.Errorf("alarms: %+v", alarms)
		}
		if s := c.stats("lb-00"); len(s.Conflicts) != 1 || s.Conflicts[0].Count < 2 {
			t.Errorf("conflicts: %+v", s.Conflicts)
		}
		if s := c.stats("lb-01"); len(s.Conflicts) == 0 {
			t.Error("the second does not notice")
		}
		if got := c.view("lb-00", "lb-01").Addr; got != first.Addr() {
			t.Errorf("lb-01 is at %s, want %s", got, first.Addr())
		}
	})
}

// The measured delay is that of the network, and members publish their status.
func TestDelayIsMeasured(t *testing.T) {
	bubble(t, 11, func(t *testing.T, c *testCluster) {
		c.network.delay = 10 * time.Millisecond
		c.startNodes(3)
		c.eventually(5*time.Second, c.complete)
		if err := c.nodes["lb-01"].SetConfig(0xabc, 7); err != nil {
			t.Fatal(err)
		}
		time.Sleep(30 * time.Second)
		v := c.view("lb-00", "lb-01")
		// Relayed heartbeats took longer, and are part of the measurement.
		if v.Delay < 5*time.Millisecond || v.Delay > time.Second || v.RTT < 20*time.Millisecond || v.RTT > 40*time.Millisecond {
			t.Errorf("delay %s, round trip %s; a way takes 10 to 20 ms, and gossip longer", v.Delay, v.RTT)
		}
		if !v.Configured || v.Config != 0xabc || v.Generation != 7 || v.Version != "v1" || v.Doubt != Sure || v.Confirmed.IsZero() {
			t.Errorf("%+v", v)
		}
		if self := c.view("lb-01", "lb-01"); !self.Self || self.Config != 0xabc || self.Addr != c.addrs["lb-01"] {
			t.Errorf("of itself: %+v", self)
		}
	})
}

// A node reports NotConverged until it has heard the others.
func TestSettle(t *testing.T) {
	settled := func(n *Node) bool {
		select {
		case <-n.Settled():
			return true
		default:
			return false
		}
	}
	bubble(t, 12, func(t *testing.T, c *testCluster) {
		alone := c.start("lb-00", nil)
		time.Sleep(2 * TickInterval)
		if !settled(alone) {
			t.Error("a node without other addresses waits")
		}
		c.network.cut(1, c.network.address())
		lost := c.start("lb-01", nil, "10.0.0.2") // no node has this address
		time.Sleep(4 * time.Second)
		if settled(lost) || c.view("lb-01", "lb-01").Doubt != NotConverged {
			t.Error("a node that reaches no other does not wait")
		}
		time.Sleep(3 * time.Second)
		if !settled(lost) {
			t.Error("a node that reaches no other waits for ever")
		}
		joined := c.start("lb-02", nil, c.seed()...)
		time.Sleep(2500 * time.Millisecond)
		if !settled(joined) {
			t.Error("a node that has joined has not settled")
		}
		if d := c.view("lb-00", "lb-02").Doubt; d != Sure && d != NotConverged {
			t.Errorf("lb-02 %s", d)
		}
	})
}

// A node that was running when the keys changed has the new ones after a restart, whatever its settings contain. A node
// that was down can rejoin only until the new key encrypts.
func TestKeysSurviveRestart(t *testing.T) {
	bubble(t, 13, func(t *testing.T, c *testCluster) {
		for _, name := range []string{"lb-00", "lb-01", "lb-02"} {
			c.start(name, c.withStateFile(name), c.seed()...)
		}
		c.eventually(5*time.Second, c.complete)
		acked := func(want ...string) {
			t.Helper()
			c.eventually(5*time.Second, func() error { return c.hasKeys(want...) })
		}
		before, _ := c.nodes["lb-00"].Keys()
		old := before.Fingerprints[0]
		c.crash("lb-02")
		c.eventually(5*time.Second, c.complete)
		fingerprint, err := c.nodes["lb-00"].InstallKey([]byte("the secret that comes after"))
		if err != nil {
			t.Fatal(err)
		}
		acked(old, fingerprint)
		c.start("lb-02", c.withStateFile("lb-02"), c.seed()...)
		c.eventually(5*time.Second, c.complete)
		acked(old, fingerprint)
		if err := c.nodes["lb-01"].UseKey(fingerprint); err != nil {
			t.Fatal(err)
		}
		acked(fingerprint, old)
		if err := c.nodes["lb-00"].RemoveKey(old); err != nil {
			t.Fatal(err)
		}
		acked(fingerprint)
		for _, name := range c.names() {
			c.crash(name)
		}
		for _, name := range []string{"lb-00", "lb-01", "lb-02"} {
			c.start(name, c.withStateFile(name), c.seed()...)
		}
		c.eventually(10*time.Second, c.complete)
		if s, err := c.nodes["lb-02"].Keys(); err != nil || len(s.Fingerprints) != 1 || s.Fingerprints[0] != fingerprint {
			t.Errorf("after the restart: %+v, %v", s, err)
		}
	})
}

// Two operators change the keys at once, in conflicting ways. One change wins, and no node is locked out.
func TestKeyChangesAtOnce(t *testing.T) {
	bubble(t, 16, func(t *testing.T, c *testCluster) {
		c.startNodes(3)
		c.eventually(5*time.Second, c.complete)
		fingerprint, err := c.nodes["lb-00"].InstallKey([]byte("the secret that comes after"))
		if err != nil {
			t.Fatal(err)
		}
		s, _ := c.nodes["lb-00"].Keys()
		c.eventually(5*time.Second, func() error { return c.hasKeys(s.Fingerprints...) })
		if err := c.nodes["lb-01"].UseKey(fingerprint); err != nil {
			t.Fatal(err)
		}
		if err := c.nodes["lb-00"].RemoveKey(fingerprint); err != nil {
			t.Fatal(err)
		}
		c.eventually(5*time.Second, func() error { return c.hasKeys(fingerprint, s.Fingerprints[0]) })
		time.Sleep(10 * time.Second)
		if err := c.complete(); err != nil {
			t.Error(err)
		}
	})
}

// A cluster without encryption has no keys to change. A change is refused until all members have the one before.
func TestKeyChangesAreOrdered(t *testing.T) {
	bubble(t, 14, func(t *testing.T, c *testCluster) {
		c.startNodes(2)
		c.eventually(5*time.Second, c.complete)
		n := c.nodes["lb-00"]
		s, _ := n.Keys()
		if err := n.UseKey(s.Fingerprints[0]); !errors.Is(err, ErrKeyRing) {
			t.Errorf("using a key that only the settings have: %v", err)
		}
		if _, err := n.InstallKey(secret[:MinSecret-1]); !errors.Is(err, ErrKeyRing) {
			t.Errorf("a short secret: %v", err)
		}
		c.network.cut(1, c.addrs["lb-01"])
		fingerprint, err := n.InstallKey([]byte("the secret that comes after"))
		if err != nil {
			t.Fatal(err)
		}
		if err := n.UseKey(fingerprint); !errors.Is(err, ErrKeyRing) || !strings.Contains(err.Error(), "lb-01") {
			t.Errorf("using a key that lb-01 does not have: %v", err)
		}
		if err := n.UseKey("nonsense"); !errors.Is(err, ErrKeyRing) {
			t.Errorf("using an unknown key: %v", err)
		}
		plain := c.start("plain", func(o *NodeOptions) { o.Keys, o.Bind = nil, netip.MustParseAddrPort("127.0.0.1:7946") })
		if _, err := plain.InstallKey(secret); !errors.Is(err, ErrPlain) {
			t.Errorf("installing a key in an unencrypted cluster: %v", err)
		}
	})
}

// A node that cannot write its state file accepts and relays orders. It acknowledges them once it can write.
func TestBrokenDisk(t *testing.T) {
	bubble(t, 15, func(t *testing.T, c *testCluster) {
		blocked := filepath.Join(c.dir, "state") // a file in place of the directory: root ignores permissions
		if err := os.WriteFile(blocked, nil, 0o600); err != nil {
			t.Fatal(err)
		}
		c.start("lb-00", func(o *NodeOptions) { o.StateFile = filepath.Join(blocked, "file") })
		c.start("lb-01", nil, c.seed()...)
		c.eventually(5*time.Second, c.complete)
		order := func(on bool, at string, holders ...string) {
			t.Helper()
			d, err := c.nodes[at].Issue(OperatorOrder{Target: Target{Service: "orders"}, Aspect: Drain, On: on})
			if err != nil {
				t.Fatalf("issued at %s: %v", at, err)
			}
			c.eventually(3*time.Second, func() error {
				for name, n := range c.nodes {
					var o BackendOverride
					_ = n.Read(func(_ *Store, _ Members, orders *OperatorOrders) { o = orders.Order("orders", netip.AddrPort{}) })
					acks, err := n.Acks(d)
					if o.Drained != on || !slices.Equal(acks.Holders, holders) || err != nil {
						return fmt.Errorf("%s: drained %t, %s: %v, %v", name, o.Drained, acks, acks.Holders, err)
					}
				}
				return nil
			})
		}
		order(true, "lb-00", "lb-01")
		order(false, "lb-01", "lb-01")
		for _, at := range []string{"lb-00", "lb-01"} {
			if v := c.view(at, "lb-00"); !v.Unsaved || v.Unusable || c.view(at, "lb-01").Unsaved {
				t.Errorf("at %s: %+v", at, v)
			}
		}
		if failed := c.stats("lb-00").SavesFailed; failed < 2 {
			t.Errorf("%d writes failed", failed)
		}
		if err := os.Remove(blocked); err != nil {
			t.Fatal(err)
		}
		order(true, "lb-00", "lb-00", "lb-01")
		c.eventually(3*time.Second, func() error {
			if c.view("lb-01", "lb-00").Unsaved {
				return errors.New("lb-00 still reports its state file")
			}
			return nil
		})
	})
}

// A node starts with any content in its state file, keeps a copy of it, and gets the orders from other nodes.
func TestUnusableStateFile(t *testing.T) {
	files := map[string]string{
		"empty": "", "cut off": savedGolden[:len(savedGolden)/2], "of a later format": strings.Replace(savedGolden, `"format": 1`, `"format": 2`, 1),
		"nonsense": "\x00\x00\x00",
	}
	for name, text := range files {
		t.Run(name, func(t *testing.T) {
			bubble(t, 16, func(t *testing.T, c *testCluster) {
				path := filepath.Join(c.dir, "lb-01.json")
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
				c.start("lb-00", nil)
				if _, err := c.nodes["lb-00"].Issue(OperatorOrder{Target: Target{Service: "orders"}, Aspect: Drain, On: true}); err != nil {
					t.Fatal(err)
				}
				c.start("lb-01", func(o *NodeOptions) { o.StateFile = path }, c.seed()...)
				c.eventually(5*time.Second, func() error {
					saved, err := readState(path)
					if v := c.view("lb-00", "lb-01"); err != nil || len(saved.Commands) != 1 || !v.Unusable || v.Unsaved {
						return fmt.Errorf("saved %+v, %w; seen as %+v", saved, err, v)
					}
					return nil
				})
				kept, err := filepath.Glob(path + ".unusable-*")
				if err != nil || len(kept) != 1 {
					t.Fatalf("kept: %v, %v", kept, err)
				}
				if got, err := os.ReadFile(kept[0]); err != nil || string(got) != text {
					t.Errorf("kept %q, %v", got, err)
				}
			})
		})
	}
}
