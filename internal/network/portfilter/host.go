package portfilter

import (
	"errors"
	"fmt"
	"hash/crc32"
	"net"
	"net/netip"
	"syscall"

	"github.com/vishvananda/netlink"
)

const (
	loopbackIndex = 1
	// routeProtocol marks the local routes. Their metric identifies the Filter.
	routeProtocol = 119
	// maxLeaseSeconds exceeds the lifetime of a virtual IP. Other addresses are permanent or last for hours.
	maxLeaseSeconds = 30
)

// inspectHost returns an entry for each address, which is an error if another program has given an assigned address to
// this host. Filtering the host's own address would lock its users out. It also clears Unassigned while weir's lease of
// the address remains from before a change.
func inspectHost(all []Address) (map[netip.Addr]error, error) {
	faults, byIP := make(map[netip.Addr]error, len(all)), make(map[netip.Addr]*Address, len(all))
	for i, a := range all {
		faults[a.IP] = nil
		byIP[a.IP] = &all[i]
	}
	present, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return faults, fmt.Errorf("list addresses: %w", err)
	}
	for _, found := range present {
		ip, _ := netip.AddrFromSlice(found.IP)
		switch a := byIP[ip.Unmap()]; {
		case a == nil:
		case found.Flags&syscall.IFA_F_PERMANENT == 0 && found.ValidLft <= maxLeaseSeconds:
			a.Unassigned = false
		case !a.Unassigned:
			faults[a.IP] = errors.New("another program has put the address on this host; remove it there, or from the pool")
		}
	}
	return faults, nil
}

// replaceRoutes makes the routed addresses local, and no others.
func replaceRoutes(name string, all []Address) error {
	route := netlink.Route{
		LinkIndex: loopbackIndex, Table: syscall.RT_TABLE_LOCAL, Type: syscall.RTN_LOCAL, Scope: netlink.SCOPE_HOST,
		Protocol: routeProtocol, Priority: 1 + int(crc32.ChecksumIEEE([]byte(name))>>8),
	}
	missing := make(map[netip.Addr]bool)
	for _, a := range all {
		if a.Routed && !a.Unassigned {
			missing[a.IP] = true
		}
	}
	present, err := netlink.RouteListFiltered(netlink.FAMILY_ALL, &route, netlink.RT_FILTER_TABLE|netlink.RT_FILTER_PROTOCOL)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return fmt.Errorf("list local routes: %w", err)
	}
	for _, r := range present {
		if r.Priority != route.Priority || r.Dst == nil {
			continue
		}
		if ip, _ := netip.AddrFromSlice(r.Dst.IP); missing[ip.Unmap()] {
			delete(missing, ip.Unmap())
		} else if err := netlink.RouteDel(&r); err != nil && !errors.Is(err, syscall.ESRCH) {
			return fmt.Errorf("delete the local route to %s: %w", r.Dst, err)
		}
	}
	for ip := range missing {
		route.Dst = &net.IPNet{IP: ip.AsSlice(), Mask: net.CIDRMask(ip.BitLen(), ip.BitLen())}
		if err := netlink.RouteReplace(&route); err != nil {
			return fmt.Errorf("add a local route to %s: %w", ip, err)
		}
	}
	return nil
}
