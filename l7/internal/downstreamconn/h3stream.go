package downstreamconn

import (
	"crypto/tls"
	"net/http"
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/internal/h2io"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// H3Conn is a client's HTTP/3 connection. A library has its streams; this is what their requests have in common. It belongs to one loop.
type H3Conn struct {
	Info
	conns   *Conns
	state   tls.ConnectionState
	private upstreamconn.PrivateConns
	closed  bool
}

// H3Peer is the library's side of a stream. It is called on the loop and must not block.
type H3Peer interface {
	// Respond sends the head of a response; after one with a status below 200, another follows. It must not keep h. bodiless says that no
	// content follows, whatever h says.
	Respond(h *head.Head, bodiless bool)
	// Write takes as much of p as it has room for and returns how much. After a short write, H3Stream.Resume must be called.
	Write(p []byte) int
	// Unsent is how many of the bytes that Write has taken wait for the client.
	Unsent() int
	// Consumed reports that n bytes of the request's content were read.
	Consumed(n int)
	// Finish ends the response, with trailers as lines.
	Finish(trailers []byte)
	// Closed ends the stream. If broken is set, the client must not take the response for complete.
	Closed(broken bool)
	// Flush follows the other calls of a loop iteration, so that a short response needs one packet. After Closed it is the last call.
	Flush()
}

// NewH3Conn returns a connection, which may be used on the loop of w only. config and options are as in Conns.Open.
func (w *Conns) NewH3Conn(e *Entrypoint, local netip.AddrPort, config *tls.Config, options string, state tls.ConnectionState) *H3Conn {
	return &H3Conn{
		conns: w, state: state,
		Info: Info{
			Settings: e.Settings(),
			TLS:      &TLSInfo{Config: config, Options: options, ServerName: state.ServerName, Version: state.Version, Cipher: state.CipherSuite},
			Began:    time.Now(), entrypoint: e, local: local,
		},
	}
}

// Close is called when the connection has ended, after its streams.
func (s *H3Conn) Close() {
	s.closed = true
	s.private.Close()
}

// H3Stream is an HTTP/3 stream of a client, with one request and its response. Like an H2Stream, it looks like an HTTP/1.1 connection to
// its Conn.
type H3Stream struct {
	stream   eventloop.Conn
	h3conn   *H3Conn
	conn     *Conn // nil after the end
	peer     H3Peer
	inlet    h2io.BodyAdapter // of the request
	connects bool
	finished bool
	spoken   bool   // Flush is due
	trailers []byte // of the response, as lines
}

// Serve starts a request on l, which must be new. raw is its head as HTTP/1.1 has it, which the parser checks; a CONNECT for another protocol is the GET that asks
// for an upgrade. early says that somebody may repeat what the client has sent before.
func (s *H3Conn) Serve(l *H3Stream, remote netip.AddrPort, raw []byte, connects, early bool, peer H3Peer) {
	l.connects = connects
	c, now := s.open(l, remote, peer)
	_, err := c.request.Parser().Request(raw, c.head)
	c.head.SetVersion(head.HTTP3)
	l.inlet.Chunked = c.head.Framing().Kind == head.Chunked
	if connects && err == nil {
		proposeKey(c.head)
	}
	if early && err == nil && (connects || !isSafe(c.head.Method())) {
		err = errTooEarly
	}
	c.serve(err, now)
}

// Refuse is Serve for a request without a usable head.
func (s *H3Conn) Refuse(l *H3Stream, remote netip.AddrPort, why error, peer H3Peer) {
	c, now := s.open(l, remote, peer)
	c.head.SetVersion(head.HTTP3)
	c.serve(why, now)
}

func (s *H3Conn) open(l *H3Stream, remote netip.AddrPort, peer H3Peer) (*Conn, time.Time) {
	w, now := s.conns, time.Now()
	c := w.newConn()
	l.h3conn, l.conn, l.peer = s, c, peer
	s.Settings = s.entrypoint.Settings()
	s.Count++
	c.Info, c.virtual, c.Stream, c.state, c.CloseAfter = s.Info, l, &l.stream, Busy, true
	l.stream.OpenVirtual(w.Loop, remote, l, c)
	c.newRequest(now)
	w.Loop.Arm(&c.Stream.Timer, c.Settings.Tick, c)
	return c, now
}

// errTooEarly asks the client to send the request again after its handshake (RFC 8470 section 5.2).
var errTooEarly error = head.NewError(425, "early-data", "the request changes something, and was sent before the end of the handshake")

// isSafe reports whether a method changes nothing, so that a request may come several times (RFC 9110 section 9.2.1).
func isSafe(method []byte) bool {
	switch string(method) {
	case http.MethodGet, http.MethodHead, http.MethodOptions:
		return true
	}
	return false
}

// Content delivers a part of the request's body, and its end.
func (l *H3Stream) Content(p []byte, end bool) {
	if l.conn == nil {
		return
	}
	l.inlet.Content(&l.stream, p, end)
	l.stream.Notify()
}

// Trailers delivers the request's trailers as lines, which end its body.
func (l *H3Stream) Trailers(lines []byte) {
	if l.conn == nil {
		return
	}
	l.inlet.Trailer(&l.stream, lines)
	l.stream.Notify()
}

// Resume is called when the peer has room after a short write.
func (l *H3Stream) Resume() {
	if l.conn != nil {
		l.stream.Resume()
		l.stream.Notify()
	}
}

// Lost ends the request because the client has reset the stream or is gone.
func (l *H3Stream) Lost() {
	if l.conn != nil {
		l.conn.lost(accesslog.Client, accesslog.ClientAbort, nil)
	}
}

// Drop ends the request because it exceeds a limit.
func (l *H3Stream) Drop(why error) {
	if l.conn != nil {
		l.conn.lost(accesslog.Weir, accesslog.Limit, why)
	}
}

func (l *H3Stream) respond(h *head.Head, bodiless bool) {
	l.say().Respond(h, bodiless || h.Framing().Kind == head.None)
}

// say returns the peer for a call, and flushes it at the end of the loop iteration.
func (l *H3Stream) say() H3Peer {
	if !l.spoken {
		l.spoken = true
		l.h3conn.conns.Loop.CallBeforePoll(l)
	}
	return l.peer
}

// BeforePoll implements eventloop.PollHook.
func (l *H3Stream) BeforePoll() {
	l.spoken = false
	l.peer.Flush()
}

func (l *H3Stream) connected(h *head.Head)                         { l.say().Respond(h, false) }
func (l *H3Stream) Connects() bool                                 { return l.connects }
func (l *H3Stream) refused(int)                                    {}
func (l *H3Stream) trailerLines() *[]byte                          { return &l.trailers }
func (l *H3Stream) tlsState() (state tls.ConnectionState, ok bool) { return l.h3conn.state, true }
func (l *H3Stream) unsent() int                                    { return l.stream.Buffered() + l.peer.Unsent() }
func (l *H3Stream) recycle()                                       { l.conn = nil }

func (l *H3Stream) privateConns() *upstreamconn.PrivateConns {
	if l.h3conn.closed {
		return nil
	}
	return &l.h3conn.private
}

// TryWrite implements eventloop.VirtualTransport.
func (l *H3Stream) TryWrite(p []byte) int { return l.say().Write(p) }

// Consumed implements eventloop.VirtualTransport.
func (l *H3Stream) Consumed(n int) {
	if n = l.inlet.Consumed(&l.stream, n); n > 0 {
		l.say().Consumed(n)
	}
}

// Finished implements eventloop.VirtualTransport.
func (l *H3Stream) Finished() {
	l.finished = true
	l.say().Finish(l.trailers)
}

// Closed implements eventloop.VirtualTransport.
func (l *H3Stream) Closed(reset bool) {
	l.inlet.Reset()
	l.say().Closed(reset || !l.finished)
}

var _ eventloop.VirtualTransport = (*H3Stream)(nil)
