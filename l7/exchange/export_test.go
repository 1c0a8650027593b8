package exchange

import (
	"sync/atomic"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
)

// PostponedConns counts the client connections whose input is postponed.
func PostponedConns(s *Server) int64 {
	var n atomic.Int64
	count := func(c *eventloop.Conn) {
		if c != nil && c.Postponed() {
			n.Add(1)
		}
	}
	s.walkConns(
		func(_ *worker, c *downstreamconn.Conn) { count(c.Stream) },
		func(_ *worker, c *downstreamconn.H2Conn) { count(c.Stream) })
	return n.Load()
}
