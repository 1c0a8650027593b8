package eventloop

import (
	"fmt"
	"net/netip"
	"syscall"

	"golang.org/x/sys/unix"
)

// datagramBuffer is the size in bytes requested for the receive and the send buffer of a bound socket. The kernel doubles
// it for its overhead and limits it to net.core.rmem_max and wmem_max. It holds about ten thousand small datagrams while a
// loop is busy.
const datagramBuffer = 4 << 20

// UDPSocket is a bound UDP socket that no loop serves yet. It can be opened before its loop runs, and passed from one
// server to another.
type UDPSocket struct {
	fd   int
	addr netip.AddrPort
	ipv6 bool // an IPv6 socket, which uses IPv4 addresses in their mapped form
	inheritance
}

// OpenUDPSocket binds a UDP socket. Several sockets may share an address (SO_REUSEPORT): the kernel sends all datagrams of
// a source to the same one, as long as their number does not change. An unspecified IPv6 address ([::]) accepts IPv4 too
// unless v6only is set. Port 0 selects a free port.
func OpenUDPSocket(addr netip.AddrPort, v6only bool) (*UDPSocket, error) {
	return openUDPSocket(addr, v6only, false)
}

// OpenAbsentUDPSocket does the same for an address that another host may have at present.
func OpenAbsentUDPSocket(addr netip.AddrPort, v6only bool) (*UDPSocket, error) {
	return openUDPSocket(addr, v6only, true)
}

func openUDPSocket(addr netip.AddrPort, v6only, absent bool) (*UDPSocket, error) {
	fd, err := datagramSocket(addr.Addr())
	if err != nil {
		return nil, fmt.Errorf("listen on %s/udp: %w", addr, err)
	}
	if absent {
		err = setAbsent(fd, addr.Addr())
	}
	var bound netip.AddrPort
	if err == nil {
		bound, err = prepareDatagrams(fd, addr, v6only)
	}
	if err != nil {
		_ = unix.Close(fd)
		return nil, fmt.Errorf("listen on %s/udp: %w", addr, err)
	}
	return &UDPSocket{fd: fd, addr: bound, ipv6: addr.Addr().Is6()}, nil
}

// CheckUDPFree returns an error if another UDP socket is bound to addr. Without this check, two processes of one user that
// both set SO_REUSEPORT could bind it, and the kernel would distribute the clients among them.
func CheckUDPFree(addr netip.AddrPort, v6only bool) error { return checkUDPFree(addr, v6only, false) }

// CheckAbsentUDPFree does the same for an address that another host may have at present.
func CheckAbsentUDPFree(addr netip.AddrPort, v6only bool) error {
	return checkUDPFree(addr, v6only, true)
}

func checkUDPFree(addr netip.AddrPort, v6only, absent bool) error {
	// A child process forked now would keep the port bound until exec, and the caller's own bind would fail.
	syscall.ForkLock.RLock()
	defer syscall.ForkLock.RUnlock()
	fd, err := datagramSocket(addr.Addr())
	if err != nil {
		return fmt.Errorf("listen on %s/udp: %w", addr, err)
	}
	defer unix.Close(fd)
	if absent {
		err = setAbsent(fd, addr.Addr())
	}
	if err == nil {
		_, err = bindDatagrams(fd, addr, v6only)
	}
	if err != nil {
		return fmt.Errorf("listen on %s/udp: %w", addr, err)
	}
	return nil
}

func datagramSocket(ip netip.Addr) (int, error) {
	family := unix.AF_INET
	if ip.Is6() {
		family = unix.AF_INET6
	}
	fd, err := unix.Socket(family, unix.SOCK_DGRAM|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return -1, fmt.Errorf("socket: %w", err)
	}
	return fd, nil
}

// prepareDatagrams sets a socket's options, then binds it: the options have to be in force for the first datagram, which
// would otherwise lack its destination address. SO_REUSEPORT comes last if the kernel is to choose a port: it may else choose one
// that another socket of this user shares, and distribute the clients among the two.
func prepareDatagrams(fd int, addr netip.AddrPort, v6only bool) (netip.AddrPort, error) {
	if err := setOptions(fd, datagramOptions(addr.Addr()), unix.SetsockoptInt); err != nil {
		return netip.AddrPort{}, err
	}
	if addr.Port() != 0 {
		return bindDatagrams(fd, addr, v6only)
	}
	var bound netip.AddrPort
	err := unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 0)
	if err == nil {
		bound, err = bindDatagrams(fd, addr, v6only)
	}
	if err == nil {
		err = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_REUSEPORT, 1)
	}
	return bound, err
}

type socketOption struct {
	level, option, value int
	optional             bool // ignore an error: some kernels lack the option
}

// setOptions sets the given options. set is setsockopt(2), or a replacement in tests.
func setOptions(fd int, options []socketOption, set func(fd, level, option, value int) error) error {
	for _, o := range options {
		if err := set(fd, o.level, o.option, o.value); err != nil && !o.optional {
			return fmt.Errorf("set socket option %d/%d: %w", o.level, o.option, err)
		}
	}
	return nil
}

// enableGRO makes a socket receive several datagrams of one sender as one message. Kernels before 5.0 and gVisor do not
// support it.
var enableGRO = socketOption{unix.SOL_UDP, unix.UDP_GRO, 1, true}

// supportsGSO reports whether the kernel can split a message into datagrams, as Linux does since 4.18. An older one would
// send it as a single datagram.
func supportsGSO() bool {
	fd, err := datagramSocket(netip.IPv4Unspecified())
	if err != nil {
		return false
	}
	defer unix.Close(fd)
	_, err = unix.GetsockoptInt(fd, unix.SOL_UDP, unix.UDP_SEGMENT)
	return err == nil
}

// datagramOptions returns the options for a socket that will be bound to ip.
func datagramOptions(ip netip.Addr) []socketOption {
	options := []socketOption{
		{unix.SOL_SOCKET, unix.SO_REUSEPORT, 1, false},
		{unix.SOL_SOCKET, unix.SO_RCVBUF, datagramBuffer, true},
		{unix.SOL_SOCKET, unix.SO_SNDBUF, datagramBuffer, true},
		{unix.SOL_SOCKET, unix.SO_RXQ_OVFL, 1, true},
		enableGRO,
	}
	switch { // needed only if the socket receives datagrams for several addresses
	case ip.IsUnspecified() && ip.Is4():
		options = append(options, socketOption{unix.SOL_IP, unix.IP_PKTINFO, 1, false})
	case ip.IsUnspecified():
		options = append(options, socketOption{unix.SOL_IPV6, unix.IPV6_RECVPKTINFO, 1, false}) // also for IPv4, in the mapped form
	}
	return options
}

// bindDatagrams binds fd to addr. It does not set SO_REUSEADDR, which for UDP would let other processes bind the address
// too.
func bindDatagrams(fd int, addr netip.AddrPort, v6only bool) (netip.AddrPort, error) {
	var none netip.AddrPort
	if addr.Addr().Is6() {
		only := 0
		if v6only {
			only = 1
		}
		if err := unix.SetsockoptInt(fd, unix.IPPROTO_IPV6, unix.IPV6_V6ONLY, only); err != nil {
			return none, fmt.Errorf("set IPV6_V6ONLY: %w", err)
		}
	}
	var raw rawAddr
	raw.set(addr)
	if err := raw.bind(fd); err != nil {
		return none, fmt.Errorf("bind: %w", err)
	}
	if err := raw.localName(fd); err != nil {
		return none, fmt.Errorf("read bound address: %w", err)
	}
	return raw.addrPort(), nil
}

// Addr returns the bound address, with the port that the kernel selected if 0 was requested.
func (s *UDPSocket) Addr() netip.AddrPort { return s.addr }

// SetPublicPort makes Addr return the port from which destination NAT leads to the socket.
func (s *UDPSocket) SetPublicPort(port uint16) { s.addr = netip.AddrPortFrom(s.addr.Addr(), port) }

// FD returns the descriptor, which s still owns.
func (s *UDPSocket) FD() int { return s.fd }

// Close closes a socket that was not passed to UDPConn.Open.
func (s *UDPSocket) Close() error { return unix.Close(s.fd) }
