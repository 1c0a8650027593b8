//go:build system

package e2e_test

import (
	"fmt"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestPostgresCancel sends SIGINT to psql during a query. psql then sends a cancel request on a new connection, without TLS.
// It must reach the right one of two servers.
func TestPostgresCancel(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	on, certificate := s.servers[0].T(t), weirtest.CA(t).Server("pg.db.test")
	servers := []*weirtest.PostgresServer{namedPostgres(on, "one", certificate), namedPostgres(on, "two", certificate)}
	w := s.weir(t, fmt.Sprintf(`
entryPoints:
  plain: { %[6]s }
  named: { %[6]s }
  ended: { %[6]s }
  kernel: { %[7]s }
tcp:
  routers:
    plain: { entryPoints: [plain], rule: "HostSNI(%[1]s*%[1]s)", service: unchecked }
    kernel: { entryPoints: [kernel], rule: "HostSNI(%[1]s*%[1]s)", service: sticky }
    named: { entryPoints: [named], rule: "HostSNI(%[1]spg.db.test%[1]s)", tls: { passthrough: true }, service: pg }
    ended: { entryPoints: [ended], rule: "HostSNI(%[1]spg.db.test%[1]s)", tls: {}, service: pg }
  services:
    unchecked: { loadBalancer: { servers: [ { address: "%[2]s" }, { address: "%[3]s" } ] } }
    sticky: { loadBalancer: { servers: [ { address: "%[2]s" }, { address: "%[3]s" } ], strategy: hrw } }
    pg: { loadBalancer: { servers: [ { address: "%[2]s" }, { address: "%[3]s" } ], healthCheck: { timeout: 1m, type: postgres } } }
tls:
  certificates: [ { certFile: %[4]s, keyFile: %[5]s } ]
`, "`", servers[0].Addr, servers[1].Addr, certificate.CertFile, certificate.KeyFile, s.listen("relay", 0), s.listen("kernel", 0)))
	for _, tt := range []struct{ entrypoint, options string }{
		{"plain", "sslmode=disable"}, {"plain", "sslmode=require"}, {"named", "sslmode=require"}, {"ended", "sslmode=require"},
	} {
		t.Run(tt.entrypoint+" "+tt.options, func(t *testing.T) {
			addr, hit := addressOf(t, w, tt.entrypoint), map[int]bool{}
			for i := 0; len(hit) < len(servers); i++ {
				if i == 10 {
					t.Fatalf("%d successive sessions are all on one server", i)
				}
				if at := interrupted(t, s, addr, tt.options, servers); hit[at] {
					// The cancel request counted in the round robin.
					if out, err := psql(s.client.T(t), addr, "pg.db.test", tt.options, "SELECT 1"); err != nil {
						t.Fatal(out, err)
					}
				} else {
					hit[at] = true
				}
			}
		})
	}
	t.Run("forwarded by the kernel", func(t *testing.T) { interrupted(t, s, addressOf(t, w, "kernel"), "sslmode=require", servers) })
}

// interrupted runs a long query, interrupts psql once a server has received it, and returns the index of the server.
func interrupted(t *testing.T, s *lan, addr, options string, servers []*weirtest.PostgresServer) int {
	t.Helper()
	host, port, _ := strings.Cut(addr, ":")
	dsn := fmt.Sprintf("host=pg.db.test hostaddr=%s port=%s user=postgres dbname=postgres %s", host, port, options)
	cmd := s.client.Command("psql", "-XAtqc", "SELECT pg_sleep(600)", dsn)
	var said strings.Builder
	cmd.Stdout, cmd.Stderr = &said, &said
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	defer func() { _ = cmd.Process.Kill() }()
	at := -1
	weirtest.Eventually(t, time.Minute, func() bool {
		for i, s := range servers {
			if s.Query("SELECT count(*) FROM pg_stat_activity WHERE query LIKE 'SELECT pg_sleep%' AND wait_event = 'PgSleep'") == "1\n" {
				at = i
			}
		}
		return at >= 0
	}, "a server runs the query")
	if err := cmd.Process.Signal(syscall.SIGINT); err != nil {
		t.Fatal(err)
	}
	ended := make(chan struct{})
	go func() { defer close(ended); _ = cmd.Wait() }() // its output is checked below
	select {
	case <-ended:
	case <-time.After(time.Minute):
		t.Fatal("the query runs on")
	}
	if !strings.Contains(said.String(), "canceling statement due to user request") {
		t.Fatalf("psql says %q", said.String())
	}
	return at
}
