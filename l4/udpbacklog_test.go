package l4

import (
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

// Each client has a datagram waiting in an old socket and another in a new socket. Half of the clients have flows.
func TestChangedAddressForwardsWaitingDatagramsInOrder(t *testing.T) {
	b := newUDPTestServer(t, Options{})
	service, pool := b.service(upstream.Options{}, weirtest.EchoUDP(t).Addr)
	route, addr := &UDPRoute{Name: "r", Service: service}, netip.MustParseAddrPort(weirtest.FreeAddr(t))
	from := b.openOn(b.bind(netip.AddrPortFrom(netip.IPv4Unspecified(), addr.Port())), UDPOptions{}, route)
	clients := dialMany(t, addr, 16)
	expectEcho(t, clients[:8]...)

	from.Hold()
	for _, c := range clients {
		sendUDP(t, c, "old")
	}
	b.Hold()
	to := b.openOn(b.bind(addr), UDPOptions{}, route)
	b.EndHold()
	for _, c := range clients {
		sendUDP(t, c, "new")
	}
	flows := DetachFlows(from, func(PassedFlow) bool { return true })
	PassDatagrams(from, func(netip.AddrPort) *UDPEntrypoint { return to })
	if err := SteerFlows(to, flows); err != nil {
		t.Fatal(err)
	}
	to.Continue(flows, func(upstream.Key) (*upstream.Pool, *upstream.Backend) { return pool, pool.Backends()[0] })
	to.Resume()

	for _, c := range clients {
		expectUDP(t, c, "old")
		expectUDP(t, c, "new")
	}
	expectEcho(t, clients...)
	if got := int(to.Flows()); got != len(clients) {
		t.Errorf("%d flows, want %d", got, len(clients))
	}
}
