package eventloop

import (
	"crypto/tls"
	"io"
	"net"
	"net/netip"
	"sync"
	"testing"
)

func TestInlineHandshakes(t *testing.T) {
	l := startLoop(t, nil)
	on(t, l, l.InlineHandshakes)
	cert := certificate(t, 0)
	config := &tls.Config{GetCertificate: func(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
		state := hello.Conn.(*tlsState)
		if state.inline == nil {
			t.Error("the handshake does not begin on the loop")
		}
		switch hello.ServerName {
		case "panics":
			panic("in a callback")
		case "leaves":
			state.LeaveLoop()
			return &cert, l.Call(func() {}) // would never return on the loop
		}
		return &cert, nil
	}}
	ln := listen(t, l, anyPort, acceptFunc(func(_ *Listener, fd int, from netip.AddrPort) {
		s := new(Conn)
		_ = s.Open(l, fd, from, nil)
		_ = s.AcceptTLS(config, handshakeFunc(func(s *Conn, err error) {
			if err == nil {
				_ = s.Write([]byte("hello"))
			}
			s.Close()
		}))
	}))
	var clients sync.WaitGroup
	for i := range 24 { // more than a loop computes in one iteration
		config := clientConfig(versions[i%2].version)
		config.ServerName = []string{"stays", "leaves", "panics"}[i%3]
		var under net.Conn = dialTCP(t, ln.Addr())
		if i < 6 {
			under = dripper{under}
		}
		clients.Go(func() {
			if got, err := io.ReadAll(tls.Client(under, config)); (string(got) == "hello") == (config.ServerName == "panics") {
				t.Errorf("%s: read %q, %v", config.ServerName, got, err)
			}
		})
	}
	clients.Wait()
	if l.limiter.Pending() != 0 || l.Panics() != 8 {
		t.Errorf("%d handshakes are in progress after %d panics", l.limiter.Pending(), l.Panics())
	}
}

func TestCloseEndsInlineHandshake(t *testing.T) {
	l, config := startLoop(t, nil), serverConfig(t)
	conns, _ := acceptedMany(t, l, 2)
	on(t, l, func() {
		l.InlineHandshakes()
		for _, s := range conns {
			_ = s.AcceptTLS(config, handshakeFunc(func(*Conn, error) { t.Error("the handler was called") }))
		}
		conns[0].Close() // before its first step
	})
	on(t, l, conns[1].Close)
	for ask(t, l, func() bool { return len(l.handshakes.ready) > 0 }) {
	}
	if n := l.limiter.Pending(); n != 0 {
		t.Errorf("%d handshakes are in progress", n)
	}
}
