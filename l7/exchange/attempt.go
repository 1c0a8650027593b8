package exchange

import (
	"math"
	"net/netip"
	"time"

	tries "github.com/weirlb/weir/internal/attempt"
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// attempt is one try to have the request answered by a backend, and what is known of the tries before it.
type attempt struct {
	tries.Attempt
	selection
	x      *Exchange
	conn   *upstreamconn.Conn
	timer  eventloop.Timer // of the current phase
	sentAt time.Time
	limit  time.Duration // 0 = none
	until  time.Time     // when the attempt has to be over, if the exchange limits that

	reused      bool             // conn has served other requests
	replayed    bool             // sent on an idle connection that turned out to be closed
	answered    bool             // the backend has sent something
	reported    bool             // counted for or against the backend
	failure     accesslog.Reason // why it failed
	lastFailure accesslog.Reason // of an attempt

	count       int           // attempts requested by middlewares, including the first
	began       time.Time     // when the latest of those began
	triedBefore int           // how many of tried belong to the service before the last failover
	failedOver  int           // because of responses
	queued      time.Duration // waiting for slots
	dialled     time.Duration // sum of all dials
}

func (a *attempt) arm(d time.Duration) { a.x.worker.Loop.Arm(&a.timer, d, a.x) }
func (a *attempt) disarm()             { a.x.worker.Loop.Disarm(&a.timer) }

// blame counts a failure against the backend, once for each attempt.
func (a *attempt) blame() {
	if a.Backend == nil || a.reported {
		return
	}
	a.reported = true
	if a.conn == nil || a.conn.Accountable() {
		a.Pool.Failed(a.Backend, time.Now())
	}
}

// takeRetry takes one from the retry budget of the last pool, and reports whether there was one.
func (a *attempt) takeRetry(now time.Time) bool { return a.Pool == nil || a.Pool.AllowRetry(now) }

// sending notes that the request is being sent.
func (a *attempt) sending() {
	a.answered, a.sentAt = false, time.Now()
	a.conn.Served++
	if a.lb.Transport.HTTP2 == upstreamconn.OnlyHTTP2 && a.conn.H2Stream == nil {
		a.reported = true // a server that speaks HTTP/2 alone works, although it cannot answer this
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

// useSelection applies a selection.
func (a *attempt) useSelection(c selection) { a.x.phase, a.selection = choosing, c }

// attempted is when the current attempt began.
func (a *attempt) attempted() time.Time {
	if !a.began.IsZero() {
		return a.began
	}
	return a.x.Routed()
}

// startTimeouts starts the response timeout when the server has the whole request, and the one for 100 (Continue).
func (a *attempt) startTimeouts() {
	switch {
	case a.x.phase != waiting:
		return
	case a.x.request.awaitsContinue:
		a.arm(continueWait)
		return
	case !a.x.request.body.Done():
		return
	}
	d := a.lb.Transport.ResponseTimeout
	if most := a.x.worker.patience; a.Backend.Silent() && (d <= 0 || d > most) {
		d = most
	}
	if most := a.limit; most > 0 {
		a.until = time.Now().Add(most)
		if d <= 0 || d > most {
			d = most
		}
	}
	if d > 0 {
		a.arm(d)
	}
}

// responseTimedOut ends an exchange without a response in time.
func (a *attempt) responseTimedOut() {
	a.blame()
	a.attemptFailed(504, accesslog.Backend, accesslog.ResponseTimeout)
}

// answerTimedOut ends an exchange without a response head in the entrypoint's AnswerTimeout, and reports whether it has. gRPC calls
// have deadlines instead.
func (a *attempt) answerTimedOut() bool {
	x := a.x
	most := x.set.AnswerTimeout
	if most <= 0 || x.phase != waiting || x.rpc.is || a.timer.Armed() || x.waitsForClient() || x.client.SinceProgress() < most {
		return false
	}
	a.responseTimedOut()
	return true
}

// badResponse ends an exchange with a malformed response.
func (a *attempt) badResponse(err error) {
	a.blame()
	_, a.x.log.detail = head.Refusal(err)
	a.attemptFailed(502, accesslog.Backend, accesslog.BadResponse)
}

// truncated ends an exchange whose response broke off. The client sees it by the framing or a reset.
func (a *attempt) truncated(err error) {
	a.blame()
	reason := accesslog.BackendAbort
	a.x.log.detail = whyLost(err)
	if isRefusal(err) {
		_, a.x.log.detail = head.Refusal(err)
		reason = accesslog.BadResponse
	}
	a.x.abort(accesslog.Backend, reason)
}

// upstreamClosed handles a backend that has closed the connection before its response. An idle connection may have been closed
// just when it was used: then the request is sent again on a new one, if it is idempotent. If an HTTP/2 server says that it has
// not processed the request, it is sent again whatever its method, the second time to another backend.
func (a *attempt) upstreamClosed(err error) {
	x := a.x
	now := time.Now()
	l := a.conn
	unserved := l.Unserved() && x.Replayable(math.MaxInt64)
	if !a.answered && !a.replayed && (unserved || a.reused && x.request.safe()) {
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
	x.log.detail = whyLost(err)
	a.blame()
	if !a.answered && (unserved || x.request.safe()) {
		a.tryAnother(accesslog.BackendAbort, now)
		return
	}
	a.attemptFailed(502, accesslog.Backend, accesslog.BackendAbort)
}

// whyLost is the detail for the access log of how an HTTP/2 server has ended a response; empty for others.
func whyLost(err error) string {
	switch e := err.(type) {
	case *http2.Error:
		return e.Reason
	case upstreamconn.ResetError:
		return "h2-reset-" + http2.Code(e).Known()
	}
	return ""
}

// backendRemoved leaves a backend that is removed: for another one, if the request can be sent again.
func (a *attempt) backendRemoved(reason accesslog.Reason) {
	x := a.x
	if x.phase == connecting || x.phase == waiting && !a.answered && x.request.safe() {
		a.tryAnother(reason, time.Now())
		return
	}
	if x.phase == switched {
		x.log.reason = reason
		x.tunnel.Stop(eventloop.ErrStopped, true)
		return
	}
	a.attemptFailed(502, accesslog.Weir, reason)
}

// countServerError counts a 5xx against the backend if that is configured. A missed gRPC deadline is the client's choice and does not
// count.
func (a *attempt) countServerError() {
	if a.lb.CountErrors && a.x.rpc.mappedStatus(&a.x.response) >= 500 && !a.x.rpc.pastDeadline() {
		a.blame()
	}
}

// countSuccess counts a complete response as a success of the backend, unless a failure was counted.
func (a *attempt) countSuccess() {
	if a.countServerError(); !a.reported && !a.x.rpc.pastDeadline() {
		a.reported = true
		a.Pool.Succeeded(a.Backend, a.x.response.headAt)
	}
}

// succeed ends the attempt after the whole response. A server that sends more than that loses its connection: the next client
// would take it for a response.
func (a *attempt) succeed() {
	x := a.x
	l := a.conn
	a.conn = nil
	extra, ended := l.Look()
	if extra {
		a.blame()
		x.log.detail = "extra-bytes"
	}
	if x.rpc.awaitsStatus && !x.rpc.pastDeadline() {
		a.blame() // the call has failed for its client, too
	}
	a.countSuccess()
	switch {
	case !x.request.uploaded(l):
		l.Reset() // a normal close would wait for what the server does not read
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

// release releases the slot on the backend.
func (a *attempt) release() {
	if b := a.Backend; b != nil {
		if a.x.trace.recorded() {
			a.x.trace.recordAttemptSpan(a.x, b)
		}
		a.Backend, a.reported = nil, false
		a.Pool.Release(b)
	}
}
