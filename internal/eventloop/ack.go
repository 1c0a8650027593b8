package eventloop

import "golang.org/x/sys/unix"

// ackMode is the last argument of DelayAcks. It is unknown at first, because the socket may be inherited.
type ackMode struct{ known, delayed bool }

// DelayAcks sets whether new connections delay the ACK of their first bytes until they send something, Acknowledge is
// called, or 40 ms have passed. Only a change takes a system call.
func (ln *Listener) DelayAcks(delay bool) {
	if mode := (ackMode{true, delay}); ln.acks != mode {
		ln.acks = mode
		setQuickAck(ln.socket.fd, !delay)
	}
}

// Acknowledge sends a delayed ACK.
func (s *Conn) Acknowledge() {
	if s.open && s.transport == nil {
		setQuickAck(int(s.fd), true)
	}
}

func setQuickAck(fd int, quick bool) {
	value := 0
	if quick {
		value = 1
	}
	_ = unix.SetsockoptInt(fd, unix.IPPROTO_TCP, unix.TCP_QUICKACK, value) // it only changes the timing
}
