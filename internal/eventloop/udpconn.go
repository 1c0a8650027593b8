package eventloop

import (
	"fmt"
	"net/netip"

	"golang.org/x/sys/unix"
)

const (
	// maxPerSocket is how many datagrams the loop reads from one socket before it serves the others again.
	maxPerSocket = 256
	// maxPerIteration is how many it reads from all sockets in one iteration, so that TCP connections do not wait long.
	maxPerIteration = 64 * maxPerSocket
)

// Datagram is a received datagram.
type Datagram struct {
	Bytes     []byte         // 0 to 65,527 bytes, valid during Received only
	From      netip.AddrPort // the sender
	Local     netip.Addr     // address to reply from; not set on a dialled socket
	Truncated bool           // it was larger than a slot, which no datagram on a real network is
}

// Receiver handles the datagrams of a socket.
type Receiver interface {
	// Received is called on the loop with at least one datagram. The batch and its bytes belong to the loop and are valid
	// during the call only, so copy what you keep. Bytes of the batch that are passed to Send or SendTo are not copied and
	// must not be changed afterwards. Received may close any socket; the rest of a closed socket's datagrams is dropped.
	Received(d *UDPConn, batch []Datagram)
}

// SendErrorHandler is called when datagrams could not be sent, as far as the kernel reports it.
type SendErrorHandler interface {
	// Lost is called on the loop when n datagrams to the given peer were dropped because of err. On a dialled socket, to is
	// not set, and n is 0 if err comes from the network (ECONNREFUSED after an ICMP message, RFC 1122 §4.1.3.3) and so
	// concerns datagrams sent earlier. EAGAIN and ENOBUFS mean that the send buffer is full, EMSGSIZE that the datagram is
	// too large, EPERM that a packet filter rejects it. Lost may close the socket and send.
	Lost(d *UDPConn, to netip.AddrPort, n int, err error)
}

// UDPConn is a UDP socket on a loop: a bound one, which exchanges datagrams with any peer, or a dialled one with a single
// peer. Embed it in the object that represents it. Its zero value is ready for Open or Dial. It has no buffers of its own:
// a dialled socket takes its 88 bytes, 16 in the loop's table, and what the kernel needs.
type UDPConn struct {
	batcher    *Batcher
	receiver   Receiver
	sendErrors SendErrorHandler
	socket     *UDPSocket // nil if dialled
	fd         int32
	head       int32  // first and last queued message, as indexes in the batcher's outbox; -1 = none
	tail       int32  // see head
	gen        uint32 // incremented for each reuse of this object
	overflow   uint32 // datagrams that the kernel dropped, modulo 2^32
	truncated  uint32 // datagrams received truncated
	unsent     uint32 // datagrams that could not be sent
	open       bool
	ipv6       bool // addresses are passed in the IPv6 form
	noGSO      bool // send datagrams singly, because the path to the peer or the interface does not support GSO
	shared     bool // another process may have the descriptor as well
	held       bool // see Hold
	anyPort    bool // see DialHost

	queuesErrors bool // receiveErrors reports ICMP errors, although other calls return them too
	wantsGRO     bool // GRO is enabled after the first event, because many dialled sockets are closed by then
}

// Open opens d on a bound socket, which d owns from now on. sendErrors may be nil.
func (d *UDPConn) Open(b *Batcher, socket *UDPSocket, r Receiver, sendErrors SendErrorHandler) error {
	d.begin(b, socket.fd, r, sendErrors)
	d.socket, d.ipv6, d.shared = socket, socket.ipv6, true
	if socket.copied {
		return nil // the loop of the original reads it
	}
	if err := d.watch(); err != nil {
		return fmt.Errorf("listen on %s/udp: %w", socket.addr, err)
	}
	return nil
}

// Dial opens d on a new socket connected to addr.
// Nothing is sent: a peer that does not listen causes ECONNREFUSED later. Each socket with an address of this machine takes
// one of about 28,000 local ports (net.ipv4.ip_local_port_range). When none is left, the error is EAGAIN. sendErrors may be nil.
func (d *UDPConn) Dial(b *Batcher, addr netip.AddrPort, from Origin, r Receiver, sendErrors SendErrorHandler) error {
	return d.dial(b, addr, from, r, sendErrors)
}

// DialHost does the same for a peer whose port is not known yet: d receives from all ports of the host, with the sender in
// Datagram.From. SendTo says where a datagram goes, until Settle chooses the port.
func (d *UDPConn) DialHost(b *Batcher, host netip.Addr, from Origin, r Receiver, sendErrors SendErrorHandler) error {
	err := d.dial(b, netip.AddrPortFrom(host, 0), from, r, sendErrors) // the kernel takes port 0 for all
	d.anyPort = err == nil
	return err
}

// Settle connects a socket of DialHost to one port, after which it is like one of Dial. An error closes it.
func (d *UDPConn) Settle(peer netip.AddrPort) error {
	if !d.anyPort {
		return nil
	}
	d.batcher.flushOne(d) // what is queued has its own destination
	d.anyPort = false
	raw := &d.batcher.loop.addr
	raw.set(peer)
	if err := raw.connect(int(d.fd)); err != nil {
		d.Close()
		return fmt.Errorf("connect to %s/udp: %w", peer, err)
	}
	return nil
}

// Settled reports whether d has a single peer.
func (d *UDPConn) Settled() bool { return !d.anyPort }

func (d *UDPConn) dial(b *Batcher, addr netip.AddrPort, from Origin, r Receiver, sendErrors SendErrorHandler) error {
	fd, err := datagramSocket(addr.Addr())
	for err != nil && b.loop.freedFD(err) {
		fd, err = datagramSocket(addr.Addr())
	}
	if err == nil {
		fd, err = b.loop.leaveReserve(fd)
	}
	if err != nil {
		return fmt.Errorf("dial %s/udp: %w", addr, err)
	}
	if err := b.connect(fd, addr, from); err != nil {
		_ = unix.Close(fd)
		return fmt.Errorf("dial %s/udp: %w", addr, err)
	}
	d.begin(b, fd, r, sendErrors)
	d.queueErrors(addr.Addr())
	d.wantsGRO = true
	if err := d.watch(); err != nil {
		return fmt.Errorf("dial %s/udp: %w", addr, err)
	}
	return nil
}

func (d *UDPConn) begin(b *Batcher, fd int, r Receiver, sendErrors SendErrorHandler) {
	*d = UDPConn{batcher: b, receiver: r, sendErrors: sendErrors, fd: int32(fd), head: noMessage, tail: noMessage, gen: d.gen + 1, open: true, noGSO: !b.gso}
}

func (d *UDPConn) watch() error {
	watch := d.batcher.loop.watchReads
	if d.socket != nil {
		watch = d.batcher.loop.watchEntrypoint
	}
	if err := watch(int(d.fd), d); err != nil {
		d.Close()
		return err
	}
	return nil
}

// Batcher returns the batcher that the socket belongs to.
func (d *UDPConn) Batcher() *Batcher { return d.batcher }

// IsOpen reports whether the socket is open.
func (d *UDPConn) IsOpen() bool { return d.open }

// Addr returns the bound address. For a dialled socket it makes a system call.
func (d *UDPConn) Addr() netip.AddrPort {
	switch {
	case !d.open:
		return netip.AddrPort{}
	case d.socket != nil:
		return d.socket.addr
	}
	addr := &d.batcher.loop.addr
	if addr.localName(int(d.fd)) != nil {
		return netip.AddrPort{}
	}
	return addr.addrPort()
}

// Overflowed returns how many datagrams the kernel has dropped because the loop did not read them in time, modulo 2^32. The
// count is updated with each datagram received. It is always 0 for dialled sockets.
func (d *UDPConn) Overflowed() uint32 { return d.overflow }

// Truncated returns how many datagrams were received truncated, modulo 2^32.
func (d *UDPConn) Truncated() uint32 { return d.truncated }

// Unsent returns how many datagrams given to Send or SendTo could not be sent, modulo 2^32.
func (d *UDPConn) Unsent() uint32 { return d.unsent }

// GrowBuffers gives a dialled socket kernel buffers of the size that bound sockets have, as far as the system allows. Use
// it for a socket that carries the datagrams of many clients.
func (d *UDPConn) GrowBuffers() {
	if d.open {
		_ = unix.SetsockoptInt(int(d.fd), unix.SOL_SOCKET, unix.SO_RCVBUF, datagramBuffer)
		_ = unix.SetsockoptInt(int(d.fd), unix.SOL_SOCKET, unix.SO_SNDBUF, datagramBuffer)
	}
}

// Send queues a datagram for the peer of a dialled socket. The queue is sent at the end of the loop iteration, or earlier
// when it is full. If the kernel's send buffer is full then, the datagram is dropped and counted. p is copied, unless it is
// part of a batch passed to Received. On a closed socket Send does nothing.
func (d *UDPConn) Send(p []byte) {
	if d.open {
		d.batcher.enqueue(d, p, netip.AddrPort{}, netip.Addr{})
	}
}

// SendTo queues a datagram on a bound socket, or one of DialHost, as Send does, for the peer `to` with the source address from, such as a
// received datagram's From and Local. With the zero value of from the kernel chooses the source address. It is ignored on a
// socket bound to a single address.
func (d *UDPConn) SendTo(p []byte, to netip.AddrPort, from netip.Addr) {
	if !d.open {
		return
	}
	if d.socket == nil || !d.socket.addr.Addr().IsUnspecified() {
		from = netip.Addr{}
	}
	d.batcher.enqueue(d, p, to, from)
}

// Close sends what is queued and closes the socket. Received and Lost are not called any more. Closing twice does nothing.
func (d *UDPConn) Close() {
	if !d.open {
		return
	}
	d.sendErrors = nil
	d.batcher.flushOne(d)
	d.open = false
	d.gen++
	if d.shared {
		d.batcher.loop.closeShared(int(d.fd))
	} else {
		d.batcher.loop.closeWatched(int(d.fd))
	}
	d.receiver, d.socket = nil, nil
}

// event reads what has arrived. What the receiver sends to other sockets goes out at the end of the loop iteration.
func (d *UDPConn) event(events uint32) {
	if d.batcher.closed {
		d.batcher.loop.unwatch(int(d.fd)) // the event of an entrypoint would repeat
		return
	}
	if events&unix.EPOLLERR != 0 && !d.receiveErrors() {
		return
	}
	d.receive(min(maxPerSocket, maxPerIteration/d.batcher.loop.eventCount))
	if d.open && d.wantsGRO {
		d.wantsGRO = false
		_ = unix.SetsockoptInt(int(d.fd), enableGRO.level, enableGRO.option, enableGRO.value)
	}
}

// receive reads until the socket is empty or `left` datagrams were read. A batch that is not full means that it is empty,
// which saves a call that returns EAGAIN; later datagrams cause a new event.
func (d *UDPConn) receive(left int) {
	gen := d.gen
	for left > 0 {
		first, came, full, err := d.batcher.read(d)
		switch err {
		case 0:
			left -= d.batcher.deliver(d, first, came)
			if d.gen != gen || !full {
				return
			}
		case unix.EAGAIN:
			return
		case unix.EINTR:
		default:
			left -= receiveBatch // the call returned the socket's pending error, not its datagrams
			if !d.queuesErrors {
				d.reportLost(netip.AddrPort{}, 0, err)
			}
			if d.gen != gen {
				return
			}
		}
	}
	d.batcher.loop.rearmReads(int(d.fd))
}

// reportLost calls the SendErrorHandler and recovers from its panics.
func (d *UDPConn) reportLost(to netip.AddrPort, n int, err unix.Errno) {
	if d.sendErrors == nil {
		return
	}
	defer d.batcher.recoverPanic()
	d.sendErrors.Lost(d, to, n, err)
}

// callReceiver passes a batch to the receiver. A panic there drops this batch only, because other clients use the socket
// too.
func (d *UDPConn) callReceiver(batch []Datagram) {
	defer d.batcher.recoverPanic()
	d.receiver.Received(d, batch)
}
