package e2e_test

import (
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSIGUSR2Upgrades also rotates the access log: a signal for the new process reaches the old one, too.
func TestSIGUSR2Upgrades(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "access.log")
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, drainOnUpgrade+"\naccessLog: { path: "+log+" }", "", echo.Addr))
	addr, first := addressOf(t, w.WeirProcess, "in"), w.Serving()
	conn := dial(t, addr)
	ask(t, conn, "before")
	w.Signal(syscall.SIGUSR2)
	pid := w.AwaitServing(first)
	if err := os.Rename(log, log+".1"); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGUSR1); err != nil {
		t.Fatal(err)
	}
	weirtest.Eventually(t, soon, func() bool { return hasOpen(pid, log) && hasOpen(first, log) }, "both processes have the new access log")
	if _, err := shortConnection(addr); err != nil { // in the new process
		t.Error(err)
	}
	awaitLog(t, log, 1)
	ask(t, conn, "in the old process")
	if err := conn.Close(); err != nil {
		t.Fatal(err)
	}
	awaitLog(t, log, 2)
}

// hasOpen reports whether a process has a file open.
func hasOpen(pid int, path string) bool {
	links, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid))
	return slices.ContainsFunc(links, func(link string) bool {
		to, _ := os.Readlink(link)
		return to == path
	})
}

func TestOldConnectionsEndAfterDrainTimeout(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "engine: { upgradeConnections: drain, upgradeDrainTimeout: 300ms }", "", echo.Addr))
	conn := dial(t, addressOf(t, w.WeirProcess, "in"))
	ask(t, conn, "before")
	upgradeWeir(t, w, "--probation", "0s")
	if rest, err := io.ReadAll(conn); len(rest) > 0 {
		t.Errorf("the connection ends with %q, %v", rest, err)
	}
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("the old process exits with %d", code)
	}
}

// After an upgrade, a reload takes away the only server that the old process knows. Its idle HTTP connections are closed, so that no request
// goes there.
func TestReloadClosesIdleConnectionsOfTheOldProcess(t *testing.T) {
	t.Parallel()
	leaving, staying := weirtest.Serve(t, answerAll), weirtest.Serve(t, answerAll)
	config := func(server string) string {
		return fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { web: { rule: "PathPrefix(%s)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, "`/`", server)
	}
	w := weirtest.WeirToUpgrade(t, config(leaving.Addr))
	addr := addressOf(t, w.WeirProcess, "web")
	conn := dial(t, addr)
	ask := func(conn net.Conn) {
		t.Helper()
		send(t, conn, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
		if line, err := readLine(conn); err != nil || !strings.HasPrefix(line, "HTTP/1.1 200") {
			t.Fatalf("the answer is %q, %v", line, err)
		}
	}
	ask(conn)
	upgradeWeir(t, w)
	w.Reload(config(staying.Addr))
	if _, err := io.Copy(io.Discard, conn); err != nil { // until it is closed
		t.Errorf("the idle connection: %v", err)
	}
	ask(dial(t, addr))
}
