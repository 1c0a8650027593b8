package http2

import "encoding/binary"

// window processes a WINDOW_UPDATE frame (RFC 9113 section 6.9).
func (c *Conn) window(f *frame) (Event, error) {
	if len(f.payload) != 4 {
		return Event{}, errFrameLength
	}
	if err := c.budget.frame(1); err != nil {
		return Event{}, err
	}
	n := int64(binary.BigEndian.Uint32(f.payload) & maxWindow)
	if f.stream == 0 {
		c.send += n
		switch {
		case n == 0:
			return Event{}, errWindowZero
		case c.send > maxWindow:
			return Event{}, errWindow
		}
		return Event{Kind: WindowUpdated}, nil
	}
	s := c.streams[f.stream]
	switch {
	case s == nil && c.idle(f.stream):
		return Event{}, errIdle
	case s == nil:
		return Event{}, nil
	case n == 0:
		return c.breakStream(s, ProtocolError, nil)
	case s.send+n > maxWindow:
		return c.breakStream(s, FlowControlError, nil)
	}
	s.send += n
	s.blocked = s.blocked && s.send <= 0
	return Event{Kind: WindowUpdated, Stream: s}, nil
}

// SendWindow returns how many bytes may be sent now on all streams together.
func (c *Conn) SendWindow() int64 { return c.send }

// Writable returns how much of n bytes of content Data would accept now.
func (c *Conn) Writable(s *Stream, n int) int {
	fits := min(int64(n), s.send, c.send)
	if n > 0 && fits <= 0 {
		s.blocked = s.send <= 0
		return 0
	}
	return int(fits)
}
