package eventloop

import "golang.org/x/sys/unix"

// Write sends p and buffers what the socket does not accept, so it never writes short. The caller limits the buffer by not
// writing while Buffered is above its own limit. An error means that the peer can no longer be reached. A small write
// may be delayed until the end of the loop iteration. If it fails then, the handler is called and Failed returns the error.
func (s *Conn) Write(p []byte) error {
	if !s.open || s.writeClosed {
		return ErrClosed
	}
	if s.tls != nil {
		return s.tls.write(p)
	}
	return s.send(p)
}

// WriteLast is Write for the last bytes before CloseWrite or Close, which must follow at once: the FIN is then part of the
// same segment.
func (s *Conn) WriteLast(p []byte) error {
	s.last = true
	return s.Write(p)
}

// Cork delays p until the next write, to send both in one segment. Nothing may be buffered before. Uncork sends p if no
// write follows.
func (s *Conn) Cork(p []byte) {
	s.sendQueued()
	if s.open && s.writeErr == nil {
		s.buffer(p)
		s.corked = true
	}
}

// Uncork sends what Cork has delayed, if nothing was written since.
func (s *Conn) Uncork() {
	if s.corked {
		s.flush()
	}
}

// send writes p to the descriptor and buffers what it does not accept.
func (s *Conn) send(p []byte) error {
	s.sendQueued()
	if s.writeErr != nil {
		return s.writeErr
	}
	if s.corked {
		s.buffer(p)
		s.flush()
		return s.writeErr
	}
	n := 0
	if len(s.out) == 0 && s.writable {
		if s.queueWrite(p) {
			return nil
		}
		var err error
		if n, err = s.write(p); err != nil {
			return err
		}
	}
	if n < len(p) {
		s.buffer(p[n:])
	}
	return nil
}

// buffer appends p to out. It reuses the space of written bytes once that is at least half of out, or the buffer would grow
// without limit for a writer that always stays slightly ahead of the socket.
func (s *Conn) buffer(p []byte) {
	if cap(s.out)-len(s.out) < len(p) && int(s.outDone) >= len(s.out)/2 {
		s.out = s.out[:copy(s.out, s.out[s.outDone:])]
		s.outDone = 0
	}
	s.out = append(s.loop.buffers.grow(s.out, len(p)), p...)
}

// write passes p to the socket once. A short count means that the socket is full.
func (s *Conn) write(p []byte) (int, error) {
	if s.transport != nil {
		return s.writeVirtual(p), nil
	}
	s.beforeWrite()
	for {
		n, err := send(int(s.fd), p, s.more())
		switch {
		case err == nil:
			if n < len(p) {
				s.markFull()
			}
			return n, nil
		case err == unix.EAGAIN:
			s.markFull()
			return 0, nil
		case err != unix.EINTR:
			s.fail(err)
			return 0, err
		}
	}
}

// more returns the flag for a last write, which takes the FIN that follows along.
func (s *Conn) more() uintptr {
	if s.writeClosed || s.last {
		return unix.MSG_MORE
	}
	return 0
}

// markFull records that the socket accepts nothing now; an event follows when it does again. An accepted connection is
// registered for writing only here, because most are never full.
func (s *Conn) markFull() {
	s.writable = false
	if !s.watchesWrites {
		s.Yield()
	}
}

// noDelayWrite is the write to a dialled connection before which TCP_NODELAY is set. Nagle's algorithm never delays the
// first write, so a connection that writes once saves the system call.
const noDelayWrite = 2

// beforeWrite sets the socket options that the next write needs.
func (s *Conn) beforeWrite() {
	if s.writes < noDelayWrite {
		if s.writes++; s.writes == noDelayWrite {
			setNoDelay(int(s.fd))
		}
	}
	if short := s.loop.Memory().ShrinksSockets(); short != s.limitsUnsent {
		s.limitUnsent(short)
	}
}

// flush writes the buffered bytes, then the FIN if CloseWrite was called.
func (s *Conn) flush() {
	s.corked = false
	for s.writable && int(s.outDone) < len(s.out) {
		n, err := s.write(s.out[s.outDone:])
		if err != nil {
			s.releaseOut()
			return
		}
		s.outDone += int32(n)
	}
	if int(s.outDone) == len(s.out) {
		s.releaseOut()
		if s.writeClosed {
			s.sendEnd()
		}
	}
}

func (s *Conn) releaseOut() {
	s.corked = false
	if s.out != nil {
		s.loop.buffers.put(s.out)
		s.out, s.outDone = nil, 0
	}
}

// Buffered returns how many bytes Write has accepted and the socket has not.
func (s *Conn) Buffered() int {
	s.sendQueued()
	return len(s.out) - int(s.outDone)
}

// Unsent returns how many bytes the peer has not acknowledged yet, including those in the kernel.
func (s *Conn) Unsent() int {
	if s.transport != nil {
		return s.Buffered()
	}
	s.sendQueued()
	queued, err := unix.IoctlGetInt(int(s.fd), unix.SIOCOUTQ)
	if err != nil || !s.open || s.loop.addr.peerName(int(s.fd)) != nil { // the kernel goes on counting after a reset
		return 0
	}
	return s.Buffered() + queued
}

// HasRoom reports whether a write is likely to be sent at once: nothing is buffered and the socket accepts bytes. A caller
// that copies bytes to this connection reads only while there is room; the handler is called when there is room again.
func (s *Conn) HasRoom() bool {
	if s.queued && (s.eof || s.MayRead()) { // the caller may read an EOF next, and close because nothing is buffered
		s.sendQueued()
	}
	return s.writable && (len(s.out) == 0 || s.corked)
}

// CloseWrite sends a FIN after everything written so far; reading stays possible. TLS sends close_notify before it.
func (s *Conn) CloseWrite() error {
	if !s.open {
		return ErrClosed
	}
	if s.writeClosed {
		return nil
	}
	if s.tls != nil {
		s.tls.closeWrite()
	}
	s.writeClosed = true
	s.sendQueued()
	s.Uncork()
	if len(s.out) == 0 {
		s.sendEnd()
	}
	return s.writeErr
}

func (s *Conn) sendEnd() {
	if s.endSent || s.writeErr != nil {
		return
	}
	s.endSent = true
	if s.transport != nil {
		s.transport.Finished()
		return
	}
	if err := sendFIN(int(s.fd)); err != nil {
		s.fail(err)
	}
}
