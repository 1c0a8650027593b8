package eventloop

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"strconv"
	"strings"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// rawAddr is a socket address as the kernel writes it. Each loop reuses one, because the wrappers in package unix allocate
// an address per call, and one of them makes an additional system call to learn the protocol.
type rawAddr struct {
	sa     unix.RawSockaddrAny
	length uint32
}

// reset prepares a to receive an address from the next system call.
func (a *rawAddr) reset() { a.length = uint32(unsafe.Sizeof(a.sa)) }

// addrPort returns an IPv4 or IPv6 address, IPv4-mapped ones as IPv4. For other families it returns the zero value.
func (a *rawAddr) addrPort() netip.AddrPort {
	switch a.sa.Addr.Family {
	case unix.AF_INET:
		sa := (*unix.RawSockaddrInet4)(unsafe.Pointer(&a.sa))
		return netip.AddrPortFrom(netip.AddrFrom4(sa.Addr), networkOrder(sa.Port))
	case unix.AF_INET6:
		sa := (*unix.RawSockaddrInet6)(unsafe.Pointer(&a.sa))
		ip := netip.AddrFrom16(sa.Addr).Unmap()
		if sa.Scope_id != 0 && ip.Is6() {
			ip = ip.WithZone(strconv.FormatUint(uint64(sa.Scope_id), 10))
		}
		return netip.AddrPortFrom(ip, networkOrder(sa.Port))
	}
	return netip.AddrPort{}
}

// familyOf returns the address family of addr. A zone that is an absolute path marks the address of a Unix socket.
func familyOf(addr netip.AddrPort) int {
	switch ip := addr.Addr(); {
	case strings.HasPrefix(ip.Zone(), "/"):
		return unix.AF_UNIX
	case ip.Is6():
		return unix.AF_INET6
	}
	return unix.AF_INET
}

// set writes addr in the form of its own family. A Unix socket path that is too long is truncated, so that connecting to it
// fails.
func (a *rawAddr) set(addr netip.AddrPort) {
	ip := addr.Addr()
	if familyOf(addr) == unix.AF_UNIX {
		sa := (*unix.RawSockaddrUnix)(unsafe.Pointer(&a.sa))
		*sa = unix.RawSockaddrUnix{Family: unix.AF_UNIX}
		for i, c := range []byte(ip.Zone()[:min(len(ip.Zone()), len(sa.Path)-1)]) {
			sa.Path[i] = int8(c)
		}
		a.length = uint32(unsafe.Sizeof(*sa))
		return
	}
	if ip.Is4() {
		sa := (*unix.RawSockaddrInet4)(unsafe.Pointer(&a.sa))
		*sa = unix.RawSockaddrInet4{Family: unix.AF_INET, Port: networkOrder(addr.Port()), Addr: ip.As4()}
		a.length = uint32(unsafe.Sizeof(*sa))
		return
	}
	sa := (*unix.RawSockaddrInet6)(unsafe.Pointer(&a.sa))
	*sa = unix.RawSockaddrInet6{Family: unix.AF_INET6, Port: networkOrder(addr.Port()), Addr: ip.As16()}
	if zone, err := strconv.ParseUint(ip.Zone(), 10, 32); err == nil {
		sa.Scope_id = uint32(zone)
	}
	a.length = uint32(unsafe.Sizeof(*sa))
}

// networkOrder converts a port between network and host byte order.
func networkOrder(port uint16) uint16 {
	var b [2]byte
	binary.NativeEndian.PutUint16(b[:], port)
	return binary.BigEndian.Uint16(b[:])
}

// accept accepts one connection from a listening socket. The new descriptor is non-blocking and close-on-exec; a then holds
// the peer's address.
func (a *rawAddr) accept(fd int) (int, error) {
	a.reset()
	for {
		nfd, _, errno := syscall.RawSyscall6(syscall.SYS_ACCEPT4, uintptr(fd), uintptr(unsafe.Pointer(&a.sa)),
			uintptr(unsafe.Pointer(&a.length)), unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0, 0)
		switch errno {
		case 0:
			return int(nfd), nil
		case syscall.EINTR:
		default:
			return -1, errno
		}
	}
}

// connect starts connecting fd to the address in a.
func (a *rawAddr) connect(fd int) error {
	_, _, errno := syscall.RawSyscall(syscall.SYS_CONNECT, uintptr(fd), uintptr(unsafe.Pointer(&a.sa)), uintptr(a.length))
	if errno != 0 {
		return errno
	}
	return nil
}

// peerName reads the peer address of fd into a. It fails if fd is not connected.
func (a *rawAddr) peerName(fd int) error { return a.name(syscall.SYS_GETPEERNAME, fd) }

// localName reads the local address of fd into a.
func (a *rawAddr) localName(fd int) error { return a.name(syscall.SYS_GETSOCKNAME, fd) }

func (a *rawAddr) name(call uintptr, fd int) error {
	a.reset()
	_, _, errno := syscall.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(&a.sa)), uintptr(unsafe.Pointer(&a.length)))
	if errno != 0 {
		return errno
	}
	return nil
}

// ErrForeign is returned if a socket cannot have the address of a client: the process lacks the right to use it, or the server is reached
// by another version of IP.
var ErrForeign = errors.New("cannot use the address of the client")

// bindForeign binds fd to an address of another host, before it connects. Port 0 stands for a free one, chosen when the socket connects. With another port,
// a TCP socket can fail to connect. If the client has a UDP flow to the same server from there already, the kernel chooses a free one: it could not
// tell their answers apart.
func (a *rawAddr) bindForeign(fd int, from, to netip.AddrPort) error {
	level, option := unix.SOL_IP, unix.IP_TRANSPARENT
	if from.Addr().Is6() {
		level, option = unix.SOL_IPV6, unix.IPV6_TRANSPARENT
	}
	err := unix.SetsockoptInt(fd, level, option, 1)
	if err == nil && from.Port() == 0 {
		err = unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
	}
	if err == nil {
		a.set(from)
		err = a.bind(fd)
	}
	if err == unix.EADDRINUSE {
		if sameFlow(from, to) {
			a.set(netip.AddrPortFrom(from.Addr(), 0))
		} else {
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) // else bind fails again
		}
		err = a.bind(fd)
	}
	if err != nil {
		return fmt.Errorf("%w %s: %w", ErrForeign, from.Addr(), err)
	}
	if from.Port() != 0 {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEADDR, 1) // for flows to other servers
	}
	return nil
}

// bind binds fd to the address in a.
func (a *rawAddr) bind(fd int) error {
	_, _, errno := syscall.RawSyscall(syscall.SYS_BIND, uintptr(fd), uintptr(unsafe.Pointer(&a.sa)), uintptr(a.length))
	if errno != 0 {
		return errno
	}
	return nil
}
