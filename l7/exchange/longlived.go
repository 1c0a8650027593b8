package exchange

import (
	"slices"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// Lasting selects what EndLasting ends: by backend or by entrypoint.
type Lasting struct {
	Backends   map[*upstream.Backend]bool // nil = all
	Entrypoint *Entrypoint
	Reason     accesslog.Reason // Drain or Shutdown
	From       time.Time        // of the first end
	Until      time.Time        // of the last one

	Rebalance *upstream.Rebalance          // end only what has to move from Backends to others; nil = all
	Spared    func(*upstream.Backend) bool // of Backends: nothing more is to end; nil = none. Called on loops
}

func (l *Lasting) matches(x *Exchange) bool {
	return (l.Backends == nil || l.Backends[x.attempt.Backend]) &&
		(l.Entrypoint == nil || x.entrypoint == l.Entrypoint) && x.isLasting()
}

// lastingExchange is an exchange that EndLasting is to end. The object may have been reused since.
type lastingExchange struct {
	x      *Exchange
	gen    uint32
	placed upstream.Placed
}

// EndLasting ends WebSockets, event streams, gRPC streams and other upgraded connections, evenly until a time. Other
// requests may finish. Streams are left alone for the first half of the time, because many end by themselves. What the
// client is told depends on the protocol: see Exchange.endLasting. It returns when all that are open are known; stop
// leaves the remaining ones alone. Neither may be called on a loop.
func (s *Server) EndLasting(which Lasting) (stop func()) {
	found := make([][]lastingExchange, len(s.workers))
	s.walk(func(w *worker, x *Exchange) {
		if !which.matches(x) {
			return
		}
		l := lastingExchange{x, x.gen, upstream.Placed{Backend: x.attempt.Backend}}
		if which.Rebalance != nil {
			l.placed.Key = x.request.hashKey(x.attempt.Pool.Options())
		}
		found[w.Loop.ID()] = append(found[w.Loop.ID()], l)
	})
	for _, mine := range found {
		slices.Reverse(mine) // the oldest first: of the others, more end by themselves
	}
	r := which.Rebalance
	if r != nil {
		found = tries.Surplus(r, found, func(l *lastingExchange) upstream.Placed { return l.placed })
	}
	end := func(l *lastingExchange, late bool) (done bool) {
		switch {
		case l.x.gen != l.gen, l.x.phase == over, which.Spared != nil && which.Spared(l.placed.Backend):
			return true
		case r == nil:
			return l.x.endLasting(which.Reason, late)
		case !r.Move(l.placed):
			return false
		}
		if done = l.x.endLasting(which.Reason, late); !done {
			r.Undo()
		}
		return done
	}
	return eventloop.StartSpreads(s.options.Loops, found, which.From, which.Until, end)
}

// EndRequests moves or ends the requests of a backend, and closes its idle connections. Unlike CloseBackend it is for
// one that may get requests again. It must not be called on a loop.
func (s *Server) EndRequests(b *upstream.Backend, reason accesslog.Reason) {
	s.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) {
			if x.attempt.Backend == b {
				x.attempt.backendRemoved(reason)
			}
		})
		w.stopMirrors(func(m *mirrorCall) bool { return m.backend == b })
		w.CloseIdle(func(l *upstreamconn.Conn) bool { return l.Pool.Backend == b })
	})
}

// CloseIdle closes the idle connections to backends. It must not be called on a loop.
func (s *Server) CloseIdle(backends map[*upstream.Backend]bool) {
	s.each(func(w *worker) {
		w.CloseIdle(func(l *upstreamconn.Conn) bool { return backends[l.Pool.Backend] })
		for b := range backends {
			w.PingH2(b)
		}
	})
}

// isLasting reports whether the exchange can go on for as long as client and server like.
func (x *Exchange) isLasting() bool {
	sending := x.phase == answering || (x.phase == wrapped && x.response.status != 0)
	return x.phase == switched || (sending && (x.rpc.active || x.response.eventStream))
}

// endLasting ends the exchange, and reports whether it did, or had no need to. A WebSocket gets the status 1001 between
// two frames of the server, a gRPC call the status UNAVAILABLE.
func (x *Exchange) endLasting(reason accesslog.Reason, late bool) (done bool) {
	c := x.client
	if c == nil || x.phase == over {
		return true
	}
	defer c.Recover()
	switch t := x.tunnel; {
	case x.phase == switched && t.webSocket && t.between():
		x.log.by, x.log.reason = accesslog.Weir, reason
		t.Leave(goingAway, downstreamconn.LingerTime)
	case !late:
		return false
	case x.phase == switched:
		x.log.by, x.log.reason = accesslog.Weir, reason
		t.Stop(eventloop.ErrStopped, true)
	case x.response.eventStream && !x.response.unchunked && !x.rpc.active:
		// The missing last chunk says that the response is not complete. A reset would also take events that the client
		// has not read yet.
		x.log.by, x.log.reason = accesslog.Weir, reason
		x.detach()
		c.CloseAfter = true
		x.finish()
	default:
		x.abort(accesslog.Weir, reason)
	}
	return true
}

// isEventStream reports whether a response is a stream of server-sent events.
func isEventStream(res *head.Head) bool { return namesEventStream(res.Value(head.ContentType)) }

func namesEventStream(kind []byte) bool {
	const name = "text/event-stream"
	return len(kind) >= len(name) && head.EqualFold(kind[:len(name)], name)
}

// isWebSocket reports whether the server has switched to WebSocket.
func isWebSocket(res *head.Head) bool { return head.EqualFold(res.Upgrade(), "websocket") }
