package exchange

import (
	"bytes"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/downstreamconn"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
	"github.com/weirlb/weir/l7/route"
	"github.com/weirlb/weir/upstream"
)

// request is the client's request: it edits the head, and reads, buffers and forwards the body. Its methods return
// errors and never end the exchange.
type request struct {
	worker *worker
	client *downstreamconn.Conn

	head   head.Head
	parser http1.Parser
	body   http1.Body
	copier eventloop.Copier
	bytes  int64 // body bytes received, framing included

	claims proxyClaims

	originalHost string // the client's Host, if it was rewritten and may be needed again
	noHost       bool   // the client sent no Host
	basePathLen  int    // length of the server's base path at the start of the path

	awaitsContinue bool  // the client is waiting for 100 (Continue)
	continueSent   bool  // weir sent 100 (Continue) in place of the server
	discard        bool  // the rest of the body is dropped
	buffering      bool  // the body is being read before the request proceeds
	whole          bool  // buffering continues on disk beyond replay.limit, and drops the chunk framing
	maxBytes       int64 // the entrypoint's limit for bytes; zero means no limit
	maxBody        int64 // a middleware's limit for the content; zero means no limit
	keepBytes      int64 // body bytes that middlewares want kept for a retry
	replay         replay
	spool          *spool // nil unless the body is in a temporary file
	charged        int    // bytes charged to the memory budget, without the body
	extra          int    // see ChargeExchange
}

// canResend reports whether the request can be resent even if a server has processed it: the method is idempotent and
// the whole body is available.
func (r *request) canResend() bool {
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

// rewriteFor sets the Host and the base path for a backend. If mayResend is set, it saves the Host for restoreHost.
func (r *request) rewriteFor(lb *LoadBalancer, b *upstream.Backend, mayResend bool) (err error) {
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

var errLeavesBase error = head.NewError(400, "bad-path", "path leads out of the base path of the server")

// rebase replaces the previous base path, whose length is before, with base, and returns the new length. The errors are
// head.ErrFull and errLeavesBase.
func (w *worker) rebase(h *head.Head, before int, base string) (int, error) {
	target := h.Target()[before:]
	if (base == "" && before == 0) || target[0] != '/' {
		return before, nil
	}
	if path, _, _ := bytes.Cut(target, []byte("?")); base != "" && route.LeavesRoot(path) {
		return before, errLeavesBase
	}
	out := append(append(w.scratch(), base...), target...)
	err := h.SetTargetBytes(out)
	w.keepScratch(out)
	if err != nil {
		return before, err
	}
	return len(base), nil
}

// setHop replaces the client's hop-by-hop headers with the ones for the server.
func (r *request) setHop() {
	if r.acceptsTrailers() {
		r.head.AskTrailers()
	}
	r.head.StripHop()
	hop := head.HopDefault
	if r.head.Upgrade() != nil {
		hop = head.HopUpgrade
	}
	r.head.SetHop(hop)
}

// appendBody appends the part of the body that has already been received.
func (r *request) appendBody(out []byte) ([]byte, error) {
	b := r.client.Stream.Peeked()
	if r.body.Done() || len(b) == 0 {
		return out, nil
	}
	data, n, err := r.body.Pass(b)
	r.awaitsContinue = false
	out = append(out, data...)
	r.keepSent(data)
	r.client.Stream.Consume(n)
	r.bytes += int64(n)
	if err == nil && r.tooLarge() {
		err = errBodyTooLarge
	}
	return out, err
}

var errBodyTooLarge error = head.NewError(413, "long-body", "body is longer than the entrypoint allows")

func (r *request) tooLarge() bool {
	return (r.maxBytes > 0 && r.bytes > r.maxBytes) || (r.maxBody > 0 && r.body.Content() > r.maxBody)
}

// copyTo forwards the body. It returns nil at the end of the body, and eventloop.ErrAgain if it has to wait.
func (r *request) copyTo(dst *eventloop.Conn) error {
	for budget := eventloop.Budget; !r.body.Done(); {
		switch {
		case dst.Failed() != nil || !dst.HasRoom():
			return eventloop.ErrAgain // the response may explain why the server stopped reading
		case budget <= 0:
			dst.Yield()
			return eventloop.ErrAgain
		}
		n, err := r.copyPiece(dst)
		if n > 0 {
			budget -= r.copier.Cost(n)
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

// acceptsTrailers reports whether the client accepts trailers (RFC 9110 section 10.1.4). It is false for an upgrade,
// because some servers require Connection to be exactly "Upgrade".
func (r *request) acceptsTrailers() bool {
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

// forwarded reports whether the current attempt has been given the whole body.
func (r *request) forwarded() bool {
	return r.body.Done() && (r.spool == nil || r.spool.next == r.spool.size)
}

// uploaded reports whether the whole request was sent on l.
func (r *request) uploaded(l *upstreamconn.Conn) bool {
	return r.forwarded() && l.Stream.Buffered() == 0
}

// maxInTransit is an upper bound for the bytes that TLS and a pipe buffer between two connections.
const maxInTransit = 1 << 20

// incomplete reports whether part of the body is certain not to have arrived. Otherwise the server may still read the
// whole request after the client has closed.
func (r *request) incomplete() bool {
	return r.head.Framing().Kind == head.Length && r.body.Left() > int64(r.client.Stream.UnreadBytes())+maxInTransit
}

// discardBody skips the body received so far. If that is the whole body, the connection can be reused.
func (r *request) discardBody() {
	b := r.client.Stream.Peeked()
	if len(b) == 0 || r.body.Done() {
		return
	}
	n, _ := r.body.Scan(b) // a framing error leaves the body incomplete
	r.client.Stream.Consume(n)
	r.bytes += int64(n)
}

// dropBody turns the request into one without a body, for an error page.
func (r *request) dropBody() {
	r.dropReplay()
	r.closeSpool()
	r.discardBody()
	r.discard = !r.body.Done()
	r.client.CloseAfter = r.client.CloseAfter || r.discard
	r.body.Begin(head.Framing{})
	r.awaitsContinue, r.keepBytes, r.basePathLen = false, 0, 0
}

// routeInput returns the input for routing rules. It is valid until the worker routes another request.
func (r *request) routeInput(set *settings) *route.Request {
	c, in := r.client, &r.worker.request
	r.worker.fields.head = &r.head
	in.Host, in.Path, in.Method = r.head.Host(), r.head.Path(), r.head.Method()
	in.RawPath = set.RawPaths
	in.RawQuery, _ = r.head.Query()
	in.Client, in.TLS = c.Stream.Remote().Addr(), c.TLS != nil
	return in
}

// hashKey returns the hash key for a pool with these options.
func (r *request) hashKey(o upstream.Options) uint64 {
	if !o.UsesKey() {
		return 0
	}
	return upstream.KeyOf(o.HashKey, r.client.Stream.Remote(), r.head.Hostname())
}

// heldBytes returns the memory that a queued request uses. An HTTP/2 client may still fill its stream window.
func (r *request) heldBytes() int {
	body := len(r.client.Stream.Peeked())
	if r.client.HTTP2() && !r.body.Done() {
		body = max(body+r.client.Backlog(), http2.StreamWindow)
	}
	return r.head.Size() + len(r.replay.sent) + body
}

// needsDedicatedConn reports whether the request needs a dedicated HTTP/1.1 connection, because it is an upgrade or
// authenticates the connection.
func (r *request) needsDedicatedConn(t *Transport) bool {
	return r.head.Upgrade() != nil || (upstreamconn.LogsInConnection(&r.head) && t.HTTP2 != upstreamconn.OnlyHTTP2)
}

// mayBeLongLived reports whether the client asks for an upgrade or an event stream.
func (r *request) mayBeLongLived() bool {
	accepted, _ := r.head.Get("accept")
	return r.head.Upgrade() != nil || namesEventStream(accepted)
}
