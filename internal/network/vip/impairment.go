package vip

import (
	"errors"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"
)

// A host that has lost its default route, or its own address in the subnet of a virtual IP, may still serve some
// clients. Its node gets a penalty, so the address moves with its sessions, and only if another node is intact.

// impairmentTime is how long such a loss counts as temporary. Routers send advertisements at least this often by default.
const impairmentTime = 10 * time.Minute

// hostSetup is what a host lacks for an address.
type hostSetup struct {
	unrouted   int  // the number of its IP versions without a default route
	unnumbered bool // only a former subnet selects the interface
}

// impairment follows the hostSetup of an address.
type impairment struct {
	hostSetup
	known     bool
	usual     int       // the value of unrouted before the loss
	routeLost time.Time // zero without a loss
}

// update records the current setup. A standby may lose a route on purpose, as through a notification command.
func (i *impairment) update(setup hostSetup, standby bool, now time.Time) {
	lost := i.known && setup.unrouted > i.usual && (!standby || !i.routeLost.IsZero())
	i.routeLost = trueSince(i.routeLost, lost && !heldFor(i.routeLost, impairmentTime, now), now)
	if i.routeLost.IsZero() {
		i.usual = setup.unrouted
	}
	i.hostSetup = setup
	i.known = true
}

func (i *impairment) penalty() uint16 {
	if i.unnumbered || !i.routeLost.IsZero() {
		return 1
	}
	return 0
}

func (n *interfaces) setup(a Address) (s hostSetup) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, b := range a.group() {
		s.unnumbered = s.unnumbered || (n.currentLink(b) == nil && n.linkOf(b) != nil)
	}
	for _, distant := range n.unrouted {
		if hasVersionOf(a.ips(), distant) {
			s.unrouted++
		}
	}
	return s
}

// distantAddrs are reserved (RFC 7600 and RFC 9637), so only a default route leads to them.
var distantAddrs = []netip.Addr{netip.MustParseAddr("192.0.0.8"), netip.MustParseAddr("3fff::1")}

// Unrouted returns an address of each IP version that is in use, but has no default route. It sends nothing.
func Unrouted(inUse []netip.Addr) (unrouted []netip.Addr) {
	for _, distant := range distantAddrs {
		if !hasVersionOf(inUse, distant) {
			continue
		}
		conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(distant, 1)))
		if err == nil {
			conn.Close()
		} else if errors.Is(err, syscall.ENETUNREACH) {
			unrouted = append(unrouted, distant)
		}
	}
	return unrouted
}

func hasVersionOf(all []netip.Addr, other netip.Addr) bool {
	return slices.ContainsFunc(all, func(ip netip.Addr) bool { return ip.Is4() == other.Is4() })
}
