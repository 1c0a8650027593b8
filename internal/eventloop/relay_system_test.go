//go:build system

package eventloop

import (
	"errors"
	"net"
	"net/netip"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestUnreachablePeer disconnects the network of a client that is to receive data: once before the data is sent, once while
// the client does not read. A client that is connected and does not read is never closed.
func TestUnreachablePeer(t *testing.T) {
	for _, tt := range []struct {
		name         string
		reads, there bool
	}{
		{"gone while it reads", true, false}, {"gone while it does not read", false, false}, {"does not read", false, true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			const patient = 300 * time.Millisecond
			network := weirtest.NewNetwork(t)
			near, far := network.Host(), network.Host()
			l := startLoop(t, nil)
			on(t, l, func() { l.peerTimeout = patient })
			backends, over := make(chan *net.TCPConn, 1), make(chan struct{})
			addr := server(t, func(c *net.TCPConn) { backends <- c; <-over })
			t.Cleanup(func() { close(over) })
			p := &proxy{t: t, loop: l, backend: addr, ends: make(chan End, 1), started: make(chan *conn, 1)}
			near.Do(func() { p.ln = listen(t, l, netip.AddrPortFrom(near.Addr, 0), p) })
			client, err := far.Dial(t.Context(), "tcp", p.ln.Addr().String())
			if err != nil {
				t.Fatal(err)
			}
			defer client.Close()
			backend, c := await(t, backends, "the backend's connection"), await(t, p.started, "the relay")
			if !tt.reads {
				writeUntilBlocked(t, l, backend, c)
			}
			if !tt.there {
				far.SetLink(false)
			}
			if tt.reads {
				if _, err := backend.Write([]byte("answer")); err != nil {
					t.Fatal(err)
				}
			}
			if tt.there {
				weirtest.Eventually(t, testTimeout, func() bool {
					return ask(t, l, func() bool { i, _ := tcpInfo(int(c.a.fd)); return i.Last_ack_recv > uint32(patient/time.Millisecond) })
				}, "the system has heard nothing of the client for a while")
				on(t, l, func() { c.relay.Expired(&c.b.Timer) })
				if !ask(t, l, c.relay.Running) {
					t.Error("the relay has ended")
				}
				return
			}
			weirtest.Eventually(t, testTimeout, func() bool {
				return ask(t, l, func() bool {
					if c.relay.Running() {
						c.relay.Expired(&c.b.Timer)
					}
					return !c.relay.Running()
				})
			}, "the relay ends")
			if end := await(t, p.ends, "the end"); end.By != SideA || !errors.Is(end.Err, unix.ETIMEDOUT) {
				t.Errorf("ended with %+v", end)
			}
		})
	}
}
