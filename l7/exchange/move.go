package exchange

import (
	"net/netip"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/upstream"
)

// Successor takes over connections of a closed entrypoint.
type Successor struct {
	Entrypoint *Entrypoint
	// Pools has the pools that each router of Entrypoint leads to, by Router.Access.
	Pools map[uint64][]*upstream.Pool
	// Find returns the pool and backend in which a response or WebSocket continues, or nil if it keeps its backend.
	Find func(old *upstream.Backend, pools []*upstream.Pool) (*upstream.Pool, *upstream.Backend)
}

// MoveConns gives the TCP connections of an entrypoint to its successors, and returns the connections that have moved.
// A connection stays if the successor has no equivalent router for one of its open requests. successor returns nil if
// there is none for a local address. It is called on one loop at a time.
func MoveConns(from *Entrypoint, successor func(local netip.AddrPort) *Successor) map[*eventloop.Conn]bool {
	moved := make(map[*eventloop.Conn]bool)
	from.server.each(func(w *worker) {
		for _, client := range w.clients.Clients(from.conns) {
			if to := successor(client.Socket.Local()); to != nil && to.admits(client) {
				to.take(client)
				moved[client.Socket] = true
			}
		}
	})
	return moved
}

func (s *Successor) admits(client downstreamconn.Client) bool {
	for _, c := range client.Conns {
		if x, ok := c.Request().(*clientSide); ok && x.router != nil {
			if _, found := s.Pools[x.router.Access]; !found {
				return false
			}
		}
	}
	return true
}

func (s *Successor) take(client downstreamconn.Client) {
	client.MoveTo(s.Entrypoint.conns)
	for _, c := range client.Conns {
		x, ok := c.Request().(*clientSide)
		if !ok {
			continue
		}
		x.entrypoint = s.Entrypoint
		if x.phase < wrapped || x.attempt.Backend == nil {
			continue // a retry would need the former service
		}
		pool, b := s.Find(x.attempt.Backend, s.Pools[x.router.Access])
		if b == nil {
			continue
		}
		if former := x.worker.ByBackend[x.attempt.Backend]; former != nil {
			former.Shared = true
		}
		x.attempt.Transfer(pool, b)
	}
}
