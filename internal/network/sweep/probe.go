package sweep

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"syscall"
	"time"

	"golang.org/x/sys/unix"
)

// dialTimeout allows for one retransmission of the SYN.
const dialTimeout = 1500 * time.Millisecond

// ProbeClients sends each client a SYN-ACK. Conntrack creates no entry for it on this host, and lets it pass as a
// retransmission on the way to the client.
func ProbeClients(ends []End) error {
	sockets := make(map[int]int) // by family
	defer func() {
		for _, fd := range sockets {
			_ = unix.Close(fd)
		}
	}()
	for _, e := range ends {
		family, to, source := rawDestination(e)
		fd, open := sockets[family]
		if !open {
			var err error
			fd, err = unix.Socket(family, unix.SOCK_RAW|unix.SOCK_NONBLOCK|unix.SOCK_CLOEXEC, unix.IPPROTO_TCP)
			if err != nil {
				return fmt.Errorf("open a raw socket: %w", err)
			}
			sockets[family] = fd
			// Packets to unreachable neighbors occupy the buffer for seconds.
			_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 16<<20)
			// verifySockets sends probes with the addresses of clients.
			_ = unix.SetsockoptInt(fd, unix.SOL_IP, unix.IP_TRANSPARENT, 1)
			_ = unix.SetsockoptInt(fd, unix.SOL_IPV6, unix.IPV6_TRANSPARENT, 1)
		}
		_ = unix.Sendmsg(fd, synAck(e), source, to, 0) // a failure is like a lost packet
	}
	return nil
}

// rawDestination returns the address of a peer, and the control message that sets the source address.
func rawDestination(e End) (family int, to unix.Sockaddr, source []byte) {
	from, peer := e.Local.Addr(), e.Peer.Addr()
	if peer.Is4() {
		source = unix.PktInfo4(&unix.Inet4Pktinfo{Spec_dst: from.As4()})
		return unix.AF_INET, &unix.SockaddrInet4{Addr: peer.As4()}, source
	}
	source = unix.PktInfo6(&unix.Inet6Pktinfo{Addr: from.As16()})
	return unix.AF_INET6, &unix.SockaddrInet6{Addr: peer.As16()}, source
}

// synAck returns a TCP header with random sequence numbers.
func synAck(e End) []byte {
	const size, flags = 20, 0x12
	b := make([]byte, size)
	binary.BigEndian.PutUint16(b, e.Local.Port())
	binary.BigEndian.PutUint16(b[2:], e.Peer.Port())
	binary.BigEndian.PutUint64(b[4:], rand.Uint64())
	b[12], b[13] = size<<2, flags
	binary.BigEndian.PutUint16(b[14:], 0xffff)
	sum := uint32(unix.IPPROTO_TCP + size)
	for word := range slices.Chunk(slices.Concat(e.Local.Addr().AsSlice(), e.Peer.Addr().AsSlice(), b), 2) {
		sum += uint32(binary.BigEndian.Uint16(word))
	}
	for sum > 0xffff {
		sum = sum>>16 + sum&0xffff
	}
	binary.BigEndian.PutUint16(b[16:], ^uint16(sum))
	return b
}

// resetServer connects to a server from the address and port of a lost connection. The kernel resets the old connection
// in the process, so a nil error means that the server no longer has it. The handshake is aborted before its last
// ACK, and the server's program sees no new connection. shared reports whether another socket has the port.
func resetServer(ctx context.Context, e End) (shared bool, err error) {
	err = dial(ctx, e, e.Local.Port())
	shared = errors.Is(err, unix.EADDRINUSE)
	if shared {
		// Another socket has the port, which only connect can share. Connect cannot use a port that is not ephemeral or
		// has a listener, but masquerading assigns such ports too. The probe covers them.
		_ = ProbeClients([]End{e}) // a failure is like a lost packet
		err = dial(ctx, e, 0)
	}
	if errors.Is(err, unix.ECONNREFUSED) {
		return shared, nil
	}
	return shared, err
}

// portBusy reports whether resetServer has failed because a socket on this host is in the way.
func portBusy(err error) bool {
	return errors.Is(err, unix.EADDRNOTAVAIL) || errors.Is(err, unix.ENOPROTOOPT)
}

func dial(ctx context.Context, e End, bindPort uint16) error {
	d := net.Dialer{
		Timeout: dialTimeout, KeepAlive: -1,
		LocalAddr: net.TCPAddrFromAddrPort(netip.AddrPortFrom(e.Local.Addr(), bindPort)),
		Control: func(_, _ string, raw syscall.RawConn) error {
			var failed error
			err := raw.Control(func(fd uintptr) { failed = configure(int(fd), e, bindPort == 0) })
			return errors.Join(err, failed)
		},
	}
	conn, err := d.DialContext(ctx, "tcp", e.Peer.String())
	if err != nil {
		return err
	}
	return conn.Close()
}

func configure(fd int, e End, sharePort bool) error {
	err := unix.SetsockoptLinger(fd, unix.SOL_SOCKET, unix.SO_LINGER, &unix.Linger{Onoff: 1})
	set := func(level, option, value int) { err = errors.Join(err, unix.SetsockoptInt(fd, level, option, value)) }
	set(unix.SOL_TCP, unix.TCP_QUICKACK, 0)
	if e.Via.IsValid() { // the server sees the client's address; the option also applies to IPv6
		set(unix.SOL_IP, unix.IP_TRANSPARENT, 1)
	}
	if sharePort {
		port := int(e.Local.Port())
		set(unix.SOL_IP, unix.IP_BIND_ADDRESS_NO_PORT, 1)
		set(unix.SOL_IP, unix.IP_LOCAL_PORT_RANGE, port<<16|port) // since Linux 6.3
	}
	return err
}
