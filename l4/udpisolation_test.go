package l4

import (
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// expectReplies makes n round trips, and repeats lost datagrams: under a flood the kernel's buffer may be full.
func expectReplies(t *testing.T, conn *net.UDPConn, n int) {
	t.Helper()
	buf := make([]byte, 2048)
	for range n {
		deadline := time.Now().Add(patience)
		for {
			sendUDP(t, conn, "hello")
			_ = conn.SetReadDeadline(time.Now().Add(20 * time.Millisecond))
			if got, err := conn.Read(buf); err == nil {
				if string(buf[:got]) != "hello" {
					t.Fatalf("got %q", buf[:got])
				}
				break
			}
			if time.Now().After(deadline) {
				t.Fatal("a client gets no response because of another client")
			}
		}
	}
}

// flood sends on conns as fast as possible until the test ends.
func flood(t *testing.T, text string, conns ...*net.UDPConn) {
	t.Helper()
	var flooding sync.WaitGroup
	over := make(chan struct{})
	for _, conn := range conns {
		flooding.Go(func() {
			for {
				select {
				case <-over:
					return
				default:
					_, _ = conn.Write([]byte(text))
				}
			}
		})
	}
	t.Cleanup(func() {
		close(over)
		flooding.Wait()
	})
}

// TestUDPNobodyWaitsForOthers: whatever happens to one flow, others on both loops get their responses.
func TestUDPNobodyWaitsForOthers(t *testing.T) {
	for _, tt := range []struct {
		name string
		do   func(t *testing.T, b *echoEntrypoint)
	}{
		{"flood of a source", func(t *testing.T, b *echoEntrypoint) {
			flood(t, "flood", dialUDP(t, b.bound))
			weirtest.Eventually(t, patience, func() bool { return b.entry.Stats().In.Datagrams > 1000 }, "there is no flood")
		}},
		{"large flood, never read", func(t *testing.T, b *echoEntrypoint) {
			flood(t, strings.Repeat("x", 9000), dialMany(t, b.bound, 2)...)
			weirtest.Eventually(t, patience, func() bool { return b.entry.Stats().In.Datagrams > 1000 }, "there is no flood")
		}},
		{"flood that is denied", func(t *testing.T, b *echoEntrypoint) {
			c := newManyClients(t, b.bound)
			over := make(chan struct{})
			var flooding sync.WaitGroup
			flooding.Go(func() { // each datagram is a new flow, as with forged sources
				for i := 0; ; i++ {
					select {
					case <-over:
						return
					default:
						c.send(i&0xffff, "flood")
					}
				}
			})
			t.Cleanup(func() { close(over); flooding.Wait() })
			weirtest.Eventually(t, patience, func() bool { return b.entry.Stats().Dropped[flow.FlowLimit] > 1000 }, "there is no flood")
		}},
		{"silent backend", func(t *testing.T, b *echoEntrypoint) {
			v, _ := b.udpTestServer.service(upstream.Options{}, weirtest.ServeUDP(t, noAnswer).Addr)
			e, bound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: v})
			flood(t, "anybody?", dialMany(t, bound, 2)...)
			weirtest.Eventually(t, patience, func() bool { return e.Stats().In.Datagrams > 1000 }, "there is no flood")
		}},
		{"backend that sends too much", func(t *testing.T, b *echoEntrypoint) {
			v, _ := b.udpTestServer.service(upstream.Options{}, weirtest.ServeUDP(t, repeat100Times).Addr)
			_, bound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: v})
			flood(t, "more", dialUDP(t, bound))
			weirtest.Eventually(t, patience, func() bool { return v.Stats().Out.Datagrams > 1000 }, "there is no flood")
		}},
		{"backend that refuses", func(t *testing.T, b *echoEntrypoint) {
			v, pool := b.udpTestServer.service(upstream.Options{Connect: upstream.ConnectOptions{Retries: 2}}, weirtest.RefusedUDP(t), weirtest.RefusedUDP(t))
			_, bound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: v})
			flood(t, "anybody?", dialMany(t, bound, 2)...)
			weirtest.Eventually(t, patience, func() bool { return pool.Backends()[0].Stats().ConnectFailures > 10 }, "no datagram is refused")
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newEchoEntrypoint(t, Options{}, UDPOptions{MaxFlows: 20})
			b.unlogged = true
			conns := dialMany(t, b.bound, 8) // on both loops
			for _, conn := range conns {
				expectReplies(t, conn, 1)
			}
			tt.do(t, b)
			for _, conn := range conns {
				expectReplies(t, conn, 10)
			}
		})
	}
}
