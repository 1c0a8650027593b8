package eventloop

import (
	"io"
	"net/netip"
)

// VirtualTransport is what a virtual connection reads from and writes to in place of a socket: a stream of an HTTP/2
// connection. It is used on the connection's loop only.
type VirtualTransport interface {
	// TryWrite accepts as much of p as it has room for and returns how much. After a short write it calls Resume once there
	// is room. It must not keep p.
	TryWrite(p []byte) int
	// Consumed reports that n more of the bytes given to Deliver were read.
	Consumed(n int)
	// Finished is called after CloseWrite, when TryWrite has accepted everything written before.
	Finished()
	// Closed is called when the connection is closed. With reset the data written is incomplete. Bytes that were delivered
	// and not consumed are dropped.
	Closed(reset bool)
}

// OpenVirtual opens a connection that uses p in place of a socket. remote is the peer's address. Apart from splice,
// everything works as with a socket.
func (s *Conn) OpenVirtual(l *Loop, remote netip.AddrPort, p VirtualTransport, h Handler) {
	s.begin(l, -1, remote, h)
	s.transport, s.writable, s.writes = p, true, noDelayWrite
}

// The methods below are called by the VirtualTransport. Only Notify calls the connection's Handler.

// Deliver appends a copy of p to the bytes to be read. The transport limits how many are delivered and not consumed.
func (s *Conn) Deliver(p []byte) {
	if s.open {
		s.in = append(s.loop.buffers.grow(s.in, len(p)), p...)
	}
}

// DeliverEnd marks the end of the bytes to be read, as a FIN does.
func (s *Conn) DeliverEnd() { s.eof = true }

// Break makes writes fail with err from now on, and reads too once the delivered bytes are read, as a reset does.
func (s *Conn) Break(err error) {
	if s.open && s.writeErr == nil {
		s.writeErr = err
	}
}

// Resume writes what TryWrite has not accepted, now that there is room.
func (s *Conn) Resume() {
	if s.open {
		s.writable = true
		s.flush()
	}
}

// Notify calls the connection's Handler.
func (s *Conn) Notify() {
	if s.open && s.handler != nil {
		s.handler.Ready(s)
	}
}

// receiveVirtual returns the result of a read when no delivered bytes are left.
func (s *Conn) receiveVirtual() (int, error) {
	switch {
	case !s.open:
		return 0, ErrClosed
	case s.writeErr == nil && s.eof:
		return 0, io.EOF
	}
	return 0, s.noData()
}

// notifyLater calls the Handler in another loop iteration, unless the connection is closed by then.
func (s *Conn) notifyLater() {
	gen := s.gen
	_ = s.loop.Post(func() { // fails only if the loop is closing
		if s.gen == gen {
			s.Notify()
		}
	})
}

func (s *Conn) writeVirtual(p []byte) int {
	n := s.transport.TryWrite(p)
	s.writable = n == len(p)
	return n
}

// PollHook is called after all events of a loop iteration, before the loop waits for more. It is for work that is cheaper
// once per iteration, such as writing the frames of all streams of an HTTP/2 connection.
type PollHook interface {
	BeforePoll()
}

const maxHookRounds = 4 // rounds of hooks that register hooks again, before the loop serves other events

// CallBeforePoll calls e once at the end of this loop iteration. A hook may register itself again.
func (l *Loop) CallBeforePoll(e PollHook) { l.pollHooks = append(l.pollHooks, e) }

// runPollHooks calls the registered hooks, and those that they register, for at most maxHookRounds rounds.
func (l *Loop) runPollHooks() {
	for round := 0; len(l.pollHooks) > 0; round++ {
		if round == maxHookRounds {
			_ = l.Post(func() {}) // so that the loop does not block; fails only if the loop is closing
			return
		}
		told := l.pollHooks
		l.pollHooks = l.spareHooks[:0]
		for i, e := range told {
			told[i] = nil
			l.runPollHook(e)
		}
		l.spareHooks = told[:0]
	}
}

func (l *Loop) runPollHook(e PollHook) {
	defer l.recoverPanic(-1)
	e.BeforePoll()
}
