package upstreamconn

import (
	"errors"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/h2io"
)

const maxOverhead = http2.ReplyWindow // bytes of chunk framing buffered for one stream with the initial window

var errNotProcessed = errors.New("server did not take the request")

// stream is an HTTP/2 stream with one request and its response. Its Conn looks like an HTTP/1.1 connection to the handler: heads
// are passed as they are, chunk framing is removed from the request and added to a response of unknown length.
type stream struct {
	http2.Stream
	conn     *h2Conn             // nil while queued for one
	view     *Conn               // nil when nobody waits for the rest
	waiter   h2io.Waiter[stream] // its place in the queue for a connection
	order    uint64              // of queueing
	writer   h2io.StreamWriter   // of the request
	body     http1.Body          // of the request
	trailers []byte              // of the request

	inlet    h2io.BodyAdapter // of the response
	Answered bool             // there is a response head that the handler has not seen
	heard    bool             // a head has come
	unserved bool             // the server says that it has not processed the request
	lingers  int              // ticks since it was abandoned
}

// begin connects b with l, which waits for an HTTP/2 connection.
func (b *stream) begin(l *Conn) {
	w := l.conns
	b.view, l.H2Stream, b.Owner = l, b, b
	b.writer.Stream = &l.Stream
	l.Stream.OpenVirtual(w.Loop, l.Pool.Backend.Addr(), b, l)
}

// join puts b on a connection.
func (b *stream) join(k *h2Conn) {
	b.conn = k
	b.view.Shared, k.fresh = !k.fresh, false
}

// recycleUpstreamStream keeps a finished stream for reuse.
func (w *Pools) recycleUpstreamStream(b *stream) {
	trailers := b.trailers[:0]
	if cap(trailers) > 1<<10 {
		trailers = nil
	}
	*b = stream{trailers: trailers, inlet: b.inlet}
	freelist.Push(&w.freeStreams, b)
}

// sendHead sends the head of a request.
func (b *stream) sendHead(h *head.Head) {
	k := b.conn
	k.FlushSoon()
	k.served++
	f := h.Framing()
	b.body.BeginChecked(f)
	k.Core.SendRequest(&b.Stream, h, k.transport.Scheme(), !f.HasBody())
}

// head passes a response head to the handler.
func (b *stream) head() {
	l := b.view
	if l == nil {
		return
	}
	h := l.handler.ResponseHead()
	b.conn.Core.ReadResponse(&b.Stream, h)
	b.Answered, b.heard = true, true
	if h.Status() >= 200 {
		b.inlet.Chunked = h.Framing().Kind == head.Chunked
		if b.RemoteClosed() {
			l.Stream.DeliverEnd()
		}
	}
	l.Stream.Notify()
}

// content delivers a part of the response's body.
func (b *stream) content(p []byte) {
	l := b.view
	if l == nil {
		b.late(len(p))
		return
	}
	b.inlet.Content(&l.Stream, p, b.RemoteClosed())
	b.deliver()
}

// trailer delivers the trailers, which end the response.
func (b *stream) trailer(lines []byte) {
	l := b.view
	if l == nil {
		b.late(0)
		return
	}
	b.inlet.Trailer(&l.Stream, lines)
	b.deliver()
}

// late drops content that nobody waits for.
func (b *stream) late(n int) {
	k := b.conn
	k.FlushSoon()
	k.Core.Consumed(&b.Stream, n)
	if b.FullyClosed() {
		k.pool.conns.recycleUpstreamStream(b)
	}
}

func (b *stream) deliver() {
	if b.inlet.Overhead > maxOverhead+b.ExtraWindow() {
		// Only content in chunks of a few bytes leads here.
		b.conn.FlushSoon()
		b.conn.Core.Cancel(&b.Stream, http2.EnhanceYourCalm)
		b.fail(errTinyFrames)
		return
	}
	b.view.Stream.Notify()
}

var errTinyFrames error = head.NewError(502, "h2-crumbs", "content comes in very many very small frames")

// broken is why a stream was reset: a malformed response, or the server's code.
func broken(e http2.Event) error {
	if e.Err != nil {
		return e.Err
	}
	return ResetError(e.Code)
}

// ResetError is the code with which a server has reset a stream.
type ResetError http2.Code

func (e ResetError) Error() string { return "server reset the stream: " + http2.Code(e).String() }

// fail reports that the stream or its connection has ended early.
func (b *stream) fail(err error) {
	l := b.view
	if l == nil {
		if b.FullyClosed() {
			b.conn.pool.conns.recycleUpstreamStream(b)
		}
		return
	}
	l.Stream.Break(err)
	l.Stream.Notify()
}

// tick resets an abandoned stream that the server does not end.
func (b *stream) tick() {
	if b.view != nil {
		return
	}
	if b.lingers++; b.lingers > maxLingerTicks {
		k := b.conn
		k.Core.Cancel(&b.Stream, http2.Cancel)
		k.pool.conns.recycleUpstreamStream(b)
	}
}

// TryWrite implements eventloop.VirtualTransport.
func (b *stream) TryWrite(p []byte) int {
	k := b.conn
	if k.state != h2Open || b.FullyClosed() || b.LocalClosed() {
		return len(p)
	}
	n := b.unframe(p, k.RoomFor(&b.writer))
	if n < len(p) && !b.Blocked() && !b.LocalClosed() {
		k.Requeue(&b.writer)
	}
	return n
}

// unframe sends up to room bytes of content from p without its chunk framing, and returns how much of p it has used.
func (b *stream) unframe(p []byte, room int) (n int) {
	k := b.conn
	k.FlushSoon()
	for n < len(p) && !b.body.Done() {
		size := len(p) - n
		if left := b.body.Left(); left > 0 {
			size = int(min(left, int64(size), int64(room)))
			if size = k.Core.Writable(&b.Stream, size); size == 0 {
				return n
			}
		}
		m, piece, err := b.body.Next(p[n : n+size])
		switch {
		case err != nil: // checked before
			k.Core.Cancel(&b.Stream, http2.InternalError)
			return len(p)
		case piece == http1.Data:
			k.Core.Data(&b.Stream, p[n:n+m])
			b.writer.Share -= m
			room -= m
		case piece == http1.Trailer:
			b.trailers = append(b.trailers, p[n:n+m]...) // the entrypoint has limited the size
		}
		n += m
	}
	if b.body.Done() {
		k.Core.End(&b.Stream, b.trailers)
		return len(p)
	}
	return n
}

// Consumed implements eventloop.VirtualTransport.
func (b *stream) Consumed(n int) {
	if b.view == nil {
		return
	}
	if n = b.inlet.Consumed(&b.view.Stream, n); n > 0 && b.conn != nil {
		b.conn.FlushSoon()
		b.conn.Core.Consumed(&b.Stream, n)
	}
}

// Finished implements eventloop.VirtualTransport. A request ends with its body.
func (b *stream) Finished() {}

// Closed implements eventloop.VirtualTransport. A stream whose response is complete may still lack END_STREAM.
func (b *stream) Closed(reset bool) {
	l, k := b.view, b.conn
	b.view, l.H2Stream = nil, nil
	b.inlet.Reset()
	if k == nil {
		l.Pool.Waiting.Remove(&b.waiter)
		l.conns.recycleUpstreamStream(b)
		return
	}
	k.Remove(&b.writer)
	if b.ID == 0 {
		l.conns.recycleUpstreamStream(b) // nothing was sent
		return
	}
	k.FlushSoon()
	if !b.FullyClosed() && (reset || !b.LocalClosed() || k.state != h2Open) {
		if !b.heard {
			k.pingIfSilent()
		}
		k.Core.Cancel(&b.Stream, http2.Cancel)
	}
	if b.FullyClosed() {
		l.conns.recycleUpstreamStream(b)
	}
}

var _ eventloop.VirtualTransport = (*stream)(nil)
