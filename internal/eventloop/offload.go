package eventloop

import (
	"cmp"
	"math"
	"time"
)

// Descriptor returns the socket of a plaintext connection, for setting options, or else -1. Until the next read, the
// loop does not prefetch from the socket.
func (s *Conn) Descriptor() int {
	if !s.open || !s.spliceable() {
		return -1
	}
	if s.slot == noSlot {
		s.slot = noPrefetch
	}
	return int(s.fd)
}

// Interrupter is a handler that wants the connections back when the client sends a message.
type Interrupter interface {
	Screener
	// Interrupted is called after the relay has released the connections. The client's Peeked has the message.
	Interrupted()
}

// Continuation holds the options of Relay.Continue.
type Continuation struct {
	Sent   int64 // bytes that the caller has moved from a to b
	Screen bool  // as with StartScreened
	// InterruptAt is the number of the first chunk from a before which the relay may be interrupted; 0 = never. It
	// requires a handler that is an Interrupter.
	InterruptAt uint16
}

// Continue is Start for a relay that is new or was released. It keeps the byte counts.
func (r *Relay) Continue(a, b *Conn, idle time.Duration, h Screener, c Continuation) {
	*r = Relay{
		a: a, b: b, ab: half{moved: r.ab.moved + c.Sent}, ba: half{moved: r.ba.moved}, idle: idle, handler: h,
		screening: c.Screen, interruptIn: c.InterruptAt, running: true,
	}
	r.start()
}

// InterruptNext replaces the handler, and interrupts the relay before the next chunk from a.
func (r *Relay) InterruptNext(h Interrupter) { r.handler, r.interruptIn = h, 1 }

// Interruptible reports whether the relay is past screening, and Release followed by Continue would lose nothing.
func (r *Relay) Interruptible() bool {
	return r.running && !r.screening && r.ab.restartable() && r.ba.restartable()
}

// moveOrInterrupt is move from a to b while the handler waits for an interruption.
func (r *Relay) moveOrInterrupt() (int, error) {
	if r.interruptIn > 1 || !r.Interruptible() {
		n, err := r.ab.Move(math.MaxInt64)
		if n > 0 && r.interruptIn > 1 {
			r.interruptIn--
		}
		return n, err
	}
	if len(r.a.in) == 0 {
		message, err := r.a.Receive(readBufferSize)
		if len(message) == 0 {
			return 0, err
		}
		r.a.Unread(message)
	}
	r.Release()
	r.handler.(Interrupter).Interrupted()
	return 0, errReleased
}

// restartable reports whether the direction is open, and has no state that Release would lose.
func (h *half) restartable() bool { return !h.done && !h.Held() && !h.src.hangup }

type readableFunc func()

func (f readableFunc) event(uint32) { f() }

// OnReadable makes the loop call f while a descriptor is readable. It must not be called on the loop.
func (l *Loop) OnReadable(fd int, f func()) error {
	var err error
	ended := l.Call(func() { err = l.watchLevel(fd, readableFunc(f)) })
	return cmp.Or(ended, err)
}

// Forget undoes OnReadable. It must not be called on the loop.
func (l *Loop) Forget(fd int) { _ = l.Call(func() { l.unwatch(fd) }) } // fails only if the loop has ended

// CloseIdle closes a plaintext connection that has no buffers. Unlike Close, it leaves the Timer armed.
func (s *Conn) CloseIdle() {
	if s.open {
		s.open, s.handler, s.closeHandler = false, nil, nil
		s.gen++
		s.loop.Memory().Charge(-connCost)
		s.loop.closeWatched(int(s.fd))
	}
}
