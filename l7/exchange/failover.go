package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// maxFailovers bounds the failovers of one request because of responses.
const maxFailovers = 8

// Failover uses the main service while that has a usable backend, else the fallback if that has one.
type Failover struct {
	Main, Fallback *Service
	Errors         *Errors // nil = responses do not cause a failover
}

// Errors says which responses of the main service make the request go to the fallback, whatever its method: whoever configures a
// status says that such a request has had no effect. Weir's own responses for a failing service, such as 502 and 504, count too.
type Errors struct {
	Statuses Statuses
	// MaxBody is how many bytes of a request's body are kept to be sent again, framing included; a longer request gets the main
	// service's response. 0 = requests with a body do, negative = DefaultMaxReplay.
	MaxBody int64
}

func (f *Failover) choose(x *Exchange) selection {
	c := f.Main.choose(x)
	if c.offer != sound {
		if d := f.Fallback.choose(x); d.offer > c.offer {
			return d
		}
	}
	if f.Errors != nil && c.offer != nothing {
		c.failovers.add(f)
	}
	return c
}

// attemptFailed ends an attempt without a usable response: by a failover, or as fail does.
func (x *Exchange) attemptFailed(status int, by accesslog.Side, reason accesslog.Reason) {
	x.attempt.failure = reason
	if !x.failOver(status, nil) {
		if x.response.page.on {
			status = x.response.page.status // the error page cannot be had; the client gets the status it was for
		}
		x.fail(status, by, reason)
	}
}

// failOver sends the request to a fallback if there is one for the status and the request can be sent again. rest is the part of
// the response's body that has come. It reports whether it does.
func (x *Exchange) failOver(status int, rest []byte) bool {
	if x.failovers.n == 0 || x.response.status != 0 || x.attempt.failovers == maxFailovers {
		return false
	}
	i, c := x.findFailover(status)
	if c.offer == nothing {
		return false
	}
	for _, outer := range x.failovers.of[i+1 : x.failovers.n] {
		c.failovers.add(outer)
	}
	now := time.Now()
	x.countAttempt(status, now.Sub(x.log.began))
	x.dropConn(rest)
	x.resetAttempts()
	x.attempt.failovers++
	x.client.Progress()
	x.useSelection(c)
	x.pickBackend(now)
	return true
}

// findFailover returns the innermost failover that reacts to the status and has a usable fallback.
func (x *Exchange) findFailover(status int) (i int, c selection) {
	for i, f := range x.failovers.of[:x.failovers.n] {
		if !f.Errors.Statuses.Has(status) || !x.Replayable(f.Errors.MaxBody) {
			continue
		}
		if c := x.choose(f.Fallback); c.offer != nothing {
			return i, c
		}
	}
	return 0, selection{}
}

// dropConn drops the response. The connection can be used again if all of it has come.
func (x *Exchange) dropConn(rest []byte) {
	if l := x.attempt.conn; l != nil && x.response.upstreamStatus != 0 {
		n, err := x.response.body.Scan(rest)
		l.Stream.Unread(rest[n:])
		switch {
		case err != nil:
			x.attempt.blame()
		case x.response.body.Done():
			x.countSuccess()
			if x.request.body.Done() && x.response.head.KeepAlive && l.Reusable() {
				x.attempt.conn = nil
				x.worker.PutIdle(l, x.response.headAt)
			}
		}
	}
	x.detach()
}

// resetAttempts resets the exchange for another service, except for what is logged.
func (x *Exchange) resetAttempts() {
	if x.request.originalHost != "" {
		_ = x.request.head.SetHost(x.request.originalHost) // the original is valid
	}
	x.response.head.Reset()
	x.attempt.triedBefore += len(x.attempt.Tried)
	x.attempt.Reset()
	x.rpc.status = 0
	x.response.upstreamStatus, x.log.lastFailure, x.log.detail = 0, accesslog.Unknown, ""
	x.attempt.reused, x.attempt.replayed, x.attempt.answered = false, false, false
	x.response.sniffing, x.response.flush = false, false
	x.response.headAt = time.Time{}
}
