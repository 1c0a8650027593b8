package downstreamconn

import (
	"crypto/tls"
	"errors"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/h2io"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// MaxOverhead bounds the chunk framing buffered for one stream with the initial window, in bytes.
const MaxOverhead = 4 * http2.StreamWindow

var errStreamReset = errors.New("stream was reset by the client")

// H2Stream is an HTTP/2 stream of a client, with one request and its response. To its Conn it looks like an HTTP/1.1 connection:
// content of unknown length comes in chunks, so that the code behind it reads one kind of body.
type H2Stream struct {
	http2.Stream
	stream    eventloop.Conn
	h2conn    *H2Conn
	Conn      *Conn
	writer    h2io.StreamWriter     // of the response
	inlet     h2io.BodyAdapter      // of the request
	waiter    h2io.Waiter[H2Stream] // its place among the postponed requests
	malformed bool
	trailers  []byte // of the response, as lines
}

// recycle keeps a finished stream for reuse.
func (l *H2Stream) recycle() {
	w := l.h2conn.conns
	l.h2conn, l.Conn = nil, nil
	l.writer, l.malformed = h2io.StreamWriter{}, false
	if l.trailers = l.trailers[:0]; cap(l.trailers) > 1<<10 {
		l.trailers = nil
	}
	freelist.Push(&w.freeStreams, l)
}

// begin creates the Conn for a request that has come.
func (l *H2Stream) begin(s *H2Conn, now time.Time) {
	w := s.conns
	c := w.newConn()
	l.h2conn, l.Conn, l.Owner = s, c, l
	c.Info, c.virtual, c.Stream, c.state, c.CloseAfter = s.Info, l, &l.stream, Busy, true
	l.writer.Stream = &l.stream
	l.stream.OpenVirtual(w.Loop, s.Stream.Remote(), l, c)
	c.request, c.head = c.entrypoint.NewRequest(c, now)
	w.Loop.Arm(&c.Stream.Timer, c.Settings.Tick, c)
	err := s.Core.Accept(&l.Stream, c.head)
	l.inlet.Chunked = c.head.Framing().Kind == head.Chunked
	if l.Connects() {
		proposeKey(c.head)
	}
	if err == nil && s.postpone(l) {
		c.head.Detach()
		return
	}
	c.serve(err, now)
}

// serve starts the request, or refuses it.
func (c *Conn) serve(err error, now time.Time) {
	defer c.Recover()
	c.head.Detach()
	if err != nil {
		status, _ := head.Refusal(err)
		c.virtual.refused(status)
		c.request.Refuse(err)
		return
	}
	c.request.Start(now)
}

func (l *H2Stream) refused(status int)    { l.malformed = status == 400 }
func (l *H2Stream) trailerLines() *[]byte { return &l.trailers }

func (l *H2Stream) unsent() int {
	n := l.stream.Buffered()
	if c := l.h2conn.Stream; c != nil && !l.Blocked() { // it waits for the connection
		n += c.Unsent()
	}
	return n
}

// Backlog returns the memory of the bodies that wait outside of Stream, in bytes.
func (c *Conn) Backlog() int {
	switch l := c.virtual.(type) {
	case *H2Stream:
		return l.inlet.Backlog()
	case *H3Stream:
		if peer, ok := l.peer.(interface{ Backlog() int }); ok { // H3Peer is released and cannot grow
			return l.inlet.Backlog() + peer.Backlog()
		}
	}
	return 0
}

func (l *H2Stream) tlsState() (state tls.ConnectionState, ok bool) {
	if l.h2conn.Stream == nil {
		return state, false
	}
	return l.h2conn.Stream.State()
}

func (l *H2Stream) privateConns() *upstreamconn.PrivateConns {
	if l.h2conn.state == Closed {
		return nil
	}
	return &l.h2conn.private
}

// lost ends the request of a closed stream; err is the client's fault, if any.
func (c *Conn) lost(by accesslog.Side, reason accesslog.Reason, err error) {
	defer c.Recover()
	if c.state == Closed {
		return
	}
	c.Stream.Break(errStreamReset)
	if c.state == Busy || c.state == Tunnelling {
		c.request.StreamReset(by, reason, err)
		return
	}
	c.Close()
}

// content delivers a part of the request's body.
func (l *H2Stream) content(p []byte) {
	l.inlet.Content(&l.stream, p, l.RemoteClosed())
	l.deliver()
}

// trailer delivers the request's trailers, which end its body.
func (l *H2Stream) trailer(lines []byte) {
	l.inlet.Trailer(&l.stream, lines)
	l.deliver()
}

func (l *H2Stream) deliver() {
	if l.inlet.Overhead > MaxOverhead+l.ExtraWindow() {
		// Only content in chunks of a few bytes leads here.
		l.h2conn.FlushSoon()
		l.h2conn.Core.Reset(&l.Stream, http2.EnhanceYourCalm)
		l.h2conn.counters.endings[resetStreamError].Add(1)
		l.Conn.lost(accesslog.Client, accesslog.BadRequest, nil)
		return
	}
	l.stream.Notify()
}

// respond sends the head of a response.
func (l *H2Stream) respond(h *head.Head, bodiless bool) {
	l.h2conn.FlushSoon()
	l.h2conn.Core.Head(&l.Stream, h, bodiless || h.Framing().Kind == head.None)
}

// TryWrite implements eventloop.VirtualTransport.
func (l *H2Stream) TryWrite(p []byte) int {
	if l.FullyClosed() || l.LocalClosed() {
		return len(p)
	}
	s := l.h2conn
	n := min(s.RoomFor(&l.writer), len(p))
	if n > 0 {
		s.FlushSoon()
		n = s.Core.Data(&l.Stream, p[:n])
		l.writer.Share -= n
	}
	if n < len(p) && !l.Blocked() && !l.LocalClosed() {
		s.Requeue(&l.writer)
	}
	return n
}

// Consumed implements eventloop.VirtualTransport.
func (l *H2Stream) Consumed(n int) {
	if n = l.inlet.Consumed(&l.stream, n); n > 0 {
		l.h2conn.FlushSoon()
		l.h2conn.Core.Consumed(&l.Stream, n)
	}
}

// Finished implements eventloop.VirtualTransport.
func (l *H2Stream) Finished() {
	l.h2conn.FlushSoon()
	l.h2conn.Core.End(&l.Stream, l.trailers)
}

// Closed implements eventloop.VirtualTransport.
func (l *H2Stream) Closed(reset bool) {
	s := l.h2conn
	s.FlushSoon()
	s.Remove(&l.writer)
	l.inlet.Reset()
	if l.Postponed {
		s.throttle.waiting.Remove(&l.waiter)
	}
	s.counters.streamsOver.Add(1)
	l.counts(reset)
	switch {
	case l.malformed:
		s.Core.ResetMalformed(&l.Stream)
	case l.Connects() && (reset || !l.LocalClosed()):
		s.Core.Reset(&l.Stream, http2.Cancel) // the counterpart of a TCP reset (RFC 8441 section 5)
	case reset || !l.LocalClosed():
		s.Core.Reset(&l.Stream, http2.InternalError)
	case !l.RemoteClosed():
		s.resetLater(l) // the client may stop sending a body that nobody reads (RFC 9113 section 8.1)
	}
}

// counts counts a stream that weir resets. Those that end with their connection are not counted.
func (l *H2Stream) counts(reset bool) {
	switch s := l.h2conn; {
	case l.FullyClosed() && !l.malformed, s.endingAll:
	case l.malformed:
		s.counters.endings[resetMalformed].Add(1)
	case reset || !l.LocalClosed():
		s.counters.endings[resetByServer].Add(1)
	}
}

var _ eventloop.VirtualTransport = (*H2Stream)(nil)
