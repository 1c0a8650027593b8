//go:build system

package clustertest

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The virtual addresses of the test: no host has them of its own.
const (
	virtual4 = "10.99.0.200"
	virtual6 = "2001:db8:99::200"
	// gateway moves with virtual4.
	gateway = "10.99.0.201"
	// alone moves without another address.
	alone = "10.99.0.202"
)

// addressCluster is a cluster with virtual addresses, on which its nodes listen.
type addressCluster struct {
	t      *testing.T
	client *weirtest.Host
	nodes  []*balancer
}

func newAddressCluster(t *testing.T, nodes int) *addressCluster {
	t.Helper()
	network := weirtest.NewNetwork(t)
	c := &addressCluster{t: t, client: network.Host()}
	backend := c.client.Serve(backendPort, weirtest.WhoWhenAsked("b1"))
	for i := range nodes {
		c.nodes = append(c.nodes, &balancer{t: t, name: fmt.Sprintf("lb-%d", i+1), host: network.Host()})
	}
	for i, h := range append(hosts(c.nodes), c.client) {
		// Without nodad, the kernel looks for duplicates for a second.
		if out, err := h.Command("ip", "address", "add", fmt.Sprintf("2001:db8:99::%d/64", i+1), "dev", "eth0", "nodad").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	dir := t.TempDir()
	for _, b := range c.nodes {
		b.WeirProcess = b.host.PrepareWeir(0, fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
engine: { loops: 1 }
entryPoints:
  front4: { address: "%s:%d" }
  front6: { address: "[%s]:%d" }
  alone: { address: "%s:%d" }
tcp:
  routers: { front: { entryPoints: [front4, front6, alone], rule: "HostSNI(%s)", service: who } }
  services: { who: { loadBalancer: { servers: [ { address: %q } ] } } }
cluster:
  name: tier
  node: %s
  bind: %q
  join: [ %q, %q ]
  keyFile: %q
  stateFile: %q
  addresses: [ { address: %q, with: %s }, { address: %q }, { address: %q } ]
`, virtual4, frontPort, virtual6, frontPort, alone, frontPort, "`*`", backend.Addr, b.name, b.gossipAddr(), c.nodes[0].gossipAddr(), c.nodes[1].gossipAddr(),
			keyFile(t, dir, rightKey), dir+"/"+b.name+".state", virtual4, gateway, virtual6, alone))
	}
	startAll(c.nodes...)
	c.owner(virtual4, c.nodes...)
	c.owner(virtual6, c.nodes...)
	c.owner(alone, c.nodes...)
	return c
}

// owner waits until the nodes agree which one of them has an address, and returns it.
func (c *addressCluster) owner(address string, nodes ...*balancer) *balancer {
	c.t.Helper()
	var found *balancer
	weirtest.Await(c.t, soon, func() string {
		found = nil
		for _, asked := range nodes {
			var members []struct {
				Name      string
				Addresses []struct{ Address string }
			}
			asked.JSON("/api/v1/members", &members)
			var names []string
			for _, m := range members {
				for _, a := range m.Addresses {
					if a.Address == address {
						names = append(names, m.Name)
					}
				}
			}
			for _, b := range nodes {
				if strings.Join(names, " ") == b.name && (found == nil || found == b) {
					found = b
					names = nil
				}
			}
			if found == nil || len(names) > 0 {
				return fmt.Sprintf("%s says that %v have %s", asked.name, names, address)
			}
		}
		return ""
	})
	return found
}

// answers waits until a host answers for an address, on which nothing listens.
func (c *addressCluster) answers(address string) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		ctx, cancel := context.WithTimeout(c.t.Context(), time.Second)
		defer cancel()
		if _, err := c.client.Dial(ctx, "tcp", address+":1"); !errors.Is(err, syscall.ECONNREFUSED) {
			return fmt.Sprintf("%s: %v, want a refused connection", address, err)
		}
		return ""
	})
}

// without returns all nodes but one.
func (c *addressCluster) without(b *balancer) (others []*balancer) {
	for _, o := range c.nodes {
		if o != b {
			others = append(others, o)
		}
	}
	return others
}

// ask makes a request through an address.
func (c *addressCluster) ask(address string, timeout time.Duration) error {
	conn, err := c.open(address, timeout)
	if err == nil {
		conn.Close()
	}
	return err
}

// open connects to an address and makes a request.
func (c *addressCluster) open(address string, timeout time.Duration) (net.Conn, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), timeout)
	defer cancel()
	if strings.Contains(address, ":") {
		address = "[" + address + "]"
	}
	conn, err := c.client.Dial(ctx, "tcp", fmt.Sprintf("%s:%d", address, frontPort))
	if err != nil {
		return nil, err
	}
	if err := request(conn, timeout); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// request makes a request on an open connection.
func request(conn net.Conn, timeout time.Duration) error {
	if err := conn.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := io.WriteString(conn, "who\n"); err != nil {
		return err
	}
	_, err := conn.Read(make([]byte, 16))
	return err
}

// connect connects to an address.
func (c *addressCluster) connect(address string) error {
	ctx, cancel := context.WithTimeout(context.Background(), soon)
	defer cancel()
	conn, err := c.client.Dial(ctx, "tcp", fmt.Sprintf("%s:%d", address, frontPort))
	if err == nil {
		conn.Close()
	}
	return err
}

// during calls try again and again while f runs, and returns its errors.
func (c *addressCluster) during(try func() error, f func()) (failed []error, tried int) {
	stop := make(chan struct{})
	var client sync.WaitGroup
	client.Go(func() {
		for {
			select {
			case <-stop:
				return
			case <-time.After(2 * time.Millisecond):
			}
			tried++
			if err := try(); err != nil {
				failed = append(failed, err)
			}
		}
	})
	f()
	close(stop)
	client.Wait()
	return failed, tried
}

// moveThereAndBack moves an address twice. Requests must succeed all the time, and connections from before go on.
func (c *addressCluster) moveThereAndBack(address string) {
	c.t.Helper()
	first := c.owner(address, c.nodes...)
	second := c.without(first)[0]
	var open []net.Conn
	for _, to := range []*balancer{second, first} {
		conn, err := c.open(address, soon)
		if err != nil {
			c.t.Fatal(err)
		}
		defer conn.Close()
		open = append(open, conn)
		failed, tried := c.during(func() error { return c.ask(address, soon) }, func() {
			weirtest.Await(c.t, soon, func() string { // a node that has just started is not ready for it
				status, answer := c.nodes[0].Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, address, to.name))
				if status != http.StatusOK {
					return string(answer)
				}
				return ""
			})
			if now := c.owner(address, c.nodes...); now != to {
				c.t.Errorf("%s has %s after its move to %s", now.name, address, to.name)
			}
		})
		if len(failed) > 0 {
			c.t.Errorf("%s to %s: %d of %d requests failed, the first: %v", address, to.name, len(failed), tried, failed[0])
		}
		for i, conn := range open {
			if err := request(conn, soon); err != nil {
				c.t.Errorf("%s to %s: open connection %d: %v", address, to.name, i+1, err)
			}
		}
	}
}

// TestVirtualAddresses takes the owner of the addresses away in several ways. Clients must reach another node soon.
func TestVirtualAddresses(t *testing.T) {
	t.Parallel()
	c := newAddressCluster(t, 3)
	for _, address := range []string{virtual4, virtual6} {
		if err := c.ask(address, soon); err != nil {
			t.Fatalf("%s: %v", address, err)
		}
	}

	old := c.owner(virtual4, c.nodes...)
	session, err := c.open(virtual4, soon)
	if err != nil {
		t.Fatal(err)
	}
	failed, tried := c.during(func() error { return c.connect(virtual4) }, func() {
		old.Signal(syscall.SIGTERM)
		c.owner(virtual4, c.without(old)...)
		if err := request(session, soon); err != nil {
			t.Errorf("a session of the stopping node: %v", err)
		}
		_ = session.Close()
		old.ExitCode(soon)
	})
	if len(failed) > 0 {
		t.Errorf("planned stop: %d of %d connections failed, the first: %v", len(failed), tried, failed[0])
	}
	old.Start()

	c.moveThereAndBack(virtual4)
	c.moveThereAndBack(virtual6)

	for _, fault := range []struct {
		name, address string
		fail, mend    func(*balancer)
	}{
		{"killed", virtual4, func(b *balancer) { b.Kill() }, func(b *balancer) { b.Start() }},
		{"paused", virtual6, func(b *balancer) { b.Pause() }, func(b *balancer) { b.Resume() }},
		{"cable pulled", virtual4, func(b *balancer) { b.host.SetLink(false) }, func(b *balancer) { b.host.SetLink(true) }},
	} {
		address := fault.address
		old := c.owner(address, c.nodes...)
		fault.fail(old)
		began := time.Now()
		weirtest.Await(t, soon, func() string {
			if err := c.ask(address, time.Second); err != nil {
				return fmt.Sprintf("%s is %s: %s does not answer: %v", old.name, fault.name, address, err)
			}
			return ""
		})
		t.Logf("%s: %s answers again after %v", fault.name, address, time.Since(began).Round(time.Millisecond))
		now := c.owner(address, c.without(old)...)
		if address == virtual4 {
			if with := c.owner(gateway, c.without(old)...); with != now {
				t.Errorf("%s: %s has the gateway address, and %s that of the service", fault.name, with.name, now.name)
			}
			c.answers(gateway)
		}
		fault.mend(old)
		if fault.name != "killed" { // the address returns if the fault was brief
			weirtest.Poll(6*time.Second, func() bool { return c.owner(address, c.nodes...) == old })
		} else if again := c.owner(address, c.nodes...); again != now {
			t.Errorf("%s: %s went from %s back to %s", fault.name, address, now.name, again.name)
		}
	}
	for _, b := range c.nodes {
		b.Signal(syscall.SIGTERM)
	}
}

// holders returns the nodes that have an address on their interface.
func (c *addressCluster) holders(address string) (names []string) {
	for _, b := range c.nodes {
		out, err := b.host.Command("ip", "-o", "address", "show", "dev", "eth0").CombinedOutput()
		if err != nil {
			c.t.Fatalf("%v: %s", err, out)
		}
		if strings.Contains(string(out), " "+address+"/") {
			names = append(names, b.name)
		}
	}
	return names
}

// awaitHolders waits until a number of nodes have each address of a newAddressPair.
func (c *addressCluster) awaitHolders(n int) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		if v4, v6 := c.holders(alone), c.holders(virtual6); len(v4) != n || len(v6) != n {
			return fmt.Sprintf("%v and %v have the addresses, want %d nodes each", v4, v6, n)
		}
		return ""
	})
}

// newAddressPair starts two nodes that can be upgraded. The first one has the addresses alone and virtual6.
func newAddressPair(t *testing.T) (*addressCluster, *weirtest.Network, []*weirtest.UpgradableWeir) {
	t.Helper()
	network, dir := weirtest.NewNetwork(t), t.TempDir()
	c := &addressCluster{t: t, client: network.Host()}
	backend := c.client.Serve(backendPort, weirtest.WhoWhenAsked("b1"))
	if out, err := c.client.Command("ip", "address", "add", "2001:db8:99::3/64", "dev", "eth0", "nodad").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	var processes []*weirtest.UpgradableWeir
	for i := range 2 {
		b, join := &balancer{t: t, name: fmt.Sprintf("lb-%d", i+1), host: network.Host()}, ""
		if i > 0 {
			join = fmt.Sprintf("%q", c.nodes[0].gossipAddr())
		}
		if out, err := b.host.Command("ip", "address", "add", fmt.Sprintf("2001:db8:99::%d/64", i+1), "dev", "eth0", "nodad").CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
		u := b.host.WeirToUpgrade(fmt.Sprintf(`
engine: { loops: 1 }
entryPoints: { front: { address: ":%d" } }
tcp:
  routers: { front: { rule: "HostSNI(%s)", service: who } }
  services: { who: { loadBalancer: { servers: [ { address: %q } ], healthCheck: { interval: 300ms, timeout: %v, fall: 1 } } } }
cluster:
  name: tier
  node: %s
  bind: %q
  join: [ %s ]
  keyFile: %q
  stateFile: %q
  addresses: [ { address: %q, prefer: [lb-1] }, { address: %q, prefer: [lb-1] } ]
`, frontPort, "`*`", backend.Addr, timeLimit(time.Second, 5*time.Second),
			b.name, b.gossipAddr(), join, keyFile(t, dir, rightKey), dir+"/"+b.name+".state", alone, virtual6))
		b.WeirProcess = u.WeirProcess
		c.nodes, processes = append(c.nodes, b), append(processes, u)
	}
	c.owner(alone, c.nodes...)
	c.owner(virtual6, c.nodes...)
	return c, network, processes
}

// TestUpgradeAfterMove upgrades both nodes while the former owner still serves a connection.
func TestUpgradeAfterMove(t *testing.T) {
	t.Parallel()
	c, _, processes := newAddressPair(t)
	next := c.without(c.owner(alone, c.nodes...))[0]
	conn, err := c.open(alone, soon)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	weirtest.Eventually(t, soon, func() bool {
		status, _ := next.Post("/api/v1/move", fmt.Sprintf(`{"address": %q, "node": %q}`, alone, next.name))
		return status == http.StatusOK
	}, "the address has moved")
	for i, u := range processes {
		before := u.Serving()
		u.Signal(syscall.SIGUSR2)
		u.AwaitServing(before)
		if now := c.owner(alone, c.nodes...); now != next {
			t.Errorf("%s has the address after the upgrade of %s", now.name, c.nodes[i].name)
		}
		if err := request(conn, soon); err != nil {
			t.Fatalf("after the upgrade of %s: %v", c.nodes[i].name, err)
		}
	}
}

// TestAddressFaults takes the servers from the owner. Then it splits and heals the network while the cluster's port is closed.
func TestAddressFaults(t *testing.T) {
	t.Parallel()
	c, network, _ := newAddressPair(t)
	old := c.owner(alone, c.nodes...)
	end := old.host.Lose(weirtest.Fault{Port: backendPort})
	weirtest.Eventually(t, soon, func() bool { return c.owner(alone, c.nodes...) != old }, "the node without servers has given the address away")
	end()

	network.Among(weirtest.Fault{Port: gossipPort}, hosts(c.nodes)...)
	network.Filter(fmt.Sprintf("iifname { %[1]q, %[2]q } oifname { %[1]q, %[2]q } drop", c.nodes[0].host.Port, c.nodes[1].host.Port))
	c.awaitHolders(2)
	network.Filter("")
	c.awaitHolders(1)
}
