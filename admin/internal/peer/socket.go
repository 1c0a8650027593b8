package peer

import (
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"net"
	"net/netip"
	"os"
	"slices"
	"strconv"
	"strings"
	"syscall"
)

// socket is a TCP socket in this network namespace.
type socket struct {
	local, remote netip.AddrPort
	uid           uint32
	inode         uint32 // 0 = closed by its process; uid is meaningless then
	established   bool
}

// States of TCP sockets, from linux/tcp_states.h.
const (
	tcpEstablished = 1
	tcpListen      = 10
)

// findSocket returns the socket with a pair of addresses. The socket at the other end must be on this host.
func findSocket(local, remote netip.AddrPort) (s socket, found bool, err error) {
	s, err = diagSocket(local, remote)
	if err == nil {
		return s, true, nil
	}
	// A kernel without sock_diag for TCP reports ENOENT, too, but for both ends.
	if errors.Is(err, syscall.ENOENT) {
		if _, err := diagSocket(remote, local); err == nil {
			return socket{}, false, nil
		}
	}
	return procSocket(local, remote)
}

// diagSocket looks up a socket with sock_diag(7), in constant time.
func diagSocket(local, remote netip.AddrPort) (socket, error) {
	const (
		sockDiagByFamily = 20
		requestSize      = 56 // struct inet_diag_req_v2
		responseSize     = 72 // struct inet_diag_msg
		loopbackIndex    = 1
	)
	fd, err := syscall.Socket(syscall.AF_NETLINK, syscall.SOCK_DGRAM|syscall.SOCK_CLOEXEC, syscall.NETLINK_INET_DIAG)
	if err != nil {
		return socket{}, err
	}
	defer syscall.Close(fd)

	b := make([]byte, syscall.SizeofNlMsghdr+requestSize, 1024)
	binary.NativeEndian.PutUint32(b, uint32(len(b)))
	binary.NativeEndian.PutUint16(b[4:], sockDiagByFamily)
	binary.NativeEndian.PutUint16(b[6:], syscall.NLM_F_REQUEST)
	request := b[syscall.SizeofNlMsghdr:]
	request[0], request[1] = syscall.AF_INET6, syscall.IPPROTO_TCP
	if local.Addr().Is4() {
		request[0] = syscall.AF_INET // also finds IPv6 sockets with IPv4-mapped addresses
	}
	binary.NativeEndian.PutUint32(request[4:], ^uint32(0)) // any state
	binary.BigEndian.PutUint16(request[8:], local.Port())
	binary.BigEndian.PutUint16(request[10:], remote.Port())
	copy(request[12:], local.Addr().AsSlice())
	copy(request[28:], remote.Addr().AsSlice())
	binary.NativeEndian.PutUint32(request[44:], loopbackIndex) // also finds sockets that are not bound to an interface
	binary.NativeEndian.PutUint64(request[48:], ^uint64(0))    // any cookie
	if err := syscall.Sendto(fd, b, 0, &syscall.SockaddrNetlink{Family: syscall.AF_NETLINK}); err != nil {
		return socket{}, err
	}

	b = b[:cap(b)]
	n, _, err := syscall.Recvfrom(fd, b, syscall.MSG_DONTWAIT) // the kernel responds before Sendto returns
	response := b[syscall.SizeofNlMsghdr:]
	switch {
	case err != nil:
		return socket{}, err
	case binary.NativeEndian.Uint16(b[4:]) == syscall.NLMSG_ERROR:
		return socket{}, syscall.Errno(-int32(binary.NativeEndian.Uint32(response)))
	case n < syscall.SizeofNlMsghdr+responseSize:
		return socket{}, syscall.EBADMSG
	case response[1] == tcpListen: // returned in place of a connection that does not exist
		return socket{}, syscall.ENOENT
	}
	return socket{
		local: local, remote: remote, established: response[1] == tcpEstablished,
		uid: binary.NativeEndian.Uint32(response[64:]), inode: binary.NativeEndian.Uint32(response[68:]),
	}, nil
}

// procSocket looks up a socket in /proc, which lists all of them.
func procSocket(local, remote netip.AddrPort) (s socket, found bool, err error) {
	for _, name := range []string{"tcp", "tcp6"} {
		table, err := os.ReadFile("/proc/self/net/" + name)
		if err != nil && (name == "tcp" || !errors.Is(err, fs.ErrNotExist)) {
			return socket{}, false, err
		}
		for line := range strings.Lines(string(table)) {
			fields := strings.Fields(line)
			if len(fields) < 10 || procAddr(fields[1]) != local || procAddr(fields[2]) != remote {
				continue
			}
			state, err1 := strconv.ParseUint(fields[3], 16, 8)
			uid, err2 := strconv.ParseUint(fields[7], 10, 32)
			inode, err3 := strconv.ParseUint(fields[9], 10, 32)
			return socket{local, remote, uint32(uid), uint32(inode), state == tcpEstablished}, true, errors.Join(err1, err2, err3)
		}
	}
	return socket{}, false, nil
}

// procAddr parses an address in /proc/net: 32-bit words in native byte order, a colon and the port. It returns the zero
// AddrPort for invalid input.
func procAddr(s string) netip.AddrPort {
	words, port, _ := strings.Cut(s, ":")
	b, err1 := hex.DecodeString(words)
	n, err2 := strconv.ParseUint(port, 16, 16)
	if err1 != nil || err2 != nil || len(b)%4 != 0 {
		return netip.AddrPort{}
	}
	for i := 0; i < len(b); i += 4 {
		binary.NativeEndian.PutUint32(b[i:], binary.BigEndian.Uint32(b[i:]))
	}
	addr, ok := netip.AddrFromSlice(b)
	if !ok {
		return netip.AddrPort{}
	}
	return unmapped(netip.AddrPortFrom(addr, uint16(n)))
}

// unmapped returns an address as the kernel's tables have it: without a zone, and IPv4 if it is IPv4-mapped.
func unmapped(a netip.AddrPort) netip.AddrPort {
	return netip.AddrPortFrom(a.Addr().Unmap().WithZone(""), a.Port())
}

// isOwnAddress reports whether an address belongs to this host, or might.
func isOwnAddress(addr netip.Addr) bool {
	if addr.IsLoopback() {
		return true
	}
	own, err := net.InterfaceAddrs()
	return err != nil || slices.ContainsFunc(own, func(a net.Addr) bool {
		network, ok := a.(*net.IPNet)
		return ok && network.IP.Equal(addr.AsSlice())
	})
}

// checkDestination returns an error if the client connected to an address other than local, as with forwarding: kernel.
func checkDestination(conn syscall.RawConn, local netip.AddrPort) error {
	const soOriginalDst = 80 // from linux/netfilter_ipv4.h; the same for IPv6
	var original netip.AddrPort
	// Package syscall has no function for this option. These two read structs that begin with enough room for the
	// address.
	err := control(conn, func(fd int) error {
		if local.Addr().Is4() {
			v, err := syscall.GetsockoptIPv6Mreq(fd, syscall.SOL_IP, soOriginalDst)
			original = netip.AddrPortFrom(netip.AddrFrom4([4]byte(v.Multiaddr[4:])), binary.BigEndian.Uint16(v.Multiaddr[2:]))
			return err
		}
		v, err := syscall.GetsockoptIPv6MTUInfo(fd, syscall.SOL_IPV6, soOriginalDst)
		port := binary.NativeEndian.AppendUint16(nil, v.Addr.Port)
		original = netip.AddrPortFrom(netip.AddrFrom16(v.Addr.Addr), binary.BigEndian.Uint16(port))
		return err
	})
	switch {
	case err == syscall.ENOENT || err == syscall.ENOPROTOOPT || err == syscall.ENOTCONN:
		return nil // the connection is not tracked, so it is not translated
	case err != nil:
		return fmt.Errorf("cannot find the original destination of this connection: %w", err)
	case original != local:
		return ErrForwarded
	}
	return nil
}
