package exchange

import (
	"crypto/tls"
	"math"
	"net/netip"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/upstream"
)

// attempt gets a response from a backend. It owns the selected service, the slot on the backend and the connection, and
// decides on retries and failovers. It is reused for each try, and calls the exchange when it connects or gives up.
type attempt struct {
	tries.Attempt
	selection
	x      *Exchange
	conn   *upstreamconn.Conn
	timer  eventloop.Timer // limits the current phase
	sentAt time.Time
	limit  time.Duration // set by LimitAttempts; zero means no limit
	until  time.Time     // when limit is reached

	reused       bool             // conn has served other requests
	replayed     bool             // the request was resent because its connection turned out to be closed
	responded    bool             // the backend has sent data
	hopCounted   bool             // hopsHeader includes this exchange
	cookieHidden bool             // Sticky.hide has edited the request
	reported     bool             // the result was counted for or against the backend
	failure      accesslog.Reason // why the current attempt failed
	lastFailure  accesslog.Reason // why the last backend was abandoned for another

	count       int           // one more than the retries by middlewares
	began       time.Time     // start of the latest retry by a middleware
	triedBefore int           // backends tried before the last restart
	failedOver  int           // failovers caused by a response status
	queueTime   time.Duration // total time in queues
	dialTime    time.Duration // total time spent connecting
}

func (a *attempt) arm(d time.Duration) { a.x.worker.Loop.Arm(&a.timer, d, a.x) }
func (a *attempt) disarm()             { a.x.worker.Loop.Disarm(&a.timer) }

// blame counts a failure against the backend, at most once per attempt.
func (a *attempt) blame() {
	if a.Backend == nil || a.reported {
		return
	}
	a.reported = true
	if a.conn == nil || a.conn.Accountable() {
		a.Pool.Failed(a.Backend, time.Now())
	}
}

// takeRetry charges a retry to the budget of the last pool, and reports whether the budget allows it.
func (a *attempt) takeRetry(now time.Time) bool { return a.Pool == nil || a.Pool.AllowRetry(now) }

func (a *attempt) markSent() {
	a.responded, a.sentAt = false, time.Now()
	a.conn.Served++
	if a.lb.Transport.HTTP2 == upstreamconn.OnlyHTTP2 && a.conn.H2Stream == nil {
		a.reported = true // not the fault of a server that only speaks HTTP/2
	}
}

// The following methods, and Connected, implement upstreamconn.Handler.

func (a *attempt) BackendReady()                            { a.x.backendReady() }
func (a *attempt) ResponseHead() *head.Head                 { return &a.x.response.head }
func (a *attempt) PrivateConns() *upstreamconn.PrivateConns { return a.x.client.PrivateConns() }
func (a *attempt) PanicHandler() upstreamconn.PanicHandler  { return a.x.client }
func (a *attempt) Addresses() (client, local netip.AddrPort) {
	return a.x.Client(), a.x.client.LocalAddr()
}

// ClientTLS returns the state for a PROXY header. It is zero without TLS.
func (a *attempt) ClientTLS() tls.ConnectionState {
	state, _ := a.x.TLS()
	return state
}

func (a *attempt) useSelection(c selection) { a.x.phase, a.selection = choosing, c }

func (a *attempt) startTime() time.Time {
	if !a.began.IsZero() {
		return a.began
	}
	return a.x.Routed()
}

// startTimeouts starts the wait for 100 (Continue), or the response timeout once the whole request has been sent.
func (a *attempt) startTimeouts() {
	switch {
	case a.x.phase != waiting:
		return
	case a.x.request.awaitsContinue:
		a.arm(continueWait)
		return
	case !a.x.request.forwarded():
		return
	}
	d := a.lb.Transport.ResponseTimeout
	if limit := a.x.worker.patience; a.Backend.Silent() && (d <= 0 || d > limit) {
		d = limit
	}
	if limit := a.limit; limit > 0 {
		a.until = time.Now().Add(limit)
		if d <= 0 || d > limit {
			d = limit
		}
	}
	if d > 0 {
		a.arm(d)
	}
}

// idleTimeout returns how long the exchange may move no bytes.
func (a *attempt) idleTimeout() time.Duration {
	if a.lb != nil && a.lb.IdleTimeout > 0 {
		return a.lb.IdleTimeout
	}
	return a.x.set.IdleTimeout
}

func (a *attempt) responseTimedOut() {
	a.blame()
	if a.limit > 0 && !time.Now().Before(a.until) {
		a.x.log.setCause(accesslog.ResponseTimeout, errDeadline)
	}
	a.fail(504, accesslog.Backend, accesslog.ResponseTimeout)
}

// checkAnswerTimeout fails the attempt if the entrypoint's AnswerTimeout has passed, and reports whether it did. gRPC
// calls have deadlines instead.
func (a *attempt) checkAnswerTimeout() bool {
	x := a.x
	limit := x.set.AnswerTimeout
	if limit <= 0 || x.phase != waiting || x.rpc.active || a.timer.Armed() || x.waitsForClient() ||
		x.client.SinceProgress() < limit {
		return false
	}
	a.responseTimedOut()
	return true
}

func (a *attempt) badResponse(err error) {
	a.blame()
	_, a.x.log.detail = head.Refusal(err)
	a.x.log.setCause(accesslog.BadResponse, err)
	a.fail(502, accesslog.Backend, accesslog.BadResponse)
}

// truncated aborts an exchange whose response was cut off. The client notices from the framing or a reset.
func (a *attempt) truncated(err error) {
	a.blame()
	reason := accesslog.BackendAbort
	a.x.log.detail = resetDetail(err)
	if isRefusal(err) {
		_, a.x.log.detail = head.Refusal(err)
		reason = accesslog.BadResponse
	}
	a.x.log.setCause(reason, err)
	a.x.abort(accesslog.Backend, reason)
}

// upstreamClosed handles a connection that closed before the response. An idle connection may close just as it is
// reused, so an idempotent request is resent on a new connection. A request that an HTTP/2 server reports as
// unprocessed is resent regardless of its method, the second time to another backend.
func (a *attempt) upstreamClosed(err error) {
	x := a.x
	now := time.Now()
	l := a.conn
	unserved := l.Unserved() && x.Replayable(math.MaxInt64)
	if !a.responded && !a.replayed && (unserved || (a.reused && a.mayReplay())) {
		multiplexed := l.H2Stream != nil
		a.conn, a.replayed = nil, true
		l.Close()
		x.log.phaseBegan = now
		if multiplexed {
			a.getConn()
		} else {
			a.connect()
		}
		return
	}
	x.log.detail = resetDetail(err)
	x.log.setCause(accesslog.BackendAbort, err)
	a.blame()
	if !a.responded && (unserved || a.mayMove()) {
		a.tryNextBackend(accesslog.BackendAbort, now)
		return
	}
	a.fail(502, accesslog.Backend, accesslog.BackendAbort)
}

// mayReplay reports whether a request may be sent again if a reused connection closes. The backend may have executed it.
func (a *attempt) mayReplay() bool {
	switch string(a.x.request.head.Method()) {
	case "PUT", "DELETE":
		return a.mayMove()
	}
	return a.x.request.canResend()
}

// mayMove reports whether a request that its backend has received may go to another backend.
func (a *attempt) mayMove() bool {
	return a.x.request.canResend() && !a.Pool.Options().Connect.NoResend
}

// resetDetail returns the access log detail for an HTTP/2 error or reset, and "" for other errors.
func resetDetail(err error) string {
	switch e := err.(type) {
	case *http2.Error:
		return e.Reason
	case upstreamconn.ResetError:
		return "h2-reset-" + http2.Code(e).Known()
	}
	return ""
}

// backendRemoved moves the request to another backend if it can be resent, and ends it otherwise.
func (a *attempt) backendRemoved(reason accesslog.Reason) {
	x := a.x
	if x.phase == connecting || (x.phase == waiting && !a.responded && a.mayMove()) {
		a.tryNextBackend(reason, time.Now())
		return
	}
	if x.phase == switched {
		x.log.reason = reason
		x.tunnel.Stop(eventloop.ErrStopped, true)
		return
	}
	a.fail(502, accesslog.Weir, reason)
}

// countServerError counts a 5xx against the backend if so configured. A missed gRPC deadline does not count, because
// the client chose the deadline.
func (a *attempt) countServerError() {
	if a.lb.CountErrors && a.x.rpc.mappedStatus(&a.x.response) >= 500 && !a.x.rpc.pastDeadline() {
		a.blame()
	}
}

// countSuccess counts a complete response as a success of the backend, unless a failure was counted.
func (a *attempt) countSuccess() {
	a.countServerError()
	if !a.reported && !a.x.rpc.pastDeadline() {
		a.reported = true
		a.Pool.Succeeded(a.Backend, a.x.response.headAt)
	}
}

// complete ends the attempt after a complete response. If the server sent extra bytes, the connection is closed,
// because the next client would read them as its response.
func (a *attempt) complete() {
	x := a.x
	l := a.conn
	a.conn = nil
	extra, ended := l.Look()
	if extra {
		a.blame()
		x.log.detail = "extra-bytes"
	}
	if x.rpc.awaitsStatus && !x.rpc.pastDeadline() {
		a.blame() // the client also sees the call as failed
	}
	a.countSuccess()
	switch {
	case !x.request.uploaded(l):
		l.Reset() // a normal close would wait for the server to read the rest
	case l.SingleUse() && !ended && string(x.request.head.Method()) == "GET":
		l.Reset() // closing first would block a local port for a minute; with other methods, a reset could lose the body
	case x.response.head.KeepAlive && !extra && !ended && l.Reusable():
		x.worker.PutIdle(l, x.response.headAt)
	default:
		l.Close()
	}
	a.release()
}

// cancel ends the attempt and resets its connection.
func (a *attempt) cancel() {
	a.disarm()
	a.LeaveQueue()
	if l := a.conn; l != nil {
		a.conn = nil
		l.Reset()
	}
	a.release()
}

// release frees the slot on the backend.
func (a *attempt) release() {
	if b := a.Backend; b != nil {
		if a.x.trace.recorded() {
			a.x.trace.recordAttemptSpan(a.x, b)
		}
		a.Backend, a.reported = nil, false
		a.Pool.Release(b)
	}
}

// silentPatience limits the wait for a backend that is down and unresponsive: for the response head if the backend was
// already down when the request was sent, and for more of the response otherwise.
const silentPatience = 10 * time.Second

// backendUnresponsive moves the request away from an unresponsive backend if it can be resent. A response that has
// begun continues as long as it makes progress.
func (a *attempt) backendUnresponsive() {
	x := a.x
	switch {
	case x.phase != connecting && a.Pool.Options().Connect.NoResend: // only the timeouts end the request
	case x.phase == connecting, x.phase == waiting && !a.responded && x.request.canResend():
		a.tryNextBackend(accesslog.BackendDown, time.Now())
	case x.phase == waiting && !x.response.sniffing:
		a.fail(504, accesslog.Backend, accesslog.BackendDown)
	case x.phase == waiting, x.phase == collecting, x.phase == wrapped, x.phase == answering:
		s := newStall(x)
		x.worker.Loop.Arm(&s.timer, x.worker.patience, s)
	}
}

// stall is a timer that ends a response that makes no progress.
type stall struct {
	timer    eventloop.Timer
	x        *Exchange
	gen      uint32 // detects that x was reused
	backend  *upstream.Backend
	progress int64 // the response's progress at the last check
}

func newStall(x *Exchange) *stall {
	return &stall{x: x, gen: x.gen, backend: x.attempt.Backend, progress: x.response.progress()}
}

func (s *stall) Expired(*eventloop.Timer) {
	x := s.x
	if x.gen != s.gen || x.phase == over || x.attempt.Backend != s.backend || !s.backend.Silent() {
		return
	}
	defer x.client.Recover()
	moved := x.response.progress()
	if moved == s.progress && x.client.Stream.HasRoom() { // without room, the client is the slow side
		x.attempt.fail(504, accesslog.Backend, accesslog.BackendDown)
		return
	}
	s.progress = moved
	x.worker.Loop.Arm(&s.timer, x.worker.patience, s)
}
