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
	// ipvsInterface is where kube-proxy in IPVS mode puts the addresses of Services.
	ipvsInterface = "kube-ipvs0"
)

var errIPVS = errors.New("kube-proxy runs in IPVS mode, which puts the address on every node; switch kube-proxy to " +
	"nftables or iptables, or the Service to proxy mode")

// findConflicts returns an entry for each address, which is an error if another program has given the address to this
// host. Filtering the host's own address would lock its users out.
func findConflicts(all []Address) (map[netip.Addr]error, error) {
	faults := make(map[netip.Addr]error, len(all))
	for _, a := range all {
		faults[a.IP] = nil
	}
	assigned, err := netlink.AddrList(nil, netlink.FAMILY_ALL)
	if err != nil && !errors.Is(err, netlink.ErrDumpInterrupted) {
		return faults, fmt.Errorf("list addresses: %w", err)
	}
	ipvs, _ := netlink.LinkByName(ipvsInterface) // usually missing
	for _, a := range assigned {
		ip, _ := netip.AddrFromSlice(a.IP)
		ip = ip.Unmap()
		switch _, wanted := faults[ip]; {
		case !wanted || (a.Flags&syscall.IFA_F_PERMANENT == 0 && a.ValidLft <= maxLeaseSeconds):
		case ipvs != nil && ipvs.Attrs().Index == a.LinkIndex:
			faults[ip] = errIPVS
		default:
			faults[ip] = errors.New("another program has put the address on this host; remove it there, or from the pool")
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
		if a.Routed {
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
