package middleware

import (
	"maps"
	"weak"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/l7/exchange"
)

// limiter returns a middleware that calls admit with the client's key. If the criterion separates routers, they still
// share one table, but use different keys in it.
func limiter(name string, by SourceCriterion, hash func([]byte) limit.Key,
	admit func(*exchange.Exchange, limit.Key) exchange.Action) *exchange.Middleware {
	source := newSource(by)
	salted := func(salt limit.Key) *exchange.Middleware {
		return &exchange.Middleware{Name: name, Request: func(x *exchange.Exchange) exchange.Action {
			return admit(x, source.key(x, hash)^salt)
		}}
	}
	m := salted(0)
	if by.PerRouter {
		m.ForRouter = func(router string) *exchange.Middleware { return salted(hash([]byte("router " + router))) }
	}
	return m
}

// oncePerRouter returns a Middleware.ForRouter that builds one middleware for each router, and keeps it as long as a
// route uses it.
func oncePerRouter(build func(router string) *exchange.Middleware) func(string) *exchange.Middleware {
	built, sweepAt := make(map[string]weak.Pointer[exchange.Middleware]), 0
	return func(router string) *exchange.Middleware {
		if m := built[router].Value(); m != nil {
			return m
		}
		if len(built) >= sweepAt {
			maps.DeleteFunc(built, func(_ string, m weak.Pointer[exchange.Middleware]) bool { return m.Value() == nil })
			sweepAt = 2 * len(built)
		}
		m := build(router)
		built[router] = weak.Make(m)
		return m
	}
}
