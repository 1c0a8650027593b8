package downstreamconn

import (
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
)

// unknownRoundTrip is assumed for HTTP/3, whose connections the event loop does not own.
const unknownRoundTrip = 150 * time.Millisecond

// FlowControlDelay returns how long an HTTP/2 or HTTP/3 stream may make no progress although its client is reading.
func (c *Conn) FlowControlDelay() time.Duration {
	if s, ok := c.virtual.(*H2Stream); ok && s.h2conn.Stream != nil {
		return 2*s.h2conn.Stream.RoundTrip() + s.h2conn.Stream.StallGrace()
	}
	return 2 * unknownRoundTrip
}

// KeepIncompleteHead must be called before a request is aborted from outside, so that its head can still be logged.
func (c *Conn) KeepIncompleteHead() {
	if c.state == Reading && c.request != nil {
		c.keepHead()
	}
}

// BuffersInput implements eventloop.BufferingHandler.
func (c *Conn) BuffersInput() bool {
	return c.state == Idle || c.state == Reading || (c.state == Busy && c.request.BuffersBody())
}

// BuffersInput implements eventloop.BufferingHandler.
func (s *H2Conn) BuffersInput() bool { return s.state == Reading }

// CloseIfIdle closes an HTTP/1.1 connection that has had no request for at least d, and reports whether it has.
func (c *Conn) CloseIfIdle(d time.Duration) bool {
	if c.state != Idle || c.Stream.Buffered() > 0 || c.Stream.Postponed() || c.Stream.Quiet() < d {
		return false
	}
	c.finish(false)
	return true
}

// CloseIfIdle sends GOAWAY on a connection that has had no request for at least d, and reports whether it has.
func (s *H2Conn) CloseIfIdle(d time.Duration) bool {
	if s.state != Reading || s.goAway != goAwayNone || s.Core.Open() > 0 || s.Stream.Postponed() || s.Stream.Quiet() < d {
		return false
	}
	defer s.Recover()
	s.retire(goAwayIdle)
	return true
}

// Stall returns the stall of a connection without a request: one in its TLS handshake, or one whose client does not
// read the end of a response. It returns the zero value if there is none. cause is logged for a handshake.
func (c *Conn) Stall(cause error) (stall eventloop.Stall) {
	if c.Stream == nil {
		return stall
	}
	bytes := c.Stream.Backlog() + c.Backlog()
	if bytes < eventloop.MinStalled {
		return stall
	}
	quiet := c.Stream.Quiet()
	if c.virtual != nil {
		quiet = c.SinceProgress() - c.Settings.Tick
	}
	return c.Stream.Stall(bytes, quiet, func() {
		if c.request != nil {
			return // it has made progress since
		}
		defer c.Recover()
		if c.state == Securing {
			c.refused(accesslog.Limit, cause)
		} else {
			c.Reset()
		}
	})
}

// Stall returns the stall of the connection as a whole, or the zero value. Its streams have their own.
func (s *H2Conn) Stall() (stall eventloop.Stall) {
	if s.state == Closed {
		return stall
	}
	bytes := s.Stream.Backlog() + s.Core.PartialHeadBytes()
	if bytes < eventloop.MinStalled {
		return stall
	}
	return s.Stream.Stall(bytes, s.Stream.Quiet(), func() {
		defer s.Recover()
		s.Stream.Reset()
		s.end(accesslog.Weir, accesslog.Limit, nil)
		s.close()
	})
}
