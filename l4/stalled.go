package l4

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// Stalled returns, by loop, the connections that occupy memory and have made no progress for at least d. Connections
// that a Handler owns are left to it.
func (s *Server) Stalled(d time.Duration) [][]eventloop.Stall {
	found := make([][]eventloop.Stall, len(s.workers))
	s.walk(func(w *worker) visitor {
		mine := &found[w.loop.ID()]
		return visitor{conn: func(c *downstreamConn) {
			if stall, ok := c.stall(); ok && stall.For >= d {
				*mine = append(*mine, stall)
			}
		}}
	})
	return found
}

func (c *downstreamConn) stall() (stall eventloop.Stall, ok bool) {
	if c.phase == handedOver {
		return stall, false
	}
	bytes, least := c.client.Backlog(), eventloop.MinStalled
	if c.upstreamState != nil {
		bytes += c.server.Backlog()
	}
	if c.phase >= queueing && c.phase < relaying {
		least = eventloop.MinWaiting
	}
	if bytes < least {
		return stall, false
	}
	quiet := c.client.Quiet()
	if c.phase == relaying && c.server.RoundTrip() > 0 { // not a Unix socket
		quiet = min(quiet, c.server.Quiet()) // the server may still be reading what the client sent earlier
	}
	return c.client.Stall(bytes, quiet, func() {
		if c.phase != handedOver {
			c.setCause(accesslog.Limit, errStalled)
			c.stop(accesslog.Limit)
		}
	}), true
}
