package discovery

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// reachable removes addresses of a family that this machine has no route for, such as IPv6 addresses without IPv6
// connectivity. If there is no route to any address, it returns all.
func reachable(addrs []netip.Addr, hasRoute func(netip.Addr) bool) []netip.Addr {
	if !slices.ContainsFunc(addrs, netip.Addr.Is4) || !slices.ContainsFunc(addrs, netip.Addr.Is6) {
		return addrs
	}
	with := slices.DeleteFunc(slices.Clone(addrs), func(a netip.Addr) bool { return !hasRoute(a) })
	if len(with) == 0 {
		return addrs
	}
	return with
}

// keepReachable applies reachable to each target. It also removes the targets of a family without any route, if the
// other family has one. A target whose own route is missing stays, because that is usually temporary.
func keepReachable(targets map[string][]netip.Addr, hasRoute func(netip.Addr) bool) {
	routed := make(map[int]bool) // by address length
	for _, addrs := range targets {
		for _, a := range addrs {
			if !routed[a.BitLen()] && hasRoute(a) {
				routed[a.BitLen()] = true
			}
		}
	}
	if len(routed) == 0 {
		return
	}
	for target, addrs := range targets {
		addrs = slices.DeleteFunc(addrs, func(a netip.Addr) bool { return !routed[a.BitLen()] })
		targets[target] = reachable(addrs, hasRoute)
	}
}

// hasRoute reports whether the kernel has a route to addr. It connects a UDP socket, which sends nothing.
func hasRoute(addr netip.Addr) bool {
	const discard = 9 // any port will do
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(addr, discard)))
	if err == nil {
		conn.Close()
		return true
	}
	return !errors.Is(err, syscall.ENETUNREACH) && !errors.Is(err, syscall.EHOSTUNREACH) &&
		!errors.Is(err, syscall.EADDRNOTAVAIL) && !errors.Is(err, syscall.EAFNOSUPPORT)
}

// routeGrace is how long an address stays in use without its route. Removing it would end its sessions.
const routeGrace = time.Minute

// knownRoutes has the addresses that had a route in the last lookup of a name, each with the time since which that route
// is missing, or zero.
type knownRoutes map[netip.Addr]time.Time

// next returns the replacement of hasRoute for one lookup, which overlooks brief losses.
func (k *knownRoutes) next(hasRoute func(netip.Addr) bool, now time.Time) func(netip.Addr) bool {
	before, after := *k, make(knownRoutes)
	*k = after
	return func(addr netip.Addr) bool {
		lost, known := before[addr]
		switch {
		case hasRoute(addr):
			after[addr] = time.Time{}
		case known && lost.IsZero():
			after[addr] = now
		case known && now.Sub(lost) < routeGrace:
			after[addr] = lost
		default:
			return false
		}
		return true
	}
}
