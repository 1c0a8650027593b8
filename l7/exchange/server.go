package exchange

import (
	"log/slog"
	"math"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/telemetry/span"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// maxBlocking is the number of goroutines for blocking work, for each loop.
const maxBlocking = 64

// Options are fixed for the life of a Server.
type Options struct {
	Loops     []*eventloop.Loop // that will pass connections to it
	Hostname  string            // X-Forwarded-Server; empty = no such field
	AccessLog *accesslog.Writer // nil = no access log
	Spans     *span.Queue       // nil = no tracing
	MaxLinks  int               // connections to backends, idle ones included; 0 = no limit
	Others    func() int64      // other connections that count towards MaxLinks; may be nil. Called on any loop
	Log       *slog.Logger

	// Challenge returns the answer for a CA that checks a host by HTTP-01 (RFC 8555). ok is false for all other
	// requests. It is called on loops; nil = weir never asks a CA.
	Challenge func(host, path []byte) (answer string, ok bool)

	// IsEntrypoint reports whether this process listens on a backend's address. It is called on loops. If it is nil,
	// forwarding loops are not detected.
	IsEntrypoint func(netip.AddrPort) bool
}

// maxLinks is the current limit: MaxLinks without the others' connections, at least a quarter of it.
func (o *Options) maxLinks() int64 {
	if o.MaxLinks == 0 {
		return math.MaxInt64
	}
	most := int64(o.MaxLinks)
	if o.Others == nil {
		return most
	}
	return max(most-o.Others(), most/4, 1)
}

// Server is the HTTP side of a running weir.
type Server struct {
	options  Options
	workers  []*worker
	blocking *BlockingPool // for Exchange.Go
	panics   atomic.Int64
	conns    upstreamconn.Limit // to backends
	draining atomic.Bool
	tracing  atomic.Pointer[Tracing] // nil = no tracing; written by the owner of the topology
	places   sync.Map                // *upstream.Backend to its *Counters
	walking  sync.Mutex              // held during a walk

	terminating atomic.Bool // see Terminate
}

// NewServer returns a server for the loops.
func NewServer(o Options) *Server {
	if o.Spans == nil {
		o.Spans = span.NewQueue()
	}
	s := &Server{options: o, blocking: NewBlockingPool(maxBlocking*len(o.Loops), maxWaiting*len(o.Loops))}
	s.conns.Most = s.options.maxLinks
	for _, loop := range o.Loops {
		w := newWorker(s, loop)
		s.workers = append(s.workers, w)
		_ = loop.Post(func() { loop.SetFDReclaimer(w.MakeRoom) }) // fails only when the loop has ended
	}
	return s
}

// Loops is the number of event loops.
func (s *Server) Loops() int { return len(s.workers) }

// Log is where the server logs.
func (s *Server) Log() *slog.Logger { return s.options.Log }

// NewCounters returns counters, which outlive the routers that use them.
func (s *Server) NewCounters() *Counters { return newCounters(len(s.workers)) }

// Panics is the number of requests that ended by a panic. It may be called from any goroutine.
func (s *Server) Panics() int64 { return s.panics.Load() }

// Terminate says that the process is going to stop, so that services with a TerminatingStatus answer with it.
func (s *Server) Terminate() { s.terminating.Store(true) }

// Drain closes idle connections, and the others after their current request. It is for a graceful shutdown and cannot
// be undone. It must not be called on a loop.
func (s *Server) Drain() {
	s.draining.Store(true)
	s.each(func(w *worker) {
		w.clients.Drain()
		w.stopMirrors(func(*mirrorCall) bool { return true }) // nobody waits for their responses
		w.CloseIdle(func(*upstreamconn.Conn) bool { return true })
		w.CloseIdleH2()
	})
}

// CloseBackend moves or ends the requests of a removed backend, and closes its idle connections. reason is BackendDown
// or Drain.
func (s *Server) CloseBackend(b *upstream.Backend, reason accesslog.Reason) {
	s.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) {
			if x.attempt.Backend == b {
				x.attempt.backendRemoved(reason)
			}
		})
		w.stopMirrors(func(m *mirrorCall) bool { return m.backend == b })
		w.Forget(b)
		delete(w.backends, b)
	})
	s.places.Delete(b)
}

// LeaveSilent moves or ends the requests of a backend that does not respond, and closes its idle connections, which may
// be dead.
func (s *Server) LeaveSilent(b *upstream.Backend) {
	s.each(func(w *worker) {
		w.eachExchange(func(x *Exchange) {
			if x.attempt.Backend == b {
				x.attempt.backendUnresponsive()
			}
		})
		w.stopMirrors(func(m *mirrorCall) bool { return m.backend == b })
		w.CloseIdle(func(l *upstreamconn.Conn) bool { return l.Pool.Backend == b })
		w.PingH2(b)
	})
}

// Idle is the number of idle connections to a backend. It may be called from any goroutine.
func (s *Server) Idle(b *upstream.Backend) int64 {
	if c, ok := s.places.Load(b); ok {
		return c.(*Counters).Stats().Idle
	}
	return 0
}

// BackendStats are the counters of a backend. It may be called from any goroutine.
func (s *Server) BackendStats(b *upstream.Backend) Stats {
	if c, ok := s.places.Load(b); ok {
		return c.(*Counters).Stats()
	}
	return Stats{}
}

// counters returns the counters of a backend and makes them if needed.
func (s *Server) counters(b *upstream.Backend) *Counters {
	if c, ok := s.places.Load(b); ok {
		return c.(*Counters)
	}
	c, _ := s.places.LoadOrStore(b, s.NewCounters())
	return c.(*Counters)
}

// each calls do on every loop, one after the other.
func (s *Server) each(do func(*worker)) {
	for _, w := range s.workers {
		_ = w.Loop.Call(func() { do(w) }) // fails only when the loop has ended
	}
}

// Flush writes what is left of the access log and the spans, for at most patience.
func (s *Server) Flush(patience time.Duration) {
	for deadline := time.Now().Add(patience); ; time.Sleep(logFlush / 10) {
		left := false
		s.each(func(w *worker) { left = !w.flush() || left })
		if !left || time.Now().After(deadline) {
			return
		}
	}
}

// UpstreamConns is the number of connections to backends, idle ones included. It may be called from any goroutine.
func (s *Server) UpstreamConns() int64 { return s.conns.Open.Load() }
