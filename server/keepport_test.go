package server

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestKeepPort reaches a server at the ports that clients use, not at the one of its address, where only health checks arrive.
func TestKeepPort(t *testing.T) {
	t.Parallel()
	first := weirtest.FreePorts(t, 3)
	for port := first; port < first+2; port++ {
		addr, name := fmt.Sprintf("127.0.0.2:%d", port), fmt.Sprint(port)
		weirtest.ServeAt(t, addr, func(conn net.Conn) { _, _ = io.WriteString(conn, name) })
		weirtest.ServeUDPAt(t, addr, func(netip.AddrPort, []byte) [][]byte { return [][]byte{[]byte(name)} })
	}
	checks := fmt.Sprintf("127.0.0.2:%d", first+2)
	weirtest.ServeAt(t, checks, func(conn net.Conn) { _, _ = io.WriteString(conn, "well") })
	r := start(t, fmt.Sprintf(`
entryPoints:
  calls: { address: "127.0.0.1:%[1]d-%[2]d" }
  media: { address: "127.0.0.1:%[1]d-%[2]d/udp" }
tcp:
  routers:  { calls: { rule: "HostSNI(`+"`*`"+`)", service: calls } }
  services: { calls: { loadBalancer: { keepPort: true, servers: [ { address: %[3]q } ], healthCheck: { type: tcp, expect: well, timeout: 1m } } } }
udp:
  routers:  { media: { service: media } }
  services: { media: { loadBalancer: { keepPort: true, servers: [ { address: %[3]q } ] } } }
`, first, first+1, checks))
	r.eventually(func() bool { return r.backend(checks).Health == "up" }, "the server passes its health check")
	for port := first; port < first+2; port++ {
		for _, network := range []string{"tcp", "udp"} {
			conn, err := net.Dial(network, fmt.Sprintf("127.0.0.1:%d", port))
			if err != nil {
				t.Fatal(err)
			}
			defer conn.Close()
			_ = conn.SetDeadline(time.Now().Add(time.Minute))
			if network == "udp" {
				_, _ = io.WriteString(conn, "where")
			}
			b := make([]byte, 10)
			if n, err := conn.Read(b); string(b[:n]) != fmt.Sprint(port) {
				t.Errorf("port %d over %s leads to %q: %v", port, network, b[:n], err)
			}
		}
	}
}
