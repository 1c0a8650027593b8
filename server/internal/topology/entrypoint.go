package topology

import (
	"net/netip"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
)

// Entrypoint is an open entrypoint: live for TCP, udp for UDP.
type Entrypoint struct {
	live   *l4.Entrypoint
	udp    *l4.UDPEntrypoint
	addrs  []netip.AddrPort // bound addresses
	routes []*l4.Route      // of the routing table in force
	route  *l4.UDPRoute     // of udp; nil = no router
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

// ForceCloseEntrypoint closes the connections and flows of an entrypoint that was removed (Drain) or is shutting down (Shutdown).
func (t *Topology) ForceCloseEntrypoint(e *Entrypoint, reason accesslog.Reason) {
	if e.udp != nil {
		e.udp.CloseNow(flowEndReasons[reason])
		return
	}
	t.engine.CloseEntrypoint(e.live, reason)
}

// flowEndReasons maps the reasons for closing connections to those for ending flows.
var flowEndReasons = map[accesslog.Reason]flow.EndReason{accesslog.Drain: flow.Removed, accesslog.Shutdown: flow.Stopped}

// OpenConnections returns the number of client connections and UDP flows.
func (t *Topology) OpenConnections() int64 {
	n := t.engine.Active()
	for _, e := range t.entrypoints {
		if e.udp != nil {
			n += e.udp.Flows()
		}
	}
	for _, l := range t.drains.draining {
		if l.entrypoint != nil && l.entrypoint.udp != nil {
			n += l.entrypoint.udp.Flows()
		}
	}
	return n
}

// TCP returns the TCP entrypoint, or nil if this is a UDP entrypoint.
func (e *Entrypoint) TCP() *l4.Entrypoint { return e.live }

// UDP returns the UDP entrypoint, or nil if this is a TCP entrypoint.
func (e *Entrypoint) UDP() *l4.UDPEntrypoint { return e.udp }

// Addrs returns the bound addresses. The caller must not modify the slice.
func (e *Entrypoint) Addrs() []netip.AddrPort { return e.addrs }

// Closed reports whether the entrypoint has stopped accepting for good.
func (e *Entrypoint) Closed() bool { return e.closed }

// ShareSockets returns the listening sockets for the new process.
func (e *Entrypoint) ShareSockets() []l4.PassedSocket {
	if e.udp != nil {
		return e.udp.Share()
	}
	return e.live.Share()
}

// HoldDatagrams stops receiving and returns the flows for the new process, none for TCP.
func (e *Entrypoint) HoldDatagrams() []l4.PassedFlow {
	if e.udp == nil {
		return nil
	}
	return e.udp.Hold()
}

// ResumeDatagrams undoes holdDatagrams.
func (e *Entrypoint) ResumeDatagrams() {
	if e.udp != nil {
		e.udp.Resume()
	}
}

// StopAccepting stops accepting, because another process serves the entrypoint.
func (e *Entrypoint) StopAccepting() {
	if e.udp != nil {
		e.udp.Lend()
		return
	}
	e.live.Hold()
}

// Resume serves again after holdDatagrams and replaced.
func (e *Entrypoint) Resume() {
	if e.udp != nil {
		e.udp.Resume()
		return
	}
	e.live.Resume()
}

// Release leaves sockets and flows to the new process.
func (e *Entrypoint) Release() {
	if e.udp != nil {
		e.udp.Release()
		return
	}
	e.live.Release()
}
