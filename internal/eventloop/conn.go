package eventloop

import (
	"errors"
	"net/netip"
	"time"

	"golang.org/x/sys/unix"
)

var (
	// ErrAgain is returned when there is nothing to read now. The connection's Handler is called when there may be.
	ErrAgain = errors.New("no bytes to read yet")
	// ErrClosed is returned by calls on a closed connection.
	ErrClosed = errors.New("connection is closed")
	// ErrPeekFull is returned by Fill when limit bytes are buffered already.
	ErrPeekFull = errors.New("peek limit reached")
	// ErrPanicked ends a connection or relay whose handler or callback panicked.
	ErrPanicked = errors.New("handler panicked")
)

// TCP states in which the peer has not sent a FIN (linux/tcp_states.h).
const (
	tcpEstablished = 1
	tcpFinWait1    = 4
	tcpFinWait2    = 5
)

// peerTimeout is how long a peer may leave sent data or probes unacknowledged before it counts as gone.
const peerTimeout = 2 * time.Minute

const keepIdle = 60 // seconds

// keepalive detects peers that are gone while nothing is sent to them: after 60 s of silence, six probes 10 s apart,
// together peerTimeout.
var keepalive = [...]struct{ level, option, value int }{
	{unix.SOL_SOCKET, unix.SO_KEEPALIVE, 1},
	{unix.IPPROTO_TCP, unix.TCP_KEEPIDLE, keepIdle},
	{unix.IPPROTO_TCP, unix.TCP_KEEPINTVL, 10},
	{unix.IPPROTO_TCP, unix.TCP_KEEPCNT, 6},
}

// Handler is called when a connection may have made progress: there may be bytes or an EOF to read, or room to write again.
// It is only a hint; Read and Buffered return the facts.
type Handler interface {
	Ready(s *Conn)
}

// CloseHandler is called once, after the connection was closed, by whatever code closed it.
type CloseHandler interface {
	Closed(s *Conn)
}

// Conn is a connection on a loop, accepted or dialled, plaintext or TLS. Embed it in the object that represents the
// connection, so that both take one allocation. Its zero value is ready for Open or Dial.
type Conn struct {
	loop         *Loop
	handler      Handler // while connecting, a DialHandler
	closeHandler CloseHandler
	tls          *tlsState        // nil for plaintext
	transport    VirtualTransport // set for a virtual connection, which has no descriptor
	in           []byte           // read but not consumed; has a buffer only while it is not empty
	out          []byte           // accepted by Write but not yet by the socket
	remoteIP     netip.Addr       // of remote, whose port is below: together they would take 8 bytes more
	Timer        Timer            // for the code that handles the connection; Close disarms it
	writeErr     error            // first write error; reads return it after the bytes received before
	fd           int32
	gen          uint32 // incremented for each reuse of this object, to ignore events meant for an earlier connection
	outDone      int32  // bytes of out that were written
	remotePort   uint16
	slot         uint8 // in the loop's prefetcher
	writes       uint8 // counted up to noDelayWrite
	flags
}

type flags struct {
	open          bool
	connecting    bool
	readable      bool // the descriptor may have something to read
	writable      bool // the descriptor may accept bytes
	hangup        bool // the peer has sent a FIN or urgent data: a short read does not mean that everything is read
	errored       bool // the socket reported an error, which an EOF may hide
	broken        bool // the poller reported an error or that both directions are closed
	eof           bool // EOF was read
	writeClosed   bool // CloseWrite was called
	endSent       bool // the FIN or close_notify after CloseWrite was sent
	limitsUnsent  bool // see limitUnsent
	reset         bool // Reset was called
	corked        bool // out waits for the next write, see Cork
	watchesWrites bool // the descriptor is registered for writing too
	last          bool // WriteLast was called
	queued        bool // a write is in the loop's writeBatch
}

// Open starts a connection on an accepted, non-blocking descriptor, which the connection owns from now on.
func (s *Conn) Open(l *Loop, fd int, remote netip.AddrPort, h Handler) error {
	s.begin(l, fd, remote, h)
	s.writable, s.writes = true, noDelayWrite // TCP_NODELAY is inherited from the listening socket
	if err := l.watchReads(fd, s); err != nil {
		s.Close()
		return err
	}
	return nil
}

func (s *Conn) begin(l *Loop, fd int, remote netip.AddrPort, h Handler) {
	l.Disarm(&s.Timer)
	*s = Conn{loop: l, handler: h, remoteIP: remote.Addr(), remotePort: remote.Port(), fd: int32(fd), gen: s.gen + 1, flags: flags{open: true}}
	l.Memory().Charge(connCost)
	if fd >= 0 && l.Memory().ShrinksSockets() {
		shrinkSocket(fd)
	}
}

// Loop returns the loop that the connection belongs to.
func (s *Conn) Loop() *Loop { return s.loop }

// Remote returns the peer's address: the kernel's, or the one given to SetRemote.
func (s *Conn) Remote() netip.AddrPort { return netip.AddrPortFrom(s.remoteIP, s.remotePort) }

// SetRemote replaces the peer's address, for example with the client address of a trusted PROXY header.
func (s *Conn) SetRemote(addr netip.AddrPort) { s.remoteIP, s.remotePort = addr.Addr(), addr.Port() }

// FullyClosed reports whether both directions are closed, even if bytes are still unread. It is for a caller that is
// waiting for something else.
func (s *Conn) FullyClosed() bool {
	return !s.open || (s.broken && s.loop.addr.peerName(int(s.fd)) != nil) // peerName fails too, unless the event was stale
}

// PeerClosed reports whether the peer has sent a FIN or is gone, even if bytes are still unread. It lets a caller stop work
// for a client that does not wait for the result.
func (s *Conn) PeerClosed() bool {
	if !s.open || s.writeErr != nil {
		return true
	}
	if s.transport != nil || (!s.hangup && !s.eof) {
		return false // the EOF of a virtual connection closes one direction only
	}
	return s.closedByPeer() // checked, because the event may have been stale
}

// closedByPeer is PeerClosed for a connection whose events may not have been handled yet.
func (s *Conn) closedByPeer() bool {
	if !s.open || s.writeErr != nil {
		return true
	}
	if s.transport != nil {
		return false
	}
	info, err := unix.GetsockoptTCPInfo(int(s.fd), unix.IPPROTO_TCP, unix.TCP_INFO)
	if err != nil { // not TCP
		n, err := s.peek()
		return n == 0 && err == nil
	}
	return info.State != tcpEstablished && info.State != tcpFinWait1 && info.State != tcpFinWait2
}

// peek reports how many bytes, 0 or 1, can be read; 0 without an error means EOF.
func (s *Conn) peek() (int, error) {
	if slot := s.prefetched(); slot != nil {
		return min(len(slot.unread), 1), slot.err
	}
	var b [1]byte
	n, _, err := unix.Recvfrom(int(s.fd), b[:], unix.MSG_PEEK|unix.MSG_DONTWAIT)
	return n, err
}

// CheckIdle reports whether the connection is open and has nothing to read, not even an EOF. It makes a system call.
func (s *Conn) CheckIdle() bool {
	if !s.open || s.writeErr != nil || s.eof || len(s.in) > 0 {
		return false
	}
	_, err := s.peek()
	return err == unix.EAGAIN
}

// Local returns the local address, to which a client has connected. It makes a system call. A virtual connection has none.
func (s *Conn) Local() netip.AddrPort {
	if !s.open || s.transport != nil || s.loop.addr.localName(int(s.fd)) != nil {
		return netip.AddrPort{}
	}
	return s.loop.addr.addrPort()
}

// IsOpen reports whether the connection is open or still being established.
func (s *Conn) IsOpen() bool { return s.open }

// SetHandler replaces the handler, which is not called for what was ready before. It must not be called while connecting.
func (s *Conn) SetHandler(h Handler) { s.handler = h }

// SetCloseHandler sets the handler that is called when the connection was closed.
func (s *Conn) SetCloseHandler(o CloseHandler) { s.closeHandler = o }

// event records what the poller reported and calls the handler.
func (s *Conn) event(events uint32) {
	const out = unix.EPOLLOUT | unix.EPOLLHUP | unix.EPOLLERR
	if s.connecting {
		s.connectEvent(events)
		return
	}
	if s.loop.Memory().PostponesInput() && s.loop.postponed.hold(s, events) {
		return
	}
	events |= s.loop.postponed.take(s.fd)
	if s.markReadable(events) && s.tls != nil {
		s.tls.onReadable()
	}
	if events&out != 0 {
		s.writable = true
		if len(s.out) > 0 {
			s.flush()
		}
	}
	if events&unix.EPOLLERR != 0 && s.eof {
		s.fetchError()
	}
	if s.open && s.handler != nil {
		s.handler.Ready(s)
	}
}

// markReadable records what an event says about reading, and reports whether it says anything. Urgent data counts as a
// hangup: a read stops short before it, and there is no further event for the bytes after it.
func (s *Conn) markReadable(events uint32) bool {
	const early = unix.EPOLLRDHUP | unix.EPOLLHUP | unix.EPOLLERR | unix.EPOLLPRI
	if events&(unix.EPOLLIN|early) == 0 {
		return false
	}
	s.readable = true
	s.hangup = s.hangup || events&early != 0
	s.broken = s.broken || events&(unix.EPOLLHUP|unix.EPOLLERR) != 0
	s.errored = s.errored || events&unix.EPOLLERR != 0
	return true
}

// fetchError records a reset that followed the peer's FIN, which reads do not return.
func (s *Conn) fetchError() {
	if code, err := unix.GetsockoptInt(int(s.fd), unix.SOL_SOCKET, unix.SO_ERROR); err == nil && code != 0 {
		s.fail(unix.Errno(code))
	}
}

// fail records the first write error. Bytes received before it can still be read: a server that rejects a large request
// responds and closes, and its reset may be noticed before the response is read.
func (s *Conn) fail(err error) {
	if s.writeErr == nil {
		s.writeErr = err
	}
	s.readable, s.hangup = true, true
}

// Yield makes the loop call the handler again after the events of all other connections, if there is room to write. A
// handler that has used up its share of a loop iteration calls it.
func (s *Conn) Yield() {
	if s.transport != nil {
		s.notifyLater()
		return
	}
	s.watchesWrites = true
	s.loop.rearm(int(s.fd))
}

// Failed returns the first write error, or nil.
func (s *Conn) Failed() error { return s.writeErr }

// Close closes the connection at once and drops bytes that are buffered. Closing twice does nothing.
func (s *Conn) Close() {
	if !s.open {
		return
	}
	s.sendQueued()
	s.open = false
	s.gen++
	s.loop.Disarm(&s.Timer)
	s.loop.postponed.take(s.fd)
	s.releaseSlot()
	s.releaseIn()
	s.releaseOut()
	s.loop.Memory().Charge(-connCost)
	if s.tls != nil {
		s.loop.Memory().Charge(-s.tls.cost())
		s.tls.close()
		s.tls = nil
	}
	s.handler = nil
	if p := s.transport; p != nil {
		s.transport = nil
		p.Closed(s.reset)
	} else {
		if s.last && !s.endSent && !s.reset {
			_ = sendFIN(int(s.fd)) // close would drop the last bytes if there are unread ones
		}
		s.loop.closeWatched(int(s.fd))
	}
	if o := s.closeHandler; o != nil {
		s.closeHandler = nil
		o.Closed(s)
	}
}

// Reset closes the connection with a TCP reset, which tells the peer that the data is incomplete.
func (s *Conn) Reset() {
	s.reset = true
	if s.open && s.transport == nil {
		_ = unix.SetsockoptLinger(int(s.fd), unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1}) // without it the FIN of a plain close is sent
	}
	s.Close()
}

// ForceClose resets the connection and then calls its handler, whose reads return ErrClosed. It is for code that does not
// own the connection, such as a forced drain.
func (s *Conn) ForceClose() {
	h, connecting := s.handler, s.connecting
	s.Reset()
	if h != nil && !connecting {
		h.Ready(s)
	}
}

// KeepAlive enables TCP keepalive. Call it only for connections that last: it takes several system calls.
func (s *Conn) KeepAlive() {
	if !s.open || s.transport != nil {
		return
	}
	for _, o := range keepalive {
		_ = unix.SetsockoptInt(int(s.fd), o.level, o.option, o.value) // if it fails, idle timeouts still find a peer that is gone
	}
}

// peerTimedOut reports whether sent data was retransmitted without any acknowledgement for peerTimeout. Keepalive does not
// cover that case, and the kernel gives up only after a quarter of an hour. TCP_USER_TIMEOUT is no alternative: it also
// closes connections to peers that are alive and do not read, such as psql in its pager.
func (s *Conn) peerTimedOut(delay time.Duration) bool {
	if !s.open || s.transport != nil {
		return false
	}
	info, ok := tcpInfo(int(s.fd))
	// A peer that does not read still acknowledges each probe, so a second unanswered one means that it is gone.
	return ok && (info.Retransmits > 0 || info.Probes > 1) &&
		time.Duration(info.Last_ack_recv)*time.Millisecond >= s.loop.peerTimeout+delay
}

// abandon closes a connection whose handler panicked.
func (s *Conn) abandon() {
	defer func() { _ = recover() }() // the first panic is logged; the close handler may panic as well
	if r, ok := s.handler.(*Relay); ok {
		r.Stop(ErrPanicked, true) // only the relay knows the other connection
	}
	s.writeErr = ErrPanicked
	s.Reset()
}
