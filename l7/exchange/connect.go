package exchange

import (
	"errors"
	"net/http"
	"strconv"
	"time"

	"github.com/cespare/xxhash/v2"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// pickBackend takes a backend from the pool, or queues for a slot. A service with a fixed reply responds at once.
func (a *attempt) pickBackend(now time.Time) {
	if r := a.lb.reply; r != nil {
		a.x.sendReply(r)
		return
	}
	a.x.log.phaseBegan = now
	a.Pool = a.lb.Pool
	key := a.x.request.hashKey(a.Pool.Options())
	if a.lb.HashBy != nil {
		if text := a.lb.HashBy(a.x); len(text) > 0 {
			key = xxhash.Sum64(text)
		}
	}
	b, err := a.acquire(key, now)
	switch {
	case err == nil:
		a.useBackend(b)
	case errors.Is(err, upstream.ErrFull):
		a.queue(key, now)
	default:
		a.giveUp(accesslog.NoBackend)
	}
}

// acquire takes a slot on a backend. It prefers the backend of the client's connection-based login or sticky session,
// then a new backend that lacks long-lived connections, and then asks the load balancer.
func (a *attempt) acquire(key uint64, now time.Time) (*upstream.Backend, error) {
	if len(a.Tried) == 0 {
		for _, b := range [...]*upstream.Backend{a.x.client.PrivateConns().Backend(a.Pool), a.session} {
			if b != nil && a.Pool.AcquireBackend(b, now) == nil {
				return b, nil
			}
		}
		if p := a.Pool; p.Moving() && (a.x.rpc.active || a.x.request.mayBeLongLived()) {
			if b := p.AcquireMoved(now); b != nil {
				return b, nil
			}
		}
	}
	return a.Pool.Acquire(key, a.Tried, now)
}

// statuses maps the reason why no backend took a request to the response status. The default is 502.
var statuses = map[accesslog.Reason]int{
	accesslog.NoBackend:      503,
	accesslog.QueueFull:      503,
	accesslog.QueueTimeout:   503,
	accesslog.ConnectTimeout: 504,
	accesslog.BackendDown:    504, // the backend had received the request
	accesslog.Drain:          503,
}

// giveUp fails over, holds or ends a request that no backend takes. The reason of the last failure takes precedence.
func (a *attempt) giveUp(reason accesslog.Reason) {
	if a.lastFailure != accesslog.Unknown {
		reason = a.lastFailure
	}
	by := accesslog.Weir
	switch reason {
	case accesslog.Refused, accesslog.ConnectTimeout, accesslog.ConnectFailed, accesslog.BackendAbort,
		accesslog.BackendDown:
		by = accesslog.Backend
	}
	status := statuses[reason]
	if status == 0 {
		status = 502
	}
	a.failure = reason
	if a.failOver(status, nil) {
		return
	}
	if a.Hold(reason, time.Now()) {
		a.restart()
		a.resend()
		return
	}
	a.fail(status, by, reason)
}

func (a *attempt) queue(key uint64, now time.Time) {
	a.x.phase = queueing
	if a.Queue(a.x.worker.Loop, a, key, a.x.request.heldBytes(), now) != nil {
		a.fail(503, accesslog.Weir, accesslog.QueueFull)
		return
	}
	a.arm(max(a.Patience(now), 0))
}

// queueExpired ends the wait for a slot, unless the pool now allows a longer wait.
func (a *attempt) queueExpired(now time.Time) {
	if a.Paused() {
		if b := a.Resume(now); b != nil {
			a.Granted(b)
		} else {
			a.tryNextBackend(a.lastFailure, now)
		}
		return
	}
	if more := a.Patience(now); more > 0 {
		a.arm(more)
		return
	}
	a.queueTime += now.Sub(a.x.log.phaseBegan)
	a.fail(503, accesslog.Weir, accesslog.QueueTimeout)
}

// Granted implements attempt.Grantee: the queued request now holds a slot on b.
func (a *attempt) Granted(b *upstream.Backend) {
	defer a.x.client.Recover()
	a.disarm()
	now := time.Now()
	a.queueTime += now.Sub(a.x.log.phaseBegan)
	a.x.log.phaseBegan = now
	a.useBackend(b)
}

// useBackend sends the request to b, on which the exchange holds a slot.
func (a *attempt) useBackend(b *upstream.Backend) {
	x := a.x
	a.Backend, a.failure = b, accesslog.Unknown
	if x.trace.recorded() {
		x.trace.attempt = x.trace.newClientSpan(x.worker, x.log.phaseBegan)
	}
	if a.Tried = append(a.Tried, b); len(a.Tried) > 1 {
		a.service.counters.share(x.worker.Loop.ID()).retries.Add(1)
	}
	if !a.hopCounted && x.worker.server.isEntrypoint(b) {
		if a.hopCounted = countHop(&x.request.head); !a.hopCounted {
			x.log.detail = "loop"
			x.log.setCause(accesslog.ConnectFailed, tries.ErrLoop)
			a.fail(http.StatusLoopDetected, accesslog.Weir, accesslog.ConnectFailed)
			return
		}
	}
	a.getConn()
}

// hopsHeader counts how often weir has forwarded a request to one of its own entrypoints. Connections cannot keep that
// count, because requests share them. A client that sends the header can only make its own request fail.
const hopsHeader = "Weir-Hops"

// isEntrypoint reports whether a backend is an entrypoint of this process.
func (s *Server) isEntrypoint(b *upstream.Backend) bool {
	return s.options.IsEntrypoint != nil && s.options.IsEntrypoint(b.Addr())
}

// countHop increments hopsHeader. It returns false if the request is in a loop.
func countHop(h *head.Head) bool {
	value, _ := h.Get(hopsHeader)
	hops, ok := head.ParseLength(value)
	if !ok {
		hops = 0
	}
	return hops < tries.MaxHops && h.Set(hopsHeader, strconv.Itoa(int(hops)+1)) == nil
}

// getConn gets an idle connection to the backend, or dials one.
func (a *attempt) getConn() {
	req, t := &a.x.request, a.lb.Transport
	once := !a.mayReplay()
	if once && a.x.client.Count == 1 { // the client would not repeat its first request either
		a.x.worker.CloseIfStale(a.Backend, time.Now())
	}
	if l := a.x.worker.GetIdle(a, a.Backend, t, once, req.needsDedicatedConn(t)); l != nil {
		a.conn, a.reused = l, l.Served > 0
		a.x.send()
		return
	}
	a.connect()
}

func (a *attempt) connect() {
	a.x.phase, a.reused = connecting, false
	o := a.Pool.Options()
	if a.Backend == a.session || len(a.Pool.Backends()) == 1 {
		o.Connect.Timeout = o.Connect.TimeoutWithoutAlternative()
	}
	var err error
	a.conn, err = a.x.worker.Dial(a, a.Backend, a.lb.Transport, o, a.x.request.needsDedicatedConn(a.lb.Transport))
	a.arm(a.conn.Timeout(o))
	if err != nil {
		a.Connected(err)
	}
}

func (a *attempt) connectExpired() {
	if a.conn != nil && a.conn.H2Stream != nil {
		a.x.log.setCause(accesslog.QueueTimeout, errNoStream)
		a.fail(503, accesslog.Weir, accesslog.QueueTimeout)
		return
	}
	if a.x.worker.Loop.ExpiredInPause(&a.timer) {
		a.arm(a.Pool.Options().Connect.Timeout)
		return
	}
	a.connectFailed(accesslog.ConnectTimeout)
}

// Connected is called with the result of a dial.
func (a *attempt) Connected(err error) {
	x := a.x
	switch {
	case err == nil:
		now := time.Now()
		took := now.Sub(x.log.phaseBegan)
		a.dialTime += took
		x.log.phaseBegan = now
		if !a.conn.Shared {
			a.Backend.AddConnect(took)
		}
		a.disarm()
		a.conn.Stream.SetHandler(a.conn)
		x.send()
	case err == upstreamconn.ErrHTTP1:
		l := a.conn
		a.conn = nil
		l.Close()
		a.disarm()
		a.getConn()
	case err == upstreamconn.ErrNoStream:
		x.log.setCause(accesslog.QueueFull, errNoStream)
		a.fail(503, accesslog.Weir, accesslog.QueueFull)
	case err == upstreamconn.ErrConnLimit:
		x.log.detail = "server-connections"
		a.fail(503, accesslog.Weir, accesslog.Limit)
	default:
		reason := tries.ReasonOf(err)
		x.log.setCause(reason, err)
		switch reason {
		case accesslog.Internal:
			x.fail(503, accesslog.Weir, reason)
			return
		case accesslog.ConnectFailed:
			x.log.detail = "connect"
		}
		a.connectFailed(reason)
	}
}

// connectFailed counts the failure against the backend and tries another one.
func (a *attempt) connectFailed(reason accesslog.Reason) {
	now := time.Now()
	a.dialTime += now.Sub(a.x.log.phaseBegan)
	if a.conn == nil || !a.conn.Shared {
		a.Failed(reason, now)
	}
	a.tryNextBackend(reason, now)
}

// tryNextBackend tries another backend, if there is one and the budgets allow it.
func (a *attempt) tryNextBackend(reason accesslog.Reason, now time.Time) {
	a.failure = reason
	a.x.detach()
	a.lastFailure = reason
	if pause, repeats := a.Pause(reason); repeats {
		a.x.phase = queueing
		a.x.log.phaseBegan = now
		a.arm(pause)
		return
	}
	if !a.MayRetry(now) {
		a.giveUp(reason)
		return
	}
	a.x.phase = choosing
	a.pickBackend(now)
}
