//go:build system && !race

package clustertest

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"os"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// wideAddresses returns virtual IPs of both IP versions, in the subnets of joinWideSubnets.
func wideAddresses(n int) (all []netip.Addr) {
	next := []netip.Addr{netip.MustParseAddr("198.18.1.1"), netip.MustParseAddr("2001:db8:18::1:1")}
	for i := range n {
		all = append(all, next[i%2])
		next[i%2] = next[i%2].Next()
	}
	return all
}

// joinWideSubnets gives a host the addresses with a number in the subnets of wideAddresses.
func joinWideSubnets(t *testing.T, h *weirtest.Host, device string, number int) {
	t.Helper()
	const script = "address add 198.18.0.%[1]d/16 dev %[2]s\naddress add 2001:db8:18::%[1]d/64 dev %[2]s nodad\n"
	cmd := h.Command("ip", "-batch", "-")
	cmd.Stdin = strings.NewReader(fmt.Sprintf(script, number, device))
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// wideCluster is a cluster with many virtual IPs.
type wideCluster struct {
	addressCluster
	network   *weirtest.Network
	server    string
	addrs     []netip.Addr
	processes []*weirtest.UpgradableWeir
}

func newWideCluster(t *testing.T, addrs int) *wideCluster {
	c := &wideCluster{network: weirtest.NewNetwork(t), addrs: wideAddresses(addrs)}
	c.t, c.client = t, c.network.Host()
	c.server = c.client.Serve(backendPort, weirtest.WhoWhenAsked("b1")).Addr
	joinWideSubnets(t, c.client, "eth0", 100)
	return c
}

// config has a long graceTimeOut, because a stopping node spreads the closing of its connections over that time.
func (c *wideCluster) config(b *balancer) string {
	var addresses strings.Builder
	for _, ip := range c.addrs {
		fmt.Fprintf(&addresses, "    - address: %q\n", ip)
	}
	join, dir := "", c.t.TempDir()
	if b != c.nodes[0] {
		join = strconv.Quote(c.nodes[0].gossipAddr())
	}
	return fmt.Sprintf(`
engine: { loops: 1 }
entryPoints: { front: { address: ":%d", transport: { lifeCycle: { graceTimeOut: 12h } } } }
tcp:
  routers: { front: { rule: "HostSNI(%s)", service: who } }
  services: { who: { loadBalancer: { servers: [ { address: %q } ] } } }
cluster:
  name: tier
  node: %s
  bind: %q
  join: [ %s ]
  keyFile: %q
  stateFile: %q
  addresses:
%s`, frontPort, "`*`", c.server, b.name, b.gossipAddr(), join, keyFile(c.t, dir, rightKey), dir+"/state", &addresses)
}

// grow adds a node, and waits until it is ready and knows all owners.
func (c *wideCluster) grow() {
	b := &balancer{t: c.t, name: fmt.Sprintf("lb-%d", len(c.nodes)+1), host: c.network.Host()}
	c.nodes = append(c.nodes, b)
	joinWideSubnets(c.t, b.host, "eth0", len(c.nodes))
	u := b.host.WeirToUpgrade(c.config(b))
	b.WeirProcess = u.WeirProcess
	c.processes = append(c.processes, u)
	weirtest.Eventually(c.t, soon, func() bool {
		status, _ := b.Get("/readyz")
		return status == 200
	}, "the new node is ready")
	c.awaitOwners(c.nodes...)
}

// awaitOwners waits until some nodes agree that they have all addresses, and returns how many each has.
func (c *wideCluster) awaitOwners(nodes ...*balancer) (counts map[string]int) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		for i, asked := range nodes {
			var view struct{ VirtualAddresses []struct{ Node string } }
			asked.JSON("/api/v1/cluster", &view)
			seen, total := make(map[string]int), 0
			for _, a := range view.VirtualAddresses {
				seen[a.Node]++
			}
			for _, b := range nodes {
				total += seen[b.name]
			}
			if total != len(c.addrs) || (i > 0 && !maps.Equal(seen, counts)) {
				time.Sleep(100 * time.Millisecond) // the responses are large
				return fmt.Sprintf("%s sees the owners %v", asked.name, seen)
			}
			counts = seen
		}
		return ""
	})
	return counts
}

// openAll connects to each address in turn, and waits for those that do not respond yet.
func (c *wideCluster) openAll() (all []net.Conn) {
	c.t.Helper()
	for _, ip := range c.addrs {
		weirtest.Await(c.t, soon, func() string {
			conn, err := c.open(ip.String(), 3*time.Second)
			if err != nil {
				return err.Error()
			}
			c.t.Cleanup(func() { _ = conn.Close() })
			all = append(all, conn)
			return ""
		})
	}
	return all
}

// awaitReachable waits until a host refuses a connection at each address. That adds less to a measurement than openAll.
func (c *wideCluster) awaitReachable() {
	c.t.Helper()
	waiting, deadline := c.addrs, time.Now().Add(soon)
	c.client.Do(func() {
		for len(waiting) > 0 && time.Now().Before(deadline) {
			closedPort := netip.AddrPortFrom(waiting[0], 1).String()
			if _, err := net.DialTimeout("tcp", closedPort, 20*time.Millisecond); errors.Is(err, syscall.ECONNREFUSED) {
				waiting = waiting[1:]
			}
		}
	})
	if len(waiting) > 0 {
		c.t.Fatalf("%v does not respond", waiting[0])
	}
}

// logIdleCost logs what each node uses at rest.
func (c *wideCluster) logIdleCost() {
	const seconds = 10
	time.Sleep(15 * time.Second) // for the first announcements
	for i, u := range c.processes {
		pid := u.Serving()
		field := func(file, after string, index int) int {
			text, err := os.ReadFile(fmt.Sprintf("/proc/%d/%s", pid, file))
			if err != nil {
				c.t.Fatal(err)
			}
			_, rest, _ := strings.Cut(string(text), after)
			n, _ := strconv.Atoi(strings.Fields(rest)[index])
			return n
		}
		used := func() (ticks, bytes int) {
			return field("stat", ")", 11) + field("stat", ")", 12), field("net/dev", "eth0:", 8)
		}
		ticks, bytes := used()
		time.Sleep(seconds * time.Second)
		laterTicks, laterBytes := used()
		c.t.Logf("%s at rest: %.1f%% of a CPU, sends %d bytes/s", c.nodes[i].name, float64(laterTicks-ticks)/seconds,
			(laterBytes-bytes)/seconds)
	}
}

// TestManyAddressesKeepConnections has a connection to each address while nodes join, upgrade and stop.
func TestManyAddressesKeepConnections(t *testing.T) {
	addrs := 70 // three turns of moves; hundreds need a machine that keeps up
	if exactTimes {
		addrs = 500
	}
	c, machine := newWideCluster(t, addrs), newHistory()
	defer machine.watchStalls()()
	c.grow()
	open := c.openAll()
	check := func(after string) {
		t.Helper()
		for _, conn := range open {
			// After a stall, the nodes rightly take each other for dead.
			if err := request(conn, soon); err != nil && !exactTimes && machine.stalledSince(machine.created) {
				open = nil
				return
			} else if err != nil {
				t.Fatalf("after %s: %v", after, err)
			}
		}
	}
	upgrade := func(u *weirtest.UpgradableWeir) {
		before := u.Serving()
		u.Signal(syscall.SIGUSR2)
		u.AwaitServing(before)
	}
	c.grow()
	c.grow()
	check("two nodes have joined")
	upgrade(c.processes[0])
	c.processes[0].ExitCode(soon) // the old process exits when it has moved its connections
	c.awaitOwners(c.nodes...)
	check("an upgrade of the owner")

	began := time.Now()
	if err := syscall.Kill(c.processes[0].Serving(), syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	counts := c.awaitOwners(c.nodes[1:]...)
	t.Logf("stop: %v after %v", counts, time.Since(began).Round(time.Millisecond))
	check("the owner's stop")
	upgrade(c.processes[1])
	c.awaitOwners(c.nodes[1:]...)
	check("an upgrade of a successor")
	t.Logf("%d connections were kept", len(open))
	c.openAll()
}

// TestManyAddressesFailOver cuts the power of a node that has all addresses. WEIR_ADDRESSES changes their number, and
// adds a measurement at rest.
func TestManyAddressesFailOver(t *testing.T) {
	c := newWideCluster(t, numberIn(t, "WEIR_ADDRESSES", 500))
	for range 3 {
		c.grow()
	}
	for _, b := range c.nodes { // a new host cannot send NDP queries until it has its link-local address
		weirtest.Eventually(t, soon, func() bool {
			tentative, err := b.host.Command("ip", "-6", "address", "show", "tentative").Output()
			return err == nil && len(tentative) == 0
		}, "duplicate address detection is complete")
	}
	if os.Getenv("WEIR_ADDRESSES") != "" {
		c.logIdleCost()
	}
	c.openAll()
	before := c.awaitOwners(c.nodes...)
	began := time.Now()
	c.network.SetPort(c.nodes[0].host.Port, false)
	c.nodes[0].Kill()
	c.awaitReachable()
	took := time.Since(began).Round(time.Millisecond)
	c.openAll()
	t.Logf("from %v to %v: all respond after %v", before, c.awaitOwners(c.nodes[1:]...), took)
	if exactTimes && took > 1500*time.Millisecond {
		t.Errorf("the failover took %v, want at most 1.5 s", took)
	}
}
