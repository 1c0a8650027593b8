package eventloop

import (
	"io"

	"golang.org/x/sys/unix"
)

// Peeked returns the bytes that Fill has read and that were not consumed. They are valid until the next call on the
// connection.
func (s *Conn) Peeked() []byte { return s.in }

// Consume drops the first n buffered bytes.
func (s *Conn) Consume(n int) {
	s.in = s.in[:copy(s.in, s.in[n:])]
	if len(s.in) == 0 {
		s.releaseIn()
	}
	if s.transport != nil && n > 0 {
		s.transport.Consumed(n)
	}
}

func (s *Conn) releaseIn() {
	if s.in != nil {
		s.loop.buffers.put(s.in)
		s.in = nil
	}
}

// Fill reads once into the buffer, which then holds at most limit bytes. It returns ErrAgain when nothing has arrived,
// io.EOF at the end, and ErrPeekFull when limit bytes are buffered already.
func (s *Conn) Fill(limit int) error {
	if len(s.in) >= limit {
		return ErrPeekFull
	}
	if len(s.in) == cap(s.in) {
		// Only a full buffer grows, so a peer that sends little and then nothing occupies a small one.
		s.in = s.loop.buffers.grow(s.in, min(limit-len(s.in), smallBuffer))
	}
	room := min(limit, cap(s.in)) - len(s.in)
	n, err := s.receive(s.in[len(s.in) : len(s.in)+room])
	s.in = s.in[:len(s.in)+n]
	if len(s.in) == 0 {
		s.releaseIn() // an idle connection holds no buffer
	}
	return err
}

// Receive reads once and returns all unread bytes, buffered ones included, at most limit. Unlike Fill it needs no buffer if
// none was in use: the bytes are then in the loop's shared buffer and valid until the next call on any connection of the
// loop. Call Unread with the bytes that are to be read again. The errors are those of Fill.
func (s *Conn) Receive(limit int) ([]byte, error) {
	if len(s.in) > 0 {
		err := s.Fill(limit)
		return s.in, err
	}
	buf := s.loop.readBuffer()
	n, err := s.receive(buf[:min(limit, len(buf))])
	return buf[:n], err
}

// Unread keeps b, the last part of what Receive has just returned, to be read again; the rest is consumed.
func (s *Conn) Unread(b []byte) {
	if len(s.in) > 0 {
		s.Consume(len(s.in) - len(b))
		return
	}
	if len(b) > 0 {
		s.in = append(s.loop.buffers.get(len(b)), b...)
	}
}

// Read returns buffered bytes first, then reads. It returns ErrAgain when nothing has arrived and io.EOF at the end. With
// TLS it returns plaintext, and io.ErrUnexpectedEOF if the peer closed without close_notify.
func (s *Conn) Read(p []byte) (int, error) {
	if len(p) == 0 {
		return 0, nil // recv would return 0, which means EOF
	}
	if len(s.in) > 0 {
		n := copy(p, s.in)
		s.Consume(n)
		return n, nil
	}
	return s.receive(p)
}

func (s *Conn) receive(p []byte) (int, error) {
	switch {
	case s.tls != nil:
		return s.tls.read(p)
	case s.transport != nil:
		return s.receiveVirtual()
	}
	return s.receiveRaw(p)
}

// receiveRaw reads the descriptor once. After a short read it is empty, which saves another call that returns EAGAIN.
func (s *Conn) receiveRaw(p []byte) (int, error) {
	if !s.open {
		return 0, ErrClosed
	}
	if s.eof {
		return 0, io.EOF
	}
	if !s.readable {
		return 0, s.noData()
	}
	for {
		n, err := s.recv(p)
		switch {
		case n > 0:
			s.readable = n == len(p) || s.hangup
			return n, nil
		case err == nil:
			s.markEOF()
			return 0, io.EOF
		case err == unix.EAGAIN:
			s.readable = false
			return 0, s.noData()
		case err != unix.EINTR:
			return 0, err
		}
	}
}

// endFollows reports, after a short read, whether the next one is likely to return EOF. It may be wrong after a stale event.
func (s *Conn) endFollows() bool { return s.hangup && s.spliceable() && !s.errored }

// markEOF records that EOF was read, and a reset that followed it: from then on Linux returns EOF for every read, never the
// error.
func (s *Conn) markEOF() {
	s.eof = true
	if s.errored {
		s.fetchError()
	}
}

func (s *Conn) noData() error {
	if s.writeErr != nil {
		return s.writeErr
	}
	return ErrAgain
}

// MayRead reports whether a read may return something, EOF and errors included. False means that it would return ErrAgain.
func (s *Conn) MayRead() bool {
	switch {
	case s.tls != nil:
		return s.tls.more
	case s.transport != nil:
		return len(s.in) > 0 || s.eof || s.writeErr != nil
	}
	return s.readable
}

// UnreadBytes returns how many received bytes were not read, including those in the kernel. With TLS the latter are counted
// encrypted.
func (s *Conn) UnreadBytes() int {
	if s.transport != nil || !s.open {
		return len(s.in)
	}
	queued, err := unix.IoctlGetInt(int(s.fd), unix.SIOCINQ)
	if err != nil {
		return len(s.in)
	}
	if slot := s.prefetched(); slot != nil {
		queued += len(slot.unread)
	}
	return len(s.in) + queued
}
