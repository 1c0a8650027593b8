package migrate

import (
	"net/netip"
	"slices"
)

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

// allowListExcept returns the clients for which a condition does not hold. ok is false if it tests more than their
// addresses.
func (t *Translation) allowListExcept(refused Condition) (allowed []netip.Prefix, ok bool) {
	var networks []netip.Prefix
	for _, test := range refused.Tests() {
		if test.Subject != Client || !t.Spend(len(test.Networks)) {
			return nil, false
		}
		networks = append(networks, test.Networks...)
	}
	return AllowList(networks, func(containing []netip.Prefix) bool {
		passes := func(test Test) bool {
			isListed := func(n netip.Prefix) bool { return slices.Contains(test.Networks, n) }
			return slices.ContainsFunc(containing, isListed) != test.Not
		}
		return t.Spend(refused.size()) && refused.replace(Client, passes) == nil
	}), true
}

// NetworkList returns networks as text.
func NetworkList(networks []netip.Prefix) (list []string) {
	for _, network := range networks {
		list = append(list, network.String())
	}
	return list
}
