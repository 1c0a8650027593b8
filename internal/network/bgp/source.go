package bgp

import (
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
)

// maxSources limits the addresses from which one attempt connects.
const maxSources = 4

// sources chooses the local address for an IPv6 peer. The kernel prefers the newest address, such as one from SLAAC, but
// routers accept only the address in their configuration. It is safe for concurrent use.
type sources struct{ accepted atomic.Pointer[netip.Addr] }

// candidates returns the values to try for Peer.Local, the best first. There is at least one.
func (s *sources) candidates(p Peer) []netip.Addr {
	routed, err := sourceFor(p)
	if err != nil || p.Local.IsValid() || !routed.Is6() || !routed.IsGlobalUnicast() {
		return []netip.Addr{p.Local}
	}
	all := []netip.Addr{routed}
	assigned, _ := net.InterfaceAddrs() // the kernel's choice remains

	for _, a := range slices.Backward(assigned) { // the oldest first
		own, err := netip.ParsePrefix(a.String())
		if err == nil && own.Addr() != routed && own.Contains(routed) {
			all = append(all, own.Addr())
		}
	}
	if last := s.accepted.Load(); last != nil {
		i := max(0, slices.Index(all, *last))
		all[0], all[i] = all[i], all[0]
	}
	return all[:min(len(all), maxSources)]
}
