package plan

import (
	"slices"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/middleware"
)

// Middlewares that handle failed requests.

type retryPlan struct{ options middleware.RetryOptions }

func retryPlanOf(r *config.Retry) retryPlan {
	return retryPlan{middleware.RetryOptions{
		Attempts: r.Attempts, InitialInterval: time.Duration(r.InitialInterval), Timeout: time.Duration(r.Timeout), AttemptTimeout: time.Duration(r.AttemptTimeout),
		Statuses: statusesOf(r.Status), MaxBody: int64(r.MaxRequestBodyBytes),
		IgnoreNetworkErrors: r.DisableRetryOnNetworkError, AnyMethod: r.RetryNonIdempotentMethod,
	}}
}

func (p retryPlan) Build(name string, _ MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.Retry(name, p.options), nil
}

type circuitBreakerPlan struct {
	options middleware.CircuitBreakerOptions
}

func circuitBreakerPlanOf(b *config.CircuitBreaker) circuitBreakerPlan {
	return circuitBreakerPlan{middleware.CircuitBreakerOptions{
		Expression: b.Expression, CheckPeriod: time.Duration(b.CheckPeriod), FallbackDuration: time.Duration(b.FallbackDuration),
		RecoveryDuration: time.Duration(b.RecoveryDuration), ResponseCode: b.ResponseCode,
	}}
}

func (p circuitBreakerPlan) Build(name string, b MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.CircuitBreaker(name, p.options, b.Server.Loops(), b.Server.Log(), b.Now)
}

// errorPagesPlan replaces responses with pages of another service.
type errorPagesPlan struct {
	service  string
	statuses exchange.Statuses
	rewrites []middleware.StatusRewrite
	query    string
	headers  []string
}

func errorPagesPlanOf(e *config.ErrorPages) errorPagesPlan {
	p := errorPagesPlan{service: e.Service, statuses: statusesOf(e.Status), query: e.Query, headers: slices.Clone(e.ErrorRequestHeaders)}
	for _, r := range e.Rewrites() {
		p.rewrites = append(p.rewrites, middleware.StatusRewrite{First: r.From.First, Last: r.From.Last, To: r.To})
	}
	return p
}

func (p errorPagesPlan) Build(name string, b MiddlewareBuild) (*exchange.Middleware, error) {
	return middleware.ErrorPages(name, middleware.ErrorPagesOptions{
		Statuses: p.statuses, Rewrites: p.rewrites, Service: b.Services[p.service], Query: p.query, Headers: p.headers,
	}), nil
}

func statusesOf(ranges []config.StatusRange) (s exchange.Statuses) {
	for _, r := range ranges {
		s.Add(r.First, r.Last)
	}
	return s
}
