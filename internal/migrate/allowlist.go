package migrate

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/network/ipset"
)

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
	return ipset.AllowList(networks, func(containing []netip.Prefix) bool {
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
