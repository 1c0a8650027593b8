package http3

import (
	"context"
	"errors"
	"io"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/l7/head"
)

const (
	maxUnsent   = 64 << 10 // bytes of a response that wait for the client
	stallChecks = 4        // of whether the client reads, in each timeout

	// maxDirect is how much of a response the event loop queues in the stream itself: about the one packet that a blocking
	// write leaves there too. No timeout applies to these bytes, and a graceful shutdown does not wait for them.
	maxDirect = 1400
)

// largeBuffers holds space for the frames of large responses.
var largeBuffers = sync.Pool{New: func() any { return new(largeBuffer) }}

type largeBuffer [maxUnsent + 16]byte // with the header of the last frame

func recycleLarge(b []byte) {
	if cap(b) == len(largeBuffer{}) {
		largeBuffers.Put((*largeBuffer)(b[:cap(b)]))
	}
}

// response is the direction from the event loop to the client. The request's mutex guards it, except for unsent.
type response struct {
	unsent  atomic.Int64 // bytes that the goroutine is writing
	out     []byte       // frames that are not yet in the stream
	space   *buffer      // from the pool; the first memory of out
	direct  int          // bytes that the loop has written
	written int64        // bytes that the goroutine has taken; zero if the response is broken

	bodiless bool
	finished bool // the response is complete
	broken   bool // the client must not take the response for complete
	over     bool // the loop has closed its side
	starved  bool // the loop waits for room
	writing  bool // a goroutine writes the rest of the response
	ended    bool // the stream is closed for writing
	released bool
}

// Respond implements exchange.HTTP3Peer.
func (q *request) Respond(h *head.Head, bodiless bool) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.space == nil {
		q.space = buffers.Get().(*buffer)
		q.out = q.space[:0]
	}
	q.out, q.bodiless = appendResponse(q.out, h), bodiless
}

// Write implements exchange.HTTP3Peer.
func (q *request) Write(p []byte) int {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.bodiless {
		return len(p)
	}
	n := min(max(q.conn.bufferLimit(maxUnsent)-len(q.out), 0), len(p))
	if n >= pieceOfBody && cap(q.out) < maxUnsent {
		q.out = append(largeBuffers.Get().(*largeBuffer)[:0], q.out...)
	}
	if n > 0 {
		q.out = appendFrame(q.out, frameData, p[:n])
	}
	q.starved = q.starved || n < len(p)
	return n
}

// Unsent implements exchange.HTTP3Peer.
func (q *request) Unsent() int {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return len(q.out) + int(q.unsent.Load())
}

// Finish implements exchange.HTTP3Peer.
func (q *request) Finish(trailers []byte) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.finished = true
	if len(trailers) > 0 {
		q.out = appendTrailers(q.out, trailers)
	}
}

// Closed implements exchange.HTTP3Peer.
func (q *request) Closed(broken bool) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.over, q.broken = true, q.broken || broken
}

// Flush implements exchange.HTTP3Peer.
func (q *request) Flush() {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if len(q.out) > 0 && !q.writing && !q.broken {
		if q.direct += len(q.out); q.direct <= maxDirect && q.quic.TryWriteAll(q.out) == nil {
			q.out = q.out[:0]
		} else {
			q.writing = true
			go q.conn.guard(q.writeRest)
		}
	}
	if q.writing {
		q.charge(&q.charges.writing, 2*cap(q.out)) // the goroutine has a second buffer
	}
	q.settle()
	q.changed.Broadcast()
}

// settle ends the response when it is written or broken, and the request when the loop is done with it too. The server
// may read a request for longer than it responds.
func (q *request) settle() {
	switch {
	case q.ended:
	case q.broken:
		q.ended, q.written = true, 0
		q.reset(http3.ErrCodeInternalError) // also ends a blocked write, and tells the loop through the stream's context
	case q.finished && !q.writing:
		q.ended = true
		q.unwatch() // closing cancels the stream's context
		_ = q.quic.Close()
		if !q.over {
			q.unwatch = context.AfterFunc(q.conn.quic.Context(), q.stream.Lost)
		}
	}
	if q.over && q.ended && !q.writing && !q.released {
		q.release()
	}
}

func (q *request) release() {
	q.unwatch()
	q.quic.CancelRead(quic.StreamErrorCode(http3.ErrCodeNoError)) // what nobody has read
	if q.space != nil {
		buffers.Put(q.space)
	}
	recycleLarge(q.out)
	q.released, q.out, q.space = true, nil, nil
	q.conn.listener.options.Counters.requestsOver.Add(1)
	q.conn.forget(q)
}

// writeRest writes the response until its end, on its own goroutine.
func (q *request) writeRest() {
	patience := q.conn.listener.options.Entrypoint.Settings().ReaderTimeout()
	complete, frames := true, q.take(nil)
	for ; len(frames) > 0; frames = q.take(frames) {
		if complete = writePatiently(q.quic, frames, patience, &q.unsent); !complete {
			break
		}
	}
	recycleLarge(frames)
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.writing, q.broken = false, q.broken || !complete
	q.settle()
}

// take waits for frames, and exchanges them for a spare buffer. It returns none at the end of the response.
func (q *request) take(spare []byte) (frames []byte) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	for len(q.out) == 0 && !q.finished && !q.broken {
		q.changed.Wait()
	}
	if q.broken {
		return nil
	}
	frames, q.out, q.moved = q.out, spare[:0], time.Now()
	q.unsent.Store(int64(len(frames)))
	q.written += int64(len(frames))
	if q.starved {
		q.starved = false
		q.stream.Resume()
	}
	return frames
}

type deadlineWriter interface {
	io.Writer
	SetWriteDeadline(time.Time) error
}

// writePatiently writes p, and subtracts what it has written from unsent. It gives up when the client has taken nothing
// for as long as patience; 0 = never.
func writePatiently(w deadlineWriter, p []byte, patience time.Duration, unsent *atomic.Int64) (complete bool) {
	for idle := 0; idle <= stallChecks; idle++ {
		_ = w.SetWriteDeadline(deadline(patience / stallChecks))
		n, err := w.Write(p)
		unsent.Add(-int64(n))
		p = p[n:]
		switch {
		case !errors.Is(err, os.ErrDeadlineExceeded):
			return err == nil
		case n > 0:
			idle = 0
		}
	}
	return false
}
