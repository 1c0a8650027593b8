package l4

import (
	"errors"
	"net/netip"
	"syscall"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// SetSweeper sets the sweeper that repeats resets which a server may have missed.
func (s *Server) SetSweeper(sweeper *sweep.Sweeper) {
	s.eachWorker(func(w *worker) { w.sweeper = sweeper })
}

// Resetting implements eventloop.ResetObserver.
func (c *downstreamConn) Resetting(end eventloop.End) {
	c.worker.newClients.reportIfOverdue()
	if c.mayMissReset(end) {
		c.reportServer(c.client.Local().Addr(), c.server.Local(), c.server.Remote())
	}
}

func (h offloadHandler) Reset(end eventloop.End, entrypoint netip.Addr, source, server netip.AddrPort) {
	if h.conn.mayMissReset(end) {
		h.conn.reportServer(entrypoint, source, server)
	}
}

// Abandoned lets the owner of the virtual IP probe the peer, which resets it only if no node has the connection.
func (h offloadHandler) Abandoned(local, peer netip.AddrPort) {
	if s := h.conn.worker.sweeper; s != nil {
		s.Lost(sweep.ClientEnd(local, peer))
	}
}

// mayMissReset reports whether a connection ends because of a fault that may also have made its server unreachable.
// ECONNABORTED means that this host has lost the virtual IP.
func (c *downstreamConn) mayMissReset(end eventloop.End) bool {
	return errors.Is(end.Err, syscall.ECONNABORTED) || errors.Is(end.Err, syscall.ETIMEDOUT) ||
		c.stopReason == accesslog.BackendDown || (c.Backend != nil && c.Backend.Health() == upstream.Down)
}

func (c *downstreamConn) reportServer(entrypoint netip.Addr, source, server netip.AddrPort) {
	if c.worker.sweeper == nil {
		return
	}
	e := sweep.End{Local: source, Peer: server, Server: true}
	if c.settings.KeepClientAddress && source.Addr() == c.source().Addr().Unmap() {
		e.Via = entrypoint.Unmap()
	}
	c.worker.sweeper.Lost(e)
}
