package exchange

import (
	"bufio"
	"bytes"
	"cmp"
	"errors"
	"net"
	"net/http"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
)

// handlerWriter is the ResponseWriter of a handler. It sends the response through the earlier middlewares, to the
// client or to an earlier handler.
type handlerWriter struct {
	call    *handlerCall
	header  http.Header
	final   http.Header // header at the time of WriteHeader
	status  int
	length  int64 // from Content-Length; -1 if unknown
	written int64
	pending []byte // written but not sent
	err     error

	started, finished bool
	receiver          *handlerCall   // nil if the client gets the response
	pieces            chan bodyPiece // to receiver
}

func (w *handlerWriter) Header() http.Header { return w.header }

func (w *handlerWriter) WriteHeader(status int) {
	if w.status != 0 || (status/100 == 1 && status != 101) {
		return
	}
	w.status, w.final, w.length = status, w.header.Clone(), -1
	if n, ok := head.ParseLength([]byte(w.header.Get("Content-Length"))); ok {
		w.length = n
	}
}

func (w *handlerWriter) hasBody() bool {
	return w.status >= 200 && w.status != 204 && w.status != 304 && w.call.original.method != "HEAD"
}

func (w *handlerWriter) Write(b []byte) (n int, err error) {
	w.WriteHeader(http.StatusOK)
	switch {
	case !w.hasBody():
		return len(b), nil
	case w.length >= 0 && w.written+int64(len(b)) > w.length:
		return 0, http.ErrContentLength
	}
	for n < len(b) && w.err == nil {
		size := min(len(b)-n, filterBudget)
		w.pending = append(w.pending, b[n:n+size]...)
		n, w.written = n+size, w.written+int64(size)
		// A server's response is not held back, because many wrappers hide Flush.
		if len(w.pending) >= filterBudget || w.call.responded.Load() {
			w.Flush()
		}
	}
	return n, w.err
}

// Flush implements http.Flusher.
func (w *handlerWriter) Flush() {
	w.WriteHeader(http.StatusOK)
	if !w.started || len(w.pending) > 0 {
		w.send(w.written == w.length || !w.hasBody())
	}
}

// Hijack always fails. It exists because wrappers often assume an http.Hijacker.
func (w *handlerWriter) Hijack() (net.Conn, *bufio.ReadWriter, error) {
	return nil, nil, http.ErrNotSupported
}

// close completes the response after the handler has returned.
func (w *handlerWriter) close() error {
	w.WriteHeader(http.StatusOK)
	if w.hasBody() && w.written < w.length {
		return errors.New("the middleware's response body does not match its Content-Length")
	}
	w.send(true)
	return w.err
}

// send sends the head, if necessary, and the pending content. It blocks while the receiver is not reading.
func (w *handlerWriter) send(last bool) {
	if w.finished || w.err != nil {
		return
	}
	p := bodyPiece{w.pending, last}
	ended := w.call.await(func(x *Exchange) bool {
		switch {
		case !w.started:
			w.err = w.start(x, p)
		case w.receiver != nil:
			p = w.receiver.filtered(bodyPiece{bytes.Clone(p.content), last})
		case x.client.Stream.HasRoom() || x.client.Stream.Failed() != nil:
			w.sendToClient(x, x.worker.scratch(), p)
		default:
			return false
		}
		if last && w.err == nil && w.call.state == callResponding {
			w.call.state = callFinished
		}
		return true
	})
	if w.err = cmp.Or(w.err, ended); w.err == nil && w.started && w.receiver != nil {
		select {
		case w.pieces <- p:
		case <-w.receiver.ctx.Done():
			w.err = errCallEnded
		}
	}
	w.started, w.finished, w.pending = true, last, w.pending[:0]
}

// nextPiece is called by the receiver's goroutine.
func (w *handlerWriter) nextPiece() (bodyPiece, error) {
	select {
	case p := <-w.pieces:
		return p, nil
	case <-w.call.ctx.Done():
		return bodyPiece{}, errCallEnded
	}
}

// The remaining methods run on the loop, while the handler waits.

// start sends the head through the earlier middlewares, followed by the first piece of the body.
func (w *handlerWriter) start(x *Exchange, p bodyPiece) error {
	c := w.call
	switched := c.incoming != nil && c.incoming.status == 101
	own := c.incoming == nil || (switched && w.status >= 300)
	if own {
		w.takeOver(x, p)
	}
	if err := w.setHead(&x.response.head, p, switched && !own); err != nil {
		return err
	}
	x.worker.date(&x.response.head, time.Now())
	if own {
		x.entrypoint.http3.announce(x.client, &x.response.head)
	}
	if own && x.chain.onOutcome(x, w.status, nil) {
		c.cancel()
		return nil
	}
	x.phase, x.chain.outcomes, x.response.local, c.state = wrapped, 0, x.response.local || own, callResponding
	if x.response.sniff && untyped(&x.response.head) {
		x.response.preview = p.content[:min(len(p.content), sniffBytes)]
	}
	responded := x.chain.onResponse(x)
	x.response.preview = nil
	if !responded {
		return nil
	}
	w.receiver = x.chain.receiver()
	switch {
	case w.receiver != nil:
		w.pieces = make(chan bodyPiece)
		w.receiver.deliver(bodyPiece{bytes.Clone(p.content), p.last}, w.nextPiece)
	case switched && !own:
		c.state = callFinished
		rest, _ := x.attempt.conn.Stream.Receive(maxResponse) // the tunnel reports errors
		x.startTunnel(rest)
	default:
		w.sendToClient(x, w.appendHead(x), p)
	}
	return nil
}

// takeOver stops the rest of the exchange, because the handler responds itself.
func (w *handlerWriter) takeOver(x *Exchange, p bodyPiece) {
	c := w.call
	x.chain.calls.cancelFrom(c.index + 1)
	x.detach()
	x.request.buffering = false
	x.chain.next, x.chain.outcomes = min(x.chain.next, c.index), min(x.chain.outcomes, c.index)
	x.log.by, x.log.reason, x.log.middleware = accesslog.Weir, accesslog.Answered, c.name
	x.response.head.Reset()
	if _, typed := w.final["Content-Type"]; !typed && len(p.content) > 0 && w.final["Content-Encoding"] == nil {
		w.final.Set("Content-Type", http.DetectContentType(p.content))
	}
}

// setHead applies the handler's status and headers. A protocol switch keeps its status.
func (w *handlerWriter) setHead(h *head.Head, p bodyPiece, switches bool) error {
	if err := applyHeader(h, headerOf(h), w.final); err != nil || switches {
		return err
	}
	if w.status < 200 || (h.Status() != w.status && h.SetStatus(w.status, http.StatusText(w.status)) != nil) {
		return head.ErrStatus
	}
	switch {
	case w.status == 204 || w.status == 304, !w.hasBody() && w.length < 0:
		h.SetFraming(head.Framing{})
	case w.length >= 0:
		h.SetFraming(head.Framing{Kind: head.Length, Length: w.length})
	case p.last && h.Framing().Kind != head.Chunked: // a chunked body may have trailers
		h.SetFraming(head.Framing{Kind: head.Length, Length: w.written})
	default:
		h.SetFraming(head.Framing{Kind: head.Chunked})
	}
	return nil
}

// appendHead returns the head for the client in the scratch buffer.
func (w *handlerWriter) appendHead(x *Exchange) []byte {
	if x.response.local {
		x.request.discardBody()
		x.client.CloseAfter = x.client.CloseAfter || !x.request.body.Done()
	}
	x.prepareHead()
	x.response.filtered = true
	return x.client.AppendHead(x.worker.scratch(), &x.response.head, x.request.isHead())
}

// sendToClient writes out and a piece of the body, and ends the exchange after the last piece.
func (w *handlerWriter) sendToClient(x *Exchange, out []byte, p bodyPiece) {
	if p.last {
		out = x.response.endFiltered(x.response.appendOutput(out, p.content, More))
		w.call.state = callFinished
	} else {
		out = x.response.appendOutput(out, p.content, Pause)
	}
	if len(out) > 0 {
		_ = x.client.Stream.Write(out) // checked below
	}
	x.worker.keepScratch(out)
	x.client.Progress()
	switch {
	case x.client.Stream.Failed() != nil:
		x.abort(accesslog.Client, accesslog.ClientAbort)
	case !p.last:
	case x.response.local:
		x.finish()
	case !x.response.body.Done(): // a handler has dropped the rest of the server's response
		x.log.by, x.log.reason = accesslog.Weir, accesslog.Done
		x.detach()
		x.finish()
	case !x.uploadContinues():
		x.complete(accesslog.Weir, accesslog.Done)
	}
}
