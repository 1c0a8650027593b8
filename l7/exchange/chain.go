package exchange

import (
	"slices"

	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// chain is the progress of an exchange through the middlewares of its router, and what they keep.
type chain struct {
	next      int               // index of the next middleware to call
	outcomes  int               // how many of the middlewares called so far still get the Outcome
	suspended bool              // a middleware has returned Wait
	slots     []limitSlot       // released at the end
	values    []middlewareValue // kept by middlewares
}

// onRequest calls the remaining middlewares, and reports whether all have returned Next.
func (c *chain) onRequest(x *Exchange) bool {
	for c.next < len(x.router.Middlewares) {
		m := x.router.Middlewares[c.next]
		c.next++ // all that were called see the response
		c.outcomes = c.next - 1
		if m.Request == nil {
			continue
		}
		action := Answered
		if !x.worker.guard(func() { action = m.Request(x) }) {
			x.fail(500, accesslog.Weir, accesslog.Internal)
			return false
		}
		switch action {
		case Answered:
			if x.phase == routing {
				x.fail(500, accesslog.Weir, accesslog.Internal) // it has not answered
			}
			return false
		case Wait:
			c.suspended = true
			return false
		}
	}
	return true
}

func (c *chain) resume(x *Exchange, gen uint32, err error, then func()) {
	if x.gen != gen || x.phase != routing || !c.suspended {
		return
	}
	defer x.client.Recover()
	c.suspended = false
	x.client.Progress()
	if err != nil {
		x.worker.Panicked(err)
		x.fail(500, accesslog.Weir, accesslog.Internal)
		return
	}
	if x.worker.guard(then) {
		return
	}
	if x.phase != routing {
		x.client.CloseBroken()
		return
	}
	x.fail(500, accesslog.Weir, accesslog.Internal)
}

// outcome calls the Outcome hooks of the middlewares that have seen the request, last first, and reports whether one has dropped
// the response. rest is the part of its body that has come. The middleware that has answered itself is not called.
func (c *chain) outcome(x *Exchange, status int, rest []byte) bool {
	if x.router == nil || x.response.status != 0 {
		return false
	}
	x.response.unparsed = rest
	for i, m := range slices.Backward(x.router.Middlewares[:c.outcomes]) {
		if m.Outcome == nil {
			continue
		}
		c.outcomes = i // it is called once, unless the request is sent anew
		led := false
		switch back := x.worker.guard(func() { led = m.Outcome(x, status) }); {
		case !back:
			c.next, c.outcomes = 0, 0
			x.fail(500, accesslog.Weir, accesslog.Internal)
			return true
		case led:
			return true
		}
	}
	x.response.unparsed = nil
	return false
}

// respond sends the copies for mirrors and calls the Response hooks, last first. It returns false if one has panicked, which ends the exchange with a 500 that no
// middleware sees.
func (c *chain) respond(x *Exchange) bool {
	x.mirroring.sendMirrors(x)
	if x.router == nil {
		return true
	}
	for _, m := range slices.Backward(x.router.Middlewares[:c.next]) {
		if m.Response != nil && !x.worker.guard(func() { m.Response(x) }) {
			c.next = 0
			x.fail(500, accesslog.Weir, accesslog.Internal)
			return false
		}
	}
	return true
}

// limitSlot is a slot of an in-flight limit, released when the exchange ends.
type limitSlot struct {
	of  *limit.InFlight
	key limit.Key
}

// Enter takes a slot of a limit for the rest of the exchange, and reports whether there was one. For weir's own middlewares.
func (x *Exchange) Enter(f *limit.InFlight, k limit.Key) bool {
	admitted, counted := f.AcquireKey(k)
	if counted {
		x.chain.slots = append(x.chain.slots, limitSlot{f, k})
	}
	return admitted
}

// releaseSlots releases all slots.
func (c *chain) releaseSlots() {
	for _, h := range c.slots {
		h.of.ReleaseKey(h.key)
	}
	c.slots = c.slots[:0]
}

// SetValue stores a value for the rest of the exchange, for the later hooks of m.
func (x *Exchange) SetValue(m *Middleware, value any) {
	for i := range x.chain.values {
		if x.chain.values[i].by == m {
			x.chain.values[i].value = value
			return
		}
	}
	x.chain.values = append(x.chain.values, middlewareValue{m, value})
}

// Value returns what m has stored, or nil.
func (x *Exchange) Value(m *Middleware) any {
	for i := range x.chain.values {
		if x.chain.values[i].by == m {
			return x.chain.values[i].value
		}
	}
	return nil
}

// middlewareValue is a value that a middleware has stored.
type middlewareValue struct {
	by    *Middleware
	value any
}
