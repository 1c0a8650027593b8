//go:build system

package server

import (
	"fmt"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestTLSToPostgres has clients without TLS reach a PostgreSQL that insists on it, whether they ask for it first or not.
func TestTLSToPostgres(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	db := weirtest.Postgres(t, weirtest.PostgresOptions{TLS: ca.Server("db.test")})
	r := start(t, fmt.Sprintf(`
entryPoints: { db: { address: "127.0.0.1:0" } }
tcp:
  routers:  { db: { rule: "HostSNI(`+"`*`"+`)", service: db } }
  services: { db: { loadBalancer: { healthCheck: { type: postgres, timeout: 1m }, serversTransport: { tls: { serverName: db.test, rootCAs: %s } }, servers: [ { address: %q } ] } } }
`, ca.File, db.Addr))
	for _, mode := range []string{"disable", "prefer"} {
		out := weirtest.Run(t, "psql", "-XAtq", "-d", db.DSN(r.addr("db"), "sslmode="+mode), "-c", "SELECT ssl FROM pg_stat_ssl WHERE pid = pg_backend_pid()")
		if strings.TrimSpace(out) != "t" {
			t.Errorf("sslmode %s: TLS between weir and the server: %s", mode, out)
		}
	}
	address := db.DSN(r.addr("db"), "sslmode=disable")
	db.Stop()
	r.eventually(func() bool { return r.backend(db.Addr).Health == "down" }, "the database is down")
	if out, err := weirtest.TryRun(t, "psql", "-d", address, "-c", "SELECT 1"); err == nil || !strings.Contains(out, "no server takes connections at the moment") {
		t.Errorf("without a server, psql says %v: %s", err, out)
	}
}
