package node

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// binding chooses the node's address if cluster.bind has none. The choice lasts through upgrades, so that they do not
// depend on DNS. It is revised if it was a guess, or if the host loses the address; see rebind.go.
type binding struct {
	virtual []netip.Addr
	chosen  netip.AddrPort
}

// Export implements control.Part.
func (b *binding) Export(p *control.Parcel) {
	if p.Stage == control.Offer && b.chosen.IsValid() {
		p.Put("clusterBind", b.chosen)
	}
}

// Import implements control.Part.
func (b *binding) Import(p *control.Parcel) { p.Get("clusterBind", &b.chosen) }

// AvoidVirtualIPs keeps the node from choosing one of a plan's virtual IPs as its own address. Call it before Join.
func (b *binding) AvoidVirtualIPs(p *plan.Plan) {
	b.virtual = nil
	for _, a := range p.VirtualIPs {
		b.virtual = slices.Concat(b.virtual, []netip.Addr{a.IP}, a.Secondary)
	}
}

// bind returns the address to listen on.
func (b *binding) bind(ctx context.Context, p *plan.Cluster, names peers) (netip.AddrPort, error) {
	if p.Bind.IsValid() {
		return p.Bind, nil
	}
	h, err := b.hostAddrs()
	if err != nil {
		return netip.AddrPort{}, err
	}
	if !h.has(b.chosen.Addr()) {
		b.chosen = h.choose(nodesOf(ctx, p, names), b.virtual)
	}
	if !b.chosen.IsValid() {
		return netip.AddrPort{}, errors.New("cluster: apart from virtual IPs, this host has no address that reaches " +
			"the nodes in cluster.join; a virtual IP must be an unused address, not the host's own; otherwise check " +
			"the nodes' names and the network, or set cluster.bind")
	}
	return withBindPort(b.chosen, p), nil
}

func withBindPort(chosen netip.AddrPort, p *plan.Cluster) netip.AddrPort {
	return netip.AddrPortFrom(chosen.Addr(), cmp.Or(p.Bind.Port(), chosen.Port(), cluster.DefaultPort))
}

// nodesOf returns the addresses of all nodes that the configuration names, which may include this node.
func nodesOf(ctx context.Context, p *plan.Cluster, names peers) []netip.AddrPort {
	nodes := names.resolveAll(ctx, p.Join)
	if p.Advertise.IsValid() {
		nodes = slices.Insert(nodes, 0, p.Advertise)
	}
	return nodes
}

func (b *binding) hostAddrs() (hostAddrs, error) {
	assigned, err := net.InterfaceAddrs()
	if err != nil {
		return hostAddrs{}, fmt.Errorf("cluster: cannot list this host's addresses: %w; set cluster.bind", err)
	}
	h := hostAddrs{sourceFor: func(destination netip.Addr) netip.Addr {
		source, _ := RouteSource(destination) // zero without a route
		return source
	}}
	for _, a := range assigned {
		prefix, err := netip.ParsePrefix(a.String())
		if err == nil && prefix.Addr().IsGlobalUnicast() && !slices.Contains(b.virtual, prefix.Addr()) {
			h.own = append(h.own, prefix)
		}
	}
	return h, nil
}

// hostAddrs are the addresses that a node can choose from.
type hostAddrs struct {
	own       []netip.Prefix
	sourceFor func(destination netip.Addr) netip.Addr
}

func (h hostAddrs) has(ip netip.Addr) bool {
	return slices.ContainsFunc(h.own, func(p netip.Prefix) bool { return p.Addr() == ip })
}

// beyondGateway are addresses reserved for documentation, which only the default routes match.
var beyondGateway = []netip.Addr{netip.MustParseAddr("203.0.113.1"), netip.MustParseAddr("2001:db8::1")}

// choose returns this host's entry in nodes. Otherwise, it returns port 0 at the address that faces the nodes, the
// virtual IPs or the default gateway. The result is zero if there is no such address.
func (h hostAddrs) choose(nodes []netip.AddrPort, virtual []netip.Addr) netip.AddrPort {
	if chosen := h.forNodes(nodes); chosen.IsValid() {
		return chosen
	}
	return h.facing(slices.Concat(virtual, beyondGateway))
}

// forNodes returns this host's entry in nodes, or else port 0 at the address that faces the nodes, or else zero.
func (h hostAddrs) forNodes(nodes []netip.AddrPort) netip.AddrPort {
	var others []netip.Addr
	for _, node := range nodes {
		if h.has(node.Addr()) {
			return node
		}
		others = append(others, node.Addr())
	}
	return h.facing(others)
}

// facing returns port 0 at the address that faces the first reachable destination, or zero.
func (h hostAddrs) facing(destinations []netip.Addr) netip.AddrPort {
	for _, destination := range destinations {
		if source := h.sourceFor(destination); h.has(source) {
			return netip.AddrPortFrom(source, 0)
		}
		for _, p := range h.own { // the route's source may be a virtual IP
			if p.Contains(destination) {
				return netip.AddrPortFrom(p.Addr(), 0)
			}
		}
	}
	return netip.AddrPort{}
}

// RouteSource returns the source address of the route to a destination. It sends nothing.
func RouteSource(destination netip.Addr) (netip.Addr, error) {
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(netip.AddrPortFrom(destination, cluster.DefaultPort)))
	if err != nil {
		return netip.Addr{}, err
	}
	defer conn.Close()
	return conn.LocalAddr().(*net.UDPAddr).AddrPort().Addr().Unmap(), nil
}
