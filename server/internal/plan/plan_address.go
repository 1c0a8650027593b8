package plan

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/network/vip"
)

// VirtualIPs plans the virtual addresses of the cluster.
func VirtualIPs(c *config.Cluster) (all []vip.Address) {
	if c == nil {
		return nil
	}
	for _, a := range c.Addresses {
		plan := vip.Address{Interface: a.Interface, Prefer: slices.Clone(a.Prefer), Preempt: a.Preempt}
		ip, _ := netip.ParseAddr(a.Address) // config has parsed it
		plan.IP = ip.Unmap()
		for _, with := range a.With {
			ip, _ := netip.ParseAddr(with)
			plan.Secondary = append(plan.Secondary, ip.Unmap())
		}
		all = append(all, plan)
	}
	return all
}

// addresses plans them with what depends on the entrypoints.
func (c *compiler) addresses() []vip.Address {
	all := VirtualIPs(c.cfg.Cluster)
	for i := range all {
		for _, p := range c.plan.Entrypoints {
			all[i].FlowsFailOver = all[i].FlowsFailOver || p.Kernel != nil && p.ListensAt(all[i].IP)
		}
	}
	return all
}

// ListensAt reports whether clients can reach the entrypoint at an address of this host.
func (p Entrypoint) ListensAt(addr netip.Addr) bool {
	return slices.ContainsFunc(p.Addrs, func(a netip.AddrPort) bool {
		ip := a.Addr().Unmap()
		return !ip.IsValid() || ip.IsUnspecified() && ip.Is4() == addr.Is4() || ip == addr
	})
}

func witnessesOf(c *config.Cluster) (all []netip.Addr) {
	if c == nil {
		return nil
	}
	for _, w := range c.Witness {
		ip, _ := netip.ParseAddr(w)
		all = append(all, ip.Unmap())
	}
	return all
}

// isVirtual reports whether an address is among the virtual ones of the cluster.
func isVirtual(c *config.Cluster, ip netip.Addr) bool {
	return slices.ContainsFunc(VirtualIPs(c), func(a vip.Address) bool { return a.Has(ip.Unmap()) })
}

// AnnouncedAddrs returns the addresses of the section bgp, which may be nil.
func AnnouncedAddrs(c *config.BGP) (all []netip.Addr) {
	if c == nil {
		return nil
	}
	for _, a := range c.Addresses {
		addr, _ := netip.ParseAddr(a) // config has parsed it
		all = append(all, addr.Unmap())
	}
	return all
}

// SharesAddress reports whether an entrypoint listens on a virtual IP or on an address that BGP announces. Connections that
// another node accepted may then arrive at this node.
func (p *Plan) SharesAddress(e Entrypoint) bool {
	return slices.ContainsFunc(AnnouncedAddrs(p.BGP), e.ListensAt) ||
		slices.ContainsFunc(p.Addresses, func(a vip.Address) bool { return e.ListensAt(a.IP) })
}

// Kernel lets the kernel forward what arrives at an entrypoint.
type Kernel struct {
	Router     string
	Service    ServiceKey
	KeepClient bool
	Direct     bool // servers answer clients themselves
	NoEvents   bool // the kernel does not report connections
	Former     bool // the process relays new connections, and open ones go on
}

// KeepKernelFlows lets open connections go on in the kernel at entrypoints where new ones are relayed from now on.
func (p *Plan) KeepKernelFlows(before *Plan) {
	for name, e := range p.Entrypoints {
		if was := before.Entrypoints[name].Kernel; e.Kernel == nil && was != nil && !was.Direct {
			former := *was
			former.Former = true
			e.Kernel = &former
			p.Entrypoints[name] = e
		}
	}
}
