package exchange

import (
	"bytes"
	"errors"

	"github.com/weirlb/weir/internal/eventloop"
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

// BufferBody reads the request's whole body before the request is sent: about limit bytes in memory, and a longer body
// in a temporary file. The request gets a Content-Length unless it announces trailers. Use ReadBody to look at the
// content. For Request hooks, which return its result.
func (x *Exchange) BufferBody(limit int64) Action {
	r := &x.request
	if r.body.Done() {
		return Next
	}
	r.whole, r.replay.limit = true, max(limit, 1)
	if r.needsLength() { // another middleware may have read the start
		content := unchunked(r.replay.sent)
		r.worker.buffer(len(content) - len(r.replay.sent))
		r.replay.sent = content
	}
	x.requestBody()
	switch {
	case x.phase != routing:
		return Answered
	case x.request.buffering:
		return Wait
	}
	return Next
}

// startBuffering starts to read the request body into memory, until more than limit bytes are there.
func (x *Exchange) startBuffering(limit int64) {
	r := &x.request
	r.whole = false
	if r.spool != nil {
		r.spool.wanted = min(r.spool.size-1, limit) + 1
	} else {
		r.replay.limit = limit
	}
	x.requestBody()
}

// requestBody starts to buffer. request.buffering stays set while more is expected from the client or the disk.
func (x *Exchange) requestBody() {
	if x.request.awaitsContinue {
		x.request.awaitsContinue = false
		x.request.head.DeleteReceived(head.Expect) // weir requests the body, so the server must not
		if x.request.head.Version() != head.HTTP10 && len(x.client.Stream.Peeked()) == 0 {
			x.response.sendContinue()
		}
	}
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
	for !x.request.inMemory() {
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
	r.closeSpool()
	r.worker.buffer(len(content) - len(r.replay.sent))
	r.replay.sent = content
	r.head.DeleteReceived(head.Trailer)
	r.head.SetFraming(head.Framing{Kind: head.Length, Length: int64(len(content))})
}

// inMemory reports whether the whole body has arrived, and no part of it is only on disk.
func (r *request) inMemory() bool { return r.body.Done() && r.spool == nil }

// readBufferedRequest buffers more of the request body, and ends the exchange on an error.
func (x *Exchange) readBufferedRequest() {
	r := &x.request
	if r.waitsForDisk() {
		return
	}
	refusal, err := r.buffer()
	var diskErr error
	if refusal == nil && (err == nil || err == eventloop.ErrAgain) {
		if diskErr = x.useDisk(err == nil); diskErr == nil && (err != nil || r.waitsForDisk()) {
			return
		}
	}
	r.buffering = false
	switch {
	case refusal != nil:
		x.refuse(refusal)
	case diskErr != nil:
		x.failSpool(diskErr)
	case err != nil:
		x.abort(accesslog.Client, accesslog.ClientAbort)
	case !r.body.Done() || !r.needsLength():
	case r.whole:
		r.head.SetFraming(head.Framing{Kind: head.Length, Length: r.body.Content()})
	case r.inMemory():
		r.replaceBody(unchunked(r.replay.sent))
	}
}

// useDisk starts the write or read that is due, if any. enough says that nothing more is read from the client.
// It returns an error if the request cannot continue.
func (x *Exchange) useDisk(enough bool) error {
	r := &x.request
	x.spill()
	switch s := r.spool; {
	case s == nil, s.busy, !enough:
		return nil
	case s.err == nil:
		if !s.sealed {
			r.seal()
		}
		return x.load()
	case s.size > 0, r.whole && !r.body.Done() && r.head.Framing().Kind != head.Length:
		return s.err
	}
	r.closeSpool() // it is empty: the body is in memory, or the rest is streamed with its length
	return nil
}

// bufferedEnough reports whether no more of the body is to be read from the client for now.
func (r *request) bufferedEnough() bool {
	failed := r.spool != nil && r.spool.err != nil
	switch {
	case r.body.Done(), failed && r.spooled() > 0:
		return true
	case r.whole:
		return failed && r.overflows()
	}
	return r.spooled()+int64(len(r.replay.sent)) > r.replay.limit ||
		(r.spooled() == 0 && r.worker.bufferedBytes > maxKept)
}

// buffer reads the body until enough is buffered. refusal is set for a malformed or oversized body. err is the
// connection's error, or eventloop.ErrAgain if more is expected.
func (r *request) buffer() (refusal, err error) {
	c := r.client
	for budget := eventloop.Budget; !r.bufferedEnough(); {
		if budget <= 0 || (r.worker.shortOfMemory() && r.shouldSpill()) {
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
		pass := (*http1.Body).Pass
		if r.whole && r.needsLength() {
			pass = passContent
		}
		data, n, bad := pass(&r.body, b)
		r.replay.sent = append(r.replay.sent, data...)
		r.worker.buffer(len(data))
		c.Stream.Unread(b[n:])
		budget -= n
		r.bytes += int64(n)
		c.Progress()
		switch {
		case bad != nil:
			return bad, nil
		case r.tooLarge():
			return errBodyTooLarge, nil
		}
	}
	return nil, nil
}

// needsLength reports whether a buffered body gets a Content-Length, which every server understands, in place of its
// chunks. Only chunks can carry trailers.
func (r *request) needsLength() bool {
	return r.head.Framing().Kind == head.Chunked && !r.head.Has(head.Trailer)
}

// unchunked removes the chunk framing of a valid body or of its start, in place.
func unchunked(b []byte) []byte {
	var body http1.Body
	body.BeginChecked(head.Framing{Kind: head.Chunked})
	content, _, _ := passContent(&body, b)
	return content
}

// passContent is like http1.Body.Pass, but returns only the content.
func passContent(body *http1.Body, b []byte) (content []byte, n int, err error) {
	size := 0
	for n < len(b) && !body.Done() && err == nil {
		var m int
		var piece http1.Piece
		if m, piece, err = body.Next(b[n:]); piece == http1.Data {
			size += copy(b[size:], b[n:n+m])
		}
		n += m
	}
	return b[:size], n, err
}
