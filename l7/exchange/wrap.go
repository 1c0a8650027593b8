package exchange

import (
	"context"
	"errors"
	"net/http"
	"sync/atomic"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// This file runs net/http middlewares. A handler has a goroutine per request, and touches the exchange only through
// tasks that run on the loop. wrap_request.go has the way to the server, wrap_response.go the way back to the handler,
// and wrap_writer.go the way from the handler to the client.

const (
	maxHandlerCalls = 16384     // concurrent requests in one handler
	handlerOverhead = 32 << 10  // bytes charged for the goroutine and the copies of the headers
	largeCall       = 128 << 10 // a call that occupies more is refused memory before others are
)

// Wrap returns a middleware that runs a net/http middleware, which must have been created with NextHandler:
//
//	exchange.Wrap(name, http.StripPrefix("/api", exchange.NextHandler()))
//
// The handler may block, read and replace the request body, and wrap the ResponseWriter. It may call the next handler
// once, and cannot hijack the connection. A panic fails only its request.
func Wrap(name string, h http.Handler) *Middleware {
	var active atomic.Int64
	return &Middleware{Name: name, Request: func(x *Exchange) Action {
		if refusedForOverload(x) {
			return Answered
		}
		if active.Load() >= maxHandlerCalls {
			x.SetCause(ErrBusy)
			x.Reject(503, accesslog.Limit)
			return Answered
		}
		c := newHandlerCall(x, name)
		r, err := c.newRequest()
		if err != nil {
			x.SetCause(err)
			x.Reject(400, accesslog.BadRequest)
			return Answered
		}
		ChargeExchange(x, x.request.head.Size()) // for the copy in r
		active.Add(1)
		go func() {
			defer active.Add(-1)
			c.serve(h, r)
		}()
		return Wait
	}}
}

// NextHandler returns the handler that passes a request from Wrap to the remaining middlewares and the service. Like
// httputil.ReverseProxy, it panics with http.ErrAbortHandler if the response is cut off.
func NextHandler() http.Handler { return http.HandlerFunc(serveNext) }

// ChargeMemory counts n bytes against weir's memory limit until the handler of a request from Wrap returns. It returns
// false, and counts nothing, if there is no room for them. Call it from the handler's goroutine.
func ChargeMemory(r *http.Request, n int) bool {
	c, ok := r.Context().Value(callKey{}).(*handlerCall)
	if !ok {
		return true
	}
	budget := c.loop.Memory().Budget
	limit := int64(100) // percent of the room
	if c.charged.Load()+int64(n) > largeCall {
		limit = memory.CongestedPercent
	}
	used, room := budget.Usage()
	starved := budget.Level() == memory.Refuse || (room > 0 && (used+int64(n))*100/room >= limit)
	c.starved.Store(starved)
	if !starved {
		c.charge(n)
	}
	return !starved
}

func (c *handlerCall) charge(n int) {
	c.charged.Add(int64(n))
	c.loop.Memory().Budget.Charge(n)
}

// HandlerBudget is MemoryBudget for a request that must be from Wrap.
func HandlerBudget(r *http.Request) *memory.Budget {
	return r.Context().Value(callKey{}).(*handlerCall).loop.Memory().Budget
}

// Fail ends a request from Wrap with a status, or aborts it if its response has begun. The logs show the cause.
func Fail(r *http.Request, status int, cause error) {
	if c, ok := r.Context().Value(callKey{}).(*handlerCall); ok {
		c.fail(status, accesslog.Internal, cause)
	}
}

// callState is the progress of a handlerCall.
type callState uint8

const (
	callDeciding   callState = iota // the handler has neither forwarded the request nor responded
	callForwarded                   // the next handler is waiting for the response
	callResponding                  // the handler has the response, or has begun its own
	callFinished                    // the handler's response is complete
	callCanceled
)

// callKey is the context key of the handlerCall.
type callKey struct{}

// handlerCall is one request in one handler.
type handlerCall struct {
	name      string
	index     int // in the router's middlewares
	loop      *eventloop.Loop
	ctx       context.Context
	stop      context.CancelFunc
	original  originalRequest
	responded atomic.Bool // the next handler has received a response
	charged   atomic.Int64
	starved   atomic.Bool // the last ChargeMemory has failed

	// The remaining fields belong to the loop.
	x        *Exchange
	outer    *handlerCall // the call of an earlier middleware, or nil
	state    callState
	parked   []*loopTask
	incoming *incomingResponse
	filters  inlineList[Filter] // apply to the body of incoming
	piece    int                // bytes charged for the largest piece of that body
}

func newHandlerCall(x *Exchange, name string) *handlerCall {
	c := &handlerCall{name: name, index: x.chain.next - 1, loop: x.worker.Loop, x: x, outer: x.chain.calls}
	c.ctx, c.stop = context.WithCancel(context.WithValue(context.Background(), callKey{}, c))
	x.chain.calls = c
	return c
}

// serve runs the handler and completes its response.
func (c *handlerCall) serve(h http.Handler, r *http.Request) {
	c.charge(handlerOverhead)
	defer func() {
		c.stop()
		c.loop.Memory().Budget.Charge(-int(c.charged.Load()))
	}()
	w := &handlerWriter{call: c, header: make(http.Header)}
	err := panics.Call("middleware", c.name, func() (err error) {
		defer func() {
			if cause := recover(); cause == http.ErrAbortHandler {
				err = http.ErrAbortHandler
			} else if cause != nil {
				panic(cause)
			}
		}()
		h.ServeHTTP(w, r)
		return w.close()
	})
	if err != nil {
		c.fail(500, accesslog.Internal, err)
	}
}

// fail ends the exchange with an error, unless the call has ended.
func (c *handlerCall) fail(status int, reason accesslog.Reason, err error) {
	_ = c.await(func(x *Exchange) bool {
		x.chain.calls.cancelFrom(c.index)
		x.chain.outcomes = min(x.chain.outcomes, c.index)
		x.log.middleware = c.name
		if c.starved.Load() {
			c.loop.Memory().Count(memory.Refused)
			status, reason, err = 503, accesslog.Limit, errOverloaded
		}
		x.log.setCause(reason, err)
		x.fail(status, accesslog.Weir, reason)
		return true
	})
}

var errCallEnded = errors.New("the request has ended")

// loopTask is work that a handler's goroutine waits for.
type loopTask struct {
	try    func(*Exchange) (done bool)
	result chan error
}

// await runs try on the loop, and again after each event of the exchange until it returns true. It returns an error if
// the call is canceled, or had finished before.
func (c *handlerCall) await(try func(*Exchange) (done bool)) error {
	t := &loopTask{try, make(chan error, 1)}
	if err := c.loop.Post(func() { c.runPosted(t) }); err != nil {
		return err
	}
	return <-t.result
}

// runPosted is run as an event handler of its own. Only the outermost handler may call Recover, which recycles an
// exchange that has ended.
func (c *handlerCall) runPosted(t *loopTask) {
	if c.state < callFinished {
		defer c.x.client.Recover()
	}
	c.run(t)
}

func (c *handlerCall) run(t *loopTask) {
	result, parked := errCallEnded, false
	defer func() {
		if !parked {
			t.result <- result
		}
	}()
	if c.state >= callFinished { // the exchange may have been reused
		return
	}
	switch done := t.try(c.x); {
	case c.state == callCanceled:
	case done:
		result = nil
	default:
		c.parked, parked = append(c.parked, t), true
	}
}

func (c *handlerCall) runParked() {
	// The other tasks stay in the list, so that cancel finds them after a panic.
	for n := len(c.parked); n > 0 && len(c.parked) > 0; n-- {
		t := c.parked[0]
		c.parked = c.parked[1:]
		c.run(t)
	}
}

// The following methods apply to a call and all outer calls. The receiver is nil on routes without handlers.

// wake retries the tasks that wait for an event.
func (c *handlerCall) wake() {
	for ; c != nil; c = c.outer {
		c.runParked()
	}
}

// deciding reports whether a handler is holding the request back.
func (c *handlerCall) deciding() bool { return c != nil && c.state == callDeciding }

// cancelFrom cancels the calls of the middlewares at index and later.
func (c *handlerCall) cancelFrom(index int) {
	for ; c != nil && c.index >= index; c = c.outer {
		c.cancel()
	}
}

func (c *handlerCall) cancel() {
	if c.state < callFinished {
		c.state = callCanceled
		c.stop()
	}
	c.filter(nil, Dropped)
	c.runParked()
}

// receiver returns the call that gets a response on its way through the first n middlewares, or nil if the client gets
// it. It cancels the calls that the response bypasses.
func (c *handlerCall) receiver(n int) *handlerCall {
	for ; c != nil; c = c.outer {
		if c.state == callForwarded && c.index < n {
			break
		}
		if c.state < callResponding {
			c.cancel()
		}
	}
	return c
}
