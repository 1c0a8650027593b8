package exchange

import (
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

// bufferedResponse is the buffered part of a response.
type bufferedResponse struct {
	bytes []byte
	body  http1.Body // parsed up to the end of bytes
}

// BufferResponse holds the response back until its body is complete, up to mem bytes, and refuses one of more than max
// bytes; 0 = no buffering, and no limit. Streams such as server-sent events are not held back. For Request hooks; if
// several call it, the stricter limits count.
func (x *Exchange) BufferResponse(mem, max int64) {
	x.response.limits = tighter(x.response.limits, bufferLimits{mem: mem, max: max})
}

// bufferLimits are the arguments of BufferResponse.
type bufferLimits struct{ mem, max int64 }

func (l bufferLimits) exceeded(length int64) bool { return l.max > 0 && length > l.max }

func tighter(a, b bufferLimits) bufferLimits {
	return bufferLimits{max(a.mem, b.mem), tighterOf(a.max, b.max)}
}

// tighterOf returns the lower of two limits, where zero means no limit.
func tighterOf(a, b int64) int64 {
	if a == 0 || (b > 0 && b < a) {
		return b
	}
	return a
}

// bufferResponse starts to buffer the response if a middleware asked for it, and reports whether the response was
// buffered or refused. rest is the part of the body that was read with the head.
func (x *Exchange) bufferResponse(rest []byte) bool {
	f := x.response.head.Framing()
	switch {
	case x.response.limits == (bufferLimits{}) || !f.HasBody() || x.request.isHead():
		return false
	case x.response.limits.exceeded(f.Length):
		x.refuseBuffered(errLongResponse)
		return true
	case x.response.limits.mem == 0 || f.Length > x.response.limits.mem || streams(&x.response.head):
		return false
	}
	x.response.head.Detach()
	x.phase = collecting
	x.response.buffered.body = x.response.body
	if n, err := x.response.bufferPiece(rest); err != nil {
		x.refuseBuffered(err)
	} else {
		x.attempt.conn.Stream.Unread(rest[n:])
		x.readBufferedResponse()
	}
	return true
}

// streams reports whether X-Accel-Buffering or the media type marks a response as a stream.
func streams(h *head.Head) bool {
	if v, _ := h.Get("X-Accel-Buffering"); head.EqualFold(v, "no") {
		return true
	}
	return IsStreamType(head.MediaType(h.Value(head.ContentType)))
}

// IsStreamType reports whether responses of a media type are streams, which must not be buffered.
func IsStreamType(media []byte) bool {
	for _, t := range [...]string{
		"text/event-stream", "application/x-ndjson", "application/ndjson", "application/jsonl",
		"application/x-jsonlines", "application/stream+json", "application/json-seq", "multipart/x-mixed-replace",
		"application/grpc",
	} {
		if head.HasPrefixFold(media, t) {
			return true
		}
	}
	return false
}

func (r *response) bufferPiece(b []byte) (int, error) {
	c := &r.buffered
	data, n, err := c.body.Pass(b)
	c.bytes = append(c.bytes, data...)
	r.worker.buffer(len(data))
	if err == nil && r.limits.exceeded(c.body.Content()) {
		err = errLongResponse
	}
	return n, err
}

// refuseBuffered fails an exchange whose buffered response is too long or malformed.
func (x *Exchange) refuseBuffered(err error) {
	if err == errLongResponse {
		x.log.detail = "long-response"
		x.fail(500, accesslog.Weir, accesslog.BadResponse)
		return
	}
	x.attempt.blame()
	_, x.log.detail = head.Refusal(err)
	x.log.setCause(accesslog.BadResponse, err)
	x.fail(502, accesslog.Backend, accesslog.BadResponse)
}

// readBufferedResponse buffers more of the response, and sends it once it is complete or exceeds the buffer.
func (x *Exchange) readBufferedResponse() {
	c := &x.response.buffered
	for budget := eventloop.Budget; !c.body.Done(); {
		l := x.attempt.conn
		switch {
		case int64(len(c.bytes)) > x.response.limits.mem, x.worker.bufferedBytes > maxKept, x.worker.shortOfMemory():
			x.sendBuffered()
			return
		case budget <= 0:
			l.Stream.Yield()
			return
		}
		b, err := l.Stream.Receive(bodyRead)
		if len(b) > 0 {
			n, bad := x.response.bufferPiece(b)
			if bad != nil {
				x.refuseBuffered(bad)
				return
			}
			l.Stream.Unread(b[n:])
			budget -= n
			x.client.Progress()
			continue
		}
		if err = ended(&c.body, err); err == eventloop.ErrAgain {
			return
		}
		if err != nil {
			x.attempt.blame()
			x.log.setCause(accesslog.BackendAbort, err)
			x.fail(502, accesslog.Backend, accesslog.BackendAbort)
			return
		}
	}
	x.sendBuffered()
}

// sendBuffered sends what is buffered and streams the rest.
func (x *Exchange) sendBuffered() {
	c := x.response.buffered
	x.response.dropBuffered()
	if !x.finishHead(c.bytes) {
		return
	}
	out := x.client.AppendHead(x.worker.scratch(), &x.response.head, x.request.isHead())
	out, _, _ = x.response.appendBody(out, c.bytes) // it was parsed before
	if c.body.Done() && !x.response.body.Done() {
		_ = x.response.body.End() // the body ended with the connection
		if x.response.filtered {
			out = x.response.endFiltered(out)
		}
	}
	_ = x.client.Stream.Write(out) // the error is reported by download
	x.worker.keepScratch(out)
	x.phase = answering
	x.request.releaseReplay(&x.mirroring)
	x.response.copier.Open(&x.attempt.conn.Stream, x.client.Stream)
	x.download()
}

func (r *response) dropBuffered() {
	r.worker.buffer(-len(r.buffered.bytes))
	r.buffered = bufferedResponse{}
}
