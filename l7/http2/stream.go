package http2

import "time"

// Stream is a request and its response. It belongs to the caller of Accept or SendRequest, who may reuse it when it is
// FullyClosed.
type Stream struct {
	ID    uint32
	Owner any // for the caller
	// Postponed is set by the caller while it has not begun to serve the request. Cancelling such a request does not
	// add to Conn.RequestDelay.
	Postponed bool

	tuner        windowTuner
	opened       time.Duration // server side: when the request arrived, from the start of the connection
	send         int64         // send window in bytes; negative after a change of the peer's settings
	recv         int32         // receive window in bytes
	credit       int32         // consumed bytes that are not announced in a WINDOW_UPDATE yet
	held         int32         // unconsumed bytes that are withheld from the window of the connection
	expected     int64         // content that the peer still has to send, by Content-Length; -1 = unknown
	toSend       int64         // content that this side still has to send, by Content-Length; -1 = unknown
	localClosed  bool          // this side has sent END_STREAM
	remoteClosed bool          // the peer has sent END_STREAM
	closed       bool
	refused      bool // the request was rejected
	connect      bool // extended CONNECT
	blocked      bool // content waits for the stream's send window

	responded bool // the final response head was sent or read, not only interim ones
	noBody    bool // client side: the response has no content, because the request was HEAD
}

// FullyClosed reports whether both sides have ended the stream, or it was reset.
func (s *Stream) FullyClosed() bool { return s.closed }

// RemoteClosed reports whether the peer has sent END_STREAM.
func (s *Stream) RemoteClosed() bool { return s.remoteClosed }

// LocalClosed reports whether END_STREAM was sent to the peer.
func (s *Stream) LocalClosed() bool { return s.localClosed }

// Connects reports whether the request is an extended CONNECT (RFC 8441). After a 2xx response the stream carries the
// other protocol.
func (s *Stream) Connects() bool { return s.connect }

// Blocked reports whether content waits for the window of this stream, not for that of the connection.
func (s *Stream) Blocked() bool { return s.blocked }

// fits counts n bytes of received content and reports whether they agree with Content-Length. end means that they are
// the last.
func (s *Stream) fits(n int, end bool) bool {
	if s.expected < 0 {
		return true
	}
	s.expected -= int64(n)
	return s.expected == 0 || (s.expected > 0 && !end)
}
