package nat

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// sourceRule is a policy routing rule that selects a table by source address, as on hosts with several uplinks.
type sourceRule struct {
	from  netip.Prefix
	table int
}

// Rerouted reports entrypoint addresses whose source routing rules would not apply to forwarded replies. The kernel routes a reply while it still has the server's address. An invalid or unspecified address means all local addresses.
func Rerouted(entrypoints []netip.Addr) (all []Lack) {
	local, err := localAddrs()
	if err != nil {
		return nil
	}
	for _, r := range sourceRules() {
		for addr := range local {
			if r.from.Contains(addr) && slices.ContainsFunc(entrypoints, func(e netip.Addr) bool {
				return !e.IsValid() || e == addr || e.IsUnspecified() && e.Is4() == addr.Is4()
			}) {
				all = append(all, Lack{
					fmt.Sprintf("replies to clients that connect to %v do not take the routing table %d, which a rule names for this address", addr, r.table),
					fmt.Sprintf("forwarding: relay at the entrypoint, or ip rule add from SERVER lookup %d", r.table),
				})
			}
		}
	}
	slices.SortFunc(all, func(a, b Lack) int { return slices.Compare([]byte(a.Text), []byte(b.Text)) })
	return all
}

// sourceRules returns the rules that match only on the source.
func sourceRules() (all []sourceRule) {
	h, err := netlink.NewHandle(unix.NETLINK_ROUTE)
	if err != nil {
		return nil
	}
	defer h.Close()
	rules, err := h.RuleList(netlink.FAMILY_ALL)
	if err != nil {
		return nil
	}
	for _, r := range rules {
		standard := r.Table == unix.RT_TABLE_UNSPEC || r.Table == unix.RT_TABLE_MAIN || r.Table == unix.RT_TABLE_LOCAL
		if standard || r.Src == nil || r.Mark != 0 || r.IifName != "" {
			continue
		}
		if from, err := netip.ParsePrefix(r.Src.String()); err == nil {
			all = append(all, sourceRule{from, r.Table})
		}
	}
	return all
}
