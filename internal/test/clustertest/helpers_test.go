//go:build system

package clustertest

import (
	"bufio"
	"cmp"
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	// soon is the time limit for things that should happen at once. It is long because the machine may be busy.
	soon = time.Minute

	gossipPort   = 7946
	frontPort    = 5000 // for clients
	backendPort  = 6000 // of the first backend; the others have the next ones
	backendCount = 4

	// rejoinTime is enough for a node to join: twice the interval at which a node tries to reach lost ones.
	rejoinTime = 2 * 5 * time.Second * clusterDelay
	// failureTime is enough for all nodes to notice that a node has failed.
	failureTime = 5 * time.Second * clusterDelay
	// upTimeout is the time limit for a recovered backend to be used again. The hold time after a failure doubles each time.
	upTimeout = soon + 10*time.Second
)

// exactTimes reports whether the tests check durations, which needs an idle machine.
var exactTimes = weirtest.Soak()

// timeLimit returns exact with exactTimes, and otherwise a limit that allows for a busy machine.
func timeLimit(exact, busy time.Duration) time.Duration {
	if exactTimes {
		return exact
	}
	return busy
}

// Cluster keys.
var (
	rightKey = []byte("the secret of the right cluster.")
	wrongKey = []byte("the secret of some other cluster")
)

// testCluster is a cluster of balancers on a network of its own, with the backends that they share, and a client.
type testCluster struct {
	t       *testing.T
	network *weirtest.Network
	dir     string

	nodes    []*balancer
	backends []*weirtest.Backend
	servers  *weirtest.Host // host of the backends
	client   *weirtest.Host
}

// balancer is a node of a testCluster.
type balancer struct {
	*weirtest.WeirProcess
	name string
	host *weirtest.Host
	t    *testing.T
}

// newTestCluster starts a cluster. It returns when all nodes are members and all backends are up. ahead has the clock
// offsets of the first nodes; the other clocks are correct.
func newTestCluster(t *testing.T, nodes int, ahead ...time.Duration) *testCluster {
	t.Helper()
	c := &testCluster{t: t, network: weirtest.NewNetwork(t), dir: t.TempDir()}
	c.servers, c.client = c.network.Host(), c.network.Host()
	for i := range backendCount {
		c.backends = append(c.backends, c.servers.Serve(backendPort+i, weirtest.WhoWhenAsked(backendName(i))))
	}
	for i := range nodes {
		c.nodes = append(c.nodes, &balancer{t: t, name: fmt.Sprintf("lb-%d", i+1), host: c.network.Host()})
	}
	for i, b := range c.nodes {
		offset := time.Duration(0)
		if i < len(ahead) {
			offset = ahead[i]
		}
		b.WeirProcess = b.host.PrepareWeir(offset, c.config(b, rightKey))
	}
	startAll(c.nodes...)
	c.awaitMembers(c.nodes...)
	c.awaitUp(c.nodes...)
	return c
}

func backendName(i int) string { return fmt.Sprintf("b%d", i+1) }

// startAll starts or restarts balancers at the same time.
func startAll(nodes ...*balancer) {
	var all []*weirtest.Process
	for _, b := range nodes {
		all = append(all, b.Process)
	}
	weirtest.StartAll(all...)
}

// config returns the configuration of a node, which joins all others.
func (c *testCluster) config(b *balancer, secret []byte) string {
	c.t.Helper()
	var servers, join []string
	for _, s := range c.backends {
		servers = append(servers, fmt.Sprintf("{ address: %q }", s.Addr))
	}
	for _, other := range c.nodes {
		if other != b {
			join = append(join, fmt.Sprintf("%q", other.gossipAddr()))
		}
	}
	probeTimeout := timeLimit(500*time.Millisecond, 2500*time.Millisecond) // shorter than the pause in stopped
	connectTimeout := timeLimit(time.Second, 3*time.Second)
	return fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
engine: { loops: 1 }
entryPoints: { front: { address: %q } }
tcp:
  routers: { front: { entryPoints: [front], rule: "HostSNI(%s)", service: who } }
  services:
    who:
      loadBalancer:
        servers: [ %s ]
        healthCheck: { interval: 1s, timeout: %v, fall: 2, rise: 2 }
        connect: { timeout: %v }
        slowStart: 0s
cluster:
  name: tier
  node: %s
  bind: %q
  join: [ %s ]
  keyFile: %q
  stateFile: %q
`, b.frontAddr(), "`*`", strings.Join(servers, ", "), probeTimeout, connectTimeout,
		b.name, b.gossipAddr(), strings.Join(join, ", "), keyFile(c.t, c.dir, secret), filepath.Join(c.dir, b.name+".state"))
}

// keyFile writes a secret into a new file and returns its path.
func keyFile(t *testing.T, dir string, secret []byte) string {
	t.Helper()
	f, err := os.CreateTemp(dir, "key")
	if err == nil {
		_, err = f.WriteString(base64.StdEncoding.EncodeToString(secret) + "\n")
		err = errors.Join(err, f.Close())
	}
	if err != nil {
		t.Fatal(err)
	}
	return f.Name()
}

func (b *balancer) gossipAddr() string { return fmt.Sprintf("%s:%d", b.host.Addr, gossipPort) }
func (b *balancer) frontAddr() string  { return fmt.Sprintf("%s:%d", b.host.Addr, frontPort) }

// hosts returns the hosts of balancers.
func hosts(nodes []*balancer) []*weirtest.Host {
	var all []*weirtest.Host
	for _, b := range nodes {
		all = append(all, b.host)
	}
	return all
}

// last returns the last node, which the scenarios disturb, and the others.
func (c *testCluster) last() (b *balancer, others []*balancer) {
	n := len(c.nodes) - 1
	return c.nodes[n], c.nodes[:n]
}

// memberView is a member in the admin API.
type memberView struct {
	Name, State string
	Self        bool
}

// members returns all members that a balancer knows.
func (b *balancer) members() []memberView {
	b.t.Helper()
	var all []memberView
	b.JSON("/api/v1/members", &all)
	return all
}

// alive returns the names of the members that a balancer considers alive, sorted.
func (b *balancer) alive() string {
	b.t.Helper()
	var names []string
	for _, m := range b.members() {
		if m.State == "alive" {
			names = append(names, m.Name)
		}
	}
	slices.Sort(names)
	return strings.Join(names, " ")
}

// awaitMembers waits until each of the nodes considers exactly these nodes alive.
func (c *testCluster) awaitMembers(nodes ...*balancer) {
	c.t.Helper()
	c.awaitAlive(nodes)
}

// awaitAlive waits until each of the nodes considers exactly these nodes and the named ones alive.
func (c *testCluster) awaitAlive(nodes []*balancer, more ...string) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string { return notAlive(nodes, more...) })
}

// notAlive describes the first node that considers other members alive than these nodes and the named ones, or returns an
// empty string.
func notAlive(nodes []*balancer, more ...string) string {
	names := slices.Clone(more)
	for _, b := range nodes {
		names = append(names, b.name)
	}
	slices.Sort(names)
	want := strings.Join(names, " ")
	for _, b := range nodes {
		if got := b.alive(); got != want {
			return fmt.Sprintf("%s considers alive: %s; want %s", b.name, got, want)
		}
	}
	return ""
}

// backendView is a backend in the admin API of a balancer.
type backendView struct {
	Address, Health, Reason      string
	Since                        time.Time
	EjectedUntil                 time.Time
	Draining                     bool
	Connections, ConnectFailures int
}

// backendViews returns the backends in the admin API of a balancer, in the order of c.backends.
func (c *testCluster) backendViews(b *balancer) []backendView {
	c.t.Helper()
	var all []backendView
	b.JSON("/api/v1/backends", &all)
	var sorted []backendView
	for _, s := range c.backends {
		i := slices.IndexFunc(all, func(v backendView) bool { return v.Address == s.Addr })
		if i < 0 {
			c.t.Fatalf("%s has no backend %s: %+v", b.name, s.Addr, all)
		}
		sorted = append(sorted, all[i])
	}
	return sorted
}

// awaitBackend waits until the nodes have the given health for a backend.
func (c *testCluster) awaitBackend(d time.Duration, backend int, health string, nodes ...*balancer) {
	c.t.Helper()
	weirtest.Await(c.t, d, func() string {
		for _, b := range nodes {
			if v := c.backendViews(b)[backend]; v.Health != health {
				return fmt.Sprintf("%s: %s is %s (%s), want %s", b.name, backendName(backend), v.Health, v.Reason, health)
			}
		}
		return ""
	})
}

// awaitUp waits until all backends are up on the nodes. Since is zero while the first decision is pending.
func (c *testCluster) awaitUp(nodes ...*balancer) {
	c.t.Helper()
	weirtest.Await(c.t, soon, func() string {
		for _, b := range nodes {
			for i, v := range c.backendViews(b) {
				if v.Health != "up" || v.Since.IsZero() {
					return fmt.Sprintf("%s: %s is %s since %s (%s)", b.name, backendName(i), v.Health, v.Since, v.Reason)
				}
			}
		}
		return ""
	})
}

// snapshot has the backends of some balancers at one time.
type snapshot map[*balancer][]backendView

func (c *testCluster) snapshot(nodes ...*balancer) snapshot {
	c.t.Helper()
	all := snapshot{}
	for _, b := range nodes {
		all[b] = c.backendViews(b)
	}
	return all
}

// changed describes the first backend whose health has changed since before, even if it has changed back, or returns an
// empty string. It ignores the backend except; -1 = none.
func (c *testCluster) changed(before snapshot, except int) string {
	c.t.Helper()
	for b, old := range before {
		for i, now := range c.backendViews(b) {
			if i != except && (now.Health != old[i].Health || !now.Since.Equal(old[i].Since) || !now.EjectedUntil.IsZero()) {
				return fmt.Sprintf("%s: %s was %s since %s, and is %s since %s (%s), ejected until %s", b.name, backendName(i),
					old[i].Health, old[i].Since.Format(time.TimeOnly), now.Health, now.Since.Format(time.TimeOnly), now.Reason, now.EjectedUntil)
			}
		}
	}
	return ""
}

// unchanged fails the test if the health of a backend has changed.
func (c *testCluster) unchanged(before snapshot, except int) {
	c.t.Helper()
	if what := c.changed(before, except); what != "" {
		c.t.Error(what)
	}
}

// during fails the test if wrong returns a text at any time during d.
func (c *testCluster) during(d time.Duration, wrong func() string) {
	c.t.Helper()
	for end := time.Now().Add(d); time.Now().Before(end); time.Sleep(100 * time.Millisecond) {
		if what := wrong(); what != "" {
			c.t.Fatal(what)
		}
	}
}

// ask connects to a balancer and returns the name of the backend that answers.
func (c *testCluster) ask(b *balancer) (string, error) {
	ctx, cancel := context.WithTimeout(c.t.Context(), soon)
	defer cancel()
	conn, err := c.client.Dial(ctx, "tcp", b.frontAddr())
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(soon)); err != nil {
		return "", err
	}
	if _, err := io.WriteString(conn, "who\n"); err != nil {
		return "", err
	}
	name, err := bufio.NewReader(conn).ReadString('\n')
	return strings.TrimSuffix(name, "\n"), err
}

// checkBalancing sends clients to each node and fails the test unless exactly the given backends serve them.
func (c *testCluster) checkBalancing(nodes []*balancer, backends ...int) {
	c.t.Helper()
	var want []string
	for _, i := range backends {
		want = append(want, backendName(i))
	}
	for _, b := range nodes {
		seen := map[string]bool{}
		for range 4 * backendCount {
			name, err := c.ask(b)
			if err != nil {
				c.t.Errorf("a client of %s is not served: %v", b.name, err)
				continue
			}
			seen[name] = true
		}
		for _, name := range want {
			if !seen[name] {
				c.t.Errorf("%s gets no connection from %s", name, b.name)
			}
			delete(seen, name)
		}
		if len(seen) > 0 {
			c.t.Errorf("%s sends clients to %v too, want %v", b.name, seen, want)
		}
	}
}

// allBut returns all backends except some.
func allBut(without ...int) []int {
	var all []int
	for i := range backendCount {
		if !slices.Contains(without, i) {
			all = append(all, i)
		}
	}
	return all
}

// killBackend kills a backend. Each node has to mark it down within the time limit, and must not connect to it afterwards.
// drained is a backend that gets no connections anyway; -1 = none.
func (c *testCluster) killBackend(backend, drained int, within time.Duration, nodes ...*balancer) {
	c.t.Helper()
	start := time.Now()
	c.backends[backend].Kill()
	c.awaitBackend(within, backend, "down", nodes...)
	c.t.Logf("%s is down on all nodes after %v", backendName(backend), time.Since(start).Round(time.Millisecond))
	before := c.snapshot(nodes...)
	c.checkBalancing(nodes, allBut(backend, drained)...)
	for b, old := range before {
		if now := c.backendViews(b)[backend]; now.ConnectFailures != old[backend].ConnectFailures || now.Connections != old[backend].Connections {
			c.t.Errorf("%s sent clients to a backend that is %s: %+v, before %+v", b.name, old[backend].Health, now, old[backend])
		}
	}
}

// restoreBackend restarts a killed backend and waits until it is up on the nodes.
func (c *testCluster) restoreBackend(backend int, nodes ...*balancer) {
	c.t.Helper()
	c.backends[backend].Accept()
	c.awaitBackend(upTimeout, backend, "up", nodes...)
}

// order sends an operator order to a node. The reply must confirm that exactly the given nodes have saved it.
func (c *testCluster) order(at *balancer, command string, backend int, nodes ...*balancer) {
	c.t.Helper()
	var want []string
	for _, b := range nodes {
		want = append(want, b.name)
	}
	slices.Sort(want)
	if acked, missing := c.tryOrder(at, command, backend); len(missing) > 0 || !slices.Equal(acked, want) {
		c.t.Errorf("%s of %s at %s: acked by %v, missing %v, want %v", command, backendName(backend), at.name, acked, missing, want)
	}
}

// tryOrder sends an operator order to a node and returns which nodes have saved it and which have not.
func (c *testCluster) tryOrder(at *balancer, command string, backend int) (acked, missing []string) {
	c.t.Helper()
	body, err := json.Marshal(map[string]string{"service": "who", "backend": c.backends[backend].Addr, "by": "test"})
	if err != nil {
		c.t.Fatal(err)
	}
	status, answer := at.Post("/api/v1/"+command, string(body))
	var done struct{ Acked, Missing []string }
	if err := json.Unmarshal([]byte(answer), &done); status != http.StatusOK || err != nil {
		c.t.Fatalf("%s of %s at %s: status %d: %s", command, backendName(backend), at.name, status, answer)
	}
	slices.Sort(done.Acked)
	return done.Acked, done.Missing
}

// awaitDraining waits until a backend is drained, or not drained, on all nodes.
func (c *testCluster) awaitDraining(d time.Duration, backend int, want bool, nodes ...*balancer) {
	c.t.Helper()
	weirtest.Await(c.t, d, func() string {
		for _, b := range nodes {
			if got := c.backendViews(b)[backend].Draining; got != want {
				return fmt.Sprintf("%s drains %s: %v, want %v", b.name, backendName(backend), got, want)
			}
		}
		return ""
	})
}

// refusedKeys returns how many messages a balancer could not decrypt.
func (b *balancer) refusedKeys() uint64 {
	b.t.Helper()
	var view struct{ Refused map[string]uint64 }
	b.JSON("/api/v1/cluster", &view)
	var sum uint64
	for reason, n := range view.Refused {
		if strings.Contains(reason, "key") {
			sum += n
		}
	}
	return sum
}

// startLiar adds a member that reports all backends as down. It returns when the nodes see the member and it reports on all
// backends.
func (c *testCluster) startLiar(anew bool) {
	c.t.Helper()
	host := c.network.Host()
	l := lie{Cluster: "tier", Bind: fmt.Sprintf("%s:%d", host.Addr, gossipPort), Keys: [][]byte{rightKey}, Anew: anew}
	for _, b := range c.nodes {
		l.Join = append(l.Join, b.gossipAddr())
	}
	host.Start(os.Args[0], nil, []string{l.env(c.t)}, func(p *weirtest.Process) bool {
		return strings.Contains(p.Log(), fmt.Sprintf("lying about %d\n", len(c.backends)))
	})
	c.awaitAlive(c.nodes, liarName)
}

// longestFirst orders scenarios by duration, so that the longest start first.
func longestFirst(a, b clusterScenario) int { return cmp.Compare(b.takes, a.takes) }
