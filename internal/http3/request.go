package http3

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"io"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/quic-go/quic-go"
	"github.com/quic-go/quic-go/http3"

	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http1"
)

const (
	maxUnread   = 64 << 10 // bytes of a request that wait for the server
	pieceOfBody = 16 << 10

	// firstReadWait is how long a stream without any bytes may delay the following requests of its connection. quic-go has
	// no read that does not wait.
	firstReadWait = 200 * time.Microsecond
)

// request is a request with its response. This file has the direction from the client to the event loop.
type request struct {
	conn *conn
	quic *quic.Stream
	body body

	mutex   sync.Mutex
	changed sync.Cond
	stream  exchange.HTTP3Stream
	unwatch func() bool // stops waiting for the client to cancel the response
	unread  int         // bytes of the request's body that the loop has and the server has not taken
	blocked bool        // the client uploads faster than the server reads
	moved   time.Time   // the last progress of a request with charges
	charges charges
	response
}

func newRequest(c *conn, s *quic.Stream) *request {
	q := &request{conn: c, quic: s, body: body{frames: frameReader{source: s}, limit: c.headerBytes}}
	q.changed.L = &q.mutex
	return q
}

// buffers holds space for the first bytes of requests and responses.
var buffers = sync.Pool{New: func() any { return new(buffer) }}

type buffer [4 << 10]byte

// receive starts the request. It runs on the connection's goroutine, and continues on a new one unless the whole request
// has arrived.
func (q *request) receive() {
	space, frames := buffers.Get().(*buffer), &q.body.frames
	_ = q.quic.SetReadDeadline(time.Now().Add(firstReadWait))
	n, _ := frames.readSource(space[:]) // the next read repeats an error
	frames.buffered = bytes.Clone(space[:n])
	buffers.Put(space)
	if frames.ended && !q.conn.isEarly() {
		q.start()
	} else {
		frames.onFill = q.chargeReading
		go q.conn.guard(q.start)
	}
}

func (q *request) start() {
	var h requestHead
	hasBody, err := q.readHead(&h)
	if err == nil {
		err = q.serve(&h, hasBody)
	} else if _, ok := err.(*head.Error); ok {
		err = q.refuse(err)
	}
	switch {
	case err != nil:
		q.abort(err)
		q.mutex.Lock()
		defer q.mutex.Unlock()
		q.conn.forget(q)
	case hasBody:
		go q.conn.guard(q.upload)
	}
}

func (q *request) readHead(h *requestHead) (hasBody bool, err error) {
	c := q.conn
	if !q.body.frames.ended {
		set := c.listener.options.Entrypoint.Settings()
		_ = q.quic.SetReadDeadline(deadline(cmp.Or(set.ReadHeaderTimeout, set.ReadTimeout)))
	}
	if err := h.read(&q.body.frames, q.conn.headerBytes); err != nil {
		return false, err
	}
	return q.body.begin(h, q.quic.SetReadDeadline)
}

// deadline returns the end of a timeout, of which 0 means none.
func deadline(timeout time.Duration) time.Time {
	if timeout <= 0 {
		return time.Time{}
	}
	return time.Now().Add(timeout)
}

// serve passes the request to the event loop.
func (q *request) serve(h *requestHead, hasBody bool) error {
	c := q.conn
	early := c.isEarly()
	if early && h.method != http.MethodGet {
		early = !endsWithin(c.quic.HandshakeComplete(), waitForHandshake)
	}
	h.early = h.early || early
	c.prioritize(q.quic, h.priority)
	raw := h.http1(hasBody)

	q.mutex.Lock() // the loop may respond before Serve returns
	defer q.mutex.Unlock()
	return q.posted(c.client.Serve(addrPort(c.quic.RemoteAddr()), raw, h.connects(), early, q))
}

// refuse lets the event loop send and log the error response for invalid headers.
func (q *request) refuse(why error) error {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	return q.posted(q.conn.client.Refuse(addrPort(q.conn.quic.RemoteAddr()), why, q))
}

// posted records the result of passing the request to the event loop. The mutex is held.
func (q *request) posted(s exchange.HTTP3Stream, err error) error {
	if err != nil {
		return streamError(http3.ErrCodeRequestRejected) // the loop has ended
	}
	q.conn.listener.options.Counters.requests.Add(1)
	q.stream, q.unwatch = s, context.AfterFunc(q.quic.Context(), s.Lost)
	return nil
}

// abort resets the stream, or closes the connection, after an error in reading the request.
func (q *request) abort(err error) {
	switch err := err.(type) {
	case connError:
		q.conn.fail(err)
	case streamError:
		q.reset(http3.ErrCode(err))
	default:
		q.reset(http3.ErrCodeRequestIncomplete)
	}
}

func (q *request) reset(code http3.ErrCode) {
	q.quic.CancelRead(quic.StreamErrorCode(code))
	q.quic.CancelWrite(quic.StreamErrorCode(code))
}

// upload passes the request's body to the event loop.
func (q *request) upload() {
	_ = q.quic.SetReadDeadline(time.Time{}) // the loop has the timeouts from here on
	size := int64(pieceOfBody)
	if q.body.left > 0 {
		size = min(size, q.body.left)
	}
	q.chargeReading(int(size))
	for piece := make([]byte, size); ; {
		n, err := q.body.Read(piece)
		q.conn.listener.blocked.limit(q.conn.listener, q.conn.budget)
		switch {
		case !q.awaitRoom(n):
		case err == nil:
			q.stream.Content(piece[:n], false)
			continue
		case err == io.EOF:
			q.stream.Trailers(q.body.trailers)
		case err == errTooLarge: // a stand-in, which the loop treats like any trailers above its limit
			q.stream.Trailers(appendLine(nil, "x", strings.Repeat("x", max(q.body.limit, http1.MaxTrailer))))
		default:
			if _, canceled := errors.AsType[*quic.StreamError](err); !canceled { // otherwise a complete response stays valid
				q.abort(err)
			}
			q.stream.Lost()
		}
		return
	}
}

// awaitRoom waits until the loop may get n more bytes. It returns false if it wants none.
func (q *request) awaitRoom(n int) bool {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	q.moved = time.Now()
	q.setBlocked(n == pieceOfBody) // the library probably has more
	for q.unread > 0 && q.unread+n > q.conn.bufferLimit(maxUnread) && !q.over {
		q.setBlocked(true)
		q.changed.Wait()
	}
	q.unread += n
	return !q.over
}

// Consumed implements exchange.HTTP3Peer.
func (q *request) Consumed(n int) {
	q.mutex.Lock()
	defer q.mutex.Unlock()
	if q.unread -= n; q.unread == 0 {
		q.setBlocked(false)
	}
}
