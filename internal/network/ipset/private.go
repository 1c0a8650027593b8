package ipset

import (
	"net/netip"
	"slices"
)

// Private lists the networks that the Internet does not route. It must not be modified.
var Private = []netip.Prefix{
	netip.MustParsePrefix("10.0.0.0/8"),
	netip.MustParsePrefix("192.168.0.0/16"),
	netip.MustParsePrefix("172.16.0.0/12"),
	netip.MustParsePrefix("127.0.0.0/8"),
	netip.MustParsePrefix("100.64.0.0/10"), // carrier-grade NAT and overlay networks (RFC 6598)
	netip.MustParsePrefix("169.254.0.0/16"),
	netip.MustParsePrefix("fc00::/7"),
	netip.MustParsePrefix("fe80::/10"),
	netip.MustParsePrefix("::1/128"),
}

// IsPrivate reports whether an address is in one of the Private networks. It may be IPv4-mapped, or have a zone.
func IsPrivate(addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return slices.ContainsFunc(Private, func(p netip.Prefix) bool { return p.Contains(addr) })
}
