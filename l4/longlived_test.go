package l4

import (
	"crypto/tls"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func only(b *upstream.Backend) map[*upstream.Backend]bool { return map[*upstream.Backend]bool{b: true} }

// busyServer sends bytes all the time.
func busyServer(t *testing.T) string {
	return weirtest.Serve(t, weirtest.Drip(strings.Repeat("y", 10_000), 5*time.Millisecond)).Addr
}

// awaitTraffic waits until every connection to a backend has moved further bytes.
func (b *testServer) awaitTraffic(backend *upstream.Backend) {
	b.t.Helper()
	before := make(map[*downstreamConn]int64)
	b.eachConn(func(c *downstreamConn) { before[c] = c.moved() })
	weirtest.Eventually(b.t, patience, func() bool {
		all := true
		b.eachConn(func(c *downstreamConn) { all = all && (c.Backend != backend || c.moved() > before[c]) })
		return all
	}, "the connections move bytes")
}

// Connections end evenly, those in use last, and idle ones without a reset.
func TestConnectionsEndEvenly(t *testing.T) {
	t.Parallel()
	const idle, busy = 80, 20
	b := newTestServer(t, 0)
	v, pool := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	used, usedPool := b.pool(upstream.Options{}, busyServer(t))
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	_, usedAddr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(used)))
	backends := map[*upstream.Backend]bool{pool.Backends()[0]: true, usedPool.Backends()[0]: true}
	type ending struct {
		busy, reset bool
		at          time.Time
	}
	ended := make(chan ending, idle+busy)
	for i := range idle + busy {
		inUse, to, first := i < busy, addr, "x"
		if inUse {
			to, first = usedAddr, "y"
		}
		conn := dial(t, to)
		send(t, conn, "x")
		expect(t, conn, first)
		go func() {
			_, err := io.Copy(io.Discard, conn)
			ended <- ending{busy: inUse, reset: err != nil && !inUse, at: time.Now()}
		}()
	}
	const over = time.Second
	resume := b.pauseTimers()
	begun := time.Now()
	from := begun.Add(over / 8)
	b.EndLasting(Lasting{Backends: backends, Reason: accesslog.Drain, From: from, Until: begun.Add(over)})
	b.awaitTraffic(usedPool.Backends()[0])
	resume()
	var tenths [10]int
	for range idle + busy {
		e := <-ended
		took := e.at.Sub(begun)
		tenths[min(int(took*10/over), 9)]++
		if e.reset {
			t.Error("an idle connection was reset")
		}
		if e.busy && took < over/2 {
			t.Errorf("a connection in use has ended after %v", took)
		}
	}
	sum := 0
	for i, n := range tenths[:9] { // a busy machine ends them late, never early; TestSpreadIsEven has the rest
		if sum += n; sum > (idle+busy)*(i+1)/10+1 {
			t.Errorf("%d connections have ended by the end of tenth %d: %v", sum, i, tenths)
		}
	}
	weirtest.Eventually(t, patience, func() bool { return pool.Backends()[0].Active() == 0 }, "the backend has no connections")
}

// What is stopped leaves the remaining connections alone. Connections to other backends are never ended.
func TestEndLastingStops(t *testing.T) {
	b := newTestServer(t, 0)
	v, pool := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	other, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	_, otherAddr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(other)))
	conn, neighbour := dial(t, addr), dial(t, otherAddr)
	b.awaitPhase(relaying, 2)
	now := time.Now()
	stop := b.EndLasting(Lasting{Backends: only(pool.Backends()[0]), Reason: accesslog.Drain, From: now, Until: now.Add(time.Hour)})
	stop()
	b.EndLasting(Lasting{Backends: only(upstream.NewBackend("x", upstream.Endpoint{})), Reason: accesslog.Drain, From: now, Until: now})
	for _, c := range []net.Conn{conn, neighbour} {
		send(t, c, "still here")
		expect(t, c, "still here")
	}
}

// A connection that finds another backend, because the one that is drained does not answer, goes on there.
func TestConnectionsThatChangeTheBackendStay(t *testing.T) {
	t.Parallel()
	b := newTestServer(t, 0)
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	other := weirtest.ServeTLS(t, weirtest.CA(t).Server("other.test"), weirtest.Echo)
	v, pool := b.pool(upstream.Options{TLS: &tls.Config{InsecureSkipVerify: true}, Connect: upstream.ConnectOptions{Retries: 1}}, silent.Addr().String())
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	conn := dial(t, addr)
	handshake, err := silent.Accept()
	if err != nil {
		t.Fatal(err)
	}
	b.awaitPhase(connecting, 1)
	drained, begun := pool.Backends()[0], time.Now()
	until := begun.Add(500 * time.Millisecond)
	b.EndLasting(Lasting{Backends: only(drained), Reason: accesslog.Drain, From: begun, Until: until})
	pool.Update(pool.Options(), []*upstream.Backend{drained, upstream.NewBackend("svc", upstream.Endpoint{Addr: other.AddrPort(), Weight: 1})}, begun)
	if err := handshake.Close(); err != nil {
		t.Fatal(err)
	}
	send(t, conn, "x")
	expect(t, conn, "x")
	if err := conn.SetReadDeadline(until.Add(200 * time.Millisecond)); err != nil {
		t.Fatal(err)
	}
	if _, err := conn.Read(make([]byte, 1)); !errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection to the other backend: %v", err)
	}
}

// The flows of a backend that is drained end, and their clients get another backend with the next datagram.
func TestFlowsEndEvenly(t *testing.T) {
	t.Parallel()
	b := newUDPTestServer(t, Options{})
	v, pool := b.service(upstream.Options{}, namedServer(t, "one").Addr, namedServer(t, "two").Addr)
	e, bound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: v})
	conns := dialMany(t, bound, 8)
	answeredBy(t, conns)
	one := pool.Backends()[0]
	one.SetDraining(true, time.Now())
	pool.Update(upstream.Options{}, pool.Backends(), time.Now())
	begun := time.Now()
	b.EndLasting(Lasting{Backends: only(one), Reason: accesslog.Drain, From: begun, Until: begun.Add(200 * time.Millisecond)})
	weirtest.Eventually(t, patience, func() bool { return one.Active() == 0 }, "the backend has no flows")
	if took := time.Since(begun); took < 200*time.Millisecond {
		t.Errorf("the last flow has ended after %v", took)
	}
	if who := answeredBy(t, conns); who["two"] != 8 || e.Flows() != 8 {
		t.Errorf("answers came from %v", who)
	}
}

// Connections end by their age: unused ones at 80 to 100 % of the limit, those in use at the limit.
func TestConnectionsReachTheirAge(t *testing.T) {
	t.Parallel()
	const limit = time.Second
	b := newTestServerWith(t, Options{Loops: 1})
	v, _ := b.pool(upstream.Options{}, weirtest.Serve(t, weirtest.Echo).Addr)
	_, addr := b.open(EntrypointOptions{MaxAge: limit}, mustTable(t, b.catchAll(v)))
	resume := b.pauseTimers()
	begun := time.Now()
	used, _ := b.pool(upstream.Options{}, busyServer(t))
	_, usedAddr := b.open(EntrypointOptions{MaxAge: limit}, mustTable(t, b.catchAll(used)))
	busy := dial(t, usedAddr)
	send(t, busy, "x")
	expect(t, busy, "y")
	ended := make(chan time.Duration, 10)
	for range cap(ended) {
		conn := dial(t, addr)
		go func() {
			if _, err := io.ReadAll(conn); err != nil {
				t.Errorf("an unused connection ends with %v", err)
			}
			ended <- time.Since(begun)
		}()
	}
	b.awaitPhase(relaying, cap(ended)+1)
	resume()
	_, _ = io.Copy(io.Discard, busy)
	if took := time.Since(begun); took < limit {
		t.Errorf("a connection in use has ended after %v", took)
	}
	for range cap(ended) {
		if took := <-ended; took < limit*8/10 {
			t.Errorf("an unused connection has ended after %v", took)
		}
	}

	// Each has an end of its own. Their order shows that also if the machine has stood still, so that they have ended together.
	const tick = 20 * time.Millisecond // of the loop
	var latest time.Time
	for range cap(ended) + 1 {
		line := b.wantReason(accesslog.Drain)
		start, err := time.Parse(time.RFC3339Nano, line["StartUTC"].(string))
		if err != nil {
			t.Fatal(err)
		}
		if line["BytesIn"] != 0.0 {
			continue
		}
		// The timer is armed when the relay starts, which a standstill can delay beyond the age.
		relayed := time.Duration(line["RouteDuration"].(float64) + line["ConnectDuration"].(float64))
		due := start.Add(max(eventloop.SpreadAge(limit, start), relayed))
		if due.Before(latest.Add(-tick)) {
			t.Errorf("a connection has ended behind one that was to end %v later", latest.Sub(due))
		}
		latest = due
	}
}
