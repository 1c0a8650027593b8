package node

import (
	"cmp"
	"context"
	"net"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// A node may start before its interface has an address, or before DNS responds. It then chooses another address, such
// as that of the default route. The node therefore keeps looking for a better address until it shares a subnet with a
// node in cluster.join. It looks again if the host loses the address.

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

// replacement returns the successor of a lost address, or zero. An address that the host already had in another network
// is no successor, because the interface may be down only briefly.
func (h hostAddrs) replacement(lost netip.AddrPort, nodes []netip.AddrPort, before hostAddrs) netip.AddrPort {
	nodes = append(slices.Clip(nodes), lost)
	next := h.forNodes(nodes)
	if !next.IsValid() || (before.has(next.Addr()) && !h.sharesSubnet(next.Addr(), nodes)) {
		return netip.AddrPort{}
	}
	return netip.AddrPortFrom(next.Addr(), cmp.Or(next.Port(), lost.Port()))
}

// rebinder watches the address of one session.
type rebinder struct {
	node    *Node
	session *session
	addr    netip.AddrPort
	before  hostAddrs // when addr was chosen
	settled bool      // addr is right for as long as the host has it
}

// run returns when the session ends.
func (r *rebinder) run(ctx context.Context, names peers) {
	for missing := false; backoff.Sleep(ctx, rebindInterval) == nil; {
		wasMissing := missing
		h, err := new(binding).hostAddrs()
		missing = err == nil && !h.has(r.addr.Addr())
		lost := missing && wasMissing // applying network settings can remove an address for a moment
		if r.settled && !lost {
			continue
		}
		nodes := nodesOf(ctx, r.session.plan, names)
		if !r.node.loop.Do(ctx, func() { r.revise(nodes, lost) }) {
			return
		}
	}
}

// revise restarts the node if there is a better address. It runs on the control goroutine.
func (r *rebinder) revise(nodes []netip.AddrPort, lost bool) {
	n := r.node
	n.AvoidVirtualIPs(n.topology.Plan())
	h, err := n.hostAddrs()
	if phase := n.loop.Phase(); err != nil || n.session != r.session || phase.Role != control.Active || phase.Stopping() {
		return
	}
	switch {
	case lost && !h.has(r.addr.Addr()):
		announced := plan.AnnouncedAddrs(n.topology.Plan().BGP)
		h.own = slices.DeleteFunc(h.own, func(p netip.Prefix) bool { return slices.Contains(announced, p.Addr()) })
		members, _ := r.session.node.Members() // fails only if the node has stopped
		for _, m := range members {
			nodes = append(nodes, m.Addr)
		}
		r.moveTo(h.replacement(r.addr, nodes, r.before))
	case r.settled || h.sharesSubnet(r.addr.Addr(), nodes):
		r.settled = true
	default:
		r.moveTo(h.better(r.addr.Addr(), nodes, r.before))
	}
}

// moveTo restarts the node at another address, unless that is zero or unusable.
func (r *rebinder) moveTo(next netip.AddrPort) {
	n, settings := r.node, r.session.plan
	if !next.IsValid() || !canListen(withBindPort(next, settings)) {
		return
	}
	n.log.Info("cluster node moves to a better address", "from", n.chosen.Addr().String(), "to", next.Addr().String())
	n.suspended = settings
	// Virtual IPs stay, as in an upgrade. The other nodes accept the new address later if none of them confirms.
	_ = n.detach(false).Leave(cluster.DefaultLeave)
	n.topology.Health().EndDelegation()
	n.chosen = next
	n.Resume()
}

// canListen is false, for example, for an IPv6 address whose duplicate address detection is still running.
func canListen(addr netip.AddrPort) bool {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(addr))
	return err == nil && conn.Close() == nil
}
