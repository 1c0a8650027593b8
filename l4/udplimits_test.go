package l4

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// wantDropped checks the counters of all drop reasons. Those that are not in want must be 0.
func wantDropped(t *testing.T, what string, got flow.Stats, want map[flow.DropReason]uint64) {
	t.Helper()
	for cause := range flow.DropReason(flow.NumDropReasons) {
		if got.Dropped[cause] != want[cause] {
			t.Errorf("%s counts %d dropped as %v, want %d", what, got.Dropped[cause], cause, want[cause])
		}
	}
}

// echoEntrypoint is an entrypoint with limits and an echo server.
type echoEntrypoint struct {
	*udpTestServer
	entry   *UDPEntrypoint
	bound   netip.AddrPort
	service *UDPService
}

func newEchoEntrypoint(t *testing.T, o Options, u UDPOptions, middlewares ...Middleware) *echoEntrypoint {
	t.Helper()
	b := newUDPTestServer(t, o)
	v, _ := b.service(upstream.Options{}, weirtest.EchoUDP(t).Addr)
	e, bound := b.open("127.0.0.1:0", u, &UDPRoute{Name: "r", Service: v, Middlewares: middlewares})
	return &echoEntrypoint{b, e, bound, v}
}

// expectEcho sends a datagram on each connection and expects it back.
func expectEcho(t *testing.T, conns ...*net.UDPConn) {
	t.Helper()
	for _, conn := range conns {
		sendUDP(t, conn, "hello")
		expectUDP(t, conn, "hello")
	}
}

// dialMany returns n clients with the address 127.0.0.1 and different ports.
func dialMany(t *testing.T, to netip.AddrPort, n int) (conns []*net.UDPConn) {
	t.Helper()
	for range n {
		conns = append(conns, dialUDP(t, to))
	}
	return conns
}

func TestUDPMaxFlows(t *testing.T) {
	const most, more = 4, 6
	b := newEchoEntrypoint(t, Options{}, UDPOptions{MaxFlows: most})
	conns := dialMany(t, b.bound, most+more)
	expectEcho(t, conns[:most]...)
	for _, conn := range conns[most:] {
		sendUDP(t, conn, "too many")
	}
	awaitDrops(t, b.entry, flow.FlowLimit, more)
	expectEcho(t, conns[:most]...)
	s := b.entry.Stats()
	wantDropped(t, "the entrypoint", s, map[flow.DropReason]uint64{flow.FlowLimit: more})
	if s.Opened != most || s.In.Datagrams != 2*most || s.Out != s.In {
		t.Errorf("the entrypoint counts %+v", s)
	}
	b.entry.Set(UDPOptions{IdleTimeout: time.Minute, MaxFlows: most + 1}, b.entry.settings.route)
	expectEcho(t, conns[:most+1]...)
	sendUDP(t, conns[most+1], "too many")
	awaitDrops(t, b.entry, flow.FlowLimit, more+1)
}

func TestUDPOverloadRefusesOnlyNewFlows(t *testing.T) {
	b := newEchoEntrypoint(t, Options{}, UDPOptions{})
	conns, budget := dialMany(t, b.bound, 2), b.EventLoops()[0].Memory().Budget
	expectEcho(t, conns[0])
	for i, short := range []struct{ room, used int64 }{{1 << 30, 1 << 30}, {flowMemory, 0}} {
		budget.Adjust(short.room, short.used)
		sendUDP(t, conns[1], "refused")
		awaitDrops(t, b.entry, flow.FlowLimit, uint64(i+1))
		expectEcho(t, conns[0])
	}
	budget.Adjust(1<<30, 0)
	expectEcho(t, conns...)
}

// TestUDPFlowsOfTheServer: the limit of the server applies to the flows of all entrypoints together; shared sockets do
// not count.
func TestUDPFlowsOfTheServer(t *testing.T) {
	const most = 3
	b := newEchoEntrypoint(t, Options{MaxFlows: most}, UDPOptions{})
	other, otherBound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: b.service})
	names, _ := b.udpTestServer.service(upstream.Options{}, dnsServer(t).Addr)
	shared, sharedBound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: names, Shared: dnsSockets})

	live := append(dialMany(t, b.bound, 2), dialUDP(t, otherBound))
	expectEcho(t, live...)
	sendUDP(t, dialUDP(t, b.bound), "too many")
	awaitDrops(t, b.entry, flow.FlowLimit, 1)
	sendUDP(t, dialUDP(t, otherBound), "too many")
	awaitDrops(t, other, flow.FlowLimit, 1)
	expectEcho(t, live...)
	for i := range uint16(2 * most) {
		conn := dialUDP(t, sharedBound)
		sendUDP(t, conn, dnsQuery(i, "name"))
		expectUDP(t, conn, dnsAnswer(i, "name"))
	}
	wantDropped(t, "the shared entrypoint", shared.Stats(), nil)
	if n := b.Flows(); n != most {
		t.Errorf("the server counts %d flows", n)
	}
	other.CloseNow(flow.Removed)
	weirtest.Eventually(t, patience, func() bool { return b.Flows() == most-1 }, "a flow that was ended is still counted")
	expectEcho(t, dialUDP(t, b.bound))
}

// TestUDPFlowsPerSource: the limit of the entrypoint and that of the middleware work alike and independently.
func TestUDPFlowsPerSource(t *testing.T) {
	for _, tt := range []struct {
		name        string
		options     UDPOptions
		middlewares []Middleware
	}{
		{name: "of the entrypoint", options: UDPOptions{MaxFlowsPerSource: 2}},
		{name: "of a middleware", middlewares: []Middleware{NewInFlightConn(2)}},
		{name: "the smaller of both", options: UDPOptions{MaxFlowsPerSource: 5}, middlewares: []Middleware{NewInFlightConn(2)}},
		{name: "the smaller of both, reversed", options: UDPOptions{MaxFlowsPerSource: 2}, middlewares: []Middleware{NewInFlightConn(5)}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newEchoEntrypoint(t, Options{}, tt.options, tt.middlewares...)
			conns := dialMany(t, b.bound, 5)
			expectEcho(t, conns[:2]...)
			for _, conn := range conns[2:] {
				sendUDP(t, conn, "too many")
			}
			awaitDrops(t, b.entry, flow.TooManySource, 3)
			expectEcho(t, conns[:2]...)
			c := newManyClients(t, b.bound)
			c.ask(0, 20) // other sources are counted separately
			wantDropped(t, "the entrypoint", b.entry.Stats(), map[flow.DropReason]uint64{flow.TooManySource: 3})
			if n := b.entry.Flows(); n != 22 {
				t.Errorf("%d flows live, want 22", n)
			}
		})
	}
}

// TestUDPFlowsPerSourceChanged: a new limit applies from the next datagram on, and flows within it stay on their
// backends.
func TestUDPFlowsPerSourceChanged(t *testing.T) {
	b := newUDPTestServer(t, Options{})
	v, _ := b.service(upstream.Options{}, namedServer(t, "one:").Addr, namedServer(t, "two:").Addr)
	r := &UDPRoute{Name: "r", Service: v}
	o := UDPOptions{IdleTimeout: time.Minute, MaxFlows: 10, MaxFlowsPerSource: 4}
	e, bound := b.open("127.0.0.1:0", o, r)
	conns := dialMany(t, bound, 4)
	answers := make([]string, len(conns))
	for i, conn := range conns {
		sendUDP(t, conn, "x")
		answers[i] = readUDP(t, conn)
	}
	o.MaxFlowsPerSource = 3
	e.Set(o, r)
	for i, conn := range conns[:3] {
		sendUDP(t, conn, "x")
		expectUDP(t, conn, answers[i])
	}
	sendUDP(t, conns[3], "x")
	awaitDrops(t, e, flow.TooManySource, 1)
	o.MaxFlowsPerSource = 0
	e.Set(o, r)
	for i, conn := range conns[:3] {
		sendUDP(t, conn, "x")
		expectUDP(t, conn, answers[i])
	}
	if s := e.Stats(); s.Moved != 0 || s.Opened != 4 || s.Ended[flow.Excluded] != 1 || s.Active != 3 {
		t.Errorf("the entrypoint counts %+v", s)
	}
}

// TestUDPRateLimit: it applies to each datagram, with flows and with shared sockets.
func TestUDPRateLimit(t *testing.T) {
	for _, tt := range []struct {
		name   string
		shared *SharedSockets
	}{{name: "flows"}, {"queries", dnsSockets}} {
		t.Run(tt.name, func(t *testing.T) {
			b := newUDPTestServer(t, Options{})
			v, _ := b.service(upstream.Options{}, dnsServer(t).Addr)
			rate := NewRateLimit(1, 3, time.Hour, time.Now())
			r := &UDPRoute{Name: "r", Service: v, Shared: tt.shared, Middlewares: []Middleware{rate}}
			e, bound := b.open("127.0.0.1:0", UDPOptions{}, r)
			conn := dialUDP(t, bound)
			for i := range uint16(3) {
				sendUDP(t, conn, dnsQuery(i, "name"))
				expectUDP(t, conn, dnsAnswer(i, "name"))
			}
			for i := range uint16(7) {
				sendUDP(t, conn, dnsQuery(i, "name"))
			}
			awaitDrops(t, e, flow.RateLimited, 7)
			s := e.Stats()
			wantDropped(t, "the entrypoint", s, map[flow.DropReason]uint64{flow.RateLimited: 7})
			if s.In.Datagrams != 3 || s.Out.Datagrams != 3 {
				t.Errorf("the entrypoint counts %+v", s)
			}
		})
	}
}

// TestUDPAllowList: a client that is denied is not counted anywhere, also if another middleware has admitted it before.
func TestUDPAllowList(t *testing.T) {
	allowed := NewIPAllowList([]netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")})
	for _, tt := range []struct {
		name   string
		shared *SharedSockets
		order  []Middleware
	}{
		{name: "flows", order: []Middleware{allowed, NewInFlightConn(1)}},
		{name: "flows, counted before", order: []Middleware{NewInFlightConn(1), allowed}},
		{name: "queries", shared: dnsSockets, order: []Middleware{NewInFlightConn(1), allowed}},
		{name: "one way", shared: &SharedSockets{}, order: []Middleware{NewInFlightConn(1), allowed}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			b := newUDPTestServer(t, Options{})
			server := dnsServer(t)
			v, _ := b.service(upstream.Options{}, server.Addr)
			e, bound := b.open("127.0.0.1:0", UDPOptions{}, &UDPRoute{Name: "r", Service: v, Shared: tt.shared, Middlewares: tt.order})
			c := newManyClients(t, bound)
			for i := range 3 {
				c.send(i, dnsQuery(1, "name"))
				c.send(i, dnsQuery(2, "name"))
			}
			awaitDrops(t, e, flow.Denied, 6)
			if n := e.Flows() + b.Flows(); n != 0 {
				t.Errorf("%d flows are counted of clients that were denied", n)
			}
			sendUDP(t, dialUDP(t, bound), dnsQuery(3, "name"))
			weirtest.Eventually(t, patience, func() bool { return server.Received() == 1 }, "no client is admitted")
			if d := e.Stats().Dropped; d[flow.Denied] != 6 || d[flow.TooManySource] != 0 {
				t.Errorf("dropped: %v", d)
			}
		})
	}
}

// TestUDPAmplification: the responses to a source are limited until it has sent a datagram after a response.
func TestUDPAmplification(t *testing.T) {
	b := newUDPTestServer(t, Options{})
	server := weirtest.ServeUDP(t, func(_ netip.AddrPort, datagram []byte) [][]byte {
		switch string(datagram[:1]) {
		case "s":
			return [][]byte{make([]byte, 100)}
		case "l":
			return [][]byte{make([]byte, 1000), make([]byte, 272), make([]byte, 1)}
		}
		return nil
	})
	v, _ := b.service(upstream.Options{}, server.Addr)
	e, bound := b.open("127.0.0.1:0", UDPOptions{Amplification: 3}, &UDPRoute{Name: "r", Service: v})

	conn := dialUDP(t, bound)
	sendUDP(t, conn, "l"+string(make([]byte, 71))) // 100 bytes with headers, which allows responses of 300
	if n := len(readUDP(t, conn)); n != 272 {
		t.Errorf("%d bytes came, want the answer of 272", n)
	}
	awaitDrops(t, e, flow.Amplified, 2)
	if s := v.Stats(); s.Dropped[flow.Amplified] != 2 || s.Out != (flow.Traffic{Datagrams: 1, Bytes: 272}) {
		t.Errorf("the service counts %+v", s)
	}
	sendUDP(t, conn, "l") // sent after a response, which validates the address
	for _, want := range []int{1000, 272, 1} {
		if n := len(readUDP(t, conn)); n != want {
			t.Errorf("%d bytes came, want %d", n, want)
		}
	}
	awaitDrops(t, e, flow.Amplified, 2)
}
