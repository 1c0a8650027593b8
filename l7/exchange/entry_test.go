package exchange

import (
	"crypto/tls"
	"net"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
)

// with returns the server for a subtest.
func (b *TestServer) with(t testing.TB) *TestServer {
	c := *b
	c.T = t
	return &c
}

// open returns the number of open HTTP/1.1 connections and HTTP/2 streams.
func (b *TestServer) open() (n int) {
	b.Server.each(func(w *worker) { w.clients.Each(func(*downstreamconn.Conn) { n++ }) })
	return n
}

// unsent returns the number of bytes buffered for clients.
func (b *TestServer) unsent() (n int) {
	b.Server.each(func(w *worker) {
		w.clients.Each(func(c *downstreamconn.Conn) {
			if c.Stream != nil {
				n += c.Stream.Buffered()
			}
		})
	})
	return n
}

// pending reports whether the kernel has bytes to be read.
func pending(t testing.TB, c net.Conn) (yes bool) {
	t.Helper()
	raw, err := c.(*net.TCPConn).SyscallConn()
	if err != nil {
		t.Fatal(err)
	}
	_ = raw.Control(func(fd uintptr) {
		var b [1]byte
		n, _, err := syscall.Recvfrom(int(fd), b[:], syscall.MSG_PEEK|syscall.MSG_DONTWAIT)
		yes = n > 0 && err == nil
	})
	return yes
}

// trusting returns the TLS configuration for servers with a certificate of ca.
func trusting(ca *weirtest.Authority) *tls.Config { return &tls.Config{RootCAs: ca.Pool()} }

// idle waits until want connections are open.
func (b *TestServer) idle(want int) {
	b.T.Helper()
	weirtest.Eventually(b.T, Patience, func() bool { return b.open() == want }, "connections are closed")
}

// inState returns the number of connections in a state.
func (b *TestServer) inState(s downstreamconn.State) (n int) {
	b.Server.each(func(w *worker) {
		w.clients.Each(func(c *downstreamconn.Conn) {
			if c.State() == s {
				n++
			}
		})
	})
	return n
}

// inPhase returns the number of exchanges in a phase.
func (b *TestServer) inPhase(p phase) (n int) {
	b.Server.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) {
			if x.phase == p {
				n++
			}
		})
	})
	return n
}

// limit sets the maximum number of concurrent requests of each backend.
func (b *TestServer) limit(n int) {
	for _, backend := range b.Pool.Backends() {
		e := backend.Endpoint()
		e.MaxConnections = n
		backend.SetEndpoint(e)
	}
	b.Pool.Update(b.Pool.Options(), b.Pool.Backends(), time.Now())
}
