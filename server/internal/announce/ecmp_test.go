package announce

import (
	"fmt"
	"net/netip"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/network/ecmp"
	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestStatelessPorts(t *testing.T) {
	port := uint16(weirtest.FreePorts(t, 4))
	r := start(t, fmt.Sprintf(`
entryPoints:
  dns: { address: "127.0.0.1:%d/udp" }
  game: { address: "127.0.0.1:%d/udp" }
  ntp: { address: "127.0.0.1:%d-%d/udp" }
udp:
  routers:
    dns: { entryPoints: [dns], service: dns }
    game: { entryPoints: [game], service: game }
    ntp: { entryPoints: [ntp], service: ntp }
  services:
    dns: { loadBalancer: { protocol: dns, affinity: none, servers: [ { address: "127.0.0.1:1" } ] } }
    game: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ] } }
    ntp: { loadBalancer: { responses: 1, servers: [ { address: "127.0.0.1:1" } ] } }
`, port, port+1, port+2, port+3))
	var got []ecmp.Ports
	r.loop.Do(t.Context(), func() { got = statelessPorts(r.topology) })
	addr := netip.MustParseAddr("127.0.0.1")
	want := []ecmp.Ports{{Addr: addr, First: port, Last: port}, {Addr: addr, First: port + 2, Last: port + 3}}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}
