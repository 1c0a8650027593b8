package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/route"
)

// phase is the state of an exchange. It only advances, except that a new attempt returns to choosing.
type phase uint8

const (
	routing    phase = iota // reading the request head and running the Request hooks
	choosing                // selecting a backend
	pausing                 // waiting before a retry
	queueing                // waiting for a slot on a backend
	connecting              // connecting to a backend
	waiting                 // waiting for the response head
	collecting              // buffering the response
	wrapped                 // net/http middlewares are passing the response on
	answering               // sending the response
	trailing                // the response is sent; the server is still reading the request
	switched                // relaying another protocol
	over                    // ended; late events are ignored
)

// Exchange is one request and its response. It belongs to the event loop of the client connection and is reused. Its
// exported methods are the API for middlewares. The others are the state machine that drives its parts.
type Exchange struct {
	worker     *worker
	client     *downstreamconn.Conn
	entrypoint *Entrypoint
	set        *settings // the entrypoint's settings
	router     *Router
	deadline   eventloop.Timer // ends the exchange at its time limit, or a tunnel at its maximum age
	gen        uint32          // changes with each reuse, to detect stale callbacks
	phase      phase
	depth      uint8 // nesting of services during a selection
	tooDeep    bool  // the selection has reached maxDepth

	request   request
	chain     chain
	attempt   attempt
	response  response
	rpc       grpcCall
	mirroring mirroring
	tunnel    *tunnel
	trace     requestTrace
	log       logEntry
}

// newExchange returns an exchange for the request that is arriving on c.
func (w *worker) newExchange(f *Entrypoint, c *downstreamconn.Conn, now time.Time) *Exchange {
	x := freelist.Pop(&w.freeExchanges)
	x.worker, x.client, x.entrypoint = w, c, f
	x.request.worker, x.request.client = w, c
	x.response.worker, x.response.client = w, c
	x.attempt.x = x
	x.loadSettings()
	x.log.began, x.log.routed = now, accesslog.NotReached
	x.attempt.Reset()
	return x
}

func (x *Exchange) loadSettings() {
	x.set = x.entrypoint.settings.Load()
	x.client.Settings = &x.set.conns
}

func (x *Exchange) recycle() {
	w := x.worker
	x.request.dropReplay()
	x.request.closeSpool()
	w.Loop.Memory().Charge(-x.request.charged - x.request.extra)
	x.request.head.Reset()
	x.response.head.Reset()
	*x = Exchange{
		gen: x.gen + 1, chain: x.chain.emptied(), attempt: attempt{x: x},
		request:  request{head: x.request.head, claims: x.request.claims.emptied()},
		response: response{head: x.response.head},
		log:      logEntry{headers: x.log.headers[:0], forwardedFor: x.log.forwardedFor[:0]},
	}
	freelist.Push(&w.freeExchanges, x)
}

// start begins to serve a request whose head was complete at the given time.
func (x *Exchange) start(at time.Time) {
	c := x.client
	x.log.phaseBegan = at
	x.loadSettings()
	if t := x.worker.server.tracing.Load(); t != nil {
		x.trace.start(x.worker, t, &x.request.head)
	}
	x.request.charge()
	x.request.head.Simplify()
	x.request.body.Begin(x.request.head.Framing())
	x.request.body.LimitTrailers(c.Settings.Limits)
	x.request.awaitsContinue, x.request.maxBytes = x.request.head.ExpectContinue, x.set.MaxBody
	if c.HTTP2() && head.IsGRPC(x.request.head.Value(head.ContentType)) {
		x.enterCall()
	}
	c.CloseAfter = c.CloseAfter || !x.request.head.KeepAlive || x.worker.server.draining.Load() || c.ReachedMax(at)
	sent, err := x.request.normalize(x.set)
	if err != nil {
		x.refusePath(err)
		return
	}
	if f := x.request.head.Framing(); x.set.MaxBody > 0 && f.Length > x.set.MaxBody {
		x.fail(413, accesslog.Client, accesslog.BodyTooLarge)
		return
	}
	x.route(sent)
}

// refusePath ends a request whose path is invalid.
func (x *Exchange) refusePath(err error) {
	x.client.CloseAfter = true // as after all malformed requests
	x.log.detail = "bad-path"
	x.log.setCause(accesslog.BadRequest, err)
	x.fail(400, accesslog.Client, accesslog.BadRequest)
}

// route finds the router and runs its middlewares.
func (x *Exchange) route(sent sentPath) {
	c := x.client
	x.log.readForwardedFor(x)
	x.request.setForwardedHeaders(x.set) // first, so that rules do not see spoofed headers
	r := x.request.routeInput(x.set)
	found, ok := x.set.Table.Match(r)
	if x.answerChallenge(r) {
		return
	}
	if c.TLS != nil && x.set.misdirects(r.Hostname(), c.TLS.ServerName) {
		x.misdirected()
		return
	}
	if !ok {
		x.fail(404, accesslog.Weir, accesslog.NoRoute)
		return
	}
	x.router = found.Value
	x.log.routed = x.log.phaseBegan.Sub(x.log.began) // routing takes no measurable time
	var err error
	switch {
	case sent.path != nil && x.request.restorePath(sent.path, x.set.Table, x.router, r):
	case sent.hidesDots:
		err = errAmbiguousPath
	default:
		x.router, err = x.selectRouter(x.set.Table, found)
	}
	x.log.observability = x.router.Observability
	switch {
	case c.TLS != nil && !x.set.secures(r.Hostname(), x.router, c.TLS.Config, c.TLS.Options):
		x.misdirected()
	case err != nil:
		x.refusePath(err)
	default:
		x.run()
	}
}

// misdirected tells the client that the request needs another connection (RFC 9110 section 15.5.20).
func (x *Exchange) misdirected() {
	x.client.CloseAfter = true
	x.fail(421, accesslog.Client, accesslog.Misdirected)
}

// run calls the remaining middlewares, including those of child routers, and then the service.
func (x *Exchange) run() {
	for x.chain.onRequest(x) {
		x.chain.outcomes = x.chain.next
		if x.router.Below == nil {
			x.serve()
			return
		}
		found, ok := x.router.Below.Match(x.request.routeInput(x.set)) // rules see the middlewares' changes
		if !ok {
			x.fail(404, accesslog.Weir, accesslog.NoRoute)
			return
		}
		var err error
		if x.router, err = x.selectRouter(x.router.Below, found); err != nil {
			x.refusePath(err)
			return
		}
	}
}

// serve starts the first attempt. It responds with 503 if the service has no usable backend.
func (x *Exchange) serve() {
	if refusedForOverload(x) {
		return
	}
	x.attempt.count = 1
	c := x.choose(x.router.Service)
	if c.service == nil {
		c.service = x.router.Service
	}
	x.attempt.useSelection(c)
	if c.offer == nothing {
		x.fail(503, accesslog.Weir, accesslog.NoBackend)
		return
	}
	x.mirroring.plan(c.mirror, &x.request.head)
	x.request.startReplay(max(x.attempt.replayLimit(), x.mirroring.replayLimit()))
	x.attempt.pickBackend(x.log.phaseBegan)
}

// clientReady is called when the client connection is readable or writable.
func (x *Exchange) clientReady() {
	if x.request.buffering {
		x.readBufferedRequest()
		if x.phase == routing && !x.request.buffering && !x.chain.calls.deciding() {
			x.chain.suspended = false
			x.run()
		}
	}
	x.upload()
	x.chain.calls.wake()
	switch x.phase {
	case answering:
		x.download()
	case trailing:
		x.finishUpload()
	}
	if (x.phase < trailing || (x.phase == trailing && x.request.incomplete())) && x.client.Stream.PeerClosed() {
		x.abort(accesslog.Client, accesslog.ClientAbort)
	}
}

// backendReady is called when the backend connection is readable or writable.
func (x *Exchange) backendReady() {
	x.upload()
	switch x.phase {
	case waiting:
		x.readResponseHead()
	case collecting:
		x.readBufferedResponse()
	case wrapped:
		x.chain.calls.wake()
	case answering:
		x.download()
	case trailing:
		x.finishUpload()
	}
}

// tick checks the timeouts of the exchange.
func (x *Exchange) tick() {
	c := x.client
	blocked := !c.Stream.HasRoom() // the client is not reading fast enough
	switch {
	case x.set.WriteTimeout > 0 && time.Since(x.log.began) > x.set.WriteTimeout:
		x.chain.outcomes = 0 // no time for middlewares
		x.log.setCause(accesslog.ResponseTimeout, errWriteTimeout)
		x.fail(504, accesslog.Weir, accesslog.ResponseTimeout)
		return
	case blocked:
		if c.Stalled() {
			x.log.setCause(accesslog.RequestTimeout, accesslog.ErrSendTimeout)
			x.fail(408, accesslog.Client, accesslog.RequestTimeout)
		}
		return
	case x.waitsForClient():
		if c.Overdue(x.set.ReadTimeout) {
			x.fail(408, accesslog.Client, accesslog.RequestTimeout)
		}
		return
	case x.attempt.timer.Armed():
		return // the attempt's timeout takes precedence
	}
	if !c.Overdue(x.attempt.idleTimeout()) {
		return
	}
	switch {
	case x.phase != waiting:
		x.fail(504, accesslog.Backend, accesslog.IdleTimeout)
	case x.rpc.bidirectional() && !x.request.body.Done():
		x.fail(504, accesslog.Weir, accesslog.IdleTimeout) // not the server's fault: it may be waiting for the client
	default:
		x.attempt.responseTimedOut()
	}
}

// waitsForClient reports whether it is the client's turn to send. It is not if the client is waiting for 100 (Continue)
// or weir still buffers its data, nor in a gRPC call, where both sides may be idle.
func (x *Exchange) waitsForClient() bool {
	if x.request.buffering {
		return true
	}
	return !x.rpc.bidirectional() && x.phase >= waiting && !x.request.body.Done() && !x.request.awaitsContinue &&
		!x.client.Stream.MayRead() && (x.attempt.conn == nil || x.attempt.conn.Stream.HasRoom())
}

// detach cancels the attempt and releases the buffers and pipes that it used.
func (x *Exchange) detach() {
	x.response.dropBuffered()
	x.request.copier.Close()
	x.response.copier.Close()
	x.attempt.cancel()
}

// abort ends the exchange and resets the client connection, so that the response does not look complete.
func (x *Exchange) abort(by accesslog.Side, reason accesslog.Reason) {
	switch x.phase {
	case over:
		return
	case trailing:
		x.complete(by, reason)
		return
	}
	if by != accesslog.Client && x.endWithTrailers(by, reason) {
		return
	}
	if x.response.status == 0 && by == accesslog.Client {
		x.response.status = 499 // for the log only
	}
	x.log.by, x.log.reason = by, reason
	x.detach()
	x.close()
	x.client.Reset()
}

// finish ends an exchange whose response has been sent. An incomplete request closes the client connection.
func (x *Exchange) finish() {
	unread := !x.request.body.Done()
	x.client.CloseAfter = x.client.CloseAfter || unread
	x.close()
	x.client.Done(unread || x.request.discard)
}

// close counts and logs the exchange.
func (x *Exchange) close() {
	x.phase = over
	x.worker.Loop.Disarm(&x.deadline)
	x.chain.releaseSlots()
	x.chain.calls.cancelFrom(0)
	x.request.closeSpool()
	x.response.dropFilters()
	now := time.Now()
	x.worker.countRequest(x, now.Sub(x.log.began))
	if x.worker.log.Needs(x.log.reason, x.response.status) {
		x.log.write(x, now)
	}
	if x.trace.recorded() {
		x.trace.recordSpan(x, now)
	}
}

// Expired implements eventloop.Expirer for the deadline and the attempt's timer. Middlewares must not call it.
func (x *Exchange) Expired(t *eventloop.Timer) {
	defer x.client.Recover()
	switch {
	case x.phase == over:
	case t == &x.deadline && x.phase == switched:
		// The tunnel is near its maximum age. It ends between two WebSocket frames, or else at the limit.
		if left := x.set.MaxAge - time.Since(x.client.Began); !x.endLasting(accesslog.Drain, left <= 0) {
			x.worker.Loop.Arm(&x.deadline, min(time.Second, max(left, 0)), x)
		}
	case t == &x.deadline:
		x.rpc.expired = true
		x.chain.outcomes = 0 // no time for middlewares
		x.log.setCause(accesslog.ResponseTimeout, errDeadline)
		x.fail(504, accesslog.Weir, accesslog.ResponseTimeout)
	case x.phase == pausing:
		x.attempt.resend()
	case x.phase == queueing:
		x.attempt.queueExpired(time.Now())
	case x.phase == connecting:
		x.attempt.connectExpired()
	case x.phase != waiting:
	case x.response.sniffing:
		x.response.sniffing, x.response.sniffDone = false, true
		x.readResponseHead()
	case x.request.awaitsContinue: // clients must not wait forever (RFC 9110 section 10.1.1)
		x.request.awaitsContinue, x.request.continueSent = false, true
		x.client.Progress()
		x.response.sendContinue()
	case x.request.body.Done():
		x.attempt.responseTimedOut()
	}
}

// answerChallenge responds to an ACME HTTP-01 challenge, which takes precedence over the routers.
func (x *Exchange) answerChallenge(r *route.Request) bool {
	find := x.worker.server.options.Challenge
	if find == nil {
		return false
	}
	answer, ok := find(r.Hostname(), r.Path)
	if ok {
		x.Answer(200, func(h *head.Head) {
			_ = h.Set("Content-Type", "application/octet-stream") // cannot fail
		}, answer)
	}
	return ok
}
