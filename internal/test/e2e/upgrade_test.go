package e2e_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// upgradeSite has an entrypoint of each kind. %s are further sections and the addresses of three backends.
const upgradeSite = `
%s
entryPoints:
  tcp: { address: "127.0.0.1:0" }
  web: { address: "127.0.0.1:0" }
  udp: { address: "127.0.0.1:0/udp" }
tcp:
  routers:  { tcp: { entryPoints: [tcp], rule: "HostSNI(` + "`*`" + `)", service: tcp } }
  services: { tcp: { loadBalancer: { servers: [ { address: %q } ] } } }
http:
  routers:  { web: { entryPoints: [web], rule: "PathPrefix(` + "`/`" + `)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
udp:
  routers:  { udp: { entryPoints: [udp], service: udp } }
  services: { udp: { loadBalancer: { servers: [ { address: %q } ] } } }
`

// upgradeWeir runs "weir upgrade" and returns the new process.
func upgradeWeir(t *testing.T, w *weirtest.UpgradableWeir, args ...string) (pid int) {
	t.Helper()
	r := weir(t, append([]string{"upgrade", "--admin", w.Admin}, args...)...)
	if _, err := fmt.Sscanf(r.stdout, "process %d serves", &pid); err != nil || r.code != 0 {
		t.Fatalf("weir upgrade exits with %d: %s%s", r.code, r.stdout, r.stderr)
	}
	return pid
}

// traffic counts what clients do until it is stopped.
type traffic struct {
	ctx     context.Context
	cancel  context.CancelFunc
	clients sync.WaitGroup
	done    atomic.Int64 // successful steps

	mu     sync.Mutex
	faults []string
}

func newTraffic(t *testing.T) *traffic {
	f := new(traffic)
	f.ctx, f.cancel = context.WithCancel(context.Background())
	t.Cleanup(func() { f.cancel(); f.clients.Wait() })
	return f
}

// run calls step again and again on a goroutine of its own. An error is recorded and ends it.
func (f *traffic) run(name string, step func() error) {
	f.clients.Go(func() {
		for f.ctx.Err() == nil {
			if err := step(); err != nil {
				f.mu.Lock()
				f.faults = append(f.faults, name+": "+err.Error())
				f.mu.Unlock()
				return
			}
			f.done.Add(1)
		}
	})
}

// advance waits for n more successful steps.
func (f *traffic) advance(t *testing.T, n int64) {
	t.Helper()
	want := f.done.Load() + n
	weirtest.Eventually(t, soon, func() bool { f.mu.Lock(); defer f.mu.Unlock(); return f.done.Load() >= want || len(f.faults) > 0 }, "clients go on")
}

// end stops the clients and returns their errors.
func (f *traffic) end() []string {
	f.cancel()
	f.clients.Wait()
	return f.faults
}

// echoed sends a line and checks its echo.
func echoed(conn net.Conn, line string) error {
	got, err := tryAsk(conn, line)
	if err == nil && got != line {
		err = fmt.Errorf("the echo of %q is %q", line, got)
	}
	return err
}

// TestUpgradeLosesNothing upgrades three times while clients of all kinds work.
func TestUpgradeLosesNothing(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	datagrams := weirtest.EchoUDP(t)
	app := serveHTTP(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.Copy(w, r.Body) })
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(upgradeSite, "", echo.Addr, app, datagrams.Addr))
	tcp, web, udp := addressOf(t, w.WeirProcess, "tcp"), addressOf(t, w.WeirProcess, "web"), addressOf(t, w.WeirProcess, "udp")

	f := newTraffic(t)
	for range 4 {
		f.run("new connection", func() error {
			_, err := shortConnection(tcp)
			return err
		})
	}
	lasting := dial(t, tcp)
	number := 0
	f.run("lasting connection", func() error {
		number++
		return echoed(lasting, fmt.Sprint("line ", number))
	})
	client := browser(t)
	for range 4 {
		f.run("POST on a reused connection", func() error { return post(client, "http://"+web+"/") })
	}
	for range 4 {
		f.run("flow", flowClient(t, udp))
	}

	f.advance(t, 200)
	first := w.Serving()
	pids := []int{first}
	for range 3 {
		pid := upgradeWeir(t, w, "--probation", "0s")
		if slices.Contains(pids, pid) || w.Serving() != pid {
			t.Errorf("process %d serves after %v, and weir upgrade said %d", w.Serving(), pids, pid)
		}
		pids = append(pids, pid)
		f.advance(t, 200)
	}
	if faults := f.end(); len(faults) > 0 {
		t.Errorf("clients noticed the upgrades:\n%s", strings.Join(faults, "\n"))
	}
	for name, at := range map[string]string{"tcp": tcp, "web": web, "udp": udp} {
		if now := addressOf(t, w.WeirProcess, name); now != at {
			t.Errorf("entrypoint %s moved from %s to %s", name, at, now)
		}
	}
	if err := lasting.Close(); err != nil {
		t.Fatal(err)
	}
	client.CloseIdleConnections()
	if code := w.ExitCode(soon); code != 0 {
		t.Errorf("the first process exits with %d", code)
	}
}

// post sends a body that cannot be sent again, so that the client does not hide a lost request.
func post(client *http.Client, url string) error {
	resp, err := client.Post(url, "text/plain", io.MultiReader(strings.NewReader("hello")))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err == nil && (resp.StatusCode != http.StatusOK || string(body) != "hello") {
		err = fmt.Errorf("status %d: %s", resp.StatusCode, body)
	}
	return err
}

// flowClient sends numbered datagrams from one port and waits for the echo of each.
func flowClient(t *testing.T, addr string) func() error {
	t.Helper()
	conn, err := net.Dial("udp", addr)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	number, buf := 0, make([]byte, 64)
	return func() error {
		number++
		sent := fmt.Append(nil, "datagram ", number)
		if _, err := conn.Write(sent); err != nil {
			return err
		}
		if err := conn.SetReadDeadline(time.Now().Add(soon)); err != nil {
			return err
		}
		n, err := conn.Read(buf)
		if err == nil && !bytes.Equal(buf[:n], sent) {
			err = fmt.Errorf("the echo of %q is %q", sent, buf[:n])
		}
		return err
	}
}

// TestUpgradeFails starts programs that cannot take over. The old process goes on, and the next upgrade works.
func TestUpgradeFails(t *testing.T) {
	t.Parallel()
	echo, datagrams := weirtest.Serve(t, weirtest.Echo), weirtest.EchoUDP(t)
	app := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	good := fmt.Sprintf(upgradeSite, "", echo.Addr, app, datagrams.Addr)
	weirtest.Binary(t) // builds it
	begun := time.Now()
	w := weirtest.WeirToUpgrade(t, good)
	long := (5*time.Second + 5*time.Since(begun)).String() // enough for a program that starts to say what it waits for
	addr, first := addressOf(t, w.WeirProcess, "tcp"), w.Serving()
	flow := flowClient(t, addressOf(t, w.WeirProcess, "udp"))
	conn := dial(t, addr)

	waiting := strings.Replace(good, "services: { tcp:", "services: { waits: { loadBalancer: { discovery: { dns: { name: backend.test, port: 80, resolver: silent } } } }, tcp:", 1) +
		silentResolver(t)
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o644); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, program, config string
		args                  []string
		want                  []string
	}{
		{"exits", "/bin/false", good, nil, []string{"ended before it was ready", "exit status 1"}},
		{"not executable", file, good, nil, []string{"permission denied"}},
		{"refuses the configuration", weirtest.Binary(t), strings.Replace(good, "service: tcp", "service: tpc", 1), nil, []string{"refuses to start", "tpc"}},
		{"never ready", weirtest.Binary(t), waiting, []string{"--timeout", long}, []string{"not ready in time", "waiting for discovery"}},
		{"hangs", hangingProgram(t), good, []string{"--timeout", "200ms"}, []string{"not ready in time"}},
	} {
		w.Install(t, tt.program)
		w.Write(tt.config)
		r := weir(t, append([]string{"upgrade", "--admin", w.Admin}, tt.args...)...)
		if r.code != 1 {
			t.Errorf("%s: weir upgrade exits with %d: %s%s", tt.name, r.code, r.stdout, r.stderr)
		}
		for _, want := range tt.want {
			if !strings.Contains(r.stderr, want) {
				t.Errorf("%s: the command does not say %q: %s", tt.name, want, r.stderr)
			}
		}
		if now := w.Serving(); now != first {
			t.Errorf("%s: process %d serves instead of %d", tt.name, now, first)
		}
		if err := errors.Join(echoed(conn, tt.name), echoed(dial(t, addr), tt.name), flow()); err != nil {
			t.Errorf("%s: %v", tt.name, err)
		}
	}
	w.Install(t, weirtest.Binary(t))
	w.Write(good)
	upgradeWeir(t, w)
	if err := errors.Join(echoed(conn, "after"), echoed(dial(t, addr), "after"), flow()); err != nil {
		t.Error(err)
	}
}

// silentResolver returns the configuration of a resolver whose DNS server never answers.
func silentResolver(t *testing.T) string {
	t.Helper()
	conn, err := net.ListenPacket("udp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { conn.Close() })
	return fmt.Sprintf("resolvers: { silent: { nameservers: [ %q ], timeout: 1m } }\n", conn.LocalAddr())
}

// hangingProgram returns a script that never takes over.
func hangingProgram(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "hang")
	if err := os.WriteFile(path, []byte("#!/bin/sh\nexec sleep 60\n"), 0o755); err != nil {
		t.Fatal(err)
	}
	return path
}

// TestNewProcessDies kills the new process during its probation. The old one serves again.
func TestNewProcessDies(t *testing.T) {
	t.Parallel()
	echo, datagrams := weirtest.Serve(t, weirtest.Echo), weirtest.EchoUDP(t)
	app := serveHTTP(t, func(http.ResponseWriter, *http.Request) {})
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(upgradeSite, "", echo.Addr, app, datagrams.Addr))
	addr, first := addressOf(t, w.WeirProcess, "tcp"), w.Serving()
	flow := flowClient(t, addressOf(t, w.WeirProcess, "udp"))
	conn := dial(t, addr)
	if err := errors.Join(echoed(conn, "before"), flow()); err != nil {
		t.Fatal(err)
	}
	pid := upgradeWeir(t, w, "--probation", "1h")
	if err := errors.Join(echoed(conn, "upgraded"), flow()); err != nil {
		t.Fatal(err)
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		t.Fatal(err)
	}
	// Clients that come before the old process has noticed wait in the queues.
	if err := errors.Join(echoed(conn, "after"), echoed(dial(t, addr), "after"), flow()); err != nil {
		t.Error(err)
	}
	if now := w.AwaitServing(pid); now != first {
		t.Errorf("process %d serves instead of %d", now, first)
	}
	upgradeWeir(t, w)
	if err := errors.Join(echoed(conn, "last"), echoed(dial(t, addr), "last"), flow()); err != nil {
		t.Error(err)
	}
}

// TestOldProcessDies kills the old process during the probation of the new one, which goes on.
func TestOldProcessDies(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.WeirToUpgrade(t, fmt.Sprintf(relay, "", "", echo.Addr))
	addr := addressOf(t, w.WeirProcess, "in")
	pid := upgradeWeir(t, w, "--probation", "1h")
	w.Signal(syscall.SIGKILL)
	if err := echoed(dial(t, addr), "after"); err != nil {
		t.Error(err)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "the replaced process has ended") }, "the new process notices")
	if now := upgradeWeir(t, w, "--probation", "0s"); now == pid {
		t.Errorf("process %d replaces itself", pid)
	}
	if err := echoed(dial(t, addr), "last"); err != nil {
		t.Error(err)
	}
}
