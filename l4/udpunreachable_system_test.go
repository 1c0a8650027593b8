//go:build system

package l4

import (
	"net"
	"net/netip"
	"os/exec"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/l4/flow"
)

// TestUDPNoWayToTheBackend: if this host has no route to a backend, sending fails immediately. That counts against the
// backend like an ICMP error, for a flow's socket and a shared one.
func TestUDPNoWayToTheBackend(t *testing.T) {
	for _, tt := range []struct {
		name   string
		shared *SharedSockets
	}{{name: "flows"}, {"queries", dnsSockets}} {
		t.Run(tt.name, func(t *testing.T) {
			n := weirtest.NewNetwork(t)
			host, far := n.Host(), n.Host()
			var backend *net.UDPConn
			var err error
			far.Do(func() { backend, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(far.Addr, 0))) })
			if err != nil {
				t.Fatal(err)
			}
			defer backend.Close()
			c := startChildBy(t, func(exe string) *exec.Cmd { return host.Command(exe) }, childConfig{
				Backend: netip.MustParseAddrPort("127.0.0.1:1"), UDPBackend: backend.LocalAddr().(*net.UDPAddr).AddrPort(),
				IdleTimeout: time.Minute, Shared: tt.shared,
			})
			conn := call(t, host, netip.MustParseAddrPort(c.report().UDPAddr))
			sendUDP(t, conn, dnsQuery(1, "name")) // opens the socket
			if query := readUDP(t, backend); len(query) != len(dnsQuery(1, "name")) {
				t.Fatalf("the backend got %q", query)
			}
			r := c.report()
			if r.UDPFailures != 0 {
				t.Fatalf("%d failures are counted for a backend that is silent", r.UDPFailures)
			}
			host.SetLink(false)
			weirtest.Eventually(t, patience, func() bool {
				sendUDP(t, conn, dnsQuery(1, "name"))
				r = c.report()
				return r.UDPFailures > 0
			}, "nothing is charged to a backend that there is no way to")
			if tt.shared == nil && r.UDP.Ended[flow.Unreachable] == 0 {
				t.Errorf("the entrypoint counts %+v", r.UDP)
			}
		})
	}
}
