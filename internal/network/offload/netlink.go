package offload

import (
	"cmp"
	"encoding/binary"
	"net/netip"
	"unsafe"

	"golang.org/x/sys/unix"

	"github.com/weirlb/weir/internal/network/offload/translator"
)

var native = binary.NativeEndian

// kernelSockets are a worker's raw and netlink sockets. The kernel handles these netlink requests during the write, so
// an event loop never waits. The netlink libraries allocate and use Go's poller.
type kernelSockets struct {
	routes, conntrack, raw4, raw6 int // not positive if the socket is not open
	tracked                       int // the file with the number of conntrack entries
	buffer                        [1024]byte
}

func (k *kernelSockets) open() error {
	const kind = unix.SOCK_RAW | unix.SOCK_NONBLOCK | unix.SOCK_CLOEXEC
	var errs [2]error
	k.routes, errs[0] = unix.Socket(unix.AF_NETLINK, kind, unix.NETLINK_ROUTE)
	k.raw4, errs[1] = unix.Socket(unix.AF_INET, kind, unix.IPPROTO_RAW)
	k.raw6, _ = unix.Socket(unix.AF_INET6, kind, unix.IPPROTO_RAW) // the kernel may lack IPv6 and netfilter
	k.conntrack, _ = unix.Socket(unix.AF_NETLINK, kind, unix.NETLINK_NETFILTER)
	k.tracked, _ = unix.Open("/proc/sys/net/netfilter/nf_conntrack_count", unix.O_RDONLY|unix.O_CLOEXEC, 0)
	for family, fd := range map[uint8]int{unix.AF_INET: k.raw4, unix.AF_INET6: k.raw6} {
		s := socket{fd: fd}
		s.allowForeignSource(family)
		s.setAt(unix.SOL_SOCKET, unix.SO_SNDBUFFORCE, 32<<20) // probes for a dead neighbor must not block others
	}
	return cmp.Or(errs[:]...)
}

func (k *kernelSockets) close() {
	for _, fd := range []int{k.routes, k.conntrack, k.raw4, k.raw6, k.tracked} {
		if fd > 0 {
			_ = unix.Close(fd)
		}
	}
}

// transfer reads or writes a message. It returns nil after an error.
func transfer(call uintptr, fd int, b []byte) []byte {
	n, _, errno := unix.RawSyscall(call, uintptr(fd), uintptr(unsafe.Pointer(&b[0])), uintptr(len(b)))
	if errno != 0 {
		return nil
	}
	return b[:n]
}

// request sends a message whose first bytes are left for the header.
func request(fd int, kind uint16, b []byte) {
	clear(b[:unix.SizeofNlMsghdr])
	native.AppendUint16(native.AppendUint16(native.AppendUint32(b[:0], uint32(len(b))), kind), unix.NLM_F_REQUEST)
	transfer(unix.SYS_WRITE, fd, b)
}

func appendAttribute(b []byte, kind uint16, size int) []byte {
	return native.AppendUint16(native.AppendUint16(b, uint16(unix.SizeofNlAttr+size)), kind)
}

func appendAddr(b []byte, a netip.Addr) []byte {
	b, _ = a.AppendBinary(b) // never fails
	return b
}

// route returns the type and the interface of a route. The type is 0 if there is no route, and the interface is 0 if
// the route encapsulates packets. from may be invalid. via is the wanted interface, or 0.
func (k *kernelSockets) route(from, to netip.Addr, via uint32) (kind uint8, ifindex uint32) {
	const typeAt, attributesAt = unix.SizeofNlMsghdr + 7, unix.SizeofNlMsghdr + unix.SizeofRtMsg
	b := k.buffer[:attributesAt]
	clear(b)
	copy(b[unix.SizeofNlMsghdr:], []byte{familyOf(to), byte(to.BitLen()), byte(from.BitLen())})
	b = appendAddr(appendAttribute(b, unix.RTA_DST, to.BitLen()/8), to)
	if from.IsValid() {
		b = appendAddr(appendAttribute(b, unix.RTA_SRC, from.BitLen()/8), from)
	}
	if via != 0 {
		native.PutUint32(b[typeAt+1:], unix.RTM_F_FIB_MATCH) // or the interface of a local address would be lo
		b = native.AppendUint32(appendAttribute(b, unix.RTA_OIF, 4), via)
	}
	request(k.routes, unix.RTM_GETROUTE, b)
	b = transfer(unix.SYS_READ, k.routes, k.buffer[:])
	if len(b) < attributesAt || native.Uint16(b[4:]) != unix.RTM_NEWROUTE {
		return 0, 0
	}
	for at := attributesAt; at+8 <= len(b); at += max(4, int(native.Uint16(b[at:])+3)&^3) {
		switch native.Uint16(b[at+2:]) {
		case unix.RTA_OIF:
			ifindex = native.Uint32(b[at+4:])
		case unix.RTA_ENCAP_TYPE:
			return b[typeAt], 0
		}
	}
	return b[typeAt], ifindex
}

// untrack deletes the conntrack entries of a flow. Conntrack has seen only the handshakes, and would keep the entries
// for days. Nobody reads the errors for missing entries; the kernel drops them when the socket is full.
func (k *kernelSockets) untrack(f *translator.Flow) {
	const ( // from linux/netfilter/nfnetlink_conntrack.h
		deleteEntry               = unix.NFNL_SUBSYS_CTNETLINK<<8 | 2
		tuple, addresses, service = unix.NLA_F_NESTED | 1, unix.NLA_F_NESTED | 1, unix.NLA_F_NESTED | 2
		sourceV4, sourceV6        = 1, 3 // the destinations follow
		protocol, sourcePort      = 1, 2
		serviceLen                = 3 * 8
	)
	n, _, _ := unix.RawSyscall6(unix.SYS_PREAD64, uintptr(k.tracked), uintptr(unsafe.Pointer(&k.buffer)), 1, 0, 0, 0)
	if n == 1 && k.buffer[0] == '0' {
		return
	}
	for side := range f.Peers {
		from, to := f.Peers[side].Key.Remote(), f.Peers[side].Key.Local() // either direction finds the entry
		source, size := uint16(sourceV6), from.Addr().BitLen()/8
		if from.Addr().Is4() {
			source = sourceV4
		}
		b := append(k.buffer[:unix.SizeofNlMsghdr], familyOf(from.Addr()), 0, 0, 0)
		b = appendAttribute(appendAttribute(b, tuple, 4+2*(4+size)+4+serviceLen), addresses, 2*(4+size))
		b = appendAddr(appendAttribute(b, source, size), from.Addr())
		b = appendAddr(appendAttribute(b, source+1, size), to.Addr())
		b = append(appendAttribute(appendAttribute(b, service, serviceLen), protocol, 1), unix.IPPROTO_TCP, 0, 0, 0)
		b = binary.BigEndian.AppendUint32(appendAttribute(b, sourcePort, 2), uint32(from.Port())<<16)
		b = binary.BigEndian.AppendUint32(appendAttribute(b, sourcePort+1, 2), uint32(to.Port())<<16)
		request(k.conntrack, deleteEntry, b)
	}
}
