package exchange

import (
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/route"
)

// descend routes a request among the routers below its own, whose middlewares have seen it: the rules apply to what they have made of it.
func (x *Exchange) descend() {
	x.outcomes = x.nextMiddleware
	found, ok := x.router.Below.Match(x.routed())
	if !ok {
		x.fail(404, accesslog.Weir, accesslog.NoRoute)
		return
	}
	x.router = found.Value
	x.run()
}

// routed returns what rules see of the request. It is valid until the worker routes another one.
func (x *Exchange) routed() *route.Request {
	c, r := x.client, &x.worker.request
	x.worker.fields.head = &x.request.head
	r.Host, r.Path, r.Method = x.request.head.Host(), x.request.head.Path(), x.request.head.Method()
	r.RawQuery, _ = x.request.head.Query()
	r.Client, r.TLS = c.Stream.Remote().Addr(), c.TLS != nil
	return r
}
