package eventloop

import (
	"sync/atomic"

	"golang.org/x/sys/unix"
)

// firstReserved is the lowest descriptor number that traffic must not use. Zero means that nothing is reserved.
var firstReserved atomic.Int64

// ReserveDescriptors keeps the connections, flows and pipes of all loops below the descriptor number first. The kernel
// always assigns the lowest free number, so the numbers from first to the limit of open files stay available to the
// rest of the process, whatever the mix of traffic. Zero reserves nothing.
func ReserveDescriptors(first int) { firstReserved.Store(int64(first)) }

// IsReserved reports whether traffic must not keep a descriptor.
func IsReserved(fd int) bool {
	first := firstReserved.Load()
	return first > 0 && int64(fd) >= first
}

// leaveReserve returns fd unless it is reserved. It otherwise closes fd, and returns a duplicate that the reclaimer has
// made room for, or EMFILE.
func (l *Loop) leaveReserve(fd int) (int, error) {
	for IsReserved(fd) {
		duplicate, err := -1, error(unix.EMFILE)
		if l.freedFD(err) {
			duplicate, err = unix.FcntlInt(uintptr(fd), unix.F_DUPFD_CLOEXEC, 0)
		}
		_ = unix.Close(fd)
		if err != nil {
			return -1, err
		}
		fd = duplicate
	}
	return fd, nil
}
