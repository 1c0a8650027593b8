package l4

import (
	"bytes"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// udpRandomTest is the server for all rounds of TestUDPAnyBehaviour, with an entrypoint that is closed and reopened.
type udpRandomTest struct {
	*udpTestServer
	entry    *UDPEntrypoint
	bound    netip.AddrPort
	limit    *InFlightConn
	services []*UDPService
	backends []*upstream.Backend
}

const randomTestMaxFlows = 5

// newUDPRandomTest returns one whose entrypoint uses flows only, so that each has a record, or also shared sockets if
// mixed.
func newUDPRandomTest(t testing.TB, mixed bool) *udpRandomTest {
	t.Helper()
	b := newUDPTestServer(t, Options{MaxFlows: 8})
	b.mixed = mixed
	f := &udpRandomTest{udpTestServer: b, limit: NewInFlightConn(4)}
	o := upstream.Options{Connect: upstream.ConnectOptions{Retries: 2}, Passive: upstream.PassiveOptions{MaxFailedAttempts: 1 << 15}}
	for i := range 2 {
		o.Responses, o.ProxyProtocol = i, 2*i
		v, pool := b.service(o, dnsServer(t).Addr, weirtest.ServeUDP(t, answersTwice).Addr, weirtest.RefusedUDP(t))
		f.services = append(f.services, v)
		f.backends = append(f.backends, pool.Backends()...)
	}
	f.entry, f.bound = b.open(weirtest.FreeAddr(t), f.options(), f.route(0, nil))
	return f
}

// answersTwice is a server that sends every datagram back twice.
func answersTwice(_ netip.AddrPort, datagram []byte) [][]byte {
	if len(datagram) > 2 {
		datagram[2] |= 0x80
	}
	return [][]byte{datagram, datagram}
}

func (f *udpRandomTest) options() UDPOptions {
	return UDPOptions{IdleTimeout: 20 * time.Millisecond, MaxFlows: randomTestMaxFlows}
}

func (f *udpRandomTest) route(service int, shared *SharedSockets) *UDPRoute {
	return &UDPRoute{Name: "r", Service: f.services[service], Shared: shared, Middlewares: []Middleware{f.limit}}
}

// operate returns a random action of an operator, discovery or a health check. It is chosen first and executed while
// clients send queries.
func (f *udpRandomTest) operate(t *rapid.T) func() {
	n := rapid.IntRange(0, len(f.backends)-1).Draw(t, "backend")
	service := rapid.IntRange(0, 1).Draw(t, "service")
	pool := f.pools[n/3]
	update := func() { pool.Update(pool.Options(), f.backends[n/3*3:n/3*3+3], time.Now()) }
	o := f.options()
	switch rapid.IntRange(0, 9).Draw(t, "operation") {
	case 0, 1:
		h := rapid.SampledFrom([]upstream.Health{upstream.Up, upstream.Down}).Draw(t, "health")
		return func() { f.backends[n].SetHealth(h, time.Now()); update() }
	case 2, 3:
		on := rapid.Bool().Draw(t, "draining")
		return func() { f.backends[n].SetDraining(on, time.Now()); update() }
	case 4:
		return func() { f.CloseBackendFlows(f.backends[n]) }
	case 5:
		if !f.mixed {
			return func() { f.entry.Set(o, f.route(service, nil)) }
		}
		shared := rapid.SampledFrom([]*SharedSockets{dnsSockets, {Protocol: flow.Auto}, {}}).Draw(t, "mode")
		return func() { f.entry.Set(o, f.route(service, shared)) }
	case 6:
		o.MaxFlowsPerSource = rapid.IntRange(0, 3).Draw(t, "per source")
		o.Amplification = rapid.IntRange(0, 2).Draw(t, "amplification")
		return func() { f.entry.Set(o, f.route(service, nil)) }
	case 7:
		return func() { f.entry.Set(o, nil) }
	case 8:
		return func() { f.entry.Close() }
	}
	return func() { f.reopen() }
}

// reopen closes the entrypoint and opens another one on the same address.
func (f *udpRandomTest) reopen() {
	f.t.Helper()
	childStarting.RLock()
	defer childStarting.RUnlock()
	f.entry.Close()
	f.entry = f.openOn(f.bind(f.bound), f.options(), f.route(0, nil))
}

// ask sends queries for the client's own name, and checks that all responses are about it.
func (f *udpRandomTest) ask(conn *net.UDPConn, client int, datagrams int) error {
	name := fmt.Sprintf("client-%d-%s", client, conn.LocalAddr())
	buf := make([]byte, 1024)
	for id := range datagrams {
		_, _ = conn.Write([]byte(dnsQuery(uint16(id), name))) // refused while the entrypoint is closed
		_ = conn.SetReadDeadline(time.Now().Add(2 * time.Millisecond))
		if n, err := conn.Read(buf); err == nil && !bytes.Contains(buf[:n], []byte(name)) {
			return fmt.Errorf("client %s got %q", name, buf[:n])
		}
	}
	return nil
}

// TestUDPAnyBehaviour sends queries while random actions change a UDP entrypoint. It checks that clients receive only
// their own responses, that limits are kept, and that all counters are zero at the end.
func TestUDPAnyBehaviour(t *testing.T) {
	t.Parallel()
	for name, mixed := range map[string]bool{"flows": false, "flows and shared sockets": true} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			f := newUDPRandomTest(t, mixed)
			rapid.Check(t, f.round)
		})
	}
}

func (f *udpRandomTest) round(t *rapid.T) {
	var clients sync.WaitGroup
	errs := make(chan error, 16)
	for i := range rapid.IntRange(1, 8).Draw(t, "clients") {
		datagrams := rapid.IntRange(1, 10).Draw(t, "datagrams")
		conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(f.bound))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close() // only after the round: another client that got the port would get late responses
		clients.Go(func() { errs <- f.ask(conn, i, datagrams) })
	}
	var operations []func()
	for range rapid.IntRange(0, 6).Draw(t, "operations") {
		operations = append(operations, f.operate(t))
	}
	for _, operate := range operations {
		operate()
		if n := f.entry.Flows(); n > randomTestMaxFlows {
			t.Fatalf("%d flows, more than %d", n, randomTestMaxFlows)
		}
	}
	clients.Wait()
	close(errs)
	for err := range errs {
		if err != nil {
			t.Fatal(err)
		}
	}
	f.awaitIdle(t)
}

// awaitIdle waits until all flows have ended, closes the entrypoint if no timeout would end them, and opens it again.
func (f *udpRandomTest) awaitIdle(t *rapid.T) {
	if f.entry.settings.route != nil && f.entry.settings.route.Shared != nil {
		f.entry.CloseNow(flow.Removed) // pending queries take longer than a round should
	}
	deadline := time.Now().Add(patience)
	for open := f.openCounters(); len(open) > 0; open = f.openCounters() {
		if time.Now().After(deadline) {
			t.Fatalf("counted although all is over: %v", open)
		}
		<-time.After(time.Millisecond)
	}
	f.reopen()
}

// openCounters lists the counters that are not zero.
func (f *udpRandomTest) openCounters() (open []string) {
	note := func(what string, n int64) {
		if n != 0 {
			open = append(open, fmt.Sprint(n, " ", what))
		}
	}
	note("at the server", f.Flows())
	note("panics", f.Panics())
	note("at the middleware", f.limit.limit.Total())
	for _, e := range f.entrypoints {
		note("at an entrypoint", e.Flows())
		note("at an entrypoint by sum", int64(e.Stats().Active))
	}
	for _, v := range f.services {
		note("at a service", int64(v.Stats().Active))
	}
	for _, backend := range f.backends {
		note("at a backend", backend.Active())
	}
	return open
}
