package exchange

import (
	"errors"
	"slices"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// alternatives is a range of a router's middlewares, of which only one has to admit the request.
type alternatives struct {
	current, end int  // indexes; end is zero outside such a range
	refused      bool // the previous alternative has refused the request, and the chain has yet to continue
}

// AnyOf returns a middleware that turns the next n middlewares of a router into alternatives. The first one that admits
// a request skips the others. If none does, the client gets the response of the last one.
func AnyOf(name string, n int) *Middleware {
	return &Middleware{Name: name, Request: func(x *Exchange) Action {
		c := &x.chain
		c.anyOf = alternatives{current: c.next, end: min(c.next+n, len(x.router.Middlewares))}
		for _, m := range x.router.Middlewares[c.next:c.anyOf.end] {
			if m.DropIdentity != nil {
				m.DropIdentity(x.Head())
			}
		}
		return Next
	}}
}

// hasNext reports whether a middleware remains. It skips the alternatives to one that has admitted the request.
func (c *chain) hasNext(x *Exchange) bool {
	if a := &c.anyOf; a.end > 0 {
		a.refused = false
		if c.next > a.current {
			c.next, a.end = a.end, 0
		}
	}
	return c.next < len(x.router.Middlewares)
}

// tryAlternative reports whether a middleware's response is discarded, because an alternative remains.
func (c *chain) tryAlternative(x *Exchange) bool {
	if c.next >= c.anyOf.end {
		return false
	}
	c.anyOf.current, c.anyOf.refused = c.next, true
	x.log.detail, x.log.refusedUser = "", ""
	x.SetCause(nil)
	return true
}

const maxReroutes = 10

var (
	errRerouteLoop   = errors.New("the request was rerouted more than 10 times")
	errRerouteTarget = errors.New("no router with the same reroute point matches the rewritten request")
)

// Reroute selects the router again, and continues after the last middleware with ReroutePoint that has run. Both
// routers must have the same middlewares up to that point, so that none is skipped, and a router receives rerouted
// requests only if it opts in. For Request hooks, which return the result.
func Reroute(x *Exchange) Action {
	c := &x.chain
	c.anyOf = alternatives{}
	if c.reroutes++; c.reroutes > maxReroutes {
		x.SetCause(errRerouteLoop)
		x.Reject(500, accesslog.Internal)
		return Answered
	}
	shared := x.router.Middlewares[:c.next]
	for len(shared) > 0 && !shared[len(shared)-1].ReroutePoint {
		shared = shared[:len(shared)-1]
	}
	n, in, t := len(shared), x.request.routeInput(x.set), x.client.TLS
	found, ok := x.set.Table.Match(in)
	var router *Router
	if ok {
		c.paths.reset()
		var err error
		if router, err = x.selectRouter(x.set.Table, found); err != nil {
			return rejectPath(x, err)
		}
	}
	if !ok || n == 0 || len(router.Middlewares) < n || !slices.Equal(router.Middlewares[:n], shared) ||
		(c.calls != nil && c.calls.index >= n) ||
		(t != nil && !x.set.secures(in.Hostname(), router, t.Config, t.Options)) {
		x.SetCause(errRerouteTarget)
		x.Reject(404, accesslog.NoRoute)
		return Answered
	}
	x.router, x.log.observability, c.next = router, router.Observability, n
	return Next
}

// Drop denies a request without a response: it resets the connection or the stream. For Request hooks.
func Drop(x *Exchange) {
	if x.phase == routing && !x.chain.tryAlternative(x) {
		x.log.middleware = x.chain.current(x)
		x.abort(accesslog.Weir, accesslog.Denied)
	}
}
