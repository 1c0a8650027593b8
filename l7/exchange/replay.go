package exchange

import "github.com/weirlb/weir/internal/eventloop"

// DefaultMaxReplay is how many bytes of a request's body are kept by default.
const DefaultMaxReplay = 1 << 20

// maxKept bounds the bytes kept by each loop. Requests above it cannot be sent again.
const maxKept = 64 << 20

// unprocessedKept is how much of a body is kept for an HTTP/2 server, which may close the connection without processing the request.
const unprocessedKept = 64 << 10

// replay is a copy of the part of the request's body that was sent, framing included, so that it can be sent again. Most requests
// need none.
type replay struct {
	limit int64 // 0 = nothing is kept
	sent  []byte
}

func (r *replay) on() bool { return r.limit > 0 }

// keepSent adds what has been sent. A body that exceeds the limit is dropped.
func (r *request) keepSent(b []byte) {
	switch {
	case !r.replay.on():
	case int64(len(r.replay.sent)+len(b)) > r.replay.limit, r.worker.bufferedBytes+len(b) > maxKept:
		r.dropReplay()
	default:
		r.replay.sent = append(r.replay.sent, b...)
		r.worker.bufferedBytes += len(b)
	}
}

// dropReplay releases the copy.
func (r *request) dropReplay() {
	r.worker.bufferedBytes -= len(r.replay.sent)
	r.replay = replay{}
}

// startReplay decides how much of the body to keep for failovers and mirrors.
func (r *request) startReplay(limit int64) {
	limit = max(limit, r.keepBytes)
	if f := r.head.Framing(); limit > 0 && f.HasBody() && f.Length <= limit {
		r.replay.limit = limit
	}
}

// releaseReplay releases the copy when the response has begun, unless mirrors still need it.
func (r *request) releaseReplay(m *mirroring) {
	if r.replay.on() && m.pending == 0 {
		r.dropReplay()
	}
}

// allowance is the value of a MaxBody option.
func allowance(maxBody int64) int64 {
	if maxBody < 0 {
		return DefaultMaxReplay
	}
	return maxBody
}

// KeepBody keeps up to limit bytes of the request's body, framing included, while it is streamed, so that Retry can send it again;
// negative = DefaultMaxReplay. For Request hooks.
func (x *Exchange) KeepBody(limit int64) {
	x.request.keepBytes = max(x.request.keepBytes, allowance(limit))
}

// Replayable reports whether the request can be sent again, with at most maxBody bytes of its body sent so far.
func (x *Exchange) Replayable(maxBody int64) bool {
	r := &x.request
	if !r.head.Framing().HasBody() || r.bytes == 0 {
		return true
	}
	return r.replay.on() && int64(len(r.replay.sent)) <= allowance(maxBody)
}

// uploadPiece moves one piece of the request's body, and keeps it if it may be needed again.
func (r *request) uploadPiece(dst *eventloop.Conn) (int, error) {
	src := r.client.Stream
	if !r.replay.on() {
		return r.worker.move(&r.copier, &r.body, r.head.Framing().Kind, src, dst)
	}
	b, err := src.Receive(bodyRead)
	if len(b) == 0 {
		return 0, ended(&r.body, err)
	}
	goes, n, bad := r.body.Pass(b)
	r.keepSent(goes)
	_ = dst.Write(goes)
	src.Unread(b[n:])
	return n, bad
}
