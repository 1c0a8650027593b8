package e2e_test

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// rebalanced returns a configuration whose service moves connections to new servers within a time.
func rebalanced(protocol string, over time.Duration, servers ...string) string {
	rule, key := "HostSNI(`*`)", "address: "
	if protocol == "http" {
		rule, key = "PathPrefix(`/`)", "url: http://"
	}
	var list []string
	for _, s := range servers {
		list = append(list, "{ "+key+s+" }")
	}
	return fmt.Sprintf(`
entryPoints: { in: { address: "127.0.0.1:0" } }
%s:
  routers: { in: { rule: "%s", service: chat } }
  services: { chat: { loadBalancer: { rebalance: %v, slowStart: 0s, servers: [ %s ] } } }
`, protocol, rule, over, strings.Join(list, ", "))
}

// openSocket opens a WebSocket and waits for an echo.
func openSocket(c net.Conn) error {
	if _, err := io.WriteString(c, "GET / HTTP/1.1\r\nHost: a\r\nConnection: Upgrade\r\nUpgrade: websocket\r\n"+
		"Sec-WebSocket-Version: 13\r\nSec-WebSocket-Key: dGhlIHNhbXBsZSBub25jZQ==\r\n\r\n"); err != nil {
		return err
	}
	r := bufio.NewReader(c)
	resp, err := http.ReadResponse(r, nil)
	if err == nil && resp.StatusCode != http.StatusSwitchingProtocols {
		err = fmt.Errorf("status %d", resp.StatusCode)
	}
	if err == nil {
		err = writeFrame(c, textFrame, []byte("!"), true)
	}
	if err == nil {
		_, _, err = readFrame(r)
	}
	return err
}

// A server that joins gets its share of the connections that last: one after the other, and no more than that are ended.
func TestRebalance(t *testing.T) {
	t.Parallel()
	var cases weirtest.Subtests
	defer cases.Wait()
	for _, tt := range []struct {
		protocol string
		clients  int
	}{
		{"tcp", 3}, {"tcp", 30}, {"tcp", 600}, {"http", 60},
	} {
		cases.Run(t, fmt.Sprint(tt.protocol, tt.clients), func(t *testing.T) {
			const over = 3 * time.Second
			serve, use := func() string { return weirtest.Serve(t, weirtest.Echo).Addr }, oneByte
			if tt.protocol == "http" {
				serve, use = func() string { return goWebSocket(t) }, openSocket
			}
			one, two, next := serve(), serve(), serve()
			w := weirtest.Weir(t, rebalanced(tt.protocol, over, one, two))
			in := addressOf(t, w, "in")
			h := startHerd(t, connect, tt.clients, func() string { return in }, use)
			begun := time.Now()
			w.Reload(rebalanced(tt.protocol, over, one, two, next))
			weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "moved connections to new servers") }, "weir has moved connections")
			share := tt.clients / 3
			least := (share*9 + 9) / 10
			weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, next).Active >= least }, "clients have come back to the new server")
			if got := backendAt(t, w, next).Active; got > share {
				t.Errorf("the new server has %d of %d connections", got, tt.clients)
			}
			h.check(begun, over, least, share)
		})
	}
}

// No connection ends for a server that has failed meanwhile.
func TestRebalanceEndsWithTheServer(t *testing.T) {
	t.Parallel()
	const clients, over = 300, time.Minute // the server fails long before the end
	one, next := weirtest.Serve(t, weirtest.Echo), weirtest.Serve(t, weirtest.Echo)
	// Only the health check fails. Closing the listener of next would reset the connections in its accept queue.
	checked := weirtest.Serve(t, weirtest.Echo)
	config := func(servers ...string) string {
		return strings.Replace(rebalanced("tcp", over, servers...), "slowStart", "healthCheck: { interval: 50ms, timeout: 1m, fall: 1 }, slowStart", 1)
	}
	w := weirtest.Weir(t, config(one.Addr))
	in := addressOf(t, w, "in")
	h := startHerd(t, connect, clients, func() string { return in }, oneByte)
	w.Reload(config(one.Addr, fmt.Sprint(next.Addr, ", checkPort: ", checked.AddrPort().Port())))
	weirtest.Eventually(t, soon, func() bool { return backendAt(t, w, next.Addr).Active > 0 }, "the new server has connections")
	checked.Refuse()
	weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), "stopped moving connections to new servers") }, "weir has stopped moving connections")
	h.stop()
	if len(h.errs) > 0 || len(h.ends) >= clients/2 {
		t.Errorf("%d connections have ended, and %d clients failed: %v", len(h.ends), len(h.errs), h.errs)
	}
}
