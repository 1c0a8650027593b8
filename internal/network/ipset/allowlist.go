package ipset

import (
	"net/netip"
	"slices"
)

// Complement returns the networks of all IPv4 and IPv6 addresses outside the given networks. Each given network adds at
// most as many networks as its prefix has bits.
func Complement(networks []netip.Prefix) []netip.Prefix {
	return AllowList(networks, func(containing []netip.Prefix) bool { return len(containing) == 0 })
}

// AllowList returns the networks of the clients that a policy admits. The policy distinguishes clients only by the given
// networks: admits receives those that contain the client.
func AllowList(networks []netip.Prefix, admits func(containing []netip.Prefix) bool) []netip.Prefix {
	networks = slices.Compact(slices.SortedFunc(slices.Values(networks), netip.Prefix.Compare))
	return slices.Concat(
		admittedIn(netip.PrefixFrom(netip.IPv4Unspecified(), 0), networks, admits),
		admittedIn(netip.PrefixFrom(netip.IPv6Unspecified(), 0), networks, admits),
	)
}

// admittedIn halves a block until the policy treats all its addresses alike.
func admittedIn(block netip.Prefix, networks []netip.Prefix, admits func([]netip.Prefix) bool) []netip.Prefix {
	networks = slices.DeleteFunc(slices.Clone(networks), func(n netip.Prefix) bool { return !n.Overlaps(block) })
	if !slices.ContainsFunc(networks, func(n netip.Prefix) bool { return n.Bits() > block.Bits() }) {
		if admits(networks) {
			return []netip.Prefix{block}
		}
		return nil
	}
	bytes := block.Addr().AsSlice()
	bytes[block.Bits()/8] |= 0x80 >> (block.Bits() % 8)
	middle, _ := netip.AddrFromSlice(bytes)
	lower := netip.PrefixFrom(block.Addr(), block.Bits()+1)
	upper := netip.PrefixFrom(middle, block.Bits()+1)
	admitted := append(admittedIn(lower, networks, admits), admittedIn(upper, networks, admits)...)
	if slices.Equal(admitted, []netip.Prefix{lower, upper}) {
		return []netip.Prefix{block}
	}
	return admitted
}
