package h2io

import (
	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/memory"
	"github.com/weirlb/weir/l7/http2"
)

const (
	OutMark     = 64 << 10  // of frames collected before they are written
	writerShare = 64 << 10  // bytes a stream may write before others that wait
	ReadAhead   = 64 << 10  // bytes read at once
	MaxUnsent   = 128 << 10 // bytes that the peer has not taken, above which nothing is read from it; this bounds the replies it can cause
	flushRounds = 4         // of collecting and writing before others on the loop get their turn
)

// FrameWriter sends for all streams of an HTTP/2 connection: their frames are collected, in fair shares, and written at once
// before the loop polls again.
type FrameWriter struct {
	Buffers *FrameBuffers
	Stream  *eventloop.Conn // the TCP connection
	Core    http2.Conn
	Owner   eventloop.PollHook     // the connection itself, whose BeforePoll calls Pour
	Started bool                   // false before the start and after the end
	waiting Waitlist[StreamWriter] // streams that wait for room
	turn    *StreamWriter          // the stream that is writing
	touched bool                   // BeforePoll will be called
}

// StreamWriter is one stream's part of it.
type StreamWriter struct {
	Stream *eventloop.Conn // virtual; nil after Part
	spot   Waiter[StreamWriter]
	Share  int // bytes it may still write in its turn
}

// FlushSoon has the collected frames written before the loop polls again. It is called before a frame is added.
func (o *FrameWriter) FlushSoon() {
	if !o.Started {
		return
	}
	if o.Core.Out == nil {
		o.Core.Out = o.Buffers.get()
	}
	if !o.touched {
		o.touched = true
		o.Buffers.Loop.CallBeforePoll(o.Owner)
	}
}

// room is how many bytes of content may be collected now.
func (o *FrameWriter) room() int {
	if !o.Started || o.Stream.Buffered() > 0 {
		return 0
	}
	return max(min(OutMark, o.Buffers.Loop.ChunkSize())-len(o.Core.Out), 0)
}

// RoomFor is how many bytes w may write now; while others wait, its fair share.
func (o *FrameWriter) RoomFor(w *StreamWriter) int {
	switch {
	case o.turn == w:
		return min(o.room(), w.Share)
	case o.waiting.Head() != nil:
		return 0
	}
	return o.room()
}

// Requeue queues w, which has more to write. If it lacked room and not share, it goes first.
func (o *FrameWriter) Requeue(w *StreamWriter) { o.enqueue(w, o.turn == w && w.Share > 0) }

// Wait queues w if it has something to write.
func (o *FrameWriter) Wait(w *StreamWriter) {
	if s := w.Stream; s != nil && s.IsOpen() && !s.HasRoom() {
		o.enqueue(w, false)
	}
}

func (o *FrameWriter) enqueue(w *StreamWriter, front bool) {
	if o.waiting.Add(&w.spot, w, front) {
		o.FlushSoon()
	}
}

// Remove removes w.
func (o *FrameWriter) Remove(w *StreamWriter) {
	o.waiting.Remove(&w.spot)
	w.Stream = nil
}

// WriteAll lets waiting streams write and sends it all.
func (o *FrameWriter) WriteAll() {
	o.touched = false
	for round := 0; o.Started; round++ {
		o.pump()
		o.Flush()
		if o.waiting.Head() == nil || o.room() == 0 || o.Core.SendWindow() <= 0 {
			return
		}
		if round == flushRounds {
			o.Stream.Yield()
			return
		}
	}
}

func (o *FrameWriter) pump() {
	for o.waiting.Head() != nil && o.room() > 0 && o.Core.SendWindow() > 0 {
		w := o.waiting.Head()
		o.waiting.Remove(&w.spot)
		if w.Share <= 0 {
			w.Share = writerShare
		}
		s := w.Stream
		o.turn = w
		s.Resume()
		s.Notify()
		o.turn = nil
	}
}

// Flush writes the collected frames.
func (o *FrameWriter) Flush() {
	out := o.Core.Out
	if len(out) > 0 {
		_ = o.Stream.Write(out) // the error is reported by the next read
	}
	o.Discard()
}

// Discard releases the buffer.
func (o *FrameWriter) Discard() {
	o.Buffers.put(o.Core.Out)
	o.Core.Out = nil
}

// FrameBuffers keeps a loop's buffers for frames.
type FrameBuffers struct {
	Loop *eventloop.Loop
	free [][]byte
}

const (
	buffersKept  = 16
	shrunkBuffer = 4 << 10 // initial capacity while memory is short
)

func (f *FrameBuffers) get() []byte {
	if n := len(f.free); n > 0 {
		b := f.free[n-1]
		f.free = f.free[:n-1]
		return b
	}
	if f.Loop.Memory().Level() >= memory.Shrink { // each connection with an event needs one, often for a few bytes
		return make([]byte, 0, shrunkBuffer)
	}
	return make([]byte, 0, OutMark+http2.MaxFrame)
}

func (f *FrameBuffers) put(b []byte) {
	if cap(b) >= OutMark && cap(b) <= 2*OutMark && len(f.free) < buffersKept {
		f.free = append(f.free, b[:0])
	}
}
