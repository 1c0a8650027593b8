package l4

import (
	"time"

	"github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// upstreamState is the upstream side of a relayed connection. It is separate from downstreamConn because a connection
// that a Handler owns, which may be idle for hours, does not need it. It is reused, too, and fits the size class of 512
// bytes.
type upstreamState struct {
	server eventloop.Conn
	relay  eventloop.Relay
	attempt.Attempt

	queueTime, connectTime time.Duration // total time spent in queues and in connection attempts
	countedIn, countedOut  int64         // bytes that countBytes has already added to the counters
}

// newUpstream returns an empty upstreamState.
func (w *worker) newUpstream() *upstreamState {
	w.activeUpstreams.Add(1)
	n := len(w.freeUpstreams)
	if n == 0 {
		g := new(upstreamState)
		g.Reset()
		return g
	}
	g := w.freeUpstreams[n-1]
	w.freeUpstreams = w.freeUpstreams[:n-1]
	return g
}

// recycleUpstream keeps the state of a finished connection for reuse.
func (w *worker) recycleUpstream(g *upstreamState) {
	w.activeUpstreams.Add(-1)
	*g = upstreamState{server: g.server} // it is closed, and counts its reuses
	g.Reset()
	if len(w.freeUpstreams) < maxFreeConns {
		w.freeUpstreams = append(w.freeUpstreams, g)
	}
}

// record adds the backend, retries, durations and bytes to the access log record.
func (g *upstreamState) record(r *accesslog.Record) {
	r.Queue, r.Connect, r.Retries = g.queueTime, g.connectTime, max(len(g.Tried)-1, 0)
	r.In, r.Out = g.countedIn, g.countedOut
	if n := len(g.Tried); n > 0 {
		b := g.Tried[n-1]
		r.Backend, r.BackendName = b.Addr(), b.Endpoint().Name
		r.Open.Backend = b.Active()
	}
}
