package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// Latency is the time from the attempt's start to the response's head, not counting how long weir holds the head back.
func (x *Exchange) Latency(now time.Time) time.Duration {
	if x.response.upstreamStatus != 0 {
		now = x.response.headAt
	}
	return now.Sub(x.attempt.attempted())
}

// Attempts is how often the request was sent to its service; 0 = never, or an error page is being fetched. For Outcome hooks.
func (x *Exchange) Attempts() int {
	if x.response.page.on {
		return 0
	}
	return x.attempt.count
}

// Unserved reports whether no server has processed the request: none was reached, or it has declined the gRPC call. status is that
// of the Outcome hook.
func (x *Exchange) Unserved(status int) bool {
	return x.response.upstreamStatus == 0 && (status == 502 || status == 504) || x.rpc.declined(&x.response)
}

// MayHaveActed reports whether a server may have processed the request.
func (x *Exchange) MayHaveActed() bool {
	return !x.attempt.sentAt.IsZero() && !x.rpc.declined(&x.response)
}

// Retry drops the response and sends the request to its service again after a while. It returns false, and does nothing, if the
// retry budget is used up. For Outcome hooks, which return its result; status is theirs.
func (x *Exchange) Retry(status int, wait time.Duration) bool {
	if !x.attempt.takeRetry(time.Now()) {
		return false
	}
	x.chain.outcomes = x.chain.next
	x.attempt.retryAfter(status, wait)
	return true
}

// retryAfter is Retry without the budget.
func (a *attempt) retryAfter(status int, wait time.Duration) {
	now := a.dropResponse(status)
	a.count++
	a.began = now
	if wait <= 0 {
		a.sendAgain()
		return
	}
	a.x.phase = pausing
	a.arm(wait)
}

// dropResponse drops the response and releases the backend.
func (a *attempt) dropResponse(status int) (now time.Time) {
	now = time.Now()
	if a.service != nil {
		a.countAttempt(status, now.Sub(a.attempted()))
	}
	a.dropConn(a.x.response.unparsed)
	a.x.response.unparsed = nil
	a.resetAttempts()
	a.x.client.Progress()
	return now
}

// sendAgain has the service choose again.
func (a *attempt) sendAgain() { a.sendTo(a.x.router.Service, 503, time.Now()) }

// sendTo has a service choose. status is for a service without a backend.
func (a *attempt) sendTo(v *Service, status int, now time.Time) {
	c := a.x.choose(v)
	a.useSelection(c)
	if c.offer == nothing {
		a.x.fail(status, accesslog.Weir, accesslog.NoBackend)
		return
	}
	a.pickBackend(now)
}

// ServePage drops the response, and sends the client another service's response with the status shown. edit turns the request into
// the one for that service. What the client still sends of its body is dropped. For Outcome hooks, which return true after it;
// status is theirs.
func (x *Exchange) ServePage(status, shown int, v *Service, edit func(*head.Head) error) {
	x.response.page = page{on: true, status: shown, counted: x.response.page.counted || x.attempt.service == nil || x.attempt.service == x.router.Service}
	now := x.attempt.dropResponse(status)
	x.chain.next = x.chain.outcomes + 1
	x.mirroring.sendMirrors(x)
	x.mirroring.pending = 0
	x.request.dropBody()
	if err := edit(&x.request.head); err != nil {
		x.fail(shown, accesslog.Weir, accesslog.NoBackend)
		return
	}
	x.attempt.sendTo(v, shown, now)
}

// dropConn drops the response. The connection can be used again if all of it has come.
func (a *attempt) dropConn(rest []byte) {
	x := a.x
	if l := a.conn; l != nil && x.response.upstreamStatus != 0 {
		n, err := x.response.body.Scan(rest)
		l.Stream.Unread(rest[n:])
		switch {
		case err != nil:
			a.blame()
		case x.response.body.Done():
			a.countSuccess()
			if x.request.body.Done() && x.response.head.KeepAlive && l.Reusable() {
				a.conn = nil
				x.worker.PutIdle(l, x.response.headAt)
			}
		}
	}
	x.detach()
}

// resetAttempts resets the exchange for another service, except for what is logged.
func (a *attempt) resetAttempts() {
	a.x.request.restoreHost()
	a.x.response.reset()
	a.triedBefore += len(a.Tried)
	a.Reset()
	a.x.rpc.status, a.x.log.detail, a.lastFailure = 0, "", accesslog.Unknown
	a.reused, a.replayed, a.answered = false, false, false
}
