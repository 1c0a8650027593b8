package http2

import "github.com/weirlb/weir/l7/head"

// Head writes the head of a response. end means that no content follows; it is ignored for 1xx. If the framing is
// Length, the stream ends with the last byte of the content, otherwise with End.
func (c *Conn) Head(s *Stream, h *head.Head, end bool) {
	if s.closed || s.localClosed {
		return
	}
	c.encoder.response(h)
	if h.Status() >= 200 {
		s.responded = true
		if f := h.Framing(); f.Kind == head.Length {
			s.toSend = f.Length
			end = end || f.Length == 0
		}
	} else {
		end = false
	}
	c.Out = c.encoder.appendBlock(c.Out, s.ID, end)
	s.localClosed = end
	c.finish(s)
}

// Data writes as much content as the windows permit and returns how much. If the stream is closed, the content is
// discarded and counts as written.
func (c *Conn) Data(s *Stream, p []byte) (n int) {
	if s.closed || s.localClosed {
		return len(p)
	}
	for n < len(p) {
		size := min(int64(len(p)-n), MaxFrame, s.send, c.send)
		if size <= 0 {
			s.blocked = s.send <= 0
			return n
		}
		flags := uint8(0)
		if s.toSend >= 0 {
			size = min(size, s.toSend)
			if s.toSend -= size; s.toSend <= 0 {
				flags, s.localClosed = flagEndStream, true
			}
		}
		c.Out = append(appendHeader(c.Out, int(size), frameData, flags, s.ID), p[n:n+int(size)]...)
		s.send -= size
		c.send -= size
		c.budget.transfers += 1 + int(size)/transferBytes
		n += int(size)
		if s.localClosed {
			c.finish(s)
			return len(p)
		}
	}
	return n
}

// End ends a stream whose content is complete. trailers is an optional trailer section in HTTP/1 form.
func (c *Conn) End(s *Stream, trailers []byte) {
	if s.closed || s.localClosed {
		return
	}
	s.localClosed = true
	if len(trailers) > 0 && c.encoder.trailers(trailers) {
		c.Out = c.encoder.appendBlock(c.Out, s.ID, true)
	} else {
		c.Out = appendHeader(c.Out, 0, frameData, flagEndStream, s.ID)
	}
	c.finish(s)
}

// Reset resets a stream, unless it is closed already.
func (c *Conn) Reset(s *Stream, code Code) {
	if s.closed {
		return
	}
	c.Out = appendReset(c.Out, s.ID, code)
	c.drop(s, code)
}

// ResetLater resets a stream whose response is complete, so that the peer may stop to send its request. The peer is told by SendResets: some clients
// lose a response that comes together with the reset.
func (c *Conn) ResetLater(s *Stream) {
	if s.closed {
		return
	}
	if len(c.pendingResets) == maxPendingResets {
		c.SendResets()
	}
	c.pendingResets = append(c.pendingResets, s.ID)
	c.drop(s, NoError)
}

// SendResets writes what ResetLater has left.
func (c *Conn) SendResets() {
	for _, id := range c.pendingResets {
		c.Out = appendReset(c.Out, id, NoError)
	}
	c.pendingResets = c.pendingResets[:0]
}

// drop closes a stream that this side resets.
func (c *Conn) drop(s *Stream, code Code) {
	if !s.remoteClosed {
		c.rememberReset(s.ID)
		c.budget.transfers += s.ExtraWindow() / (lateFrameSize * perTransfer)
	}
	if code == NoError && !s.refused {
		c.budget.complete()
	}
	c.close(s)
}

// ResetMalformed resets the stream of a malformed request after the response was sent (RFC 9113 section 8.1.1).
func (c *Conn) ResetMalformed(s *Stream) {
	if s.closed {
		c.Out = appendReset(c.Out, s.ID, ProtocolError)
		return
	}
	c.Reset(s, ProtocolError)
}
