package exchange

import (
	"errors"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// pickBackend takes a backend from the pool, or queues for a slot on one. A service without backends answers at once.
func (x *Exchange) pickBackend(now time.Time) {
	if r := x.attempt.lb.reply; r != nil {
		x.sendReply(r)
		return
	}
	x.log.phaseBegan = now
	x.attempt.Pool = x.attempt.lb.Pool
	key := x.key(x.attempt.Pool.Options())
	b, err := x.acquire(key, now)
	switch {
	case err == nil:
		x.useBackend(b)
	case errors.Is(err, upstream.ErrFull):
		x.queue(key, now)
	default:
		x.giveUp(accesslog.NoBackend)
	}
}

// key returns what the strategy of a pool with these options hashes.
func (x *Exchange) key(o upstream.Options) uint64 {
	if !o.Strategy.Hashes() {
		return 0
	}
	return upstream.KeyOf(o.HashKey, x.client.Stream.Remote(), x.request.head.Hostname())
}

// acquire takes a slot on a backend: first where the client has logged in or has its session, then on a backend that has
// joined and lacks lasting connections, then as the load balancer chooses.
func (x *Exchange) acquire(key uint64, now time.Time) (*upstream.Backend, error) {
	if len(x.attempt.Tried) == 0 {
		for _, b := range [...]*upstream.Backend{x.client.PrivateConns().Backend(x.attempt.Pool), x.attempt.sticky} {
			if b != nil && x.attempt.Pool.AcquireBackend(b, now) == nil {
				return b, nil
			}
		}
		if p := x.attempt.Pool; p.Moving() && x.mayLast() {
			if b := p.AcquireMoved(now); b != nil {
				return b, nil
			}
		}
	}
	return x.attempt.Pool.Acquire(key, x.attempt.Tried, now)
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
func (x *Exchange) giveUp(reason accesslog.Reason) {
	if x.log.lastFailure != accesslog.Unknown {
		reason = x.log.lastFailure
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
	if x.attempt.failure = reason; x.failOver(status, nil) {
		return
	}
	if x.attempt.Hold(reason, time.Now()) {
		x.resetAttempts()
		x.sendAgain()
		return
	}
	x.attemptFailed(status, by, reason)
}

func (x *Exchange) queue(key uint64, now time.Time) {
	x.phase = queueing
	if x.attempt.Queue(x.worker.Loop, (*upstreamSide)(x), key, x.heldBytes(), now) != nil {
		x.attemptFailed(503, accesslog.Weir, accesslog.QueueFull)
		return
	}
	x.worker.Loop.Arm(&x.attempt.timer, max(x.attempt.Patience(now), 0), x)
}

// heldBytes returns how much of the request weir keeps until a server takes it. On HTTP/2, the client may yet send as much as it was
// allowed to.
func (x *Exchange) heldBytes() int {
	body := len(x.client.Stream.Peeked())
	if x.client.HTTP2() && !x.request.body.Done() {
		body = max(body, http2.StreamWindow)
	}
	return x.request.head.Size() + len(x.request.replay.sent) + body
}

// queueExpired ends the wait for a slot, unless the reason to wait has changed so that it may go on.
func (x *Exchange) queueExpired(now time.Time) {
	if more := x.attempt.Patience(now); more > 0 {
		x.worker.Loop.Arm(&x.attempt.timer, more, x)
		return
	}
	x.log.queued += now.Sub(x.log.phaseBegan)
	x.attemptFailed(503, accesslog.Weir, accesslog.QueueTimeout)
}

// granted continues with a slot on b.
func (x *Exchange) granted(b *upstream.Backend) {
	defer x.client.Recover()
	x.worker.Loop.Disarm(&x.attempt.timer)
	now := time.Now()
	x.log.queued += now.Sub(x.log.phaseBegan)
	x.log.phaseBegan = now
	x.useBackend(b)
}

// Expired implements eventloop.Expirer: it ends the wait for a slot, a connection or a response. It is not for middlewares.
func (x *Exchange) Expired(t *eventloop.Timer) {
	defer x.client.Recover()
	switch {
	case t == &x.deadline && x.phase == switched:
		x.reachAge()
		return
	case t == &x.deadline:
		x.expire()
		return
	}
	switch x.phase {
	case pausing:
		x.sendAgain()
	case queueing:
		x.queueExpired(time.Now())
	case connecting:
		if x.attempt.conn != nil && x.attempt.conn.H2Stream != nil {
			x.attemptFailed(503, accesslog.Weir, accesslog.QueueTimeout)
			return
		}
		x.connectFailed(accesslog.ConnectTimeout)
	case waiting:
		if x.response.sniffing {
			x.response.sniffing, x.response.flush = false, true
			x.readResponseHead()
			return
		}
		switch {
		case x.request.awaitsContinue:
			x.askForBody()
		case x.request.body.Done():
			x.responseTimedOut()
		}
	}
}

// useBackend sends the request to b, on which the exchange holds a slot.
func (x *Exchange) useBackend(b *upstream.Backend) {
	x.attempt.Backend, x.attempt.failure = b, accesslog.Unknown
	if x.log.spans.recorded() {
		x.log.spans.attempt = x.call(x.log.phaseBegan)
	}
	if x.attempt.Tried = append(x.attempt.Tried, b); len(x.attempt.Tried) > 1 {
		x.service.counters.shares[x.worker.Loop.ID()].retries.Add(1)
	}
	x.getConn()
}

// getConn gets an idle connection to the backend, or dials one.
func (x *Exchange) getConn() {
	if l := x.worker.GetIdle((*upstreamSide)(x), x.attempt.Backend, x.attempt.lb.Transport, !x.request.safe(), x.needsOwnConn()); l != nil {
		x.attempt.conn, x.attempt.reused = l, l.Served > 0
		x.send()
		return
	}
	x.connect()
}

// needsOwnConn reports whether the request needs an HTTP/1.1 connection of its own, because it switches protocols, which HTTP/2 cannot, or
// authenticates the connection.
func (x *Exchange) needsOwnConn() bool {
	return x.request.head.Upgrade() != nil || upstreamconn.LogsInConnection(&x.request.head) && x.attempt.lb.Transport.HTTP2 != upstreamconn.OnlyHTTP2
}

func (x *Exchange) connect() {
	x.phase, x.attempt.reused = connecting, false
	o := x.attempt.Pool.Options()
	var err error
	x.attempt.conn, err = x.worker.Dial((*upstreamSide)(x), x.attempt.Backend, x.attempt.lb.Transport, o, x.needsOwnConn())
	x.worker.Loop.Arm(&x.attempt.timer, x.attempt.conn.Timeout(o), x)
	if err != nil {
		x.connected(err)
	}
}

// connected continues after a dial.
func (x *Exchange) connected(err error) {
	switch {
	case err == nil:
		now := time.Now()
		took := now.Sub(x.log.phaseBegan)
		x.log.dialled += took
		x.log.phaseBegan = now
		if !x.attempt.conn.Shared {
			x.attempt.Backend.AddConnect(took)
		}
		x.worker.Loop.Disarm(&x.attempt.timer)
		x.attempt.conn.Stream.SetHandler(x.attempt.conn)
		x.send()
	case err == upstreamconn.ErrHTTP1:
		l := x.attempt.conn
		x.attempt.conn = nil
		l.Close()
		x.worker.Loop.Disarm(&x.attempt.timer)
		x.getConn()
	case err == upstreamconn.ErrNoStream:
		x.attemptFailed(503, accesslog.Weir, accesslog.QueueFull)
	case err == upstreamconn.ErrConnLimit:
		x.log.detail = "server-connections"
		x.attemptFailed(503, accesslog.Weir, accesslog.Limit)
	default:
		reason := tries.ReasonOf(err)
		switch reason {
		case accesslog.Internal:
			x.fail(503, accesslog.Weir, reason)
			return
		case accesslog.ConnectFailed:
			x.log.detail = "connect"
		}
		x.connectFailed(reason)
	}
}

// connectFailed counts the failure against the backend and tries another one.
func (x *Exchange) connectFailed(reason accesslog.Reason) {
	now := time.Now()
	x.log.dialled += now.Sub(x.log.phaseBegan)
	if x.attempt.conn == nil || !x.attempt.conn.Shared {
		x.attempt.Failed(reason, now)
	}
	x.tryAnother(reason, now)
}

// tryAnother tries another backend, if there is one and the budgets allow it.
func (x *Exchange) tryAnother(reason accesslog.Reason, now time.Time) {
	x.attempt.failure = reason
	x.detach()
	x.log.lastFailure = reason
	if !x.attempt.MayRetry(now) {
		x.giveUp(reason)
		return
	}
	x.phase = choosing
	x.pickBackend(now)
}
