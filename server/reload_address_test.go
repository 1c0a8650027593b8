package server

import (
	"fmt"
	"net"
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestWidenedEntrypointKeepsSessions(t *testing.T) {
	t.Parallel()
	a, addr := startRoleServer(t, "a", redisMaster), weirtest.FreeAddr(t)
	r := start(t, tcpConfig(addr, a.addr))
	session := dial(t, addr).expectServer(t, "a")
	r.mustReload(tcpConfig(addr[strings.LastIndex(addr, ":"):], a.addr))
	r.endDraining()
	session.expectServer(t, "a")

	r.mustReload(tcpConfig(weirtest.FreeAddr(t), a.addr))
	r.endDraining()
	session.waitClosed()
}

func TestNarrowedEntrypointKeepsSessions(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct{ name, from, to, kept, lost string }{
		{"web", "", "127.0.0.1", "127.0.0.1", "127.0.0.2"},
		{"web", "", "[::1]", "[::1]", "127.0.0.1"},
		{"web", "", "0.0.0.0", "127.0.0.2", "[::1]"},
		{"renamed", "0.0.0.0", "127.0.0.2", "127.0.0.2", "127.0.0.1"},
	} {
		t.Run(tt.to, func(t *testing.T) {
			a, port := startRoleServer(t, "a", redisMaster), fmt.Sprint(":", weirtest.FreePort(t))
			r := start(t, tcpConfig(tt.from+port, a.addr))
			kept := dial(t, tt.kept+port).expectServer(t, "a")
			lost := dial(t, tt.lost+port).expectServer(t, "a")
			r.mustReload(strings.Replace(tcpConfig(tt.to+port, a.addr), "web", tt.name, 1))
			r.endDraining()
			lost.waitClosed()
			kept.expectServer(t, "a")

			r.mustReload(tcpConfig(port, a.addr))
			r.endDraining()
			kept.expectServer(t, "a")

			r.mustReload(tcpConfig(weirtest.FreeAddr(t), a.addr))
			r.endDraining()
			kept.waitClosed()
		})
	}
}

// udpOn returns a configuration with a UDP entrypoint for each address.
func udpOn(server string, addrs ...string) string {
	var list []string
	for i, addr := range addrs {
		list = append(list, fmt.Sprintf(`e%d: { address: "%s/udp" }`, i, addr))
	}
	return strings.Replace(udpConfig("", "", server), `e: { address: "127.0.0.1:0/udp" }`, strings.Join(list, ", "), 1)
}

// serveSourcePorts starts a UDP server that responds with the sender's port.
func serveSourcePorts(t *testing.T) string {
	t.Helper()
	port := func(from netip.AddrPort, _ []byte) [][]byte { return [][]byte{fmt.Append(nil, from.Port())} }
	return weirtest.ServeUDP(t, port).Addr
}

// udpSessions are clients with the responses that they expect.
type udpSessions map[udpClient]string

func openUDPSessions(t *testing.T, addr string) udpSessions {
	t.Helper()
	all := make(udpSessions)
	for range 16 {
		conn, err := net.Dial("udp", addr)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		c := udpClient{conn.(*net.UDPConn), t}
		all[c] = c.ask()
	}
	return all
}

func (all udpSessions) check(t *testing.T) {
	t.Helper()
	for c, want := range all {
		if got := c.ask(); got != want {
			t.Fatalf("the flow to %s has the source port %s, want %s", c.RemoteAddr(), got, want)
		}
	}
}

// The test is not parallel, because a process that another test forks would keep the closed sockets bound for a moment.
func TestChangedUDPAddressKeepsFlows(t *testing.T) {
	server, first := serveSourcePorts(t), weirtest.FreePorts(t, 2)
	port := fmt.Sprint(":", first)
	r := start(t, udpOn(server, port))
	four, six := openUDPSessions(t, "127.0.0.1"+port), openUDPSessions(t, "[::1]"+port)
	openUDPSessions(t, "127.0.0.2"+port) // the first reload ends these flows
	for _, addrs := range [][]string{
		{"127.0.0.1" + port, "[::1]" + port},
		{"[::1]" + port, "0.0.0.0" + port},
		{port},
		{fmt.Sprint(port, "-", first+1)},
		{port},
	} {
		r.mustReload(udpOn(server, addrs...))
		r.endDraining()
		four.check(t)
		six.check(t)
		if got, want := int(r.State().Flows.Active), len(four)+len(six); got != want {
			t.Fatalf("%d flows on %v, want %d", got, addrs, want)
		}
	}
}

func TestChangedUDPAddressFollowsItsRouter(t *testing.T) {
	a, b := serveUDPNamed(t, "a"), serveUDPNamed(t, "b")
	port := fmt.Sprint(":", weirtest.FreePort(t))
	other := fmt.Sprintf("services: { other: { loadBalancer: { servers: [ { address: %q } ] } },", b)
	r := start(t, strings.Replace(udpOn(a, port), "services: {", other, 1))
	sessions := openUDPSessions(t, "127.0.0.1"+port)
	r.mustReload(strings.NewReplacer("services: {", other, "service: s", "service: other").Replace(udpOn(a, "127.0.0.1"+port)))
	for c := range sessions {
		if got := c.ask(); got != "b" {
			t.Fatalf("answer from %q, want b", got)
		}
	}
}

// The test is not parallel, for the same reason as TestChangedUDPAddressKeepsFlows.
func TestSplitListenEntryKeepsUDPFlows(t *testing.T) {
	server, port := serveSourcePorts(t), fmt.Sprint(":", weirtest.FreePort(t))
	entry := func(name, ip string) string {
		return fmt.Sprintf("  %s: { address: %q, servers: [ %q ] }\n", name, ip+port+"/udp", server)
	}
	r := start(t, "listen:\n"+entry("one", ""))
	first, second := openUDPSessions(t, "127.0.0.1"+port), openUDPSessions(t, "127.0.0.2"+port)
	for _, entries := range []string{entry("one", "127.0.0.1") + entry("two", "127.0.0.2"), entry("all", "")} {
		r.mustReload("listen:\n" + entries)
		r.endDraining()
		first.check(t)
		second.check(t)
	}
}

// The test is not parallel, for the same reason as TestChangedUDPAddressKeepsFlows.
func TestChangedUDPAddressForwardsWaitingDatagrams(t *testing.T) {
	server, port := serveSourcePorts(t), fmt.Sprint(":", weirtest.FreePort(t))
	r := start(t, udpOn(server, port))
	sessions := openUDPSessions(t, "127.0.0.1"+port)
	for _, addr := range []string{"127.0.0.1" + port, port} {
		r.loop.Do(t.Context(), func() { r.topology.Entrypoint("e0").Hold() })
		for c := range sessions {
			fmt.Fprint(c, "x")
		}
		r.mustReload(udpOn(server, addr))
		for c, want := range sessions {
			if got := c.answer(); got != want {
				t.Fatalf("the datagram has left from port %s, want %s", got, want)
			}
		}
	}
}
