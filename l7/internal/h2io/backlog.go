package h2io

import (
	"sync"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
)

const (
	maxDelivered = 64 << 10 // unread bytes in a virtual connection, above which further bytes wait in the backlog
	blockSize    = 32 << 10
)

// backlog queues the bytes that a large window has let in and the virtual connection has no room for. The connection
// has one contiguous buffer, which it would have to copy for each read, and which its reader would forward in one
// write.
type backlog struct {
	first, last *block
	account     *memory.Account // nil until the first block
	ended       bool            // the stream ends after the queued bytes
}

type block struct {
	next *block
	data []byte
}

var blocks = sync.Pool{New: func() any { return &block{data: make([]byte, 0, blockSize)} }}

// deliver passes p to s, or queues it.
func (q *backlog) deliver(s *eventloop.Conn, p []byte) {
	if !s.IsOpen() || (q.first == nil && len(s.Peeked()) < maxDelivered) {
		s.Deliver(p)
		return
	}
	for len(p) > 0 {
		if q.first == nil || len(q.last.data) == blockSize {
			q.account = s.Loop().Memory()
			q.push()
		}
		n := min(len(p), blockSize-len(q.last.data))
		q.last.data, p = append(q.last.data, p[:n]...), p[n:]
	}
}

// end signals EOF to s after the queued bytes.
func (q *backlog) end(s *eventloop.Conn) {
	q.ended = true
	if q.first == nil {
		s.DeliverEnd()
	}
}

// refill moves queued bytes to s after some were read, so that s is empty only if the queue is.
func (q *backlog) refill(s *eventloop.Conn) {
	for q.first != nil && len(s.Peeked())+blockSize <= maxDelivered {
		s.Deliver(q.first.data)
		q.pop()
		if q.first == nil && q.ended {
			s.DeliverEnd()
		}
	}
}

func (q *backlog) push() {
	b := blocks.Get().(*block)
	if q.first == nil {
		q.first = b
	} else {
		q.last.next = b
	}
	q.last = b
	q.account.Charge(blockSize)
}

func (q *backlog) pop() {
	b := q.first
	if q.first = b.next; q.first == nil {
		q.last = nil
	}
	b.next, b.data = nil, b.data[:0]
	blocks.Put(b)
	q.account.Charge(-blockSize)
}

// size returns the memory of the queue in bytes.
func (q *backlog) size() (n int) {
	for b := q.first; b != nil; b = b.next {
		n += blockSize
	}
	return n
}

// Memory adapts a loop's account to http2.Memory.
type Memory struct{ *memory.Account }

// Scarce implements http2.Memory.
func (m Memory) Scarce() bool { return m.Level() >= memory.Shrink }
