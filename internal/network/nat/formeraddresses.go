package nat

import (
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

type addrSet map[netip.AddrPort]bool

func addrSetOf(s Service) addrSet {
	set := make(addrSet, len(s.Addrs))
	for _, a := range s.Addrs {
		set[a] = true
	}
	return set
}

// has reports whether a local address is in the set, directly or through a wildcard.
func (a addrSet) has(local netip.AddrPort) bool {
	all := netip.IPv6Unspecified()
	if local.Addr().Is4() {
		all = netip.IPv4Unspecified()
	}
	return a[local] || a[netip.AddrPortFrom(all, local.Port())] || a[netip.AddrPortFrom(netip.Addr{}, local.Port())]
}

// endFlowsToOldAddrs deletes UDP flows to addresses that their services no longer have, which active clients would keep alive forever. The first load checks all services, because the addresses of a previous process are unknown.
func (f *Forwarder) endFlowsToOldAddrs(services []Service) error {
	changed := make(map[string]addrSet)
	for _, s := range services {
		if s.Network != "udp" || s.Direct || len(s.Addrs) == 0 {
			continue
		}
		addrs := addrSetOf(s)
		if f.loaded == nil || slices.ContainsFunc(f.loaded, func(b Service) bool {
			return b.Name == s.Name && slices.ContainsFunc(b.Addrs, func(a netip.AddrPort) bool { return !addrs[a] })
		}) {
			changed[encode(s.Name)] = addrs
		}
	}
	if len(changed) == 0 {
		return nil
	}
	var stale []tuple
	err := eachFlow(func(fl *flow) {
		addrs, ok := changed[f.marks.servers[fl.mark&numberMask].service]
		if ok && fl.protocol == unix.IPPROTO_UDP && !addrs.has(fl.local) {
			f.flows.expectDeletion(fl.mark&numberMask, time.Now())
			stale = append(stale, fl.tuple())
		}
	})
	if err != nil {
		return err
	}
	return deleteFlows(stale)
}
