package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

const overloadHint = "raise engine.maxMemoryBytes, GOMEMLIMIT or the container's memory limit"

var (
	errOverloaded = &accesslog.Cause{Text: "weir is short of memory", Hint: overloadHint}
	errStalled    = &accesslog.Cause{Text: "the request was stalled while weir was short of memory", Hint: overloadHint}
)

// exchangeCost estimates the memory of an exchange without its head and body.
const exchangeCost = 2 << 10

// charge charges the memory budget for a request whose head is complete.
func (r *request) charge() {
	r.charged = exchangeCost + r.head.Size()
	r.worker.Loop.Memory().Charge(r.charged)
}

// MemoryBudget returns the budget of the exchange's event loop, for weir's own middlewares.
func MemoryBudget(x *Exchange) *memory.Budget { return x.worker.Loop.Memory().Budget }

// ChargeExchange counts n bytes against weir's memory limit until the exchange ends. Call it on the event loop.
func ChargeExchange(x *Exchange, n int) {
	x.request.extra += n
	x.worker.Loop.Memory().Charge(n)
}

// refusedForOverload responds with 503 if the memory budget admits no new work, and reports whether it has.
func refusedForOverload(x *Exchange) bool {
	budget := x.worker.Loop.Memory()
	if budget.Level() < memory.Refuse {
		return false
	}
	budget.Count(memory.Refused)
	x.log.setCause(accesslog.Limit, errOverloaded)
	x.fail(503, accesslog.Weir, accesslog.Limit)
	return true
}

// BuffersBody implements downstreamconn.Request.
func (c *clientSide) BuffersBody() bool { return c.request.buffering }

// SpillBodies starts to move incomplete buffered request bodies to disk if memory is short. It must not be called on a
// loop.
func (s *Server) SpillBodies() {
	buffered := false
	s.each(func(w *worker) { buffered = buffered || w.bufferedBytes >= minSpilled })
	if buffered {
		s.walk(func(_ *worker, x *Exchange) {
			if x.request.buffering {
				x.spill()
			}
		})
	}
}

// CloseIdleFor closes the connections from clients and to servers that have had no request for at least d. It must not
// be called on a loop.
func (s *Server) CloseIdleFor(d time.Duration) {
	closed := func(w *worker, ok bool) bool {
		if ok {
			w.Loop.Memory().Count(memory.ClosedIdle)
		}
		return ok
	}
	s.walkConns(
		func(w *worker, c *downstreamconn.Conn) { closed(w, c.CloseIfIdle(d)) },
		func(w *worker, c *downstreamconn.H2Conn) { closed(w, c.CloseIfIdle(d)) })
	s.each(func(w *worker) {
		w.CloseIdle(func(c *upstreamconn.Conn) bool { return closed(w, c.Stream.Quiet() >= d) })
	})
}

// Stalled returns, by loop, the connections and streams that occupy memory and have made no progress for at least d.
// The progress of a stream is measured between calls. It must not be called on a loop.
func (s *Server) Stalled(d time.Duration) [][]eventloop.Stall {
	found, now := make([][]eventloop.Stall, len(s.workers)), time.Now()
	add := func(w *worker, stall eventloop.Stall) {
		if stall.Bytes > 0 && stall.For >= d {
			found[w.Loop.ID()] = append(found[w.Loop.ID()], stall)
		}
	}
	s.walkConns(func(w *worker, c *downstreamconn.Conn) {
		if x, ok := c.Request().(*clientSide); ok {
			add(w, stallOf((*Exchange)(x), now))
		} else {
			add(w, c.Stall(errStalled))
		}
	}, func(w *worker, c *downstreamconn.H2Conn) { add(w, c.Stall()) })
	s.each(func(w *worker) { w.streams = streamProgress{previous: w.streams.current} })
	return found
}

// walkConns visits all client connections and streams. Loops serve traffic meanwhile.
func (s *Server) walkConns(conn func(*worker, *downstreamconn.Conn), h2 func(*worker, *downstreamconn.H2Conn)) {
	s.walking.Lock()
	defer s.walking.Unlock()
	begun := make([]bool, len(s.workers))
	pending := make([][]*downstreamconn.H2Conn, len(s.workers))
	eventloop.Turns(s.options.Loops, func(l *eventloop.Loop) bool {
		w, h2Conns := s.workers[l.ID()], &pending[l.ID()]
		if !begun[l.ID()] {
			begun[l.ID()] = true
			w.clients.StartVisit()
			w.clients.EachH2(func(c *downstreamconn.H2Conn) { *h2Conns = append(*h2Conns, c) })
		}
		for n := 0; n < walkStep && len(*h2Conns) > 0; n++ {
			h2(w, (*h2Conns)[0])
			*h2Conns = (*h2Conns)[1:]
		}
		return w.clients.Visit(walkStep, func(c *downstreamconn.Conn) { conn(w, c) }) || len(*h2Conns) > 0
	})
}

// stallOf returns the stall of an exchange, or the zero value if ending the exchange would free too little.
func stallOf(x *Exchange, now time.Time) (stall eventloop.Stall) {
	c := x.client
	if c.Stream == nil || x.phase == over || x.request.waitsForDisk() {
		return stall
	}
	if x.phase == wrapped && x.response.status == 0 && x.response.body.Done() && !x.waitsForClient() {
		return stall // a handler is working on the whole response, and waits for no peer
	}
	bytes := c.Stream.Backlog() + c.Backlog() + x.request.charged
	bytes += len(x.request.replay.sent) + len(x.response.buffered.bytes)
	for call := x.chain.calls; call != nil; call = call.outer {
		if call.state < callFinished && x.phase != switched {
			bytes += int(call.charged.Load())
		}
	}
	var server *eventloop.Conn
	if x.attempt.conn != nil {
		server = &x.attempt.conn.Stream
		bytes += server.Backlog() + x.attempt.conn.Backlog()
	}
	least := eventloop.MinWaiting
	if c.State() == downstreamconn.Reading || !c.Stream.HasRoom() || x.waitsForClient() {
		least = eventloop.MinStalled
	}
	// An encoder counts only if the client does not read, because an idle event stream also has one. All of its output
	// may be in the kernel: a response that has yielded does not continue until the socket has plenty of room.
	if bytes < least && (x.request.extra < least || c.Stream.Unsent() < eventloop.MinStalled) {
		return stall
	}
	bytes += x.request.extra
	quiet := c.Stream.Quiet()
	if c.HTTP2() {
		quiet = x.worker.streams.quiet(x, now) - c.FlowControlDelay()
	}
	if server != nil && server.RoundTrip() > 0 {
		quiet = min(quiet, server.Quiet()) // the server may still be reading what the client sent earlier
	}
	gen := x.gen
	return c.Stream.Stall(bytes, quiet, func() {
		if x.gen != gen || x.phase == over {
			return
		}
		x.log.setCause(accesslog.Limit, errStalled)
		defer c.Recover()
		if x.phase == switched {
			x.log.reason = accesslog.Limit
			x.tunnel.Stop(eventloop.ErrStopped, true)
			return
		}
		c.KeepIncompleteHead()
		x.abort(accesslog.Weir, accesslog.Limit)
	})
}

// streamProgress remembers how far the streams of HTTP/2 and HTTP/3 had come at the previous call of Stalled. The
// kernel knows only the progress of whole connections.
type streamProgress struct {
	previous, current map[*Exchange]progress
}

type progress struct {
	gen   uint32
	moved int64
	since time.Time
}

// quiet returns how long the stream of an exchange is known to have made no progress.
func (s *streamProgress) quiet(x *Exchange, now time.Time) time.Duration {
	in, out := x.contentBytes()
	if x.tunnel != nil {
		in, out = x.tunnel.Moved()
	}
	p := progress{x.gen, in + out - int64(x.client.Stream.Buffered()), now}
	if before, ok := s.previous[x]; ok && before.gen == p.gen && before.moved == p.moved {
		p = before
	}
	if s.current == nil {
		s.current = make(map[*Exchange]progress)
	}
	s.current[x] = p
	return now.Sub(p.since)
}
