package middleware_test

import (
	"io"
	"net"
	"net/netip"
	"strings"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/health"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/exchange"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/middleware"
)

// healthServer starts a gRPC server with the health service of its library.
func healthServer(t *testing.T) (netip.AddrPort, *health.Server) {
	t.Helper()
	h, s := health.NewServer(), grpc.NewServer()
	grpc_health_v1.RegisterHealthServer(s, h)
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(ln) }()
	t.Cleanup(s.Stop)
	return ln.Addr().(*net.TCPAddr).AddrPort(), h
}

// TestGRPCWebServer uses a real gRPC server: for a call, a call that fails, and a stream that lasts until the client closes.
func TestGRPCWebServer(t *testing.T) {
	const serving, not = grpc_health_v1.HealthCheckResponse_SERVING, grpc_health_v1.HealthCheckResponse_NOT_SERVING
	for _, media := range []string{"application/grpc-web+proto", "application/grpc-web-text+proto"} {
		t.Run(media, func(t *testing.T) {
			addr, h := healthServer(t)
			b := newTestServer(t, setup{Transport: Transport{HTTP2: OnlyHTTP2}, Backends: []netip.AddrPort{addr}, Middlewares: []*Middleware{middleware.GRPCWeb("web", nil)}})
			h.SetServingStatus("shop", serving)

			resp, s := b.CallGRPCWeb("Check", media, "shop")
			if got := resp.Header.Get("Content-Type"); got != media {
				t.Errorf("answered in %q", got)
			}
			s.Status(serving)
			if _, trailers := s.Next(); !strings.Contains(trailers, "grpc-status: 0\r\n") {
				t.Errorf("trailers %q", trailers)
			}
			if _, err := s.R.Read(make([]byte, 1)); err != io.EOF {
				t.Errorf("after the trailers: %v", err)
			}

			// A call that fails has its status in the head or in trailers, as the server likes it.
			resp, s = b.CallGRPCWeb("Check", media, "nothing")
			status := "grpc-status: " + resp.Header.Get("Grpc-Status")
			if resp.Header.Get("Grpc-Status") == "" {
				_, status = s.Next()
			}
			if !strings.Contains(status, "grpc-status: 5") {
				t.Errorf("status %q", status)
			}

			resp, s = b.CallGRPCWeb("Watch", media, "shop")
			s.Status(serving)
			h.SetServingStatus("shop", not)
			s.Status(not)
			resp.Body.Close()
			weirtest.Eventually(t, Patience, func() bool { return b.Pool.Backends()[0].Active() == 0 }, "the stream ends with its client")
		})
	}
}
