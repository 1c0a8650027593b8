package http2

import (
	"cmp"
	"time"
)

// A stream's receive window starts at StreamWindow. It follows the bandwidth-delay product: a multiple of the content
// that the caller consumes in one round trip. A stream whose consumer is slow therefore keeps a small window.
//
// The round trip is the time from a WINDOW_UPDATE to the first byte that needed it. That is exact while the window
// limits the peer, and too long otherwise, so the shortest sample counts. Unlike PING, it needs no cooperation, and
// gRPC servers do not count it as abuse.
const (
	// DefaultMaxWindow is enough for about 100 MB/s at a round trip of 150 ms.
	DefaultMaxWindow = 16 << 20

	// ReplyWindow is the size that a window may reach however short the round trip is.
	ReplyWindow = 256 << 10

	startupBytes = 512 << 10
	startupGain  = 8 // for the first startupBytes, to stay ahead of TCP slow start
	steadyGain   = 4 // leaves room for the pause after a lost packet

	maxHeadStart = 4 << 20     // see giveHeadStart
	maxRTT       = time.Second // longer samples come from a peer that has paused
	maxRate      = 1250        // bytes per microsecond, or 10 Gbit/s; keeps windows small on short paths
	maxReserved  = 1 << 30     // for all streams of a connection, so that its window cannot overflow

	// clientConnWindow is the connection window toward a server. Only the stream windows limit what is buffered.
	clientConnWindow = 1 << 29
)

// Memory is the budget for receive windows and incomplete heads.
type Memory interface {
	// Reserve asks for permission to enlarge a window by n bytes.
	Reserve(n int) bool
	// Unreserve returns bytes that Reserve has granted.
	Unreserve(n int)
	// Charge counts n allocated bytes, or freed bytes if n is negative.
	Charge(n int)
	// Scarce reports whether windows should shrink.
	Scarce() bool
}

type unlimitedMemory struct{}

func (unlimitedMemory) Reserve(int) bool { return true }
func (unlimitedMemory) Unreserve(int)    {}
func (unlimitedMemory) Charge(int)       {}
func (unlimitedMemory) Scarce() bool     { return false }

// windowTuner holds what determines the size of a stream's receive window.
type windowTuner struct {
	extra    int32 // size of the window beyond StreamWindow
	reserved int32 // equal to extra until the peer ends the stream, then zero
	consumed int32 // bytes consumed so far, counted up to startupBytes

	rtt      time.Duration // shortest round trip of this stream; zero if unknown
	probing  bool          // a round trip is being measured
	probeAt  time.Duration // when the measured WINDOW_UPDATE was written
	probeGap int32         // bytes that the peer could still send without that WINDOW_UPDATE

	roundAt    time.Duration // start of the current round trip
	roundBytes int64         // bytes consumed since roundAt
	demand     int64         // window that the recent round trips have needed
}

// ExtraWindow returns by how many bytes the stream's receive window exceeds StreamWindow.
func (s *Stream) ExtraWindow() int { return int(s.tuner.extra) }

// received accounts for a DATA frame of size bytes, of which content bytes are passed to the caller.
//
// The connection window is returned at once, so that a stalled stream does not block the others. A server withholds it
// while memory is scarce, which limits the content of all streams together.
func (c *Conn) received(s *Stream, size, content int32) {
	s.recv -= size
	c.measure(&s.tuner, size)
	if c.client == nil && c.options.Memory.Scarce() {
		s.held += content
		c.creditConn(size - content)
	} else {
		c.creditConn(size)
	}
	c.creditStream(s, size-content, false) // padding
	if s.remoteClosed {
		c.endWindow(s)
	}
}

// endWindow releases the window of a stream that receives no more, and remembers how large it had to be.
func (c *Conn) endWindow(s *Stream) {
	t := &s.tuner
	if t.consumed >= startupBytes && t.reserved > 0 {
		c.headStart = int32(min(t.demand, maxHeadStart))
	}
	c.unreserve(s, t.reserved)
}

// giveHeadStart enlarges the window of a new stream if a recent one needed a large window. TCP is past slow start then,
// so growing again would cost round trips. Few streams at a time get the head start, and it fades unless it is
// used.
func (c *Conn) giveHeadStart(s *Stream) {
	if c.headStart <= ReplyWindow || c.reserved > c.headStart || s.remoteClosed {
		return
	}
	t := &s.tuner
	if t.extra = c.reserve(s, c.headStart-StreamWindow); t.extra > 0 {
		t.rtt, t.demand = c.rtt, int64(StreamWindow+t.extra)
		c.creditStream(s, t.extra, true)
	}
	c.headStart -= c.headStart / 8
}

// measure ends the measurement of a round trip if the n bytes that have just arrived needed its WINDOW_UPDATE.
func (c *Conn) measure(t *windowTuner, n int32) {
	if !t.probing {
		return
	}
	if t.probeGap -= n; t.probeGap >= 0 {
		return
	}
	t.probing = false
	sample := min(max(c.budget.now-t.probeAt, time.Microsecond), maxRTT)
	switch {
	case c.rtt == 0, sample < c.rtt:
		c.rtt = sample
	case t.rtt == 0: // the path may have become longer, but one slow stream says little
		c.rtt = min(sample, 2*c.rtt)
	}
	if t.rtt == 0 || sample < t.rtt {
		t.rtt = sample
	}
}

// Consumed must be called when n more bytes of a stream's Content have been forwarded. The peer may then send more.
func (c *Conn) Consumed(s *Stream, n int) {
	if s.closed {
		return // counted by close
	}
	withheld := min(int32(n), s.held)
	s.held -= withheld
	c.creditConn(withheld)
	if s.remoteClosed {
		return
	}
	t := &s.tuner
	change := c.wantedWindow(t, int32(n)) - StreamWindow - t.extra
	switch {
	case change < 0:
		change = max(change, -int32(n)) // what was promised cannot be revoked
		c.unreserve(s, -change)
	case change >= (StreamWindow+t.extra)/4:
		change = c.reserve(s, change)
	default:
		change = 0
	}
	t.extra += change
	c.creditStream(s, int32(n)+change, change > 0)
}

// wantedWindow counts n consumed bytes, and returns the size that the stream's window should have.
func (c *Conn) wantedWindow(t *windowTuner, n int32) int32 {
	rtt := cmp.Or(t.rtt, c.rtt, maxRTT)
	if now := c.budget.now; now-t.roundAt > rtt {
		t.roundAt, t.roundBytes = now, 0
		t.demand -= t.demand / 4
	}
	t.roundBytes += int64(n)
	gain := int64(steadyGain)
	if t.consumed < startupBytes {
		t.consumed += n
		gain = startupGain
	}
	most := min(int64(c.options.MaxWindow), max(rtt.Microseconds()*maxRate, ReplyWindow))
	t.demand = min(max(t.demand, gain*t.roundBytes, StreamWindow), most)
	if t.demand > StreamWindow && c.options.Memory.Scarce() {
		return StreamWindow
	}
	return int32(t.demand)
}

// reserve obtains up to n bytes for a stream's window, and returns how many. The connection's window grows with it.
func (c *Conn) reserve(s *Stream, n int32) int32 {
	if s.expected >= 0 {
		n = int32(min(int64(n), s.expected-int64(s.recv+s.credit)))
	}
	for n = min(n, maxReserved-c.reserved); n >= MaxFrame; n /= 4 {
		if c.options.Memory.Reserve(int(n)) {
			s.tuner.reserved += n
			c.reserved += n
			c.credit += n
			c.announceConn()
			return n
		}
	}
	return 0
}

// unreserve returns n bytes of a stream's reservation. The connection's window shrinks as further content arrives.
func (c *Conn) unreserve(s *Stream, n int32) {
	if n > 0 {
		s.tuner.reserved -= n
		c.reserved -= n
		c.credit -= n
		c.options.Memory.Unreserve(int(n))
	}
}

// Release returns everything that the connection has reserved or charged. Call it when the connection is closed.
func (c *Conn) Release() {
	if c.options.Memory == nil {
		return // never started
	}
	c.options.Memory.Unreserve(int(c.reserved))
	c.setPartialHead(nil)
	c.options.Memory = unlimitedMemory{} // the caller may still close streams
}

// creditConn returns n bytes to the connection's receive window.
func (c *Conn) creditConn(n int32) {
	if c.credit += n; c.credit >= ConnWindow/4 {
		c.announceConn()
	}
}

func (c *Conn) announceConn() {
	if c.credit > 0 {
		c.Out = appendWindow(c.Out, 0, c.credit)
		c.recv += c.credit
		c.credit = 0
	}
}

// creditStream returns n bytes to a stream's receive window. They are announced in batches, unless urgent is set.
func (c *Conn) creditStream(s *Stream, n int32, urgent bool) {
	t := &s.tuner
	if s.credit += n; s.remoteClosed || (!urgent && s.credit < max(StreamWindow/2, t.extra/8)) {
		return
	}
	if !t.probing {
		t.probing, t.probeAt, t.probeGap = true, c.budget.now, s.recv
	}
	c.Out = appendWindow(c.Out, s.ID, s.credit)
	s.recv += s.credit
	s.credit = 0
}
