//go:build system

package nat

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The numbers with which the hosts respond.
const viaProcess, viaKernel = 1, 2

func TestAllowLists(t *testing.T) {
	t.Parallel()
	for _, prefix := range []string{"10.99.0.", "fd99::"} {
		for _, direct := range []bool{false, true} {
			t.Run(fmt.Sprintf("%s direct=%t", prefix, direct), func(t *testing.T) { testAllowLists(t, prefix, direct) })
		}
	}
}

func testAllowLists(t *testing.T, prefix string, direct bool) {
	at := func(host string) netip.AddrPort { return netip.AddrPortFrom(netip.MustParseAddr(prefix+host), 80) }
	sh := func(h *weirtest.Host, script string) { weirtest.Run(h.T(t), "sh", "-ec", script) }
	network := weirtest.NewNetwork(t)
	balancer, server := network.Host(), network.Host()
	client := network.Host()
	for i, h := range []*weirtest.Host{balancer, server, client} {
		sh(h, fmt.Sprintf(`sysctl -qw net.ipv4.conf.all.arp_ignore=1 net.ipv4.conf.all.arp_announce=2
			sysctl -qw net.ipv4.ip_forward=1 net.ipv6.conf.all.forwarding=1
			ip addr add fd99::%d/64 dev eth0 nodad`, i+1))
	}
	sh(balancer, "ip addr add "+prefix+"100 dev eth0 nodad")
	listen := at("2")
	if direct {
		sh(server, "ip addr add "+prefix+"100 dev lo nodad")
		listen = at("100")
	}
	serveNumber(t, balancer, at("100"), viaProcess)
	serveNumberUDP(t, balancer, at("100"), viaProcess)
	serveNumber(t, server, listen, viaKernel)
	serveNumberUDP(t, server, listen, viaKernel)

	f := New("weir_test", slog.New(slog.NewTextHandler(t.Output(), nil)))
	allow := func(lists string) {
		var all []Service
		for _, network := range []string{"tcp", "udp"} {
			s := serviceTo(network, at("2"))
			s.Addrs, s.Direct = []netip.AddrPort{at("100")}, direct
			s.Allowed = parseAllowLists(lists)
			all = append(all, s)
		}
		f.Set(all)
		balancer.Do(func() { f.step(time.Now()) })
	}
	expect := func(conn net.Conn, want byte, when string) {
		t.Helper()
		if got, err := askNumber(conn); got != want {
			t.Fatalf("%s, %s: got host %d (%v), want %d", when, conn.LocalAddr().Network(), got, err, want)
		}
	}
	connect := func(network string, want byte, when string) net.Conn {
		t.Helper()
		conn, err := client.Dial(t.Context(), network, at("100").String())
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = conn.Close() })
		expect(conn, want, when)
		return conn
	}
	const all, own = "0.0.0.0/0 ::/0 ", "10.99.0.3/32 fd99::3/128 "
	const neighbors = "10.99.0.2/32 10.99.0.4/30 fd99::2/128 fd99::4/126 "
	var many strings.Builder
	for i := range 500 {
		fmt.Fprintf(&many, "10.%d.%d.0/25 fd00:%x::/64 ", i/250, i%250, i)
	}
	for _, tt := range []struct {
		name, lists string
		want        byte
	}{
		{"one address", own, viaKernel},
		{"neighbors", neighbors, viaProcess},
		{"adjacent and repeated", neighbors + own + own, viaKernel},
		{"empty list", "", viaProcess},
		{"nested", neighbors + all, viaKernel},
		{"in one of two lists", all + "&" + neighbors, viaProcess},
		{"in both lists", own + "& 10.99.0.9/24 fd99::9/64", viaKernel},
		{"many others", many.String() + "128.0.0.0/1 ff00::/8", viaProcess},
		{"among many", many.String() + own, viaKernel},
	} {
		allow(tt.lists)
		if f.rules.loadFailed {
			t.Fatalf("%s: the rules were not loaded", tt.name)
		}
		connect("tcp", tt.want, tt.name)
		connect("udp", tt.want, tt.name)
	}
	sh(balancer, "nft list ruleset")

	tcp, udp := connect("tcp", viaKernel, "allowed"), connect("udp", viaKernel, "allowed")
	allow(neighbors)
	expect(tcp, viaKernel, "no longer allowed")
	expect(udp, viaProcess, "no longer allowed")

	allow(own)
	f.kernel.replaceTable = func([]Service, *marks, sources) error { return errors.New("out of memory") }
	allow(neighbors)
	connect("tcp", viaProcess, "after a failed load")
}

// parseAllowLists reads lists that are separated by ampersands.
func parseAllowLists(text string) (lists AllowLists) {
	for networks := range strings.SplitSeq(text, "&") {
		var list []netip.Prefix
		for network := range strings.FieldsSeq(networks) {
			list = append(list, netip.MustParsePrefix(network))
		}
		lists = append(lists, list)
	}
	return lists
}

// serveNumberUDP responds to each datagram with a number.
func serveNumberUDP(t *testing.T, h *weirtest.Host, at netip.AddrPort, number byte) {
	var conn net.PacketConn
	var err error
	h.Do(func() { conn, err = net.ListenPacket("udp", at.String()) })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	go func() {
		for {
			_, from, err := conn.ReadFrom([]byte{0})
			if err != nil {
				return
			}
			_, _ = conn.WriteTo([]byte{number}, from)
		}
	}()
}
