package exchange

import (
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/connlist"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/upstream"
)

// entrypointLatency counts how long an entrypoint's requests took on one loop. Only that loop writes it.
type entrypointLatency struct {
	upstream.LatencyCounters
	_ [64]byte // keeps the loops on separate cache lines
}

// Latencies returns how long the requests of the entrypoint have taken, without upgraded connections. It may be called
// from any goroutine.
func (f *Entrypoint) Latencies() (sum upstream.Latencies) {
	for i := range f.latencies {
		l := f.latencies[i].Load()
		sum.Add(&l)
	}
	return sum
}

// BusyClients returns the requests and bytes of clients since the last call, for those that did most. A client can be
// listed several times, once for each loop.
func (s *Server) BusyClients() []limit.Client {
	var all []limit.Client
	s.each(func(w *worker) { all = append(all, w.busiest.Take()...) })
	return all
}

// phaseNames are the phases as operators see them.
var phaseNames = [...]string{
	routing: "routing", choosing: "choosing", pausing: "pausing", queueing: "queued", connecting: "connecting",
	waiting: "waiting", collecting: "buffering", wrapped: "responding", answering: "responding", trailing: "receiving",
	switched: "upgraded",
	over:     "ended",
}

// live describes the request. Its texts are only valid until the request ends.
func (x *Exchange) live() connlist.Conn {
	c := x.client
	l := connlist.Conn{
		Protocol: "http", Entrypoint: x.entrypoint.Name(), ServerName: c.ServerName(), Phase: phaseNames[x.phase],
		Method: view(x.request.head.OriginalMethod()), Host: view(x.request.head.Host()),
		Path: view(x.request.head.OriginalTarget()), Start: x.log.began,
	}
	l.In, l.Out = x.contentBytes()
	if c.Stream != nil {
		l.Client = c.Stream.Remote()
	}
	if x.attempt.service != nil {
		l.Service = x.attempt.service.Name()
	}
	if b := x.attempt.Backend; b != nil {
		l.Backend = b.Addr()
	}
	// Streams of HTTP/2 can begin at the same time; Count tells them apart, and the port those of different
	// connections.
	l.ID = connlist.ID{
		Kind: connlist.Request, Loop: x.worker.Loop.ID(),
		Key: uint64(x.log.began.UnixNano()) ^ uint64(l.Client.Port())<<48 ^ uint64(c.Count)<<32,
	}
	return l
}

// walkStep is how many connections a walk visits in one turn, before the loop serves others.
const walkStep = 250

// walk calls do for all requests in progress. Loops serve traffic meanwhile. One walk runs at a time.
func (s *Server) walk(do func(*worker, *Exchange)) {
	s.walking.Lock()
	defer s.walking.Unlock()
	begun := make([]bool, len(s.workers))
	eventloop.Turns(s.options.Loops, func(l *eventloop.Loop) bool {
		w := s.workers[l.ID()]
		if !begun[l.ID()] {
			begun[l.ID()] = true
			w.clients.StartVisit()
		}
		return w.clients.Visit(walkStep, func(c *downstreamconn.Conn) {
			if x, ok := c.Request().(*clientSide); ok {
				do(w, (*Exchange)(x))
			}
		})
	})
}

// Requests returns the first limit of the requests in progress that match, by loop.
func (s *Server) Requests(want *connlist.Filter, by connlist.Order, limit int) []*connlist.First {
	found := make([]*connlist.First, len(s.workers))
	for i := range found {
		found[i] = connlist.NewFirst(want, by, limit)
	}
	s.walk(func(w *worker, x *Exchange) { found[w.Loop.ID()].Add(x.live()) })
	return found
}

// CloseRequests ends the requests in progress that match and returns their number. With HTTP/1.1 that closes the
// connection.
func (s *Server) CloseRequests(want *connlist.Filter) (closed int) {
	counts := make([]int, len(s.workers))
	s.walk(func(w *worker, x *Exchange) {
		l := x.live()
		if !want.Matches(&l) {
			return
		}
		counts[w.Loop.ID()]++
		if x.phase == switched {
			x.log.reason = accesslog.Drain
			x.tunnel.Stop(eventloop.ErrStopped, true)
			return
		}
		x.abort(accesslog.Weir, accesslog.Drain)
	})
	for _, n := range counts {
		closed += n
	}
	return closed
}
