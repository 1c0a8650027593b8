package server

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/plan"
)

// checkedConfig is tcpConfig with frequent health checks. keys go to the load balancer.
func checkedConfig(keys string, servers ...string) string {
	return withBalancer(tcpConfig("127.0.0.1:0", servers...),
		keys+"healthCheck: { interval: 20ms, fastInterval: 10ms, timeout: 1m, fall: 2, rise: 2 }")
}

func TestChecksTakeBackendsDownAndUp(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	r := start(t, checkedConfig("", a.Addr, b.Addr))
	health := func(want string) func() bool {
		return func() bool { return r.backend(b.Addr).Health == want }
	}
	r.eventually(func() bool { return r.backend(a.Addr).Health == "up" }, "a is up")
	r.eventually(health("up"), "b is up")
	kept := dial(t, r.addr("web"))
	for kept.say("x") != "b" {
		kept = dial(t, r.addr("web"))
	}
	b.Refuse()
	r.eventually(health("down"), "b is down")
	for range 4 {
		if got := dial(t, r.addr("web")).say("x"); got != "a" {
			t.Errorf("answer %q while b is down", got)
		}
	}
	if got := kept.say("y"); got != "b" {
		t.Errorf("with onUnhealthy: keep, b's connection answers %q", got)
	}
	b.Accept()
	r.eventually(health("up"), "b is up again")
	seen := map[string]bool{}
	for range 4 {
		seen[dial(t, r.addr("web")).say("x")] = true
	}
	if !seen["b"] {
		t.Error("b is up and gets nothing")
	}
	log := r.log.String()
	if strings.Count(log, "backend is down") != 1 || strings.Count(log, "backend is up") != 3 {
		t.Errorf("not one line for each change:\n%s", log)
	}
}

// primaryConfig returns a configuration whose check passes only for a server that answers "primary".
func primaryConfig(keys string, servers ...string) string {
	return strings.Replace(checkedConfig(keys, servers...), "healthCheck: {", `healthCheck: { type: tcp, send: "role\n", expect: primary, `, 1)
}

// Only healthy servers get connections, however few they are, unless panicThreshold is set.
func TestOnlyHealthyServersGetConnections(t *testing.T) {
	primary := weirtest.Serve(t, weirtest.Answer("primary\n"))
	b, c := weirtest.Serve(t, weirtest.Answer("replica\n")), weirtest.Serve(t, weirtest.Answer("replica\n"))
	r := start(t, primaryConfig("", primary.Addr, b.Addr, c.Addr))
	settled := func(health string) {
		t.Helper()
		r.eventually(func() bool {
			return r.backend(primary.Addr).Health == health && r.backend(b.Addr).Health == "down" && r.backend(c.Addr).Health == "down"
		}, "the primary is "+health+" and the others are down")
	}
	settled("up")
	for range 9 {
		if got := dial(t, r.addr("web")).say("x"); got != "primary" {
			t.Fatalf("one of three is healthy, and a connection went to a %s", got)
		}
	}
	primary.Behave(weirtest.Answer("replica\n"))
	settled("down")
	if conn, err := net.Dial("tcp", r.addr("web")); err == nil {
		newLineClient(t, conn).waitClosed()
		conn.Close()
	}

	r.mustReload(primaryConfig("panicThreshold: 50, ", primary.Addr, b.Addr, c.Addr))
	if got := dial(t, r.addr("web")).say("x"); got != "replica" {
		t.Errorf("with a threshold and nobody healthy, the answer is %q", got)
	}
	primary.Behave(weirtest.Answer("primary\n"))
	b.Behave(weirtest.Answer("primary\n"))
	r.eventually(func() bool {
		return strings.Contains(r.log.String(), "panic mode ended; health of servers is used again")
	}, "the log tells of the end")
	if got := strings.Count(r.log.String(), "health of servers is ignored"); got != 1 {
		t.Errorf("%d lines tell that health is ignored, want 1", got)
	}
}

// TestCheckPort asks another port of each server, such as that of an agent beside it, and another one after a reload.
func TestCheckPort(t *testing.T) {
	t.Parallel()
	text, agents := "", map[string]*weirtest.Backend{}
	var servers []string
	for _, role := range []string{"primary", "replica"} {
		s := weirtest.Serve(t, weirtest.Answer("database\n"))
		servers, agents[s.Addr] = append(servers, s.Addr), weirtest.Serve(t, weirtest.Answer(role+"\n"))
	}
	text = primaryConfig("", servers...)
	asking := func(agent map[string]*weirtest.Backend) string {
		out := text
		for addr, a := range agent {
			_, port, _ := net.SplitHostPort(a.Addr)
			out = strings.Replace(out, fmt.Sprintf("%q", addr), fmt.Sprintf("%q, checkPort: %s", addr, port), 1)
		}
		return out
	}
	a, b := servers[0], servers[1]
	r := start(t, asking(agents))
	r.eventually(func() bool { return r.backend(a).Health == "up" && r.backend(b).Health == "down" }, "the agents are asked")
	agents[a], agents[b] = agents[b], agents[a]
	r.mustReload(asking(agents))
	r.eventually(func() bool { return r.backend(a).Health == "down" && r.backend(b).Health == "up" }, "the other agents are asked")
}

// At the start and after a reload, a connection waits for the first check of new servers.
func TestNewServersWaitForFirstCheck(t *testing.T) {
	var gate chan struct{} // closed when the servers may answer
	servers := func() string {
		gate = make(chan struct{})
		var addrs []string
		for _, name := range []string{"replica", "primary", "replica"} {
			open := gate
			addrs = append(addrs, weirtest.Serve(t, func(conn net.Conn) {
				<-open
				weirtest.Answer(name + "\n")(conn)
			}).Addr)
		}
		return primaryConfig("", addrs...)
	}
	r := start(t, servers())
	for i := range 3 {
		if i > 0 {
			r.mustReload(servers())
		}
		c := dial(t, r.addr("web"))
		r.eventually(func() bool { return r.service("app", "tcp").Waiting == 1 }, "the connection waits")
		close(gate)
		if got := c.say("x"); got != "primary" {
			t.Fatalf("after %d reloads the first connection went to a %s", i, got)
		}
	}
}

func TestOnUnhealthyCloseEndsConnections(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, strings.Replace(checkedConfig("onUnhealthy: close, ", a.Addr), "timeout: 1m", "timeout: 500ms", 1))
	r.eventually(func() bool { return r.backend(a.Addr).Health == "up" }, "a is up")
	c := dial(t, r.addr("web"))
	c.say("x")
	a.Refuse()
	c.waitClosed()
	r.eventually(func() bool { return r.State().Ended["backend-down"] == 1 }, "the connection ended because its backend is down")
}

// The detection time of the check is two minutes.
func TestSessionsOutlastBriefRefusal(t *testing.T) {
	for _, keys := range []string{"onUnhealthy: close, ", "activeStandby: true, "} {
		a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
		r := start(t, checkedConfig(keys, a.Addr, b.Addr))
		r.eventually(func() bool { return r.backend(a.Addr).Health == "up" && r.backend(b.Addr).Health == "up" }, "both are up")
		c := dial(t, r.addr("web"))
		name := c.say("x")
		used := map[string]*weirtest.Backend{"a": a, "b": b}[name]
		used.Refuse()
		r.eventually(func() bool { return r.backend(used.Addr).CheckFailures >= 20 }, "the server has been down for a while")
		used.Accept()
		r.eventually(func() bool { return r.backend(used.Addr).Health == "up" }, "the server is up again")
		if got := c.say("x"); got != name {
			t.Errorf("with %sthe session got %q, want %q", keys, got, name)
		}
	}
}

// With onUnhealthy: close, connections made in panic mode are closed when a server is healthy again.
func TestOnUnhealthyCloseAfterPanic(t *testing.T) {
	a := weirtest.Serve(t, func(conn net.Conn) { // it ends checks, and keeps clients
		for lines := bufio.NewScanner(conn); lines.Scan(); {
			if _, err := io.WriteString(conn, "replica\n"); err != nil || lines.Text() == "role" {
				return
			}
		}
	})
	b := weirtest.Serve(t, weirtest.Answer("replica\n"))
	r := start(t, primaryConfig("onUnhealthy: close, panicThreshold: 50, ", a.Addr, b.Addr))
	r.eventually(func() bool { return r.backend(a.Addr).Health == "down" && r.backend(b.Addr).Health == "down" }, "nobody is primary")
	c := dial(t, r.addr("web"))
	for r.backend(a.Addr).Active == 0 {
		c = dial(t, r.addr("web"))
		c.say("x")
	}
	b.Behave(weirtest.Answer("primary\n"))
	r.eventually(func() bool { return r.backend(b.Addr).Health == "up" }, "there is a primary")
	if _, err := io.Copy(io.Discard, c); os.IsTimeout(err) {
		t.Error("the session stays at the replica")
	}
}

func TestHealthSurvivesReload(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	b.Refuse()
	slow := func(text string) string { return strings.Replace(text, "interval: 20ms", "interval: 1h", 1) }
	r := start(t, slow(checkedConfig("", a.Addr, b.Addr)))
	r.eventually(func() bool { return r.backend(b.Addr).Health == "down" && r.backend(a.Addr).Health == "up" }, "the first probes decide")
	checker := r.topology.Pool(plan.TCP.Key("app")).Backends()[1].Checker()
	probes := r.backend(b.Addr).Checks

	r.mustReload(slow(checkedConfig("queue: { limit: 5 }, ", a.Addr, b.Addr)))
	if r.topology.Pool(plan.TCP.Key("app")).Backends()[1].Checker() != checker {
		t.Error("a reload that does not concern the check replaces the checker")
	}
	if got := r.backend(b.Addr); got.Health != "down" {
		t.Errorf("b is %s after a reload", got.Health)
	}
	r.mustReload(strings.Replace(slow(checkedConfig("", a.Addr, b.Addr)), "fall: 2", "fall: 3", 1))
	if got := r.backend(b.Addr); got.Health != "down" || got.Checks < probes {
		t.Errorf("b is %s with %d probes after its check changed, had %d", got.Health, got.Checks, probes)
	}
	r.mustReload(tcpConfig("127.0.0.1:0", a.Addr, b.Addr))
	if got := r.backend(b.Addr); got.Health != "unknown" {
		t.Errorf("b is %s without a check", got.Health)
	}
}

// notUsedWhileEjected checks that four connections do not try an ejected backend. It returns false if the ejection ended in the
// meantime.
func notUsedWhileEjected(t *testing.T, r *running, addr string) bool {
	t.Helper()
	before := r.backend(addr)
	for range 4 {
		dial(t, r.addr("web")).say("x")
	}
	after := r.backend(addr)
	if !time.Now().Before(before.EjectedUntil) {
		return false
	}
	if after.ConnectFailures != before.ConnectFailures {
		t.Errorf("an ejected backend was connected to: %d failures, had %d", after.ConnectFailures, before.ConnectFailures)
	}
	return true
}

func TestPassiveEjectionEndToEnd(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	refused := weirtest.Refused(t)
	text := strings.Replace(tcpConfig("127.0.0.1:0", a.Addr, refused), "slowStart: 0s",
		"slowStart: 0s, passiveHealthCheck: { maxFailedAttempts: 2, ejectionTime: 300ms }", 1)
	r := start(t, text)
	for range 8 {
		if got := dial(t, r.addr("web")).say("x"); got != "a" {
			t.Fatalf("answer %q", got)
		}
	}
	r.eventually(func() bool { return r.backend(refused).Ejections > 0 }, "the failing backend is ejected")
	r.eventually(func() bool { return notUsedWhileEjected(t, r, refused) }, "four connections come within one ejection")
	r.eventually(func() bool { return r.backend(refused).EjectedUntil.IsZero() }, "the ejection ends by itself")
	if !strings.Contains(r.log.String(), "ejected") {
		t.Error("the log does not tell of the ejection")
	}
}
