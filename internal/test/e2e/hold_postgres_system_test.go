//go:build system

package e2e_test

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
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// errSessionLost marks the errors of clients whose session had begun.
var errSessionLost = errors.New("session lost")

// postgresSession opens a session, sends a query and ends the session.
func postgresSession(addr string) error {
	conn, err := connect(addr)
	if err != nil {
		return err
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(2 * soon)) // fails only if conn is closed
	const login = "user\x00postgres\x00database\x00postgres\x00\x00"
	hello := binary.BigEndian.AppendUint32(nil, uint32(8+len(login)))
	hello = append(binary.BigEndian.AppendUint32(hello, 3<<16), login...) // protocol 3.0
	if _, err := conn.Write(hello); err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	if begun, err := untilReady(conn); begun && err != nil {
		return fmt.Errorf("%w: %w", errSessionLost, err)
	} else if err != nil {
		return fmt.Errorf("log in: %w", err)
	}
	const query = "SELECT 1\x00"
	if _, err := conn.Write(append(binary.BigEndian.AppendUint32([]byte{'Q'}, uint32(4+len(query))), query...)); err != nil {
		return fmt.Errorf("%w: %w", errSessionLost, err)
	}
	if _, err := untilReady(conn); err != nil {
		return fmt.Errorf("%w: %w", errSessionLost, err)
	}
	_, _ = conn.Write([]byte{'X', 0, 0, 0, 4})
	return nil
}

// untilReady reads messages until the server waits for a query. An error message is an error. begun says that there was another one
// before it.
func untilReady(conn net.Conn) (begun bool, err error) {
	for {
		var head [5]byte
		if _, err := io.ReadFull(conn, head[:]); err != nil {
			return begun, err
		}
		body := make([]byte, binary.BigEndian.Uint32(head[1:])-4)
		if _, err := io.ReadFull(conn, body); err != nil {
			return begun, err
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

// postgresNode runs a weir with PostgreSQL servers, and returns the address for clients.
func postgresNode(t *testing.T, check string, servers ...*weirtest.PostgresServer) (w *weirtest.WeirProcess, addr string) {
	t.Helper()
	var list []string
	for _, s := range servers {
		list = append(list, fmt.Sprintf("{ address: %q }", s.Addr))
	}
	w = weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { pg: { address: "127.0.0.1:0" } }
tcp:
  routers: { pg: { rule: "HostSNI(`+"`*`"+`)", service: pg } }
  services: { pg: { loadBalancer: { servers: [ %s ], %s, holdFor: 1m } } }
`, strings.Join(list, ", "), check))
	return w, addressOf(t, w, "pg")
}

// concurrentSessions is the number of clients, and so the most sessions that a server can cut by stopping.
const concurrentSessions = 10

// underSessions runs disturb while clients open one session after another. Sessions must succeed before and afterwards.
// At most mayLose sessions may fail, and only if they had already begun.
func underSessions(t *testing.T, addr string, mayLose int, disturb func()) {
	t.Helper()
	var succeeded, lost atomic.Int64
	var clients sync.WaitGroup
	ctx, cancel := context.WithCancel(t.Context())
	stop := func() {
		cancel()
		clients.Wait()
	}
	defer stop()
	for range concurrentSessions {
		clients.Go(func() {
			for ctx.Err() == nil {
				switch err := postgresSession(addr); {
				case err == nil:
					succeeded.Add(1)
				case errors.Is(err, errSessionLost):
					t.Log(err)
					lost.Add(1)
				default:
					t.Errorf("a session did not begin: %v", err)
					return
				}
			}
		})
	}
	awaitSessions := func() {
		want := succeeded.Load() + 25
		weirtest.Eventually(t, soon, func() bool { return succeeded.Load() >= want }, "25 more sessions succeed")
	}
	awaitSessions()
	disturb()
	awaitSessions()
	stop()
	if n := lost.Load(); n > int64(mayLose) {
		t.Errorf("%d sessions were lost, want at most %d", n, mayLose)
	}
}

// TestPostgresRestartsUnderLoad restarts a primary under load: between weir hold and weir release, where no client gets an error, and
// without them, where only sessions that have begun do.
func TestPostgresRestartsUnderLoad(t *testing.T) {
	t.Parallel()
	server := weirtest.Postgres(t, weirtest.PostgresOptions{})
	w, addr := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres }", server)
	t.Run("held", func(t *testing.T) {
		underSessions(t, addr, 0, func() {
			command(t, w, "hold", "pg")
			server.Stop()
			server.Start()
			command(t, w, "release", "pg")
		})
	})
	t.Run("alone", func(t *testing.T) {
		underSessions(t, addr, concurrentSessions, func() {
			server.Stop()
			server.Start()
		})
	})
}

// TestPostgresPromotionUnderLoad stops the primary and promotes its standby. Clients wait for the new primary; only sessions that have begun
// are lost.
func TestPostgresPromotionUnderLoad(t *testing.T) {
	t.Parallel()
	first := weirtest.Postgres(t, weirtest.PostgresOptions{})
	first.Query("CREATE ROLE weir LOGIN")
	second := weirtest.Postgres(t, weirtest.PostgresOptions{ReplicaOf: first})
	_, addr := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres, role: primary }", first, second)
	underSessions(t, addr, concurrentSessions, func() {
		first.Stop()
		second.Query("SELECT pg_promote()")
	})
}

// TestPostgresHeldWithoutTLS starts a server while psql waits, which first asks for encryption. The server has none.
func TestPostgresHeldWithoutTLS(t *testing.T) {
	t.Parallel()
	server := weirtest.Postgres(t, weirtest.PostgresOptions{Settings: map[string]string{"hot_standby": "off"}})
	w, addr := postgresNode(t, "healthCheck: { timeout: 1m, type: postgres }", server)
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
	waitForHeld(t, w, 1)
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
