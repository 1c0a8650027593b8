package nat

import (
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	eventBatchSize = 64
	maxEventSize   = 2048 // bytes; a typical event has about 300
)

// eventBatch receives many events in one system call.
type eventBatch struct {
	headers [eventBatchSize]struct { // struct mmsghdr of recvmmsg(2)
		unix.Msghdr
		size uint32
		_    [4]byte
	}
	vectors [eventBatchSize]unix.Iovec
	bytes   [eventBatchSize][maxEventSize]byte
}

func newEventBatch() *eventBatch {
	b := new(eventBatch)
	for i := range b.headers {
		b.vectors[i].Base = &b.bytes[i][0]
		b.vectors[i].SetLen(maxEventSize)
		b.headers[i].Iov, b.headers[i].Iovlen = &b.vectors[i], 1
	}
	return b
}

// receive returns the number of events received. It does not block.
func (b *eventBatch) receive(fd int) (n int, err error) {
	got, _, errno := syscall.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.headers[0])), eventBatchSize, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(got), nil
}

func (b *eventBatch) event(i int) []byte { return b.bytes[i][:min(b.headers[i].size, maxEventSize)] }
