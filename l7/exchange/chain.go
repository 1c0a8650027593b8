package exchange

import (
	"slices"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/limit"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/variable"
)

// chain is the position of an exchange in its router's middlewares, and the state that they keep for it.
type chain struct {
	next      int               // index of the next middleware to call
	outcomes  int               // number of middlewares whose Outcome hook is still to be called
	suspended bool              // a middleware has returned Wait
	slots     []limitSlot       // released when the exchange ends
	values    []middlewareValue // stored by SetValue
	calls     *handlerCall      // the call of the last net/http middleware, or nil; see Wrap
	anyOf     alternatives
	reroutes  uint8
	paths     pathChecks
	variables *variable.Scope // nil until a template needs it; reused with the exchange
}

// onRequest calls the remaining Request hooks and reports whether all of them returned Next.
func (c *chain) onRequest(x *Exchange) bool {
	for c.hasNext(x) || x.addGuards() {
		if x.router.Middlewares[c.next].Serves {
			x.addGuards()
		}
		m := x.router.Middlewares[c.next]
		c.next++ // every middleware that was called sees the response
		c.outcomes = c.next - 1
		if m.Request == nil {
			continue
		}
		action := Answered
		if !x.worker.guard(func() { action = m.Request(x) }) {
			c.panicked(x)
			return false
		}
		switch action {
		case Answered:
			if c.anyOf.refused {
				continue
			}
			if x.phase == routing {
				x.log.middleware = m.Name
				x.log.setCause(accesslog.Internal, errNoResponse)
				x.fail(500, accesslog.Weir, accesslog.Internal)
			}
			return false
		case Wait:
			c.suspended = true
			return false
		}
	}
	return true
}

// current returns the name of the middleware whose Request hook was called last, or "".
func (c *chain) current(x *Exchange) string {
	if x.router == nil || c.next == 0 || c.next > len(x.router.Middlewares) {
		return ""
	}
	return x.router.Middlewares[c.next-1].Name
}

// panicked ends the exchange after a panic in a middleware. The panic has been logged.
func (c *chain) panicked(x *Exchange) {
	x.log.setCause(accesslog.Internal, eventloop.ErrPanicked)
	x.fail(500, accesslog.Weir, accesslog.Internal)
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
		c.panicked(x)
		return
	}
	if x.worker.guard(then) {
		if x.gen == gen && c.anyOf.refused {
			x.Continue()
		}
		return
	}
	if x.phase != routing {
		x.client.CloseBroken()
		return
	}
	c.panicked(x)
}

// onOutcome calls the Outcome hooks in reverse order and reports whether one of them dropped the response. It skips a
// middleware that responded itself. rest is the part of the body received so far.
func (c *chain) onOutcome(x *Exchange, status int, rest []byte) bool {
	if x.router == nil || x.response.status != 0 {
		return false
	}
	x.response.unparsed = rest
	for i, m := range slices.Backward(x.router.Middlewares[:c.outcomes]) {
		if m.Outcome == nil {
			continue
		}
		c.outcomes = i // each hook runs once, unless the request is retried
		dropped := false
		switch ok := x.worker.guard(func() { dropped = m.Outcome(x, status) }); {
		case !ok:
			c.next, c.outcomes = 0, 0
			c.panicked(x)
			return true
		case dropped:
			return true
		}
	}
	x.response.unparsed = nil
	return false
}

// onResponse sends the mirrored requests and calls the Response hooks in reverse order. If a hook panics, it ends the
// exchange with a 500 that no middleware sees, and returns false.
func (c *chain) onResponse(x *Exchange) bool {
	x.mirroring.send(x)
	if x.router == nil {
		return true
	}
	first := 0
	if call := c.receiver(); call != nil {
		first = call.index // the earlier hooks see what the handler makes of the response
	}
	for _, m := range slices.Backward(x.router.Middlewares[first:c.next]) {
		if m.Response != nil && !x.worker.guard(func() { m.Response(x) }) {
			c.next = 0
			c.panicked(x)
			return false
		}
	}
	return true
}

// receiver returns the net/http middleware that gets the current response, or nil if the client gets it.
func (c *chain) receiver() *handlerCall {
	if c.calls == nil {
		return nil
	}
	return c.calls.receiver(c.next)
}

// limitSlot is a slot of an in-flight limit.
type limitSlot struct {
	of  *limit.InFlight
	key limit.Key
}

// Enter takes a slot of a limit until the exchange ends, and reports whether one was free. For built-in middlewares.
func (x *Exchange) Enter(f *limit.InFlight, k limit.Key) bool {
	admitted, counted := f.AcquireKey(k)
	if counted {
		x.chain.slots = append(x.chain.slots, limitSlot{f, k})
	}
	return admitted
}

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

type middlewareValue struct {
	by    *Middleware
	value any
}

// Variables returns the state of the request's templates. For built-in middlewares.
func (x *Exchange) Variables() *variable.Scope {
	if x.chain.variables == nil {
		x.chain.variables = new(variable.Scope)
	}
	return x.chain.variables
}

// emptied returns a chain for another request that reuses the buffers of c.
func (c *chain) emptied() chain {
	clear(c.values)
	if c.variables != nil && c.variables.Source != nil {
		c.variables.Reset()
	}
	c.paths.reset()
	return chain{slots: c.slots[:0], values: c.values[:0], paths: c.paths, variables: c.variables}
}
