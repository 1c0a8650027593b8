package exchange

import (
	"bytes"
	"errors"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// LimitBody limits the content of the request's body to limit bytes, without buffering it. It returns false if the
// request is known to exceed that; otherwise it is refused when it does. For Request hooks.
func (x *Exchange) LimitBody(limit int64) bool {
	f := x.request.head.Framing()
	if !f.HasBody() {
		return true
	}
	if max(f.Length, x.request.body.Content()) > limit { // the body may have been read already
		return false
	}
	x.request.maxBody = tighterOf(x.request.maxBody, limit)
	return true
}

// BufferBody reads the request's body before the request is sent, up to about limit bytes; the rest of a longer one is
// streamed. Use ReadBody to look at the content. For Request hooks, which return its result.
func (x *Exchange) BufferBody(limit int64) Action {
	if x.request.body.Done() {
		return Next
	}
	x.startBuffering(limit)
	switch {
	case x.phase != routing:
		return Answered
	case x.request.buffering:
		return Wait
	}
	return Next
}

// startBuffering starts to buffer the request body. request.buffering stays set while more is expected.
func (x *Exchange) startBuffering(limit int64) {
	if x.request.awaitsContinue {
		x.request.awaitsContinue = false
		x.request.head.DeleteReceived(head.Expect) // weir requests the body, so the server must not
		if x.request.head.Version() != head.HTTP10 && len(x.client.Stream.Peeked()) == 0 {
			x.response.sendContinue()
		}
	}
	x.request.replay.limit = limit
	x.request.buffering = true
	x.readBufferedRequest()
}

// ErrLongBody and errFullLoop are returned by ReadBody.
var (
	ErrLongBody = errors.New("the body is longer than is held of it")
	errFullLoop = errors.New("the loop holds as much as it may")
)

// ReadBody reads the whole body of the request, so that Body returns it. The error is ErrLongBody for content of more
// than limit bytes, else weir holds too much already. For Request hooks: they return its result unless that is Next or
// an error, and are called again after Wait.
func (x *Exchange) ReadBody(limit int64) (Action, error) {
	room := limit
	if x.request.head.Framing().Kind == head.Chunked {
		room = 2*limit + http1.MaxChunkExcess // for small chunks
	}
	for !x.request.body.Done() {
		switch {
		case x.request.head.Framing().Length > limit, int64(len(x.request.replay.sent)) > room:
			return Answered, ErrLongBody
		case x.worker.bufferedBytes > maxKept:
			return Answered, errFullLoop
		}
		x.startBuffering(room)
		switch {
		case x.phase != routing:
			return Answered, nil
		case x.request.buffering:
			x.chain.next-- // call this middleware again
			return Wait, nil
		}
	}
	if x.request.body.Content() > limit {
		return Answered, ErrLongBody
	}
	return Next, nil
}

// Body returns the content read by ReadBody. It must not be changed.
func (x *Exchange) Body() []byte {
	r := &x.request
	if r.head.Framing().Kind != head.Chunked {
		return r.replay.sent
	}
	return unchunked(bytes.Clone(r.replay.sent))
}

// ReplaceBody replaces the content read by ReadBody.
func (x *Exchange) ReplaceBody(content []byte) { x.request.replaceBody(content) }

func (r *request) replaceBody(content []byte) {
	r.worker.buffer(len(content) - len(r.replay.sent))
	r.replay.sent = content
	r.head.DeleteReceived(head.Trailer)
	r.head.SetFraming(head.Framing{Kind: head.Length, Length: int64(len(content))})
}

// readBufferedRequest buffers more of the request body, and ends the exchange on an error.
func (x *Exchange) readBufferedRequest() {
	refusal, err := x.request.buffer()
	if err == eventloop.ErrAgain {

		return
	}
	x.request.buffering = false
	switch {
	case refusal != nil:
		x.refuse(refusal)
	case err != nil:
		x.abort(accesslog.Client, accesslog.ClientAbort)
	default:
		if err := x.request.unspill(); err != nil {
			x.log.setCause(accesslog.Limit, err)
			x.fail(503, accesslog.Weir, accesslog.Limit)
		} else if x.request.body.Done() {
			x.request.unchunk()
		}
	}
}

// minSpilled is the size from which a body is worth a file.
const minSpilled = 16 << 10

// spill moves the buffered part of a body to disk if memory is short, followed by next. It reports whether next is on
// disk.
func (r *request) spill(next []byte) bool {
	disk := &r.replay.spill
	if !disk.IsOpen() {
		if len(r.replay.sent)+len(next) < minSpilled || !r.worker.shortOfMemory() {
			return false
		}
		size := r.replay.limit
		if f := r.head.Framing(); f.Kind == head.Length {
			size = min(size, f.Length)
		}
		budget := r.worker.Loop.Memory()
		if !disk.Open(&budget.Spills, size, eventloop.IsReserved) {
			return false
		}
		budget.Count(memory.Spilled)
	}
	if !disk.Append(r.replay.sent) {
		return false
	}
	r.worker.buffer(-len(r.replay.sent))
	r.replay.sent = nil
	return disk.Append(next)
}

// hasBufferRoom reports whether more of the body may be buffered.
func (r *request) hasBufferRoom() bool {
	switch size := r.replay.spill.Len() + len(r.replay.sent); {
	case int64(size) > r.replay.limit:
		return false
	case r.replay.spill.IsOpen():
		return true
	default:
		return r.worker.bufferedBytes <= maxKept && (size < minSpilled || !r.worker.shortOfMemory())
	}
}

// unspill reads the buffered body back into memory.
func (r *request) unspill() error {
	if !r.replay.spill.IsOpen() {
		return nil
	}
	if budget := r.worker.Loop.Memory(); budget.Level() == memory.Refuse {
		budget.Count(memory.Refused)
		r.dropReplay()
		return errOverloaded
	}
	all, err := r.replay.spill.ReadAll(r.replay.sent)
	r.worker.buffer(len(all) - len(r.replay.sent))
	r.replay.sent = all
	return err
}

// buffer reads the body until it is complete or reaches the buffer limit. refusal is set for a malformed or oversized
// body. err is the connection's error, or eventloop.ErrAgain if more is expected.
func (r *request) buffer() (refusal, err error) {
	c := r.client
	for budget := eventloop.Budget; !r.body.Done(); {
		if budget <= 0 {
			c.Stream.Yield()
			return nil, eventloop.ErrAgain
		}
		b, err := c.Stream.Receive(bodyRead)
		if len(b) == 0 {
			if err = ended(&r.body, err); err != nil {
				return nil, err
			}
			continue
		}
		data, n, bad := r.body.Pass(b)
		if r.body.Done() || !r.spill(data) {
			r.replay.sent = append(r.replay.sent, data...)
			r.worker.buffer(len(data))
		}
		c.Stream.Unread(b[n:])
		budget -= n
		r.bytes += int64(n)
		c.Progress()
		switch {
		case bad != nil:
			return bad, nil
		case r.tooLarge():
			return errBodyTooLarge, nil
		case !r.hasBufferRoom():
			return nil, nil // the rest is streamed
		}
	}
	return nil, nil
}

// unchunk gives a buffered body without trailers a Content-Length, which every server understands.
func (r *request) unchunk() {
	if r.head.Framing().Kind == head.Chunked && !r.head.Has(head.Trailer) {
		r.replaceBody(unchunked(r.replay.sent))
	}
}

// unchunked removes the chunk framing of a valid body, in place.
func unchunked(b []byte) []byte {
	var body http1.Body
	body.BeginChecked(head.Framing{Kind: head.Chunked})
	size := 0
	for rest := b; len(rest) > 0; {
		n, piece, err := body.Next(rest)
		if err != nil || n == 0 {
			break
		}
		if piece == http1.Data {
			size += copy(b[size:], rest[:n])
		}
		rest = rest[n:]
	}
	return b[:size]
}
