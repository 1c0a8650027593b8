package exchange

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// Connections end by their age, in use or not.
func TestConnectionsReachTheirAge(t *testing.T) {
	t.Parallel()
	const limit = 500 * time.Millisecond
	b := NewTestServer(t, Setup{Front: EntrypointOptions{MaxAge: limit}, Backends: []netip.AddrPort{
		ServeWebSocket(t, func(c *net.TCPConn, r *bufio.Reader, _ *http.Request) {
			_, _ = c.Write(frame(3))
			_, _ = io.Copy(io.Discard, r)
		}),
	}})
	const ask = "GET / HTTP/1.1\r\nHost: a\r\n\r\n"
	resume := b.PauseTimers()
	begun := time.Now()
	ends := make(chan time.Duration, 30)
	await := func(what string, end func() error) {
		go func() {
			if err := end(); err != nil && err != io.EOF {
				t.Errorf("%s: %v", what, err)
			}
			ends <- time.Since(begun)
		}()
	}
	for range 10 {
		idle, socket, h2 := b.Dial(), b.Dial(), b.DialH2C()
		Send(t, idle, ask)
		ReadUntil(t, idle, "\r\n\r\n")
		await("idle HTTP/1.1", func() error { _, err := io.ReadAll(idle); return err })
		Send(t, socket, askForWebSocket)
		ReadUntil(t, socket, string(frame(3)))
		await("a WebSocket", func() error {
			rest, err := io.ReadAll(socket)
			if string(rest) != string(goingAway) {
				t.Errorf("the WebSocket ends with %q", rest)
			}
			_ = socket.Close()
			return err
		})
		await("idle HTTP/2", h2.ReadToEnd)
	}
	resume()
	for range cap(ends) {
		if age := <-ends; age < limit*8/10 {
			t.Errorf("a connection has ended after %v", age)
		}
	}
}

// Connections of the same age do not end together: each has a limit of its own.
func TestAgesAreSpread(t *testing.T) {
	const limit, clients = Never, 10
	b := NewTestServer(t, Setup{Front: EntrypointOptions{MaxAge: limit}, Backends: []netip.AddrPort{silent(t)}})
	for range clients {
		c, w := b.Dial(), b.DialH2C()
		Send(t, c, "GET /fine HTTP/1.1\r\nHost: a\r\n\r\n")
		ReadUntil(t, c, "fine")
		w.SendGet(1, "/fine")
		w.WantResponse(1, "200", "fine")
	}
	// All connections get 90 % of the limit as their age. The own limit of every second one is below that.
	began, n := time.Now().Add(-limit/10*9), 0
	backdate := func(i *downstreamconn.Info) {
		n++
		for i.Began = began; ; i.Began = i.Began.Add(1) {
			if own := eventloop.SpreadAge(limit, i.Began); (n%2 == 0 && own < limit/100*89) || (n%2 == 1 && own > limit/100*91) {
				return
			}
		}
	}
	b.Server.each(func(w *worker) {
		w.clients.Each(func(c *downstreamconn.Conn) { backdate(&c.Info) })
		w.clients.EachH2(func(c *downstreamconn.H2Conn) { backdate(&c.Info) })
	})
	b.Elapse(Long)
	if idle, told := b.inState(downstreamconn.Idle), b.Front.SessionStats().GoAways["age"]; idle != clients/2 || told != clients/2 {
		t.Errorf("%d HTTP/1.1 connections stay and %d HTTP/2 connections end, want %d of each", idle, told, clients/2)
	}
}
