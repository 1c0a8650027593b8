package server

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// awaitProblems waits for exactly these problems, each given as severity, code and subject.
func (r *running) awaitProblems(want ...string) {
	r.t.Helper()
	weirtest.Await(r.t, time.Minute, func() string {
		var got []string
		for _, p := range r.status.Findings().Problems {
			got = append(got, p.Severity+" "+p.Code+" "+p.Subject)
		}
		if slices.Equal(got, want) {
			return ""
		}
		return fmt.Sprintf("got the problems %q, want %q", got, want)
	})
}

func (r *running) awaitEvent(prefix string) {
	r.t.Helper()
	matches := func(e admin.Event) bool { return strings.HasPrefix(e.Text, prefix) }
	r.eventually(func() bool { return slices.ContainsFunc(r.loop.Events.List(), matches) }, "event: "+prefix)
}

// withRules formats a configuration whose rules have single quotes instead of backticks.
func withRules(format string, args ...any) string {
	return strings.ReplaceAll(fmt.Sprintf(format, args...), "'", "`")
}

func TestProblemsOfDatabase(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, checkedBy("type: redis, role: primary, interval: 20ms, timeout: 1m", a, b))
	r.awaitEvent("server is on standby")
	r.awaitEvent("server is up")
	r.awaitProblems()
	if got := r.status.Sample(); got.Services[0].State != "ok" || !r.backend(b.addr).OtherRole {
		t.Errorf("got %+v, want a service that is ok and has a standby", got)
	}
	b.role.Store(redisLoading)
	r.awaitEvent("standby is down")
	r.awaitProblems("warning server-down server " + b.addr + " of app")
	b.role.Store(redisReplica)
	a.role.Store(redisReplica)
	r.awaitProblems("critical no-primary service app (tcp)")
	b.role.Store(redisMaster)
	r.awaitEvent("primary changed from " + a.addr + " to " + b.addr + ": the former became a replica")
	r.awaitProblems()
	a.role.Store(redisMaster)
	r.awaitProblems("critical primary-conflict service app (tcp)")
	r.eventually(func() bool {
		return slices.ContainsFunc(r.status.Findings().Problems, func(f admin.Finding) bool {
			return strings.HasPrefix(f.Reason, "clients use "+b.addr+"; fenced server "+a.addr) && strings.Contains(f.Hint, "back it up")
		})
	}, "the problem says where clients go")
}

func TestRolesByHTTPCheckAreNoProblem(t *testing.T) {
	t.Parallel()
	var replicaPath atomic.Value
	replicaPath.Store("/replica")
	member := func(path func() any) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path != path() {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		}))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	primary, replica := member(func() any { return "/primary" }), member(replicaPath.Load)
	const entry = "  %[1]s: { address: %[2]q, servers: [%[3]q, %[4]q], " +
		"healthCheck: { type: http, path: /%[1]s, interval: 20ms, timeout: 1m, fall: 1 } }\n"
	r := start(t, "listen:\n"+fmt.Sprintf(entry, "primary", weirtest.FreeAddr(t), primary, replica)+
		fmt.Sprintf(entry, "replica", weirtest.FreeAddr(t), primary, replica))
	r.eventually(func() bool {
		down := func(b admin.Backend) bool { return b.Health == "down" }
		return len(slices.DeleteFunc(r.State().Backends, down)) == 2
	}, "each server is down in one service")
	r.awaitProblems()

	replicaPath.Store("none")
	r.awaitProblems("critical service-down service replica (tcp)", "warning server-down server "+replica+" of primary, replica")
}

func TestProblemOfRejectedLogin(t *testing.T) {
	t.Parallel()
	db := weirtest.Serve(t, func(conn net.Conn) {
		_, _ = io.WriteString(conn, "-WRONGPASS invalid password\r\n")
		_, _ = io.Copy(io.Discard, conn)
	})
	file := t.TempDir() + "/password"
	if err := os.WriteFile(file, []byte("old"), 0o600); err != nil {
		t.Fatal(err)
	}
	check := "healthCheck: { type: redis, role: replica, interval: 20ms, timeout: 1m, passwordFile: " + file + " }"
	r := start(t, withBalancer(tcpConfig("127.0.0.1:0", db.Addr), check))
	r.awaitProblems("critical check-login-rejected server " + db.Addr + " of app")
	r.eventually(func() bool {
		return slices.ContainsFunc(r.loop.Events.List(), func(e admin.Event) bool { return e.Kind == "login-rejected" })
	}, "an event records the rejection")

	r = start(t, withBalancer(tcpConfig("127.0.0.1:0", db.Addr), strings.Replace(check, "replica", "primary", 1)))
	r.awaitProblems("critical check-login-rejected server " + db.Addr + " of app")
	if got := r.status.Findings().Implied; len(got) != 1 || got[0].Code != "no-primary" {
		t.Errorf("got the implied problems %+v, want no-primary", got)
	}
}

func TestClosedSessionsHaveAnEvent(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, checkedBy("type: redis, role: primary, interval: 20ms, timeout: 1m", a, b))
	r.awaitEvent("server is up")
	dial(t, r.addr("web"))
	r.eventually(func() bool { return r.backend(a.addr).Active == 1 }, "the primary has a session")
	a.role.Store(redisReplica)
	b.role.Store(redisMaster)
	r.awaitEvent("closed the sessions of the server, which became a replica")
}

func TestActiveServerChange(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.Echo).Addr, weirtest.Serve(t, weirtest.Echo).Addr
	r := start(t, withBalancer(tcpConfig("127.0.0.1:0", a, b), "activeStandby: true"))
	r.awaitProblems()
	if r.backend(a).Standby {
		a, b = b, a
	}
	if _, err := r.SetPrimary(t.Context(), admin.SetPrimary{Service: "app", Backend: b}); err != nil {
		t.Fatal(err)
	}
	r.awaitEvent("active server changed from " + a + " to " + b)
}

func TestOneCauseIsOneProblem(t *testing.T) {
	t.Parallel()
	dead, text := weirtest.Refused(t), "entryPoints: { web: { address: \"127.0.0.1:0\" } }\ntcp:\n  services:\n"
	for i := range 13 {
		text += fmt.Sprintf("    %c: { loadBalancer: { servers: [ { address: %q } ], healthCheck: { fall: 1 } } }\n", 'a'+i, dead)
	}
	r, want := start(t, text), "critical server-down server "+dead+" of a, b, c and 10 more"
	r.awaitProblems(want)
	since := r.status.Findings().Problems[0].Since
	_ = r.tryReload("typo: 1")
	r.awaitProblems(want, "warning reload-failed reload")
	r.mustReload(text)
	r.awaitProblems(want)
	if got := r.status.Findings().Problems[0].Since; !got.Equal(since) {
		t.Errorf("after a reload, the problem began at %v, want %v", got, since)
	}
}

func TestProblemOfSettingThatNeedsRestart(t *testing.T) {
	t.Parallel()
	text := tcpConfig("127.0.0.1:0", weirtest.Refused(t))
	r := start(t, text)
	r.mustReload(text + "cluster: { node: a, bind: \"127.0.0.1:7946\" }\n")
	r.awaitProblems("warning restart-needed configuration")
	r.mustReload(text)
	r.awaitProblems()
}

func TestProblemOfNodeThatNeverJoined(t *testing.T) {
	t.Parallel()
	other := weirtest.Refused(t)
	r := launch(t, tcpConfig("127.0.0.1:0", other)+fmt.Sprintf(
		"cluster: { name: test, node: a, bind: %q, join: [%q], stateFile: %q }\n",
		weirtest.FreeAddr(t), other, t.TempDir()+"/state"))
	r.awaitProblems("warning node-not-joined node " + other)
}

func TestLostDatagramsAreErrors(t *testing.T) {
	t.Parallel()
	const query = "\x00\x01\x01\x00\x00\x01\x00\x00\x00\x00\x00\x00\x01a\x00\x00\x01\x00\x01"
	silent := weirtest.FreeAddr(t)
	weirtest.ServeUDPAt(t, silent, func(netip.AddrPort, []byte) [][]byte { return nil })
	for _, tt := range []struct{ settings, server, reason string }{
		{"affinity: none, protocol: oneWay", weirtest.FreeAddr(t), "refused"},
		{"affinity: none, protocol: dns, queryTimeout: 10ms", silent, "response-timeout"},
	} {
		r := start(t, fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0/udp" } }
udp:
  routers: { in: { service: outer } }
  services:
    outer: { weighted: { services: [ { name: inner } ] } }
    inner: { loadBalancer: { %s, passiveHealthCheck: { maxFailedAttempts: 0 }, servers: [ { address: %q } ] } }
`, tt.settings, tt.server))
		r.status.Sample()
		conn, err := net.Dial("udp", r.addr("in"))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		r.eventually(func() bool {
			_, _ = io.WriteString(conn, query)
			return len(r.status.Findings().Problems) > 0
		}, "the loss is a problem")
		r.awaitProblems("warning datagrams-lost service inner (udp)")
		if got := r.status.Failures()[0]; got.Reason != tt.reason || got.Backend != tt.server {
			t.Errorf("got the sample %+v, want %s at %s", got, tt.reason, tt.server)
		}
		if got := r.status.Failures()[0].Cause; tt.server == silent && !strings.Contains(got, `query for "a." A`) {
			t.Errorf("got the cause %q, want it to name the query", got)
		}
		for _, s := range r.status.Sample().Services {
			if s.Last1m.Datagrams == 0 || s.Last1m.Errors == 0 {
				t.Errorf("service %s: got %+v, want datagrams and errors", s.Service, s.Last1m)
			}
		}
	}
}

func TestNestedServicesCountTraffic(t *testing.T) {
	t.Parallel()
	r := start(t, withRules(`
entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { all: { rule: "HostSNI('*')", service: a } }
  services:
    a: { weighted: { services: [ { name: b } ] } }
    b: { failover: { service: c, fallback: d } }
    c: { loadBalancer: { servers: [ { address: %q } ]%[3]s } }
    d: { loadBalancer: { servers: [ { address: %[2]q } ]%[3]s } }
`, weirtest.Refused(t), weirtest.Serve(t, weirtest.Echo).Addr, weirtest.LongTimeouts("")))
	c := dial(t, r.addr("web"))
	c.say("hello")
	c.Close()
	weirtest.Await(t, time.Minute, func() (got string) {
		const want = "a 1 0 6 map[done:1]\nb 1 0 6 map[done:1]\nc 1 0 0 map[refused:1]\nd 1 0 6 map[done:1]\n"
		for _, s := range r.State().Services {
			got += fmt.Sprintln(s.Name, s.Connections, s.Active, s.BytesIn, s.Ended)
		}
		if got == want {
			return ""
		}
		return "got\n" + got + "want\n" + want
	})
}

func TestReturnOfPrimaryHasTheImpact(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	text := checkedBy("type: redis, role: primary, interval: 20ms, timeout: 1m", a, b)
	r := start(t, strings.Replace(text, "queue: { timeout: 1m }", "holdFor: 10ms, queue: { timeout: 10ms }", 1))
	r.awaitEvent("server is up")
	a.role.Store(redisLoading)
	r.awaitEvent("server is down")
	readToEnd(r.addr("web"))
	checkCause(t, r.failure("queue-timeout"), "in time: all were down or drained", "raise holdFor")
	a.role.Store(redisMaster)
	r.eventually(func() bool {
		return slices.ContainsFunc(r.loop.Events.List(), func(e admin.Event) bool {
			return e.Kind == "backend-up" && strings.HasPrefix(e.Impact, "no primary for ") &&
				strings.HasSuffix(e.Impact, ", 1 client timed out")
		})
	}, "the event of the return has the figures")
}
