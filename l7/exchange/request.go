package exchange

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// request is what the client sends.
type request struct {
	head   head.Head
	parser http1.Parser // of the head
	body   http1.Body
	copier eventloop.Copier
	bytes  int64 // of the body, framing included

	originalHost string // if it was rewritten and may be needed again
	noHost       bool   // the client has sent none
	basePathLen  int    // bytes of the path that come from the server's base path

	awaitsContinue bool  // the client waits for 100 (Continue), which has not come
	continueSent   bool  // weir itself has sent it
	discard        bool  // nobody wants the body
	maxBody        int64 // limit of a middleware for the body's content; 0 = none
	buffering      bool  // the body is read before the request goes on
	keepBytes      int64 // how much of the body middlewares want kept for another attempt
	replay         replay
}

// safe reports whether the request may be sent again although a server may have processed it: its method is idempotent (RFC 9110
// section 9.2.2), and its whole body is there.
func (r *request) safe() bool {
	if r.head.Framing().HasBody() && !r.replay.on() {
		return false
	}
	return Idempotent(r.head.Method())
}

// Idempotent reports whether the method is idempotent (RFC 9110 section 9.2.2).
func Idempotent(method []byte) bool {
	switch string(method) {
	case "GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE":
		return true
	}
	return false
}

// send writes the request's head and what has come of its body, in one write.
func (x *Exchange) send() {
	x.phase, x.attempt.answered = waiting, false
	x.client.Progress()
	x.attempt.conn.Served++
	if x.attempt.lb.Transport.HTTP2 == upstreamconn.OnlyHTTP2 && x.attempt.conn.H2Stream == nil {
		x.attempt.reported = true // a server that speaks HTTP/2 alone works, although it cannot answer this
	}
	x.attempt.sentAt, x.response.headAt = time.Now(), time.Time{}
	if x.request.takesTrailers() {
		x.request.head.AskTrailers()
	}
	x.request.head.StripHop()
	x.request.head.SetHop(hopOf(&x.request.head))
	x.log.spans.pass(x.worker, &x.request.head)
	x.log.spans.attempt.way = x.attempt.conn.Version()
	if x.mirroring.pending != 0 && x.mirroring.head == nil {
		x.mirroring.head = x.request.head.AppendRequest(nil)
	}
	if x.adapt() != nil {
		x.fail(500, accesslog.Weir, accesslog.Internal)
		return
	}
	out := x.attempt.conn.AppendRequest(x.worker.scratch(), &x.request.head)
	out, err := x.firstOfBody(append(out, x.request.replay.sent...))
	if err != nil {
		x.refuse(err)
		return
	}
	if len(out) > 0 {
		_ = x.attempt.conn.Stream.Write(out) // the error is reported by upload and readResponseHead
	}
	x.worker.keepScratch(out)
	x.request.copier.Open(x.client.Stream, &x.attempt.conn.Stream)
	x.startTimeouts()
	x.upload()
	if x.phase == waiting {
		x.readResponseHead() // a response that came during the dial is not reported again
	}
}

// adapt sets the Host and the base path for the server.
func (x *Exchange) adapt() (err error) {
	x.request.noHost = x.request.noHost || len(x.request.head.Host()) == 0 // allowed by HTTP/1.0 only
	if x.attempt.lb.RewriteHost || x.request.noHost {
		if (x.failovers.n > 0 || x.outcomes > 0) && x.request.originalHost == "" {
			x.request.originalHost = string(x.request.head.Host())
		}
		if err := x.request.head.SetHost(x.attempt.lb.host(x.attempt.Backend)); err != nil {
			return err
		}
	}
	x.request.basePathLen, err = x.worker.rebase(&x.request.head, x.request.basePathLen, x.attempt.lb.basePath(x.attempt.Backend))
	return err
}

// rebase replaces the first bytes of the path, another server's base path, by base. It returns how long the base path is now. The
// error is head.ErrFull.
func (w *worker) rebase(h *head.Head, before int, base string) (int, error) {
	target := h.Target()[before:]
	if base == "" && before == 0 || target[0] != '/' {
		return before, nil
	}
	out := append(append(w.scratch(), base...), target...)
	err := h.SetTargetBytes(out)
	w.keepScratch(out)
	if err != nil {
		return before, err
	}
	return len(base), nil
}

// hopOf is the Connection field of a request to a server.
func hopOf(h *head.Head) head.Hop {
	if h.Upgrade() != nil {
		return head.HopUpgrade
	}
	return head.HopDefault
}

// firstOfBody appends what has come of the request's body.
func (x *Exchange) firstOfBody(out []byte) ([]byte, error) {
	b := x.client.Stream.Peeked()
	if x.request.body.Done() || len(b) == 0 {
		return out, nil
	}
	goes, n, err := x.request.body.Pass(b)
	x.request.awaitsContinue = false
	out = append(out, goes...)
	x.keepSent(goes)
	x.client.Stream.Consume(n)
	x.request.bytes += int64(n)
	if err == nil && x.tooLarge() {
		err = errBodyTooLarge
	}
	return out, err
}

var errBodyTooLarge error = head.NewError(413, "long-body", "body is longer than the entrypoint allows")

func (x *Exchange) tooLarge() bool {
	limit := x.set.MaxBody
	return limit > 0 && x.request.bytes > limit || x.request.maxBody > 0 && x.request.body.Content() > x.request.maxBody
}

// upload moves as much of the request's body as possible.
func (x *Exchange) upload() {
	if x.request.body.Done() || x.phase < waiting || x.phase >= switched {
		return
	}
	c, dst := x.client, &x.attempt.conn.Stream
	for budget := eventloop.Budget; !x.request.body.Done(); {
		switch {
		case dst.Failed() != nil || !dst.HasRoom():
			return // the server's response may say why it reads no more
		case budget <= 0:
			dst.Yield()
			return
		}
		n, err := x.uploadPiece()
		if n > 0 {
			budget -= n
			x.request.bytes += int64(n)
			c.Progress()
			x.request.awaitsContinue = false
		}
		switch {
		case err == eventloop.ErrAgain:
			return
		case err != nil && isRefusal(err):
			x.refuse(err)
			return
		case err != nil:
			x.abort(accesslog.Client, accesslog.ClientAbort)
			return
		case x.tooLarge():
			x.refuse(errBodyTooLarge)
			return
		}
	}
	x.startTimeouts()
	if x.phase > waiting {
		x.sendMirrors()
	}
	switch {
	case x.phase == trailing:
		x.finishUpload()
	case x.phase == waiting && len(dst.Peeked()) > 0:
		x.readResponseHead() // the server may have switched protocols already
	}
}
