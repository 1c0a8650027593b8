package e2e_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"net/http/cookiejar"
	"net/url"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestUpgradeKeepsState checks what the new process knows without asking: health, orders, counters, cookies, TLS sessions.
func TestUpgradeKeepsState(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	served := ca.Server("shop.test")
	up, other := serveHTTP(t, func(http.ResponseWriter, *http.Request) {}), serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	down := weirtest.FreeAddr(t)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { shop: { rule: "Host(%[1]sshop.test%[1]s)", tls: {}, service: shop } }
  services:
    shop:
      loadBalancer:
        servers: [ { url: "http://%[2]s" }, { url: "http://%[3]s" }, { url: "http://%[4]s" } ]
        healthCheck: { path: /, interval: 1h, timeout: 1m, fall: 1, unhealthyInterval: 1h }
        sticky: { cookie: { name: server } }
tls: { certificates: [ { certFile: %[5]s, keyFile: %[6]s } ] }
`, "`", up, other, down, served.CertFile, served.KeyFile))
	awaitHealth(t, w.WeirProcess, up, "up")
	awaitHealth(t, w.WeirProcess, down, "down")
	if r := weir(t, "drain", "--admin", w.Admin, "shop", other); r.code != 0 {
		t.Fatal(r.stderr)
	}

	shop := &url.URL{Scheme: "https", Host: "shop.test", Path: "/"}
	jar, err := cookiejar.New(nil)
	if err != nil {
		t.Fatal(err)
	}
	addr := addressOf(t, w.WeirProcess, "web")
	sessions := tls.NewLRUClientSessionCache(10)
	resumed := false
	client := &http.Client{Jar: jar, Transport: &http.Transport{
		DisableKeepAlives: true,
		TLSClientConfig:   &tls.Config{RootCAs: ca.Pool(), ClientSessionCache: sessions, VerifyConnection: func(c tls.ConnectionState) error { resumed = c.DidResume; return nil }},
		DialContext:       func(context.Context, string, string) (net.Conn, error) { return net.DialTimeout("tcp", addr, soon) },
	}}
	visit := func() {
		t.Helper()
		if status, _ := fetch(t, client, "https://shop.test/"); status != http.StatusOK {
			t.Errorf("status %d", status)
		}
	}
	for range 5 {
		visit()
	}
	cookie := jar.Cookies(shop)
	const before = 5
	weirtest.Eventually(t, soon, func() bool { return answered(t, w.WeirProcess, "shop", "2xx") == before }, "all answers are counted")

	upgradeWeir(t, w, "--probation", "0s")
	for server, health := range map[string]string{up: "up", down: "down"} {
		if b := backendAt(t, w.WeirProcess, server); b.Health != health {
			t.Errorf("after the upgrade, %s is %s, want %s", server, b.Health, health)
		}
	}
	if b := backendAt(t, w.WeirProcess, other); !b.Draining {
		t.Error("the order to drain a server is lost")
	}
	visit()
	if !resumed {
		t.Error("the TLS session was not resumed")
	}
	if after := jar.Cookies(shop); len(cookie) != 1 || len(after) != 1 || after[0].Value != cookie[0].Value {
		t.Errorf("the sticky cookie changed from %v to %v", cookie, after)
	}
	weirtest.Eventually(t, soon, func() bool { return answered(t, w.WeirProcess, "shop", "2xx") == before+1 }, "the counters go on")
}

// TestUpgradeWithAnotherConfiguration adds, renames and removes entrypoints and changes the number of loops. TCP and UDP have the
// same port.
func TestUpgradeWithAnotherConfiguration(t *testing.T) {
	t.Parallel()
	one, two := weirtest.Serve(t, weirtest.WhoWhenAsked("one")), weirtest.Serve(t, weirtest.WhoWhenAsked("two"))
	datagrams := weirtest.EchoUDP(t)
	port := weirtest.FreePort(t)
	config := func(loops int, list ...tcpSite) string {
		return strings.Replace(tcpSites(list...), "entryPoints:\n", fmt.Sprintf("entryPoints:\n  udp: { address: \":%d/udp\" }\n", port), 1) +
			fmt.Sprintf("udp:\n  routers: { udp: { entryPoints: [udp], service: udp } }\n  services: { udp: { loadBalancer: { servers: [ { address: %q } ] } } }\n", datagrams.Addr) +
			fmt.Sprintf("engine: { loops: %d }\n", loops)
	}
	first := tcpSite{"first", fmt.Sprintf(":%d", port), one.Addr}
	second := tcpSite{"second", weirtest.FreeAddr(t), two.Addr}
	third := tcpSite{"third", weirtest.FreeAddr(t), two.Addr}
	w := weirtest.WeirToUpgrade(t, config(4, first, second))
	var flows []func() error
	for range 20 {
		flows = append(flows, flowClient(t, fmt.Sprintf("127.0.0.1:%d", port)))
	}
	check := func(loops int, want map[string]string) {
		t.Helper()
		for addr, name := range want {
			for range 2 * loops {
				if got := ask(t, dial(t, addr), "who"); got != name {
					t.Errorf("%d loops: %s reaches %q, want %q", loops, addr, got, name)
				}
			}
		}
		for _, flow := range flows {
			if err := flow(); err != nil {
				t.Errorf("%d loops: %v", loops, err)
			}
		}
	}
	at := fmt.Sprintf("127.0.0.1:%d", port)
	check(4, map[string]string{at: "one", second.address: "two"})
	before := datagrams.Received()

	w.Write(config(2, tcpSite{"renamed", first.address, one.Addr}, third))
	upgradeWeir(t, w, "--probation", "0s")
	check(2, map[string]string{at: "one", third.address: "two"})
	weirtest.Eventually(t, soon, func() bool { return refused(second.address) }, "the removed entrypoint is closed")

	w.Write(config(5, first, second, third))
	upgradeWeir(t, w, "--probation", "0s")
	check(5, map[string]string{at: "one", second.address: "two", third.address: "two"})
	if got := datagrams.Received() - before; got != 2*len(flows) {
		t.Errorf("the backend got %d datagrams, want %d", got, 2*len(flows))
	}
}

// TestAdminSocketSurvivesUpgrade has the admin endpoint on a Unix socket, whose path the old process must not remove.
func TestAdminSocketSurvivesUpgrade(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "admin")
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", echo.Addr))
	w.Write(fmt.Sprintf(relay, fmt.Sprintf("admin: { address: %q }", "unix:"+path), "", echo.Addr))
	if r := weir(t, "upgrade", "--admin", w.Admin, "--probation", "0s"); r.code != 0 {
		t.Fatal(r.stderr)
	}
	if code := w.ExitCode(soon); code != 0 { // it has no connections
		t.Errorf("the first process exits with %d", code)
	}
	for range 2 {
		if r := weir(t, "upgrade", "--admin", "unix:"+path, "--probation", "0s"); r.code != 0 {
			t.Fatal(r.stderr)
		}
		if r := weir(t, "status", "--admin", "unix:"+path); r.code != 0 {
			t.Error(r.stderr)
		}
	}
}

// TestOldProcesses upgrades while connections of several generations last, and shows them.
func TestOldProcesses(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, drainOnUpgrade, "", echo.Addr))
	addr := addressOf(t, w.WeirProcess, "in")
	pids, conns := []int{w.Serving()}, []*net.TCPConn{dial(t, addr)}
	ask(t, conns[0], "first")
	for range 2 {
		pids = append(pids, upgradeWeir(t, w, "--probation", "0s"))
		conn := dial(t, addr)
		ask(t, conn, "next")
		conns = append(conns, conn)
	}
	old := func() (list []int) {
		var status struct {
			OldProcesses []struct{ PID, Connections int }
		}
		w.JSON("/api/v1/status", &status)
		for _, p := range status.OldProcesses {
			if p.Connections == 1 {
				list = append(list, p.PID)
			}
		}
		slices.Sort(list)
		return list
	}
	want := slices.Sorted(slices.Values(pids[:2]))
	weirtest.Eventually(t, soon, func() bool { return slices.Equal(old(), want) }, fmt.Sprintf("processes %v have a connection each", want))
	if m := metrics(t, w.WeirProcess); m["weir_old_processes"] != 2 || m[`weir_entrypoint_connections_total{entrypoint="in"}`] != 3 {
		t.Errorf("%v old processes, %v connections", m["weir_old_processes"], m[`weir_entrypoint_connections_total{entrypoint="in"}`])
	}
	// A signal for an old process starts no further one.
	if err := syscall.Kill(pids[1], syscall.SIGUSR2); err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "upgrade refused") }, "the old process refuses an upgrade")
	for i, conn := range conns {
		if got := ask(t, conn, "last"); got != "last" {
			t.Errorf("connection %d answers %q", i, got)
		}
		if err := conn.Close(); err != nil {
			t.Fatal(err)
		}
	}
	weirtest.Eventually(t, soon, func() bool { return len(old()) == 0 && metrics(t, w.WeirProcess)["weir_old_processes"] == 0 }, "the old processes end")
	if now := w.Serving(); now != pids[2] {
		t.Errorf("process %d serves, want %d", now, pids[2])
	}
}

// TestSystemdHearsOfTheNewProcess checks what the old process tells systemd, in the place of which is a socket of the test.
func TestSystemdHearsOfTheNewProcess(t *testing.T) {
	path := filepath.Join(t.TempDir(), "notify")
	conn, err := net.ListenUnixgram("unixgram", &net.UnixAddr{Name: path, Net: "unixgram"})
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	t.Setenv("NOTIFY_SOCKET", path)
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", echo.Addr))
	pid := upgradeWeir(t, w, "--probation", "0s")

	var heard []string
	buf, control := make([]byte, 4096), make([]byte, 256)
	for !slices.Contains(heard, "BARRIER=1") {
		if err := conn.SetReadDeadline(time.Now().Add(soon)); err != nil {
			t.Fatal(err)
		}
		n, rights, _, _, err := conn.ReadMsgUnix(buf, control)
		if err != nil {
			t.Fatalf("%v after %q", err, heard)
		}
		heard = append(heard, string(buf[:n]))
		if rights == 0 {
			continue
		}
		select { // it must not exit before systemd has closed the descriptor
		case <-w.Done():
			t.Error("the old process did not wait")
		default:
		}
		messages, err := syscall.ParseSocketControlMessage(control[:rights])
		if err != nil {
			t.Fatal(err)
		}
		files, err := syscall.ParseUnixRights(&messages[0])
		if err != nil {
			t.Fatal(err)
		}
		for _, fd := range files {
			syscall.Close(fd)
		}
	}
	if want := fmt.Sprintf("MAINPID=%d", pid); len(heard) < 2 || heard[len(heard)-2] != want {
		t.Errorf("systemd heard %q, want %q before the barrier", heard, want)
	}
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("the old process exits with %d", code)
	}
}
