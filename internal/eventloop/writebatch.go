package eventloop

import (
	"slices"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/memory"
)

// minBatch is the least number of transfers for which the ring is cheaper than plain system calls.
const minBatch = 3

// writeBatch collects small writes, to send them with one system call before the loop waits again.
//
// A connection has at most one write in the batch, and no buffered bytes meanwhile. Whatever depends on the result of
// that write, or must follow it, calls Conn.sendQueued first.
type writeBatch struct {
	queue []ringOp
	space []byte // holds the data of queue
}

// queueWrite adds a copy of p to the loop's batch, and reports whether it did. Nothing may be queued or buffered.
func (s *Conn) queueWrite(p []byte) bool {
	l, b := s.loop, &s.loop.writes
	ending := !s.open || s.hangup || s.more() != 0 // the caller is about to need the result
	if l.ring == nil || s.transport != nil || ending || len(p) == 0 || len(p) > smallBuffer {
		return false
	}
	if l.Memory().Level() >= memory.DropStalled {
		return false // the caller would write again before it knows that the socket is full, which takes a large buffer
	}
	if len(b.queue) == ringEntries || len(b.space)+len(p) > cap(b.space) {
		l.flushWrites()
	}
	start := len(b.space)
	b.space = append(b.space, p...)
	b.queue = append(b.queue, ringOp{conn: s, data: b.space[start:], result: notRun})
	s.queued = true
	return true
}

// sendQueued takes the connection's write out of the batch, if there is one, and sends it now.
func (s *Conn) sendQueued() {
	if !s.queued {
		return
	}
	b := &s.loop.writes
	i := slices.IndexFunc(b.queue, func(t ringOp) bool { return t.conn == s })
	b.queue[i].finishWrite()
	b.queue = slices.Delete(b.queue, i, i+1)
}

// flushWrites sends the batch. It calls no handlers.
func (l *Loop) flushWrites() {
	b := &l.writes
	if len(b.queue) >= minBatch {
		for _, t := range b.queue {
			t.conn.beforeWrite()
		}
		l.ring.run(ringOpSend, b.queue)
	}
	for _, t := range b.queue {
		t.finishWrite()
	}
	clear(b.queue)
	b.queue, b.space = b.queue[:0], b.space[:0]
}

// finishWrite applies the result of a write to its connection. After a short or failed write, an event follows.
func (t ringOp) finishWrite() {
	s, n := t.conn, max(int(t.result), 0)
	s.queued = false
	var err error
	switch {
	case t.result == notRun:
		n, err = s.write(t.data)
	case t.result < 0 && t.result != -int32(unix.EAGAIN):
		err = unix.Errno(-t.result)
	}
	switch {
	case err != nil:
		s.fail(err)
		s.Yield()
	case n < len(t.data):
		s.markFull()
		s.buffer(t.data[n:])
	}
}
