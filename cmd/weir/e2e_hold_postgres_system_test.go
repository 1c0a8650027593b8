//go:build system

package main

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// sessionLost begins the errors of clients whose session had begun.
const sessionLost = "session lost"

// postgresClient opens a session, sends a query and ends the session.
func postgresClient(addr string) loadClient {
	return func(ctx context.Context) error {
		conn, err := new(net.Dialer).DialContext(ctx, "tcp", addr)
		if err != nil {
			return errorKind(err)
		}
		defer conn.Close()
		deadline, _ := ctx.Deadline()
		_ = conn.SetDeadline(deadline) // fails only when conn is closed
		const login = "user\x00postgres\x00database\x00postgres\x00\x00"
		hello := binary.BigEndian.AppendUint32(nil, uint32(8+len(login)))
		hello = append(binary.BigEndian.AppendUint32(hello, 3<<16), login...) // protocol 3.0
		if _, err := conn.Write(hello); err != nil {
			return fmt.Errorf("log in: %w", errorKind(err))
		}
		if begun, err := untilReady(conn); begun && err != nil {
			return fmt.Errorf("%s: %w", sessionLost, err)
		} else if err != nil {
			return fmt.Errorf("log in: %w", err)
		}
		const query = "SELECT 1\x00"
		if _, err := conn.Write(append(binary.BigEndian.AppendUint32([]byte{'Q'}, uint32(4+len(query))), query...)); err != nil {
			return fmt.Errorf("%s: %w", sessionLost, errorKind(err))
		}
		if _, err := untilReady(conn); err != nil {
			return fmt.Errorf("%s: %w", sessionLost, err)
		}
		_, _ = conn.Write([]byte{'X', 0, 0, 0, 4})
		return nil
	}
}

// untilReady reads messages until the server waits for a query. An error message is an error. begun says that there was another one
// before it.
func untilReady(conn net.Conn) (begun bool, err error) {
	for {
		var head [5]byte
		if _, err := io.ReadFull(conn, head[:]); err != nil {
			return begun, errorKind(err)
		}
		body := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		if _, err := io.ReadFull(conn, body); err != nil {
			return begun, errorKind(err)
		}
		switch head[0] {
		case 'E':
			return begun, errors.New(strings.ReplaceAll(string(body), "\x00", " "))
		case 'Z':
			return true, nil
		}
		begun = true
	}
}

// postgresNode runs a weir with PostgreSQL servers, and returns its address and that of its admin endpoint.
func postgresNode(t *testing.T, check string, servers ...*weirtest.PostgresServer) (addr, control string) {
	t.Helper()
	free, err := freeAddresses(2)
	if err != nil {
		t.Fatal(err)
	}
	var list []string
	for _, s := range servers {
		list = append(list, fmt.Sprintf("{ address: %q }", s.Addr))
	}
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := fmt.Sprintf(`admin: { address: "%s" }
entryPoints: { pg: { address: "%s" } }
tcp:
  routers: { pg: { rule: "HostSNI(`+"`*`"+`)", service: pg } }
  services: { pg: { loadBalancer: { servers: [ %s ], %s, holdFor: 30s } } }
`, free[1], free[0], strings.Join(list, ", "), check)
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	startNodes(t, file)
	return free[0], free[1]
}

// atOnce is how many sessions there are at a time, and so the most that a server can cut by stopping.
const atOnce = 10

// startSessions has clients open sessions one after the other. more returns when further ones have ended well.
func startSessions(t *testing.T, addr string) (load *demoLoad, more func()) {
	var sessions atomic.Int64 // that have ended well
	client, open := postgresClient(addr), make(chan struct{}, atOnce)
	load = startLoad(t.Context(), "sessions", 50, 100*time.Millisecond, func(ctx context.Context) error {
		open <- struct{}{}
		defer func() { <-open }()
		ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), loadPatience) // it begins only now
		defer cancel()
		err := client(ctx)
		if err == nil {
			sessions.Add(1)
		}
		return err
	})
	t.Cleanup(func() { load.stop() })
	return load, func() {
		end := sessions.Load() + 25
		weirtest.Eventually(t, time.Minute, func() bool { return sessions.Load() >= end }, "sessions end")
	}
}

// lostSessions returns how many of the errors were those of sessions that had begun.
func lostSessions(r loadResult) (lost int) {
	for reason, n := range r.reasons {
		if strings.HasPrefix(reason, sessionLost) {
			lost += n
		}
	}
	return lost
}

// TestPostgresRestartsUnderLoad restarts a primary under load: between weir hold and weir release, where no client gets an error, and
// without them, where only sessions that have begun do.
func TestPostgresRestartsUnderLoad(t *testing.T) {
	server := weirtest.Postgres(t, weirtest.PostgresOptions{})
	addr, control := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres }", server)
	command := func(args ...string) {
		if code, out, failed := weir(append(args, "--admin", control)...); code != exitOK {
			t.Fatalf("weir %v: %d %s%s", args, code, out, failed)
		}
	}
	for _, tt := range []struct {
		name    string
		held    bool
		restart func()
	}{
		{"held", true, func() {
			command("hold", "pg")
			server.Stop()
			server.Start()
			command("release", "pg")
		}},
		{"alone", false, func() {
			server.Stop()
			server.Start()
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			load, more := startSessions(t, addr)
			more()
			tt.restart()
			more()
			r := load.stop()
			r.print(t.Output())
			lost := 0
			if !tt.held {
				lost = lostSessions(r)
			}
			if r.errors.total() > lost || lost > atOnce || r.answers.total() < 50 {
				t.Errorf("%d answers, %d errors, of which %d are sessions that had begun", r.answers.total(), r.errors.total(), lost)
			}
		})
	}
}

// TestPostgresPromotionUnderLoad stops the primary and promotes its standby. Clients wait for the new primary; only sessions that have begun
// are lost.
func TestPostgresPromotionUnderLoad(t *testing.T) {
	first := weirtest.Postgres(t, weirtest.PostgresOptions{})
	first.Query("CREATE ROLE weir LOGIN")
	second := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: first})
	addr, _ := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres, role: primary }", first, second)
	load, more := startSessions(t, addr)
	more()
	first.Stop()
	second.Query("SELECT pg_promote()")
	more()
	r := load.stop()
	r.print(t.Output())
	if lost := lostSessions(r); r.errors.total() > lost || lost > atOnce || r.answers.total() < 50 {
		t.Errorf("%d answers, %d errors, of which %d are sessions that had begun", r.answers.total(), r.errors.total(), lost)
	}
}

// TestPostgresHeldWithoutTLS starts a server while psql waits, which first asks for encryption. The server has none.
func TestPostgresHeldWithoutTLS(t *testing.T) {
	server := weirtest.Postgres(t, weirtest.PostgresOptions{Settings: map[string]string{"hot_standby": "off"}})
	addr, control := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres }", server)
	ask := func() (string, error) {
		return weirtest.TryRun(t, "psql", "-XAtqc", "SELECT 'here'", server.DSN(addr, "connect_timeout=60 gssencmode=prefer sslmode=prefer"))
	}
	if out, err := ask(); err != nil || strings.TrimSpace(out) != "here" {
		t.Fatalf("before: %q, %v", out, err)
	}
	data := strings.TrimSpace(server.Query("SHOW data_directory"))
	server.Stop()
	server.StartStandby() // accepts connections and refuses sessions
	result := make(chan string, 1)
	go func() {
		out, err := ask()
		result <- fmt.Sprint(strings.TrimSpace(out), err)
	}()
	waitForHeld(t, control, 1)
	weirtest.Eventually(t, time.Minute, func() bool { // it ignores the signal while it starts
		out, _ := server.TryQuery("SELECT 1")
		return strings.Contains(out, "not accepting connections")
	}, "the server is a standby")
	if err := os.WriteFile(filepath.Join(data, "promote"), nil, 0o600); err != nil { // as pg_ctl promote does
		t.Fatal(err)
	}
	server.Signal(syscall.SIGUSR1)
	if got := <-result; got != "here<nil>" {
		t.Errorf("psql: %s", got)
	}
}
