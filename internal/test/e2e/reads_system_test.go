//go:build system

package e2e_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// awaitAdvice waits until the first problem contains a text. An empty text waits until there are no problems.
func awaitAdvice(t *testing.T, w *weirtest.WeirProcess, want string) {
	t.Helper()
	weirtest.Await(t, time.Minute, func() string {
		var status admin.Findings
		w.JSON("/api/v1/status", &status)
		got := status.Problems
		if (want == "" && len(got) == 0) || (want != "" && len(got) > 0 && strings.Contains(fmt.Sprint(got[0]), want)) {
			return ""
		}
		return fmt.Sprintf("got the problems %v, want %q", got, want)
	})
}

// readPortNode starts a weir with the entrypoints db and db-read.
func readPortNode(t *testing.T, kind string, servers ...string) *weirtest.WeirProcess {
	t.Helper()
	return weirtest.WeirToUpgrade(t, fmt.Sprintf(`
listen:
  db:
    address: %q
    readPort: %d
    servers: ["%s"]
    holdFor: 1m
    healthCheck: {type: %s, role: primary, interval: 100ms, timeout: 1m}
`, weirtest.FreeAddr(t), weirtest.FreePort(t), strings.Join(servers, `", "`), kind)).WeirProcess
}

func TestPostgresReadPort(t *testing.T) {
	t.Parallel()
	primary := weirtest.Postgres(t, weirtest.PostgresOptions{})
	primary.Query("CREATE ROLE weir LOGIN")
	a := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: primary})
	b := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: primary})
	w := readPortNode(t, "postgres", primary.Addr, a.Addr, b.Addr)
	dsn := primary.DSN(addressOf(t, w, "db-read"), "")
	reaches := func(s *weirtest.PostgresServer) bool {
		out, _ := weirtest.TryRun(t, "psql", "-XAtqc", "SHOW port", dsn)
		return strings.TrimSpace(out) == portOf(s.Addr)
	}
	weirtest.Eventually(t, soon, func() bool {
		var all []admin.Backend
		w.JSON("/api/v1/backends", &all)
		return len(slices.DeleteFunc(all, func(b admin.Backend) bool { return b.Health != "up" || b.ReplicationError != "" })) == 3
	}, "the primary and both replicas are up")
	weirtest.Run(t, "pg_dump", "-Fd", "-j3", "-f", t.TempDir()+"/dump", dsn)
	if !reaches(a) {
		a, b = b, a
	}
	a.Query("ALTER SYSTEM SET primary_conninfo = ''")
	a.Query("SELECT pg_reload_conf()")
	awaitAdvice(t, w, "replication-broken warning failed server "+a.Addr)
	var status admin.Status
	w.JSON("/api/v1/status", &status)
	if got := status.Primaries[0].Standbys; got != 1 || !reaches(b) {
		t.Errorf("got %d healthy standbys, want 1, which gets the reads", got)
	}
	if got := weir(t, "drain", "db", b.Addr, "--admin", w.Admin); !strings.Contains(got.stderr, "drain db-read-replicas "+b.Addr) {
		t.Errorf("got %+v, want the command that stops the reads", got)
	}
	command(t, w, "undrain", "db", b.Addr)
	command(t, w, "drain", "db-read-replicas", b.Addr)
	if !reaches(primary) {
		t.Error("with only a broken replica, reads do not reach the primary")
	}
	command(t, w, "upgrade")
	if !reaches(primary) {
		t.Error("after an upgrade, reads do not reach the primary")
	}
	if got := weir(t, "drain", "db", primary.Addr, "--admin", w.Admin); !strings.Contains(got.stderr, "last usable server") {
		t.Errorf("got %+v, want a warning", got)
	}
	awaitAdvice(t, w, "weir undrain")
	command(t, w, "undrain", "db", primary.Addr)
	primary.Stop()
	awaitAdvice(t, w, "promote a replica")
	if !reaches(a) {
		t.Error("reads do not reach the last resort")
	}
}

// An idle session leaves a replica that exceeds maxLag, but a dump that pauses there completes.
func TestPausedDumpStaysOnStaleReplica(t *testing.T) {
	t.Parallel()
	primary := weirtest.Postgres(t, weirtest.PostgresOptions{})
	primary.Query("CREATE ROLE weir LOGIN; CREATE TABLE t AS SELECT repeat('x', 1000) FROM generate_series(1, 20000)")
	replica := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: primary})
	w := weirtest.Weir(t, fmt.Sprintf(`
listen:
  db:
    address: %q
    readPort: %d
    servers: [%q, %q]
    healthCheck: {type: postgres, role: primary, interval: 100ms, timeout: 1m, maxLag: 200ms}
`, weirtest.FreeAddr(t), weirtest.FreePort(t), primary.Addr, replica.Addr))
	addr := addressOf(t, w, "db-read")
	weirtest.Eventually(t, soon, func() bool {
		out, _ := weirtest.TryRun(t, "psql", "-XAtqc", "SELECT pg_is_in_recovery()", primary.DSN(addr, ""))
		return strings.TrimSpace(out) == "t"
	}, "reads reach the replica")

	dump := exec.CommandContext(t.Context(), "pg_dump", primary.DSN(addr, ""))
	output, err := dump.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := dump.Start(); err != nil {
		t.Fatal(err)
	}
	if _, err := io.CopyN(io.Discard, output, 100_000); err != nil {
		t.Fatal(err)
	}
	idle, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.IPv4(127, 0, 0, 2)}}).Dial("tcp", addr)
	if err != nil {
		t.Fatal(err)
	}
	defer idle.Close()
	if _, err := io.WriteString(idle, "\x00\x00\x00\x25\x00\x03\x00\x00user\x00weir\x00database\x00postgres\x00\x00"); err != nil {
		t.Fatal(err)
	}
	_ = idle.SetReadDeadline(time.Now().Add(2 * time.Minute)) // fails only if it is closed
	if _, err := idle.Read(make([]byte, 1)); err != nil {
		t.Fatal(err)
	}

	replica.Query("SELECT pg_wal_replay_pause()")
	weirtest.Eventually(t, soon, func() bool {
		return strings.TrimSpace(replica.Query("SELECT pg_get_wal_replay_pause_state()")) == "paused"
	}, "the replay pauses")
	primary.Query("INSERT INTO t VALUES ('new')")
	if _, err := io.Copy(io.Discard, idle); err != nil {
		t.Fatalf("the idle session was not closed: %v", err)
	}
	awaitAdvice(t, w, "still read from it: 1")
	rest, err := io.ReadAll(output)
	if err := errors.Join(err, dump.Wait()); err != nil || !bytes.Contains(rest, []byte("dump complete")) {
		t.Errorf("the dump is incomplete: %v", err)
	}
}

func TestMariaDBBrokenReplica(t *testing.T) {
	t.Parallel()
	start := func(id string) *weirtest.MariaDBServer {
		return weirtest.MariaDB(t, weirtest.MariaDBOptions{Flags: []string{"--log-bin=log", "--server-id=" + id}})
	}
	primary, replica := start("1"), start("2")
	primary.Query("CREATE DATABASE d; CREATE TABLE d.t (i int PRIMARY KEY)")
	host, port, _ := net.SplitHostPort(primary.Addr)
	at := strings.Fields(primary.Query("SHOW MASTER STATUS"))
	replica.Query(fmt.Sprintf("CREATE DATABASE d; CREATE TABLE d.t (i int PRIMARY KEY) SELECT 1 i; "+
		"SET GLOBAL read_only = ON; CHANGE MASTER TO master_host='%s', "+
		"master_port=%s, master_user='weir', master_log_file='%s', master_log_pos=%s; START SLAVE", host, port, at[0], at[1]))
	w := readPortNode(t, "mysql", primary.Addr, replica.Addr)
	primary.Query("INSERT INTO d.t VALUES (1)")
	awaitAdvice(t, w, "its SQL thread has stopped (error 1062")
	replica.Query("DELETE FROM d.t; START SLAVE")
	awaitAdvice(t, w, "")
}

func TestPatroniDetachedReplica(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 2)
	on := s.balancer.T(t)
	etcd := s.balancer.Addr.String() + ":2379"
	args := []string{
		"--data-dir", t.TempDir(), "--unsafe-no-fsync", "--listen-client-urls", "http://" + etcd,
		"--advertise-client-urls", "http://" + etcd,
	}
	s.balancer.Start("etcd", args, nil, func(p *weirtest.Process) bool { return strings.Contains(p.Log(), "ready to serve") })
	leader, replica := weirtest.Patroni(s.servers[0].T(t), "a", etcd), weirtest.Patroni(s.servers[1].T(t), "b", etcd)
	s.balancer.Weir(fmt.Sprintf(`listen: {db: {address: ":5432", readPort: 5433, servers: [%q, %q], healthCheck: {type: patroni}}}`,
		leader.Addr, replica.Addr))
	const readPort = "postgres://postgres@127.0.0.1:5433"
	eventuallyRun(on, "t", "psql", "-XAtc", "SELECT pg_is_in_recovery()", readPort)
	eventuallyRun(on, "streaming", "psql", "-XAtc", "SELECT status FROM pg_stat_wal_receiver", "postgres://postgres@"+replica.Addr)
	// The leader stops accepting replication, and then writes.
	hba := strings.TrimSpace(weirtest.Run(on, "psql", "-XAtc", "SHOW hba_file", "postgres://postgres@"+leader.Addr))
	if err := os.WriteFile(hba, []byte("host all all all trust\nlocal all all trust\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	weirtest.Run(on, "psql", "-Xc", "SELECT pg_reload_conf()",
		"-c", "SELECT pg_terminate_backend(pid, 60000) FROM pg_stat_activity WHERE backend_type = 'walsender'",
		"-c", "CREATE TABLE t ()", "postgres://postgres@"+leader.Addr)
	eventuallyRun(on, "f", "psql", "-XAtc", "SELECT pg_is_in_recovery()", readPort)
}

func TestSentinelProblems(t *testing.T) {
	t.Parallel()
	master := weirtest.Redis(t, weirtest.RedisOptions{})
	a, b := weirtest.RedisSentinel(t, "m", master.Addr), weirtest.RedisSentinel(t, "m", master.Addr)
	a.Kill()
	w := weirtest.Weir(t, fmt.Sprintf(`
listen:
  db:
    address: "127.0.0.1:0"
    servers: [%q]
    healthCheck: {type: redis, role: primary, timeout: 1m, sentinel: {master: m, servers: [%q, %q]}}
`, master.Addr, a.Addr, b.Addr))
	awaitHealth(t, w, master.Addr, "up")
	awaitAdvice(t, w, "sentinel-down warning")
	b.Pause()
	awaitAdvice(t, w, "sentinel-down critical")
	b.Resume()
	a.Start()
	awaitAdvice(t, w, "")
}

// TestPausedPgBouncerHidesSwitchover follows the manual while clients write in sessions that stay open.
func TestPausedPgBouncerHidesSwitchover(t *testing.T) {
	t.Parallel()
	first := weirtest.Postgres(t, weirtest.PostgresOptions{})
	first.Query("CREATE ROLE weir LOGIN; CREATE TABLE t ()")
	second := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: first})
	weirtest.Eventually(t, soon, func() bool {
		return strings.Contains(first.Query("SELECT state FROM pg_stat_replication"), "streaming")
	}, "the replica is connected")
	w, addr := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres, role: primary }", first, second)
	bouncer := weirtest.PgBouncer(t, addr)
	console := func(command string) {
		weirtest.Run(t, "psql", "-Xc", command, first.DSN(bouncer.Addr, "dbname=pgbouncer"))
	}
	var written atomic.Int64
	var clients sync.WaitGroup
	ctx, stop := context.WithCancel(t.Context())
	defer clients.Wait()
	defer stop()
	for range 4 {
		conn := dial(t, bouncer.Addr)
		clients.Go(func() {
			if err := insertUntilDone(ctx, conn, &written); err != nil {
				t.Errorf("a client got an error: %v", err)
			}
		})
	}
	awaitWrites := func() {
		want := written.Load() + 100
		weirtest.Eventually(t, soon, func() bool { return written.Load() >= want }, "100 more writes succeed")
	}
	awaitWrites()
	console("PAUSE postgres")
	first.Stop()
	second.Query("SELECT pg_promote()")
	console("RESUME postgres")
	awaitWrites()
	stop()
	clients.Wait()
	if got := strings.TrimSpace(second.Query("SELECT count(*) FROM t")); got != fmt.Sprint(written.Load()) {
		t.Errorf("got %s rows, want %d", got, written.Load())
	}
	awaitAdvice(t, w, "server-down warning down server "+first.Addr)
}

// insertUntilDone logs in, and counts the acknowledged inserts.
func insertUntilDone(ctx context.Context, conn net.Conn, written *atomic.Int64) error {
	exchange := func(kind, body string) error {
		_ = conn.SetDeadline(time.Now().Add(2 * soon)) // fails only if conn is closed
		if _, err := fmt.Fprintf(conn, "%s\x00\x00\x00%c%s", kind, 4+len(body), body); err != nil {
			return err
		}
		_, err := untilReady(conn)
		return err
	}
	const asJDBC = "extra_float_digits\x002\x00"
	if err := exchange("", "\x00\x03\x00\x00user\x00postgres\x00"+asJDBC+"\x00"); err != nil {
		return err
	}
	for ctx.Err() == nil {
		if err := exchange("Q", "INSERT INTO t DEFAULT VALUES\x00"); err != nil {
			return err
		}
		written.Add(1)
	}
	return nil
}
