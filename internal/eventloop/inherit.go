package eventloop

import (
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

// inheritance says how a socket came to this process. It is zero for a socket that this process has bound.
type inheritance struct {
	dualStack bool // an IPv6 socket that accepts IPv4, too
	copied    bool // made by Copy
}

// DualStack reports whether an inherited socket is an IPv6 socket that accepts IPv4, too.
func (i *inheritance) DualStack() bool { return i.dualStack }

// Copied reports whether the socket was made by Copy.
func (i *inheritance) Copied() bool { return i.copied }

// InheritListenSocket returns the socket of a descriptor that another process has opened with OpenListenSocket. It owns
// fd unless it returns an error.
func InheritListenSocket(fd int) (*ListenSocket, error) {
	addr, i, err := inherit(fd, unix.SOCK_STREAM)
	if err != nil {
		return nil, err
	}
	if listens, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_ACCEPTCONN); err != nil || listens == 0 {
		return nil, fmt.Errorf("inherited socket %s does not listen", addr)
	}
	return &ListenSocket{fd: fd, addr: addr, inheritance: i}, nil
}

// InheritUDPSocket returns the socket of a descriptor that another process has opened with OpenUDPSocket. It owns fd
// unless it returns an error.
func InheritUDPSocket(fd int) (*UDPSocket, error) {
	addr, i, err := inherit(fd, unix.SOCK_DGRAM)
	if err != nil {
		return nil, err
	}
	family, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_DOMAIN)
	if err != nil {
		return nil, fmt.Errorf("inherited socket %s: %w", addr, err)
	}
	return &UDPSocket{fd: fd, addr: addr, ipv6: family == unix.AF_INET6, inheritance: i}, nil
}

// inherit checks the type of a socket and reads what the kernel knows about it.
func inherit(fd, kind int) (addr netip.AddrPort, i inheritance, err error) {
	got, err := unix.GetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_TYPE)
	if err != nil {
		return addr, i, fmt.Errorf("inherited descriptor %d: %w", fd, err)
	}
	if got != kind {
		return addr, i, fmt.Errorf("inherited descriptor %d is a socket of type %d, not %d", fd, got, kind)
	}
	var raw rawAddr
	if err := raw.localName(fd); err != nil {
		return addr, i, fmt.Errorf("inherited descriptor %d: read bound address: %w", fd, err)
	}
	if addr = raw.addrPort(); !addr.IsValid() {
		return addr, i, fmt.Errorf("inherited descriptor %d is not bound to an IP address", fd)
	}
	if err := unix.SetNonblock(fd, true); err != nil {
		return addr, i, fmt.Errorf("inherited socket %s: %w", addr, err)
	}
	only, err := unix.GetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY)
	i.dualStack = err == nil && only == 0 // an error means IPv4
	return addr, i, nil
}

// Copy returns another descriptor of the socket, for a loop that has no socket of its own.
func (s *ListenSocket) Copy() (*ListenSocket, error) {
	fd, err := duplicate(s.fd)
	if err != nil {
		return nil, fmt.Errorf("listen on %s: %w", s.addr, err)
	}
	return &ListenSocket{fd: fd, addr: s.addr, inheritance: inheritance{s.dualStack, true}}, nil
}

// Copy returns another descriptor of the socket, for a loop that has no socket of its own. It only sends: if two loops
// read one socket, they would share out the datagrams of a client.
func (s *UDPSocket) Copy() (*UDPSocket, error) {
	fd, err := duplicate(s.fd)
	if err != nil {
		return nil, fmt.Errorf("listen on %s/udp: %w", s.addr, err)
	}
	return &UDPSocket{fd: fd, addr: s.addr, ipv6: s.ipv6, inheritance: inheritance{s.dualStack, true}}, nil
}

func duplicate(fd int) (int, error) {
	fd, err := unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("copy descriptor: %w", err)
	}
	return fd, nil
}

// Socket returns the socket that the listener accepts from.
func (ln *Listener) Socket() *ListenSocket { return ln.socket }

// Socket returns the bound socket, or nil if d is dialled or closed.
func (d *UDPConn) Socket() *UDPSocket { return d.socket }

// Share returns the descriptor for another process. d still owns it.
func (d *UDPConn) Share() int {
	d.shared = true
	return int(d.fd)
}

// Hold sends what is queued and stops receiving until Resume is called. Datagrams wait in the kernel's buffer, where
// another process that has the socket can receive them.
func (d *UDPConn) Hold() {
	if d.open && !d.held {
		d.held = true
		d.batcher.flushOne(d)
		d.batcher.loop.unwatch(int(d.fd))
	}
}

// Detach is like Close, but leaves the descriptor open. The caller of Share owns it from now on.
func (d *UDPConn) Detach() {
	d.sendErrors = nil
	d.Hold()
	d.open = false
	d.gen++
	d.receiver = nil
}

// Resume receives again after Hold. If that fails, the socket is closed.
func (d *UDPConn) Resume() error {
	if !d.open || !d.held || (d.socket != nil && d.socket.copied) {
		return nil
	}
	d.held = false
	return d.watch()
}

// Inherit opens d on a descriptor that another process has dialled and held. d owns fd from now on; an error closes it.
func (d *UDPConn) Inherit(b *Batcher, fd int, r Receiver, sendErrors SendErrorHandler) error {
	local, _, err := inherit(fd, unix.SOCK_DGRAM)
	if err == nil {
		err = b.loop.addr.peerName(fd)
	}
	if err != nil {
		closeFD(fd)
		return fmt.Errorf("inherited descriptor %d is not a connected UDP socket: %w", fd, err)
	}
	d.begin(b, fd, r, sendErrors)
	d.queueErrors(local.Addr())
	d.wantsGRO = true
	d.shared = true
	return d.watch()
}

// CloseDescriptor closes a descriptor that Inherit functions have refused.
func CloseDescriptor(fd int) { closeFD(fd) }
