package e2e_test

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// backupService is a service of any protocol whose servers respond with their number.
type backupService struct {
	t        *testing.T
	protocol string
	addrs    []string
}

func forEachProtocol(t *testing.T, test func(*testing.T, *backupService)) {
	t.Parallel()
	for _, protocol := range []string{"tcp", "udp", "http"} {
		t.Run(protocol, func(t *testing.T) {
			t.Parallel()
			test(t, &backupService{t: t, protocol: protocol})
		})
	}
}

// addServer adds a server, which refuses all clients unless it works.
func (s *backupService) addServer(works bool) {
	name := fmt.Sprint(len(s.addrs))
	var addr string
	switch {
	case s.protocol == "udp" && works:
		addr = weirtest.ServeUDP(s.t, func(netip.AddrPort, []byte) [][]byte { return [][]byte{[]byte(name)} }).Addr
	case s.protocol == "udp":
		addr = weirtest.RefusedUDP(s.t)
	case works:
		addr = weirtest.Serve(s.t, weirtest.Answer("HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 1\r\n\r\n"+name)).Addr
	default:
		addr = weirtest.Refused(s.t)
	}
	s.addrs = append(s.addrs, addr)
}

// server returns the entry of a server in the configuration.
func (s *backupService) server(i, priority int) string {
	if s.protocol == "http" {
		return fmt.Sprintf(`{ url: "http://%s", priority: %d }`, s.addrs[i], priority)
	}
	return fmt.Sprintf("{ address: %q, priority: %d }", s.addrs[i], priority)
}

// config returns a configuration whose service "pool" has further keys, and servers with these priorities.
func (s *backupService) config(keys string, priorities ...int) string {
	var servers []string
	for i, priority := range priorities {
		servers = append(servers, s.server(i, priority))
	}
	return s.configOf(fmt.Sprintf("pool: { loadBalancer: { servers: [%s], %s } }", strings.Join(servers, ", "), keys))
}

func (s *backupService) configOf(services string) string {
	rule := map[string]string{"tcp": "rule: 'HostSNI(`*`)'", "http": "rule: 'PathPrefix(`/`)'"}[s.protocol]
	return fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0/%s", transport: { lifeCycle: { graceTimeOut: 1ms } } } }
%s:
  routers: { in: { service: pool, %s } }
  services: { %s }
`, s.network(), s.protocol, rule, services)
}

func (s *backupService) network() string { return strings.Replace(s.protocol, "http", "tcp", 1) }

// expect requires 12 new clients to reach a server. A UDP client repeats its datagram.
func (s *backupService) expect(w *weirtest.WeirProcess, server int) {
	s.t.Helper()
	addr := addressOf(s.t, w, "in")
	for client := range 12 {
		if got, err := s.ask(addr); got != fmt.Sprint(server) {
			s.t.Fatalf("client %d got %q, %v; want server %d", client, got, err, server)
		}
	}
}

func (s *backupService) ask(addr string) (string, error) {
	if s.protocol != "udp" {
		client := http.Client{Timeout: soon, Transport: &http.Transport{DisableKeepAlives: true}}
		resp, err := client.Get("http://" + addr)
		if err != nil {
			return "", err
		}
		defer resp.Body.Close()
		body, err := io.ReadAll(resp.Body)
		return string(body), err
	}
	conn, err := net.Dial("udp", addr)
	if err != nil {
		return "", err
	}
	s.t.Cleanup(func() { conn.Close() }) // a later client with the same port would continue this flow
	response := make([]byte, 1)
	weirtest.Eventually(s.t, soon, func() bool {
		_ = conn.SetDeadline(time.Now().Add(10 * time.Millisecond))
		_, _ = conn.Write([]byte("who"))
		_, err = conn.Read(response)
		return err == nil
	}, "a server responds")
	return string(response), nil
}

func (s *backupService) command(w *weirtest.WeirProcess, command string, server int) {
	s.t.Helper()
	status, body := w.Post("/api/v1/"+command, fmt.Sprintf(`{"service": "pool", "backend": %q}`, s.addrs[server]))
	if status != http.StatusOK {
		s.t.Fatalf("%s: got %d %s, want 200", command, status, body)
	}
}

func TestRefusedClientsReachBackup(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, s *backupService) {
		for _, works := range []bool{false, false, true, true} {
			s.addServer(works)
		}
		variants := []string{"", "strategy: maglev, passiveHealthCheck: { maxFailedAttempts: 0 }", "activeStandby: true"}
		if s.protocol != "udp" {
			variants = append(variants, "holdFor: 1m", "holdFor: 1m, connect: { retries: 0 }")
		}
		for _, keys := range variants {
			s.expect(weirtest.Weir(t, s.config(keys, 0, 0, 1, 2)), 2)
		}
		if s.protocol != "http" {
			s.expect(weirtest.Weir(t, s.configOf(fmt.Sprintf("pool: { failover: { service: a, fallback: b } }, "+
				"a: { loadBalancer: { servers: [%s] } }, b: { loadBalancer: { servers: [%s] } }", s.server(0, 0), s.server(3, 0)))), 3)
		}
	})
}

func TestActiveStandby(t *testing.T) {
	forEachProtocol(t, func(t *testing.T, s *backupService) {
		for range 3 {
			s.addServer(true)
		}
		const keys = "activeStandby: true"
		w := weirtest.Weir(t, s.config(keys, 0, 0, 0))
		s.expect(w, 0)
		s.command(w, "drain", 0)
		s.expect(w, 1)
		s.command(w, "undrain", 0)
		s.expect(w, 1)
		s.command(w, "primary", 2)
		s.expect(w, 2)
		w.Reload(s.config(keys, 1, 0, 2))
		s.expect(w, 2)
		w.Stop()
		w.Start()
		s.expect(w, 2)
		w.Reload(s.config(keys, 1, 0))
		s.expect(w, 1)
		w.Reload(s.config("", 0, 1))
		s.expect(w, 0)
	})
}

// standbyNodeConfig returns the cluster section of the node at bind.
func standbyNodeConfig(t *testing.T, name, bind, join string) string {
	dir := t.TempDir()
	key := filepath.Join(dir, "key")
	if err := os.WriteFile(key, []byte(strings.Repeat("k", 42)+"A=\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	return fmt.Sprintf("\ncluster: { name: standby, node: %s, bind: %q, join: [%q], keyFile: %q, stateFile: %q }\n",
		name, bind, join, key, filepath.Join(dir, "state.json"))
}

// TestActiveStandbyInCluster follows sessions on two nodes through a failure, an upgrade and a command.
func TestActiveStandbyInCluster(t *testing.T) {
	t.Parallel()
	first, second := weirtest.Serve(t, weirtest.Who("0")), weirtest.Serve(t, weirtest.Who("1"))
	s := &backupService{t: t, protocol: "tcp", addrs: []string{first.Addr, second.Addr}}
	config := s.config("activeStandby: true, holdFor: 1m, healthCheck: { interval: 100ms, timeout: 1s }", 0, 1)
	config = strings.Replace(config, "1ms", "1m", 1)
	seed := weirtest.FreeAddr(t)
	a := weirtest.Weir(t, config+standbyNodeConfig(t, "a", seed, seed))
	b := weirtest.WeirToUpgrade(t, config+standbyNodeConfig(t, "b", weirtest.FreeAddr(t), seed))
	open := func(w *weirtest.WeirProcess, want string) net.Conn {
		t.Helper()
		conn := dial(t, addressOf(t, w, "in"))
		if got, err := readLine(conn); got != want {
			t.Fatalf("a new session got %q, %v; want server %s", got, err, want)
		}
		return conn
	}
	closed := func(conn net.Conn) {
		t.Helper()
		if got, err := tryAsk(conn, "write"); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatalf("a session on the former server got %q, %v; want it closed", got, err)
		}
	}
	old := open(b.WeirProcess, "0")
	first.Refuse()
	open(a, "1")
	closed(old)

	first.Accept()
	awaitHealth(t, a, first.Addr, "up")
	awaitHealth(t, b.WeirProcess, first.Addr, "up")
	old = open(b.WeirProcess, "1")
	pid := b.Serving()
	b.Signal(syscall.SIGUSR2)
	b.AwaitServing(pid)
	ask(t, old, "the session survives an upgrade")
	young := open(b.WeirProcess, "1")
	s.command(a, "primary", 0)
	open(a, "0")
	closed(young)
	if _, err := readLine(old); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the replaced process keeps its session on the former server")
	}
}

// TestRefusalsDoNotOutweighCheck has a server that refuses clients, but passes its check on another port.
func TestRefusalsDoNotOutweighCheck(t *testing.T) {
	t.Parallel()
	backup, check := weirtest.Serve(t, weirtest.Who("backup")), weirtest.Serve(t, weirtest.Discard)
	s := &backupService{t: t, protocol: "tcp", addrs: []string{weirtest.Refused(t), backup.Addr}}
	config := s.config(fmt.Sprintf("healthCheck: { timeout: 1m, port: %d }", check.AddrPort().Port()), 0, 1)
	seed := weirtest.FreeAddr(t)
	for _, cluster := range []string{"", standbyNodeConfig(t, "a", seed, seed)} {
		w := weirtest.Weir(t, config+cluster)
		awaitHealth(t, w, s.addrs[0], "up")
		for end := time.Now().Add(1500 * time.Millisecond); time.Now().Before(end); time.Sleep(20 * time.Millisecond) {
			_, _ = s.ask(addressOf(t, w, "in"))
		}
		if n := backup.Accepted(); n > 0 {
			t.Errorf("the backup got %d clients, want 0%s", n, cluster)
		}
	}
}

func TestTimedDrainOfActiveServerLetsSessionsFinish(t *testing.T) {
	t.Parallel()
	active := weirtest.Serve(t, weirtest.Echo).Addr
	standby := weirtest.Serve(t, func(c net.Conn) {
		_, _ = io.WriteString(c, "standby") // the client notices a failure
		_, _ = io.Copy(io.Discard, c)
	}).Addr
	w := weirtest.Weir(t, fmt.Sprintf(`listen: { db: { address: "127.0.0.1:0", activeStandby: true, holdFor: 10m,
  servers: [ { address: %q }, { address: %q, priority: 1 } ] } }`, active, standby))
	connect := func() net.Conn {
		conn, err := net.Dial("tcp", addressOf(t, w, "db"))
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		_ = conn.SetDeadline(time.Now().Add(time.Minute)) // fails only if it is closed
		return conn
	}
	ask := func(conn net.Conn, want string) {
		t.Helper()
		got := make([]byte, len(want))
		_, writeErr := io.WriteString(conn, "r")
		if _, err := io.ReadFull(conn, got); errors.Join(writeErr, err) != nil || string(got) != want {
			t.Fatalf("got %q, %v; want %q", got, errors.Join(writeErr, err), want)
		}
	}
	session := connect()
	ask(session, "r")
	awaitHealth(t, w, standby, "up")
	if got := weir(t, "drain", "db", active, "--over", "1h", "--admin", w.Admin); !strings.Contains(got.stdout, "for up to 420s") {
		t.Errorf("got %+v, want the announcement of a switchover", got)
	}
	waiting := connect()
	ask(session, "r")
	if got := weir(t, "status", "--admin", w.Admin); !strings.Contains(got.stdout, "draining") || strings.Contains(got.stdout, "critical") {
		t.Errorf("got %+v, want only a notice during the planned wait", got)
	}
	session.Close()
	ask(waiting, "standby")
	if got := weir(t, "drain", "db", standby, "--admin", w.Admin); strings.Contains(got.stdout, "switchover") {
		t.Errorf("got %+v, although no other server is usable", got)
	}
}
