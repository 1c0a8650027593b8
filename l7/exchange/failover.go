package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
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
func (a *attempt) attemptFailed(status int, by accesslog.Side, reason accesslog.Reason) {
	a.failure = reason
	if !a.failOver(status, nil) {
		a.x.fail(a.x.response.clientStatus(status), by, reason) // if the error page cannot be had, the client gets the status it was for
	}
}

// failOver sends the request to a fallback if there is one for the status and the request can be sent again. rest is the part of
// the response's body that has come. It reports whether it does.
func (a *attempt) failOver(status int, rest []byte) bool {
	if a.failovers.n == 0 || a.x.response.status != 0 || a.failedOver == maxFailovers {
		return false
	}
	i, c := a.findFailover(status)
	if c.offer == nothing {
		return false
	}
	for _, outer := range a.failovers.of[i+1 : a.failovers.n] {
		c.failovers.add(outer)
	}
	now := time.Now()
	a.countAttempt(status, now.Sub(a.x.log.began))
	a.dropConn(rest)
	a.resetAttempts()
	a.failedOver++
	a.x.client.Progress()
	a.useSelection(c)
	a.pickBackend(now)
	return true
}

// findFailover returns the innermost failover that reacts to the status and has a usable fallback.
func (a *attempt) findFailover(status int) (i int, c selection) {
	for i, f := range a.failovers.of[:a.failovers.n] {
		if !f.Errors.Statuses.Has(status) || !a.x.Replayable(f.Errors.MaxBody) {
			continue
		}
		if c := a.x.choose(f.Fallback); c.offer != nothing {
			return i, c
		}
	}
	return 0, selection{}
}

// replayLimit is how much of the body further attempts need.
func (a *attempt) replayLimit() (limit int64) {
	if a.lb.Transport.HTTP2 != upstreamconn.NoHTTP2 {
		limit = unprocessedKept
	}
	for _, f := range a.failovers.of[:a.failovers.n] {
		limit = max(limit, allowance(f.Errors.MaxBody))
	}
	return limit
}

// Statuses is a set of status codes. Its zero value is empty.
type Statuses struct{ bits [16]uint64 }

// Add adds the codes from first to last, as far as they are valid.
func (s *Statuses) Add(first, last int) {
	for code := max(first, 100); code <= min(last, 999); code++ {
		s.bits[code/64] |= 1 << (code % 64)
	}
}

// Has reports whether the code is in the set.
func (s *Statuses) Has(code int) bool {
	return code >= 0 && code <= 999 && s.bits[code/64]>>(code%64)&1 != 0
}
