package exchange

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	. "github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/upstream"
)

func TestMain(m *testing.M) {
	weirtest.AddSpareProcessors()
	goleak.VerifyTestMain(m)
}

// TestServer is a Server on event loops of its own, with one router and one service.
type TestServer struct {
	Proxy
	Server *Server
	Front  *Entrypoint
	Pool   *upstream.Pool
	pools  []*upstream.Pool // further ones
	Routes []*route.Route[*Router]
	Set    EntrypointSettings
	Lb     *LoadBalancer
	Svc    *Service
}

// acceptor passes the connections of a listener to an entrypoint.
type acceptor struct {
	t          testing.TB
	entrypoint *Entrypoint
	tls        *HostTLS
	send       int
}

func (d acceptor) Accept(ln *eventloop.Listener, fd int, from netip.AddrPort) {
	if d.send > 0 {
		if err := syscall.SetsockoptInt(fd, syscall.SOL_SOCKET, syscall.SO_SNDBUF, d.send); err != nil {
			d.t.Error(err)
		}
	}
	s := new(eventloop.Conn)
	if err := s.Open(ln.Loop(), fd, from, nil); err != nil {
		d.t.Errorf("open: %v", err)
		return
	}
	d.entrypoint.open(s, d.tls)
}

// Setup has the options of a TestServer.
type Setup struct {
	loops       int
	Backends    []netip.AddrPort
	Pool        upstream.Options
	Transport   upstreamconn.Transport
	Front       EntrypointOptions
	Middlewares []*Middleware
	Security    *HostTLS
	Rule        string // of the router; empty = all requests
	rewriteHost bool
	maxConns    int          // Options.MaxLinks
	otherConns  func() int64 // Options.Others
	SendBuffer  int          // of client sockets; 0 = the kernel decides
}

// NewTestServer starts a server. It ends with the test, and must not hold anything then.
func NewTestServer(t testing.TB, o Setup) *TestServer {
	t.Helper()
	b := &TestServer{Proxy: Proxy{T: t, AccessLog: filepath.Join(t.TempDir(), "access.log"), SpanQueue: span.NewQueue()}}
	b.Flush = func() { b.Server.Flush(Patience) }
	loops := make([]*eventloop.Loop, max(o.loops, 1))
	gate := eventloop.NewHandshakeLimiter(2)
	for i := range loops {
		loop, err := eventloop.New(i, gate, slog.New(slog.DiscardHandler))
		if err != nil {
			t.Fatal(err)
		}
		loops[i] = loop
		go func() { _ = loop.Run() }()
	}
	b.Loops = loops
	log := accesslog.New(nil)
	if err := log.Configure(accesslog.Options{Format: accesslog.JSON, Path: b.AccessLog}); err != nil {
		t.Fatal(err)
	}
	b.Server = NewServer(Options{Loops: loops, AccessLog: log, Spans: b.SpanQueue, Hostname: "weir-1", MaxLinks: o.maxConns, Others: o.otherConns, Log: slog.New(slog.NewTextHandler(t.Output(), nil))})
	if o.Pool.Connect.Timeout == 0 {
		o.Pool.Connect = upstream.ConnectOptions{Timeout: Patience, Retries: 2}
	}
	if o.Pool.Queue.Timeout == 0 {
		o.Pool.Queue = upstream.QueueOptions{Limit: 10, Timeout: Patience}
	}
	if BehindHTTP2 {
		o.Transport.HTTP2 = upstreamconn.OnlyHTTP2
	}
	if o.Transport.MaxIdle == 0 {
		o.Transport.MaxIdle = 100
	}
	b.Pool = upstream.NewPool("svc", nil)
	var members []*upstream.Backend
	for _, addr := range o.Backends {
		members = append(members, upstream.NewBackend("svc", upstream.Endpoint{Addr: addr, Weight: 1}))
	}
	b.Pool.Update(o.Pool, members, time.Now())
	b.Lb = &LoadBalancer{Pool: b.Pool, Transport: &o.Transport, RewriteHost: o.rewriteHost}
	b.Svc = b.Server.NewService("svc", b.Lb)
	f := &o.Front
	for _, d := range []*time.Duration{&f.HandshakeTimeout, &f.ReadTimeout, &f.KeepAliveTimeout, &f.IdleTimeout} {
		if *d == 0 {
			*d = Never
		}
	}
	if o.Rule == "" {
		o.Rule = "PathPrefix(`/`)"
	}
	b.Set = EntrypointSettings{EntrypointOptions: o.Front}
	b.Route("main", o.Rule, o.Middlewares, o.Security)
	b.Front = b.Server.NewEntrypoint("web", b.Set)
	socket, err := eventloop.OpenListenSocket(netip.MustParseAddrPort("127.0.0.1:0"), false)
	if err != nil {
		t.Fatal(err)
	}
	b.Addr = socket.Addr().String()
	for i, loop := range loops {
		if i > 0 {
			if socket, err = eventloop.OpenListenSocket(netip.MustParseAddrPort(b.Addr), false); err != nil {
				t.Fatal(err)
			}
		}
		var ln *eventloop.Listener
		_ = loop.Call(func() { ln, err = loop.Listen(socket, acceptor{t, b.Front, o.Security, o.SendBuffer}) })
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = loop.Call(ln.Close) })
	}
	t.Cleanup(func() { b.close(loops, log) })
	return b
}

// close ends all connections and checks that nothing is held or counted for them.
func (b *TestServer) close(loops []*eventloop.Loop, log *accesslog.Writer) {
	b.Server.Drain()
	b.Server.each(func(w *worker) {
		w.clients.Each(func(c *downstreamconn.Conn) {
			if c.Stream != nil {
				c.Stream.ForceClose()
			}
		})
		w.eachExchange(func(x *Exchange) {
			if x.client.Stream == nil && x.tunnel != nil {
				x.tunnel.Stop(nil, true)
			}
		})
		w.clients.EachH2(func(s *downstreamconn.H2Conn) { s.Stream.ForceClose() })
		w.clients.EachH2(func(*downstreamconn.H2Conn) { b.T.Errorf("loop %d still has an HTTP/2 connection", w.Loop.ID()) })
		if len(w.mirrored) != 0 || w.mirroredBytes != 0 || w.bufferedBytes != 0 {
			b.T.Errorf("loop %d still has %d mirrored requests with %d bytes, and %d buffered bytes", w.Loop.ID(), len(w.mirrored), w.mirroredBytes, w.bufferedBytes)
		}
		if n := w.Loop.Memory().Reserved(); n != 0 {
			b.T.Errorf("loop %d still has %d bytes reserved for windows", w.Loop.ID(), n)
		}
		w.clients.Each(func(*downstreamconn.Conn) { b.T.Errorf("loop %d still has an open connection", w.Loop.ID()) })
		for _, p := range w.ByBackend {
			if len(p.Conns) != 0 || p.Waiting.Count != 0 {
				b.T.Errorf("loop %d still has %d HTTP/2 connections to backends, and %d requests that wait for one", w.Loop.ID(), len(p.Conns), p.Waiting.Count)
			}
			if p.Count != 0 {
				b.T.Errorf("loop %d still has %d idle connections", w.Loop.ID(), p.Count)
			}
		}
	})
	for _, pool := range append(b.pools, b.Pool) {
		for _, backend := range pool.Backends() {
			if n := backend.Active(); n != 0 {
				b.T.Errorf("%d requests still hold a slot on %s", n, backend.Addr())
			}
		}
	}
	if n := b.Server.Panics(); n != 0 {
		b.T.Errorf("%d panics", n)
	}
	b.Server.Flush(Patience)
	for _, loop := range loops {
		_ = loop.Close()
		<-loop.Done()
	}
	if err := log.Close(b.T.Context()); err != nil && b.T.Context().Err() == nil {
		b.T.Error(err)
	}
}

// balancer returns another load balancer, whose pool has that name.
func (b *TestServer) balancer(name string, addrs ...netip.AddrPort) *LoadBalancer {
	b.T.Helper()
	var members []*upstream.Backend
	for _, addr := range addrs {
		members = append(members, upstream.NewBackend(name, upstream.Endpoint{Addr: addr, Weight: 1}))
	}
	pool := upstream.NewPool(name, nil)
	pool.Update(b.Pool.Options(), members, time.Now())
	b.pools = append(b.pools, pool)
	return &LoadBalancer{Pool: pool, Transport: b.Lb.Transport}
}

// Service returns another service with a load balancer.
func (b *TestServer) Service(name string, addrs ...netip.AddrPort) *Service {
	b.T.Helper()
	return b.Server.NewService(name, b.balancer(name, addrs...))
}

// health sets the health of all backends of a service.
func (b *TestServer) health(v *Service, h upstream.Health) {
	b.T.Helper()
	pool := (*v.target.Load()).(*LoadBalancer).Pool
	for _, backend := range pool.Backends() {
		backend.SetHealth(h, time.Now())
	}
	pool.Update(pool.Options(), pool.Backends(), time.Now())
}

// Route replaces the routers by one for the service.
func (b *TestServer) Route(name, text string, ms []*Middleware, security *HostTLS) {
	b.T.Helper()
	expr, err := rule.Parse(text)
	if err != nil {
		b.T.Fatal(err)
	}
	r := &Router{Name: name, Service: b.Svc, Middlewares: ms, Counters: b.Server.NewCounters()}
	b.Routes = []*route.Route[*Router]{{Name: name, Rule: expr, Priority: 1, TLS: security != nil, Value: r}}
	if b.Set.Table, err = route.NewTable(b.Routes); err != nil {
		b.T.Fatal(err)
	}
}
