package exchange

import (
	"cmp"
	"net/http"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// fail ends the exchange with a short response of weir's own, or by closing the connection if a response has begun.
func (x *Exchange) fail(status int, by accesslog.Side, reason accesslog.Reason) {
	if x.phase == over {
		return
	}
	if x.response.status != 0 {
		x.abort(by, reason)
		return
	}
	x.log.by, x.log.reason = by, reason
	x.detach()
	x.reply(status, nil)
}

// refuse ends a malformed request.
func (x *Exchange) refuse(err error) {
	status, detail := head.Refusal(err)
	x.log.detail = detail
	reason := accesslog.BadRequest
	if status == 413 {
		reason = accesslog.BodyTooLarge
	}
	x.log.setCause(reason, err)
	x.fail(status, accesslog.Client, reason)
}

// Answer sends a response of weir's own. edit may change its head and may be nil. For Request hooks; see also Deny for
// the access log, and Reject for weir's own middlewares.
func (x *Exchange) Answer(status int, edit func(*head.Head), body string) {
	x.answerFor(accesslog.Answered, status, edit, body)
}

// Deny is Answer for a request that is not allowed. The access log says "denied" and word, which is one of a small set,
// such as "no-key", and never sent by a client.
func (x *Exchange) Deny(word string, status int, edit func(*head.Head), body string) {
	if x.phase == routing {
		x.log.detail = word
		x.answerFor(accesslog.Denied, status, edit, body)
	}
}

// answerFor is Answer with a reason for the access log.
func (x *Exchange) answerFor(reason accesslog.Reason, status int, edit func(*head.Head), body string) {
	if x.phase != routing || x.chain.tryAlternative(x) {
		return
	}
	x.log.by, x.log.reason = accesslog.Weir, reason
	x.log.middleware = x.chain.current(x)
	x.write(status, edit, body)
}

// Reject sends the status and its text. It names a reason of the access log, which only weir's own middlewares can;
// others use Deny.
func (x *Exchange) Reject(status int, reason accesslog.Reason) { x.RejectWith(status, reason, nil) }

// RejectWith is Reject with a change of the response's head.
func (x *Exchange) RejectWith(status int, reason accesslog.Reason, edit func(*head.Head)) {
	if x.phase != routing || x.chain.tryAlternative(x) {
		return
	}
	x.log.by, x.log.reason = accesslog.Weir, reason
	x.log.middleware = x.chain.current(x)
	x.reply(status, edit)
}

// reply sends the status and its text.
func (x *Exchange) reply(status int, edit func(*head.Head)) {
	x.write(status, func(h *head.Head) {
		_ = h.Set("Content-Type", "text/plain; charset=utf-8") // cannot fail
		if status == 405 {
			_ = h.Set("Allow", servedMethods)
		}
		if edit != nil {
			edit(h)
		}
	}, http.StatusText(status)+"\n")
}

// servedMethods is the Allow field of a 405, which only CONNECT gets; servers may know other methods.
const servedMethods = "GET, HEAD, POST, PUT, PATCH, DELETE, OPTIONS, TRACE"

// write makes and sends a response.
func (x *Exchange) write(status int, edit func(*head.Head), body string) {
	if x.phase == wrapped { // handlers cannot get a second response
		x.chain.calls.cancelFrom(0)
	} else if x.chain.calls.deciding() {
		x.chain.calls.cancel()
	}
	h := &x.response.head
	h.Reset()
	_ = h.SetStatus(status, http.StatusText(status)) // cannot fail
	x.worker.date(h, time.Now())
	if edit != nil {
		edit(h)
	}
	if x.log.by != accesslog.Client && x.chain.onOutcome(x, status, nil) {
		return
	}
	x.response.local = true
	x.request.discardBody()
	framing := head.Framing{Kind: head.Length, Length: int64(len(body))}
	if status == 204 || status == 304 { // no body by definition (RFC 9112 section 6.3)
		framing, body = head.Framing{}, ""
	}
	h.SetFraming(framing)
	if x.rpc.active && status != 200 {
		body = ""
		x.rpc.makeError(&x.response, status, x.log.reason)
	}
	x.entrypoint.http3.announce(x.client, h)
	if !x.chain.onResponse(x) {
		return
	}
	if call := x.chain.receiver(); call != nil {
		call.deliver(bodyPiece{[]byte(body), true}, nil)
		return
	}
	x.response.setStatus(&x.log)
	x.log.addHeaders(x.worker.log, accesslog.DownstreamHeader, &x.response.head)
	x.trace.capture(&x.response.head)
	c := x.client
	c.CloseAfter = c.CloseAfter || !x.request.body.Done() // here, so that the response says it
	h.SetHop(c.Persist(false, &x.request.head))
	bodiless := x.request.isHead()
	out := c.AppendHead(x.worker.scratch(), h, bodiless)
	if !bodiless {
		out = append(out, body...)
		x.response.bytes = int64(len(body))
	}
	_ = c.Stream.Write(out) // the error is reported by the next read
	x.worker.keepScratch(out)
	x.finish()
}

// Reply is the response of a service that has no backends.
type Reply struct {
	Status      int
	ContentType string // empty = text/plain; charset=utf-8
	Body        string // empty = the text of the status

	TerminatingStatus int // while the process stops; 0 = Status
}

// NewReply returns a target that gives all requests the same response. It is always usable, so it keeps its share in a
// Weighted.
func NewReply(r Reply) *LoadBalancer {
	return &LoadBalancer{Transport: new(upstreamconn.Transport), reply: &r}
}

// sendReply answers the request as a service without backends.
func (x *Exchange) sendReply(r *Reply) {
	if x.attempt.failOver(r.Status, nil) {
		return
	}
	status, body := r.Status, r.Body
	if r.TerminatingStatus != 0 && x.worker.server.terminating.Load() {
		status, body = r.TerminatingStatus, ""
	}
	status = x.response.clientStatus(status)
	x.log.by, x.log.reason = accesslog.Weir, accesslog.Answered
	x.write(status, func(h *head.Head) {
		_ = h.Set("Content-Type", cmp.Or(r.ContentType, "text/plain; charset=utf-8")) // config has checked it
	}, cmp.Or(body, http.StatusText(status)+"\n"))
}
