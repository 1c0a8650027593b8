package eventloop

import (
	"cmp"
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

// StartAfter is Start for connections between which the caller has already moved some bytes from a to b.
func (r *Relay) StartAfter(moved int64, a, b *Conn, idle time.Duration, h RelayHandler) {
	*r = Relay{a: a, b: b, ab: half{moved: moved}, idle: idle, handler: h, running: true}
	r.start()
}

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
