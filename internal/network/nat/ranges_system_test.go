//go:build system

package nat

import (
	"context"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func portsOf(addr netip.Addr, first, last int) (all []netip.AddrPort) {
	for port := first; port <= last; port++ {
		all = append(all, netip.AddrPortFrom(addr, uint16(port)))
	}
	return all
}

// TestPortRanges checks that long ranges of ports reach the same ports of a server, and lead back from there if it is the first to send.
func TestPortRanges(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	balancer, server, client := network.Host(), network.Host(), network.Host()
	weirtest.Run(balancer.T(t), "sysctl", "-w", "net.ipv4.ip_forward=1")
	weirtest.Run(server.T(t), "ip", "route", "add", client.Addr.String(), "via", balancer.Addr.String())
	const first, last = 65400, 65535
	for _, port := range []string{":65400", ":65535", ":3050"} {
		serveEcho(t, server, server.Addr.String()+port)
	}
	targets := []Target{{netip.AddrPortFrom(server.Addr, 80), 1}}
	var services []Service
	for _, network := range []string{"tcp", "udp"} {
		services = append(services,
			Service{Name: network, Network: network, Addrs: portsOf(balancer.Addr, first, last), Targets: targets, KeepPort: true, KeepClient: true, Floating: true},
			Service{Name: network + "-any", Network: network, Addrs: portsOf(netip.Addr{}, 3000, 3099), Targets: targets, KeepPort: true})
	}
	f := New("weir_test", slog.New(slog.NewTextHandler(t.Output(), nil)))
	f.Set(services)
	f.onAddressAdded(balancer.Addr)
	balancer.Do(func() { f.step(time.Now()) })
	for _, network := range []string{"tcp", "udp"} {
		for _, port := range []string{":65400", ":65535", ":3050"} {
			echoes(t, client, network, balancer.Addr.String()+port, 10)
		}
	}
	for _, port := range []string{":65399", ":3100"} {
		if conn, err := client.Dial(context.Background(), "tcp", balancer.Addr.String()+port); err == nil {
			conn.Close()
			t.Errorf("the port after a range, %s, is open", port)
		}
	}

	listen := func(h *weirtest.Host, port uint16) (conn net.PacketConn) {
		var err error
		h.Do(func() { conn, err = net.ListenPacket("udp", netip.AddrPortFrom(h.Addr, port).String()) })
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { conn.Close() })
		return conn
	}
	from, to := listen(server, 65450), listen(client, 9)
	if _, err := from.WriteTo([]byte("x"), to.LocalAddr()); err != nil {
		t.Fatal(err)
	}
	_ = to.SetReadDeadline(time.Now().Add(time.Minute))
	if _, sender, err := to.ReadFrom(make([]byte, 1)); err != nil || sender.String() != balancer.Addr.String()+":65450" {
		t.Errorf("what the server sends first comes from %v, %v", sender, err)
	}
	if out := weirtest.Run(balancer.T(t), "nft", "list", "ruleset"); strings.Contains(out, "65450") {
		t.Error("the rules name each port")
	}
}

// TestFormerTable checks that a table with an element for each port, as weir wrote it at first, is replaced, and its marks go on.
func TestFormerTable(t *testing.T) {
	t.Parallel()
	s := newScene(t)
	load := s.host.Command("nft", "-f", "-")
	load.Stdin = strings.NewReader(`table inet weir_test {
	map servers_ip4_tcp { type mark : ipv4_addr . inet_service; elements = { 0x57000011 : 10.0.0.1 . 80 }; }
	map former_ip4_tcp { type mark : ipv4_addr . inet_service; elements = { 0x57000012 : 10.0.0.2 . 80 }; }
	map ip4 { type ipv4_addr . inet_proto . inet_service : verdict; elements = { 10.99.0.1 . tcp . 80 : goto to_tcp, 10.99.0.1 . tcp . 81 : goto to_tcp }; }
	set server_ports { type inet_service; elements = { 80, 81 }; }
	chain to_tcp { meta l4proto tcp ct mark set 0x57000011 dnat ip to ct mark map @servers_ip4_tcp; }
	chain arriving { type nat hook prerouting priority -110; ip daddr . meta l4proto . th dport vmap @ip4; }
}`)
	if out, err := load.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	f, service := s.forwarder("weir_test"), serviceTo("tcp", serverB)
	service.Addrs = portsOf(s.host.Addr, 80, 180)
	f.Set([]Service{service})
	s.step(f)
	if a, b := f.rules.marks.numbers[server{"tcp", serverA}], f.rules.marks.numbers[server{"tcp", serverB}]; a != 0x11 || b != 0x12 {
		t.Errorf("the marks are %x and %x", a, b)
	}
	if out, err := s.host.Command("nft", "list", "ruleset").CombinedOutput(); err != nil || strings.Contains(string(out), "tcp . 81") || !strings.Contains(string(out), "80-180") {
		t.Errorf("%v: %s", err, out)
	}
}
