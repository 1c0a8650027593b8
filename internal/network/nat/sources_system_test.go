//go:build system

package nat

import (
	"log/slog"
	"net"
	"net/netip"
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
