package eventloop

import (
	"encoding/binary"
	"fmt"
	"math/rand/v2"
	"net/netip"

	"golang.org/x/sys/unix"
)

// Steering distributes clients among the UDP sockets of one address. Unlike the kernel's own hash, it is predictable.
type Steering struct{ seed, sockets uint32 }

const (
	steeringFactor = 0x9e3779b1    // Fibonacci hashing
	networkHeader  = 1<<32 - 1<<20 // SKF_NET_OFF
	// maxDrained bounds Drain in a flood. It is more than a receive buffer holds.
	maxDrained = 1 << 15
)

// NewSteering returns a random distribution among a number of sockets.
func NewSteering(sockets int) Steering { return Steering{rand.Uint32(), uint32(sockets)} }

// SocketOf returns which socket receives a client's datagrams. The sockets are numbered in the order of their binding.
func (s Steering) SocketOf(client netip.AddrPort) int {
	ip := client.Addr().As16()
	key := binary.BigEndian.Uint32(ip[12:]) ^ uint32(client.Port()) ^ s.seed
	return int((key * steeringFactor >> 16) % s.sockets)
}

// program is SocketOf in classic BPF, which needs no capability.
func (s Steering) program() []unix.SockFilter {
	return []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_ABS, K: networkHeader},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: 6 << 4, Jt: 5}, // the IP version

		// IPv4: the source port goes to X, and the source address to A.
		{Code: unix.BPF_LDX | unix.BPF_B | unix.BPF_MSH, K: networkHeader},
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_IND, K: networkHeader},
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: networkHeader + 12},
		{Code: unix.BPF_JMP | unix.BPF_JA, K: 3},

		// IPv6: the same with the last four bytes of the address.
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: networkHeader + 40},
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_ABS, K: networkHeader + 20},

		{Code: unix.BPF_ALU | unix.BPF_XOR | unix.BPF_X},
		{Code: unix.BPF_ALU | unix.BPF_XOR | unix.BPF_K, K: s.seed},
		{Code: unix.BPF_ALU | unix.BPF_MUL | unix.BPF_K, K: steeringFactor},
		{Code: unix.BPF_ALU | unix.BPF_RSH | unix.BPF_K, K: 16},
		{Code: unix.BPF_ALU | unix.BPF_MOD | unix.BPF_K, K: s.sockets},
		{Code: unix.BPF_RET | unix.BPF_A},
	}
}

// Steer applies a distribution to all sockets that share d's address, for as long as they exist. The datagrams
// that are already waiting in d may belong to another socket.
func (d *UDPConn) Steer(s Steering) error {
	program := s.program()
	filter := unix.SockFprog{Len: uint16(len(program)), Filter: &program[0]}
	if err := unix.SetsockoptSockFprog(int(d.fd), unix.SOL_SOCKET, unix.SO_ATTACH_REUSEPORT_CBPF, &filter); err != nil {
		return fmt.Errorf("distribute the clients of %s/udp: %w", d.Addr(), err)
	}
	return nil
}

// Drain passes the datagrams that are waiting in a held socket to r, which must not close the socket.
func (d *UDPConn) Drain(r Receiver) {
	own := d.receiver
	d.receiver = r
	for left := maxDrained; d.open && left > 0; {
		first, came, _, err := d.batcher.read(d)
		if err != 0 {
			break
		}
		left -= d.batcher.deliver(d, first, came)
	}
	d.receiver = own
}
