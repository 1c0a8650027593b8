package vip

import (
	"errors"
	"net"
	"net/netip"
	"syscall"
)

// ipVersions is a set of IP versions.
type ipVersions byte

const (
	version4 ipVersions = 1 << iota
	version6
)

func versionsOf(ips ...netip.Addr) (set ipVersions) {
	for _, ip := range ips {
		if ip.Is4() {
			set |= version4
		} else {
			set |= version6
		}
	}
	return set
}

// lacksRoute reports whether a peer lacks a default route that this node has, for an IP version of an address. Linux
// deletes routes when their link is set down.
func lacksRoute(e *Elector, p *peer, a *address) bool {
	r := e.reportOf(p)
	return r != nil && r.Unrouted&^e.unrouted&versionsOf(a.ips()...) != 0
}

func (n *interfaces) unrouted() ipVersions {
	n.mu.Lock()
	defer n.mu.Unlock()
	return n.noRoutes
}

// distantAddrs are reserved (RFC 7600 and RFC 9637), so only a default route leads to them.
var distantAddrs = []netip.Addr{netip.MustParseAddr("192.0.0.8"), netip.MustParseAddr("3fff::1")}

// Unrouted returns an address of each IP version that is in use, but has no default route. It sends nothing.
func Unrouted(inUse []netip.Addr) (unrouted []netip.Addr) {
	for _, distant := range distantAddrs {
		if versionsOf(inUse...)&versionsOf(distant) == 0 {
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
