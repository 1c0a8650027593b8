package server

import (
	"net/netip"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l4/flow"
)

// entrypoint is an open entrypoint: live for TCP, udp for UDP.
type entrypoint struct {
	live   *l4.Entrypoint
	udp    *l4.UDPEntrypoint
	addrs  []netip.AddrPort // bound addresses
	routes []*l4.Route      // of the routing table in force
	route  *l4.UDPRoute     // of udp; nil = no router
}

// close stops accepting connections and flows.
func (e *entrypoint) close() {
	if e.udp != nil {
		e.udp.Close()
		return
	}
	e.live.Close()
}

// forceCloseEntrypoint closes the connections and flows of an entrypoint that was removed (Drain) or is shutting down (Shutdown).
func (t *topology) forceCloseEntrypoint(e *entrypoint, reason accesslog.Reason) {
	if e.udp != nil {
		e.udp.CloseNow(flowEndReasons[reason])
		return
	}
	t.engine.CloseEntrypoint(e.live, reason)
}

// flowEndReasons maps the reasons for closing connections to those for ending flows.
var flowEndReasons = map[accesslog.Reason]flow.EndReason{accesslog.Drain: flow.Removed, accesslog.Shutdown: flow.Stopped}

// openConnections returns the number of client connections and UDP flows.
func (t *topology) openConnections() int64 {
	n := t.engine.Active()
	for _, e := range t.entrypoints {
		if e.udp != nil {
			n += e.udp.Flows()
		}
	}
	for _, l := range t.draining {
		if l.entrypoint != nil && l.entrypoint.udp != nil {
			n += l.entrypoint.udp.Flows()
		}
	}
	return n
}
