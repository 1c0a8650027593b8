package downstreamconn

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/internal/eventloop"
	"github.com/weirlb/weir/internal/eventloop/freelist"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/head"
	"github.com/weirlb/weir/l7/http2"
	"github.com/weirlb/weir/l7/internal/h2io"
	"github.com/weirlb/weir/l7/internal/upstreamconn"
)

// goAwayDelay is how long a client may take to confirm the first GOAWAY. Requests that it sends until then are served.
const goAwayDelay = 2 * time.Second

// resetDelay is how long a client has to read a response before it is told that nobody reads the rest of its request.
const resetDelay = 100 * time.Millisecond

// requestCost is how many bytes of a loop iteration's budget a new request counts for.
const requestCost = 1 << 10

// H2Conn is a client's HTTP/2 connection. It belongs to one loop. Each of its streams has a Conn, whose writes are collected and sent at
// once before the loop polls again.
type H2Conn struct {
	h2io.FrameWriter
	Info
	conns      *Conns
	prev, next *H2Conn     // in the loop's list of open ones
	counters   *h2Counters // the entrypoint's, of this loop
	private    upstreamconn.PrivateConns

	state        State // Reading, Lingering or Closed
	goAway       goAwayReason
	endingAll    bool             // all requests are being ended
	idleTicks    int              // ticks without a request
	headTicks    int              // ticks with an incomplete head
	lingered     int              // bytes dropped after GOAWAY
	resets       *eventloop.Timer // until clients are told of resets; nil = not needed yet
	throttle     *throttle        // nil if no request was ever postponed
	lastBuffered int              // bytes buffered for the client at the last tick
	stuck        int              // ticks without progress in writing
	renewAt      time.Time        // when it closes because of a renewed certificate; zero = never
}

// startHTTP2 turns a connection into an HTTP/2 one, and ends c.
func (c *Conn) startHTTP2() {
	w := c.conns
	c.LocalAddr() // for Info
	s := &H2Conn{
		conns: w, FrameWriter: h2io.FrameWriter{Buffers: w.Buffers, Stream: c.Stream, Started: true}, next: w.firstH2,
		Info: c.Info, counters: &c.entrypoint.counters[w.Loop.ID()], state: Reading,
	}
	s.Settings = c.entrypoint.Settings()
	s.Owner = s
	if w.firstH2 != nil {
		w.firstH2.prev = s
	}
	w.firstH2 = s
	s.counters.begun.Add(1)
	w.Loop.Disarm(&c.Stream.Timer)
	c.ended = c.request != nil // the preface was no request
	c.Stream, c.state = nil, Closed
	s.begin(c.TLS != nil && c.renewal != c.entrypoint.renewals.Load())
}

// begin starts HTTP/2. renewed says that the certificate may have changed during the handshake.
func (s *H2Conn) begin(renewed bool) {
	defer s.Recover()
	s.Stream.SetHandler(s)
	s.FlushSoon()
	o := s.Settings
	s.Core.Start(http2.Options{
		Limits: o.Limits, Underscores: o.Underscores, Backslashes: o.Backslashes, Texts: s.conns.Texts,
		MaxStreams: o.MaxStreams, ResetRate: o.ResetRate, FrameRate: o.FrameRate,
		MaxWindow: o.MaxWindow, Memory: h2io.Memory{Account: s.conns.Loop.Memory()},
	}, time.Now())
	s.conns.Loop.Arm(&s.Stream.Timer, o.Tick, s)
	switch {
	case s.conns.Draining.Load():
		s.retire(goAwayShutdown)
	case renewed:
		s.retire(goAwayCertificate)
	}
	s.read()
}

// Ready implements eventloop.Handler.
func (s *H2Conn) Ready(*eventloop.Conn) {
	defer s.Recover()
	switch {
	case s.state == Closed:
	case !s.Stream.IsOpen():
		s.end(accesslog.Weir, accesslog.Shutdown, nil)
		s.close()
	case s.state == Lingering:
		s.drop()
	default:
		s.FlushSoon()
		s.read()
	}
}

// Recover closes the connection after a panic; it is deferred.
func (s *H2Conn) Recover() {
	cause := recover()
	if cause == nil {
		return
	}
	s.conns.Panicked(cause)
	defer func() { _ = recover() }() // the first panic is logged; a second one may come from the same broken state
	defer s.close()
	if s.Stream != nil {
		s.Stream.Reset()
	}
	s.end(accesslog.Weir, accesslog.Internal, nil)
}

// read handles frames. Nothing is read while the client does not take the replies.
func (s *H2Conn) read() {
	for budget := eventloop.Budget; s.state == Reading; {
		switch {
		case s.Stream.Buffered() > h2io.MaxUnsent:
			return
		case budget <= 0:
			s.Stream.Yield()
			return
		}
		err := s.Stream.Fill(h2io.ReadAhead)
		s.Core.Clock(time.Now()) // after the read, so that no round trip seems shorter than it was
		if budget = s.feed(budget); budget <= 0 {
			continue // frames may be left; Fill returns its error again
		}
		switch err {
		case nil, eventloop.ErrPeekFull: // a full buffer holds at least one frame
		case eventloop.ErrAgain:
			return
		default:
			if s.state == Reading {
				s.end(accesslog.Client, accesslog.ClientAbort, nil)
				s.close()
			}
		}
	}
}

// feed passes complete frames to the core until the budget is used up, and returns the rest of the budget.
func (s *H2Conn) feed(budget int) int {
	n := 0
	for s.state == Reading && budget > 0 {
		size, e, err := s.Core.Next(s.Stream.Peeked()[n:])
		n += size
		budget -= size
		if e.Kind == http2.Request {
			budget -= requestCost
		}
		if err == http2.ErrShort {
			break
		}
		s.event(e)
		if err != nil {
			s.fail(err)
		}
	}
	if s.state == Reading { // else the buffer is gone
		s.Stream.Consume(n)
	}
	return budget
}

// event handles the effect of a frame.
func (s *H2Conn) event(e http2.Event) {
	switch e.Kind {
	case http2.Request:
		now := time.Now()
		s.Count++
		s.idleTicks = 0
		s.counters.streams.Add(1)
		freelist.Pop(&s.conns.freeStreams).begin(s, now)
		if s.ReachedMax(now) {
			s.retire(goAwayAge)
		}
	case http2.Content:
		e.Stream.Owner.(*H2Stream).content(e.Data)
	case http2.Trailers:
		e.Stream.Owner.(*H2Stream).trailer(e.Data)
	case http2.StreamReset:
		s.counters.endings[resetCancelled].Add(1)
		e.Stream.Owner.(*H2Stream).Conn.lost(accesslog.Client, accesslog.ClientAbort, nil)
	case http2.StreamError:
		s.counters.endings[resetStreamError].Add(1)
		reason := accesslog.ClientAbort
		if e.Err != nil {
			reason = accesslog.BadRequest
		}
		e.Stream.Owner.(*H2Stream).Conn.lost(accesslog.Client, reason, e.Err)
	case http2.Refused:
		how := resetLimit
		if e.Code == http2.NoError {
			how = resetLate
		}
		s.counters.endings[how].Add(1)
	case http2.WindowUpdated:
		if e.Stream != nil {
			s.Wait(&e.Stream.Owner.(*H2Stream).writer)
			return
		}
		for stream := range s.Core.Streams() {
			s.Wait(&stream.Owner.(*H2Stream).writer)
		}
	}
}

// BeforePoll sends what the streams have written.
func (s *H2Conn) BeforePoll() {
	defer s.Recover()
	s.WriteAll()
	switch {
	case s.state == Closed:
	case s.Stream.Failed() != nil:
		s.end(accesslog.Client, accesslog.ClientAbort, nil)
		s.close()
	case s.state == Reading && s.Core.Done():
		s.finish()
	}
}

// fail closes the connection because of a protocol error, which the client is told and the log gets.
func (s *H2Conn) fail(err error) {
	reason := "h2"
	if e, ok := err.(*http2.Error); ok {
		reason = e.Reason
	}
	s.counters.fail(reason)
	s.end(accesslog.Client, accesslog.BadRequest, head.NewError(400, reason, ""))
	s.entrypoint.Broken(s, reason)
	s.finish()
}

// end ends all requests.
func (s *H2Conn) end(by accesslog.Side, reason accesslog.Reason, err error) {
	s.endingAll = true
	for stream := range s.Core.Streams() {
		stream.Owner.(*H2Stream).Conn.lost(by, reason, err)
	}
}

// finish closes the connection after the last response. What the client still sends is read for a while, so that it can read the
// response.
func (s *H2Conn) finish() {
	s.Flush()
	_ = s.Stream.CloseWrite() // the error is reported by the next read
	s.state, s.Started = Lingering, false
	s.conns.Loop.Arm(&s.Stream.Timer, s.conns.Linger, s)
	s.drop()
}

// drop reads and drops what the client still sends.
func (s *H2Conn) drop() {
	for s.state == Lingering {
		s.Stream.Unread(nil)
		b, err := s.Stream.Receive(1 << 16)
		s.lingered += len(b)
		switch {
		case s.Stream.Failed() != nil, s.lingered > lingerBytes:
			s.close()
		case err == eventloop.ErrAgain:
			return
		case err != nil:
			if s.Stream.Buffered() == 0 {
				s.close()
			}
			return
		}
	}
}

// resetLater resets a stream after its response.
func (s *H2Conn) resetLater(l *H2Stream) {
	s.Core.ResetLater(&l.Stream)
	if s.state != Reading {
		s.Core.SendResets()
		return
	}
	if s.resets == nil {
		s.resets = new(eventloop.Timer)
	}
	if !s.resets.Armed() {
		s.conns.Loop.Arm(s.resets, resetDelay, s)
	}
}

// retire sends GOAWAY: requests in progress, or sent before it arrives, are served.
func (s *H2Conn) retire(why goAwayReason) {
	if s.state != Reading {
		return
	}
	s.leave(why)
	s.FlushSoon()
	s.Core.StartGoAway()
	s.conns.Loop.Arm(&s.Stream.Timer, goAwayDelay, s)
}

// leave counts the first GOAWAY.
func (s *H2Conn) leave(why goAwayReason) {
	if s.goAway == goAwayNone {
		s.goAway = why
		s.counters.leave(why)
	}
}

// Expired checks the timeouts.
func (s *H2Conn) Expired(t *eventloop.Timer) {
	defer s.Recover()
	if t == s.resets {
		if s.state == Reading {
			s.FlushSoon()
			s.Core.SendResets()
		}
		return
	}
	switch s.state {
	case Lingering:
		s.close()
	case Reading:
		now := time.Now()
		switch {
		case s.due(now):
			s.retire(goAwayCertificate)
			return
		case s.goAway == goAwayNone && s.isOlder(s.Settings.MaxAge, now):
			s.retire(goAwayAge)
			return
		}
		s.tick()
	}
	if s.state == Reading {
		s.arm()
	}
}

func (s *H2Conn) tick() {
	s.Settings = s.entrypoint.Settings()
	if s.Core.GoingAway() { // the client has not reacted to the first GOAWAY
		s.FlushSoon()
		s.Core.FinishGoAway()
	}
	if n := s.Stream.Unsent(); s.Stream.Buffered() == 0 || n != s.lastBuffered {
		s.lastBuffered, s.stuck = n, 0
	} else if s.overdue(&s.stuck, s.Settings.SendTimeout) {
		s.Stream.Reset()
		s.end(accesslog.Client, accesslog.RequestTimeout, accesslog.ErrSendTimeout)
		s.close()
		return
	}
	if !s.Core.MidHead() {
		s.headTicks = 0
	} else if s.overdue(&s.headTicks, s.Settings.ReadTimeout) {
		s.giveUp()
		return
	}
	begun := !s.Core.SettingsReceived() || len(s.Stream.Peeked()) > 0
	switch {
	case s.Core.Open() > 0, s.Stream.Buffered() > 0:
		s.idleTicks = 0 // requests and unsent responses have timeouts of their own
	case begun && s.overdue(&s.idleTicks, s.Settings.ReadTimeout), !begun && s.overdue(&s.idleTicks, s.Settings.KeepAliveTimeout):
		s.giveUp()
	}
}

// giveUp closes an idle connection.
func (s *H2Conn) giveUp() {
	s.leave(goAwayIdle)
	s.FlushSoon()
	s.Core.FinishGoAway()
	s.end(accesslog.Client, accesslog.RequestTimeout, nil)
	s.finish()
}

// overdue counts a tick and reports whether d has passed.
func (s *H2Conn) overdue(ticks *int, d time.Duration) bool {
	*ticks++
	return d > 0 && time.Duration(*ticks-1)*s.Settings.Tick >= d
}

// close closes the connection. Its requests must have ended before.
func (s *H2Conn) close() {
	if s.state == Closed {
		return
	}
	s.state, s.Started = Closed, false
	s.counters.over.Add(1)
	s.private.Close()
	w := s.conns
	if s.resets != nil {
		w.Loop.Disarm(s.resets)
	}
	if s.throttle != nil {
		w.Loop.Disarm(&s.throttle.timer)
	}
	s.Core.Release()
	s.Discard()
	if s.prev == nil {
		w.firstH2 = s.next
	} else {
		s.prev.next = s.next
	}
	if s.next != nil {
		s.next.prev = s.prev
	}
	s.Stream.Close()
	s.Stream = nil // the object is reused
}

// LocalAddr is the address that the client has connected to.
func (s *H2Conn) LocalAddr() netip.AddrPort { return s.local }

var _ eventloop.PollHook = (*H2Conn)(nil)
