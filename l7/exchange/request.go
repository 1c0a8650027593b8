package exchange

import (
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/upstream"
)

// request is what the client sends.
type request struct {
	worker *worker
	client *downstreamconn.Conn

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
	buffering      bool  // the body is read before the request goes on
	maxBytes       int64 // limit of the entrypoint
	maxBody        int64 // limit of a middleware for the body's content; 0 = none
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

func (r *request) isHead() bool { return string(r.head.Method()) == "HEAD" }

// Idempotent reports whether the method is idempotent (RFC 9110 section 9.2.2).
func Idempotent(method []byte) bool {
	switch string(method) {
	case "GET", "HEAD", "OPTIONS", "TRACE", "PUT", "DELETE":
		return true
	}
	return false
}

// adapt sets the Host and the base path for the server.
func (r *request) adapt(lb *LoadBalancer, b *upstream.Backend, mayResend bool) (err error) {
	r.noHost = r.noHost || len(r.head.Host()) == 0 // allowed by HTTP/1.0 only
	if lb.RewriteHost || r.noHost {
		if mayResend && r.originalHost == "" {
			r.originalHost = string(r.head.Host())
		}
		if err := r.head.SetHost(lb.host(b)); err != nil {
			return err
		}
	}
	r.basePathLen, err = r.worker.rebase(&r.head, r.basePathLen, lb.basePath(b))
	return err
}

func (r *request) restoreHost() {
	if r.originalHost != "" {
		_ = r.head.SetHost(r.originalHost) // the original is valid
	}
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

// setHop replaces the hop-by-hop fields by those for a server.
func (r *request) setHop() {
	if r.takesTrailers() {
		r.head.AskTrailers()
	}
	r.head.StripHop()
	hop := head.HopDefault
	if r.head.Upgrade() != nil {
		hop = head.HopUpgrade
	}
	r.head.SetHop(hop)
}

// firstOfBody appends what has come of the request's body.
func (r *request) firstOfBody(out []byte) ([]byte, error) {
	b := r.client.Stream.Peeked()
	if r.body.Done() || len(b) == 0 {
		return out, nil
	}
	goes, n, err := r.body.Pass(b)
	r.awaitsContinue = false
	out = append(out, goes...)
	r.keepSent(goes)
	r.client.Stream.Consume(n)
	r.bytes += int64(n)
	if err == nil && r.tooLarge() {
		err = errBodyTooLarge
	}
	return out, err
}

var errBodyTooLarge error = head.NewError(413, "long-body", "body is longer than the entrypoint allows")

func (r *request) tooLarge() bool {
	return r.maxBytes > 0 && r.bytes > r.maxBytes || r.maxBody > 0 && r.body.Content() > r.maxBody
}

// copyTo moves as much of the body as possible.
func (r *request) copyTo(dst *eventloop.Conn) error {
	for budget := eventloop.Budget; !r.body.Done(); {
		switch {
		case dst.Failed() != nil || !dst.HasRoom():
			return eventloop.ErrAgain // the server's response may say why it reads no more
		case budget <= 0:
			dst.Yield()
			return eventloop.ErrAgain
		}
		n, err := r.uploadPiece(dst)
		if n > 0 {
			budget -= n
			r.bytes += int64(n)
			r.client.Progress()
			r.awaitsContinue = false
		}
		switch {
		case err != nil:
			return err
		case r.tooLarge():
			return errBodyTooLarge
		}
	}
	return nil
}

// takesTrailers reports whether the client accepts trailers (RFC 9110 section 10.1.4). A request that switches protocols does not
// ask the server for them, as some servers want Connection to be just "Upgrade".
func (r *request) takesTrailers() bool {
	h := &r.head
	if !h.Has(head.TE) || h.Version() == head.HTTP10 || h.Upgrade() != nil {
		return false
	}
	for value := range h.Values("TE") {
		for coding := range head.List(value) {
			if head.EqualFold(coding, "trailers") {
				return true
			}
		}
	}
	return false
}

// uploaded reports whether the whole request was sent on l.
func (r *request) uploaded(l *upstreamconn.Conn) bool {
	return r.body.Done() && l.Stream.Buffered() == 0
}

// heldBetween is more than TLS and a pipe buffer between two connections.
const heldBetween = 1 << 20

// requestIncomplete reports whether a part of the request has not come yet. A client that has closed sends no more; the server may still read
// what it had sent.
func (r *request) requestIncomplete() bool {
	return r.head.Framing().Kind == head.Length && r.body.Left() > int64(r.client.Stream.UnreadBytes())+heldBetween
}

// discardBody reads what has come of an unwanted body, so that the connection can be used again if that is all.
func (r *request) discardBody() {
	b := r.client.Stream.Peeked()
	if len(b) == 0 || r.body.Done() {
		return
	}
	n, _ := r.body.Scan(b) // a framing error leaves the body incomplete
	r.client.Stream.Consume(n)
	r.bytes += int64(n)
}

// dropBody makes it a request without a body.
func (r *request) dropBody() {
	r.dropReplay()
	r.discardBody()
	r.discard = !r.body.Done()
	r.client.CloseAfter = r.client.CloseAfter || r.discard
	r.body.Begin(head.Framing{})
	r.awaitsContinue, r.keepBytes, r.basePathLen = false, 0, 0
}

// routed returns what rules see of the request. It is valid until the worker routes another one.
func (r *request) routed() *route.Request {
	c, in := r.client, &r.worker.request
	r.worker.fields.head = &r.head
	in.Host, in.Path, in.Method = r.head.Host(), r.head.Path(), r.head.Method()
	in.RawQuery, _ = r.head.Query()
	in.Client, in.TLS = c.Stream.Remote().Addr(), c.TLS != nil
	return in
}

// key returns what the strategy of a pool with these options hashes.
func (r *request) key(o upstream.Options) uint64 {
	if !o.Strategy.Hashes() {
		return 0
	}
	return upstream.KeyOf(o.HashKey, r.client.Stream.Remote(), r.head.Hostname())
}

// heldBytes returns how much of the request weir keeps until a server takes it. On HTTP/2, the client may yet send as much as it was
// allowed to.
func (r *request) heldBytes() int {
	body := len(r.client.Stream.Peeked())
	if r.client.HTTP2() && !r.body.Done() {
		body = max(body, http2.StreamWindow)
	}
	return r.head.Size() + len(r.replay.sent) + body
}

// needsOwnConn reports whether the request needs an HTTP/1.1 connection of its own, because it switches protocols, which HTTP/2 cannot, or
// authenticates the connection.
func (r *request) needsOwnConn(t *Transport) bool {
	return r.head.Upgrade() != nil || upstreamconn.LogsInConnection(&r.head) && t.HTTP2 != upstreamconn.OnlyHTTP2
}

// mayLast reports whether the client asks for something that can last: see isLasting.
func (r *request) mayLast() bool {
	accepted, _ := r.head.Get("accept")
	return r.head.Upgrade() != nil || namesEventStream(accepted)
}
