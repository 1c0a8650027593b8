//go:build system

package e2e_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestMariaDB tests a protocol in which the server speaks first. An entrypoint with only a catch-all connects at once. One
// that has to look for TLS connects when the client has sent nothing for the sniffing timeout.
func TestMariaDB(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	server := weirtest.MariaDB(s.servers[0].T(t), weirtest.MariaDBOptions{Settings: map[string]string{"max_connect_errors": "5"}})
	w := s.weir(t, fmt.Sprintf(`
entryPoints:
  %[4]s
  mixed: { %[5]s, transport: { sniffTimeout: 500ms } }
tcp:
  routers:
    plain: { entryPoints: [plain, plain-kernel, mixed], rule: "HostSNI(%[1]s*%[1]s)", service: shop }
    other: { entryPoints: [mixed], rule: "HostSNI(%[1]sother.db.test%[1]s)", tls: { passthrough: true }, service: other }
  services:
    shop:  { loadBalancer: { servers: [ { address: "%[2]s" } ], healthCheck: { type: mysql, user: weir, interval: 5ms, timeout: 1m } } }
    other: { loadBalancer: { servers: [ { address: "%[3]s" } ] } }
`, "`", server.Addr, weirtest.Refused(t), s.listenBothWays("plain", 0), s.listen("relay", 0)))
	awaitHealth(t, w, server.Addr, "up")
	query := func(t *testing.T, entrypoint string) {
		t.Helper()
		got := weirtest.Run(s.client.T(t), "mariadb", "--no-defaults", "--protocol=TCP", "-h", s.balancer.Addr.String(), "-P", portOf(addressOf(t, w, entrypoint)),
			"-u", "weir", "-N", "-B", "-e", "SELECT 6 * 7")
		if strings.TrimSpace(got) != "42" {
			t.Errorf("answer %q, want 42", got)
		}
	}
	t.Run("only a catch-all", func(t *testing.T) { query(t, "plain") })
	t.Run("forwarded by the kernel", func(t *testing.T) { query(t, "plain-kernel") })
	t.Run("with a router for TLS", func(t *testing.T) {
		start := time.Now()
		query(t, "mixed")
		if d := time.Since(start); d < 500*time.Millisecond {
			t.Errorf("served after %v: the entrypoint did not look for TLS", d)
		}
	})
	t.Run("probed 300 times", func(t *testing.T) {
		weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, server.Addr).Checks >= 300 }, "300 probes")
		if n := backendAt(t, w, server.Addr).CheckFailures; n != 0 {
			t.Errorf("%d probes failed", n)
		}
		for line := range strings.Lines(server.Query("SHOW GLOBAL STATUS LIKE 'Aborted_connects'")) {
			if f := strings.Fields(line); len(f) == 2 && f[1] != "0" {
				t.Errorf("the server counts %s %s, with which it would block a host", f[1], f[0])
			}
		}
		query(t, "plain")
	})
}
