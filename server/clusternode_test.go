package server

import (
	"errors"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// testCluster is a cluster whose nodes run in the test's process.
type testCluster struct {
	t     *testing.T
	dir   string
	binds []string
	nodes []*running
}

// startCluster starts n nodes with one configuration. Each adds its own section cluster.
func startCluster(t *testing.T, n int, text string) *testCluster {
	t.Helper()
	c := &testCluster{t: t, dir: t.TempDir()}
	for range n {
		c.binds = append(c.binds, weirtest.FreeAddr(t))
	}
	for i := range n {
		c.nodes = append(c.nodes, launch(t, c.text(i, text)))
	}
	c.settle()
	return c
}

// text returns the configuration of a node.
func (c *testCluster) text(i int, text string) string {
	return text + fmt.Sprintf("cluster: { name: test, node: lb-%d, bind: %q, join: [%q, %q], stateFile: %q }\n",
		i, c.binds[i], c.binds[0], c.binds[len(c.binds)-1], filepath.Join(c.dir, fmt.Sprintf("lb-%d.json", i)))
}

// settle waits until all nodes are ready and see each other.
func (c *testCluster) settle() {
	c.t.Helper()
	for _, r := range c.nodes {
		select {
		case <-r.Ready():
		case <-r.done:
			c.t.Fatalf("Run: %v\n%s", r.err, r.log)
		}
		r.eventually(func() bool { return r.alive() == len(c.nodes) }, "all nodes are members")
	}
}

// alive returns how many members a node sees alive.
func (r *running) alive() int {
	n := 0
	for _, m := range r.State().Cluster.Members {
		if m.State == "alive" {
			n++
		}
	}
	return n
}

// eventually waits until a condition holds on every node.
func (c *testCluster) eventually(what string, cond func(*running) bool) {
	c.t.Helper()
	for _, r := range c.nodes {
		r.eventually(func() bool { return cond(r) }, what)
	}
}

// acknowledged waits until all nodes but those named have applied and saved the orders of a node. When the order returns, some may be missing: a node that
// stood still for a while counts as failed.
func (c *testCluster) acknowledged(r *running, but ...string) {
	c.t.Helper()
	var node *cluster.Node
	var orders []cluster.OperatorOrder
	r.loop.Do(c.t.Context(), func() { node, orders = r.node.Current().Node, r.topology.Overrides().All() })
	r.eventually(func() bool {
		return len(orders) > 0 && !slices.ContainsFunc(orders, func(o cluster.OperatorOrder) bool {
			acks, err := node.Acks(o)
			return err != nil || !slices.Equal(acks.Missing, but) || len(acks.Holders)+len(but) != len(c.nodes)
		})
	}, "all nodes have acknowledged the orders")
}

// stop stops a node gracefully and waits for it.
func (c *testCluster) stop(i int) {
	c.t.Helper()
	c.nodes[i].cancel()
	<-c.nodes[i].done
	if err := c.nodes[i].err; err != nil {
		c.t.Fatalf("Run: %v", err)
	}
}

// clusterConfig returns a configuration that checks its backends every 300 ms.
func clusterConfig(keys string, servers ...string) string {
	return strings.Replace(tcpConfig("127.0.0.1:0", servers...), "slowStart: 0s",
		"slowStart: 0s, "+keys+"healthCheck: { interval: 300ms, timeout: 1m, fall: 3, rise: 2 }", 1)
}

// A backend that fails is down on every node, and up on every node when it is back.
func TestClusterSharesHealth(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	c := startCluster(t, 3, clusterConfig("", a.Addr, b.Addr))
	health := func(addr, want string) func(*running) bool {
		return func(r *running) bool { return r.backend(addr).Health == want }
	}
	c.eventually("a is up", health(a.Addr, "up"))
	c.eventually("b is up", health(b.Addr, "up"))
	b.Refuse()
	c.eventually("b is down", health(b.Addr, "down"))
	for _, r := range c.nodes {
		for range 4 {
			if got := dial(t, r.addr("web")).say("x"); got != "a" {
				t.Errorf("answer %q while b is down", got)
			}
		}
		r.eventually(func() bool { // a node under load may be suspected for a while
			s := r.backend(b.Addr)
			return s.Reason != "" && s.Duty && len(s.Probers) == 3 && len(s.Votes) == 2
		}, "it is explained by what all say")
	}
	b.Accept()
	c.eventually("b is up again", health(b.Addr, "up"))
	for _, r := range c.nodes {
		if n := strings.Count(r.log.String(), `msg="backend is down"`); n != 1 {
			t.Errorf("%d lines say that a backend is down", n)
		}
	}
}

// Neither refused clients, nor the probes for them, nor the reports of other nodes take the place of fall.
func TestBriefRefusalMarksNoServerDown(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	slow := clusterConfig("holdFor: 1m, onUnhealthy: close, ", a.Addr)
	c := startCluster(t, 3, strings.Replace(slow, "interval: 300ms", "interval: 1h", 1))
	c.eventually("a is up", func(r *running) bool { return r.backend(a.Addr).Health == "up" })
	a.Refuse()
	for _, r := range c.nodes {
		waiting := dial(t, r.addr("web"))
		defer func() {
			if got := waiting.say("x"); got != "a" {
				t.Errorf("a waiting client got %q, want a", got)
			}
		}()
	}
	c.eventually("ten probes have failed", func(r *running) bool { return r.backend(a.Addr).CheckFailures >= 10 })
	a.Accept()
	for _, r := range c.nodes {
		if strings.Contains(r.log.String(), `msg="backend is down"`) {
			t.Errorf("a node has marked the server as down:\n%s", r.log.String())
		}
	}
}

// All nodes apply an order that one of them receives, and still do after a restart of all.
func TestClusterAppliesOrders(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	text := clusterConfig("", a.Addr, b.Addr)
	c := startCluster(t, 3, text)
	yes, no, five := true, false, 5
	done, err := c.nodes[1].operator.Override(t.Context(), admin.Order{Service: "app", Backend: b.Addr, Drain: &yes, By: "the test"})
	if err != nil || done.Backends != 1 {
		t.Fatalf("drain: %+v, %v", done, err)
	}
	if _, err := c.nodes[2].operator.Override(t.Context(), admin.Order{Service: "app", Protocol: "tcp", Backend: a.Addr, Weight: &five}); err != nil {
		t.Fatal(err)
	}
	obeyed := func(r *running) bool { return r.backend(b.Addr).Draining && r.backend(a.Addr).Weight == 5 }
	c.eventually("b is drained, a has its weight", obeyed)
	c.acknowledged(c.nodes[2])
	drain := func(o admin.StandingOrder) bool {
		return o.Drained && o.Backend == b.Addr && o.By == "the test" && o.Node == "lb-1"
	}
	if got := c.nodes[0].operator.Overrides(); len(got) != 2 || !slices.ContainsFunc(got, drain) {
		t.Errorf("orders: %+v", got)
	}
	for i := range c.nodes {
		c.stop(i)
	}
	for i := range c.nodes {
		c.nodes[i] = launch(t, c.text(i, text))
	}
	c.settle()
	for _, r := range c.nodes {
		if !obeyed(r) {
			t.Error("a restart of all forgets orders")
		}
		for range 4 {
			if got := dial(t, r.addr("web")).say("x"); got != "a" {
				t.Errorf("answer %q while b is drained", got)
			}
		}
	}
	if _, err := c.nodes[0].operator.Override(t.Context(), admin.Order{Service: "app", Backend: b.Addr, Drain: &no}); err != nil {
		t.Fatal(err)
	}
	c.eventually("b is back", func(r *running) bool { return !r.backend(b.Addr).Draining })
	c.acknowledged(c.nodes[0])
	if _, err := c.nodes[0].operator.Override(t.Context(), admin.Order{Service: "app", Backend: a.Addr, ResetWeight: true}); err != nil {
		t.Fatal(err)
	}
	c.eventually("a has its own weight", func(r *running) bool { return r.backend(a.Addr).Weight == 1 })
}

// The drain would otherwise apply to a later service with the same name.
func TestDrainOfRemovedServiceCanEnd(t *testing.T) {
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	for _, backend := range []string{"", a.Addr} {
		r := start(t, checkedConfig("", a.Addr))
		override := func(drain bool) error {
			_, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Backend: backend, Drain: &drain})
			return err
		}
		if err := override(true); err != nil {
			t.Fatal(err)
		}
		r.mustReload(strings.NewReplacer("app", "other", `"127.0.0.1:0"`, `"127.0.0.2:0"`).Replace(checkedConfig("", b.Addr)))
		if err := override(true); !errors.Is(err, admin.ErrNoSuch) {
			t.Errorf("server %q: a new drain of the removed service returns %v", backend, err)
		}
		if err := override(false); err != nil {
			t.Errorf("server %q: %v", backend, err)
		}
		if err := override(false); !errors.Is(err, admin.ErrNoSuch) {
			t.Errorf("server %q: the drain has not ended: %v", backend, err)
		}
	}
}

// Without a cluster, orders work as well, and invalid ones are rejected.
func TestOrdersWithoutCluster(t *testing.T) {
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	r := start(t, checkedConfig("", a.Addr, b.Addr))
	yes, heavy := true, 1<<30
	wrong := []struct {
		name string
		o    admin.Order
		want string
	}{
		{"no such service", admin.Order{Service: "none", Drain: &yes}, "no service with servers is named none"},
		{"another protocol", admin.Order{Service: "app", Protocol: "udp", Drain: &yes}, "no udp service"},
		{"no such backend", admin.Order{Service: "app", Backend: "10.0.0.1:1", Drain: &yes}, "it has " + a.Addr},
		{"too heavy", admin.Order{Service: "app", Weight: &heavy}, "weight 1073741824"},
	}
	for _, tt := range wrong {
		if _, err := r.operator.Override(t.Context(), tt.o); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
	done, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Drain: &yes})
	if err != nil || done.Backends != 2 || len(done.Acked) != 1 {
		t.Fatalf("%+v, %v", done, err)
	}
	if !r.backend(a.Addr).Draining || !r.backend(b.Addr).Draining {
		t.Error("the service is not drained")
	}
	// Also applies to backends that a reload adds.
	d := weirtest.Serve(t, weirtest.WhoWhenAsked("d"))
	r.mustReload(checkedConfig("", a.Addr, d.Addr))
	if !r.backend(a.Addr).Draining || !r.backend(d.Addr).Draining {
		t.Error("a reload forgets an order")
	}
	if conn, err := net.Dial("tcp", r.addr("web")); err == nil { // it may be closed before Dial returns
		newLineClient(t, conn).waitClosed()
	}
	no := false
	if _, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Drain: &no}); err != nil {
		t.Fatal(err)
	}
	dial(t, r.addr("web")).say("x")
	if _, err := r.node.Keys(t.Context()); err == nil || !strings.Contains(err.Error(), "not in a cluster") {
		t.Errorf("keys: %v", err)
	}
}

// The admin API shows whether configurations and hash tables differ between the nodes.
func TestClusterShowsDrift(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	text := clusterConfig("strategy: maglev, ", a.Addr, b.Addr)
	c := startCluster(t, 2, text)
	same := func(r *running) bool {
		s := r.State().Cluster
		return s.Members[0].SameConfig && s.Members[1].SameConfig && len(s.Tables) == 1 && len(s.Tables[0].Groups) == 1 &&
			len(s.Tables[0].Groups[0].Members) == 2 && s.Tables[0].Groups[0].Sum != ""
	}
	c.eventually("all is the same", same)
	c.nodes[0].mustReload(c.text(0, strings.Replace(text, b.Addr+`"`, b.Addr+`", weight: 3`, 1)))
	c.eventually("it differs", func(r *running) bool {
		s := r.State().Cluster
		return !(s.Members[0].SameConfig && s.Members[1].SameConfig) && len(s.Tables[0].Groups) == 2
	})
	c.nodes[1].mustReload(c.text(1, strings.Replace(text, b.Addr+`"`, b.Addr+`", weight: 3`, 1)))
	c.eventually("all is the same again", same)
}

func TestClusterShowsWrittenDefault(t *testing.T) {
	t.Parallel()
	const text = `listen: { app: { address: "127.0.0.1:0", servers: [ "127.0.0.1:1" ]%s } }` + "\n"
	c := startCluster(t, 2, fmt.Sprintf(text, ""))
	same := func(r *running) bool {
		m := r.State().Cluster.Members
		return m[0].SameConfig && m[1].SameConfig
	}
	c.eventually("all is the same", same)
	c.nodes[0].mustReload(c.text(0, fmt.Sprintf(text, ", holdFor: 0s")))
	c.eventually("it differs, but not for earlier releases", func(r *running) bool {
		m := r.State().Cluster.Members
		return !same(r) && m[0].ConfigHash == m[1].ConfigHash
	})
	c.nodes[1].mustReload(c.text(1, fmt.Sprintf(text, ", holdFor: 0s")))
	c.eventually("all is the same again", same)
}

// The last node decides alone.
func TestLastNodeDecidesAlone(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	c := &testCluster{t: t, dir: t.TempDir(), binds: []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t)}}
	for i := range c.binds {
		// With the profile lan, a node that stands still for a second has failed before it can leave.
		text := strings.Replace(c.text(i, clusterConfig("", a.Addr, b.Addr)), "cluster: {", "cluster: { profile: wan,", 1)
		c.nodes = append(c.nodes, launch(t, text))
	}
	c.settle()
	c.stop(0)
	last := c.nodes[1]
	last.eventually(func() bool { return last.alive() == 1 }, "the other has left")
	b.Refuse()
	last.eventually(func() bool { return last.backend(b.Addr).Health == "down" }, "b is down")
	if s := last.State().Cluster.Members[0]; s.Name != "lb-0" || s.State != "left" {
		t.Errorf("the other is %+v", s)
	}
}

// Nodes that cannot write or read their state file serve traffic and handle orders, and all nodes show the problem.
func TestClusterWithoutDisk(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	c := &testCluster{t: t, dir: t.TempDir(), binds: []string{weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)}}
	for _, name := range []string{"file", "lb-1.json"} {
		if err := os.WriteFile(filepath.Join(c.dir, name), []byte("half a fi"), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	for i := range c.binds {
		c.nodes = append(c.nodes, launch(t, strings.Replace(c.text(i, clusterConfig("", a.Addr, b.Addr)), "/lb-0.json", "/file/lb-0.json", 1)))
	}
	c.settle()
	var orders sync.WaitGroup // each order waits ackWait for lb-0, so they overlap
	defer orders.Wait()
	for i, r := range c.nodes {
		on := i%2 == 0
		orders.Go(func() {
			if _, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Backend: b.Addr, Drain: &on}); err != nil {
				t.Errorf("an order at lb-%d: %v", i, err)
			}
		})
		c.eventually(fmt.Sprintf("drained: %t", on), func(r *running) bool { return r.backend(b.Addr).Draining == on })
		c.acknowledged(r, "lb-0")
	}
	c.eventually("what is the matter is known", func(r *running) bool {
		m := r.State().Cluster.Members
		return m[0].StateUnwritable && !m[0].StateUnusable && m[1].StateUnusable && !m[1].StateUnwritable && !m[2].StateUnusable
	})
	if got := dial(t, c.nodes[0].addr("web")).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
}

func TestClusterStartFails(t *testing.T) {
	t.Parallel() // weir waits for the address
	for name, tt := range map[string]struct{ keys, want string }{
		"bind address of another host": {`bind: "192.0.2.1:7946", keyFile: KEY`, "192.0.2.1:7946"},
	} {
		t.Run(name, func(t *testing.T) {
			key := filepath.Join(t.TempDir(), "key")
			if err := os.WriteFile(key, []byte("AAECAwQFBgcICQoLDA0ODw==\n"), 0o600); err != nil {
				t.Fatal(err)
			}
			keys := strings.ReplaceAll(tt.keys, "KEY", key) + ", stateFile: " + filepath.Join(t.TempDir(), "state.json")
			r := launch(t, tcpConfig("127.0.0.1:0", "127.0.0.1:1")+"cluster: { name: x, node: y, "+keys+" }\n")
			select {
			case <-r.done:
				if r.err == nil || !strings.Contains(r.err.Error(), tt.want) {
					t.Errorf("Run: %v", r.err)
				}
			case <-time.After(time.Minute):
				t.Error("it runs")
			}
		})
	}
}
