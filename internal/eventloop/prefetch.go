package eventloop

import "golang.org/x/sys/unix"

const (
	prefetchSlots = 2 * ringEntries
	prefetchSize  = smallBuffer
)

// Values of Conn.slot. Those in between are the numbers of slots.
const (
	noSlot     = 0
	noPrefetch = prefetchSlots + 1 // the last read was large, so the next one is likely to exceed a slot
)

// prefetcher reads several connections with one system call, before their handlers run. A slot stands for the front of
// the socket's queue: it stays with its connection until it is read or the connection is closed. Without a free slot,
// connections read with plain system calls.
type prefetcher struct {
	slots [prefetchSlots + 1]prefetchSlot
	free  []uint8
	batch [ringEntries]ringOp
	round uint64 // counts the calls of prefetch
}

type prefetchSlot struct {
	space  []byte
	unread []byte
	err    error // follows unread; the kernel reports an error only once
	// emptied is the round in which the read has emptied the socket, or 0. In later rounds, the event for further bytes
	// may have passed.
	emptied uint64
}

func (p *prefetcher) open() {
	for n := uint8(1); n <= prefetchSlots; n++ {
		p.slots[n].space, p.free = make([]byte, prefetchSize), append(p.free, n)
	}
}

// prefetch reads the connections that are waiting for the bytes that at most ringEntries events announce.
func (l *Loop) prefetch(events []unix.EpollEvent) {
	p := &l.reads
	p.round++
	if l.ring == nil || len(events) < minBatch {
		return
	}
	batch := p.batch[:0]
	for _, e := range events {
		s, ok := l.watcher(int(e.Fd)).(*Conn)
		if ok && e.Events&^unix.EPOLLOUT == unix.EPOLLIN && s.awaitsMessage() && len(p.free) > 0 {
			s.slot, p.free = p.free[len(p.free)-1], p.free[:len(p.free)-1]
			batch = append(batch, ringOp{conn: s, data: p.slots[s.slot].space, result: notRun})
		}
	}
	if len(batch) >= minBatch {
		l.ring.run(ringOpRecv, batch)
	}
	for _, t := range batch {
		t.finishRead(p)
	}
	clear(batch)
}

func (s *Conn) awaitsMessage() bool {
	return s.slot == noSlot && !s.readable && !s.connecting && !s.hangup && !s.eof
}

func (t ringOp) finishRead(p *prefetcher) {
	slot := &p.slots[t.conn.slot]
	switch n := t.result; {
	case n > 0:
		slot.unread = t.data[:n]
		if n < prefetchSize {
			slot.emptied = p.round
		}
	case n == 0, n == notRun, n == -int32(unix.EAGAIN): // a plain read finds out the same
		t.conn.releaseSlot()
	default:
		slot.err = unix.Errno(-n)
	}
}

// prefetched returns the connection's slot, or nil.
func (s *Conn) prefetched() *prefetchSlot {
	if s.slot == noSlot || s.slot == noPrefetch {
		return nil
	}
	return &s.loop.reads.slots[s.slot]
}

func (s *Conn) releaseSlot() {
	if slot := s.prefetched(); slot != nil {
		slot.unread, slot.err, slot.emptied = nil, nil, 0
		s.loop.reads.free = append(s.loop.reads.free, s.slot)
		s.slot = noSlot
	}
}

// recv reads from the connection's slot and then from its socket, as if both were one queue. In particular, a short
// read means that an event follows for further bytes.
func (s *Conn) recv(p []byte) (n int, err error) {
	slot := s.prefetched()
	if slot == nil {
		if n, err = recv(int(s.fd), p); n >= prefetchSize {
			s.slot = noPrefetch
		} else if n > 0 {
			s.slot = noSlot
		}
		return n, err
	}
	if err := slot.err; err != nil {
		s.releaseSlot()
		return -1, err
	}
	n = copy(p, slot.unread)
	if slot.unread = slot.unread[n:]; len(slot.unread) > 0 {
		return n, nil
	}
	if n < len(p) && slot.emptied != s.loop.reads.round {
		more, err := recv(int(s.fd), p[n:])
		if err != nil && err != unix.EAGAIN {
			slot.err, s.hangup = err, true
			return n, nil
		}
		n += max(more, 0)
	}
	s.releaseSlot()
	if n >= prefetchSize {
		s.slot = noPrefetch
	}
	return n, nil
}
