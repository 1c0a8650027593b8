//go:build system

package e2e_test

import (
	"fmt"
	"net"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// bench runs pgbench repeatedly until it is stopped, so that a test can take as long as it needs.
type bench struct {
	started chan struct{} // receives a value, if it is read, when a run starts
	stop    chan struct{}
	done    sync.WaitGroup

	// Totals of all runs, valid after end.
	runs, transactions int
	aborted            int      // clients that aborted because their connection failed
	failures           []string // output of failed runs
}

var (
	benchAborted   = regexp.MustCompile(`(?m)^pgbench: error: client \d+ .*aborted`)
	benchProcessed = regexp.MustCompile(`number of transactions actually processed: (\d+)`)
	benchFailed    = regexp.MustCompile(`number of failed transactions: [1-9]`)
)

// startBench reads single rows through addr with some clients, 500 a second, which leaves CPU time to the tests beside it. flags
// are further arguments, such as -C for a connection per transaction. Of those there are 100 a second, because PostgreSQL starts a
// process for each.
func startBench(t testing.TB, addr, sslmode string, clients int, flags ...string) *bench {
	t.Helper()
	b := &bench{started: make(chan struct{}), stop: make(chan struct{})}
	host, port, _ := net.SplitHostPort(addr)
	dsn := fmt.Sprintf("host=%s port=%s user=postgres dbname=postgres connect_timeout=60 sslmode=%s", host, port, sslmode)
	rate, name := "500", "lasting"
	if slices.Contains(flags, "-C") {
		rate, name = "100", "fleeting"
	}
	dsn += " application_name=" + name
	args := append([]string{"-S", "-n", "-c", strconv.Itoa(clients), "-j", "1", "-T", "2", "-R", rate}, flags...)
	weirtest.Tool(t, "pgbench")
	b.done.Go(func() {
		for {
			select {
			case <-b.stop:
				return
			case b.started <- struct{}{}:
			default:
			}
			out, err := weirtest.TryRun(t, "pgbench", append(args, dsn)...)
			b.add(out, err)
		}
	})
	t.Cleanup(b.end)
	return b
}

// add adds the output of a run.
func (b *bench) add(out string, err error) {
	b.runs++
	b.aborted += len(benchAborted.FindAllString(out, -1))
	if m := benchProcessed.FindStringSubmatch(out); m != nil {
		n, _ := strconv.Atoi(m[1])
		b.transactions += n
	}
	if err != nil || benchFailed.MatchString(out) {
		b.failures = append(b.failures, fmt.Sprintf("%v: %s", err, out))
	}
}

// end waits for the last run to finish.
func (b *bench) end() {
	select {
	case <-b.stop:
	default:
		close(b.stop)
	}
	b.done.Wait()
}

// check fails the test unless all transactions succeeded.
func (b *bench) check(t *testing.T, what string) {
	t.Helper()
	t.Logf("%s: %d transactions in %d runs", what, b.transactions, b.runs)
	if b.transactions == 0 {
		t.Errorf("%s: no transaction at all", what)
	}
	for _, f := range b.failures {
		t.Errorf("%s: %s", what, f)
	}
}

// TestPgbench checks that no transaction fails unless its server failed.
func TestPgbench(t *testing.T) {
	t.Parallel()
	s := newLAN(t, 1)
	// The kernel and the relay can reuse each other's source ports. With TIME_WAIT, the client would then reset its first
	// handshake and repeat it, which the access log shows.
	weirtest.Run(s.servers[0].T(t), "sysctl", "-qw", "net.ipv4.tcp_max_tw_buckets=0")
	a := weirtest.Postgres(s.servers[0].T(t), weirtest.PostgresOptions{})
	b := weirtest.Postgres(s.servers[0].T(t), weirtest.PostgresOptions{})
	for _, p := range []*weirtest.PostgresServer{a, b} {
		weirtest.Run(s.servers[0].T(t), "pgbench", "-i", "-q", p.DSN(p.Addr, ""))
	}
	t.Run("while a server is killed and comes back", func(t *testing.T) { benchKill(t, s, a, b) })
	t.Run("while the configuration is reloaded", func(t *testing.T) {
		inBothWays(t, func(t *testing.T, by forwarding) { benchReload(t, s, by, a, b) })
	})
	t.Run("with a router for TLS", func(t *testing.T) { benchPrefer(t, s, a, b) })
}

// bank is the configuration of these tests. %s are the access log, keys of the entrypoint, further entrypoints, further routers, servers, and
// further keys of the service.
const bank = `
accessLog: { path: %s }
entryPoints:
  db: { %s }
%stcp:
  routers:
    bank: { entryPoints: [db], rule: "HostSNI(` + "`*`" + `)", service: bank }
%s  services:
    bank:
      loadBalancer:
        servers: [ %s ]
        slowStart: 0s
        %s
`

// quickCheck detects a killed server quickly, and never takes a slow one for failed.
const quickCheck = `healthCheck: { type: postgres, user: postgres, interval: 200ms, timeout: 10s, fall: 2, rise: 1 }`

func benchKill(t *testing.T, s *lan, a, b *weirtest.PostgresServer) {
	log := filepath.Join(t.TempDir(), "access.log")
	servers := fmt.Sprintf("{ address: %q }, { address: %q }", a.Addr, b.Addr)
	w := s.weir(t, fmt.Sprintf(bank, log, s.listen("relay", 0), "", "", servers, quickCheck))
	awaitHealth(t, w, a.Addr, "up")
	awaitHealth(t, w, b.Addr, "up")
	const clients = 8
	lasting := startBench(s.client.T(t), addressOf(t, w, "db"), "disable", clients, "-T", "8") // long enough for the server to be killed during a run
	fleeting := startBench(s.client.T(t), addressOf(t, w, "db"), "disable", 4, "-C")
	served := backendAt(t, w, a.Addr).Connections
	weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, a.Addr).Connections > served+5 }, "short connections come and go")

	<-lasting.started // the next run starts, with new connections
	onA := 0
	weirtest.Eventually(t, soon, func() bool {
		onA = lastingSessions(a)
		return onA > 0 && onA+lastingSessions(b) == clients
	}, "all clients of the run are connected")
	a.Kill()
	awaitHealth(t, w, a.Addr, "down")
	<-lasting.started
	a.Start()
	awaitHealth(t, w, a.Addr, "up")
	served = backendAt(t, w, a.Addr).Connections
	weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, a.Addr).Connections > served+clients }, "the server that came back is used again")
	lasting.end()
	fleeting.end()

	t.Logf("lasting: %d transactions in %d runs, %d clients of %d on the killed server aborted", lasting.transactions, lasting.runs, lasting.aborted, onA)
	t.Logf("fleeting: %d transactions in %d runs, %d clients aborted", fleeting.transactions, fleeting.runs, fleeting.aborted)
	if lasting.aborted == 0 || lasting.aborted > onA {
		t.Errorf("%d lasting connections failed, want some, and no more than the %d that were open on the killed server: %s", lasting.aborted, onA, lasting.failures)
	}
	if len(lasting.failures) > 1 || len(fleeting.failures) > 1 {
		t.Errorf("more runs failed than the one in which the server was killed: %s %s", lasting.failures, fleeting.failures)
	}
	cut := 0
	for _, r := range logAfterStop(t, w, log) {
		switch {
		case r.ServiceAddr == a.Addr && r.EndedBy == "backend" && (r.Reason == "done" || r.Reason == "backend-abort"):
			cut++
		case r.Reason != "done":
			t.Errorf("weir failed a connection that no server failed: %+v", r)
		}
	}
	if failed := lasting.aborted + fleeting.aborted; failed > cut {
		t.Errorf("%d connections failed, more than the %d that the killed server cut", failed, cut)
	}
}

// lastingSessions returns how many clients of startBench have a session that lasts at a server.
func lastingSessions(p *weirtest.PostgresServer) int {
	n, _ := strconv.Atoi(strings.TrimSpace(p.Query("SELECT count(*) FROM pg_stat_activity WHERE application_name = 'lasting'")))
	return n
}

// logAfterStop stops weir and returns the complete access log.
func logAfterStop(t *testing.T, w *weirtest.WeirProcess, log string) []record {
	t.Helper()
	w.Stop()
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("weir ends with %d", code)
	}
	return readLog(t, log)
}

func benchReload(t *testing.T, s *lan, by forwarding, a, b *weirtest.PostgresServer) {
	reloads := 50
	log := filepath.Join(t.TempDir(), "access.log")
	both := fmt.Sprintf("{ address: %q }, { address: %q }", a.Addr, b.Addr)
	if by == "kernel" {
		by, reloads = "auto", 12 // each variant twice; one of them takes a relay
	}
	listen := s.listen(by, 0)
	variants := []string{
		fmt.Sprintf(bank, log, listen, "", "", fmt.Sprintf("{ address: %q, weight: 3 }, { address: %q }", a.Addr, b.Addr), quickCheck),
		fmt.Sprintf(bank, log, listen, fmt.Sprintf("  more: { %s }\n", s.listen("relay", 0)),
			"    more: { entryPoints: [db, more], rule: \"HostSNI(`more.db.test`)\", tls: { passthrough: true }, service: bank }\n", both, quickCheck),
		fmt.Sprintf(bank, log, listen, "", "", both, "healthCheck: { type: tcp, interval: 300ms, timeout: 10s }"),
		fmt.Sprintf(bank, log, listen, "", "", fmt.Sprintf("{ address: %q }", a.Addr), quickCheck),
		fmt.Sprintf(bank, log, listen, "", "", both, "strategy: leastconn\n        "+quickCheck),
		fmt.Sprintf(bank, log, listen, "", "", both, quickCheck),
	}
	w := s.weir(t, variants[len(variants)-1])
	before := w.Generation()
	lasting := startBench(s.client.T(t), addressOf(t, w, "db"), "disable", 4)
	fleeting := startBench(s.client.T(t), addressOf(t, w, "db"), "disable", 4, "-C")
	for i := range reloads {
		next := variants[i%len(variants)]
		if i%5 == 0 { // without a command, by the file watcher
			last := w.Generation()
			w.Write(next)
			weirtest.Eventually(t, soon, func() bool { return w.Generation() > last }, "the file that changed is in force")
		} else {
			w.Reload(next)
		}
		served := backendAt(t, w, a.Addr).Connections
		weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, a.Addr).Connections > served+2 }, "transactions go on")
	}
	lasting.end()
	fleeting.end()
	if n := w.Generation() - before; n < reloads {
		t.Errorf("%d reloads, want %d", n, reloads)
	}
	lasting.check(t, "lasting connections")
	fleeting.check(t, "a connection each transaction")
	for _, r := range logAfterStop(t, w, log) {
		if r.Reason != "done" || r.RetryAttempts != 0 {
			t.Fatalf("a reload disturbed a connection: %+v", r)
		}
	}
}

// benchPrefer uses clients that request TLS from servers without it. weir accepts TLS because of the other router. By
// default libpq continues without TLS.
func benchPrefer(t *testing.T, s *lan, a, b *weirtest.PostgresServer) {
	log := filepath.Join(t.TempDir(), "access.log")
	servers := fmt.Sprintf("{ address: %q }, { address: %q }", a.Addr, b.Addr)
	tls := "    tls: { entryPoints: [db], rule: \"HostSNI(`tls.db.test`)\", tls: { passthrough: true }, service: bank }\n"
	w := s.weir(t, fmt.Sprintf(bank, log, s.listen("relay", 0), "", tls, servers, quickCheck))
	lasting := startBench(s.client.T(t), addressOf(t, w, "db"), "prefer", 4)
	fleeting := startBench(s.client.T(t), addressOf(t, w, "db"), "prefer", 4, "-C")
	weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, a.Addr).Connections > 50 }, "connections come and go")
	lasting.end()
	fleeting.end()
	lasting.check(t, "lasting connections")
	fleeting.check(t, "a connection each transaction")
	for series, n := range metrics(t, w) {
		if strings.HasPrefix(series, "weir_backend_ejections_total") && n != 0 {
			t.Errorf("clients that ask for TLS eject a server: %s is %v", series, n)
		}
	}
}
