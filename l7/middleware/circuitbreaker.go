package middleware

import (
	"log/slog"
	"time"

	"github.com/weirlb/weir/internal/rule/expression"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
)

// CircuitBreakerOptions configure a circuitBreaker middleware.
type CircuitBreakerOptions struct {
	Expression       string        // condition that opens the breaker, with the functions of [expression.Breaker]
	CheckPeriod      time.Duration // between two evaluations of Expression
	FallbackDuration time.Duration // how long the breaker stays open
	RecoveryDuration time.Duration // how long it then stays half-open, while the share of admitted requests grows
	ResponseCode     int           // status of the response to rejected requests
	PerRouter        bool          // each router has a circuit of its own
}

// CircuitBreaker returns a middleware that rejects requests for a while after the expression has matched the recent
// responses, and then admits a growing share of them. Latency is measured to the response head. Requests that the
// client aborted, or that broke HTTP, are not counted. loops is the number of event loops of the server; now is the
// start of the middleware's clock. The error is the expression's.
func CircuitBreaker(name string, o CircuitBreakerOptions, loops int, log *slog.Logger, now time.Time) (*exchange.Middleware, error) {
	condition, err := expression.Parse(o.Expression, expression.Breaker())
	if err != nil {
		return nil, err
	}
	m := circuitBreaker(name, newCircuit(condition, o, loops), o.ResponseCode, log, now)
	if o.PerRouter {
		m.ForRouter = oncePerRouter(func(router string) *exchange.Middleware {
			return circuitBreaker(name, newCircuit(condition, o, loops), o.ResponseCode, log.With("router", router), now)
		})
	}
	return m, nil
}

func circuitBreaker(name string, c *circuit, rejectStatus int, log *slog.Logger, now time.Time) *exchange.Middleware {
	report := func(changed *breakerPeriod) {
		if changed != nil {
			log.Warn("circuit breaker changed state", "middleware", name, "state", changed.state.String())
		}
	}
	return &exchange.Middleware{
		Name: name,
		Request: func(x *exchange.Exchange) exchange.Action {
			pass, changed := c.admit(x.Now().Sub(now))
			report(changed)
			if pass {
				return exchange.Next
			}
			x.Reject(rejectStatus, accesslog.CircuitOpen)
			return exchange.Answered
		},
		Outcome: func(x *exchange.Exchange, status int) bool {
			at := time.Now()
			report(c.record(x.Loop(), max(at.Sub(now), 0), status, x.Latency(at)))
			return false
		},
	}
}
