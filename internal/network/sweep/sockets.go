package sweep

import (
	"encoding/binary"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/vishvananda/netlink/nl"
	"golang.org/x/sys/unix"
)

// Sets of TCP states for Sockets.
const (
	// Connected is all states with a peer.
	Connected uint32 = 0xfff &^ (1<<unix.BPF_TCP_LISTEN | 1<<unix.BPF_TCP_CLOSE)
	// Unfinished omits TIME_WAIT.
	Unfinished = Connected &^ (1 << unix.BPF_TCP_TIME_WAIT)
)

// listTCP is TCPDIAG_GETSOCK. Unlike SOCK_DIAG_BY_FAMILY, it lists both IP versions in one pass over the kernel's hash
// table, which is slow even if it is empty.
const listTCP = 18

// Socket is a TCP socket of any process on this host.
type Socket struct {
	End
	Opening bool // the client has not completed the handshake

	family byte
	id     [48]byte // struct inet_diag_sockid
}

// Sockets lists the sockets in some states whose local address matches.
func Sockets(states uint32, match func(local netip.Addr) bool) (found []Socket, err error) {
	r := nl.NewNetlinkRequest(listTCP, unix.NLM_F_DUMP)
	request := make([]byte, 60) // struct inet_diag_req
	binary.NativeEndian.PutUint32(request[52:], states)
	r.AddRawData(request)
	err = r.ExecuteIter(unix.NETLINK_INET_DIAG, listTCP, func(message []byte) bool {
		s := Socket{family: message[0], Opening: message[1] == unix.BPF_TCP_SYN_RECV}
		copy(s.id[:], message[4:])
		s.End = ClientEnd(s.addr(4, 0), s.addr(20, 2))
		if match(s.Via) {
			found = append(found, s)
		}
		return true
	})
	if err != nil && !errors.Is(err, nl.ErrDumpInterrupted) {
		return nil, fmt.Errorf("list connections: %w", err)
	}
	return found, nil
}

// addr returns the IP address and the port at two offsets of the ID.
func (s Socket) addr(ipAt, portAt int) netip.AddrPort {
	ip := netip.AddrFrom16([16]byte(s.id[ipAt:])).Unmap()
	if s.family == unix.AF_INET {
		ip = netip.AddrFrom4([4]byte(s.id[ipAt:]))
	}
	return netip.AddrPortFrom(ip, binary.BigEndian.Uint16(s.id[portAt:]))
}

// request returns a struct inet_diag_req_v2.
func (s Socket) request(states uint32) []byte {
	return append(binary.NativeEndian.AppendUint32([]byte{s.family, unix.IPPROTO_TCP, 0, 0}, states), s.id[:]...)
}

// destroy resets sockets until a deadline. It does nothing if the kernel lacks INET_DIAG_DESTROY.
func destroy(all []Socket, deadline time.Time) error {
	for _, s := range all {
		r := nl.NewNetlinkRequest(nl.SOCK_DESTROY, unix.NLM_F_ACK)
		r.AddRawData(s.request(Connected))
		_, err := r.Execute(unix.NETLINK_INET_DIAG, 0)
		switch {
		case errors.Is(err, unix.EOPNOTSUPP) || time.Now().After(deadline):
			return nil
		case err != nil && !errors.Is(err, unix.ENOENT) && !errors.Is(err, unix.ESTALE):
			return fmt.Errorf("reset a connection: %w", err)
		}
	}
	return nil
}

// endTimeWait destroys the sockets in TIME_WAIT that have the addresses and ports of lost ends. Another node has reused
// them for the lost connection, and the socket would keep this host from resetting it. Older kernels do not destroy
// these sockets.
func endTimeWait(ends []End) error {
	lost := make(map[End]bool, len(ends))
	addrs := make(map[netip.Addr]bool)
	for _, e := range ends {
		if e.Via.IsValid() {
			lost[ClientEnd(e.Local, e.Peer)] = true
			addrs[e.Local.Addr()] = true
		}
	}
	if len(lost) == 0 {
		return nil
	}
	all, err := Sockets(1<<unix.BPF_TCP_TIME_WAIT, func(ip netip.Addr) bool { return addrs[ip] })
	all = slices.DeleteFunc(all, func(s Socket) bool { return !lost[s.End] })
	return errors.Join(err, destroy(all, time.Now().Add(roundInterval)))
}
