package exchange

import (
	"fmt"
	"net"
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// waiting checks the timeouts of the only request if it waits for its client, and returns how many bytes do.
func (b *TestServer) waiting(check bool) (n int) {
	b.Server.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) {
			if x.phase != answering || x.client.Stream.HasRoom() {
				return
			}
			if check {
				x.tick()
			}
			n = x.client.Stream.Unsent()
		})
	})
	return n
}

// TestClientThatReadsSlowly: a client is cut off when it takes nothing, and not because it takes long to empty the buffers between.
func TestClientThatReadsSlowly(t *testing.T) {
	t.Parallel()
	const length = 20 << 20
	o := weirtest.Serve(t, func(c net.Conn) {
		if _, req := headOf(t, c); req != nil {
			_, _ = fmt.Fprintf(c, "HTTP/1.1 200 OK\r\nContent-Length: %d\r\n\r\n", length)
			_, _ = c.Write(make([]byte, length))
		}
	})
	for version, ask := range map[string]func(b *TestServer) (take func()){
		"HTTP/1.1": func(b *TestServer) func() {
			c := b.Dial()
			_ = c.(*net.TCPConn).SetReadBuffer(4 << 10)
			Send(b.T, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
			return func() { _, _ = c.Read(make([]byte, 2<<10)) }
		},
		"HTTP/2": func(b *TestServer) func() {
			c := b.DialH2C()
			_ = c.WriteWindowUpdate(0, length)
			_ = c.SendGet(1, "/")
			for c.Responses[1] == nil || c.Responses[1].Body.Len() < 65535 {
				if err := c.ReadEvent(false); err != nil {
					b.T.Fatal(err)
				}
			}
			return func() { _ = c.WriteWindowUpdate(1, 100) }
		},
	} {
		t.Run(version, func(t *testing.T) {
			b := NewTestServer(t, Setup{Backends: []netip.AddrPort{o.AddrPort()}, Front: EntrypointOptions{ReadTimeout: Patience}, SendBuffer: 1 << 20})
			take := ask(b)
			weirtest.Eventually(t, Patience, func() bool { return b.waiting(false) > 0 }, "the response waits for the client")
			for range 3 * ticks {
				before := b.waiting(false)
				weirtest.Eventually(t, Patience, func() bool { take(); return b.waiting(false) != before }, "the client takes a part")
				if b.waiting(true) == 0 {
					t.Fatal("the client is cut off although it reads")
				}
			}
			for range 3 * ticks {
				b.waiting(true)
			}
			b.Ended(1, 200, "client", "request-timeout")
		})
	}
}
