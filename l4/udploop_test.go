package l4

import (
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// udpModes are the ways in which an entrypoint forwards datagrams.
var udpModes = []struct {
	name   string
	shared *SharedSockets
}{
	{name: "flows"}, {"queries", dnsSockets}, {"one way", &SharedSockets{}}, {"mixed", &SharedSockets{Protocol: flow.Auto}},
}

// setOnlyBackend makes addr the only backend of a pool.
func setOnlyBackend(pool *upstream.Pool, addr netip.AddrPort) {
	backend := upstream.NewBackend("udp", upstream.Endpoint{Addr: addr, Weight: 1})
	pool.Update(upstream.Options{}, []*upstream.Backend{backend}, time.Now())
}

// TestUDPSourceLoop: datagrams from a socket of this process are dropped, so that a datagram in a loop of entrypoints
// is forwarded only once.
func TestUDPSourceLoop(t *testing.T) {
	for _, way := range udpModes {
		for _, tt := range []struct{ name, one, two string }{
			{name: "itself", one: "127.0.0.1:0"},
			{name: "itself, on all addresses", one: "0.0.0.0:0"},
			{name: "each other", one: "127.0.0.1:0", two: "127.0.0.1:0"},
			{name: "each other, IPv6", one: "[::1]:0", two: "[::1]:0"},
			{name: "each other, on all addresses", one: "[::]:0", two: "0.0.0.0:0"},
		} {
			t.Run(way.name+"/"+tt.name, func(t *testing.T) {
				b := newUDPTestServer(t, Options{})
				open := func(addr string) (*UDPEntrypoint, netip.AddrPort, *upstream.Pool) {
					v, pool := b.service(upstream.Options{})
					e, bound := b.open(addr, UDPOptions{}, &UDPRoute{Name: "r", Service: v, Shared: way.shared})
					return e, reachableAddr(bound), pool
				}
				one, oneBound, onePool := open(tt.one)
				last := one
				setOnlyBackend(onePool, oneBound)
				if tt.two != "" {
					two, twoBound, twoPool := open(tt.two)
					setOnlyBackend(onePool, twoBound)
					setOnlyBackend(twoPool, oneBound)
					last = two
				}
				conn := dialUDP(t, oneBound)
				for n := range uint64(3) {
					sendUDP(t, conn, dnsQuery(uint16(n), "name"))
					awaitDrops(t, last, flow.Looped, n+1)
				}
				if s := one.Stats(); s.In.Datagrams != 3 || s.Out.Datagrams != 0 {
					t.Errorf("the entrypoint counts %+v", s)
				}
				if s := last.Stats(); last != one && (s.In.Datagrams != 0 || s.Opened != 0) {
					t.Errorf("the entrypoint behind it counts %+v", s)
				}
			})
		}
	}
}

// reachableAddr returns an address at which clients reach a bound address.
func reachableAddr(bound netip.AddrPort) netip.AddrPort {
	switch ip := bound.Addr(); {
	case !ip.IsUnspecified():
		return bound
	case ip.Is4():
		return netip.AddrPortFrom(netip.AddrFrom4([4]byte{127, 0, 0, 1}), bound.Port())
	}
	return netip.AddrPortFrom(netip.IPv6Loopback(), bound.Port())
}

// TestUDPClientWithOurPort: a client with another address may use the same port as an entrypoint or a flow's socket.
func TestUDPClientWithOurPort(t *testing.T) {
	b := newEchoEntrypoint(t, Options{}, UDPOptions{})
	expectEcho(t, dialUDP(t, b.bound))
	ports := []uint16{b.bound.Port()}
	for port := range b.localSockets.ports {
		if b.localSockets.ports[port].upstreams.Load() > 0 {
			ports = append(ports, uint16(port))
		}
	}
	if len(ports) != 2 {
		t.Fatalf("ports %v are registered, want that of the entrypoint and one of a flow", ports)
	}
	for _, port := range ports {
		local := &net.UDPAddr{IP: net.IPv4(127, 0, 0, 2), Port: int(port)}
		conn, err := net.DialUDP("udp", local, net.UDPAddrFromAddrPort(b.bound))
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		expectEcho(t, conn)
	}
	wantDropped(t, "the entrypoint", b.entry.Stats(), nil)
}

func TestLocalSockets(t *testing.T) {
	at := netip.MustParseAddrPort
	o := newLocalSockets()
	hosts := make(map[netip.Addr]struct{})
	for _, host := range []string{"192.0.2.1", "2001:db8::1", "fe80::1"} {
		hosts[netip.MustParseAddr(host)] = struct{}{}
	}
	o.hostAddrs.Store(&hosts)
	o.bind([]netip.AddrPort{at("192.0.2.1:53"), at("192.0.2.1:53"), at("0.0.0.0:5353"), at("[::]:5354")})
	o.add(at("192.0.2.1:40000"))
	o.add(at("[fe80::1%2]:40001"))
	for _, tt := range []struct {
		addr string
		want bool
	}{
		{"192.0.2.1:53", true}, {"192.0.2.2:53", false}, {"127.0.0.1:53", false}, {"192.0.2.1:54", false},
		{"192.0.2.1:5353", true}, {"127.0.0.9:5353", true}, {"192.0.2.2:5353", false}, {"[2001:db8::2]:5353", false},
		{"[2001:db8::1]:5354", true}, {"[::1]:5354", true}, {"192.0.2.1:5354", true}, {"[fe80::1%3]:5354", true},
		{"[2001:db8::2]:5354", false},
		{"192.0.2.1:40000", true}, {"192.0.2.2:40000", false}, {"127.0.0.1:40000", false}, {"192.0.2.1:40001", false},
		{"[fe80::1%2]:40001", true}, {"[fe80::2%2]:40001", false}, {"192.0.2.1:0", false},
	} {
		if got := o.has(at(tt.addr)); got != tt.want {
			t.Errorf("%s is a local socket: %v, want %v", tt.addr, got, tt.want)
		}
	}

	o.unbind([]netip.AddrPort{at("192.0.2.1:53")})
	o.remove(at("192.0.2.1:40000"))
	if !o.has(at("192.0.2.1:53")) || o.has(at("192.0.2.1:40000")) {
		t.Error("an address must be registered exactly as long as one socket has it")
	}
	o.unbind([]netip.AddrPort{at("192.0.2.1:53")})
	if o.has(at("192.0.2.1:53")) || !o.has(at("0.0.0.0:5353")) {
		t.Error("the address is still registered after its last socket was closed, or another one is not any more")
	}
}

// TestLocalSocketsFollowTheHost: addresses of the host may be added and removed.
func TestLocalSocketsFollowTheHost(t *testing.T) {
	o := newLocalSockets()
	o.bind([]netip.AddrPort{netip.MustParseAddrPort("0.0.0.0:53")})
	gone := netip.MustParseAddrPort("192.0.2.1:53")
	o.hostAddrs.Store(&map[netip.Addr]struct{}{gone.Addr(): {}})
	if !o.has(gone) {
		t.Error("an address of the host is not recognized")
	}
	o.refresh()
	if o.has(gone) {
		t.Error("an address that the host no longer has is still recognized")
	}
	addrs, err := net.InterfaceAddrs()
	if err != nil {
		t.Fatal(err)
	}
	for _, a := range addrs {
		ip := netip.MustParsePrefix(a.String()).Addr()
		if !o.has(netip.AddrPortFrom(ip, 53)) {
			t.Errorf("%s is not recognized", ip)
		}
	}
}
