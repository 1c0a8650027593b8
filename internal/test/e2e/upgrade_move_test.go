package e2e_test

import (
	"bytes"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// drainOnUpgrade keeps relayed connections in the old process.
const drainOnUpgrade = "engine: { upgradeConnections: drain }"

// upgradeCompletely upgrades weir, and waits until the old process has exited.
func upgradeCompletely(t *testing.T, w *weirtest.UpgradableWeir) {
	t.Helper()
	old := w.Serving()
	upgradeWeir(t, w, "--probation", "0s")
	awaitProcessExit(t, old)
}

func awaitProcessExit(t *testing.T, pid int) {
	t.Helper()
	weirtest.Eventually(t, soon, func() bool {
		stat, err := os.ReadFile(fmt.Sprintf("/proc/%d/stat", pid))
		return err != nil || strings.Contains(string(stat), ") Z ")
	}, "the old process exits")
}

func randomBytes(seed byte, n int) []byte {
	b := make([]byte, n)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(b)
	return b
}

// Connections in every state of the relay move, with the bytes that weir holds for them.
func TestUpgradeMovesEveryByte(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "engine: { loops: 2 }", "", echo.Addr))
	addr := addressOf(t, w.WeirProcess, "in")

	// These clients read nothing before the last upgrade. The large transfers fill all buffers and pipes, and the small
	// ones are half-closed by then.
	unread := make(map[*net.TCPConn][]byte)
	for i, size := range []int{1, 200 << 10, 1 << 20, 3 << 20, 5 << 20, 32 << 20} {
		conn, data := dial(t, addr), randomBytes(byte(i), size)
		unread[conn] = data
		go func() { _, _ = conn.Write(data); _ = conn.CloseWrite() }() // the reader notices a failure
	}
	var silent []*net.TCPConn // more than a batch on each loop
	for range 200 {
		silent = append(silent, dial(t, addr))
	}
	f := newTraffic(t)
	for i, size := range []int{10, 10, 10, 10, 10, 10, 3000, 60 << 10} {
		conn, data, got := dial(t, addr), randomBytes(byte(i), size), make([]byte, size)
		f.run("busy connection", func() error {
			data[0]++
			_, _ = conn.Write(data)
			if _, err := io.ReadFull(conn, got); err != nil || !bytes.Equal(got, data) {
				return errors.Join(err, errors.New("wrong echo"))
			}
			return nil
		})
	}
	for range 3 {
		f.advance(t, 500)
		upgradeCompletely(t, w)
	}
	if faults := f.end(); len(faults) > 0 {
		t.Errorf("clients noticed the upgrades: %q", faults)
	}
	for conn, want := range unread {
		if got, err := io.ReadAll(conn); err != nil || !bytes.Equal(got, want) {
			t.Errorf("the echo of %d bytes differs: it has %d bytes, and the error is %v", len(want), len(got), err)
		}
	}
	for _, conn := range silent {
		if err := echoed(conn, "first bytes"); err != nil {
			t.Fatal(err)
		}
	}
}

func TestUpgradeMovesHalfClosedConnections(t *testing.T) {
	t.Parallel()
	received, proceed := make(chan []byte, 1), make(chan struct{})
	server := weirtest.Serve(t, weirtest.EndFirst("bye", received))
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", server.Addr))
	sending := dial(t, addressOf(t, w.WeirProcess, "in"))
	if got, err := io.ReadAll(sending); string(got) != "bye" {
		t.Fatalf("got %q, %v", got, err)
	}
	server.Behave(func(conn net.Conn) {
		request, _ := io.ReadAll(conn)
		received <- request
		select {
		case <-proceed:
			_, _ = conn.Write(request)
		case <-t.Context().Done():
		}
	})
	waiting := dial(t, addressOf(t, w.WeirProcess, "in"))
	send(t, waiting, "request")
	_ = waiting.CloseWrite()
	<-received

	upgradeCompletely(t, w)
	close(proceed)
	if got, err := io.ReadAll(waiting); string(got) != "request" || err != nil {
		t.Errorf("the response is %q, %v", got, err)
	}
	send(t, sending, "upload")
	_ = sending.CloseWrite()
	if got := <-received; string(got) != "upload" {
		t.Errorf("the server received %q", got)
	}
	weirtest.Eventually(t, soon, func() bool { return backendAt(t, w.WeirProcess, server.Addr).Active == 0 }, "both end")
}

// A moved connection has one access log record, and counts once in the metrics and the limits.
func TestMovedConnectionKeepsItsRecord(t *testing.T) {
	t.Parallel()
	log, echo := filepath.Join(t.TempDir(), "access.log"), weirtest.Serve(t, weirtest.Echo)
	config := fmt.Sprintf(relay, "accessLog: { path: "+log+" }", ", proxyProtocol: { trustedIPs: [127.0.0.1] }", echo.Addr)
	config = strings.Replace(config, "service: echo", "service: echo, middlewares: [one]", 1)
	w := weirtest.WeirToUpgrade(t, config+"  middlewares: { one: { inFlightConn: { amount: 1 } } }\n")
	open := func() net.Conn {
		conn := dial(t, addressOf(t, w.WeirProcess, "in"))
		send(t, conn, "PROXY TCP4 192.0.2.1 192.0.2.2 1000 2000\r\n")
		return conn
	}
	conn := open()
	for range 2 {
		ask(t, conn, "1234")
		upgradeCompletely(t, w)
	}
	ask(t, conn, "1234")
	weirtest.Await(t, soon, func() string {
		b, m := backendAt(t, w.WeirProcess, echo.Addr), metrics(t, w.WeirProcess)
		got := fmt.Sprint(b.Active, b.Connections, b.BytesIn, m[`weir_entrypoint_connections_total{entrypoint="in"}`],
			m[`weir_entrypoint_active_connections{entrypoint="in"}`])
		return strings.TrimPrefix(got, "1 1 15 1 1")
	})
	if echoed(open(), "second") == nil {
		t.Error("inFlightConn does not count the moved connection")
	}
	awaitLog(t, log, 1)
	conn.Close()
	r := awaitLog(t, log, 2)[1]
	got := fmt.Sprintln(r.ClientAddr, r.LocalAddr, r.RouterName, r.ServiceAddr, r.BytesIn, r.BytesOut, r.Reason)
	if want := "192.0.2.1:1000 192.0.2.2:2000 in " + echo.Addr + " 15 15 done\n"; got != want {
		t.Errorf("the record has %q, want %q", got, want)
	}
	if err := echoed(open(), "third"); err != nil {
		t.Errorf("inFlightConn still counts the closed connection: %v", err)
	}
}

// Terminated TLS, and a connection to a server that the new process lacks, stay in the old process.
func TestUpgradeLeavesWhatCannotMove(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	cert := ca.Server("passed.test", "terminated.test")
	plain, removed := weirtest.Serve(t, weirtest.Echo), weirtest.Serve(t, weirtest.Echo)
	secure := weirtest.ServeTLS(t, cert, weirtest.Echo)
	config := func(server string) string {
		return strings.ReplaceAll(fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0", transport: { lifeCycle: { graceTimeOut: 1h } } } }
rollout: { allowRemoval: true }
tls: { certificates: [ { certFile: %q, keyFile: %q } ] }
tcp:
  routers:
    passed: { rule: "HostSNI('passed.test')", tls: { passthrough: true }, service: secure }
    terminated: { rule: "HostSNI('terminated.test')", tls: {}, service: plain }
    other: { rule: "HostSNI('*')", service: other }
  services:
    secure: { loadBalancer: { servers: [ { address: %q } ] } }
    plain: { loadBalancer: { servers: [ { address: %q } ] } }
    other: { loadBalancer: { servers: [ { address: %q } ] } }
`, cert.CertFile, cert.KeyFile, secure.Addr, plain.Addr, server), "'", "`")
	}
	w := weirtest.WeirToUpgrade(t, config(removed.Addr))
	addr, old := addressOf(t, w.WeirProcess, "in"), w.Serving()
	passed := tls.Client(dial(t, addr), &tls.Config{RootCAs: ca.Pool(), ServerName: "passed.test"})
	terminated := tls.Client(dial(t, addr), &tls.Config{RootCAs: ca.Pool(), ServerName: "terminated.test"})
	declined := dial(t, addr)
	check := func(when string) {
		if err := errors.Join(echoed(declined, when), echoed(passed, when), echoed(terminated, when)); err != nil {
			t.Fatalf("%s the upgrade: %v", when, err)
		}
	}
	check("before")
	w.Reload(config(plain.Addr))
	upgradeWeir(t, w, "--probation", "0s")
	awaitLogged(t, w.Log, "connections=1 declined=1")
	check("after")
	terminated.Close()
	declined.Close()
	awaitProcessExit(t, old)
	if err := echoed(passed, "last"); err != nil {
		t.Error(err)
	}
}

// The old process keeps relaying while the new process hangs, and moves its connections afterward.
func TestConnectionsWaitForAHungProcess(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	const waits = ", proxyProtocol: { trustedIPs: [127.0.0.1] }, transport: { sniffTimeout: 1m }"
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", waits, echo.Addr))
	conn, old := dial(t, addressOf(t, w.WeirProcess, "in")), w.Serving()
	weirtest.Eventually(t, soon, func() bool {
		return metrics(t, w.WeirProcess)[`weir_entrypoint_connections_total{entrypoint="in"}`] == 1
	}, "the old process has the connection")
	pid := upgradeWeir(t, w, "--probation", "0s")
	awaitLogged(t, w.Log, "replaced; waiting")
	_ = syscall.Kill(pid, syscall.SIGSTOP)
	resume := func() { _ = syscall.Kill(pid, syscall.SIGCONT) }
	defer resume()
	ask(t, conn, "the relay begins")
	awaitLogged(t, w.Log, "cannot move connections")
	ask(t, conn, "in the old process")
	resume()
	awaitProcessExit(t, old)
	ask(t, conn, "in the new process")
}

func TestTimedDrainEndsMovedConnections(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", echo.Addr))
	conn := dial(t, addressOf(t, w.WeirProcess, "in"))
	ask(t, conn, "before")
	if r := weir(t, "drain", "--admin", w.Admin, "--over", "3s", "echo", echo.Addr); r.code != 0 {
		t.Fatal(r.stderr)
	}
	upgradeCompletely(t, w)
	if _, err := io.ReadAll(conn); errors.Is(err, os.ErrDeadlineExceeded) {
		t.Error("the connection outlives the drain")
	}
}
