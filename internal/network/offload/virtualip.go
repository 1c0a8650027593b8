package offload

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

// VirtualIP is a group of addresses that move between nodes together. A flow is movable if both of its peers send to
// the same group, because their packets then reach the next owner.
type VirtualIP struct {
	Addrs   []netip.Addr
	Subnets []netip.Prefix        // to which only the owner may have a route
	Lease   atomic.Pointer[Lease] // nil unless this node is the owner
	Term    atomic.Uint64         // of the election in which this node was last the owner
}

// Lease describes this node's ownership of a VirtualIP.
type Lease struct {
	Until   time.Time // afterward, another node may have taken over
	Leaving bool
	// Draining reports whether a former owner still has a connection. It must not block.
	Draining func(remote, local netip.AddrPort) bool
}

func (v *VirtualIP) owned() bool {
	l := v.Lease.Load()
	return l != nil && time.Now().Before(l.Until)
}

// SetVirtualIPs sets the group of each address. The map must not change afterward.
func (e *Engine) SetVirtualIPs(all map[netip.Addr]*VirtualIP) {
	e.virtual.Store(&all)
	e.links.version.Add(1)
}

// VirtualIP returns the group of an address, or nil. It is safe on any goroutine.
func (e *Engine) VirtualIP(ip netip.Addr) *VirtualIP {
	if all := e.virtual.Load(); all != nil {
		return (*all)[ip]
	}
	return nil
}

// Node is the host of a running node.
type Node struct {
	Addrs    []netip.Addr
	Complete bool // Addrs includes the virtual IPs that the host has

	Servers []netip.AddrPort // on the host, and reached without NAT
}

// SetNodes sets the nodes by each of their addresses. The map must not change afterward.
func (e *Engine) SetNodes(all map[netip.Addr]Node) { e.nodes.Store(&all) }

// nodeAt returns the other node that has an address, if there is one.
func (e *Engine) nodeAt(ip netip.Addr) (n Node, found bool) {
	if all := e.nodes.Load(); all != nil {
		n, found = (*all)[ip]
	}
	return n, found
}

// mayHave reports whether a node may have an address of a group, as a former owner does while it drains. The responses
// of its servers to a new connection from that address would stay on its host.
func (n Node) mayHave(v *VirtualIP) bool {
	inGroup := func(ip netip.Addr) bool { return slices.Contains(v.Addrs, ip) }
	return !n.Complete || slices.ContainsFunc(n.Addrs, inGroup)
}

// SetTwins sets the address of the other IP version for each server that accepts both. The map must not change
// afterward.
func (e *Engine) SetTwins(all map[netip.AddrPort]netip.AddrPort) { e.twins.Store(&all) }

// SameVersion returns the address of a server in the IP version of the address that a client has called, if possible.
func (w *Worker) SameVersion(called netip.Addr, server netip.AddrPort) netip.AddrPort {
	all := w.engine.twins.Load()
	if all == nil || called.Is4() == server.Addr().Is4() {
		return server
	}
	if twin, ok := (*all)[server]; ok {
		return twin
	}
	return server
}

// SetRejections sets the servers that accept only this node's own address, with the causes. Their new connections are
// not movable. The map must not change afterward.
func (e *Engine) SetRejections(all map[netip.AddrPort]string) { e.rejections.Store(&all) }

// Rejections returns the map of SetRejections. It is safe on any goroutine.
func (e *Engine) Rejections() map[netip.AddrPort]string {
	if all := e.rejections.Load(); all != nil {
		return *all
	}
	return nil
}

// movesWith returns the group of a movable flow, and otherwise nil.
func (e *Engine) movesWith(f *translator.Flow) *VirtualIP {
	if v := e.VirtualIP(f.Peers[server].Key.Local().Addr()); v == e.VirtualIP(f.Peers[client].Key.Local().Addr()) {
		return v
	}
	return nil
}

// mayHaveMoved reports whether another node may be serving the connection.
func (c *Conn) mayHaveMoved() bool {
	v := c.worker.engine.movesWith(c.flow)
	return v != nil && !v.owned()
}

// MovableSource returns the source address that makes a connection movable, or the zero value if there is none. The
// address must be on the interface that leads to the server, because responses to another one may have no route.
// configured is the service's source address, or the zero value. x is nil for a probe, which ignores rejections.
func (w *Worker) MovableSource(called, configured netip.Addr, to netip.AddrPort, x *Exposure) netip.Addr {
	source, o := w.movableSource(called, configured, to)
	if x != nil && source.IsValid() && w.engine.Rejections()[to] != "" {
		source, o = netip.Addr{}, sourceRejected
	}
	w.engine.noteObstacle(o)
	if x != nil {
		x.obstacle, x.reason = o, earlyData // until an attempt to offload has another result
		x.virtual = source.IsValid()
	}
	return source
}

func (w *Worker) movableSource(called, configured netip.Addr, to netip.AddrPort) (none netip.Addr, _ obstacle) {
	v := w.engine.VirtualIP(called)
	switch {
	case !w.engine.usable(), called.Is4() != to.Addr().Is4(), !mayBeRemote(to.Addr()):
		return none, noObstacle // Start counts a fallback
	case v == nil:
		return none, notVirtual
	case configured.IsValid():
		return none, ownSource
	}
	if l := v.Lease.Load(); l == nil || l.Leaving {
		return none, addressMoving
	}
	key := translator.KeyOf(to, netip.AddrPortFrom(called, 0))
	out, why := w.linkTo(&key)
	if why != offloaded {
		return none, noObstacle
	}
	index := out.index
	node, onNode := w.engine.nodeAt(to.Addr())
	switch {
	case index == translator.Loopback:
		w.engine.noteObstacle(peerOnHost)
		index = w.kernel.interfaceOf(to.Addr(), 0) // the next owner reaches the server there
		onNode = true
	case onNode && node.mayHave(v):
		return none, serverOnNode
	case onNode && !slices.Contains(node.Servers, to):
		return none, serverBehindNAT
	}
	source := w.sourceOn(index, called, v)
	switch {
	case source.IsValid() && onNode && !w.kernel.hasAddr(index, v.Addrs[0]):
		return none, serverOnSecondArm // a draining node forwards its host's packets only on the first interface
	case source.IsValid():
		return source, noObstacle
	case w.kernel.interfaceOf(called, 0) == 0 || !v.owned():
		return none, addressMoving // the lease has ended, as after a pause
	}
	return none, otherInterface
}

// sourceOn returns an address of a group that an interface has, preferably the called one, or the zero value.
func (w *Worker) sourceOn(ifindex uint32, called netip.Addr, v *VirtualIP) netip.Addr {
	if w.kernel.hasAddr(ifindex, called) {
		return called
	}
	for _, ip := range v.Addrs {
		if ip != called && ip.Is4() == called.Is4() && w.kernel.hasAddr(ifindex, ip) {
			return ip
		}
	}
	return netip.Addr{}
}

// hasAddr reports whether an interface has an address. After a drain, lo has it too for a while.
func (k *kernelSockets) hasAddr(ifindex uint32, ip netip.Addr) bool {
	return ifindex != 0 && k.interfaceOf(ip, ifindex) == ifindex
}

// inUse reports whether a connection that may have no socket on this host has a key.
func (e *Engine) inUse(k *translator.Key) bool {
	if f := e.translator.Find(k); f != nil && f.State.Load() == translator.Active {
		return true
	}
	v := e.VirtualIP(k.Local().Addr())
	if v == nil {
		return false
	}
	l := v.Lease.Load()
	return l != nil && l.Draining(k.Remote(), k.Local())
}
