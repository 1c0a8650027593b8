//go:build system

package clustertest

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// cloud stands in for the API of a cloud. It is a webhook that changes a router's route to the virtual IP.
type cloud struct {
	url string

	mu       sync.Mutex
	target   string // the node that the route leads to
	failures int    // how many further requests to acquire fail
	late     int    // how many requests after these take effect only when the node has stopped waiting
	released []string
}

// startCloud serves the API on a host. route makes the network deliver the virtual IP to a node.
func startCloud(t *testing.T, h *weirtest.Host, route func(node string) error) *cloud {
	var ln net.Listener
	var err error
	h.Do(func() { ln, err = net.Listen("tcp", h.Addr.String()+":0") })
	if err != nil {
		t.Fatal(err)
	}
	c := &cloud{url: "http://" + ln.Addr().String()}
	s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var call struct{ Action, Node string }
		body, _ := io.ReadAll(r.Body)
		if json.Unmarshal(body, &call) != nil || !c.handle(r.Context(), call.Action, call.Node, route) {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})}
	go func() { _ = s.Serve(ln) }()
	t.Cleanup(func() { _ = s.Close() })
	return c
}

func (c *cloud) handle(ctx context.Context, action, node string, route func(string) error) (ok bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case action == "release":
		c.released = append(c.released, node)
		return true
	case node == c.target:
		return true
	case c.failures > 0:
		c.failures--
		return false
	case c.late > 0:
		c.late--
		c.mu.Unlock()
		<-ctx.Done()
		c.mu.Lock()
	}
	if ok = route(node) == nil; ok {
		c.target = node
	}
	return ok
}

func (c *cloud) disturb(failures, late int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.failures, c.late = failures, late
}

func (c *cloud) state() (target string, released []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.target, slices.Clone(c.released)
}

// TestRoutedNetwork puts each node into its own subnet. Only unicast passes through the router, which is also the client.
func TestRoutedNetwork(t *testing.T) {
	t.Parallel()
	const address = "198.51.100.10"
	run := func(h *weirtest.Host, format string, args ...any) {
		if out, err := h.Command("sh", "-ec", fmt.Sprintf(format, args...)).CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	router, dir := weirtest.NewNetwork(t).Host(), t.TempDir()
	run(router, "sysctl -w net.ipv4.ip_forward=1")
	api := startCloud(t, router, func(node string) error {
		return router.Command("ip", "route", "replace", address, "via", "10.0."+node[len("lb-"):]+".2").Run()
	})
	c := &addressCluster{t: t, client: router}
	for i := 1; i <= 3; i++ {
		subnet := weirtest.NewNetwork(t)
		b := &balancer{t: t, name: fmt.Sprint("lb-", i), host: subnet.Host()}
		subnet.Connect(router, b.name)
		run(router, "ip address add 10.0.%d.1/24 dev %s", i, b.name)
		run(b.host, "ip address flush eth0; ip address add 10.0.%d.2/24 dev eth0; ip route add default via 10.0.%[1]d.1", i)
		greet := func(conn net.Conn) { fmt.Fprint(conn, b.name) }
		b.WeirProcess = b.host.PrepareWeir(0, fmt.Sprintf(`
engine: { loops: 1 }
entryPoints: { front: { address: "%[1]s:80" } }
tcp:
  routers: { front: { rule: 'HostSNI("*")', service: who } }
  services: { who: { loadBalancer: { servers: [ { address: %[2]q } ], healthCheck: { interval: 200ms } } } }
cluster:
  name: cloud
  node: lb-%[3]d
  bind: 10.0.%[3]d.2:7946
  join: [10.0.1.2, 10.0.2.2, 10.0.3.2]
  keyFile: %[4]s
  stateFile: %[5]s/%[3]d.state
  addresses:
    - address: %[1]s
      driver: { webhook: { url: %[6]q }, timeout: 1s }
      track: [ { interface: eth0 }, { host: 10.0.%[3]d.1 }, { service: who } ]
`, address, router.Serve(backendPort+i, greet).Addr, i, keyFile(t, dir, rightKey), dir, api.url))
		c.nodes = append(c.nodes, b)
	}
	// serving waits until clients reach the node that all remaining nodes show as the owner.
	serving := func() (owner *balancer) {
		weirtest.Eventually(t, soon, func() bool {
			owner = c.owner(address, c.nodes...)
			return greeting(router, address+":80") == owner.name
		}, "clients reach the owner")
		return owner
	}
	startAll(c.nodes...)
	owner := serving()
	for _, fault := range []struct {
		failures, late int
		logged         string
	}{{2, 0, "status 503"}, {0, 1, "timed out after 1s"}} {
		api.disturb(fault.failures, fault.late)
		owner.Kill()
		c.nodes = slices.DeleteFunc(c.nodes, func(b *balancer) bool { return b == owner })
		owner = serving()
		if !slices.ContainsFunc(c.nodes, func(b *balancer) bool { return strings.Contains(b.Log(), fault.logged) }) {
			t.Errorf("no node has logged %q", fault.logged)
		}
	}
	owner.Stop()
	if _, released := api.state(); !slices.Contains(released, owner.name) {
		t.Errorf("%s has stopped without releasing the address", owner.name)
	}
}

// greeting returns what a server sends before it closes the connection.
func greeting(from *weirtest.Host, addr string) string {
	ctx, cancel := context.WithTimeout(context.Background(), time.Second)
	defer cancel()
	conn, err := from.Dial(ctx, "tcp", addr)
	if err != nil {
		return ""
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Second))
	text, _ := io.ReadAll(conn)
	return string(text)
}
