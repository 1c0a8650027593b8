//go:build system

package e2e_test

import (
	"encoding/binary"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// sendPostgres sends a message, and waits until the server is ready for the next one.
func sendPostgres(t *testing.T, conn net.Conn, kind, body string) {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(soon)) // fails only if conn is closed
	_, err := conn.Write(append(binary.BigEndian.AppendUint32([]byte(kind), uint32(4+len(body))), body...))
	if err == nil {
		_, err = untilReady(conn)
	}
	if err != nil {
		t.Fatalf("send %q: %v", body, err)
	}
}

func beginTransaction(t *testing.T, addr string) net.Conn {
	t.Helper()
	conn := dial(t, addr)
	sendPostgres(t, conn, "", "\x00\x03\x00\x00user\x00postgres\x00\x00")
	sendPostgres(t, conn, "Q", "BEGIN\x00")
	return conn
}

// awaitChecks waits until the first server has been probed n more times.
func awaitChecks(t *testing.T, w *weirtest.WeirProcess, n int) {
	t.Helper()
	checks := func() int {
		var all []struct{ Checks int }
		w.JSON("/api/v1/backends", &all)
		return all[0].Checks
	}
	want := checks() + n
	weirtest.Eventually(t, 2*soon, func() bool { return checks() >= want }, "the server is probed again")
}

func databaseConfig(check string, servers ...string) string {
	const format = `listen: { pg: { address: "127.0.0.1:0", servers: [%s], holdFor: 1m,
  healthCheck: { type: postgres, role: primary, interval: 100ms, %s } } }
`
	return fmt.Sprintf(format, `"`+strings.Join(servers, `", "`)+`"`, check)
}

// A primary that is shutting down keeps its sessions, also through an upgrade, until it is replaced.
func TestShutdownKeepsSessionsUntilReplaced(t *testing.T) {
	t.Parallel()
	first := weirtest.Postgres(t, weirtest.PostgresOptions{})
	second := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: first})
	w := weirtest.WeirToUpgrade(t, databaseConfig("user: postgres, timeout: 1m", first.Addr, second.Addr))
	conn := beginTransaction(t, addressOf(t, w.WeirProcess, "pg"))
	first.Signal(syscall.SIGTERM) // a smart shutdown
	awaitHealth(t, w.WeirProcess, first.Addr, "down")
	upgradeWeir(t, w, "--probation", "0s")
	awaitChecks(t, w.WeirProcess, 3)
	sendPostgres(t, conn, "Q", "COMMIT\x00")
	second.Query("SELECT pg_promote()")
	awaitEnd(t, conn)
}

// The check waits in PgBouncer's full pool for longer than a silent server keeps its sessions.
func TestFullPgBouncerKeepsSessions(t *testing.T) {
	t.Parallel()
	pooler := weirtest.PgBouncer(t, weirtest.Postgres(t, weirtest.PostgresOptions{}).Addr)
	w := weirtest.Weir(t, databaseConfig("user: postgres, timeout: 2s, fall: 1", pooler.Addr))
	conn := beginTransaction(t, addressOf(t, w, "pg"))
	const defaultPoolSize = 20
	for range defaultPoolSize - 1 {
		beginTransaction(t, pooler.Addr)
	}
	awaitHealth(t, w, pooler.Addr, "down")
	_ = conn.SetReadDeadline(time.Now().Add(32 * time.Second))
	if _, err := untilReady(conn); !os.IsTimeout(err) {
		t.Fatalf("the session has ended: %v", err)
	}
	sendPostgres(t, conn, "Q", "COMMIT\x00")
}

func TestProxyReadsPgpassAgain(t *testing.T) {
	t.Parallel()
	server := weirtest.Postgres(t, weirtest.PostgresOptions{})
	server.Query("CREATE ROLE weir LOGIN PASSWORD 'rotated'")
	write := func(path, text string) {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(strings.TrimSpace(server.Query("SHOW hba_file")), "local all all trust\nhost all weir all scram-sha-256\nhost all all all trust\n")
	server.Stop()
	server.Start()
	home, addr := t.TempDir(), weirtest.FreeAddr(t)
	write(filepath.Join(home, ".pgpass"), server.Addr+":*:weir:former\n")
	env := []string{"HOME=" + home, "PGUSER=", "PGPASSWORD=", "PGPASSFILE="}
	admin := startReady(t, env, "proxy", "--from", "postgres://"+addr, "--to", server.Addr)
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(weir(t, "status", "--admin", admin).stdout, "password authentication failed")
	}, "the former password is rejected")
	write(filepath.Join(home, ".pgpass"), server.Addr+":*:weir:rotated\n")
	weirtest.Eventually(t, soon, func() bool { return postgresSession(addr) == nil }, "the new password is used")
}
