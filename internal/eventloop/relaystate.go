package eventloop

import (
	"bytes"
	"cmp"
	"io"
	"math"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

// RelayState is everything that another process needs to continue a relay. Its JSON form is a protocol between
// releases.
type RelayState struct {
	A          SocketState   `json:"a"`
	B          SocketState   `json:"b"`
	Idle       time.Duration `json:"idle,omitzero"` // at least this long without traffic
	Screening  bool          `json:"screening,omitzero"`
	FirstEnded Side          `json:"firstEnded,omitzero"`
}

// SocketState describes one connection of a relay.
type SocketState struct {
	FD      int            `json:"-"`
	Remote  netip.AddrPort `json:"remote"`
	Moved   int64          `json:"moved"`            // bytes from this connection to the other connection
	Unread  []byte         `json:"unread,omitempty"` // read from the socket, and not moved yet
	Unsent  []byte         `json:"unsent,omitempty"` // moved, and not written to the socket yet
	EOF     bool           `json:"eof,omitzero"`     // the peer has closed, and all its bytes have been moved
	FINSent bool           `json:"finSent,omitzero"`
}

// Pending returns the number of buffered bytes.
func (s *RelayState) Pending() int {
	return len(s.A.Unread) + len(s.A.Unsent) + len(s.B.Unread) + len(s.B.Unsent)
}

// UsesReserve reports whether a descriptor is reserved; see ReserveDescriptors.
func (s *RelayState) UsesReserve() bool { return IsReserved(max(s.A.FD, s.B.FD)) }

// Portable reports whether another process could continue the relay: both connections are plain sockets, and neither
// has failed.
func (r *Relay) Portable() bool {
	return r.running && !r.leaving && !r.observed && r.flushPolls == 0 && r.a.portable() && r.b.portable()
}

func (s *Conn) portable() bool {
	s.sendQueued()
	s.Uncork()
	slot := s.prefetched()
	return s.spliceable() && s.writeErr == nil && !s.errored && (slot == nil || slot.err == nil)
}

// Pause stops a portable relay and returns its state. New bytes wait in the kernel. Until Resume or Detach, the relay
// owns the descriptors and must not be stopped. After an error, the relay keeps running.
func (r *Relay) Pause() (RelayState, error) {
	if err := cmp.Or(r.ab.emptyPipe(), r.ba.emptyPipe()); err != nil {
		return RelayState{}, err
	}
	r.a.loop.Disarm(&r.b.Timer)
	s := RelayState{A: r.ab.pause(), B: r.ba.pause(), Screening: r.screening, FirstEnded: r.firstEnded}
	if !r.active {
		s.Idle = time.Duration(r.idleCount) * r.interval()
	}
	return s, nil
}

// emptyPipe moves the bytes in the pipe to the destination's buffer.
func (h *half) emptyPipe() error {
	for buf := h.src.loop.readBuffer(); h.pipe != nil && h.pipe.held > 0; {
		n, err := unix.Read(h.pipe.r, buf)
		if n <= 0 {
			return cmp.Or(err, io.ErrUnexpectedEOF)
		}
		h.dst.buffer(buf[:n])
		h.pipe.held -= n
		h.moved += int64(n)
	}
	h.Close()
	return nil
}

// pause stops the events of the direction's source, and describes the source.
func (h *half) pause() SocketState {
	s := h.src
	s.loop.unwatch(int(s.fd))
	if slot := s.prefetched(); slot != nil {
		s.in = append(s.loop.buffers.grow(s.in, len(slot.unread)), slot.unread...)
		s.releaseSlot()
	}
	return SocketState{
		FD: int(s.fd), Remote: s.Remote(), Moved: h.moved, EOF: h.eof, FINSent: s.endSent,
		Unread: bytes.Clone(s.in), Unsent: bytes.Clone(s.out[s.outDone:]),
	}
}

// Resume continues a relay after Pause or Restore. If the sockets cannot be polled, the relay ends with that error.
func (r *Relay) Resume() {
	for _, s := range [...]*Conn{r.a, r.b} {
		s.readable, s.watchesWrites = true, true
		if err := s.loop.watch(int(s.fd), s); err != nil { // the first event reports the current state of the socket
			r.Stop(err, true)
			return
		}
	}
	r.a.loop.Arm(&r.b.Timer, r.interval(), r)
}

// Detach closes the descriptors of a paused relay that another process continues. The peers notice nothing, and no
// handler is called.
func (r *Relay) Detach() {
	r.Release()
	for _, s := range [...]*Conn{r.a, r.b} {
		s.closeHandler, s.last = nil, false
		s.Close()
	}
}

// Restore opens a and b on the descriptors in the state, as a paused relay.
func (r *Relay) Restore(l *Loop, a, b *Conn, s *RelayState, idle time.Duration, h Screener) {
	*r = Relay{a: a, b: b, idle: idle, handler: h, running: true, screening: s.Screening, firstEnded: s.FirstEnded}
	r.idleCount = int16(min(s.Idle/r.interval(), math.MaxInt16-1))
	a.restore(l, &s.A, r)
	b.restore(l, &s.B, r)
	r.ab, r.ba = restoreHalf(a, b, SideA, &s.A), restoreHalf(b, a, SideB, &s.B)
}

func restoreHalf(src, dst *Conn, side Side, s *SocketState) half {
	dst.writeClosed = s.EOF
	copier := Copier{src: src, dst: dst, uncorks: true, watches: side == SideB}
	return half{Copier: copier, side: side, moved: s.Moved, done: s.EOF, eof: s.EOF}
}

func (s *Conn) restore(l *Loop, state *SocketState, h Handler) {
	s.begin(l, state.FD, state.Remote, h)
	s.eof, s.endSent, s.writes = state.EOF, state.FINSent, noDelayWrite-1
	s.limitsUnsent = true // the previous process may have set the limit
	s.Unread(state.Unread)
	if len(state.Unsent) > 0 {
		s.buffer(state.Unsent)
	}
}
