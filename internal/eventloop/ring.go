package eventloop

import (
	"errors"
	"fmt"
	"os"
	"sync/atomic"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

// ringEntries is how many reads or writes share one system call. Larger batches save little, and delay the first write.
const ringEntries = 32

// Constants of linux/io_uring.h.
const (
	ringOpSend = 26
	ringOpRecv = 27

	ringSetupSubmitAll   = 1 << 7
	ringSetupCoopTaskrun = 1 << 8
	ringSetupNoSQArray   = 1 << 16 // since Linux 6.6
	ringEnterGetEvents   = 1
	ringOffsetSQEs       = 0x10000000
)

// ringParams is struct io_uring_params.
type ringParams struct {
	sqEntries, cqEntries, flags uint32
	_                           [7]uint32
	sqHead, sqTail              uint32
	_                           [8]uint32
	cqHead, cqTail              uint32
	_                           [3]uint32
	cqes                        uint32
	_                           [4]uint32
}

// submission is struct io_uring_sqe.
type submission struct {
	opcode           uint8
	_                [3]uint8
	fd               int32
	_, addr          uint64
	length, msgFlags uint32
	index            uint64
	_                [3]uint64
}

// completion is struct io_uring_cqe.
type completion struct {
	index  uint64
	result int32
	_      uint32
}

// ringOp is a read or a write of a batch.
type ringOp struct {
	conn   *Conn
	data   []byte // on the heap, so that it does not move
	result int32  // a count of bytes, or a negative errno
}

// notRun is the result of a transfer that the caller must repeat with a plain system call.
const notRun = -int32(unix.EINTR)

// ring runs batches of non-blocking reads or writes with io_uring(7). No operation outlasts the call that submits it, so
// the kernel keeps no buffers or sockets, and the loop may change threads.
type ring struct {
	fd              int
	queues, entries []byte // mapped

	sqHead, sqTail, cqHead, cqTail *atomic.Uint32
	submissions                    *[ringEntries]submission
	completions                    *[2 * ringEntries]completion
}

// openRing fails if the kernel is too old, or if a sysctl or a seccomp filter forbids io_uring.
func openRing() (*ring, error) {
	if os.Getenv("WEIR_IO_URING") == "off" {
		return nil, errors.New("WEIR_IO_URING is off")
	}
	p := ringParams{flags: ringSetupSubmitAll | ringSetupCoopTaskrun | ringSetupNoSQArray}
	fd, _, errno := unix.Syscall(unix.SYS_IO_URING_SETUP, ringEntries, uintptr(unsafe.Pointer(&p)), 0)
	if errno != 0 {
		return nil, fmt.Errorf("io_uring_setup: %w", errno)
	}
	r := &ring{fd: int(fd)}
	err := r.mapQueues(&p)
	if err == nil {
		err = r.probe()
	}
	if err != nil {
		r.close()
		return nil, fmt.Errorf("io_uring: %w", err)
	}
	return r, nil
}

func (r *ring) mapQueues(p *ringParams) (err error) {
	const access = unix.PROT_READ | unix.PROT_WRITE
	if int(p.sqEntries) != len(r.submissions) || int(p.cqEntries) != len(r.completions) {
		return errors.New("the queues have unexpected sizes")
	}
	if r.queues, err = unix.Mmap(r.fd, 0, int(p.cqes)+int(unsafe.Sizeof(*r.completions)), access, unix.MAP_SHARED); err != nil {
		return err
	}
	if r.entries, err = unix.Mmap(r.fd, ringOffsetSQEs, int(unsafe.Sizeof(*r.submissions)), access, unix.MAP_SHARED); err != nil {
		return err
	}
	counter := func(offset uint32) *atomic.Uint32 { return (*atomic.Uint32)(unsafe.Pointer(&r.queues[offset])) }
	r.sqHead, r.sqTail, r.cqHead, r.cqTail = counter(p.sqHead), counter(p.sqTail), counter(p.cqHead), counter(p.cqTail)
	r.submissions = (*[ringEntries]submission)(unsafe.Pointer(&r.entries[0]))
	r.completions = (*[2 * ringEntries]completion)(unsafe.Pointer(&r.queues[p.cqes]))
	return nil
}

// probe checks that the kernel runs both operations. On the ring's own descriptor, they fail with ENOTSOCK.
func (r *ring) probe() error {
	for _, opcode := range []uint8{ringOpSend, ringOpRecv} {
		batch := []ringOp{{conn: &Conn{fd: int32(r.fd)}}}
		r.run(opcode, batch)
		if batch[0].result != -int32(unix.ENOTSOCK) {
			return errors.New("socket operations are not permitted")
		}
	}
	return nil
}

func (r *ring) close() {
	_ = unix.Munmap(r.queues) // fails if it was not mapped
	_ = unix.Munmap(r.entries)
	_ = unix.Close(r.fd)
}

// run performs at most ringEntries transfers, and sets their results.
func (r *ring) run(opcode uint8, batch []ringOp) {
	first := r.sqHead.Load()
	for i := range batch {
		t := &batch[i]
		t.result = notRun
		r.submissions[(first+uint32(i))%ringEntries] = submission{
			opcode: opcode, fd: t.conn.fd, index: uint64(i), msgFlags: unix.MSG_DONTWAIT | unix.MSG_NOSIGNAL,
			addr: uint64(uintptr(unsafe.Pointer(unsafe.SliceData(t.data)))), length: uint32(len(t.data)),
		}
	}
	r.sqTail.Store(first + uint32(len(batch)))
	r.enter(uint32(len(batch)), 0, 0)
	taken := r.sqHead.Load() - first
	r.sqTail.Store(first + taken) // withdraws the rest if the kernel is short of memory

	head := r.cqHead.Load()
	for r.cqTail.Load()-head < taken { // MSG_DONTWAIT ends each operation at once, but the kernel may post it later
		r.enter(0, taken, ringEnterGetEvents)
	}
	for i := range taken {
		c := r.completions[(head+i)%(2*ringEntries)]
		batch[c.index].result = c.result
	}
	r.cqHead.Store(head + taken)
}

// enter ignores errors, because the queues show what the kernel has done.
func (r *ring) enter(submit, await, flags uint32) {
	_, _, _ = syscall.RawSyscall6(unix.SYS_IO_URING_ENTER, uintptr(r.fd), uintptr(submit), uintptr(await), uintptr(flags), 0, 0)
}
