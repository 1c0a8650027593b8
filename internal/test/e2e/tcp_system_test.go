//go:build system

package e2e_test

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// service returns a configuration with the entrypoint "in" and the service "echo". keys are those of its loadBalancer.
func service(sections, keys string, args ...any) string {
	return strings.Replace(fmt.Sprintf(relay, sections, "", ""), `servers: [ { address: "" } ]`, fmt.Sprintf(keys, args...)+", slowStart: 0s", 1)
}

// who returns which server a new connection reaches.
func (s *path) who(t *testing.T, addr string) string {
	t.Helper()
	conn := s.dial(t, addr)
	defer conn.Close()
	return ask(t, conn, "who")
}

func TestWeightsOfServers(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		light, heavy, none := s.serve(t, weirtest.WhoWhenAsked("light")), s.serve(t, weirtest.WhoWhenAsked("heavy")), s.serve(t, weirtest.WhoWhenAsked("none"))
		w := s.start(t, service("", "servers: [ { address: %q, weight: 1 }, { address: %q, weight: 3 }, { address: %q, weight: 0 } ]", light.Addr, heavy.Addr, none.Addr))
		addr, got := addressOf(t, w, "in"), make(map[string]int)
		for range 400 {
			got[s.who(t, addr)]++
		}
		if got["light"] < 45 || got["light"] > 155 || got["none"] > 0 { // six standard deviations of a random choice
			t.Errorf("the servers have got %v, want about 100 and 300", got)
		}
		awaitMetric(t, w, `weir_entrypoint_connections_total{entrypoint="in"}`, 400)
		awaitMetric(t, w, `weir_entrypoint_active_connections{entrypoint="in"}`, 0)
		if n := backendAt(t, w, light.Addr).Connections; n != got["light"] {
			t.Errorf("weir counts %d connections to a server that has got %d", n, got["light"])
		}
	})
}

// A client that waits for a server that is down sends nothing more. It has to learn of the end all the same, and so has the server.
func TestSilentConnectionsEndWithTheirServer(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		server := s.serve(t, weirtest.Echo)
		w := s.start(t, service("", "servers: [ { address: %q } ], onUnhealthy: close, healthCheck: { type: tcp, interval: 100ms, timeout: 2s, fall: 1 }", server.Addr))
		conn := s.dial(t, addressOf(t, w, "in"))
		if err := conn.SetKeepAlive(false); err != nil {
			t.Fatal(err)
		}
		ask(t, conn, "before")
		server.Refuse()
		if rest, err := io.ReadAll(conn); isTimeout(err) || len(rest) > 0 {
			t.Errorf("the connection ends with %q, %v", rest, err)
		}
		weirtest.Eventually(t, soon, func() bool { return server.Active() == 0 }, "the server has seen the end")
	})
}

// A connection that begins just before its server is drained, held or removed is one like any other.
func TestYoungConnectionsCount(t *testing.T) {
	t.Parallel()
	test := func(t *testing.T, s *path) {
		server, next := s.serve(t, weirtest.Echo), s.serve(t, weirtest.Echo)
		w := s.start(t, service("", "servers: [ { address: %q } ]", server.Addr))
		conn := s.dial(t, addressOf(t, w, "in"))
		ask(t, conn, "before")
		var held admin.Held
		status, answer := w.Post("/api/v1/hold", `{ "service": "echo", "for": "10m" }`)
		if json.Unmarshal([]byte(answer), &held) != nil || len(held.Nodes) != 1 || held.Nodes[0].Open == 0 {
			t.Errorf("a hold finds nothing under way: status %d: %s", status, answer)
		}
		w.Reload(s.moved(service("", "servers: [ { address: %q } ]", next.Addr)))
		if b := backendAt(t, w, server.Addr); !b.Draining || b.Active == 0 {
			t.Errorf("the removed server is %+v", b)
		}
		weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, server.Addr).Active == 1 }, "weir counts the connection once")
		ask(t, conn, "after")
	}
	onBothPaths(t, test)
	t.Run("kernel without events", func(t *testing.T) { test(t, &path{newLAN(t, 1), "kernel", ", conntrackEvents: false"}) })
}

// Clients of a held service wait, and get their server when it is released.
func TestHeldConnections(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		server := s.serve(t, weirtest.Echo)
		w := s.start(t, service("", "servers: [ { address: %q } ]", server.Addr))
		if r := s.command(t, "hold", "echo", "--for", "10m", "--admin", w.Admin); r.code != 0 {
			t.Fatal(r.stderr)
		}
		conn := s.dial(t, addressOf(t, w, "in"))
		send(t, conn, "held\n")
		weirtest.Eventually(t, soon, func() bool {
			var services []struct{ Waiting int }
			w.JSON("/api/v1/services", &services)
			return services[0].Waiting == 1
		}, "the client waits")
		if r := s.command(t, "release", "echo", "--admin", w.Admin); r.code != 0 {
			t.Fatal(r.stderr)
		}
		if got, err := readLine(conn); got != "held" || err != nil {
			t.Errorf("after the release, the answer is %q, %v", got, err)
		}
	})
}

// Connections go on through upgrades, and are in the access log once.
func TestConnectionsOutliveUpgrades(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		log := filepath.Join(t.TempDir(), "access.log")
		w := s.balancer.WeirToUpgrade(s.moved(service("accessLog: { path: "+log+" }", "servers: [ { address: %q } ]", s.serve(t, weirtest.Echo).Addr)))
		s.awaitKernel(t, w.WeirProcess)
		addr := addressOf(t, w.WeirProcess, "in")
		var open []net.Conn
		for range 2 {
			open = append(open, s.dial(t, addr))
			ask(t, open[len(open)-1], "before")
			if r := s.command(t, "upgrade", "--probation", "0s", "--admin", w.Admin); r.code != 0 {
				t.Fatal(r.stderr)
			}
		}
		for _, conn := range append(open, s.dial(t, addr)) {
			ask(t, conn, "after")
			s.closeForGood(t, w.WeirProcess, conn, log)
		}
		if all := readLog(t, log); len(all) != 3 {
			t.Errorf("the access log has %+v", all)
		}
	})
}

// closeForGood closes a connection and waits for its record, which the kernel would keep for two minutes.
func (s *path) closeForGood(t *testing.T, w *weirtest.WeirProcess, conn net.Conn, log string) {
	t.Helper()
	if s.by == "kernel" {
		weirtest.Run(s.balancer.T(t), "sysctl", "-w", "net.netfilter.nf_conntrack_tcp_timeout_time_wait=0")
		weirtest.Eventually(t, soon, func() bool {
			_, list := w.Get("/api/v1/connections")
			return strings.Contains(list, conn.LocalAddr().String())
		}, "weir knows the connection")
	}
	conn.Close()
	weirtest.Eventually(t, soon, func() bool {
		weirtest.Run(s.balancer.T(t), "conntrack", "-L") // removes what has expired
		return slices.ContainsFunc(readLog(t, log), func(r record) bool {
			return r.ClientAddr == conn.LocalAddr().String() && r.Reason == "done" && r.BytesOut > 0
		})
	}, "the access log has the connection")
}

// The kernel reports connections that began while no weir was there, and on hosts where it reports no others.
func TestKernelReportsConnectionsFromBeforeTheStart(t *testing.T) {
	t.Parallel()
	s := &path{lan: newLAN(t, 1), by: "kernel"}
	weirtest.Run(s.balancer.T(t), "sysctl", "-w", "net.netfilter.nf_conntrack_events=0")
	log := filepath.Join(t.TempDir(), "access.log")
	config := service("accessLog: { path: "+log+" }", "servers: [ { address: %q } ]", s.serve(t, weirtest.Echo).Addr)
	w := s.start(t, strings.Replace(config, ":0", ":7000", 1))
	addr := addressOf(t, w, "in")
	w.Kill()
	conn := s.dial(t, addr)
	ask(t, conn, "without weir")
	w.Start()
	s.closeForGood(t, w, conn, log)
}

// A connection has no events if no process of the machine read any when it began. Other tests do, so here a former weir turns them off.
func TestKernelRecordsConnectionsWithoutEvents(t *testing.T) {
	t.Parallel()
	s := &path{lan: newLAN(t, 1), by: "kernel"}
	log := filepath.Join(t.TempDir(), "access.log")
	config := service("accessLog: { path: "+log+" }", "servers: [ { address: %q } ]", s.serve(t, weirtest.Echo).Addr)
	config = s.moved(strings.Replace(config, ":0", ":7000", 1))
	w := s.weir(t, strings.Replace(config, "forwarding: kernel", "forwarding: kernel, conntrackEvents: false", 1))
	conn := s.dial(t, addressOf(t, w, "in"))
	ask(t, conn, "before")
	w.Kill()
	w.Write(config)
	w.Start()
	awaitMetric(t, w, `weir_entrypoint_active_connections{entrypoint="in"}`, 1)
	conn.Close()
	w.Stop()
	if all := readLog(t, log); len(all) != 1 || all[0].ClientAddr != conn.LocalAddr().String() || all[0].BytesOut == 0 {
		t.Errorf("the access log has %+v", all)
	}
}

// With conntrackEvents: false the access log has no connections, not even those that a listing has found.
func TestKernelWithoutEventsWritesNoRecords(t *testing.T) {
	t.Parallel()
	s := &path{newLAN(t, 1), "kernel", ", conntrackEvents: false"}
	log := filepath.Join(t.TempDir(), "access.log")
	config := service("accessLog: { path: "+log+" }", "servers: [ { address: %q } ]", s.serve(t, weirtest.Echo).Addr)
	w := s.start(t, strings.Replace(config, ":0", ":7000", 1))
	conn := s.dial(t, addressOf(t, w, "in"))
	ask(t, conn, "before")
	w.Kill()
	w.Start() // lists connections at once
	awaitMetric(t, w, `weir_entrypoint_active_connections{entrypoint="in"}`, 1)
	conn.Close()
	w.Stop()
	if all := readLog(t, log); len(all) > 0 {
		t.Errorf("the access log has %+v", all)
	}
}

// conntrackEvents: false is for one entrypoint. Events come in order, so those of its connections would come before that of a later one.
func TestKernelWithoutEvents(t *testing.T) {
	t.Parallel()
	s := &path{lan: newLAN(t, 1), by: "kernel"}
	server := s.serve(t, weirtest.WhoWhenAsked("one")).Addr
	config := s.moved(tcpSites(tcpSite{"quiet", "127.0.0.1:7000", server}, tcpSite{"counted", "127.0.0.1:7001", server}))
	w := s.weir(t, strings.Replace(config, "forwarding: kernel", "forwarding: kernel, conntrackEvents: false", 1))
	const short = 20
	for range short {
		s.who(t, addressOf(t, w, "quiet"))
	}
	ask(t, s.dial(t, addressOf(t, w, "counted")), "who")
	awaitMetric(t, w, `weir_entrypoint_connections_total{entrypoint="counted"}`, 1)
	if n := metrics(t, w)[`weir_entrypoint_connections_total{entrypoint="quiet"}`]; n > short/2 { // a listing may find one or two
		t.Errorf("%v of %d short connections are counted", n, short)
	}
}
