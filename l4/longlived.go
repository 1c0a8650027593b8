package l4

import (
	"slices"
	"time"

	"github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4/flow"
	"github.com/weirlb/weir/upstream"
)

// Lasting selects the long-lived connections for EndLasting, by backend or by entrypoint.
type Lasting struct {
	Backends   map[*upstream.Backend]bool // nil selects all TCP connections and no flows
	Entrypoint *Entrypoint
	Reason     accesslog.Reason // Drain or Shutdown
	From       time.Time        // when to end the first connection
	Until      time.Time        // when to end the last connection

	Rebalance *upstream.Rebalance          // end only connections of Backends that have to move; nil = all
	Spared    func(*upstream.Backend) bool // exempts a backend's remaining connections; may be nil; called on loops
}

// lastingConn is a connection or a flow that EndLasting is to end. The objects may have been reused since.
type lastingConn struct {
	conn   *downstreamConn
	start  time.Time // of conn
	placed upstream.Placed
	moved  int64 // bytes that conn had relayed at the last check

	forwarder *flowForwarder
	flow      *flow.Flow
	id        uint64 // of flow
}

// EndLasting gradually ends relayed connections, and the UDP flows of the selected backends. It spares busy connections
// for the first half of the period. A UDP client starts a new flow with its next datagram. EndLasting returns once it
// has listed the connections, and stop keeps the remaining ones open. Neither may be called on a loop.
func (s *Server) EndLasting(which Lasting) (stop func()) {
	found := make([][]lastingConn, len(s.workers))
	s.walk(func(w *worker) visitor {
		mine := &found[w.loop.ID()]
		return visitor{
			conn: func(c *downstreamConn) {
				if c.upstreamState == nil || (which.Backends != nil && !which.Backends[c.Backend]) || (which.Entrypoint != nil && c.settings.entrypoint != which.Entrypoint) {
					return
				}
				l := lastingConn{conn: c, start: c.start, placed: upstream.Placed{Backend: c.Backend}, moved: c.moved()}
				if which.Rebalance != nil {
					l.placed.Key = c.key(c.Pool.Options())
				}
				*mine = append(*mine, l)
			},
			flow: func(f *flowForwarder, fl *flow.Flow) {
				if r, id := f.table.Live(fl); which.Backends[r.Backend] {
					*mine = append(*mine, lastingConn{forwarder: f, flow: fl, id: id, placed: upstream.Placed{Backend: r.Backend}})
				}
			},
		}
	})
	for _, mine := range found {
		slices.Reverse(mine) // oldest first, because young connections are more likely to end on their own
	}
	if which.Rebalance != nil {
		found = attempt.Surplus(which.Rebalance, found, func(l *lastingConn) upstream.Placed { return l.placed })
	}
	return eventloop.StartSpreads(s.EventLoops(), found, which.From, which.Until, func(l *lastingConn, late bool) bool {
		switch {
		case which.Spared != nil && which.Spared(l.placed.Backend):
			return true
		case l.flow != nil:
			l.endFlow()
			return true
		case l.gone(), which.Backends != nil && l.conn.Backend != l.placed.Backend:
			return true
		case which.Rebalance != nil:
			return l.move(which.Rebalance, which.Reason, late)
		}
		return l.endConn(which.Reason, late)
	})
}

// agePoll is how long a connection near its maximum age must be silent to count as idle.
const agePoll = time.Second

// reachAge ends a connection near its maximum age as soon as it is idle, or else at the limit.
func (c *downstreamConn) reachAge() {
	moved, left := c.moved(), c.settings.MaxAge-time.Since(c.start)
	quiet := moved == c.watched && c.mover().Settled()
	c.watched = moved
	if !quiet && left > 0 {
		c.setDeadline(min(agePoll, left))
		return
	}
	c.stopReason = accesslog.Drain
	c.mover().Stop(eventloop.ErrStopped, !quiet)
}

// moved returns the bytes relayed so far, both ways.
func (c *downstreamConn) moved() int64 {
	in, out := c.mover().Moved()
	return in + out
}

// gone reports whether the connection has already ended.
func (l *lastingConn) gone() bool { return !l.conn.start.Equal(l.start) || l.conn.upstreamState == nil }

// move ends the connection if its client should reconnect to a new backend. It reports whether it did.
func (l *lastingConn) move(r *upstream.Rebalance, reason accesslog.Reason, late bool) (done bool) {
	if !r.Move(l.placed) {
		return false
	}
	if done = l.endConn(reason, late); !done {
		r.Undo()
	}
	return done
}

// endConn ends the connection, and reports whether it did.
func (l *lastingConn) endConn(reason accesslog.Reason, late bool) (done bool) {
	c := l.conn
	if c.phase != relaying {
		return false // still connecting, perhaps to another backend soon
	}
	if reason == accesslog.Shutdown && !late && c.isProtected() {
		return false
	}
	moved := c.moved()
	quiet := moved == l.moved && c.mover().Settled()
	l.moved = moved
	if !quiet && !late {
		return false
	}
	c.stopReason = reason
	c.mover().Stop(eventloop.ErrStopped, !quiet) // a client must not take an incomplete response for a complete one
	return true
}

func (l *lastingConn) endFlow() {
	f, now := l.forwarder, time.Now()
	if r, id := f.table.Live(l.flow); id == l.id && r.Backend == l.placed.Backend {
		f.execute(f.table.End(l.flow, flow.Lost, now, f.actions), nil, now)
	}
}
