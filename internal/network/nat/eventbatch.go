package nat

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	eventsAtOnce = 64
	maxEvent     = 2048 // bytes; the kernel's have about 300
)

// eventBatch receives many events with one system call.
type eventBatch struct {
	headers [eventsAtOnce]struct { // as recvmmsg(2) wants them
		unix.Msghdr
		size uint32
		_    [4]byte
	}
	vectors [eventsAtOnce]unix.Iovec
	bytes   [eventsAtOnce][maxEvent]byte
}

func newEventBatch() *eventBatch {
	b := new(eventBatch)
	for i := range b.headers {
		b.vectors[i].Base = &b.bytes[i][0]
		b.vectors[i].SetLen(maxEvent)
		b.headers[i].Iov, b.headers[i].Iovlen = &b.vectors[i], 1
	}
	return b
}

// receive returns how many events have come. It does not wait.
func (b *eventBatch) receive(fd int) (n int, err error) {
	got, _, errno := syscall.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.headers[0])), eventsAtOnce, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(got), nil
}

// event returns one of those that have come.
func (b *eventBatch) event(i int) []byte { return b.bytes[i][:min(b.headers[i].size, maxEvent)] }
