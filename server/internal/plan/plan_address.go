package plan

import (
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/vip"
)

// VirtualIPs returns the virtual IPs of a cluster, which may be nil.
func VirtualIPs(c *config.Cluster) (all []vip.Address) {
	if c == nil {
		return nil
	}
	for _, a := range c.Addresses {
		all = append(all, vip.Address{
			IP: a.IP(), Secondary: parseAddrs(a.With...), Subnets: subnetsOf(a),
			Interface: a.Interface, Prefer: slices.Clone(a.Prefer), Preempt: a.Preempt,
			PreemptDelay: time.Duration(a.PreemptDelay),
		})
	}
	return all
}

func subnetsOf(a config.ClusterAddress) (all []netip.Prefix) {
	for _, text := range append([]string{a.Address}, a.With...) {
		if p, err := netip.ParsePrefix(text); err == nil && !p.IsSingleIP() {
			all = append(all, p.Masked())
		}
	}
	return all
}

// virtualIPs is like VirtualIPs, but adds the settings that depend on the entrypoints.
func (c *compiler) virtualIPs() []vip.Address {
	all := VirtualIPs(c.cfg.Cluster)
	for i := range all {
		a := &all[i]
		for _, p := range c.plan.Entrypoints {
			if !p.ListensOn(a.IP) && !slices.ContainsFunc(a.Secondary, p.ListensOn) {
				continue
			}
			inKernel := p.Kernel != nil && (p.Kernel.KeepClient || p.Kernel.DSR)
			transparent := p.Options.KeepClientAddress || (p.UDP != nil && p.UDP.Options.KeepClientAddress)
			hasGateway := transparent && len(a.Secondary) > 0
			a.FlowsFailOver = a.FlowsFailOver || inKernel || hasGateway
			a.Translated = a.Translated || p.Kernel != nil
		}
	}
	return all
}

// AnnouncedAddrs returns the addresses in the bgp section, which may be nil.
func AnnouncedAddrs(c *config.BGP) []netip.Addr {
	if c == nil {
		return nil
	}
	return parseAddrs(c.Addresses...)
}

// KeepsBGPConnections reports whether the nodes forward packets to each other after routers change their paths.
func (p *Plan) KeepsBGPConnections() bool {
	return p.BGP != nil && p.Start.Cluster != nil && (p.BGP.KeepConnections == nil || *p.BGP.KeepConnections)
}

// parseAddrs parses addresses that package config has validated. It ignores prefix lengths.
func parseAddrs(texts ...string) (all []netip.Addr) {
	for _, text := range texts {
		text, _, _ = strings.Cut(text, "/")
		addr, _ := netip.ParseAddr(text)
		all = append(all, addr.Unmap())
	}
	return all
}

// ListensOn reports whether clients can reach the entrypoint at an address of this host.
func (p Entrypoint) ListensOn(addr netip.Addr) bool {
	return slices.ContainsFunc(p.Addrs, func(a netip.AddrPort) bool {
		ip := a.Addr().Unmap()
		return !ip.IsValid() || (ip.IsUnspecified() && ip.Is4() == addr.Is4()) || ip == addr
	})
}

// SharesAddress reports whether an entrypoint listens on a virtual IP or on an address that BGP announces. Connections
// that another node accepted may then arrive at this node.
func (p *Plan) SharesAddress(e Entrypoint) bool {
	return slices.ContainsFunc(AnnouncedAddrs(p.BGP), e.ListensOn) ||
		slices.ContainsFunc(p.VirtualIPs, func(a vip.Address) bool { return e.ListensOn(a.IP) })
}

// UncountedServices returns the TCP services with direct server return. Their backends may have connections although
// their counters are zero. UDP with direct server return has no sessions that stay with a drained server.
func (p *Plan) UncountedServices() map[ServiceKey]bool {
	all := make(map[ServiceKey]bool)
	for _, e := range p.Entrypoints {
		if e.Kernel != nil && e.Kernel.DSR && e.UDP == nil {
			all[e.Kernel.Service] = true
		}
	}
	return all
}

// Kernel holds the kernel forwarding settings of an entrypoint.
type Kernel struct {
	Router     string
	Service    ServiceKey
	Auto       bool // weir relays wherever the kernel would behave differently
	KeepClient bool // servers see the client's address
	DSR        bool // direct server return
	NoEvents   bool // conntrack events are off
}
