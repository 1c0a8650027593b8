package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// Latency is the time from the start of the attempt to the response head, excluding any delay that weir adds.
func (x *Exchange) Latency(now time.Time) time.Duration {
	if x.response.upstreamStatus != 0 {
		now = x.response.headAt
	}
	return now.Sub(x.attempt.startTime())
}

// Attempts is how often the request was sent to its service, or 0 while an error page is fetched. For Outcome hooks.
func (x *Exchange) Attempts() int {
	if x.response.page.on {
		return 0
	}
	return x.attempt.count
}

// Unserved reports whether no server has processed the request: none was reached, or it declined the gRPC call. status
// is the argument of the Outcome hook.
func (x *Exchange) Unserved(status int) bool {
	return (x.response.upstreamStatus == 0 && (status == 502 || status == 504)) || x.rpc.declined(&x.response)
}

// MayHaveActed reports whether a server may have processed the request.
func (x *Exchange) MayHaveActed() bool {
	return !x.attempt.sentAt.IsZero() && !x.rpc.declined(&x.response)
}

// Retry drops the response and resends the request to its service after wait. If the retry budget is exhausted, it does
// nothing and returns false. For Outcome hooks, which pass their status and return the result.
func (x *Exchange) Retry(status int, wait time.Duration) bool {
	if !x.attempt.takeRetry(time.Now()) {
		return false
	}
	x.chain.outcomes = x.chain.next
	x.attempt.retryAfter(status, wait)
	return true
}

func (a *attempt) retryAfter(status int, wait time.Duration) {
	now := a.dropResponse(status)
	a.count++
	a.began = now
	if wait <= 0 {
		a.resend()
		return
	}
	a.x.phase = pausing
	a.arm(wait)
}

// dropResponse drops the response and releases the backend.
func (a *attempt) dropResponse(status int) (now time.Time) {
	now = time.Now()
	if a.service != nil {
		a.updateCounters(status, now.Sub(a.startTime()))
	}
	a.releaseConn(a.x.response.unparsed)
	a.x.response.unparsed = nil
	a.restart()
	a.x.client.Progress()
	return now
}

func (a *attempt) resend() { a.sendTo(a.x.router.Service, 503, time.Now()) }

// sendTo selects a backend of the service. If there is none, the exchange fails with the status.
func (a *attempt) sendTo(v *Service, status int, now time.Time) {
	c := a.x.choose(v)
	a.useSelection(c)
	if c.offer == nothing {
		a.x.fail(status, accesslog.Weir, accesslog.NoBackend)
		return
	}
	a.pickBackend(now)
}

// ServePage replaces the response with one from the service v, which the client gets with the status shown. edit adapts
// the request for v. The rest of the request body is dropped. For Outcome hooks, which pass their status and then
// return true.
func (x *Exchange) ServePage(status, shown int, v *Service, edit func(*head.Head) error) {
	counted := x.response.page.counted || x.attempt.service == nil || x.attempt.service == x.router.Service
	x.response.page = page{on: true, status: shown, counted: counted}
	x.log.replaced = nil
	if x.response.upstreamStatus == 0 && shown >= 500 {
		x.log.replaced = &accesslog.Replaced{Reason: x.log.reason, Detail: x.log.detail, Err: x.log.cause()}
	}
	now := x.attempt.dropResponse(status)
	x.chain.next = x.chain.outcomes + 1
	x.mirroring.send(x)
	x.mirroring.pending = 0
	x.request.dropBody()
	if err := edit(&x.request.head); err != nil {
		x.log.setCause(accesslog.NoBackend, err)
		x.fail(shown, accesslog.Weir, accesslog.NoBackend)
		return
	}
	x.attempt.sendTo(v, shown, now)
}

// releaseConn releases the backend. The connection is reused if rest completes the response.
func (a *attempt) releaseConn(rest []byte) {
	x := a.x
	if l := a.conn; l != nil && x.response.upstreamStatus != 0 {
		n, err := x.response.body.Scan(rest)
		l.Stream.Unread(rest[n:])
		switch {
		case err != nil:
			a.blame()
		case x.response.body.Done():
			a.countSuccess()
			if x.request.forwarded() && x.response.head.KeepAlive && l.Reusable() {
				a.conn = nil
				x.worker.PutIdle(l, x.response.headAt)
			}
		}
	}
	x.detach()
}

// restart prepares for a new selection. It keeps the totals for the access log.
func (a *attempt) restart() {
	a.x.request.restoreHost()
	a.x.response.reset()
	a.triedBefore += len(a.Tried)
	a.Reset()
	a.x.rpc.status, a.x.log.detail, a.lastFailure = 0, "", accesslog.Unknown
	a.x.log.err = nil
	a.reused, a.replayed, a.responded = false, false, false
}
