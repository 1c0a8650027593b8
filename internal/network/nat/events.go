package nat

import (
	"encoding/binary"
	"sync/atomic"
	"syscall"
	"time"
	"unsafe"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// eventSocket receives conntrack events for this package's flows: creation, TCP close and destruction. It is not
// registered with the runtime's poller, which would wake the process for every event.
type eventSocket struct {
	fd     int
	stop   int // eventfd, readable after Close
	closed atomic.Bool
	batch  *eventBatch
	flow   flow // reused for each event
}

// eventBufferSize holds events while weir is busy, at 100,000 connections a minute. Reconciliation repairs an overflow.
const eventBufferSize = 8 << 20

// maxEventsPerRead ends a read while events keep arriving. It is more than the socket's buffer holds.
const maxEventsPerRead = eventBufferSize / 128

// EventDelay is how long events accumulate before they are read. A wakeup costs as much as dozens of events.
const EventDelay = 20 * time.Millisecond

// urgentEventDelay replaces EventDelay while a server is close to its connection limit.
const urgentEventDelay = time.Millisecond

func openEventSocket() (*eventSocket, error) {
	fd, err := netfilterSocket(1<<(unix.NFNLGRP_CONNTRACK_NEW-1) | 1<<(unix.NFNLGRP_CONNTRACK_UPDATE-1) |
		1<<(unix.NFNLGRP_CONNTRACK_DESTROY-1))
	if err != nil {
		return nil, err
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, eventBufferSize) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, eventBufferSize) // may be capped
	}
	filter := eventFilter()
	program := &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}
	_ = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, program) // only an optimization
	stop, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return &eventSocket{fd: fd, stop: stop, batch: newEventBatch()}, nil
}

// Close stops the reader, which then calls free.
func (e *eventSocket) Close() {
	e.closed.Store(true)
	_, _ = unix.Write(e.stop, []byte{1, 0, 0, 0, 0, 0, 0, 0})
}

func (e *eventSocket) free() {
	_ = unix.Close(e.fd)
	_ = unix.Close(e.stop)
}

// read calls fn for each pending event, and returns their number. ENOBUFS means that events were lost.
func (e *eventSocket) read(fn func(kind, flags uint16, f *flow) bool) (n int, err error) {
	for {
		count, err := e.batch.receive(e.fd)
		switch err {
		case nil:
		case unix.EAGAIN:
			return n, nil
		case unix.EINTR:
			continue
		default:
			return n, err
		}
		for i := range count {
			_, _ = eachMessage(e.batch.event(i), &e.flow, fn) // events carry no errors
		}
		if n += count; count < eventBatchSize || n >= maxEventsPerRead {
			return n, nil
		}
	}
}

// wait blocks until an event arrives, Close is called, or the deadline passes. Zero means no deadline.
func (e *eventSocket) wait(until time.Time) {
	timeout := -1
	if !until.IsZero() {
		timeout = max(0, int(time.Until(until)/time.Millisecond)) + 1
	}
	fds := []unix.PollFd{{Fd: int32(e.fd), Events: unix.POLLIN}, {Fd: int32(e.stop), Events: unix.POLLIN}}
	_, _ = unix.Poll(fds, timeout) // fails on EINTR
}

// setEventMask selects the events of a new flow, which would have none if net.netfilter.nf_conntrack_events is 0. With
// the default of 2, the flow still has none unless some process on the host is listening for events.
func setEventMask(s Service) []expr.Any {
	const isNew, destroyed, stateOfTCP = 1 << 0, 1 << 2, 1 << 5 // from linux/netfilter/nf_conntrack_common.h
	wanted := uint32(isNew | destroyed | stateOfTCP)
	if s.NoEvents {
		wanted = 0
	}
	return []expr.Any{
		&expr.Immediate{Register: reg0, Data: binary.NativeEndian.AppendUint32(nil, wanted)},
		&expr.Ct{Key: expr.CtKeyEVENTMASK, Register: reg0, SourceRegister: true},
	}
}

// eventFilter returns a socket filter that drops foreign flows, and updates other than a TCP close.
func eventFilter() []unix.SockFilter {
	const (
		ancillary  = 0xfffff000     // SKF_AD_OFF
		find       = ancillary + 12 // SKF_AD_NLATTR: A = the attribute of type X after the offset A
		findWithin = ancillary + 16 // SKF_AD_NLATTR_NEST
		word       = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		value      = 4 // offset of an attribute's payload
	)
	both := uint32(parseUint(binary.NativeEndian.AppendUint16(nil, unix.NLM_F_CREATE|unix.NLM_F_EXCL)))
	deleted := uint32(parseUint(binary.NativeEndian.AppendUint16(nil, flowDelete)))
	return []unix.SockFilter{
		{Code: unix.BPF_LD | unix.BPF_IMM, K: headerSize},
		{Code: unix.BPF_LDX | unix.BPF_IMM, K: attrMark},
		{Code: word, K: find},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: 0, Jt: 17}, // drop
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_LD | unix.BPF_W | unix.BPF_IND, K: value},
		{Code: unix.BPF_ALU | unix.BPF_AND | unix.BPF_K, K: ownerMask},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: markOwner, Jf: 13}, // drop
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: 4},                  // type
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: deleted, Jt: 12},   // keep
		{Code: unix.BPF_LD | unix.BPF_H | unix.BPF_ABS, K: 6},                  // flags
		{Code: unix.BPF_JMP | unix.BPF_JSET | unix.BPF_K, K: both, Jt: 10},     // keep
		{Code: unix.BPF_LD | unix.BPF_IMM, K: headerSize},
		{Code: unix.BPF_LDX | unix.BPF_IMM, K: attrProtocolInfo},
		{Code: word, K: find},
		{Code: unix.BPF_LDX | unix.BPF_IMM, K: infoTCP},
		{Code: word, K: findWithin},
		{Code: unix.BPF_LDX | unix.BPF_IMM, K: tcpState},
		{Code: word, K: findWithin},
		{Code: unix.BPF_MISC | unix.BPF_TAX},
		{Code: unix.BPF_JMP | unix.BPF_JEQ | unix.BPF_K, K: 0, Jf: 2},
		{Code: unix.BPF_RET | unix.BPF_K, K: 0},          // drop
		{Code: unix.BPF_RET | unix.BPF_K, K: 0xffffffff}, // keep
		{Code: unix.BPF_LD | unix.BPF_B | unix.BPF_IND, K: value},
		{Code: unix.BPF_JMP | unix.BPF_JGE | unix.BPF_K, K: timeWait, Jt: 0, Jf: 1},
		{Code: unix.BPF_RET | unix.BPF_K, K: 0xffffffff},
		{Code: unix.BPF_RET | unix.BPF_K, K: 0},
	}
}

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
	got, _, errno := syscall.RawSyscall6(unix.SYS_RECVMMSG, uintptr(fd), uintptr(unsafe.Pointer(&b.headers[0])),
		eventBatchSize, unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return 0, errno
	}
	return int(got), nil
}

func (b *eventBatch) event(i int) []byte { return b.bytes[i][:min(b.headers[i].size, maxEventSize)] }
