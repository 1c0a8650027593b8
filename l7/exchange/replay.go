package exchange

import (
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
)

// DefaultMaxReplay is how many bytes of a request's body are kept by default.
const DefaultMaxReplay = 1 << 20

// maxKept limits the body bytes that each loop buffers. Requests above the limit cannot be resent.
const maxKept = 64 << 20

// unprocessedKept is how much of a body is kept in case an HTTP/2 server closes without processing the request.
const unprocessedKept = 64 << 10

// replay is a copy of the request body sent so far, framing included, for resending. Most requests need none.
type replay struct {
	limit int64 // zero means that nothing is kept
	sent  []byte
}

func (r *replay) on() bool { return r.limit > 0 }

// keepSent appends b to the copy, or drops the copy if that would exceed a limit.
func (r *request) keepSent(b []byte) {
	switch {
	case !r.replay.on():
	case int64(len(r.replay.sent)+len(b)) > r.replay.limit, r.worker.bufferedBytes+len(b) > maxKept,
		!r.affordsReplay(len(b)):
		r.dropReplay()
	default:
		r.replay.sent = append(r.replay.sent, b...)
		r.worker.buffer(len(b))
	}
}

// affordsReplay reports whether the memory budget lets the copy grow by n bytes, and by the rest of a known length.
func (r *request) affordsReplay(n int) bool {
	size := max(int64(len(r.replay.sent)+n), r.head.Framing().Length)
	switch level := r.worker.Loop.Memory().Level(); {
	case level >= memory.DropStalled:
		return size <= eventloop.MinStalled
	case level >= memory.Shrink:
		return size <= unprocessedKept
	}
	return true
}

func (r *request) dropReplay() {
	r.worker.buffer(-len(r.replay.sent))
	r.replay = replay{}
	r.releaseSpool()
}

// startReplay starts to keep up to limit bytes, or more if a middleware asked, unless the body is known to be longer.
func (r *request) startReplay(limit int64) {
	limit = max(limit, r.keepBytes)
	if f := r.head.Framing(); limit > 0 && f.HasBody() && f.Length <= limit {
		r.replay.limit = limit
	}
}

// releaseReplay drops the copy once the response has begun, unless mirrors still need it.
func (r *request) releaseReplay(m *mirroring) {
	if r.replay.on() && m.pending == 0 {
		r.dropReplay()
	}
}

// resolveMaxBody resolves the default of a MaxBody option.
func resolveMaxBody(maxBody int64) int64 {
	if maxBody < 0 {
		return DefaultMaxReplay
	}
	return maxBody
}

// KeepBody keeps up to limit bytes of the streamed request body, framing included, so that Retry can resend it. A
// negative limit means DefaultMaxReplay. For Request hooks.
func (x *Exchange) KeepBody(limit int64) {
	x.request.keepBytes = max(x.request.keepBytes, resolveMaxBody(limit))
}

// Replayable reports whether the request can be sent again, with at most maxBody bytes of its body sent so far.
func (x *Exchange) Replayable(maxBody int64) bool {
	r := &x.request
	if !r.head.Framing().HasBody() || r.bytes == 0 {
		return true
	}
	return r.replay.on() && max(r.spooled(), int64(len(r.replay.sent))) <= resolveMaxBody(maxBody)
}

// copyPiece forwards one piece of the body, and keeps a copy if it may be resent.
func (r *request) copyPiece(dst *eventloop.Conn) (int, error) {
	src := r.client.Stream
	if !r.replay.on() {
		return r.worker.move(&r.copier, &r.body, r.head.Framing().Kind, src, dst)
	}
	b, err := src.Receive(bodyRead)
	if len(b) == 0 {
		return 0, ended(&r.body, err)
	}
	data, n, bad := r.body.Pass(b)
	r.keepSent(data)
	_ = dst.Write(data)
	src.Unread(b[n:])
	return n, bad
}
