package nat

import (
	"encoding/binary"
	"sync/atomic"
	"time"

	"github.com/google/nftables/expr"
	"golang.org/x/sys/unix"
)

// events are the kernel's events of this package's flows: when they begin, when TCP has ended, and when the kernel forgets them. One goroutine
// reads them. The runtime's poller, which would wake the process up for each, does not know them.
type events struct {
	fd     int
	stop   int // readable after Close
	closed atomic.Bool
	batch  *eventBatch
	flow   flow // the one that do of read gets
}

// Events of 100,000 connections a minute wait here while the process is busy. What does not fit is found by the next comparison.
const eventBuffer = 8 << 20

// Patience is how long events may gather before they are read. To wake up costs as much as to count dozens of connections.
const Patience = 20 * time.Millisecond

// haste takes the place of Patience while a server may soon have as many connections as it may.
const haste = time.Millisecond

func openEvents() (*events, error) {
	fd, err := netfilterSocket(1<<(unix.NFNLGRP_CONNTRACK_NEW-1) | 1<<(unix.NFNLGRP_CONNTRACK_UPDATE-1) | 1<<(unix.NFNLGRP_CONNTRACK_DESTROY-1))
	if err != nil {
		return nil, err
	}
	if unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUFFORCE, eventBuffer) != nil {
		_ = unix.SetsockoptInt(fd, unix.SOL_SOCKET, unix.SO_RCVBUF, eventBuffer) // smaller than asked for, perhaps
	}
	filter := eventFilter()
	_ = unix.SetsockoptSockFprog(fd, unix.SOL_SOCKET, unix.SO_ATTACH_FILTER, &unix.SockFprog{Len: uint16(len(filter)), Filter: &filter[0]}) // saves time only
	stop, err := unix.Eventfd(0, unix.EFD_CLOEXEC|unix.EFD_NONBLOCK)
	if err != nil {
		_ = unix.Close(fd)
		return nil, err
	}
	return &events{fd: fd, stop: stop, batch: newEventBatch()}, nil
}

// Close ends the reading. The reader then calls free.
func (e *events) Close() {
	e.closed.Store(true)
	_, _ = unix.Write(e.stop, []byte{1, 0, 0, 0, 0, 0, 0, 0})
}

func (e *events) free() {
	_ = unix.Close(e.fd)
	_ = unix.Close(e.stop)
}

// read calls do for each event that has come, and returns how many there were. An error of ENOBUFS means that some are lost.
func (e *events) read(do func(kind, flags uint16, f *flow) bool) (n int, err error) {
	for {
		some, err := e.batch.receive(e.fd)
		switch err {
		case nil:
		case unix.EAGAIN:
			return n, nil
		case unix.EINTR:
			continue
		default:
			return n, err
		}
		for i := range some {
			_, _ = eachMessage(e.batch.event(i), &e.flow, do) // events are no errors
		}
		if n += some; some < eventsAtOnce {
			return n, nil
		}
	}
}

// wait waits until there are events, until Close, or until a time if that is not zero.
func (e *events) wait(until time.Time) {
	timeout := -1
	if !until.IsZero() {
		timeout = max(0, int(time.Until(until)/time.Millisecond)) + 1
	}
	_, _ = unix.Poll([]unix.PollFd{{Fd: int32(e.fd), Events: unix.POLLIN}, {Fd: int32(e.stop), Events: unix.POLLIN}}, timeout) // fails when a signal comes
}

// askForEvents says which events a new flow has. Without that it would have none where net.netfilter.nf_conntrack_events is 0. Where
// that is 2, the default, it has none all the same while no process of the machine reads events.
func askForEvents(s Service) []expr.Any {
	const isNew, destroyed, stateOfTCP = 1 << 0, 1 << 2, 1 << 5 // from linux/netfilter/nf_conntrack_common.h
	wanted := uint32(isNew | destroyed | stateOfTCP)
	if s.NoEvents {
		wanted = 0
	}
	return []expr.Any{
		&expr.Immediate{Register: registers, Data: binary.NativeEndian.AppendUint32(nil, wanted)},
		&expr.Ct{Key: expr.CtKeyEVENTMASK, Register: registers, SourceRegister: true},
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
	both := uint32(number(binary.NativeEndian.AppendUint16(nil, unix.NLM_F_CREATE|unix.NLM_F_EXCL)))
	deleted := uint32(number(binary.NativeEndian.AppendUint16(nil, flowDelete)))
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

// follow enters events in the ledger until these are closed. lost is called when some are lost, and settle soon after some have come.
func (l *ledger) follow(e *events, lost, settle func(), observe func(f *flow, gone bool, now time.Time)) {
	var now, settleAt time.Time // settleAt is zero if there is nothing to settle
	enter := func(kind, flags uint16, f *flow) bool {
		c := changed
		switch {
		case kind == flowDelete:
			c = forgotten
		case flags&(unix.NLM_F_CREATE|unix.NLM_F_EXCL) != 0:
			c = begun
		}
		at := now
		if f.at != 0 {
			at = time.Unix(0, f.at)
		}
		l.handle(c, f, at)
		observe(f, c == forgotten, now)
		return true
	}
	for !e.closed.Load() {
		now = time.Now()
		n, err := e.read(enter)
		if err != nil {
			lost()
		}
		switch {
		case !settleAt.IsZero() && !now.Before(settleAt):
			settleAt = time.Time{}
			l.mu.Lock()
			settle()
			l.mu.Unlock()
		case n > 0 && settleAt.IsZero():
			settleAt = now.Add(settleAfter)
		}
		switch {
		case err != nil && err != unix.ENOBUFS:
			time.Sleep(settleAfter)
		case n > 0:
			time.Sleep(l.patience())
		default:
			e.wait(settleAt)
		}
	}
	now = time.Now()
	_, _ = e.read(enter) // those of flows that a stop has just ended
	l.mu.Lock()
	defer l.mu.Unlock()
	settle()
}

// patience returns how long events may gather now.
func (l *ledger) patience() time.Duration {
	l.mu.Lock()
	urgent := l.urgent
	l.mu.Unlock()
	if urgent() {
		return haste
	}
	return Patience
}

// settleAfter is how long records may wait to be written.
const settleAfter = 200 * time.Millisecond
