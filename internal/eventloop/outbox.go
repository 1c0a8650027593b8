package eventloop

import (
	"net/netip"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	outboxSize     = 256     // messages queued on a loop before they are sent at once
	sendBatch      = 64      // messages passed to one system call
	copyBufferSize = 1 << 16 // bytes of queued datagrams that had to be copied
	noMessage      = -1      // index that stands for no message
)

// With GSO and GRO (UDP_SEGMENT, UDP_GRO) the kernel handles several datagrams of one size to one peer as a single message.
// Forwarding then takes, relative to the CPU time without them, 0.08 to 0.09 when peers across a veth send and receive
// batches of 32, 0.75 to 0.88 when they send and receive 32 single datagrams at a time, 0.82 to 0.89 on loopback with 8
// single datagrams at a time, and about the same when datagrams arrive one by one (BenchmarkDatagramBatches,
// BenchmarkDatagramFlows).
const (
	maxGSOSegments = 64    // datagrams in a GSO batch: UDP_MAX_SEGMENTS of the first kernels with UDP_SEGMENT
	maxGSOBytes    = 65000 // bytes in a GSO batch: slightly less than an IP packet holds
)

// outgoing is a queued message in contiguous memory: one datagram, or several of the same size, of which the last may be
// shorter.
type outgoing struct {
	base    *byte // nil if size is 0
	size    int32
	segment int32 // size of each datagram except the last
	count   int32 // number of datagrams
	next    int32 // next message of the same socket, or noMessage
	to      netip.AddrPort
	from    netip.Addr
}

// canAppend reports whether p directly follows o in memory and can become its last datagram.
func (o *outgoing) canAppend(p []byte, to netip.AddrPort, from netip.Addr) bool {
	n := int32(len(p))
	return n > 0 && n <= o.segment && o.size == o.segment*o.count && o.count < maxGSOSegments && o.size+n <= maxGSOBytes &&
		uintptr(unsafe.Pointer(unsafe.SliceData(p))) == uintptr(unsafe.Pointer(o.base))+uintptr(o.size) &&
		o.to == to && o.from == from
}

// span is the part of a socket's queue that is sent as one message.
type span struct {
	first int32
	outs  int32 // number of consecutive queue entries
	count int32 // number of datagrams
}

// loss is a send error that was not reported to its handler yet.
type loss struct {
	d   *UDPConn
	gen uint32
	to  netip.AddrPort
	n   int
	err unix.Errno
}

// outbox holds the datagrams to be sent at the end of the loop iteration, as one linked list for each socket.
type outbox struct {
	queue       []outgoing
	sockets     []*UDPConn // sockets that have messages in the queue, or had
	copies      []byte     // queued datagrams that are not in a slot
	usesSlots   bool       // the queue refers to bytes in the slots
	losses      []loss
	spareLosses []loss // memory for the next losses

	// Arguments of sendmmsg.
	messages []mmsghdr
	spans    []span
	peers    []rawAddr
	controls [][controlBufferSize]byte
	vectors  []unix.Iovec
	part     unix.Iovec // a datagram of a GSO batch that is sent singly
}

func (o *outbox) open() {
	*o = outbox{
		queue:    make([]outgoing, 0, outboxSize),
		copies:   make([]byte, 0, copyBufferSize),
		messages: make([]mmsghdr, sendBatch),
		spans:    make([]span, sendBatch),
		peers:    make([]rawAddr, sendBatch),
		controls: make([][controlBufferSize]byte, sendBatch),
		vectors:  make([]unix.Iovec, outboxSize),
	}
}

// enqueue adds a datagram to d's list.
func (b *Batcher) enqueue(d *UDPConn, p []byte, to netip.AddrPort, from netip.Addr) {
	o := &b.out
	switch lent := b.inSlots(p); {
	case len(p) > copyBufferSize:
		b.recordLoss(d, to, 1, unix.EMSGSIZE)
		return
	case lent && d.tail != noMessage && !d.noGSO && o.queue[d.tail].canAppend(p, to, from):
		o.queue[d.tail].size += int32(len(p))
		o.queue[d.tail].count++
		return
	case len(o.queue) == outboxSize || (!lent && len(o.copies)+len(p) > copyBufferSize):
		b.send()
		fallthrough
	default:
		o.usesSlots = o.usesSlots || lent
		if !lent {
			start := len(o.copies)
			o.copies = append(o.copies, p...)
			p = o.copies[start:]
		}
	}
	b.append(d, outgoing{
		base: unsafe.SliceData(p), size: int32(len(p)), segment: int32(len(p)), count: 1, next: noMessage, to: to, from: from,
	})
}

// inSlots reports whether p is in the slots, where it stays unchanged until the next batch is received.
func (b *Batcher) inSlots(p []byte) bool {
	at, start := uintptr(unsafe.Pointer(unsafe.SliceData(p))), uintptr(unsafe.Pointer(&b.memory[0]))
	return len(p) > 0 && at >= start && at < start+uintptr(len(b.memory))
}

// append adds a message to d's list.
func (b *Batcher) append(d *UDPConn, one outgoing) {
	o := &b.out
	number := int32(len(o.queue))
	o.queue = append(o.queue, one)
	if d.head == noMessage {
		d.head = number
		o.sockets = append(o.sockets, d)
	} else {
		o.queue[d.tail].next = number
	}
	d.tail = number
}

// flush sends the queue at the end of an iteration and reports losses. What the handlers send in reply waits for the next
// iteration, so that they cannot keep the loop from serving other events.
func (b *Batcher) flush() {
	b.send()
	if len(b.out.losses) == 0 {
		return
	}
	b.reportLosses()
	if len(b.out.queue)+len(b.out.losses) > 0 && b.loop.Post(func() {}) != nil {
		b.send() // the loop is closing; further losses are not reported
	}
}

// reportLosses calls the handlers of the sockets that have lost datagrams.
func (b *Batcher) reportLosses() {
	losses := b.out.losses
	b.out.losses, b.out.spareLosses = b.out.spareLosses[:0], nil
	for _, l := range losses {
		if l.d.gen == l.gen {
			l.d.reportLost(l.to, l.n, l.err)
		}
	}
	clear(losses)
	b.out.spareLosses = losses[:0]
}

// send sends the whole queue.
func (b *Batcher) send() {
	o := &b.out
	for i, d := range o.sockets {
		o.sockets[i] = nil
		b.flushOne(d)
	}
	o.sockets, o.queue, o.copies, o.usesSlots = o.sockets[:0], o.queue[:0], o.copies[:0], false
}

// flushOne sends d's list.
func (b *Batcher) flushOne(d *UDPConn) {
	next := d.head
	d.head, d.tail = noMessage, noMessage
	for next != noMessage {
		var messages int
		messages, next = b.compose(d, next)
		if !b.transmit(d, messages) {
			b.dropRest(d, next)
			return
		}
	}
}

// compose fills messages from d's list, starting at next. It returns how many, and the first entry that is left.
func (b *Batcher) compose(d *UDPConn, next int32) (messages int, rest int32) {
	for vectors := 0; next != noMessage && messages < sendBatch; messages++ {
		s := b.joinGSO(d, next, vectors)
		b.fillHeader(d, messages, s)
		b.out.messages[messages].header.Iov = &b.out.vectors[vectors]
		b.out.messages[messages].header.SetIovlen(int(s.outs))
		b.out.spans[messages] = s
		vectors += int(s.outs)
		for range s.outs {
			next = b.out.queue[next].next
		}
	}
	return messages, next
}

// joinGSO combines as many entries as possible, starting at first, into one GSO message. It writes their bytes to the I/O
// vectors from v on.
func (b *Batcher) joinGSO(d *UDPConn, first int32, v int) span {
	o := &b.out
	head := &o.queue[first]
	s := span{first: first}
	total := int32(0)
	for next := first; next != noMessage; next = o.queue[next].next {
		e := &o.queue[next]
		if s.outs > 0 && !b.canJoin(d, head, e, s.count, total) {
			break
		}
		o.vectors[v] = unix.Iovec{Base: e.base, Len: uint64(e.size)}
		v++
		s.outs++
		s.count += e.count
		total += e.size
	}
	return s
}

// canJoin reports whether e can follow in a GSO message that starts with head and has count datagrams and total bytes so
// far.
func (b *Batcher) canJoin(d *UDPConn, head, e *outgoing, count, total int32) bool {
	if d.noGSO || total != head.segment*count || count+e.count > maxGSOSegments || total+e.size > maxGSOBytes {
		return false
	}
	alike := e.segment == head.segment || (e.count == 1 && e.segment < head.segment)
	return alike && e.size > 0 && e.to == head.to && e.from == head.from
}

// fillHeader sets the destination and source address and the segment size of message i.
func (b *Batcher) fillHeader(d *UDPConn, i int, s span) {
	o := &b.out
	head, h := &o.queue[s.first], &o.messages[i].header
	h.Name, h.Namelen = nil, 0
	if d.socket != nil || d.anyPort {
		peer := &o.peers[i]
		if to := head.to; d.ipv6 && to.Addr().Is4() {
			peer.set(netip.AddrPortFrom(netip.AddrFrom16(to.Addr().As16()), to.Port()))
		} else {
			peer.set(to)
		}
		h.Name, h.Namelen = (*byte)(unsafe.Pointer(&peer.sa)), peer.length
	}
	size := 0
	if head.from.IsValid() {
		size = putLocal(o.controls[i][:], head.from, d.ipv6)
	}
	if s.count > 1 {
		size += putSegment(o.controls[i][size:], int(head.segment))
	}
	h.Control = &o.controls[i][0]
	h.SetControllen(size)
}

// transmit sends n messages. It returns false if the send buffer is full; the remaining messages are then dropped.
func (b *Batcher) transmit(d *UDPConn, n int) bool {
	told := -1 // message before which an error of earlier datagrams was returned
	for done := 0; done < n; {
		sent, errno := sendMessages(d.fd, b.out.messages[done:n])
		switch s := b.out.spans[done]; {
		case errno == 0:
			done += sent
			continue
		case told != done && d.socket == nil && isICMPError(errno):
			told = done
			if !d.queuesErrors {
				b.recordLoss(d, netip.AddrPort{}, 0, errno)
			}
			continue // this message was not tried yet
		case isBufferFull(errno):
			b.dropSpans(d, done, n, errno)
			return false
		case s.count > 1 && isGSOError(errno):
			if !b.sendSingly(d, done) {
				b.dropSpans(d, done+1, n, unix.EAGAIN)
				return false
			}
		default:
			b.recordLoss(d, b.out.queue[s.first].to, int(s.count), errno)
		}
		done++
	}
	return true
}

// isICMPError reports whether errno was caused by an ICMP message about an earlier datagram (RFC 1122 §4.1.3.3, icmp(7)).
func isICMPError(errno unix.Errno) bool {
	switch errno {
	case unix.ECONNREFUSED, unix.EHOSTUNREACH, unix.ENETUNREACH, unix.EHOSTDOWN, unix.ENOPROTOOPT, unix.EPROTO:
		return true
	}
	return false
}

// sendSingly sends the datagrams of GSO message i one by one. It returns false if the send buffer is full. The kernel has
// rejected the message because its datagrams exceed the path MTU, and only single ones are fragmented, or because the
// interface does not support GSO. A dialled socket remembers this, because its path stays the same.
func (b *Batcher) sendSingly(d *UDPConn, i int) bool {
	d.noGSO = d.socket == nil
	o := &b.out
	s, m := o.spans[i], o.messages[i:i+1]
	h := &m[0].header
	h.Iov = &o.part
	h.SetIovlen(1)
	h.SetControllen(int(h.Controllen) - controlAlign(controlHeader+segmentSize)) // remove the segment size, which is the last control message
	next := s.first
	for range s.outs {
		e := &o.queue[next]
		next = e.next
		for at := int32(0); at < e.size; at += e.segment {
			o.part = unix.Iovec{Base: (*byte)(unsafe.Add(unsafe.Pointer(e.base), at)), Len: uint64(min(e.segment, e.size-at))}
			if _, errno := sendMessages(d.fd, m); isBufferFull(errno) {
				b.recordLoss(d, e.to, int(s.count), errno)
				return false
			} else if errno != 0 {
				b.recordLoss(d, e.to, 1, errno)
			}
			s.count--
		}
	}
	return true
}

// isBufferFull reports whether errno means that no datagram can be sent now.
func isBufferFull(errno unix.Errno) bool { return errno == unix.EAGAIN || errno == unix.ENOBUFS }

// isGSOError reports whether errno can mean that only GSO failed, so that the datagrams can be sent singly.
func isGSOError(errno unix.Errno) bool {
	return errno == unix.EINVAL || errno == unix.EMSGSIZE || errno == unix.EIO
}

// dropRest drops the rest of d's list, starting at next.
func (b *Batcher) dropRest(d *UDPConn, next int32) {
	for ; next != noMessage; next = b.out.queue[next].next {
		b.recordLoss(d, b.out.queue[next].to, int(b.out.queue[next].count), unix.EAGAIN)
	}
}

// dropSpans drops messages i to n-1.
func (b *Batcher) dropSpans(d *UDPConn, i, n int, errno unix.Errno) {
	for _, s := range b.out.spans[i:n] {
		b.recordLoss(d, b.out.queue[s.first].to, int(s.count), errno)
	}
}

// recordLoss counts n datagrams that could not be sent and stores the error for d's handler.
func (b *Batcher) recordLoss(d *UDPConn, to netip.AddrPort, n int, errno unix.Errno) {
	d.unsent += uint32(n)
	if d.sendErrors == nil {
		return
	}
	if last := len(b.out.losses) - 1; last >= 0 {
		if l := &b.out.losses[last]; l.d == d && l.gen == d.gen && l.to == to && l.err == errno {
			l.n += n
			return
		}
	}
	if len(b.out.losses) < outboxSize {
		b.out.losses = append(b.out.losses, loss{d: d, gen: d.gen, to: to, n: n, err: errno})
	}
}

// sendMessages calls sendmmsg and returns how many messages the kernel accepted: at least one if there is no error.
func sendMessages(fd int32, messages []mmsghdr) (int, unix.Errno) {
	for {
		n, _, errno := syscall.RawSyscall6(unix.SYS_SENDMMSG, uintptr(fd), uintptr(unsafe.Pointer(&messages[0])),
			uintptr(len(messages)), unix.MSG_DONTWAIT, 0, 0)
		if errno != unix.EINTR {
			return int(n), errno
		}
	}
}
