//go:build system

package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// webRequest makes a request over HTTP/1.1.
func webRequest(c net.Conn) error {
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n"); err != nil {
		return err
	}
	r, err := http.ReadResponse(bufio.NewReader(c), nil)
	if err != nil {
		return err
	}
	_, err = io.Copy(io.Discard, r.Body)
	return err
}

// A server is drained over a time: the script that waits for it gets an empty server, and its clients have moved one after the other.
func TestDrainOverATime(t *testing.T) {
	onBothPaths(t, func(t *testing.T, s *path) {
		const clients = 400
		leaving, staying := s.serve(t, weirtest.Echo), s.serve(t, weirtest.Echo)
		w := s.start(t, strings.Replace(fmt.Sprintf(relay, "", "", leaving.Addr), "servers: [", fmt.Sprintf("servers: [ { address: %q },", staying.Addr), 1))
		in := addressOf(t, w, "in")
		h := startHerd(t, s.connect, clients, func() string { return in }, oneByte)
		begun := time.Now()
		r := s.command(t, "drain", leaving.Addr, "--over", "3s", "--wait", "--admin", w.Admin)
		if r.code != 0 || !strings.Contains(r.stdout, "drained "+leaving.Addr+" of echo") || !strings.Contains(r.stderr, "no connections are left") {
			t.Errorf("exit code %d: %s%s", r.code, r.stdout, r.stderr)
		}
		if took := time.Since(begun); took < 2*time.Second {
			t.Errorf("the server has no connections after %v", took)
		}
		weirtest.Eventually(t, soon, func() bool { return leaving.Active() == 0 }, "the server has seen the end of all connections")
		var orders []struct{ Since time.Time } // the drain begins only when the command has started, which may take seconds
		w.JSON("/api/v1/orders", &orders)
		if len(orders) != 1 {
			t.Fatalf("the orders in force are %v, want only the drain", orders)
		}
		h.check(orders[0].Since, 3*time.Second, clients/3, clients*2/3)
	})
}

// What ends a connection early is undone with the drain. The connection of another server, which is drained later, tells when the time
// has passed.
func TestUndrainSparesConnections(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		var addrs [2]string
		var conns [2]net.Conn
		for i := range addrs {
			addrs[i] = s.serve(t, weirtest.Echo).Addr
		}
		w := s.start(t, fmt.Sprintf(`
entryPoints:
  first: { address: "127.0.0.1:0" }
  second: { address: "127.0.0.1:0" }
tcp:
  routers:
    first:  { entryPoints: [first], rule: "HostSNI(%[1]s*%[1]s)", service: first }
    second: { entryPoints: [second], rule: "HostSNI(%[1]s*%[1]s)", service: second }
  services:
    first:  { loadBalancer: { servers: [ { address: %[2]q } ] } }
    second: { loadBalancer: { servers: [ { address: %[3]q } ] } }
`, "`", addrs[0], addrs[1]))
		for i, name := range []string{"first", "second"} {
			conns[i] = s.dial(t, addressOf(t, w, name))
			ask(t, conns[i], "before")
		}
		for _, order := range [][2]string{ // not by commands, whose start may take the five seconds
			{"drain", fmt.Sprintf(`{ "service": "first", "backend": %q, "over": 5 }`, addrs[0])},
			{"undrain", fmt.Sprintf(`{ "service": "first", "backend": %q }`, addrs[0])},
			{"drain", fmt.Sprintf(`{ "service": "second", "backend": %q, "over": 5 }`, addrs[1])},
		} {
			if status, answer := w.Post("/api/v1/"+order[0], order[1]); status != http.StatusOK {
				t.Fatalf("%s: status %d: %s", order, status, answer)
			}
		}
		_ = conns[1].SetReadDeadline(time.Now().Add(soon))
		if rest, err := io.ReadAll(conns[1]); !s.ends(err) || len(rest) > 0 {
			t.Fatalf("the connection to the drained server ends with %q, %v", rest, err)
		}
		ask(t, conns[0], "after")
	})
}

// Whoever waits for an empty server learns that somebody else has put it back into service.
func TestUndrainEndsTheWait(t *testing.T) {
	t.Parallel()
	onBothPaths(t, func(t *testing.T, s *path) {
		server := s.serve(t, weirtest.Echo)
		w := s.start(t, fmt.Sprintf(relay, "", "", server.Addr))
		conn := s.dial(t, addressOf(t, w, "in"))
		ask(t, conn, "before")
		waits := make(chan result, 1)
		go func() {
			waits <- s.command(t, "drain", "echo", server.Addr, "--over", "1h", "--wait", "--admin", w.Admin)
		}()
		orders := func() string {
			_, text := w.Get("/api/v1/orders")
			return text
		}
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(orders(), server.Addr) }, "the server is drained")
		if r := s.command(t, "undrain", "echo", server.Addr, "--admin", w.Admin); r.code != 0 {
			t.Fatal(r.stderr)
		}
		if r := <-waits; r.code != 1 || !strings.Contains(r.stderr, "was ended by weir undrain") {
			t.Errorf("weir drain --wait exits with %d: %s", r.code, r.stderr)
		}
		ask(t, conn, "after")
		if text := orders(); strings.Contains(text, server.Addr) {
			t.Errorf("orders in force: %s", text)
		}
	})
}

// A weir that stops sends its clients to the others one after the other. `make soak` takes over a minute, and as many
// clients as weir accepts with 20,000 file descriptors.
func TestStopSpreadsConnections(t *testing.T) {
	t.Run("TCP", func(t *testing.T) {
		onBothPaths(t, func(t *testing.T, s *path) {
			config := fmt.Sprintf(relay, "", ", transport: { lifeCycle: { graceTimeOut: 3s } }", s.serve(t, weirtest.Echo).Addr)
			testStopSpreads(t, s.connect, s.start(t, config), s.start(t, config), 300, 3*time.Second, oneByte)
		})
	})
	t.Run("HTTP", func(t *testing.T) {
		clients, over := 300, 3*time.Second
		if weirtest.Soak() {
			clients, over = 9500, time.Minute
		}
		config := fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0", transport: { lifeCycle: { graceTimeOut: %v } } } }
http:
  routers: { in: { rule: "PathPrefix(%s)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, 2*over, "`/`", weirtest.Serve(t, answerAll).Addr)
		testStopSpreads(t, connect, weirtest.Weir(t, config), weirtest.Weir(t, config), clients, over, webRequest)
	})
}

func testStopSpreads(t *testing.T, connect func(string) (net.Conn, error), old, next *weirtest.WeirProcess, clients int, over time.Duration, use func(net.Conn) error) {
	var mu sync.Mutex
	at := addressOf(t, old, "in")
	h := startHerd(t, connect, clients, func() string { mu.Lock(); defer mu.Unlock(); return at }, use)
	mu.Lock()
	at = addressOf(t, next, "in")
	mu.Unlock()
	begun := time.Now()
	old.Signal(syscall.SIGTERM)
	if code := old.ExitCode(over + soon); code != 0 {
		t.Errorf("it exits with %d", code)
	}
	h.check(begun, over, clients, clients)
}
