package l4

import (
	"net/netip"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/offload"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// SetOffload sets the engine for entrypoints with the option Offload. Without an engine, they relay.
func (s *Server) SetOffload(e *offload.Engine) {
	s.eachWorker(func(w *worker) { w.offload = e.Worker(w.loop) })
}

// mover moves the bytes of a connection in the phase relaying: the relay, or the kernel.
type mover interface {
	Moved() (in, out int64)
	Settled() bool
	Stop(cause error, reset bool)
}

func (c *downstreamConn) mover() mover {
	if isOffloaded(c) {
		return c.details.offloaded
	}
	return &c.relay
}

func isOffloaded(c *downstreamConn) bool  { return c.details != nil && c.details.offloaded != nil }
func wantsOffload(c *downstreamConn) bool { return c.settings.Offload && c.worker.offload != nil }

func dialServer(c *downstreamConn, from netip.Addr, to netip.AddrPort) error {
	if wantsOffload(c) {
		return c.worker.offload.Dial(&c.client, &c.server, from, to, c)
	}
	return c.server.DialFrom(c.worker.loop, from, to, c)
}

// startOffload tries to leave a connection to the kernel. It returns false if the caller must start the relay.
func startOffload(c *downstreamConn) bool {
	h := offloadHandler{c}
	conn, sent := c.worker.offload.Start(&offload.Request{
		Client: &c.client, Server: &c.server, Peer: c.peer(), Idle: c.settings.IdleTimeout,
		Opaque: c.firstBytesChecked && c.client.Descriptor() >= 0 && c.server.Descriptor() >= 0,
		Label: offload.Label{
			Start: c.start, Entrypoint: offload.NameOf(c.settings.entrypoint.name), Router: offload.NameOf(c.route.Name),
			Service: offload.NameOf(c.route.Service.name), Pool: offload.NameOf(c.Backend.Key().Service),
			Client: c.source(), Destination: c.destinationAddr(), Backend: c.Backend.Addr(),
			ServerName: c.serverName(), ALPN: c.alpn(), TLS: c.tls == accesslog.Passthrough,
			Postgres: c.route.Service.postgres.Load(),
		},
	}, h)
	c.ownDetails().offloaded = conn
	if conn == nil && sent > 0 {
		h.Canceled(sent)
	}
	return conn != nil || sent > 0
}

// offloadHandler implements offload.Handler.
type offloadHandler struct{ conn *downstreamConn }

func (h offloadHandler) Ended(end eventloop.End) { h.conn.Relayed(nil, end) }

func (h offloadHandler) Canceled(sent int64) {
	c := h.conn
	c.details.offloaded = nil
	c.relay.StartAfter(sent, &c.client, &c.server, c.settings.IdleTimeout, c)
}

func (h offloadHandler) Released() {
	c := h.conn
	c.worker.loop.Disarm(&c.client.Timer)
	c.countBytes()
	c.entrypointCounters().adopted.Add(-1)
	countInServices(c, func(s *counters) { s.adopted.Add(-1) })
	c.release()
}
