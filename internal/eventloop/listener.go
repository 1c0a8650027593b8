package eventloop

import (
	"errors"
	"fmt"
	"net/netip"
	"sync/atomic"
	"time"

	"golang.org/x/sys/unix"
)

const (
	acceptBatch     = 64                     // connections accepted per event, so that a burst of them does not delay the open ones
	acceptPause     = 100 * time.Millisecond // pause after descriptors or memory ran out
	congestionPause = 5 * time.Millisecond   // pause while stalled connections are being dropped
	listenBacklog   = 4096                   // the kernel limits it to net.core.somaxconn
)

// Accepter handles the connections that a listener accepts.
type Accepter interface {
	// Accept is called on the listener's loop. It owns fd, which is non-blocking, and opens a Conn on it or closes it. from
	// is the peer's address.
	Accept(ln *Listener, fd int, from netip.AddrPort)
}

// ListenSocket is a bound and listening TCP socket that no loop serves yet. It can be opened before its loop runs, and
// passed from one server to another.
type ListenSocket struct {
	fd   int
	addr netip.AddrPort
	inheritance
}

// OpenListenSocket binds a TCP socket and listens. Several sockets may share an address (SO_REUSEPORT): the kernel
// distributes new connections among them. An unspecified IPv6 address ([::]) accepts IPv4 too unless v6only is set. Port 0
// selects a free port.
func OpenListenSocket(addr netip.AddrPort, v6only bool) (*ListenSocket, error) {
	return openListenSocket(addr, v6only, false)
}

// OpenAbsentListenSocket does the same for an address that another host may have at present.
func OpenAbsentListenSocket(addr netip.AddrPort, v6only bool) (*ListenSocket, error) {
	return openListenSocket(addr, v6only, true)
}

func openListenSocket(addr netip.AddrPort, v6only, absent bool) (*ListenSocket, error) {
	fd, err := streamSocket(addr)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	if absent {
		err = setAbsent(fd, addr.Addr())
	}
	var bound netip.AddrPort
	if err == nil {
		bound, err = bindAndListen(fd, addr, v6only)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("listen on %s: %w", addr, err)
	}
	return &ListenSocket{fd: fd, addr: bound}, nil
}

// CheckTCPFree returns an error if another socket is bound to addr. Without this check, two processes of one user that both
// set SO_REUSEPORT could bind it, and the kernel would distribute the connections among them.
func CheckTCPFree(addr netip.AddrPort, v6only bool) error { return checkTCPFree(addr, v6only, false) }

// CheckAbsentTCPFree does the same for an address that another host may have at present.
func CheckAbsentTCPFree(addr netip.AddrPort, v6only bool) error {
	return checkTCPFree(addr, v6only, true)
}

func checkTCPFree(addr netip.AddrPort, v6only, absent bool) error {
	fd, err := streamSocket(addr)
	if err != nil {
		return fmt.Errorf("listen on %s: %w", addr, err)
	}
	defer unix.Close(fd)
	if absent {
		err = setAbsent(fd, addr.Addr())
	}
	if err == nil {
		err = bind(fd, addr, v6only)
	}
	if err != nil {
		return fmt.Errorf("listen on %s: %w", addr, err)
	}
	return nil
}

// setAbsent makes bind accept an address that no interface of this host has. Connections arrive as soon as one has it.
func setAbsent(fd int, ip netip.Addr) error {
	level, option := unix.SOL_IP, unix.IP_FREEBIND
	if ip.Is6() {
		level, option = unix.SOL_IPV6, unix.IPV6_FREEBIND
	}
	if err := unix.SetsockoptInt(fd, level, option, 1); err != nil {
		return fmt.Errorf("allow an address of another host: %w", err)
	}
	return nil
}

func streamSocket(addr netip.AddrPort) (int, error) {
	family := unix.AF_INET
	if addr.Addr().Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_STREAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("socket: %w", err)
	}
	return fd, nil
}

// bind binds fd to addr, even if closing connections of an earlier listener still use it.
func bind(fd int, addr netip.AddrPort, v6only bool) error {
	if addr.Addr().Is6() {
		only := 0
		if v6only {
			only = 1
		}
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, only); err != nil {
			return fmt.Errorf("set IPV6_V6ONLY: %w", err)
		}
	}
	if err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1); err != nil {
		return fmt.Errorf("set SO_REUSEADDR: %w", err)
	}
	var raw rawAddr
	raw.set(addr)
	if err := raw.bind(fd); err != nil {
		return fmt.Errorf("bind: %w", err)
	}
	return nil
}

func bindAndListen(fd int, addr netip.AddrPort, v6only bool) (netip.AddrPort, error) {
	var none netip.AddrPort
	// Accepted sockets inherit TCP_NODELAY, which saves a system call per connection. Keepalive is not set here: the kernel
	// would start a timer for each connection, and most end long before it expires.
	for _, o := range [...]struct{ level, option, value int }{
		{unix.SOL_SOCKET, unix.SO_REUSEPORT, 1},
		{unix.IPPROTO_TCP, unix.TCP_NODELAY, 1},
	} {
		if err := unix.SetsockoptInt(fd, o.level, o.option, o.value); err != nil {
			return none, fmt.Errorf("set socket option %d/%d: %w", o.level, o.option, err)
		}
	}
	if err := bind(fd, addr, v6only); err != nil {
		return none, err
	}
	var raw rawAddr
	if err := unix.Listen(fd, listenBacklog); err != nil {
		return none, fmt.Errorf("listen: %w", err)
	}
	if err := raw.localName(fd); err != nil {
		return none, fmt.Errorf("read bound address: %w", err)
	}
	return raw.addrPort(), nil
}

// Addr returns the bound address, with the port that the kernel selected if 0 was requested.
func (s *ListenSocket) Addr() netip.AddrPort { return s.addr }

// SetPublicPort makes Addr return the port from which destination NAT leads to the socket.
func (s *ListenSocket) SetPublicPort(port uint16) { s.addr = netip.AddrPortFrom(s.addr.Addr(), port) }

// FD returns the descriptor, which s still owns.
func (s *ListenSocket) FD() int { return s.fd }

// Close closes a socket that was not passed to Listen.
func (s *ListenSocket) Close() error { return unix.Close(s.fd) }

// Listener accepts connections from one socket on one loop.
type Listener struct {
	loop      *Loop
	socket    *ListenSocket
	accepter  Accepter
	gate      Gate // accepter, if it is a Gate
	resume    Timer
	accepting bool // acceptUpTo is running
	held      bool // see Hold
	closed    bool
	acks      ackMode
	pauses    atomic.Int64
}

// Listen starts accepting connections from socket, which the listener owns from now on.
func (l *Loop) Listen(socket *ListenSocket, a Accepter) (*Listener, error) {
	ln := &Listener{loop: l, socket: socket, accepter: a}
	ln.gate, _ = a.(Gate)
	if err := l.watchEntrypoint(socket.fd, ln); err != nil {
		return nil, fmt.Errorf("listen on %s: %w", socket.addr, err)
	}
	return ln, nil
}

// Loop returns the loop that accepts the connections.
func (ln *Listener) Loop() *Loop { return ln.loop }

// Addr returns the bound address.
func (ln *Listener) Addr() netip.AddrPort { return ln.socket.addr }

// Pauses returns how often accepting was paused because descriptors or memory ran out. Safe from any goroutine.
func (ln *Listener) Pauses() int64 { return ln.pauses.Load() }

// Close stops accepting and closes the socket. It first accepts the connections in the kernel's queue: their clients are
// connected already and would get a reset. Connections that arrive after that, or for which no descriptor is left, are
// reset. If an Accepter closes its own listener, all queued connections are.
func (ln *Listener) Close() {
	if ln.closed {
		return
	}
	if !ln.accepting {
		_ = ln.acceptUpTo(listenBacklog) // connections that fail for lack of resources are reset
	}
	ln.Release()
}

// Release closes the socket and leaves the queued connections to another process that has it, too.
func (ln *Listener) Release() {
	if ln.closed {
		return
	}
	ln.closed = true
	ln.loop.Disarm(&ln.resume)
	ln.loop.closeShared(ln.socket.fd)
}

// Hold stops accepting until Resume is called. Connections wait in the kernel's queue, where another process that has the
// socket can accept them.
func (ln *Listener) Hold() {
	if ln.held || ln.closed {
		return
	}
	ln.held = true
	ln.loop.Disarm(&ln.resume)
	ln.loop.unwatch(ln.socket.fd)
}

// Resume accepts again after Hold.
func (ln *Listener) Resume() {
	if ln.held && !ln.closed {
		ln.held = false
		ln.Expired(nil)
	}
}

// event accepts queued connections, at most acceptBatch; the poller reports the rest again. Asking for the queue length
// costs a quarter of an accept that finds nothing, because accept allocates a socket and a file first.
func (ln *Listener) event(uint32) {
	if ln.loop.Memory().Congested() {
		ln.loop.unwatch(ln.socket.fd)
		ln.loop.Arm(&ln.resume, congestionPause, ln)
		return
	}
	if err := ln.acceptUpTo(min(max(acceptQueueLen(ln.socket.fd), 1), acceptBatch)); err != nil {
		ln.pause(err)
	}
}

// acceptUpTo accepts at most limit connections. An error means that the system is out of descriptors or memory.
func (ln *Listener) acceptUpTo(limit int) error {
	ln.accepting = true
	defer func() { ln.accepting = false }()
	if ln.gate != nil {
		defer ln.gate.Unreserve()
	}
	for range limit {
		if ln.closed {
			return nil
		}
		if ln.gate != nil && !ln.gate.Reserve(ln) {
			ln.loop.unwatch(ln.socket.fd)
			ln.loop.Arm(&ln.resume, acceptPause, ln)
			return nil
		}
		fd, err := ln.loop.addr.accept(ln.socket.fd)
		if err == nil {
			from := ln.loop.addr.addrPort()
			if fd, err = ln.loop.leaveReserve(fd); err != nil {
				return err
			}
			ln.callAccepter(fd, from)
			continue
		}
		if errors.Is(err, unix.EAGAIN) {
			return nil
		}
		if exhausted(err) {
			if ln.loop.freedFD(err) {
				continue
			}
			return err
		}
		// Other errors concern a single connection that failed while it was queued (accept(2), "Error handling").
	}
	return nil
}

// callAccepter passes a connection to the accepter. A panic there closes this connection only.
func (ln *Listener) callAccepter(fd int, from netip.AddrPort) {
	defer func() {
		if cause := recover(); cause != nil {
			ln.loop.panicked(cause)
			ln.discard(fd, from)
		}
	}()
	ln.accepter.Accept(ln, fd, from)
}

// discard closes a connection whose accepter panicked, unless it is closed already and fd belongs to another connection.
func (ln *Listener) discard(fd int, from netip.AddrPort) {
	if ln.loop.abandon(fd) {
		return
	}
	if ln.loop.addr.peerName(fd) == nil && ln.loop.addr.addrPort() == from {
		_ = unix.Close(fd)
	}
}

// exhausted reports whether err affects all connections, not a single one.
func exhausted(err error) bool {
	return errors.Is(err, unix.EMFILE) || errors.Is(err, unix.ENFILE) || errors.Is(err, unix.ENOBUFS) || errors.Is(err, unix.ENOMEM)
}

// pause stops accepting for a while, because the error would repeat at once. Clients wait in the kernel's queue.
func (ln *Listener) pause(cause error) {
	ln.pauses.Add(1)
	ln.loop.log.Warn("accept paused: out of file descriptors or memory", "address", ln.socket.addr, "error", cause, "for", acceptPause)
	ln.loop.unwatch(ln.socket.fd)
	ln.loop.Arm(&ln.resume, acceptPause, ln)
}

// Expired ends a pause.
func (ln *Listener) Expired(*Timer) {
	if err := ln.loop.watchEntrypoint(ln.socket.fd, ln); err != nil {
		ln.pause(err)
	}
}
