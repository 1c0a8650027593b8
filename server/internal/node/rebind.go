package node

import (
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
)

// A node may start before its interface has an address, or before DNS responds. It then chooses another address, such
// as that of the default route. The node therefore keeps looking for a better address until it shares a subnet with a
// node in cluster.join.

// rebindInterval is the time between two searches for a better address.
const rebindInterval = 3 * time.Second

// sharesSubnet reports whether one of this host's addresses is in the subnet of a node, or is that of a node.
func (h hostAddrs) sharesSubnet(ip netip.Addr, nodes []netip.AddrPort) bool {
	return slices.ContainsFunc(h.own, func(p netip.Prefix) bool {
		return p.Addr() == ip && slices.ContainsFunc(nodes, func(n netip.AddrPort) bool { return p.Contains(n.Addr()) })
	})
}

// better returns the address that should replace a guess, or zero. before has the addresses at the time of the guess.
// A changed route alone is no reason, because it may be a brief fault.
func (h hostAddrs) better(guess netip.Addr, nodes []netip.AddrPort, before hostAddrs) netip.AddrPort {
	next := h.forNodes(nodes)
	newSubnet := !slices.ContainsFunc(before.own, func(p netip.Prefix) bool { return p.Contains(next.Addr()) })
	if next.Addr() != guess && (newSubnet || h.sharesSubnet(next.Addr(), nodes)) {
		return next
	}
	return netip.AddrPort{}
}

// reviseAddress searches for a better address until the session ends, or its address is known to be right.
func (n *Node) reviseAddress(ctx context.Context, s *session, names peers, before hostAddrs) {
	for done := false; !done && backoff.Sleep(ctx, rebindInterval) == nil; {
		nodes := nodesOf(ctx, s.plan, names)
		if !n.loop.Do(ctx, func() { done = n.session != s || n.revise(nodes, before) }) {
			return
		}
	}
}

// revise restarts the node if there is a better address. It reports whether the search is over.
func (n *Node) revise(nodes []netip.AddrPort, before hostAddrs) bool {
	n.AvoidVirtualIPs(n.topology.Plan())
	h, err := n.hostAddrs()
	if phase := n.loop.Phase(); err != nil || phase.Role != control.Active || phase.Stopping() {
		return false
	}
	if h.sharesSubnet(n.chosen.Addr(), nodes) {
		return true
	}
	next, settings := h.better(n.chosen.Addr(), nodes, before), n.session.plan
	if !next.IsValid() || !canListen(withBindPort(next, settings)) {
		return false
	}
	n.log.Info("cluster node moves to a better address", "from", n.chosen.Addr().String(), "to", next.Addr().String())
	n.suspended = settings
	// Virtual IPs stay, as in an upgrade. The other nodes accept the new address later if none of them confirms.
	_ = n.detach(false).Leave(cluster.DefaultLeave)
	n.topology.Health().EndDelegation()
	n.chosen = next
	n.Resume()
	return true
}

// canListen is false, for example, for an IPv6 address whose duplicate address detection is still running.
func canListen(addr netip.AddrPort) bool {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	return err == nil && conn.Close() == nil
}
