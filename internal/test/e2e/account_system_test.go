//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Sessions in the kernel are kept, counted, listed, closed and fenced, whatever has become of their entrypoint and
// service.
func TestKernelSessionsOutliveTheirEntrypoint(t *testing.T) {
	t.Parallel()
	weirtest.PrivateBPFFS(t)
	const config = `
rollout: { allowRemoval: true }
entryPoints:
  %s: { %s, transport: { lifeCycle: { graceTimeOut: %s } } }
tcp:
  routers: { db: { rule: "HostSNI(` + "`*`" + `)", service: %[1]s } }
  services: { %[1]s: { loadBalancer: { activeStandby: true, servers: [ { address: %[4]q }, { address: %q, priority: 1 } ] } } }
`
	for _, tt := range []struct {
		name, entrypoint string
		before, after    forwarding
		grace            string
		upgrade          bool
	}{
		{"relay", "in", "kernel", "relay", "1ms", true},
		{"rename", "new-name", "kernel", "kernel", "1ms", false},
		{"rename and relay", "new-name", "kernel", "relay", "1ms", true},
		{"offloaded", "new-name", "offload", "relay", "1h", true},
		{"no events", "in", "kernel, conntrackEvents: false", "relay", "1ms", false},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			s := &path{lan: newLAN(t, 1)}
			active, standby := s.serve(t, tellPort), s.serve(t, tellPort)
			w := s.balancer.WeirToUpgrade(fmt.Sprintf(config, "in", s.listen(tt.before, 7000), tt.grace, active.Addr, standby.Addr))
			s.awaitKernel(t, w.WeirProcess)
			run := func(line, want string) {
				t.Helper()
				r := s.command(t, append(strings.Fields(line), "--admin", w.Admin)...)
				if r.code != 0 || !strings.Contains(r.stdout, want) {
					t.Fatalf("weir %s: got %+v, want %q", line, r, want)
				}
			}
			var conns []net.Conn
			for i := range 4 {
				conns = append(conns, s.dial(t, addressOf(t, w.WeirProcess, "in")))
				ask(t, conns[i], "before")
			}
			run("connections close --yes --source-port "+ask(t, conns[0], "port"), "closed 1 connection")

			w.Reload(fmt.Sprintf(config, tt.entrypoint, s.listen(tt.after, 7000), tt.grace, active.Addr, standby.Addr))
			if tt.upgrade {
				old := w.Serving()
				run("upgrade --probation 0s", "serves")
				awaitProcessExit(t, old)
			}
			weirtest.Eventually(t, soon, func() bool { return backendAt(t, w.WeirProcess, active.Addr).Active == 3 }, "three are counted")
			run("connections close --yes --entrypoint "+tt.entrypoint+" --source-port "+ask(t, conns[1], "port"), "closed 1 connection")
			ask(t, conns[2], "after")
			run("primary "+tt.entrypoint+" "+standby.Addr, "")
			for i, conn := range conns {
				if _, err := tryAsk(conn, "fenced"); err == nil {
					t.Errorf("session %d still reaches the former server", i)
				}
			}
		})
	}
}

// The kernel's sessions belong to no process for a moment in each upgrade and rollback, but keep their slots.
func TestKernelSessionsKeepTheirSlots(t *testing.T) {
	t.Parallel()
	weirtest.PrivateBPFFS(t)
	for _, by := range []forwarding{"kernel", "offload"} {
		t.Run(string(by), func(t *testing.T) {
			t.Parallel()
			const limit = 10
			var sessions atomic.Int64
			s := &path{lan: newLAN(t, 1)}
			server := s.serve(t, func(conn net.Conn) {
				if _, err := conn.Read([]byte{0}); err == nil { // probes send nothing
					sessions.Add(1)
					tellPort(conn)
				}
			})
			w := s.balancer.WeirToUpgrade(fmt.Sprintf(
				"listen:\n  in: { %s, queue: { timeout: 5m }, servers: [ { address: %q, maxConnections: %d } ] }",
				s.listen(by, 7000), server.Addr, limit))
			s.awaitKernel(t, w.WeirProcess)
			addr := addressOf(t, w.WeirProcess, "in")
			awaitCount := func(n int) {
				t.Helper()
				weirtest.Eventually(t, soon, func() bool { return int(backendAt(t, w.WeirProcess, server.Addr).Active) == n },
					fmt.Sprintf("%d sessions are counted", n))
			}
			var conns []net.Conn
			for i := range limit {
				conns = append(conns, s.dial(t, addr))
				ask(t, conns[i], "before")
				awaitCount(i + 1)
			}
			s.left(t, by, "in", server.Addr)
			for _, probation := range []string{"0s", "0s", "1h"} {
				send(t, s.dial(t, addr), "waiting\n")
				if r := s.command(t, "upgrade", "--probation", probation, "--admin", w.Admin); r.code != 0 {
					t.Fatalf("weir upgrade: %+v", r)
				}
			}
			_ = syscall.Kill(w.Serving(), syscall.SIGKILL)
			awaitLogged(t, w.Log, "this one serves again")
			awaitCount(limit)
			for _, conn := range conns {
				ask(t, conn, "after")
			}
			if n := sessions.Load(); n != limit {
				t.Errorf("the server has had %d sessions, want %d", n, limit)
			}
			for _, conn := range conns {
				conn.Close()
			}
			weirtest.Eventually(t, soon, func() bool { return sessions.Load() == limit+3 }, "the waiting clients are served")
		})
	}
}
