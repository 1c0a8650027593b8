package exchange

import (
	"slices"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// outcome calls the Outcome hooks of the middlewares that have seen the request, last first, and reports whether one has dropped
// the response. rest is the part of its body that has come. The middleware that has answered itself is not called.
func (x *Exchange) outcome(status int, rest []byte) bool {
	if x.router == nil || x.response.status != 0 {
		return false
	}
	x.response.unparsed = rest
	for i, m := range slices.Backward(x.router.Middlewares[:x.outcomes]) {
		if m.Outcome == nil {
			continue
		}
		x.outcomes = i // it is called once, unless the request is sent anew
		led := false
		switch back := x.worker.guard(func() { led = m.Outcome(x, status) }); {
		case !back:
			x.nextMiddleware, x.outcomes = 0, 0
			x.fail(500, accesslog.Weir, accesslog.Internal)
			return true
		case led:
			return true
		}
	}
	x.response.unparsed = nil
	return false
}

// attempted is when the current attempt began.
func (x *Exchange) attempted() time.Time {
	if !x.attempt.began.IsZero() {
		return x.attempt.began
	}
	return x.log.began.Add(max(x.log.routed, 0))
}

// Latency is the time from the attempt's start to the response's head, not counting how long weir holds the head back.
func (x *Exchange) Latency(now time.Time) time.Duration {
	if x.response.upstreamStatus != 0 {
		now = x.response.headAt
	}
	return now.Sub(x.attempted())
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
	return x.response.upstreamStatus == 0 && (status == 502 || status == 504) || x.declined()
}

// MayHaveActed reports whether a server may have processed the request.
func (x *Exchange) MayHaveActed() bool { return !x.attempt.sentAt.IsZero() && !x.declined() }

// Retry drops the response and sends the request to its service again after a while. It returns false, and does nothing, if the
// retry budget is used up. For Outcome hooks, which return its result; status is theirs.
func (x *Exchange) Retry(status int, wait time.Duration) bool {
	if !x.attempt.takeRetry(time.Now()) {
		return false
	}
	x.retryAfter(status, wait)
	return true
}

// retryAfter is Retry without the budget.
func (x *Exchange) retryAfter(status int, wait time.Duration) {
	now := x.dropResponse(status)
	x.outcomes = x.nextMiddleware
	x.attempt.count++
	x.attempt.began = now
	if wait <= 0 {
		x.sendAgain()
		return
	}
	x.phase = pausing
	x.worker.Loop.Arm(&x.attempt.timer, wait, x)
}

// dropResponse drops the response and releases the backend.
func (x *Exchange) dropResponse(status int) (now time.Time) {
	now = time.Now()
	if x.service != nil {
		x.countAttempt(status, now.Sub(x.attempted()))
	}
	x.dropConn(x.response.unparsed)
	x.response.unparsed = nil
	x.resetAttempts()
	x.client.Progress()
	return now
}

// sendAgain has the service choose again.
func (x *Exchange) sendAgain() {
	c := x.choose(x.router.Service)
	x.useSelection(c)
	if c.offer == nothing {
		x.fail(503, accesslog.Weir, accesslog.NoBackend)
		return
	}
	x.pickBackend(time.Now())
}
