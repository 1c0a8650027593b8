package l4

import (
	"net/netip"
	"slices"
	"unsafe"

	"github.com/weirlb/weir/internal/eventloop"
)

// maxBacklogBytes limits the memory of a udpBacklog in a flood.
const maxBacklogBytes = 16 << 20

// udpBacklog holds the datagrams that have arrived while a reload replaces an entrypoint's sockets.
type udpBacklog struct {
	datagrams []backlogDatagram
	bytes     int
}

type backlogDatagram struct {
	eventloop.Datagram
	port uint16 // the local port
	loop int    // the loop that forwards the datagram
}

// Received implements eventloop.Receiver.
func (b *udpBacklog) Received(socket *eventloop.UDPConn, batch []eventloop.Datagram) {
	for _, g := range batch {
		b.add(backlogDatagram{Datagram: g, port: socket.Addr().Port()})
	}
}

// add keeps a copy of a datagram, unless the backlog is full.
func (b *udpBacklog) add(g backlogDatagram) {
	if b.bytes < maxBacklogBytes {
		b.bytes += int(unsafe.Sizeof(g)) + len(g.Bytes)
		g.Bytes = slices.Clone(g.Bytes)
		b.datagrams = append(b.datagrams, g)
	}
}

// forward handles the datagrams of a listener's loop as if its sockets had received them.
func (b *udpBacklog) forward(d *udpListener) {
	for _, g := range b.datagrams {
		at := int(g.port) - int(d.sockets[0].Addr().Port())
		if g.loop == d.worker.loop.ID() && at >= 0 && at < len(d.sockets) {
			d.sockets[at].Received(nil, []eventloop.Datagram{g.Datagram})
		}
	}
}

// PassDatagrams gives the datagrams that DetachFlows has found unread to the entrypoints that replace from. successor
// returns the entrypoint for a local address, or nil. Call SteerFlows and Resume for those entrypoints afterward.
func PassDatagrams(from *UDPEntrypoint, successor func(local netip.AddrPort) *UDPEntrypoint) {
	for _, g := range from.backlog.datagrams {
		if to := successor(netip.AddrPortFrom(g.Local, g.port)); to != nil {
			to.backlog.add(g)
		}
	}
	from.backlog = udpBacklog{}
}
