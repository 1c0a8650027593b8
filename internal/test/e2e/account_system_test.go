//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// Sessions in the kernel are kept, counted, listed, closed and fenced, whatever has become of their entrypoint.
func TestKernelSessionsOutliveTheirEntrypoint(t *testing.T) {
	t.Parallel()
	weirtest.PrivateBPFFS(t)
	const config = `
rollout: { allowRemoval: true }
entryPoints:
  %s: { %s, transport: { lifeCycle: { graceTimeOut: %s } } }
tcp:
  routers: { db: { rule: "HostSNI(` + "`*`" + `)", service: db } }
  services: { db: { loadBalancer: { activeStandby: true, servers: [ { address: %q }, { address: %q, priority: 1 } ] } } }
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
			run("primary db "+standby.Addr, "")
			for i, conn := range conns {
				if _, err := tryAsk(conn, "fenced"); err == nil {
					t.Errorf("session %d still reaches the former server", i)
				}
			}
		})
	}
}
