package nat

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// eventSocket are the kernel's events of this package's flows: when they begin, when TCP has ended, and when the kernel forgets them. One goroutine
// reads them. The runtime's poller, which would wake the process up for each, does not know them.
type eventSocket struct {
	fd     int
	stop   int // readable after Close
	closed atomic.Bool
	batch  *eventBatch
	flow   flow // the one that do of read gets
}

// Events of 100,000 connections a minute wait here while the process is busy. What does not fit is found by the next comparison.
const eventBufferSize = 8 << 20

// Patience is how long events may gather before they are read. To wake up costs as much as to count dozens of connections.
const Patience = 20 * time.Millisecond

// urgentEventDelay takes the place of Patience while a server may soon have as many connections as it may.
const urgentEventDelay = time.Millisecond

func openEventSocket() (*eventSocket, error) {
	fd, err := netfilterSocket(1<<(unix.NFNLGRP_CONNTRACK_NEW-1) | 1<<(unix.NFNLGRP_CONNTRACK_UPDATE-1) | 1<<(unix.NFNLGRP_CONNTRACK_DESTROY-1))
	if err != nil {
		return nil, err
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, eventBufferSize) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, eventBufferSize) // smaller than asked for, perhaps
	}
	filter := eventFilter()
	_ = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}) // saves time only
	stop, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return &eventSocket{fd: fd, stop: stop, batch: newEventBatch()}, nil
}

// Close ends the reading. The reader then calls free.
func (e *eventSocket) Close() {
	e.closed.Store(true)
	_, _ = unix.Write(e.stop, []byte{1, 0, 0, 0, 0, 0, 0, 0})
}

func (e *eventSocket) free() {
	_ = unix.Close(e.fd)
	_ = unix.Close(e.stop)
}

// read calls do for each event that has come, and returns how many there were. An error of ENOBUFS means that some are lost.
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
			_, _ = eachMessage(e.batch.event(i), &e.flow, fn) // events are no errors
		}
		if n += count; count < eventBatchSize {
			return n, nil
		}
	}
}

// wait waits until there are events, until Close, or until a time if that is not zero.
func (e *eventSocket) wait(until time.Time) {
	timeout := -1
	if !until.IsZero() {
		timeout = max(0, int(time.Until(until)/time.Millisecond)) + 1
	}
	_, _ = unix.Poll([]unix.PollFd{{Fd: int32(e.fd), Events: unix.POLLIN}, {Fd: int32(e.stop), Events: unix.POLLIN}}, timeout) // fails when a signal comes
}

// setEventMask says which events a new flow has. Without that it would have none where net.netfilter.nf_conntrack_events is 0. Where
// that is 2, the default, it has none all the same while no process of the machine reads events.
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

// eventFilter drops in the kernel what the ledger would ignore: events of other flows, and changes other than the end of a TCP connection.
func eventFilter() []unix.SockFilter {
	const (
		ancillary  = 0xfffff000     // SKF_AD_OFF
		find       = ancillary + 12 // SKF_AD_NLATTR: A = the attribute of type X after the offset A
		findWithin = ancillary + 16 // SKF_AD_NLATTR_NEST
		word       = unix.BPF_LD | unix.BPF_W | unix.BPF_ABS
		value      = 4 // after the head of an attribute
	)
	both := uint32(parseUint(binary.NativeEndian.AppendUint16(nil, unix.NLM_F_CREATE|unix.NLM_F_EXCL)))
	deleted := uint32(parseUint(binary.NativeEndian.AppendUint16(nil, flowDelete)))
	f := []unix.SockFilter{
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
	return f
}

// consume enters events in the ledger until these are closed. lost is called when some are lost, and settle soon after some have come.
func (t *flowTable) consume(e *eventSocket, lost, flush func(), observe func(f *flow, gone bool, now time.Time)) {
	var now, flushAt time.Time // settleAt is zero if there is nothing to settle
	handle := func(kind, flags uint16, f *flow) bool {
		event := eventUpdate
		switch {
		case kind == flowDelete:
			event = eventDestroy
		case flags&(unix.NLM_F_CREATE|unix.NLM_F_EXCL) != 0:
			event = eventNew
		}
		at := now
		if f.at != 0 {
			at = time.Unix(0, f.at)
		}
		t.handle(event, f, at)
		observe(f, event == eventDestroy, now)
		return true
	}
	for !e.closed.Load() {
		now = time.Now()
		n, err := e.read(handle)
		if err != nil {
			lost()
		}
		switch {
		case !flushAt.IsZero() && !now.Before(flushAt):
			flushAt = time.Time{}
			t.mu.Lock()
			flush()
			t.mu.Unlock()
		case n > 0 && flushAt.IsZero():
			flushAt = now.Add(flushDelay)
		}
		switch {
		case err != nil && err != unix.ENOBUFS:
			time.Sleep(flushDelay)
		case n > 0:
			time.Sleep(t.eventDelay())
		default:
			e.wait(flushAt)
		}
	}
	now = time.Now()
	_, _ = e.read(handle) // those of flows that a stop has just ended
	t.mu.Lock()
	defer t.mu.Unlock()
	flush()
}

// eventDelay returns how long events may gather now.
func (t *flowTable) eventDelay() time.Duration {
	t.mu.Lock()
	urgent := t.urgent
	t.mu.Unlock()
	if urgent() {
		return urgentEventDelay
	}
	return Patience
}

// flushDelay is how long records may wait to be written.
const flushDelay = 200 * time.Millisecond
