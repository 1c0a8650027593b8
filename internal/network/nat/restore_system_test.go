//go:build system

package nat

import (
	"log/slog"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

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
