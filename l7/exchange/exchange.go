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
	router     *Router
	deadline   eventloop.Timer // of a gRPC call
	gen        uint32          // changes with each reuse, so that late callbacks can be told apart
	phase      phase
	depth      uint8 // nesting of services while one is chosen
	tooDeep    bool  // depth has passed its limit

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

// loadSettings loads the entrypoint's settings, for the client's connection too.
func (x *Exchange) loadSettings() {
	x.set = x.entrypoint.settings.Load()
	x.client.Settings = &x.set.conns
}

// recycle recycles the exchange.
func (x *Exchange) recycle() {
	w := x.worker
	x.request.dropReplay()
	x.request.head.Reset()
	x.response.head.Reset()
	clear(x.chain.values)
	*x = Exchange{
		gen: x.gen + 1, chain: chain{slots: x.chain.slots[:0], values: x.chain.values[:0]}, attempt: attempt{x: x},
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
		x.trace.startTrace(x.worker, t, &x.request.head)
	}
	x.request.head.Simplify()
	x.request.body.Begin(x.request.head.Framing())
	x.request.awaitsContinue, x.request.maxBytes = x.request.head.ExpectContinue, x.set.MaxBody
	if c.HTTP2() && head.IsGRPC(x.request.head.Value(head.ContentType)) {
		x.enterCall()
	}
	c.CloseAfter = c.CloseAfter || !x.request.head.KeepAlive || x.worker.server.draining.Load() || c.ReachedMax(at)
	if err := x.request.normalize(&x.set.Paths); err != nil {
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
	x.request.dropUntrustedForwarded(x.set) // first, so that rules do not see spoofed headers
	r := x.request.routed()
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
		x.request.keepPath(x.set, x.router, r)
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
	for x.chain.onRequest(x) {
		x.chain.outcomes = x.chain.next
		if x.router.Below == nil {
			x.serve()
			return
		}
		found, ok := x.router.Below.Match(x.request.routed()) // the rules apply to what the middlewares have made of the request
		if !ok {
			x.fail(404, accesslog.Weir, accesslog.NoRoute)
			return
		}
		x.router = found.Value
	}
}

// serve chooses the backend's load balancer. Without any usable backend, this is where the 503 comes from.
func (x *Exchange) serve() {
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
	x.mirroring.planMirrors(c.mirror, &x.request.head)
	x.request.startReplay(max(x.attempt.replayLimit(), x.mirroring.replayLimit()))
	x.attempt.pickBackend(x.log.phaseBegan)
}

// clientReady continues when the client has sent something, or can take something.
func (x *Exchange) clientReady() {
	if x.request.buffering {
		x.readBuffered()
		if x.phase == routing && !x.request.buffering {
			x.chain.suspended = false
			x.run()
		}
	}
	x.upload()
	switch x.phase {
	case answering:
		x.download()
	case trailing:
		x.finishUpload()
	}
	if (x.phase < trailing || x.phase == trailing && x.request.requestIncomplete()) && x.client.Stream.PeerClosed() {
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
		x.chain.outcomes = 0 // no time for middlewares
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
		x.attempt.responseTimedOut()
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
	x.response.dropBuffered()
	x.request.copier.Close()
	x.response.copier.Close()
	x.attempt.cancel()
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
	x.chain.releaseSlots()
	x.response.dropFilters()
	now := time.Now()
	x.worker.count(x, now.Sub(x.log.began))
	if x.worker.log.Needs(x.log.reason, x.response.status) {
		x.log.record(x, now)
	}
	if x.trace.recorded() {
		x.trace.recordSpan(x, now)
	}
}

// Expired implements eventloop.Expirer: it ends the wait for a slot, a connection or a response. It is not for middlewares.
func (x *Exchange) Expired(t *eventloop.Timer) {
	defer x.client.Recover()
	switch {
	case x.phase == over:
	case t == &x.deadline && x.phase == switched:
		// The connection ends because of its age: between two frames of a WebSocket, or at the latest when it reaches the limit.
		if left := x.set.MaxAge - time.Since(x.client.Began); !x.endLasting(accesslog.Drain, left <= 0) {
			x.worker.Loop.Arm(&x.deadline, min(time.Second, max(left, 0)), x)
		}
	case t == &x.deadline:
		x.rpc.expired = true
		x.chain.outcomes = 0 // no time for middlewares
		x.fail(504, accesslog.Weir, accesslog.ResponseTimeout)
	case x.phase == pausing:
		x.attempt.sendAgain()
	case x.phase == queueing:
		x.attempt.queueExpired(time.Now())
	case x.phase == connecting:
		x.attempt.connectExpired()
	case x.phase != waiting:
	case x.response.sniffing:
		x.response.sniffing, x.response.flush = false, true
		x.readResponseHead()
	case x.request.awaitsContinue: // the server has not sent it, and clients must not wait for ever (RFC 9110 section 10.1.1)
		x.request.awaitsContinue, x.request.continueSent = false, true
		x.client.Progress()
		x.response.sendContinue()
	case x.request.body.Done():
		x.attempt.responseTimedOut()
	}
}

// answerChallenge answers a CA that checks whether a host is served here, whatever the routers say.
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
