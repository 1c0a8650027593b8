package eventloop

import (
	"cmp"
	"slices"
	"time"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/memory"
)

// Estimates of the memory of a connection and of its owner's state, without the buffers, which are charged exactly.
const (
	connCost      = 1 << 10
	tlsCost       = 12 << 10
	handshakeCost = 48 << 10 // in place of tlsCost; includes the stack of a goroutine
)

// shrunkSocketBuffer is the size of the kernel's buffers for a socket that is opened while memory is short. The kernel
// doubles it. It otherwise lets the buffers grow to several megabytes.
const shrunkSocketBuffer = 64 << 10

// shrunkRead is how much is read at once while stalled connections are being dropped. What a slow peer does not accept
// of it fits into a small buffer, even as a TLS record.
const shrunkRead = smallBuffer - 256

// ChunkSize returns how many bytes should be read or collected for one write. It is small if memory is short.
func (l *Loop) ChunkSize() int {
	if l.Memory().Level() >= memory.DropStalled {
		return shrunkRead
	}
	return readBufferSize
}

// readBuffer returns the loop's shared buffer, or a part of it if memory is short.
func (l *Loop) readBuffer() []byte { return l.buf[:l.ChunkSize()] }

func (t *tlsState) cost() int {
	if t.handshaking {
		return handshakeCost
	}
	return tlsCost
}

func shrinkSocket(fd int) {
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUF, shrunkSocketBuffer) // best effort
	_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, shrunkSocketBuffer)
}

// limitUnsent sets or clears TCP_NOTSENT_LOWAT. Without it, a socket that was opened before memory became short accepts
// megabytes for a peer that does not read, and counts as stalled only when it is full. Unlike SO_SNDBUF, the option can
// be cleared again.
func (s *Conn) limitUnsent(limited bool) {
	bytes := 0 // the host's default
	if limited {
		bytes = shrunkSocketBuffer
	}
	s.limitsUnsent = limited
	_ = unix.SetsockoptInt(int(s.fd), unix.IPPROTO_TCP, unix.TCP_NOTSENT_LOWAT, bytes) // fails for a Unix socket
}

// Backlog returns the memory that the connection occupies for unfinished work: its buffers, a handshake, and the
// kernel's queues if they count toward the memory limit. It is zero for an idle connection.
func (s *Conn) Backlog() int {
	if !s.open {
		return 0
	}
	n := cap(s.in) + cap(s.out)
	if s.tls != nil && s.tls.handshaking {
		n += handshakeCost
	}
	if s.transport == nil && s.loop.Memory().CountsSockets() {
		unread, _ := unix.IoctlGetInt(int(s.fd), unix.SIOCINQ) // zero after an error
		unsent, _ := unix.IoctlGetInt(int(s.fd), unix.SIOCOUTQ)
		n += unread + unsent
	}
	return n
}

// Quiet returns how long no data has moved in either direction, beyond the two round trips that flow control may take.
// It makes system calls, and returns zero unless the connection uses TCP.
func (s *Conn) Quiet() time.Duration {
	if !s.open || s.transport != nil {
		return 0
	}
	s.sendQueued()
	info, _ := tcpInfo(int(s.fd)) // zero after an error
	quiet := time.Duration(min(info.Last_data_recv, info.Last_data_sent)) * time.Millisecond
	if s.Postponed() { // a peer must not keep its memory by sending bytes that are not read
		quiet = max(quiet, time.Since(s.loop.postponed.events[s.fd].since))
	}
	return max(quiet-2*time.Duration(info.Rtt)*time.Microsecond-s.StallGrace(), 0)
}

// Grace periods before a connection that is waiting for weir, not for its peer, counts as stalled.
const (
	postponedGrace = 250 * time.Millisecond // its input is postponed until other connections have been dropped
	pendingGrace   = time.Second            // the loop has not reached its event
)

// StallGrace returns the time to subtract from a stall of the socket, or of a stream that it carries. It can make a
// system call.
func (s *Conn) StallGrace() time.Duration {
	switch {
	case s.Postponed():
		return postponedGrace
	case s.open && s.eventPending():
		return pendingGrace
	}
	return 0
}

// eventPending reports whether the socket has become readable or writable without the handler having been told.
func (s *Conn) eventPending() bool {
	fds := [1]unix.PollFd{{Fd: s.fd}}
	if !s.readable {
		fds[0].Events |= unix.POLLIN
	}
	if !s.writable {
		fds[0].Events |= unix.POLLOUT
	}
	_, err := unix.Poll(fds[:], 0)
	return err == nil && fds[0].Revents&fds[0].Events != 0
}

// RoundTrip returns the kernel's estimate of the round-trip time, or zero unless the connection uses TCP.
func (s *Conn) RoundTrip() time.Duration {
	if !s.open || s.transport != nil {
		return 0
	}
	info, _ := tcpInfo(int(s.fd)) // zero after an error
	return time.Duration(info.Rtt) * time.Microsecond
}

// The least backlog for which a connection is dropped. The limit is higher if the client is only waiting for a server.
const (
	MinStalled = smallBuffer
	MinWaiting = 64 << 10
)

// Stall is a connection that occupies memory and makes no progress.
type Stall struct {
	Bytes int
	For   time.Duration

	conn *Conn
	gen  uint32
	drop func()
}

// Stall returns a Stall for the connection. drop must end the connection. It is called on the loop, and only if the
// connection is still open.
func (s *Conn) Stall(bytes int, d time.Duration, drop func()) Stall {
	return Stall{Bytes: bytes, For: d, conn: s, gen: s.gen, drop: drop}
}

// weight orders stalls. Time counts too, so that a short pause of a large transfer is not the first to be dropped.
func (s Stall) weight() float64 { return float64(s.Bytes) * min(s.For, 10*time.Second).Seconds() }

// DropStalled drops the largest stalled connections until they add up to the given bytes. stalls are indexed like
// loops. It clears them, because a Stall keeps the memory of its connection alive. It must not be called on a loop.
func DropStalled(loops []*Loop, stalls [][]Stall, bytes int64) {
	type located struct {
		Stall
		loop int
	}
	var all []located
	for loop, list := range stalls {
		for _, s := range list {
			all = append(all, located{s, loop})
		}
		clear(list)
	}
	slices.SortFunc(all, func(a, b located) int { return cmp.Compare(b.weight(), a.weight()) })
	chosen := make([][]Stall, len(loops))
	for i := 0; i < len(all) && bytes > 0; i++ {
		chosen[all[i].loop] = append(chosen[all[i].loop], all[i].Stall)
		bytes -= int64(all[i].Bytes)
	}
	const perTurn = 64
	Turns(loops, func(l *Loop) (more bool) {
		mine := &chosen[l.ID()]
		for n := 0; n < perTurn && len(*mine) > 0; n++ {
			s := (*mine)[0]
			(*mine)[0] = Stall{}

			*mine = (*mine)[1:]
			if s.conn.open && s.conn.gen == s.gen {
				l.Memory().Count(memory.DroppedStalled)
				s.drop()
			}
		}
		l.Memory().Flush()
		return len(*mine) > 0
	})
}
