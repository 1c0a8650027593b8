package eventloop

import (
	"errors"
	"io"
	"math"
	"time"

	"golang.org/x/sys/unix"
)

const (
	flushPoll     = 20 * time.Millisecond // how often a relay that ends with an error checks whether everything was sent
	maxFlushPolls = 100                   // and how often at most
	idleChecks    = 4                     // idle checks per idle timeout
	checkEvery    = time.Minute           // longest time between two of them
)

// Side is one end of a relay.
type Side uint8

const (
	Neither Side = iota // weir itself: a timeout, a drain, a stop
	SideA               // the first connection: the client
	SideB               // the second connection: the backend
)

// End tells how a relay ended.
type End struct {
	By   Side  // the side whose EOF or error came first; Neither after Stop or the idle timeout
	Both bool  // after a system's error of one side: the other one had closed as well
	Err  error // nil after an EOF; else ErrIdle, ErrStopped, the cause given to Stop, or the system's error
}

var (
	// ErrIdle ends a relay that has moved no byte for the idle timeout.
	ErrIdle = errors.New("idle timeout")
	// ErrStopped ends a relay on which Stop was called without a cause.
	ErrStopped = errors.New("stopped")
)

// RelayHandler is called when a relay has ended.
type RelayHandler interface {
	// Relayed is called once, on the loop, when both connections are closed and the byte counts are final.
	Relayed(r *Relay, end End)
}

// ResetObserver is a RelayHandler that is called before the relay resets both connections.
type ResetObserver interface {
	Resetting(end End)
}

// Screener is a RelayHandler that inspects the first bytes from the client before the backend gets them.
type Screener interface {
	RelayHandler
	// Screen is called on the loop with the first bytes, and again with more of them until it returns enough. The first
	// drop bytes are removed. It may end the relay by Release. first is valid during the call only.
	Screen(first []byte) (drop int, enough bool)
}

// Observer is a RelayHandler that sees the bytes from the second connection to the first.
type Observer interface {
	RelayHandler
	// Forwarded gets bytes that are forwarded. They are valid during the call only.
	Forwarded(p []byte)
	// Opaque returns how many of the next bytes it need not see. They may bypass user space; Skipped gets their number.
	Opaque() int64
	Skipped(n int)
}

// Relay copies bytes between two connections in both directions. It passes on half-closes and resets. When one side does
// not read, the relay stops reading from the other, so that each direction holds at most one read buffer or one pipe of
// data. It uses the Timer of the second connection. Its zero value is ready for Start.
type Relay struct {
	a, b        *Conn
	ab, ba      half
	idle        time.Duration // 0 = no idle timeout
	idleCount   int16         // idle checks in a row without a byte moved
	interruptIn uint16        // counts down the chunks from a; see Continue
	flushPolls  int8          // checks left before the relay ends with pendingEnd; 0 = it is not ending
	active      bool          // a byte was moved since the last check
	running     bool
	keepAliveOn bool // KeepAlive was called
	screening   bool // the handler is a Screener and has not returned enough yet
	leaving     bool // Leave was called
	observed    bool // the handler is an Observer
	filtered    bool // the handler is a Filter that is not done
	firstEnded  Side // side whose EOF came first
	pendingEnd  End  // result to report once everything is sent
	responses   responseSizes
	handler     RelayHandler
}

// half is one direction of a relay.
type half struct {
	Copier
	moved int64
	side  Side // which end src is
	done  bool // nothing more will be moved
	eof   bool // the source has reached EOF
}

// Start relays between a and b until both have reached EOF, an error, Stop, or the idle timeout (0 = none). Bytes that the
// connections have buffered go first, after those given to Cork. The relay owns both connections from now on.
func (r *Relay) Start(a, b *Conn, idle time.Duration, h RelayHandler) {
	*r = Relay{a: a, b: b, idle: idle, handler: h, running: true}
	r.start()
}

// StartScreened is Start with a handler that inspects the first bytes of a. Bytes from b are not delayed.
func (r *Relay) StartScreened(a, b *Conn, idle time.Duration, h Screener) {
	*r = Relay{a: a, b: b, idle: idle, handler: h, screening: true, running: true}
	r.start()
}

func (r *Relay) start() {
	a, b := r.a, r.b
	r.ab = half{Copier: Copier{src: a, dst: b, uncorks: true}, side: SideA, moved: r.ab.moved}
	r.ba = half{Copier: Copier{src: b, dst: a, uncorks: true, watches: true}, side: SideB, moved: r.ba.moved}
	a.SetHandler(r)
	b.SetHandler(r)
	a.loop.Arm(&r.b.Timer, r.interval(), r)
	if r.pump(&r.ab) {
		r.pump(&r.ba)
	}
}

// Moved returns how many bytes went from the first connection to the second, and back. It stays valid after the end.
func (r *Relay) Moved() (ab, ba int64) { return r.ab.moved, r.ba.moved }

// Running reports whether the relay was started and has not ended.
func (r *Relay) Running() bool { return r.running }

// Stop ends the relay now and closes both connections, with a TCP reset if reset is set.
func (r *Relay) Stop(cause error, reset bool) {
	if cause == nil {
		cause = ErrStopped
	}
	r.finish(End{By: Neither, Err: cause}, reset)
}

// StartObserved is Start with a handler that sees the bytes from b.
func (r *Relay) StartObserved(a, b *Conn, idle time.Duration, h Observer) {
	*r = Relay{a: a, b: b, idle: idle, handler: h, observed: true, running: true}
	r.start()
}

// Settled reports whether everything that was read from one side has been sent to the other.
func (r *Relay) Settled() bool {
	return !r.ab.Held() && !r.ba.Held() && r.a.Unsent() == 0 && r.b.Unsent() == 0
}

// Leave sends last to the first connection and closes it in that direction. What the second one still sends is not read. The relay
// ends as after Stop without a reset when the first connection closes, or after the given time.
func (r *Relay) Leave(last []byte, wait time.Duration) {
	if !r.running || r.leaving || r.flushPolls > 0 {
		return
	}
	r.leaving = true
	_ = r.a.Write(last) // errors are kept by the connection, where finishIfDone finds them
	_ = r.a.CloseWrite()
	r.ba.Close()
	r.ba.done = true
	r.a.loop.Arm(&r.b.Timer, wait, r)
	r.finishIfDone()
}

// Release ends the relay without closing the connections, which the caller owns again. The handler is not called.
func (r *Relay) Release() {
	r.running = false
	r.a.loop.Disarm(&r.b.Timer)
	r.ab.Close()
	r.ba.Close()
	r.a.SetHandler(nil)
	r.b.SetHandler(nil)
}

// Ready handles an event of s: it moves bytes from s, and bytes that waited until s had room.
func (r *Relay) Ready(s *Conn) {
	if !s.open { // ForceClose was called
		r.Stop(ErrClosed, true)
		return
	}
	in, out := &r.ab, &r.ba
	if s == r.b {
		in, out = out, in
	}
	if s.MayRead() && !r.pump(in) {
		return
	}
	if out.canResume() && !r.pump(out) {
		return
	}
	r.finishIfDone()
}

// canResume reports whether the direction was blocked by its destination and can continue.
func (h *half) canResume() bool {
	if h.dst.writeErr != nil {
		return true
	}
	return h.dst.writable && (h.pipe != nil || len(h.src.in) > 0 || h.src.eof || h.src.MayRead())
}

// pump moves bytes in one direction until there is nothing to read, the destination is full, or the budget is spent. It
// returns false when the relay has ended.
func (r *Relay) pump(h *half) bool {
	budget := Budget
	for !h.done {
		if h.dst.writeErr != nil {
			return r.drainFailed(h)
		}
		if !h.dst.HasRoom() {
			return true // the destination's next event continues here
		}
		if budget <= 0 {
			h.dst.Uncork()
			h.dst.Yield()
			return true
		}
		n, err := r.move(h)
		if n > 0 {
			h.moved += int64(n)
			budget -= h.Cost(n)
			r.active = true
			r.responses.count(h.side, n)
		}
		switch {
		case err == nil:
		case err == errReleased:
			return false
		case err == ErrAgain:
			h.dst.Uncork()
			return true
		case isEOF(err):
			if !r.passEnd(h) {
				return false
			}
		default:
			return r.fail(h.side, err)
		}
	}
	return true
}

// errReleased reports that the handler has taken the connections from the relay.
var errReleased = errors.New("relay was released")

// move moves one chunk. While the handler is screening, it gets the client's bytes first.
func (r *Relay) move(h *half) (int, error) {
	switch {
	case r.observed && h == &r.ba:
		return r.moveObserved(h)
	case r.filtered && h == &r.ba:
		return r.moveFiltered(h)
	case r.interruptIn > 0 && !r.screening && h == &r.ab:
		return r.moveOrInterrupt()
	case !r.screening || h != &r.ab:
		return h.Move(math.MaxInt64)
	}
	first, err := h.src.Receive(readBufferSize)
	if len(first) == 0 {
		return 0, err
	}
	drop, enough := r.handler.(Screener).Screen(first)
	if !r.running {
		return 0, errReleased
	}
	first = first[drop:]
	if !enough && (err == nil || err == ErrAgain) {
		h.src.Unread(first)
		return 0, err
	}
	r.screening = false
	if r.interruptIn > 0 {
		h.src.Unread(first)
		return 0, nil
	}
	err = h.dst.Write(first)
	h.src.Unread(nil)
	return len(first), h.withoutDstError(err)
}

// moveObserved is move for bytes that the handler sees.
func (r *Relay) moveObserved(h *half) (int, error) {
	o := r.handler.(Observer)
	if opaque := o.Opaque(); h.Held() || opaque >= spliceSmall {
		n, err := h.Move(opaque)
		o.Skipped(n)
		return n, err
	}
	p, err := h.src.Receive(readBufferSize)
	if len(p) == 0 {
		return 0, err
	}
	o.Forwarded(p)
	err = h.dst.Write(p)
	h.src.Unread(nil)
	return len(p), h.withoutDstError(err)
}

// isEOF reports whether err is an orderly end. A TLS connection closed without close_notify counts as one, because plain
// TCP gives no better guarantee; the endpoints have to detect truncated messages.
func isEOF(err error) bool { return err == io.EOF || errors.Is(err, io.ErrUnexpectedEOF) }

func otherSide(s Side) Side { return SideA + SideB - s }

// drainFailed ends a direction whose destination failed, and moves what that side had sent before: a server that rejects a
// large request responds and closes, and its response can still be read.
func (r *Relay) drainFailed(h *half) bool {
	h.done = true
	back := &r.ba
	if h == back {
		back = &r.ab
	}
	if back.done {
		return r.fail(back.side, h.dst.writeErr)
	}
	if r.firstEnded == Neither {
		r.firstEnded = back.side
	}
	h.dst.readable, h.dst.hangup = true, true
	return r.pump(back) && !r.finishIfDone()
}

// passEnd passes on an EOF as a half-close. It returns false when the relay has ended.
func (r *Relay) passEnd(h *half) bool {
	h.done, h.eof = true, true
	if r.firstEnded == Neither {
		r.firstEnded = h.side
	}
	// The last direction of a plain socket needs no half-close, because the close that follows sends the FIN, unless there
	// are bytes to send with it.
	if last := r.ab.done && r.ba.done; !last || h.dst.corked || h.dst.tls != nil || h.dst.transport != nil {
		_ = h.dst.CloseWrite() // errors are kept by the connection, where finishIfDone and pump find them
	}
	return !r.finishIfDone()
}

// finishIfDone ends the relay when both directions are done and everything is sent. It reports whether the relay has ended.
func (r *Relay) finishIfDone() bool {
	if !r.running || !r.ab.done || !r.ba.done || r.flushPolls > 0 {
		return !r.running
	}
	for _, h := range [...]*half{&r.ab, &r.ba} {
		h.dst.sendQueued()
		if h.dst.writeErr != nil {
			return !r.fail(otherSide(h.side), h.dst.writeErr)
		}
	}
	if r.a.Buffered() > 0 || r.b.Buffered() > 0 {
		return false
	}
	r.finish(End{By: r.firstEnded}, false)
	return true
}

// isClosedByPeer reports whether err can mean that data was sent to a peer that had closed after its EOF: EPIPE; ECONNRESET
// if the EOF was a close_notify, which the kernel does not know; ENOTCONN if only a FIN was left to send.
func isClosedByPeer(err error) bool {
	return errors.Is(err, unix.EPIPE) || errors.Is(err, unix.ECONNRESET) || errors.Is(err, unix.ENOTCONN)
}

// fail ends the relay after an error of one side. The other side gets a reset, because its data is incomplete, but first
// everything that was received for it: a reset drops what the kernel has not sent. If the failed side had reached EOF
// before, it has just closed, which is no error. A common case is a TLS server's close_notify to a client that is gone.
func (r *Relay) fail(by Side, err error) bool {
	if r.from(by).eof && isClosedByPeer(err) {
		err = nil
	}
	r.ab.done, r.ba.done = true, true
	r.from(by).dst.Uncork()
	r.pendingEnd, r.flushPolls = End{By: by, Err: err}, maxFlushPolls
	r.endWhenSent()
	return false
}

// from returns the direction whose source is side.
func (r *Relay) from(side Side) *half {
	if side == SideA {
		return &r.ab
	}
	return &r.ba
}

// endWhenSent ends the relay with pendingEnd once everything is sent, or after maxFlushPolls checks.
func (r *Relay) endWhenSent() {
	s := r.from(r.pendingEnd.By).dst
	if r.flushPolls--; r.flushPolls <= 0 || s.writeErr != nil || s.Unsent() == 0 {
		r.pendingEnd.Both = s.closedByPeer() || (r.pendingEnd.By == SideB && r.ab.eof)
		r.finish(r.pendingEnd, true)
		return
	}
	s.loop.Arm(&r.b.Timer, flushPoll, r)
}

func (r *Relay) finish(end End, reset bool) {
	if !r.running {
		return
	}
	if r.leaving && end.Err == nil {
		end = End{By: Neither, Err: ErrStopped}
	}
	r.running = false
	r.a.loop.Disarm(&r.b.Timer)
	for _, h := range [...]*half{&r.ab, &r.ba} {
		h.Close()
	}
	if reset {
		if o, ok := r.handler.(ResetObserver); ok {
			o.Resetting(end)
		}
		r.a.Reset()
		r.b.Reset()
	} else {
		r.a.Close()
		r.b.Close()
	}
	r.handler.Relayed(r, end)
}

// Expired checks for idleness at intervals, so that moving bytes needs no clock. An idle relay ends between 1 and 1¼ idle
// timeouts after its last byte.
func (r *Relay) Expired(*Timer) {
	if r.flushPolls > 0 {
		r.endWhenSent()
		return
	}
	if r.leaving {
		r.finish(End{By: Neither, Err: ErrStopped}, false)
		return
	}
	for _, h := range [...]*half{&r.ab, &r.ba} {
		if h.src.peerTimedOut(r.probeDelay(h.side)) {
			r.fail(h.side, unix.ETIMEDOUT)
			return
		}
	}
	r.keepAlive() // only now, because most connections do not last until the first check
	if r.active || r.idle <= 0 {
		r.active, r.idleCount = false, 0
	} else if r.idleCount++; time.Duration(r.idleCount)*r.interval() >= r.idle {
		r.finish(End{By: Neither, Err: ErrIdle}, false)
		return
	}
	r.a.loop.Arm(&r.b.Timer, r.interval(), r)
}

// interval returns the time between two idle checks.
func (r *Relay) interval() time.Duration {
	if r.idle <= 0 {
		return checkEvery
	}
	return max(min(r.idle/idleChecks, checkEvery), r.idle/math.MaxInt16, time.Millisecond)
}

func (r *Relay) keepAlive() {
	if !r.keepAliveOn {
		r.keepAliveOn = true
		r.a.KeepAlive()
		r.b.KeepAlive()
		delayProbes(r.a, r.probeDelay(SideA))
	}
}
