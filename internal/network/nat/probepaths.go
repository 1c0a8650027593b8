package nat

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink"
	"golang.org/x/sys/unix"
)

// blockage is what a firewall drops. The zero value means nothing.
type blockage struct {
	server   netip.AddrPort // one that is affected
	newFlows bool           // the first packet of a new flow; otherwise only that of a flow which continues from another node
}

// probeResult is the result of probing a service.
type probeResult struct {
	blockage
	tested bool       // the host has routes for some probes
	client netip.Addr // the firewall has accepted it; invalid = none
}

// probeService probes the paths from some clients to some servers of a service. A server is blocked only if the firewall drops the probes of all clients,
// because rules for single clients are intentional.
func (p *prober) probeService(s Service, clients []netip.Addr, servers []netip.AddrPort, timeout time.Duration) (e probeResult, err error) {
	var opening, continuing [][]probe
	for _, server := range servers {
		var open, byClient, byServer []probe
		for _, client := range clients {
			first, ok := p.firstPacket(s, client, server)
			if !ok {
				continue
			}
			open = append(open, first)
			if first.flags = tcpACK; first.protocol == unix.IPPROTO_TCP {
				byClient = append(byClient, first)
			}
			if back, ok := p.route(server.Addr(), nil); ok && p.forwards(back.LinkIndex, server.Addr(), client) {
				byServer = append(byServer, probe{link: back.LinkIndex, protocol: first.protocol, flags: tcpACK, from: first.server, to: first.from})
			}
		}
		opening, continuing = append(opening, open), append(continuing, byClient, byServer)
	}
	isEmpty := func(group []probe) bool { return len(group) == 0 }
	opening, continuing = slices.DeleteFunc(opening, isEmpty), slices.DeleteFunc(continuing, isEmpty)
	if e.tested = len(opening) > 0; !e.tested {
		return e, nil
	}
	outcomes, err := p.sendGroups(opening, timeout)
	for i, o := range outcomes {
		if o.dropped() {
			e.blockage = blockage{opening[i][0].server, true}
		} else if o.passed != nil {
			e.client = o.passed.from.Addr()
		}
	}
	if err != nil || e.newFlows || !s.canFailOver() || len(continuing) == 0 {
		return e, err
	}
	outcomes, err = p.sendGroups(continuing, timeout)
	if i := slices.IndexFunc(outcomes, outcome.dropped); i >= 0 {
		e.server = cmp.Or(continuing[i][0].server, continuing[i][0].from)
	}
	return e, err
}

// firstPacket returns the probe for a new flow, or false if routing would not forward it, whatever the firewall does.
func (p *prober) firstPacket(s Service, client netip.Addr, server netip.AddrPort) (probe, bool) {
	at, listens := s.addressFor(familyOf(client))
	back, routed := p.route(client, nil)
	if !listens || !routed || !p.forwards(back.LinkIndex, client, server.Addr()) {
		return probe{}, false
	}
	if !at.Addr().IsValid() || at.Addr().IsUnspecified() {
		own, ok := netip.AddrFromSlice(back.Src)
		if !ok {
			return probe{}, false
		}
		at = netip.AddrPortFrom(own.Unmap(), at.Port())
	}
	return probe{
		link: back.LinkIndex, protocol: protocolOf(s.Network), flags: tcpSYN,
		from: netip.AddrPortFrom(client, probePort), to: at, server: s.destination(Target{Addr: server}, at),
	}, true
}

// addressFor returns the first address of the service that clients of a family can use.
func (s Service) addressFor(f family) (netip.AddrPort, bool) {
	for _, a := range s.Addrs {
		if !a.Addr().IsValid() || f.has(a.Addr()) {
			return a, true
		}
	}
	return netip.AddrPort{}, false
}

// route returns the route to another host.
func (p *prober) route(to netip.Addr, o *netlink.RouteGetOptions) (netlink.Route, bool) {
	routes, err := p.routes.RouteGetWithOptions(to.AsSlice(), o)
	if err != nil || len(routes) == 0 {
		return netlink.Route{}, false
	}
	return routes[0], routes[0].Type == unix.RTN_UNICAST
}

// forwards reports whether routing, with its reverse path filter, forwards a packet that arrives on an interface.
func (p *prober) forwards(link int, from, to netip.Addr) bool {
	_, ok := p.route(to, &netlink.RouteGetOptions{IifIndex: link, SrcAddr: from.AsSlice()})
	return ok
}

// subnet is a subnet of this host.
type subnet struct {
	prefix netip.Prefix // with the host's address
	link   int
}

// subnets returns the subnets of this host that have room for other hosts.
func (p *prober) subnets() (all []subnet) {
	addrs, _ := p.routes.AddrList(nil, netlink.FAMILY_ALL) // a list that is incomplete is better than none
	for _, a := range addrs {
		ip, ok := netip.AddrFromSlice(a.IP)
		ip = ip.Unmap()
		if bits, size := a.Mask.Size(); ok && ip.IsGlobalUnicast() && size-bits >= 2 && a.LinkIndex != loopbackIndex {
			all = append(all, subnet{netip.PrefixFrom(ip, bits), a.LinkIndex})
		}
	}
	return all
}

// maxLikelyClients limits the probes on a host with many networks.
const maxLikelyClients = 4

// likelyClients returns addresses that clients of a service may have: in the network of its address, or else in the direction of the default
// route, or else in the networks without its servers, or else in any.
func (p *prober) likelyClients(s Service, f family, subnets []subnet, servers []netip.AddrPort) []netip.Addr {
	neighbors := func(of func(subnet) bool) (all []netip.Addr) {
		for _, n := range subnets {
			if !f.has(n.prefix.Addr()) || !of(n) || len(all) == maxLikelyClients {
				continue
			}
			b := n.prefix.Masked().Addr().AsSlice()
			b[len(b)-1] |= byte(1<<min(8, len(b)*8-n.prefix.Bits()) - 2)
			addr, _ := netip.AddrFromSlice(b)
			if addr == n.prefix.Addr() {
				addr = addr.Prev()
			}
			all = append(all, addr)
		}
		return all
	}
	at, _ := s.addressFor(f)
	if all := neighbors(func(n subnet) bool { return n.prefix.Contains(at.Addr()) }); len(all) > 0 {
		return all
	}
	if r, ok := p.route(f.remoteAddr(), nil); ok {
		return append(neighbors(func(n subnet) bool { return n.link == r.LinkIndex }), f.remoteAddr())
	}
	if all := neighbors(func(n subnet) bool { return !n.prefix.Contains(servers[0].Addr()) }); len(all) > 0 {
		return all
	}
	return neighbors(func(subnet) bool { return true })
}

// probedServers returns the servers of a family to which the kernel could forward a service: its targets, or else those that may become targets.
func (s Service) probedServers(f family) (all []netip.AddrPort) {
	if _, listens := s.addressFor(f); s.Direct || !listens {
		return nil
	}
	for _, t := range s.Targets {
		all = append(all, t.Addr)
	}
	if len(all) == 0 {
		all = slices.Clone(s.Kept)
	}
	all = slices.DeleteFunc(all, func(a netip.AddrPort) bool { return !f.has(a.Addr()) })
	if len(Missing(all)) > 0 {
		return nil
	}
	return all
}
