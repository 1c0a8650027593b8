package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
)

// phase is the progress of an exchange. It only advances, except that another attempt returns to choosing.
type phase uint8

const (
	routing    phase = iota // reading the head; middlewares see the request
	choosing                // a backend
	pausing                 // before a retry
	queueing                // for a slot on a backend
	connecting              // to a backend
	waiting                 // for the head of the response
	collecting              // buffering the response
	answering               // sending the response
	trailing                // the response is sent; the server is still reading the request
	switched                // relaying another protocol
	over                    // ended: late events are ignored
)

// Exchange is one request and its response. It belongs to the loop of the client's connection and is reused for later requests.
type Exchange struct {
	worker     *worker
	client     *downstreamconn.Conn
	entrypoint *Entrypoint
	set        *settings // of the entrypoint
	gen        uint32    // changes with each reuse, so that late callbacks can be told apart
	phase      phase

	router         *Router
	service        *Service // whose load balancer the attempt uses
	nextMiddleware int      // index of the next middleware to call
	outcomes       int      // how many of the middlewares called so far still get the Outcome
	suspended      bool     // a middleware has returned Wait

	request  request
	attempt  attempt
	response response
	log      logEntry

	deadline     eventloop.Timer // of a gRPC call
	attemptLimit time.Duration   // 0 = none
	rpc          grpcCall
	tunnel       *tunnel
	mirroring    mirroring
	failovers    inlineList[*Failover] // that check the response, innermost first
	slots        []limitSlot           // released at the end
	values       []middlewareValue     // kept by middlewares
}

// newExchange returns an exchange for the request that is arriving on c.
func (w *worker) newExchange(f *Entrypoint, c *downstreamconn.Conn, now time.Time) *Exchange {
	x := freelist.Pop(&w.freeExchanges)
	x.worker, x.client, x.entrypoint = w, c, f
	x.loadSettings()
	x.log.began, x.log.routed = now, accesslog.NotReached
	x.attempt.Reset()
	return x
}

// loadSettings loads the entrypoint's settings, for the client's connection too.
func (x *Exchange) loadSettings() {
	x.set = x.entrypoint.settings.Load()
	x.client.Settings = &x.set.conns
}

// recycle recycles the exchange.
func (x *Exchange) recycle() {
	w := x.worker
	x.dropReplay()
	x.request.head.Reset()
	x.response.head.Reset()
	clear(x.values)
	*x = Exchange{
		gen: x.gen + 1, slots: x.slots[:0], values: x.values[:0],
		request: request{head: x.request.head}, response: response{head: x.response.head}, log: logEntry{headers: x.log.headers[:0]},
	}
	freelist.Push(&w.freeExchanges, x)
}

// start continues when the head of the request is complete; at is when that was.
func (x *Exchange) start(at time.Time) {
	c := x.client
	x.log.phaseBegan = at
	x.loadSettings()
	if t := x.worker.server.tracing.Load(); t != nil {
		x.startTrace(t)
	}
	x.request.head.Simplify()
	x.request.body.Begin(x.request.head.Framing())
	x.request.awaitsContinue = x.request.head.ExpectContinue
	x.beginCall()
	c.CloseAfter = c.CloseAfter || !x.request.head.KeepAlive || x.worker.server.draining.Load() || c.ReachedMax(at)
	if err := x.normalize(); err != nil {
		c.CloseAfter = true // as after all malformed requests
		x.log.detail = "bad-path"
		x.fail(400, accesslog.Client, accesslog.BadRequest)
		return
	}
	if f := x.request.head.Framing(); x.set.MaxBody > 0 && f.Length > x.set.MaxBody {
		x.fail(413, accesslog.Client, accesslog.BodyTooLarge)
		return
	}
	x.route()
}

// route finds the router.
func (x *Exchange) route() {
	c := x.client
	x.dropUntrustedForwarded() // first, so that rules do not see spoofed headers
	r := x.routed()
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
	if c.TLS != nil && !x.set.secures(r.Hostname(), x.router, c.TLS.Config, c.TLS.Options) {
		x.misdirected()
		return
	}
	if x.set.KeepPaths {
		x.keepPath(r)
	}
	x.run()
}

// misdirected tells the client that the request needs another connection (RFC 9110 section 15.5.20).
func (x *Exchange) misdirected() {
	x.client.CloseAfter = true
	x.fail(421, accesslog.Client, accesslog.Misdirected)
}

// run calls the remaining middlewares, and then the service, or the routers below.
func (x *Exchange) run() {
	for x.nextMiddleware < len(x.router.Middlewares) {
		m := x.router.Middlewares[x.nextMiddleware]
		x.nextMiddleware++ // all that were called see the response
		x.outcomes = x.nextMiddleware - 1
		if m.Request == nil {
			continue
		}
		action := Answered
		if !x.worker.guard(func() { action = m.Request(x) }) {
			x.fail(500, accesslog.Weir, accesslog.Internal)
			return
		}
		switch action {
		case Answered:
			if x.phase == routing {
				x.fail(500, accesslog.Weir, accesslog.Internal) // it has not answered
			}
			return
		case Wait:
			x.suspended = true
			return
		}
	}
	if x.router.Below != nil {
		x.descend()
		return
	}
	x.serve()
}

// serve chooses the backend's load balancer. Without any usable backend, this is where the 503 comes from.
func (x *Exchange) serve() {
	x.outcomes, x.attempt.count = x.nextMiddleware, 1
	c := x.choose(x.router.Service)
	if c.service == nil {
		c.service = x.router.Service
	}
	x.useSelection(c)
	if c.offer == nothing {
		x.fail(503, accesslog.Weir, accesslog.NoBackend)
		return
	}
	x.planMirrors(c.mirror)
	x.startReplay()
	x.pickBackend(x.log.phaseBegan)
}

// clientReady continues when the client has sent something, or can take something.
func (x *Exchange) clientReady() {
	if x.request.buffering {
		x.continueBuffering()
	}
	x.upload()
	switch x.phase {
	case answering:
		x.download()
	case trailing:
		x.finishUpload()
	}
	if (x.phase < trailing || x.phase == trailing && x.requestIncomplete()) && x.client.Stream.PeerClosed() {
		x.abort(accesslog.Client, accesslog.ClientAbort)
	}
}

// backendReady continues when the backend has sent something, or can take something.
func (x *Exchange) backendReady() {
	x.upload()
	switch x.phase {
	case waiting:
		x.readResponseHead()
	case collecting:
		x.readResponse()
	case answering:
		x.download()
	case trailing:
		x.finishUpload()
	}
}

// tick checks the timeouts of the exchange.
func (x *Exchange) tick() {
	c := x.client
	blocked := !c.Stream.HasRoom() // the client does not read, or slowly
	switch {
	case x.set.WriteTimeout > 0 && time.Since(x.log.began) > x.set.WriteTimeout:
		x.outcomes = 0 // no time for middlewares
		x.fail(504, accesslog.Weir, accesslog.ResponseTimeout)
		return
	case blocked, x.waitsForClient():
		if blocked && c.Stalled() || !blocked && c.Overdue(x.set.ReadTimeout) {
			x.fail(408, accesslog.Client, accesslog.RequestTimeout)
		}
		return
	case x.attempt.timer.Armed():
		return // that timeout counts
	}
	if !c.Overdue(x.set.IdleTimeout) {
		return
	}
	switch {
	case x.phase != waiting:
		x.fail(504, accesslog.Backend, accesslog.IdleTimeout)
	case x.rpc.bidirectional() && !x.request.body.Done():
		x.fail(504, accesslog.Weir, accesslog.IdleTimeout) // the server may be waiting for the client, so it is not blamed
	default:
		x.responseTimedOut()
	}
}

// waitsForClient reports whether the client is the one to send something. It is not while it waits for 100 (Continue), or while its bytes
// are still buffered here; in a gRPC call both sides may be silent.
func (x *Exchange) waitsForClient() bool {
	if x.request.buffering {
		return true
	}
	return !x.rpc.bidirectional() && x.phase >= waiting && !x.request.body.Done() && !x.request.awaitsContinue && !x.client.Stream.MayRead() &&
		(x.attempt.conn == nil || x.attempt.conn.Stream.HasRoom())
}

// detach releases the backend and closes the connection to it.
func (x *Exchange) detach() {
	x.dropBuffered()
	x.request.copier.Close()
	x.response.copier.Close()
	x.worker.Loop.Disarm(&x.attempt.timer)
	x.attempt.LeaveQueue()
	if l := x.attempt.conn; l != nil {
		x.attempt.conn = nil
		l.Reset()
	}
	x.release()
}

// release releases the slot on the backend.
func (x *Exchange) release() {
	if b := x.attempt.Backend; b != nil {
		if x.log.spans.recorded() {
			x.recordAttemptSpan(b)
		}
		x.attempt.Backend, x.attempt.reported = nil, false
		x.attempt.Pool.Release(b)
	}
}

// backendRemoved leaves a backend that is removed: for another one, if the request can be sent again.
func (x *Exchange) backendRemoved(reason accesslog.Reason) {
	if x.phase == connecting || x.phase == waiting && !x.attempt.answered && x.request.safe() {
		x.tryAnother(reason, time.Now())
		return
	}
	if x.phase == switched {
		x.log.reason = reason
		x.tunnel.Stop(eventloop.ErrStopped, true)
		return
	}
	x.attemptFailed(502, accesslog.Weir, reason)
}

// abort ends the exchange and closes the client's connection, so that it does not take the response for complete.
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

// finish ends an exchange whose response is sent. With an incomplete request the connection cannot be used again.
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
	x.releaseSlots()
	x.response.dropFilters()
	now := time.Now()
	x.count(now.Sub(x.log.began))
	if x.worker.log.Needs(x.log.reason, x.response.status) {
		x.record(now)
	}
	if x.log.spans.recorded() {
		x.recordSpan(now)
	}
}
