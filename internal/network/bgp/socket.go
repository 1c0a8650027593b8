package bgp

import (
	"encoding/binary"
	"fmt"
	"net/netip"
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
