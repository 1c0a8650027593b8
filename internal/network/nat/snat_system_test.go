//go:build system

package nat

import (
	"log/slog"
	"net"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestSources checks that a server sees the address of this machine that the route to it names, also after that has changed.
func TestSources(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	balancer, server, client := network.Host(), network.Host(), network.Host()
	runLine(t, balancer, "sysctl -w net.ipv4.ip_forward=1")
	runLine(t, balancer, "ip addr add 10.50.0.1/32 dev lo")
	runLine(t, server, "ip addr add 10.60.0.2/32 dev lo")
	runLine(t, server, "ip route add 10.50.0.1 via 10.99.0.1")
	var l net.Listener
	var err error
	server.Do(func() { l, err = net.Listen("tcp", "10.60.0.2:80") })
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	f := New("weir_test", slog.New(slog.NewTextHandler(t.Output(), nil)))
	f.Set([]Service{{Name: "tcp", Network: "tcp", Addrs: addrs("10.99.0.1:81"), Targets: []Target{{addr("10.60.0.2:80"), 1}}}})
	now := time.Now()
	for _, tt := range []struct{ route, want string }{
		{"10.60.0.2 via 10.99.0.2 src 10.50.0.1", "10.50.0.1"},
		{"10.60.0.2 via 10.99.0.2", "10.99.0.1"},
	} {
		runLine(t, balancer, "ip route replace "+tt.route)
		balancer.Do(func() { f.step(now) })
		now = now.Add(sourceCheckInterval)
		conn, err := client.Dial(t.Context(), "tcp", "10.99.0.1:81")
		if err != nil {
			t.Fatal(err)
		}
		defer conn.Close()
		accepted, err := l.Accept()
		if err != nil {
			t.Fatal(err)
		}
		defer accepted.Close()
		if got := netip.MustParseAddrPort(accepted.RemoteAddr().String()).Addr(); got.String() != tt.want {
			t.Errorf("with the route %s, a server sees %v", tt.route, got)
		}
	}
}

// TestRestoreMarks checks that answers come back through this machine although a rule of others saves the mark of each packet in its flow.
func TestRestoreMarks(t *testing.T) {
	t.Parallel()
	network := weirtest.NewNetwork(t)
	balancer, server, client := network.Host(), network.Host(), network.Host()
	runLine(t, balancer, "sysctl -w net.ipv4.ip_forward=1")
	runLine(t, balancer, "nft add table ip uplinks; add chain ip uplinks post { type filter hook postrouting priority -150; }; add rule ip uplinks post ct mark set meta mark")
	serveEcho(t, server, "10.99.0.2:80")
	f := New("weir_test", slog.New(slog.NewTextHandler(t.Output(), nil)))
	var services []Service
	for _, network := range []string{"tcp", "udp"} {
		services = append(services, Service{Name: network, Network: network, Addrs: addrs("10.99.0.1:81"), Targets: []Target{{addr("10.99.0.2:80"), 1}}})
	}
	f.Set(services)
	balancer.Do(func() { f.step(time.Now()) })
	for _, network := range []string{"tcp", "udp"} {
		echoes(t, client, network, "10.99.0.1:81", 20000)
	}
}

// TestCheckSourceRouting checks that a routing table for the address of an entrypoint is named, and others are not.
func TestCheckSourceRouting(t *testing.T) {
	t.Parallel()
	host := weirtest.NewNetwork(t).Host()
	for _, rule := range []string{"from 10.99.0.1 lookup 1007", "from 10.99.0.2 lookup 8", "from 10.99.0.1 fwmark 1 lookup 9", "from 10.99.0.0/24 lookup main"} {
		runLine(t, host, "ip rule add "+rule)
	}
	for _, tt := range []struct {
		entrypoint netip.Addr
		want       int
	}{
		{netip.Addr{}, 1},
		{netip.IPv4Unspecified(), 1},
		{netip.IPv6Unspecified(), 0},
		{host.Addr, 1},
		{netip.MustParseAddr("10.99.0.2"), 0}, // of another host
	} {
		var all []Problem
		host.Do(func() { all = CheckSourceRouting([]netip.Addr{tt.entrypoint}) })
		if len(all) != tt.want || (tt.want > 0 && !strings.Contains(all[0].Text, "10.99.0.1 do not take the routing table 1007")) {
			t.Errorf("%v: %v", tt.entrypoint, all)
		}
	}
}
