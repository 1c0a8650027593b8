package bgp

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net"
	"net/netip"
	"sync"
	"syscall"
)

// MaxPassword is the maximum length of a password in bytes.
const MaxPassword = 80

// maxTTL is required by peers that use GTSM (RFC 5082).
const maxTTL = 255

// controlTCP returns the function that prepares a socket before it connects to a peer.
func controlTCP(p Peer) func(network, address string, c syscall.RawConn) error {
	return func(_, _ string, c syscall.RawConn) error {
		return control(c, func(fd int) error {
			if err := setTTL(fd, p.Addr.Addr()); err != nil {
				return err
			}
			if p.Password == "" {
				return nil
			}
			signature := string(md5Signature(p.Addr.Addr(), p.Password))
			if err := syscall.SetsockoptString(fd, syscall.IPPROTO_TCP, tcpMD5Sig, signature); err != nil {
				return fmt.Errorf("set the password of the session (TCP MD5): %w", err)
			}
			return nil
		})
	}
}

func control(c syscall.RawConn, f func(fd int) error) error {
	var failed error
	if err := c.Control(func(fd uintptr) { failed = f(int(fd)) }); err != nil {
		return err
	}
	return failed
}

func setTTL(fd int, peer netip.Addr) error {
	if peer.Is4() {
		return syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, syscall.IP_TTL, maxTTL)
	}
	return syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_UNICAST_HOPS, maxTTL)
}

// tcpMD5Sig is the socket option TCP_MD5SIG.
const tcpMD5Sig = 14

// md5Signature returns a struct tcp_md5sig (linux/tcp.h): a 128-byte address, two zero bytes, the key length, a zero
// interface index, and an 80-byte key.
func md5Signature(peer netip.Addr, password string) []byte {
	b := make([]byte, 128+8+MaxPassword)
	if peer.Is4() {
		binary.NativeEndian.PutUint16(b, syscall.AF_INET)
		copy(b[4:], peer.AsSlice())
	} else {
		binary.NativeEndian.PutUint16(b, syscall.AF_INET6)
		copy(b[8:], peer.AsSlice())
	}
	binary.NativeEndian.PutUint16(b[130:], uint16(len(password)))
	copy(b[136:], password)
	return b
}

// BFD ports (RFC 5881 section 4, RFC 5883 section 5).
const (
	singleHopPort  = 3784
	multihopPort   = 4784
	minSourcePort  = 49152
	sourceAttempts = 20
)

func (h Hops) port() uint16 {
	if h == Multihop {
		return multihopPort
	}
	return singleHopPort
}

// bfdSockets receives for all BFD sessions. They share one socket per local address and port, which can be bound once.
type bfdSockets struct {
	mu      sync.Mutex
	running sync.WaitGroup
	sockets map[netip.AddrPort]*bfdSocket
}

type bfdSocket struct {
	conn  *net.UDPConn
	hops  Hops
	peers map[netip.Addr]chan<- receivedBFD // without zones; guarded by bfdSockets.mu
}

type receivedBFD struct {
	packet []byte
	hops   Hops
}

func newBFDSockets() *bfdSockets { return &bfdSockets{sockets: map[netip.AddrPort]*bfdSocket{}} }

// join delivers the packets of one kind that a peer sends to a local address, until leave is called.
func (s *bfdSockets) join(peer, local netip.Addr, hops Hops, packets chan<- receivedBFD) (leave func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	peer, at := peer.WithZone(""), netip.AddrPortFrom(local, hops.port())
	socket := s.sockets[at]
	if socket == nil {
		conn, err := listenBFD(at)
		if err != nil {
			return nil, fmt.Errorf("cannot listen on %s: %w", at, rootCause(err))
		}
		socket = &bfdSocket{conn, hops, map[netip.Addr]chan<- receivedBFD{}}
		s.sockets[at] = socket
		s.running.Go(func() { s.receive(socket) })
	}
	socket.peers[peer] = packets
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(socket.peers, peer)
		if len(socket.peers) == 0 {
			_ = socket.conn.Close()
			delete(s.sockets, at)
		}
	}, nil
}

// listenBFD opens a receiving socket that reports each packet's TTL.
func listenBFD(local netip.AddrPort) (*net.UDPConn, error) {
	conn, err := net.ListenUDP("udp", net.UDPAddrFromAddrPort(local))
	if err != nil {
		return nil, err
	}
	raw, err := conn.SyscallConn()
	if err == nil {
		err = control(raw, func(fd int) error {
			if local.Addr().Is4() {
				return syscall.SetsockoptInt(fd, syscall.IPPROTO_IP, syscall.IP_RECVTTL, 1)
			}
			return syscall.SetsockoptInt(fd, syscall.IPPROTO_IPV6, syscall.IPV6_RECVHOPLIMIT, 1)
		})
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// receive delivers packets until the socket is closed.
func (s *bfdSockets) receive(socket *bfdSocket) {
	b, oob := make([]byte, 128), make([]byte, 128)
	for {
		n, m, _, from, err := socket.conn.ReadMsgUDPAddrPort(b, oob)
		if err != nil {
			return
		}
		containBFD(from, func() { s.deliver(socket, from, b[:n], oob[:m]) })
	}
}

// deliver passes a packet to its session. Single-hop packets must have a TTL of 255 (RFC 5881 section 5).
func (s *bfdSockets) deliver(socket *bfdSocket, from netip.AddrPort, packet, oob []byte) {
	if socket.hops == SingleHop && ttl(oob) != maxTTL {
		return
	}
	s.mu.Lock()
	packets := socket.peers[from.Addr().Unmap().WithZone("")]
	s.mu.Unlock()
	select {
	case packets <- receivedBFD{bytes.Clone(packet), socket.hops}:
	default: // no session, or its queue is full
	}
}

// ttl returns the TTL or hop limit in a packet's control messages, or zero.
func ttl(oob []byte) int {
	messages, err := syscall.ParseSocketControlMessage(oob)
	if err != nil {
		return 0
	}
	for _, m := range messages {
		isTTL := m.Header.Level == syscall.IPPROTO_IP && m.Header.Type == syscall.IP_TTL
		isHopLimit := m.Header.Level == syscall.IPPROTO_IPV6 && m.Header.Type == syscall.IPV6_HOPLIMIT
		if (isTTL || isHopLimit) && len(m.Data) >= 4 {
			return int(binary.NativeEndian.Uint32(m.Data))
		}
	}
	return 0
}

// openSender opens a sending socket with a source port in the required range. The socket is not connected, because an
// ICMP error would then make the next write fail.
func openSender(local netip.Addr) (conn *net.UDPConn, err error) {
	for range sourceAttempts {
		port := uint16(minSourcePort + rand.IntN(1<<16-minSourcePort))
		if conn, err = net.ListenUDP("udp", net.UDPAddrFromAddrPort(netip.AddrPortFrom(local, port))); err == nil {
			break
		}
	}
	if err != nil {
		return nil, fmt.Errorf("no source port: %w", rootCause(err))
	}
	raw, err := conn.SyscallConn()
	if err == nil {
		err = control(raw, func(fd int) error { return setTTL(fd, local) })
	}
	if err != nil {
		_ = conn.Close()
		return nil, err
	}
	return conn, nil
}

// sourceFor returns the local address used to reach a peer, with its zone if it is link-local. It sends nothing.
func sourceFor(p Peer) (netip.Addr, error) {
	if p.Local.IsValid() {
		return p.Local, nil
	}
	conn, err := net.DialUDP("udp", nil, net.UDPAddrFromAddrPort(p.Addr))
	if err != nil {
		return netip.Addr{}, fmt.Errorf("no route to the peer: %w", rootCause(err))
	}
	defer conn.Close()
	return zonedAddr(conn.LocalAddr()), nil
}

func zonedAddr(a net.Addr) netip.Addr {
	addr, _ := netip.ParseAddrPort(a.String())
	return addr.Addr().Unmap()
}

// wait waits until the readers of closed sockets have exited.
func (s *bfdSockets) wait() { s.running.Wait() }
