package e2e_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// relay is a configuration with one entrypoint, "in", and one service with one backend. %s are further sections, further
// keys of the entrypoint, and the address of the backend.
const relay = `
%s
entryPoints:
  in: { address: "127.0.0.1:0" %s }
tcp:
  routers:
    in: { entryPoints: [in], rule: "HostSNI(` + "`*`" + `)", service: echo }
  services:
    echo: { loadBalancer: { servers: [ { address: %q } ] } }
`

// awaitStopping waits until weir logs that it is stopping.
func awaitStopping(t *testing.T, w *weirtest.WeirProcess) {
	t.Helper()
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "msg=stopping") }, "weir says that it stops")
}

// TestSIGUSR1LosesNoLine rotates the access log repeatedly while connections end.
func TestSIGUSR1LosesNoLine(t *testing.T) {
	t.Parallel()
	const rotations, clients, each = 5, 4, 25
	dir := t.TempDir()
	log := filepath.Join(dir, "access.log")
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.Weir(t, fmt.Sprintf(relay, "accessLog: { path: "+log+" }", "", echo.Addr))
	addr := addressOf(t, w, "in")
	var mu sync.Mutex
	missing := map[string]bool{} // client addresses without a line
	var files []string
	for i := range rotations {
		var wg sync.WaitGroup
		for range clients {
			wg.Go(func() {
				for range each {
					from, err := shortConnection(addr)
					if err != nil {
						t.Errorf("connection: %v", err)
						return
					}
					mu.Lock()
					missing[from] = true
					mu.Unlock()
				}
			})
		}
		rotated := fmt.Sprintf("%s.%d", log, i)
		if err := os.Rename(log, rotated); err != nil {
			t.Fatal(err)
		}
		files = append(files, rotated)
		w.Signal(syscall.SIGUSR1)
		weirtest.Eventually(t, soon, func() bool {
			_, err := os.Stat(log)
			return err == nil
		}, "the log file is made anew")
		wg.Wait()
	}
	w.Stop()
	lines := 0
	for _, file := range append(files, log) {
		for _, r := range readLog(t, file) {
			lines++
			delete(missing, r.ClientAddr)
		}
	}
	if want := rotations * clients * each; lines != want || len(missing) > 0 {
		t.Errorf("%d lines in all, want %d; connections without a line: %v", lines, want, missing)
	}
}

// shortConnection has a line echoed and returns the client's address.
func shortConnection(addr string) (string, error) {
	conn, err := net.DialTimeout("tcp", addr, soon)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	_, err = tryAsk(conn, "hello")
	return conn.LocalAddr().String(), err
}

func TestSIGHUPWithBrokenConfiguration(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	good := fmt.Sprintf(relay, "", "", echo.Addr)
	w := weirtest.Weir(t, good)
	addr := addressOf(t, w, "in")
	conn := dial(t, addr)
	ask(t, conn, "before")

	broken := strings.Replace(good, "service: echo", "servce: echo", 1)
	broken = strings.Replace(broken, "loadBalancer", "loadBalanser", 1)
	w.Write(broken)
	w.Signal(syscall.SIGHUP)
	for _, want := range []string{
		w.File + ":" + positionOf(t, broken, "servce") + `: tcp.routers.in.servce: unknown key (did you mean \"service\"?)`,
		w.File + ":" + positionOf(t, broken, "loadBalanser") + `: tcp.services.echo.loadBalanser: unknown key (did you mean \"loadBalancer\"?)`,
	} {
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), want) }, "the log says "+want)
	}
	if got := ask(t, conn, "after") + ask(t, dial(t, addr), "new"); got != "afternew" {
		t.Errorf("answers %q", got)
	}
	if n := w.Generation(); n != 1 {
		t.Errorf("generation %d of the configuration is in force, want the first", n)
	}
	m := metrics(t, w)
	if m["weir_config_last_reload_success"] != 0 || m[`weir_config_reloads_total{result="failure"}`] == 0 {
		t.Error("the metrics do not show the failed reload")
	}
	if status, _ := w.Get("/readyz"); status != http.StatusOK {
		t.Errorf("readyz is %d", status)
	}
	w.Reload(good)
	awaitMetric(t, w, "weir_config_last_reload_success", 1)
}

// The reader of the log may exit, as tee does, or a supervisor that has seen the first process end after an upgrade.
func TestServesWithClosedLogPipe(t *testing.T) {
	t.Parallel()
	const script = `cd "$0"; echo 'admin: {}' >weir.yaml; mkfifo log; exec 3<>log 2>log 3<&-; TMPDIR=$0 exec "$@"`
	echo := weirtest.Serve(t, weirtest.Echo)
	for _, command := range []string{"run weir.yaml", "proxy --from tcp://" + weirtest.FreeAddr(t) + " --to " + echo.Addr} {
		admin := weirtest.FreeAddr(t)
		args := []string{"-ec", script, t.TempDir(), weirtest.Binary(t)}
		args = append(args, strings.Fields(command+" --admin.address "+admin)...)
		p := weirtest.Start(t, "sh", args, func() bool { return weir(t, "health", "--admin", admin).code == 0 })
		p.Signal(syscall.SIGTERM)
		if code := p.ExitCode(soon); code != 0 {
			t.Errorf("weir %s: got exit code %d", command, code)
		}
	}
}
