package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

const standbyKeys = "activeStandby: true, healthCheck: { interval: 50ms, timeout: 1m }"

// listenAs returns a configuration whose entrypoint and service have one name.
func listenAs(name, addr, keys string, servers ...string) string {
	return fmt.Sprintf("listen: { %s: { address: %q, servers: [ %s ], %s } }\n",
		name, addr, `"`+strings.Join(servers, `", "`)+`"`, keys)
}

func (r *running) choosePrimary(t *testing.T, service, server string) {
	t.Helper()
	r.eventually(func() bool { return r.backend(server).Health == "up" }, "the server is up")
	if _, err := r.SetPrimary(t.Context(), admin.SetPrimary{Service: service, Backend: server}); err != nil {
		t.Fatal(err)
	}
}

func (l *lineClient) expectServer(t *testing.T, want string) *lineClient {
	t.Helper()
	if got := l.say("who"); got != want {
		t.Fatalf("the client has reached %q, want %q", got, want)
	}
	return l
}

func TestRenameKeepsSessionsAndActiveServer(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	addr := weirtest.FreeAddr(t)
	r := start(t, withBalancer(tcpConfig(addr, a.addr, b.addr), standbyKeys))
	r.choosePrimary(t, "app", b.addr)
	session := dial(t, addr).expectServer(t, "b")

	taken := fmt.Sprintf("entryPoints: { taken: { address: %q } }\n", a.addr)
	if r.tryReload(listenAs("failed", addr, standbyKeys, a.addr, b.addr)+taken) == nil {
		t.Fatal("a reload with an address in use has succeeded")
	}
	if got := r.backend(b.addr).Service; got != "app" {
		t.Errorf("a failed reload has renamed the service to %s", got)
	}
	for i, name := range []string{"db", "orders", "db"} {
		r.mustReload(listenAs(name, addr, standbyKeys, a.addr, b.addr))
		r.endDraining()
		session.expectServer(t, "b")
		dial(t, addr).expectServer(t, "b")
		if got := r.backend(b.addr); got.Service != name || int(got.Active) != i+2 {
			t.Errorf("got %+v, want %d connections of %s", got, i+2, name)
		}
	}
	r.choosePrimary(t, "db", a.addr)
	session.waitClosed()
}

func TestRenameWithOtherChanges(t *testing.T) {
	t.Parallel()
	a := startRoleServer(t, "a", redisMaster)
	for _, leavesService := range []bool{false, true} {
		addr := weirtest.FreeAddr(t)
		r := start(t, tcpConfig(addr, a.addr))
		session := dial(t, addr).expectServer(t, "a")
		text := listenAs("db", addr, "strategy: wrr", strings.Replace(a.addr, "127.0.0.1", "localhost", 1))
		if leavesService {
			text = listenAs("db", addr, "strategy: wrr", a.addr) +
				fmt.Sprintf("tcp: { services: { app: { loadBalancer: { servers: [ { address: %q } ] } } } }\n", a.addr)
		}
		r.mustReload(text)
		r.endDraining()
		session.expectServer(t, "a")
		if got := r.service("db", "tcp").Active; got != 1 {
			t.Errorf("db has %d connections, want 1, after a reload of\n%s", got, text)
		}
	}
}

func TestRenameKeepsFlowsAndRequests(t *testing.T) {
	t.Parallel()
	text := fmt.Sprintf(`
entryPoints: { NAME-web: { address: %q } }
listen: { NAME: { address: %s/udp, servers: [ %q, %q ] } }
http:
  routers: { NAME: { rule: "PathPrefix(`+"`/`"+`)", service: NAME } }
  services: { NAME: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, weirtest.FreeAddr(t), weirtest.FreeAddr(t), serveUDPNamed(t, "a"), serveUDPNamed(t, "b"), serveHTTP(t, "web").addr)
	r := start(t, strings.ReplaceAll(text, "NAME", "old"))
	r.dialUDP("old").ask()
	flow, client := r.dialUDP("old"), dial(t, r.addr("old-web"))
	before := flow.ask()
	client.get("/")
	r.mustReload(strings.ReplaceAll(text, "NAME", "new"))
	r.endDraining()
	if got := flow.ask(); got != before {
		t.Errorf("the flow has moved from %s to %s", before, got)
	}
	if status, _ := client.get("/"); status != 200 {
		t.Errorf("status %d on the open connection, want 200", status)
	}
	r.service("new", "http")
}

// Nodes with different names agree on the active server, whichever of them chooses it, and also after a restart.
func TestRenameOneNodeAtATime(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	spare := startRoleServer(t, "spare", redisMaster)
	names := []string{"old", "new"}
	text := func(name string) string {
		return listenAs(name, "127.0.0.1:0", standbyKeys, a.addr, b.addr, spare.addr)
	}
	c := startCluster(t, 2, text("old"))
	if _, err := c.nodes[0].operator.Override(t.Context(), admin.Order{Service: "old", Backend: spare.addr, Drain: new(true)}); err != nil {
		t.Fatal(err)
	}
	c.eventually("the server is drained", func(r *running) bool { return r.backend(spare.addr).Draining })
	switchBothWays := func() {
		if !c.nodes[1].backend(spare.addr).Draining {
			t.Error("the drain is lost")
		}
		for i, next := range []*roleServer{b, a} {
			other := c.nodes[1-i].addr(names[1-i])
			session := dial(t, other).expectServer(t, []string{"a", "b"}[i])
			c.nodes[i].eventually(func() bool {
				nodes, _ := c.nodes[i].account.ActiveByNode(t.Context(), admin.ConnectionFilter{Service: names[i]})
				return len(nodes) == 2 && strings.Contains(nodes[1].Error, "its service "+names[1-i])
			}, "a command learns of the session under the other name")
			c.nodes[i].choosePrimary(t, names[i], next.addr)
			session.waitClosed()
			dial(t, other).expectServer(t, []string{"b", "a"}[i]).Close()
		}
	}
	c.nodes[0].choosePrimary(t, "old", a.addr)
	c.nodes[1].mustReload(c.text(1, text("new")))
	switchBothWays()
	c.stop(1)
	c.nodes[1] = start(t, c.text(1, text("new")))
	c.settle()
	switchBothWays()
}

func TestRenameKeepsFences(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	text := func(name string) string {
		return listenAs(name, "127.0.0.1:0", "healthCheck: { "+primaryCheck+" }", a.addr, b.addr)
	}
	c := startCluster(t, 2, text("first"))
	c.stop(1)
	c.nodes = c.nodes[:1]
	c.eventually("a is up", func(r *running) bool { return r.backend(a.addr).Health == "up" })
	a.role.Store(redisLoading)
	b.role.Store(redisMaster)
	c.eventually("b is up", func(r *running) bool { return r.backend(b.addr).Health == "up" })
	b.role.Store(redisLoading)

	c.nodes[0].mustReload(c.text(0, text("reloaded")))
	a.role.Store(redisMaster)
	c.eventually("a is fenced after the reload", func(r *running) bool { return r.hasConflict(a.addr) })
	c.stop(0)
	c.nodes[0] = start(t, c.text(0, text("restarted")))
	c.eventually("a is fenced after the restart", func(r *running) bool { return r.hasConflict(a.addr) })
}

// Services with the same servers are told apart by their addresses, and a service with other servers is new.
func TestRenameOfSeveralServices(t *testing.T) {
	t.Parallel()
	addrs := []any{weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)}
	const text = `listen:
  %[4]s: { address: %[1]q, servers: [ "127.0.0.1:1" ] }
  %[5]s: { address: %[2]q, servers: [ "127.0.0.1:1" ] }
  %[6]s: { address: %[3]q, servers: [ %[7]q ] }
`
	r := start(t, fmt.Sprintf(text, slices.Concat(addrs, []any{"a", "b", "c", "127.0.0.1:2"})...))
	r.mustReload(fmt.Sprintf(text, slices.Concat(addrs, []any{"z", "y", "x", "127.0.0.1:3"})...))
	r.settle()
	for line, want := range map[string]bool{"service=z from=a": true, "service=y from=b": true, "service=x from=c": false} {
		if got := strings.Contains(r.log.String(), line); got != want {
			t.Errorf("the log has %q: %t, want %t", line, got, want)
		}
	}
}
