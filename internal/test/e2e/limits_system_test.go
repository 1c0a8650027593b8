//go:build system

package e2e_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"io"
	"math"
	"net"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// crowd opens n connections. Each sends what say returns and then nothing.
func crowd(t *testing.T, addr string, n int, say func(i int) string) []net.Conn {
	t.Helper()
	conns := make([]net.Conn, n)
	for i := range conns {
		conn, err := net.DialTimeout("tcp", addr, soon)
		if err != nil {
			t.Fatalf("connection %d of %d: %v", i, n, err)
		}
		t.Cleanup(func() { conn.Close() })
		if text := say(i); text != "" {
			send(t, conn, text)
		}
		conns[i] = conn
	}
	return conns
}

// TestSilentCrowd opens thousands of connections that send nothing, or an incomplete ClientHello, while psql uses the same
// entrypoint. weir must close each by its timeout and release the memory.
func TestSilentCrowd(t *testing.T) {
	t.Parallel()
	const size = 7000 // half of them fit the accept queue of a loop, which the kernel limits to 4,096
	const entry = `weir_entrypoint_active_connections{entrypoint="db"}`
	const heap = "go_memstats_heap_alloc_bytes"
	const timeouts = `weir_entrypoint_rejected_total{entrypoint="db",reason="sniff_timeout"}`
	ca := weirtest.CA(t)
	orders := namedPostgres(t, "orders", ca.Server("orders.db.test"))
	w := weirtest.WeirWithoutBallast(t, fmt.Sprintf(`
engine: { loops: 2 }
entryPoints: { db: { address: "127.0.0.1:0", transport: { sniffTimeout: 40s } } }
tcp:
  routers:  { orders: { rule: "HostSNI(%[1]sorders.db.test%[1]s)", tls: { passthrough: true }, service: orders } }
  services: { orders: { loadBalancer: { servers: [ { address: %[2]q } ] } } }
`, "`", orders.Addr))
	addr := addressOf(t, w, "db")
	query := func() {
		t.Helper()
		if got, err := psql(t, addr, "orders.db.test", "sslmode=verify-full sslrootcert="+ca.File, whoami); err != nil || got != "orders,true" {
			t.Errorf("psql: %q, %v", got, err)
		}
	}
	query()
	// Requests to the admin API are part of the baseline: garbage grows until the collector runs.
	live := math.Inf(1)
	for range 200 {
		live = min(live, metrics(t, w)[heap])
	}
	before := residentKiB(t, w.PID())

	// Every fourth sends the start of a ClientHello.
	begun := "\x16\x03\x01\x02\x00\x01\x00\x01\xfc\x03\x03" + strings.Repeat("\x00", 300)
	w.Pause() // or the first ones reach their timeout while a busy machine makes the last ones
	conns := crowd(t, addr, size, func(i int) string {
		if i%4 == 0 {
			return begun
		}
		return ""
	})
	w.RaisePriority() // or while it accepts them
	w.Resume()
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)[entry] >= size }, "all connections are open at one time")
	query()
	held := residentKiB(t, w.PID())
	for _, conn := range conns {
		if err := conn.SetReadDeadline(time.Now().Add(4 * soon)); err != nil {
			t.Fatal(err)
		}
		if n, err := conn.Read(make([]byte, 1)); n > 0 || isTimeout(err) {
			t.Fatalf("a silent connection gets %d bytes, %v", n, err)
		}
	}
	query()
	awaitMetric(t, w, entry, 0)
	if m := metrics(t, w); m[timeouts] != size {
		t.Errorf("%v connections ran into the deadline, want %d", m[timeouts], size)
	}
	t.Logf("resident KiB: %d before, %d with them", before, held)
	if perConn := (held - before) * 1024 / size; perConn > 8<<10*raceMemory {
		t.Errorf("%d bytes for each connection", perConn)
	}
	// Loops keep a limited amount for reuse. The next collection releases the rest; requests produce the garbage that
	// triggers it.
	const kept = 10 << 20 * raceMemory
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)[heap] < live+kept }, fmt.Sprintf("the heap is less than %d bytes above the %v of before", kept, live))
	// The runtime returns memory to the system gradually.
	const near = 16 << 10 * raceMemory // KiB
	weirtest.Eventually(t, 2*soon, func() bool {
		metrics(t, w)
		return residentKiB(t, w.PID()) < before+near
	}, fmt.Sprintf("weir's memory is less than %d KiB above the %d KiB of before", near, before))
	t.Logf("resident KiB afterwards: %d", residentKiB(t, w.PID()))
}

// setOpenFiles sets the soft limit of open files of a running process.
func setOpenFiles(t *testing.T, pid, limit int) {
	t.Helper()
	weirtest.Run(t, "prlimit", "--pid", strconv.Itoa(pid), fmt.Sprintf("--nofile=%d:", limit))
}

// TestOutOfDescriptors lowers the descriptor limit of a running weir. Open connections continue, bulk data included. Waiting
// ones are served as soon as descriptors are available.
func TestOutOfDescriptors(t *testing.T) {
	t.Parallel()
	echo := weirtest.Serve(t, weirtest.Echo)
	w := weirtest.Weir(t, fmt.Sprintf(relay, "", "", echo.Addr))
	addr := addressOf(t, w, "in")
	old := dial(t, addr)
	ask(t, old, "before")
	setOpenFiles(t, w.PID(), 3) // all descriptors below the limit are in use

	answers := make(chan error, 20)
	for range cap(answers) {
		go func() {
			got, err := exchangeLine(addr, "are you there?")
			if err == nil && got != "are you there?" {
				err = fmt.Errorf("answer %q", got)
			}
			answers <- err
		}()
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "out of file descriptors") }, "weir says that it is out of descriptors")
	if got := ask(t, old, "meanwhile"); got != "meanwhile" {
		t.Errorf("the open connection answers %q", got)
	}
	echoBulk(t, old, 8<<20)

	setOpenFiles(t, w.PID(), 1000)
	for range cap(answers) {
		if err := <-answers; err != nil {
			t.Errorf("a connection that waited: %v", err)
		}
	}
	if got := ask(t, dial(t, addr), "after") + ask(t, old, "after"); got != "afterafter" {
		t.Errorf("answers %q", got)
	}
	if n := metrics(t, w)[`weir_entrypoint_accept_errors_total{entrypoint="in"}`]; n == 0 {
		t.Error("failed accepts are not counted")
	}
}

// exchangeLine sends a line on a new connection and returns the answer.
func exchangeLine(addr, line string) (string, error) {
	conn, err := net.DialTimeout("tcp", addr, soon)
	if err != nil {
		return "", err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(soon)); err != nil {
		return "", err
	}
	return tryAsk(conn, line)
}

// echoBulk sends random bytes and compares what comes back.
func echoBulk(t *testing.T, conn net.Conn, size int) {
	t.Helper()
	load := make([]byte, size)
	_, _ = rand.Read(load) // never fails
	sent := make(chan error, 1)
	go func() {
		_, err := conn.Write(load)
		sent <- err
	}()
	back := make([]byte, size)
	if _, err := io.ReadFull(conn, back); err != nil {
		t.Fatalf("read %d bytes back: %v", size, err)
	}
	if err := <-sent; err != nil {
		t.Fatal(err)
	}
	if !bytes.Equal(back, load) {
		t.Error("bulk came back changed")
	}
}
