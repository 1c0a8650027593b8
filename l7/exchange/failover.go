package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// maxFailovers limits how often response statuses can make one request fail over.
const maxFailovers = 8

// Failover uses the main service while that has a usable backend, else the fallback if that has one.
type Failover struct {
	Main, Fallback *Service
	Errors         *Errors // nil = responses do not cause a failover
}

// Errors selects the responses of the main service that cause a failover. The request is resent regardless of its
// method: a listed status is taken to mean that it had no effect. Responses that weir generates, such as 502, count.
type Errors struct {
	Statuses Statuses
	// MaxBody is how many bytes of a request body are kept for resending, framing included. A longer request gets the
	// main service's response. Zero keeps nothing, and a negative value means DefaultMaxReplay.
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

// fail ends an attempt that has no usable response. It fails over if possible, and fails the exchange if not.
func (a *attempt) fail(status int, by accesslog.Side, reason accesslog.Reason) {
	a.failure = reason
	if !a.failOver(status, nil) {
		a.x.fail(a.x.response.clientStatus(status), by, reason) // a failed error page keeps the original status
	}
}

// failOver resends the request to a fallback for the status, if possible, and reports whether it did. rest is the part
// of the response body received so far.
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
	a.updateCounters(status, now.Sub(a.x.log.began))
	a.releaseConn(rest)
	a.restart()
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

// replayLimit returns how many bytes of the request body to keep for further attempts.
func (a *attempt) replayLimit() (limit int64) {
	if a.lb.Transport.HTTP2 != upstreamconn.NoHTTP2 {
		limit = unprocessedKept
	}
	for _, f := range a.failovers.of[:a.failovers.n] {
		limit = max(limit, resolveMaxBody(f.Errors.MaxBody))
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
