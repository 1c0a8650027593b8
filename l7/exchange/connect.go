package exchange

import (
	"errors"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// pickBackend takes a backend from the pool, or queues for a slot on one. A service without backends answers at once.
func (a *attempt) pickBackend(now time.Time) {
	if r := a.lb.reply; r != nil {
		a.x.sendReply(r)
		return
	}
	a.x.log.phaseBegan = now
	a.Pool = a.lb.Pool
	key := a.x.request.key(a.Pool.Options())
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

// acquire takes a slot on a backend: first where the client has logged in or has its session, then on a backend that has
// joined and lacks lasting connections, then as the load balancer chooses.
func (a *attempt) acquire(key uint64, now time.Time) (*upstream.Backend, error) {
	if len(a.Tried) == 0 {
		for _, b := range [...]*upstream.Backend{a.x.client.PrivateConns().Backend(a.Pool), a.session} {
			if b != nil && a.Pool.AcquireBackend(b, now) == nil {
				return b, nil
			}
		}
		if p := a.Pool; p.Moving() && (a.x.rpc.is || a.x.request.mayLast()) {
			if b := p.AcquireMoved(now); b != nil {
				return b, nil
			}
		}
	}
	return a.Pool.Acquire(key, a.Tried, now)
}

// statuses are the responses when no backend takes the request.
var statuses = map[accesslog.Reason]int{
	accesslog.NoBackend:      503,
	accesslog.QueueFull:      503,
	accesslog.QueueTimeout:   503,
	accesslog.ConnectTimeout: 504,
	accesslog.BackendDown:    504, // it had received the request
	accesslog.Drain:          503,
}

// giveUp ends a request that no backend takes, with the reason of the last attempt.
func (a *attempt) giveUp(reason accesslog.Reason) {
	if a.lastFailure != accesslog.Unknown {
		reason = a.lastFailure
	}
	by := accesslog.Weir
	switch reason {
	case accesslog.Refused, accesslog.ConnectTimeout, accesslog.ConnectFailed, accesslog.BackendAbort, accesslog.BackendDown:
		by = accesslog.Backend
	}
	status := statuses[reason]
	if status == 0 {
		status = 502
	}
	if a.failure = reason; a.failOver(status, nil) {
		return
	}
	if a.Hold(reason, time.Now()) {
		a.resetAttempts()
		a.sendAgain()
		return
	}
	a.attemptFailed(status, by, reason)
}

func (a *attempt) queue(key uint64, now time.Time) {
	a.x.phase = queueing
	if a.Queue(a.x.worker.Loop, a, key, a.x.request.heldBytes(), now) != nil {
		a.attemptFailed(503, accesslog.Weir, accesslog.QueueFull)
		return
	}
	a.arm(max(a.Patience(now), 0))
}

// queueExpired ends the wait for a slot, unless the reason to wait has changed so that it may go on.
func (a *attempt) queueExpired(now time.Time) {
	if more := a.Patience(now); more > 0 {
		a.arm(more)
		return
	}
	a.queued += now.Sub(a.x.log.phaseBegan)
	a.attemptFailed(503, accesslog.Weir, accesslog.QueueTimeout)
}

// Granted continues with a slot on b.
func (a *attempt) Granted(b *upstream.Backend) {
	defer a.x.client.Recover()
	a.disarm()
	now := time.Now()
	a.queued += now.Sub(a.x.log.phaseBegan)
	a.x.log.phaseBegan = now
	a.useBackend(b)
}

// useBackend sends the request to b, on which the exchange holds a slot.
func (a *attempt) useBackend(b *upstream.Backend) {
	x := a.x
	a.Backend, a.failure = b, accesslog.Unknown
	if x.trace.recorded() {
		x.trace.attempt = x.trace.call(x.worker, x.log.phaseBegan)
	}
	if a.Tried = append(a.Tried, b); len(a.Tried) > 1 {
		a.service.counters.shares[x.worker.Loop.ID()].retries.Add(1)
	}
	a.getConn()
}

// getConn gets an idle connection to the backend, or dials one.
func (a *attempt) getConn() {
	if l := a.x.worker.GetIdle(a, a.Backend, a.lb.Transport, !a.x.request.safe(), a.x.request.needsOwnConn(a.lb.Transport)); l != nil {
		a.conn, a.reused = l, l.Served > 0
		a.x.send()
		return
	}
	a.connect()
}

func (a *attempt) connect() {
	a.x.phase, a.reused = connecting, false
	o := a.Pool.Options()
	var err error
	a.conn, err = a.x.worker.Dial(a, a.Backend, a.lb.Transport, o, a.x.request.needsOwnConn(a.lb.Transport))
	a.arm(a.conn.Timeout(o))
	if err != nil {
		a.Connected(err)
	}
}

func (a *attempt) connectExpired() {
	if a.conn != nil && a.conn.H2Stream != nil {
		a.attemptFailed(503, accesslog.Weir, accesslog.QueueTimeout)
		return
	}
	a.connectFailed(accesslog.ConnectTimeout)
}

// Connected continues after a dial.
func (a *attempt) Connected(err error) {
	x := a.x
	switch {
	case err == nil:
		now := time.Now()
		took := now.Sub(x.log.phaseBegan)
		a.dialled += took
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
		a.attemptFailed(503, accesslog.Weir, accesslog.QueueFull)
	case err == upstreamconn.ErrConnLimit:
		x.log.detail = "server-connections"
		a.attemptFailed(503, accesslog.Weir, accesslog.Limit)
	default:
		reason := tries.ReasonOf(err)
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
	a.dialled += now.Sub(a.x.log.phaseBegan)
	if a.conn == nil || !a.conn.Shared {
		a.Failed(reason, now)
	}
	a.tryAnother(reason, now)
}

// tryAnother tries another backend, if there is one and the budgets allow it.
func (a *attempt) tryAnother(reason accesslog.Reason, now time.Time) {
	a.failure = reason
	a.x.detach()
	a.lastFailure = reason
	if !a.MayRetry(now) {
		a.giveUp(reason)
		return
	}
	a.x.phase = choosing
	a.pickBackend(now)
}
