package eventloop

import (
	"fmt"
	"net/netip"
	"runtime/debug"
	"syscall"
	"unsafe"

	"golang.org/x/sys/unix"
)

const (
	// receiveBatch is how many messages, single datagrams or GRO batches, one system call returns. With batches of 8,
	// forwarding takes 0.73 of the CPU time that it takes with batches of one; 16, 32 and 64 are no better
	// (BenchmarkDatagramFlows, 32 clients with 8 datagrams in flight).
	receiveBatch = 32
	minFreeSlots = 8                // when fewer slots are free, the queue is sent to free all of them
	slotCount    = 2 * receiveBatch // messages received in an iteration before the queue has to be sent
	slotSize     = 1 << 16          // holds the largest datagram and the largest GRO batch
	// slotGap keeps the starts of slots in different cache sets. With a power of two between them, small datagrams would
	// evict each other.
	slotGap = 192
)

// mmsghdr is a message of recvmmsg(2) and sendmmsg(2): a single datagram, or a GRO or GSO batch.
type mmsghdr struct {
	header unix.Msghdr
	size   uint32
	_      [4]byte
}

// reset prepares a used header for the next message to receive.
func (m *mmsghdr) reset() {
	m.header.Namelen = uint32(unsafe.Sizeof(rawAddr{}.sa))
	m.header.Controllen = controlBufferSize
	m.header.Flags = 0
}

// slot is the space for one received message.
type slot struct {
	from    rawAddr
	vector  unix.Iovec
	control [controlBufferSize]byte
}

// Batcher receives and sends the datagrams of all sockets of one loop. They share its buffers: 4.2 MiB of address space, of
// which only the parts used so far take memory. All methods must be called on the loop.
//
// Datagrams are queued and sent at the end of the loop iteration. What many sockets have received for the same destination
// then takes one system call.
type Batcher struct {
	loop *Loop

	memory           []byte // the bytes of all slots
	slotBytes        int    // size of a slot
	batchSize        int    // slots passed to one system call
	used             int    // slots that queued datagrams may refer to
	slots            []slot
	headers          []mmsghdr // one for each slot
	connectedHeaders []mmsghdr // the same for dialled sockets, without space for the sender's address
	batch            []Datagram

	out    outbox
	errors errorReader
	gso    bool // the kernel supports GSO
	closed bool
}

// NewBatcher makes the batcher of l, on the loop or before it runs. A loop has one for all its sockets, so it returns an
// error until the previous one is closed. Close it before the loop.
func NewBatcher(l *Loop) (*Batcher, error) { return newBatcher(l, slotCount, receiveBatch, slotSize) }

func newBatcher(l *Loop, slots, batchSize, slotBytes int) (*Batcher, error) {
	if l.batcher != nil {
		return nil, fmt.Errorf("loop %d has a batcher already: share it, or close it first", l.id)
	}
	b := &Batcher{
		loop:             l,
		memory:           make([]byte, slots*(slotBytes+slotGap)),
		slotBytes:        slotBytes,
		batchSize:        batchSize,
		slots:            make([]slot, slots),
		headers:          make([]mmsghdr, slots),
		connectedHeaders: make([]mmsghdr, slots),
		batch:            make([]Datagram, 0, maxPerSocket),
		gso:              supportsGSO(),
	}
	for i := range b.slots {
		s, m := &b.slots[i], &b.headers[i]
		s.vector.Base = &b.memory[i*(slotBytes+slotGap)]
		s.vector.SetLen(slotBytes)
		m.header.Name = (*byte)(unsafe.Pointer(&s.from.sa))
		m.header.Iov, m.header.Iovlen = &s.vector, 1
		m.header.Control = &s.control[0]
		m.reset()
		b.connectedHeaders[i] = *m
		b.connectedHeaders[i].header.Name = nil
	}
	b.out.open()
	l.batcher = b
	return b, nil
}

// Loop returns the loop that the batcher belongs to.
func (b *Batcher) Loop() *Loop { return b.loop }

// Close sends what is queued. Sockets that are still open receive nothing more, and their handlers are not called: close
// them first. Closing twice does nothing.
func (b *Batcher) Close() {
	if b.closed {
		return
	}
	b.closed = true
	b.send()
	b.loop.batcher = nil
}

// connect connects fd to addr.
func (b *Batcher) connect(fd int, addr netip.AddrPort, from Origin) error {
	raw := &b.loop.addr
	if err := from.bind(raw, fd, addr); err != nil {
		return err
	}
	raw.set(addr)
	if err := raw.connect(fd); err != nil {
		return fmt.Errorf("connect: %w", err)
	}
	return nil
}

// read receives messages from d into the free slots. It returns the first slot used, the headers of the messages, and
// whether all slots offered were used.
func (b *Batcher) read(d *UDPConn) (first int, came []mmsghdr, full bool, errno syscall.Errno) {
	switch {
	case !b.out.usesSlots:
		b.used = 0
	case len(b.slots)-b.used < min(minFreeSlots, b.batchSize):
		b.send()
		b.used = 0
	}
	first = b.used
	messages := b.headers[first:min(first+b.batchSize, len(b.slots))]
	if d.socket == nil && !d.anyPort {
		messages = b.connectedHeaders[first : first+len(messages)]
	}
	n, _, errno := syscall.RawSyscall6(unix.SYS_RECVMMSG, uintptr(d.fd), uintptr(unsafe.Pointer(&messages[0])),
		uintptr(len(messages)), unix.MSG_DONTWAIT, 0, 0)
	if errno != 0 {
		return first, nil, false, errno
	}
	b.used += int(n)
	return first, messages[:n], int(n) == len(messages), 0
}

// deliver passes the received messages to d's receiver, and returns how many datagrams they held.
func (b *Batcher) deliver(d *UDPConn, first int, came []mmsghdr) (datagrams int) {
	gen := d.gen
	for i := range came {
		if d.gen == gen {
			datagrams += b.unpack(d, first+i, &came[i])
		}
		came[i].reset()
	}
	b.deliverBatch(d, gen)
	return datagrams
}

// unpack adds the datagrams of m, whose bytes are in slot i, to the batch.
func (b *Batcher) unpack(d *UDPConn, i int, m *mmsghdr) int {
	s := &b.slots[i]
	c := parseControl(s.control[:min(int(m.header.Controllen), controlBufferSize)])
	if c.hasOverflow {
		d.overflow = c.overflow
	}
	one := Datagram{Local: c.local}
	if d.anyPort {
		one.From = s.from.addrPort()
	}
	if d.socket != nil {
		one.From = s.from.addrPort()
		if !c.local.IsValid() && !d.socket.addr.Addr().IsUnspecified() {
			one.Local = d.socket.addr.Addr()
		}
	}
	start := i * (b.slotBytes + slotGap)
	rest := b.memory[start : start+min(int(m.size), b.slotBytes)]
	datagrams, gen := 1, d.gen
	for ; c.segment > 0 && len(rest) > c.segment; datagrams++ {
		one.Bytes, rest = rest[:c.segment:c.segment], rest[c.segment:]
		b.add(d, one)
		if d.gen != gen {
			return datagrams
		}
	}
	one.Bytes, one.Truncated = rest[:len(rest):len(rest)], m.header.Flags&unix.MSG_TRUNC != 0
	if one.Truncated {
		d.truncated++
	}
	b.add(d, one)
	return datagrams
}

// add appends a datagram to the batch, and delivers the batch when it is full.
func (b *Batcher) add(d *UDPConn, one Datagram) {
	b.batch = append(b.batch, one)
	if len(b.batch) == cap(b.batch) {
		b.deliverBatch(d, d.gen)
	}
}

// deliverBatch passes the batch to d's receiver, unless d was closed meanwhile.
func (b *Batcher) deliverBatch(d *UDPConn, gen uint32) {
	batch := b.batch
	b.batch = b.batch[:0]
	if len(batch) > 0 && d.gen == gen {
		d.callReceiver(batch)
	}
}

// recoverPanic counts and logs a panic of a callback.
func (b *Batcher) recoverPanic() {
	if cause := recover(); cause != nil {
		b.loop.panics.Add(1)
		b.loop.log.Error("receiver of datagrams panicked; the batch is dropped",
			"loop", b.loop.id, "panic", fmt.Sprint(cause), "stack", string(debug.Stack()))
	}
}
