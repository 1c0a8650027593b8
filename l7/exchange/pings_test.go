package exchange

import (
	"context"
	"net"
	"net/netip"
	"testing"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/health/grpc_health_v1"

	"github.com/weirlb/weir/internal/test/weirtest"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// pretendSilence makes all servers seem to have been silent for so long that the next cancelled request causes a PING.
func (b *TestServer) pretendSilence() {
	b.Server.each(func(w *worker) {
		for _, p := range w.ByBackend {
			for _, k := range p.Conns {
				k.Silent = int(upstreamconn.PingAfterSilence / upstreamconn.H2Tick)
			}
		}
	})
}

// gRPC clients that cancel calls to a silent server make weir send PINGs. A server allows only a few PINGs, and must not close the
// connection, which has calls of other clients.
func TestCancelledCallsLeaveOthersAlone(t *testing.T) {
	begun, goOn := make(chan context.Context, 1), make(chan struct{})
	s := grpc.NewServer(grpc.UnknownServiceHandler(func(_ any, stream grpc.ServerStream) error {
		begun <- stream.Context()
		select {
		case <-stream.Context().Done():
			return stream.Context().Err()
		case <-goOn:
			return stream.SendMsg(&grpc_health_v1.HealthCheckResponse{Status: grpc_health_v1.HealthCheckResponse_SERVING})
		}
	}))
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = s.Serve(ln) }()
	t.Cleanup(s.Stop)
	b := NewTestServer(t, Setup{Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2, PingTimeout: Patience}, Backends: []netip.AddrPort{ln.Addr().(*net.TCPAddr).AddrPort()}})

	// Without a message in the call, the server sends nothing.
	call := func(ctx context.Context, c *grpc.ClientConn) grpc.ClientStream {
		s, err := c.NewStream(ctx, &grpc.StreamDesc{ClientStreams: true, ServerStreams: true}, "/shop.Shop/Wait")
		if err != nil {
			t.Fatal(err)
		}
		return s
	}
	client := func() *grpc.ClientConn {
		c, err := grpc.NewClient(b.Addr, grpc.WithTransportCredentials(insecure.NewCredentials()))
		if err != nil {
			t.Fatal(err)
		}
		return c
	}
	c := client()
	defer c.Close()
	patient := call(t.Context(), c)
	<-begun
	const clients, calls = 5, 60 // each client fewer than weir itself lets one cancel
	for range clients {
		c := client()
		for range calls {
			ctx, cancel := context.WithCancel(t.Context())
			call(ctx, c)
			at := <-begun
			b.pretendSilence()
			cancel()
			<-at.Done() // the server knows
		}
		_ = c.Close()
	}
	weirtest.Eventually(t, Patience, func() bool { return b.Pool.Backends()[0].Active() == 1 }, "the cancelled calls are over")
	close(goOn)
	if err := patient.RecvMsg(new(grpc_health_v1.HealthCheckResponse)); err != nil {
		t.Errorf("the call of a client that has cancelled nothing: %v", err)
	}
}

// A connection whose server has not answered PINGs gets no further requests while its PING timeout runs.
func TestSilentConnGetsNoRequests(t *testing.T) {
	first := make(chan uint32, 1)
	addr := ServeH2(t, func(n int, f *H2Server) {
		for id := f.ReadRequest(); id != 0; id = f.ReadRequest() {
			if n == 1 {
				first <- id
				_, _ = f.Conn.Read(make([]byte, 1)) // and never responds
				<-t.Context().Done()
				return
			}
			f.RespondOK(id, "another")
		}
	})
	b := NewTestServer(t, Setup{Backends: []netip.AddrPort{addr}, Transport: upstreamconn.Transport{HTTP2: upstreamconn.OnlyHTTP2, PingTimeout: Never}})
	c := b.Dial()
	Send(t, c, "GET / HTTP/1.1\r\nHost: a\r\n\r\n")
	<-first
	b.pretendSilence()
	_ = c.Close()
	b.ElapseUntil(upstreamconn.H2Tick, func() bool {
		asked := 0
		b.Server.each(func(w *worker) {
			for _, p := range w.ByBackend {
				asked = p.Conns[0].Asked
			}
		})
		return asked > upstreamconn.MaxUnanswered
	}, "PINGs are unanswered")
	if status, body := b.Get("/"); status != 200 || body != "another" {
		t.Errorf("%d %q", status, body)
	}
}
