package l4

import (
	"crypto/tls"
	"encoding/binary"
	"io"
	"net"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/peek"
	"github.com/weirlb/weir/upstream"
)

const cancelRequest = "\x00\x00\x00\x10\x04\xd2\x16\x2e\x00\x00\x00\x07\xca\xfe\xba\xbe"

// cancelled receives the names of the servers that got a CancelRequest.
type cancelled chan string

// server starts a PostgreSQL server that reports CancelRequests under its name and closes the connection, as PostgreSQL
// does. Other connections are served as by postgres.
func (c cancelled) server(t testing.TB, name string, certificate *weirtest.Certificate) string {
	return weirtest.Serve(t, func(conn net.Conn) {
		head := make([]byte, 8)
		if _, err := io.ReadFull(conn, head); err != nil {
			return
		}
		if string(head) == cancelRequest[:8] {
			rest := make([]byte, binary.BigEndian.Uint32(head)-8)
			if _, err := io.ReadFull(conn, rest); err == nil && string(head)+string(rest) == cancelRequest {
				c <- name
			}
			return
		}
		postgres(name, certificate, "S")(&replayed{Conn: conn, head: head})
	}).Addr
}

// replayed is a connection that returns bytes again that were already read.
type replayed struct {
	net.Conn
	head []byte
}

func (r *replayed) Read(p []byte) (int, error) {
	if len(r.head) > 0 {
		n := copy(p, r.head)
		r.head = r.head[n:]
		return n, nil
	}
	return r.Conn.Read(p)
}

// want checks that each of the servers, and no other, got the request once. The client's connection must have ended
// before.
func (c cancelled) want(t *testing.T, names ...string) {
	t.Helper()
	var got []string
	for len(c) > 0 {
		got = append(got, <-c)
	}
	slices.Sort(got)
	if !slices.Equal(got, names) {
		t.Errorf("cancelled on %q, want %q", got, names)
	}
}

func cancelAt(t *testing.T, addr string) {
	t.Helper()
	conn := dial(t, addr)
	send(t, conn, cancelRequest)
	expectGone(t, conn)
}

// TestCancelGoesToEveryServer: only the right server knows the key in the request, and weir cannot know which one that
// is.
func TestCancelGoesToEveryServer(t *testing.T) {
	here, elsewhere := []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	for _, tt := range []struct {
		name   string
		routes func(b *testServer, one, two *Service) []*Route
		want   []string
		reason accesslog.Reason
	}{
		{"a catch-all", func(b *testServer, one, _ *Service) []*Route { return []*Route{b.catchAll(one)} }, []string{"a", "b"}, accesslog.Done},
		{"a catch-all known for PostgreSQL", func(b *testServer, one, _ *Service) []*Route {
			r := b.catchAll(one, NewInFlightConn(1))
			r.Postgres = true
			return []*Route{r}
		}, []string{"a", "b"}, accesslog.Done},
		{"names known for PostgreSQL", func(b *testServer, one, two *Service) []*Route {
			r, s := b.passthrough("one.test", one), b.passthrough("two.test", two)
			r.Postgres, s.Postgres = true, true
			return []*Route{r, s}
		}, []string{"a", "b", "c"}, accesslog.Done},
		{"a name for PostgreSQL and one for another protocol", func(b *testServer, one, two *Service) []*Route {
			r := b.passthrough("two.test", two)
			r.Postgres = true
			return []*Route{b.passthrough("one.test", one), r}
		}, []string{"c"}, accesslog.Done},
		{"a name and ALPN", func(b *testServer, _, two *Service) []*Route {
			r := routeOf(b.t, "direct", "HostSNI(`two.test`) && ALPN(`postgresql`)", 0, Passthrough)
			r.Service = two
			return []*Route{r}
		}, []string{"c"}, accesslog.Done},
		{"a name for other clients", func(b *testServer, one, two *Service) []*Route {
			r := routeOf(b.t, "far", "HostSNI(`one.test`) && !ClientIP(`127.0.0.0/8`)", 0, Passthrough)
			s := routeOf(b.t, "near", "HostSNI(`two.test`) && (ClientIP(`127.0.0.0/8`) || ALPN(`x`))", 0, Passthrough)
			r.Service, r.Postgres, s.Service, s.Postgres = one, true, two, true
			return []*Route{r, s}
		}, []string{"c"}, accesslog.Done},
		{"an allow list with the client", func(b *testServer, one, _ *Service) []*Route {
			r := b.catchAll(one, NewIPAllowList(here))
			r.Postgres = true
			return []*Route{r}
		}, []string{"a", "b"}, accesslog.Done},
		{"an allow list without the client", func(b *testServer, one, _ *Service) []*Route {
			r := b.passthrough("one.test", one)
			r.Postgres, r.Middlewares = true, []Middleware{NewIPAllowList(elsewhere)}
			return []*Route{r}
		}, nil, accesslog.Denied},
		{"no PostgreSQL server", func(b *testServer, one, _ *Service) []*Route {
			return []*Route{b.passthrough("one.test", one)}
		}, nil, accesslog.NoRoute},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b, told := newTestServer(t, 0), make(cancelled, 8)
			one, pool := b.pool(upstream.Options{}, told.server(t, "a", nil), told.server(t, "b", nil))
			two, _ := b.pool(upstream.Options{}, told.server(t, "c", nil))
			now := time.Now()
			pool.Backends()[0].SetHealth(upstream.Down, now)
			pool.Backends()[1].SetDraining(true, now)
			if tt.name == "a catch-all" {
				pool.Backends()[1].SetDraining(false, now) // this one gets a connection before the client has sent anything
			}
			pool.Update(pool.Options(), pool.Backends(), now)
			_, addr := b.open(EntrypointOptions{}, mustTable(t, tt.routes(b, one, two)...))
			cancelAt(t, addr)
			told.want(t, tt.want...)
			b.wantReason(tt.reason)
		})
	}
}

// TestCancelAfterASession: a service is recognized as PostgreSQL by the first session if nothing else says so. In TLS
// that weir terminates, the request goes to the servers of that server name only.
func TestCancelAfterASession(t *testing.T) {
	ca := weirtest.CA(t)
	b, told := newTestServer(t, 0), make(cancelled, 8)
	passed, _ := b.pool(upstream.Options{}, told.server(t, "passed", ca.Server("passed.test")))
	ended, _ := b.pool(upstream.Options{}, told.server(t, "ended", nil), told.server(t, "ended too", nil))
	terminated := b.passthrough("ended.test", ended)
	terminated.TLS, terminated.Config = Terminate, &tls.Config{Certificates: []tls.Certificate{ca.Server("ended.test").TLS}}
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.passthrough("passed.test", passed), terminated))
	begin := func(name string) net.Conn {
		conn := dial(t, addr)
		send(t, conn, sslRequest)
		expect(t, conn, "S")
		return tls.Client(conn, &tls.Config{ServerName: name, RootCAs: ca.Pool()})
	}
	session := begin("passed.test")
	send(t, session, startUp)
	expect(t, session, "passed over TLS\n")
	cancelAt(t, addr)
	told.want(t, "passed")

	inside := begin("ended.test")
	send(t, inside, cancelRequest)
	expectGone(t, inside)
	told.want(t, "ended", "ended too")
}

// TestCancelPassesTheQueue: a CancelRequest does not wait for a slot, because it is for a server that is busy.
func TestCancelPassesTheQueue(t *testing.T) {
	b, told := newTestServer(t, 0), make(cancelled, 8)
	o := upstream.Options{Queue: upstream.QueueOptions{Limit: 9, Timeout: patience}}
	v, _ := b.service(o, upstream.Endpoint{Addr: netip.MustParseAddrPort(told.server(t, "full", nil)), Weight: 1, MaxConnections: 1})
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	session := dial(t, addr)
	send(t, session, startUp)
	expect(t, session, "full plain\n")
	cancelAt(t, addr)
	told.want(t, "full")

	// It also reaches a server that was removed from the service.
	other, pool := b.pool(o, told.server(t, "new", nil))
	pool.Update(o, slices.Concat(b.pools[0].Backends(), pool.Backends()), time.Now())
	pool.Update(o, pool.Backends()[1:], time.Now())
	_, addr = b.open(EntrypointOptions{}, mustTable(t, b.catchAll(other)))
	cancelAt(t, addr)
	told.want(t, "full", "new")
}

// TestCancelOnManyServers: a limited number of servers is contacted at the same time, and an unreachable one does not
// prevent the request to the others.
func TestCancelOnManyServers(t *testing.T) {
	b, told := newTestServer(t, 0), make(cancelled, 3*maxParallelCancels)
	var addrs, names []string
	for range maxParallelCancels + 1 {
		addrs, names = append(addrs, weirtest.Refused(t), told.server(t, "a", nil)), append(names, "a")
	}
	v, _ := b.pool(upstream.Options{}, addrs...)
	r := b.catchAll(v)
	r.Postgres = true
	_, addr := b.open(EntrypointOptions{}, mustTable(t, r))
	cancelAt(t, addr)
	told.want(t, names...)
}

// TestCancelSendsPROXYHeader: a CancelRequest is preceded by the PROXY header that the pool's options ask for.
func TestCancelSendsPROXYHeader(t *testing.T) {
	b, got := newTestServer(t, 0), make(chan string, 1)
	server := weirtest.Serve(t, func(conn net.Conn) {
		p := make([]byte, 28+len(cancelRequest))
		_, _ = io.ReadFull(conn, p)
		if string(p[28:]) == cancelRequest {
			if h, n, err := peek.ParseProxy(p); err == nil && n == 28 {
				got <- h.Source.String()
			}
		}
	})
	v, _ := b.pool(upstream.Options{ProxyProtocol: 2}, server.Addr)
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	conn := dial(t, addr)
	send(t, conn, cancelRequest)
	expectGone(t, conn)
	if from := <-got; from != conn.LocalAddr().String() {
		t.Errorf("the header names %s, the client is %s", from, conn.LocalAddr())
	}
}

// TestCancelIsBounded: requests are rate limited for each client, and servers that do not close do not delay the end of
// the client's connection beyond the timeout.
func TestCancelIsBounded(t *testing.T) {
	b, told := newTestServer(t, 0), make(cancelled, 8)
	v, _ := b.pool(upstream.Options{}, told.server(t, "a", nil))
	stuck, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Silent).Addr)
	e, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(stuck)))
	conn := dial(t, addr)
	send(t, conn, cancelRequest)
	b.awaitPhase(handedOver, 1)
	b.CloseEntrypoint(e, accesslog.Drain)
	expectGone(t, conn)
	b.wantReason(accesslog.Drain)

	for range cancelBurst {
		b.cancelLimit().Admit(netip.MustParseAddr("127.0.0.1"), time.Now().Add(time.Minute)) // so that the limit does not recover during the test
	}
	_, addr = b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	cancelAt(t, addr)
	b.wantReason(accesslog.RateLimited)
	told.want(t)
}
