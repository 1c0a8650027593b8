package topology

import (
	"net/netip"

	"github.com/weirlb/weir/l4"
)

// Entrypoint is an open TCP or UDP entrypoint.
type Entrypoint struct {
	live   *l4.Entrypoint
	udp    *l4.UDPEntrypoint
	addrs  []netip.AddrPort // bound addresses
	table  *l4.Table
	routes []*l4.Route    // TCP routes of the active routing table
	https  l4.HostHandler // the TLS side of HTTP in the active routing table; may be nil
	route  *l4.UDPRoute   // UDP route; nil if there is no router
	closed bool
}

// Close stops accepting connections and flows.
func (e *Entrypoint) Close() {
	e.closed = true
	if e.udp != nil {
		e.udp.Close()
		return
	}
	e.live.Close()
}

// OpenConnections returns the number of client connections and UDP flows.
func (t *Topology) OpenConnections() int64 {
	n := t.engine.Active()
	for _, e := range t.entrypoints {
		if e.udp != nil {
			n += e.udp.Flows()
		}
	}
	for _, item := range t.drains.draining {
		if item.entrypoint != nil && item.entrypoint.udp != nil {
			n += item.entrypoint.udp.Flows()
		}
	}
	return n
}

// Name returns the entrypoint's name. A reload renames an entrypoint before it replaces it for a changed address.
func (e *Entrypoint) Name() string {
	if e.udp != nil {
		return e.udp.Name()
	}
	return e.live.Name()
}

// TCP returns the TCP entrypoint, or nil if this is a UDP entrypoint.
func (e *Entrypoint) TCP() *l4.Entrypoint { return e.live }

// UDP returns the UDP entrypoint, or nil if this is a TCP entrypoint.
func (e *Entrypoint) UDP() *l4.UDPEntrypoint { return e.udp }

// Addrs returns the bound addresses. The caller must not modify the slice.
func (e *Entrypoint) Addrs() []netip.AddrPort { return e.addrs }

// Lookup returns the TCP or UDP router that a client would get, or reports whether the HTTP routers would serve it.
func (e *Entrypoint) Lookup(c l4.Client) (router string, http bool) {
	if e.udp != nil {
		return e.route.Lookup(c), false
	}
	return e.table.Lookup(c)
}

// Closed reports whether Close has been called.
func (e *Entrypoint) Closed() bool { return e.closed }

// ShareSockets returns the listening sockets for the successor.
func (e *Entrypoint) ShareSockets() []l4.PassedSocket {
	if e.udp != nil {
		return e.udp.Share()
	}
	return e.live.Share()
}

// Hold stops accepting and receiving, and returns the UDP flows for the successor. A TCP entrypoint has none.
func (e *Entrypoint) Hold() []l4.PassedFlow {
	if e.udp == nil {
		e.live.Hold()
		return nil
	}
	return e.udp.Hold()
}

// StopAccepting stops accepting, because another process serves the entrypoint.
func (e *Entrypoint) StopAccepting() {
	if e.udp != nil {
		e.udp.Lend()
		return
	}
	e.live.Hold()
}

// Resume accepts again after Hold or StopAccepting, or for the first time after Topology.EndStandby.
func (e *Entrypoint) Resume() {
	if e.udp != nil {
		e.udp.Resume()
		return
	}
	e.live.Resume()
}

// Release leaves the sockets and flows to the successor.
func (e *Entrypoint) Release() {
	if e.udp != nil {
		e.udp.Release()
		return
	}
	e.live.Release()
}
