package server

import (
	"context"
	"crypto/tls"
	"errors"
	"net"
	"net/http"
	"net/http/httptest"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestHTTP3AcceptsBurst connects many clients at once. With one CPU, their handshakes complete in batches that exceed
// quic-go's accept queue.
func TestHTTP3AcceptsBurst(t *testing.T) {
	const clients = 1000
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	ca := weirtest.CA(t)
	backend := httptest.NewServer(http.NotFoundHandler())
	t.Cleanup(backend.Close)
	r := start(t, http3Config(t, backend.URL, ca.Server("a.example"), ""))
	addr, err := net.ResolveUDPAddr("udp", r.addr("web"))
	if err != nil {
		t.Fatal(err)
	}
	socket, err := net.ListenUDP("udp", &net.UDPAddr{IP: addr.IP})
	if err != nil {
		t.Fatal(err)
	}
	defer socket.Close()
	transport := &quic.Transport{Conn: socket}
	defer transport.Close()

	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	defer cancel()
	secure := &tls.Config{RootCAs: ca.Pool(), ServerName: "a.example", NextProtos: []string{http3.NextProtoH3}}
	var group sync.WaitGroup
	var served, refused atomic.Int64
	for range clients {
		group.Go(func() {
			conn, err := transport.Dial(ctx, addr, secure, &quic.Config{HandshakeIdleTimeout: time.Minute})
			if err == nil {
				_, err = conn.AcceptUniStream(ctx) // weir opens the control stream when it serves the connection
			}
			if err == nil {
				served.Add(1)
			}
			// On a slow machine, some handshakes can also expire.
			if cause, ok := errors.AsType[*quic.TransportError](err); ok && cause.ErrorCode == quic.ConnectionRefused {
				refused.Add(1)
			}
		})
	}
	group.Wait()
	if refused.Load() > 0 || served.Load() == 0 {
		t.Errorf("got %d clients refused and %d served, of %d", refused.Load(), served.Load(), clients)
	}
}
