package eventloop

import (
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// queueErrors makes the kernel queue all ICMP errors of a dialled socket. By default, it ignores those about
// unreachable hosts and networks, and merges the others; see IP_RECVERR in ip(7).
func (d *UDPConn) queueErrors(family netip.Addr) {
	level, option := unix.SOL_IP, unix.IP_RECVERR
	if family.Is6() {
		level, option = unix.SOL_IPV6, unix.IPV6_RECVERR
	}
	d.queuesErrors = unix.SetsockoptInt(int(d.fd), level, option, 1) == nil
}

// receiveErrors reports the queued errors, and returns false if the handler has closed the socket.
func (d *UDPConn) receiveErrors() bool {
	gen := d.gen
	for range maxPerSocket {
		e, ok := d.batcher.errors.next(d.fd)
		if !ok {
			return true
		}
		if e.Origin == unix.SO_EE_ORIGIN_ICMP || e.Origin == unix.SO_EE_ORIGIN_ICMP6 { // sending has reported the others
			d.reportLost(netip.AddrPort{}, 0, unix.Errno(e.Errno))
		}
		if d.gen != gen {
			return false
		}
	}
	d.batcher.loop.rearmReads(int(d.fd))
	return true
}

// errorReader is the memory for reading error queues. A dialled socket requests no other control message with an error.
type errorReader struct {
	header unix.Cmsghdr
	err    unix.SockExtendedErr
}

// next removes an error from the queue of a socket.
func (r *errorReader) next(fd int32) (unix.SockExtendedErr, bool) {
	*r = errorReader{}
	m := unix.Msghdr{Control: (*byte)(unsafe.Pointer(&r.header))}
	m.SetControllen(int(unsafe.Sizeof(*r)))
	_, _, errno := syscall.RawSyscall(unix.SYS_RECVMSG, uintptr(fd), uintptr(unsafe.Pointer(&m)), unix.MSG_ERRQUEUE)
	return r.err, errno == 0
}
