package exchange

import (
	"crypto/rand"
	"fmt"
	"runtime/debug"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/internal/telemetry/trace"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/h2io"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/upstream"
)

const (
	logFlush    = 100 * time.Millisecond // longest time before a log record is passed to the writer
	scratchKept = 128 << 10              // larger buffers are not kept
)

// worker is one loop's share of the server. Only that loop uses it.
type worker struct {
	upstreamconn.Pools
	server  *Server
	log     *accesslog.Buffer
	line    accesslog.Record // reused
	spans   *span.Buffer
	names   trace.IDGenerator
	request route.Request // reused; what rules see
	fields  fields        // its headers
	short   []byte        // for short values
	today   dateText      // the last Date
	out     []byte        // for heads and the first part of a body, which are sent in one write

	outputs [maxNests][]byte // of filters

	clients       downstreamconn.Conns
	busiest       *limit.Busiest // clients
	recent        recentRequests
	freeExchanges []*Exchange
	backends      map[*upstream.Backend]*share
	mirrored      []*mirrorCall // mirrored requests in progress
	mirroredBytes int           // bytes of their bodies
	bufferedBytes int           // buffered bytes of requests and responses
	streams       streamProgress
	patience      time.Duration // silentPatience, except in tests
	flusher       eventloop.Timer
}

func newWorker(s *Server, loop *eventloop.Loop) *worker {
	w := &worker{
		server: s, log: s.options.AccessLog.NewBuffer(), backends: make(map[*upstream.Backend]*share),
		patience: silentPatience, busiest: limit.NewBusiest(),
	}
	w.Pools = upstreamconn.Pools{
		FrameBuffers: h2io.FrameBuffers{Loop: loop}, Limit: &s.conns, Draining: &s.draining,
		Count: func(b *upstream.Backend) *atomic.Int64 { return &w.countersOf(b).idle }, Panicked: w.logPanic,
	}
	w.clients = downstreamconn.Conns{
		Loop: loop, Buffers: &w.FrameBuffers, Texts: &w.Texts, Draining: &s.draining, Panicked: w.logPanic,
		Linger: downstreamconn.LingerTime,
	}
	w.request.Headers = &w.fields
	w.short = make([]byte, 0, 256)
	w.spans = s.options.Spans.NewBuffer()
	var seed [32]byte
	_, _ = rand.Read(seed[:]) // never fails
	w.names = trace.NewIDGenerator(seed)
	return w
}

// scratch returns the empty output buffer; sent gives it back, as it may have grown.
func (w *worker) scratch() []byte { return w.out[:0] }

func (w *worker) keepScratch(out []byte) {
	if cap(out) <= scratchKept {
		w.out = out
	}
}

// buffer counts n more bytes of buffered bodies, or fewer if n is negative.
func (w *worker) buffer(n int) {
	w.bufferedBytes += n
	w.Loop.Memory().Charge(n)
}

// shortOfMemory reports whether bodies should not be kept in memory.
func (w *worker) shortOfMemory() bool { return w.Loop.Memory().Level() >= memory.Shrink }

// guard calls a middleware, and reports whether it has returned without a panic.
func (w *worker) guard(call func()) (back bool) {
	defer func() {
		if cause := recover(); cause != nil {
			w.Panicked(cause)
		}
	}()
	call()
	return true
}

func (w *worker) logPanic(cause any) {
	w.server.panics.Add(1)
	w.server.options.Log.Error("request handler panicked; its connection is closed",
		"loop", w.Loop.ID(), "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
}

// record writes a line to the access log.
func (w *worker) record(r *accesslog.Record) {
	w.log.Append(r)
	w.flushSoon()
}

// flushSoon starts the timer that flushes log records and spans.
func (w *worker) flushSoon() {
	if !w.flusher.Armed() {
		w.Loop.Arm(&w.flusher, logFlush, w)
	}
}

// flush passes log records and spans to their writers, and reports whether nothing is left.
func (w *worker) flush() (done bool) {
	logged, told := w.log.Flush(), w.spans.Flush()
	return logged && told
}

// countersOf returns this loop's counters of a backend.
func (w *worker) countersOf(b *upstream.Backend) *share {
	c := w.backends[b]
	if c == nil {
		c = w.server.counters(b).share(w.Loop.ID())
		w.backends[b] = c
	}
	return c
}

// Expired flushes log records and spans.
func (w *worker) Expired(*eventloop.Timer) {
	if !w.flush() {
		w.Loop.Arm(&w.flusher, logFlush, w)
	}
}
