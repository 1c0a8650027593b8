package middleware

import (
	"math"
	"math/rand/v2"
	"time"

	"github.com/weirlb/weir/l7/exchange"
)

// RetryOptions configure a retry middleware.
type RetryOptions struct {
	Attempts        int               // maximum number of attempts, the first included
	InitialInterval time.Duration     // pause before the second attempt; it grows to twice that for the last. 0 = no pause
	Timeout         time.Duration     // no attempt starts later than this after the first; 0 = no limit
	AttemptTimeout  time.Duration     // of each attempt, see Exchange.LimitAttempts; 0 = no limit
	Statuses        exchange.Statuses // statuses to retry, in addition to failures to reach the service
	MaxBody         int64             // bytes of the request body that are kept for a retry, framing included; negative = DefaultMaxReplay

	IgnoreNetworkErrors bool // do not retry failures to reach the service
	AnyMethod           bool // also retry requests that may have had an effect and are not idempotent
}

// Retry returns a middleware that sends a request again if the service could not be reached or answered with one of the
// statuses. Load balancers have tried other backends before that, where allowed. A request that was sent is only
// retried if its method is idempotent (RFC 9110 section 9.2.2) or AnyMethod is set, and if its body was kept. A gRPC
// call answered with only UNAVAILABLE counts as not sent. Retries use the pool's retry budget. Of several nested Retry
// middlewares, the one with the most attempts applies.
func Retry(name string, o RetryOptions) *exchange.Middleware {
	return &exchange.Middleware{
		Name: name,
		Request: func(x *exchange.Exchange) exchange.Action {
			x.KeepBody(o.MaxBody)
			if o.AttemptTimeout > 0 {
				x.LimitAttempts(o.AttemptTimeout)
			}
			return exchange.Next
		},
		Outcome: func(x *exchange.Exchange, status int) bool {
			wait := backoff(x.Attempts(), o.Attempts, o.InitialInterval, rand.Float64())
			if !o.mayRetry(x, status) || (o.Timeout > 0 && time.Since(x.Routed())+wait > o.Timeout) {
				return false
			}
			return x.Retry(status, wait)
		},
	}
}

// mayRetry reports whether a request may be retried after a response with that status.
func (o *RetryOptions) mayRetry(x *exchange.Exchange, status int) bool {
	if n := x.Attempts(); n == 0 || n >= o.Attempts || status < 200 {
		return false
	}
	if !((x.Unserved(status) && !o.IgnoreNetworkErrors) || o.Statuses.Has(status)) {
		return false
	}
	return (o.AnyMethod || !x.MayHaveActed() || exchange.Idempotent(x.Head().Method())) && x.Replayable(o.MaxBody)
}

// backoff returns the pause after an attempt, counted from 1. It grows from initial to twice that, with a jitter of ±50
// percent so that clients do not retry in step. random is between 0 and 1.
func backoff(attempt, attempts int, initial time.Duration, random float64) time.Duration {
	if attempts < 2 || initial <= 0 {
		return 0
	}
	grown := float64(initial) * math.Pow(2, float64(attempt-1)/float64(attempts-1))
	return time.Duration(min(grown, 2*float64(initial)) * (0.5 + random))
}
