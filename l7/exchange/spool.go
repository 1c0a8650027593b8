package exchange

import (
	"slices"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// minSpilled is the size from which bytes are worth a write to disk.
const minSpilled = 16 << 10

// spool is a buffered request body in a temporary file. The event loop never waits for the disk: it starts one read or
// write at a time, and the exchange continues when that has ended.
//
// While the body arrives, replay.sent has the bytes that follow the file. Once the spool is sealed, the file has all
// bytes, and replay.sent is a copy of its start.
type spool struct {
	file   *memory.Spill
	size   int64 // bytes in the file
	busy   bool  // a read or write is in progress
	err    error // of the last read or write
	sealed bool
	wanted int64 // bytes that a middleware needs in replay.sent

	next    int64  // offset of the first byte that the current attempt has not sent
	piece   []byte // the bytes at pieceAt, unless busy is set
	pieceAt int64
}

// await marks the spool as busy, and returns the callback for the file. The callback calls succeeded on the event loop
// if there was no error, and then continues the exchange.
func (x *Exchange) await(succeeded func()) func(error) {
	s, loop := x.request.spool, x.worker.Loop
	s.busy = true
	return func(err error) {
		_ = loop.Post(func() { // fails only when the loop has ended, and the exchange with it
			if x.request.spool != s {
				return
			}
			defer x.client.Recover()
			s.busy, s.err = false, err
			if err == nil {
				succeeded()
			}
			x.client.Progress()
			x.clientReady()
		})
	}
}

func (r *request) waitsForDisk() bool { return r.spool != nil && r.spool.busy }

// spooled returns the number of bytes in the file.
func (r *request) spooled() int64 {
	if r.spool == nil {
		return 0
	}
	return r.spool.size
}

// overflows reports whether the buffered part of a body should not stay in memory.
func (r *request) overflows() bool {
	size := len(r.replay.sent)
	if size >= minSpilled && r.worker.shortOfMemory() {
		return true
	}
	return r.whole && (int64(size) > r.replay.limit || (size >= minSpilled && r.worker.bufferedBytes > maxKept))
}

// shouldSpill reports whether replay.sent is due to be appended to the file.
func (r *request) shouldSpill() bool {
	s, size := r.spool, len(r.replay.sent)
	if s == nil {
		return !r.bufferedEnough() && r.overflows()
	}
	return !s.busy && !s.sealed && s.err == nil && (size >= minSpilled || (size > 0 && r.bufferedEnough()))
}

// spill starts to move replay.sent to the file if that is due.
func (x *Exchange) spill() {
	r := &x.request
	if !r.shouldSpill() {
		return
	}
	if r.spool == nil {
		budget := r.worker.Loop.Memory()
		r.spool = &spool{file: budget.NewSpill(eventloop.IsReserved)}
		if r.worker.shortOfMemory() {
			budget.Count(memory.Spilled)
		}
	}
	r.spool.file.Append(r.replay.sent, x.await(func() {
		r.spool.size += int64(len(r.replay.sent))
		r.worker.buffer(-len(r.replay.sent))
		r.replay.sent = nil
	}))
}

// seal ends the writes. A body returns to memory if a middleware is reading it, or if it is short enough for a mirror.
func (r *request) seal() {
	s := r.spool
	s.sealed = true
	if !r.whole || (s.size <= DefaultMaxReplay && !r.worker.shortOfMemory() && r.worker.bufferedBytes <= maxKept/2) {
		s.wanted = s.size
	}
}

// load starts to read the wanted bytes of a sealed spool into replay.sent, if any are missing.
func (x *Exchange) load() error {
	r := &x.request
	s, have := r.spool, len(r.replay.sent)
	missing := int(s.wanted) - have
	if missing <= 0 {
		return nil
	}
	if budget := r.worker.Loop.Memory(); budget.Level() == memory.Refuse {
		budget.Count(memory.Refused)
		return errOverloaded
	}
	r.replay.sent = slices.Grow(r.replay.sent, missing)[:s.wanted]
	r.worker.buffer(missing)
	s.file.ReadAt(r.replay.sent[have:], int64(have), x.await(func() {
		if s.wanted == s.size {
			r.closeSpool()
		}
	}))
	return nil
}

// sendSpool sends the next piece of the file. It returns nil at the end, and eventloop.ErrAgain if it has to wait.
func (x *Exchange) sendSpool(dst *eventloop.Conn) error {
	r := &x.request
	s := r.spool
	switch {
	case s.err != nil:
		return s.err
	case s.busy, dst.Failed() != nil, !dst.HasRoom():
		return eventloop.ErrAgain
	case s.piece == nil:
		size := int64(eventloop.Budget)
		if r.worker.shortOfMemory() {
			size = minSpilled
		}
		s.piece = make([]byte, min(size, s.size))
		r.worker.Loop.Memory().Charge(cap(s.piece))
	case s.pieceAt == s.next: // otherwise it was read for an earlier attempt
		_ = dst.Write(s.piece) // the error is reported by readResponseHead
		s.next += int64(len(s.piece))
		r.client.Progress()
	}
	if s.next == s.size {
		r.releaseSpool()
		return nil
	}
	s.piece, s.pieceAt = s.piece[:min(int64(cap(s.piece)), s.size-s.next)], s.next
	s.file.ReadAt(s.piece, s.next, x.await(func() {}))
	return eventloop.ErrAgain
}

// failSpool ends an exchange whose body cannot be written to the file, or read from it.
func (x *Exchange) failSpool(err error) {
	x.request.dropReplay()
	x.request.closeSpool()
	if err != errOverloaded {
		x.log.detail = "body-file"
	}
	x.log.setCause(accesslog.Limit, err)
	x.fail(503, accesslog.Weir, accesslog.Limit)
}

// releaseSpool deletes the file if it has been sent and will not be sent again.
func (r *request) releaseSpool() {
	if !r.replay.on() && r.forwarded() {
		r.closeSpool()
	}
}

// closeSpool deletes the file, if there is one.
func (r *request) closeSpool() {
	if s := r.spool; s != nil {
		r.spool = nil
		r.worker.Loop.Memory().Charge(-cap(s.piece))
		s.file.Close()
	}
}
