package middleware_test

import (
	"log/slog"
	"net/netip"
	"path/filepath"
	"testing"
	"time"

	"go.uber.org/goleak"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/internal/l7test"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/sni"
	"github.com/weirlb/weir/upstream"
)

func TestMain(m *testing.M) {
	weirtest.AddSpareProcessors()
	goleak.VerifyTestMain(m)
}

// testServer is a weir with one router and one service. It is built by the exported API alone.
type testServer struct {
	l7test.Proxy
	Server     *exchange.Server
	Pool       *upstream.Pool // of the service
	Lb         *exchange.LoadBalancer
	Svc        *exchange.Service
	entrypoint *exchange.Entrypoint
	settings   exchange.EntrypointSettings
	router     *exchange.Router
	loop       *eventloop.Loop
	pools      []*upstream.Pool // all
	transport  *exchange.Transport
	panics     int64             // expected so far
	conns      []*eventloop.Conn // accepted; only the loop uses them
}

// setup has the options of a testServer.
type setup struct {
	Backends    []netip.AddrPort
	Pool        upstream.Options
	Transport   exchange.Transport
	Front       exchange.EntrypointOptions
	Middlewares []*exchange.Middleware
	Security    *exchange.HostTLS // nil = plaintext
	Rule        string            // empty = all requests
}

// newTestServer starts a server on one event loop. It ends with the test, and must not hold anything then.
func newTestServer(t testing.TB, o setup) *testServer {
	t.Helper()
	loop, err := eventloop.New(0, eventloop.NewHandshakeLimiter(2), slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	go func() { _ = loop.Run() }()
	log := accesslog.New(nil)
	b := &testServer{loop: loop, transport: &o.Transport}
	b.Proxy = l7test.Proxy{
		T: t, AccessLog: filepath.Join(t.TempDir(), "access.log"), SpanQueue: span.NewQueue(),
		Flush: func() { b.Server.Flush(l7test.Patience) }, Loops: []*eventloop.Loop{loop},
	}
	if err := log.Configure(accesslog.Options{Format: accesslog.JSON, Path: b.AccessLog}); err != nil {
		t.Fatal(err)
	}
	b.Server = exchange.NewServer(exchange.Options{
		Loops: []*eventloop.Loop{loop}, AccessLog: log, Spans: b.SpanQueue, Hostname: "weir-1", Log: slog.New(slog.NewTextHandler(t.Output(), nil)),
	})
	if l7test.BehindHTTP2 {
		o.Transport.HTTP2 = exchange.OnlyHTTP2
	}
	if o.Transport.MaxIdle == 0 {
		o.Transport.MaxIdle = 100
	}
	if o.Pool.Connect.Timeout == 0 {
		o.Pool.Connect = upstream.ConnectOptions{Timeout: l7test.Patience, Retries: 2}
	}
	if o.Pool.Queue.Timeout == 0 {
		o.Pool.Queue = upstream.QueueOptions{Limit: 10, Timeout: l7test.Patience}
	}
	b.Pool = b.newPool("svc", o.Pool, o.Backends)
	b.Lb = &exchange.LoadBalancer{Pool: b.Pool, Transport: b.transport}
	b.Svc = b.Server.NewService("svc", b.Lb)
	for _, d := range []*time.Duration{&o.Front.HandshakeTimeout, &o.Front.ReadTimeout, &o.Front.KeepAliveTimeout, &o.Front.IdleTimeout} {
		if *d == 0 {
			*d = l7test.Never
		}
	}
	b.settings = exchange.EntrypointSettings{EntrypointOptions: o.Front}
	if o.Security != nil {
		hosts := sni.NewBuilder[*exchange.HostTLS]()
		if err := hosts.Add(sni.Default, "", o.Security); err != nil {
			t.Fatal(err)
		}
		b.settings.Security = hosts.Build()
	}
	b.route(o.Rule, o.Middlewares)
	b.entrypoint = b.Server.NewEntrypoint("web", b.settings)
	b.listen()
	t.Cleanup(func() { b.close(log) })
	return b
}

// newPool makes a pool of backends.
func (b *testServer) newPool(name string, o upstream.Options, addrs []netip.AddrPort) *upstream.Pool {
	pool := upstream.NewPool(name, nil)
	var members []*upstream.Backend
	for _, addr := range addrs {
		members = append(members, upstream.NewBackend(name, upstream.Endpoint{Addr: addr, Weight: 1}))
	}
	pool.Update(o, members, time.Now())
	b.pools = append(b.pools, pool)
	return pool
}

// route sends the requests that match a rule through middlewares to the service.
func (b *testServer) route(text string, ms []*exchange.Middleware) {
	b.T.Helper()
	if text == "" {
		text = "PathPrefix(`/`)"
	}
	expr, err := rule.Parse(text)
	if err != nil {
		b.T.Fatal(err)
	}
	b.router = &exchange.Router{Name: "main", Rule: text, Service: b.Svc, Middlewares: ms, Counters: b.Server.NewCounters()}
	b.settings.Table, err = route.NewTable([]*route.Route[*exchange.Router]{
		{Name: "main", Rule: expr, Priority: 1, TLS: b.settings.Security != nil, Value: b.router},
	})
	if err != nil {
		b.T.Fatal(err)
	}
}

// Add adds middlewares after those of the router.
func (b *testServer) Add(ms ...*exchange.Middleware) {
	b.T.Helper()
	b.SetMiddlewares(append(b.router.Middlewares, ms...))
}

// SetMiddlewares replaces the middlewares of the router.
func (b *testServer) SetMiddlewares(ms []*exchange.Middleware) {
	b.T.Helper()
	b.route("", ms)
	b.entrypoint.Set(b.settings)
}

// Service makes another service.
func (b *testServer) Service(name string, addrs ...netip.AddrPort) *exchange.Service {
	pool := b.newPool(name, b.Pool.Options(), addrs)
	return b.Server.NewService(name, &exchange.LoadBalancer{Pool: pool, Transport: b.transport})
}

// OnLoop calls do on the event loop.
func (b *testServer) OnLoop(do func()) { _ = b.loop.Call(do) }

// Sync waits until the event loop has handled what has come.
func (b *testServer) Sync() { b.OnLoop(func() {}) }

// ExpectPanics expects the panics that were counted so far.
func (b *testServer) ExpectPanics() { b.panics = b.Server.Panics() }

func (b *testServer) listen() {
	b.T.Helper()
	socket, err := eventloop.OpenListenSocket(netip.MustParseAddrPort("127.0.0.1:0"), false)
	if err != nil {
		b.T.Fatal(err)
	}
	b.Addr = socket.Addr().String()
	var ln *eventloop.Listener
	b.OnLoop(func() { ln, err = b.loop.Listen(socket, b) })
	if err != nil {
		b.T.Fatal(err)
	}
	b.T.Cleanup(func() { b.OnLoop(ln.Close) })
}

// Accept implements the listener's handler.
func (b *testServer) Accept(ln *eventloop.Listener, fd int, from netip.AddrPort) {
	s := new(eventloop.Conn)
	if err := s.Open(ln.Loop(), fd, from, nil); err != nil {
		b.T.Errorf("open: %v", err)
		return
	}
	b.conns = append(b.conns, s)
	if h, ok := b.entrypoint.Unnamed(); ok {
		h.Serve(s)
		return
	}
	b.entrypoint.Serve(s)
}

// close ends all connections and checks that nothing is held for them.
func (b *testServer) close(log *accesslog.Writer) {
	b.Server.Drain()
	b.OnLoop(func() {
		for _, s := range b.conns {
			if s.IsOpen() {
				s.ForceClose()
			}
		}
	})
	for _, pool := range b.pools {
		for _, backend := range pool.Backends() {
			weirtest.Eventually(b.T, l7test.Patience, func() bool { return backend.Active() == 0 }, "all slots are released")
		}
	}
	if n := b.Server.Panics(); n != b.panics {
		b.T.Errorf("%d panics, want %d", n, b.panics)
	}
	b.Flush()
	_ = b.loop.Close()
	<-b.loop.Done()
	if err := log.Close(b.T.Context()); err != nil && b.T.Context().Err() == nil {
		b.T.Error(err)
	}
}
