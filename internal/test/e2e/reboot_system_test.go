//go:build system

package e2e_test

import (
	"errors"
	"fmt"
	"net"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// A server silently loses one of two sessions during an outage, as it loses all in a reboot.
func TestWaitingClientNoticesRebootedServer(t *testing.T) {
	t.Parallel()
	for _, forwarding := range []string{"relay", "offload", "kernel"} {
		t.Run(forwarding, func(t *testing.T) {
			t.Parallel()
			n := weirtest.NewNetwork(t)
			s, server, balancer := &kernelScene{t: t, client: n.Host()}, n.Host(), n.Host()
			var accepted sync.Map // by source
			server.Serve(5000, func(c net.Conn) {
				accepted.Store(c.RemoteAddr().String(), c)
				sendsWhenAsked(c.RemoteAddr().String())(c)
			})
			s.run(balancer, "sysctl", "-w", "net.ipv4.ip_forward=1")
			w := balancer.Weir(fmt.Sprintf(`
admin: { address: "127.0.0.1:9901" }
listen:
  app:
    address: ":5000"
    servers: [ "%s:5000" ]
    forwarding: %s
    healthCheck: { type: tcp, interval: 100ms, timeout: 1s, fall: 1, rise: 1 }
`, server.Addr, forwarding))
			defer w.Kill()
			if forwarding == "kernel" {
				loaded := func() bool { return strings.Contains(s.run(balancer, "nft", "list", "ruleset"), "map slots_ip4_app") }
				weirtest.Eventually(t, time.Minute, loaded, "the rules are loaded")
			}
			open := func() (c *kernelClient, source string) {
				c, err := s.connect("tcp", balancer.Addr.String()+":5000")
				for i := 0; i < 3 && err == nil; i++ { // offloading may skip the first request
					source, err = c.ask()
				}
				if err != nil {
					t.Fatal(err)
				}
				_ = c.Conn.(*net.TCPConn).SetKeepAlive(false)
				return c, source
			}
			kept, _ := open()
			lost, source := open()

			s.run(server, "nft", "add table ip t; add chain ip t out { type filter hook output priority 0; policy drop; }")
			weirtest.Eventually(t, time.Minute, func() bool { return strings.Contains(w.Log(), "backend is down") }, "the outage")
			end, _ := accepted.Load(source)
			_ = end.(*net.TCPConn).SetLinger(0)
			_ = end.(*net.TCPConn).Close()
			s.run(server, "nft", "delete table ip t")

			_ = lost.SetDeadline(time.Now().Add(45 * time.Second)) // before the usual keepalive
			if _, err := lost.lines.ReadByte(); !errors.Is(err, syscall.ECONNRESET) {
				t.Errorf("the lost session: got %v, want a reset", err)
			}
			if _, err := kept.ask(); err != nil {
				t.Errorf("the other session: %v", err)
			}
		})
	}
}
