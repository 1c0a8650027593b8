package l4

import (
	"errors"
	"net/netip"
	"slices"
	"syscall"

	"github.com/weirlb/weir/internal/eventloop"
)

// socket is a listening socket of TCP or a receiving socket of UDP.
type socket interface {
	comparable
	Addr() netip.AddrPort
	SetPublicPort(uint16)
	FD() int
	DualStack() bool
	Copied() bool
	Close() error
}

// BoundSockets are sockets that are bound but not used yet: one per loop and address. Binding can fail, so a reload
// binds the sockets of all entrypoints before it changes anything.
type BoundSockets[S socket] struct {
	inUse   map[uint16]int // the server's number of bound sockets by port, for this protocol
	ports   []uint16       // ports that are counted in inUse
	addrs   []netip.AddrPort
	perLoop [][]S // by address; zero if an entrypoint owns the socket
	surplus [][]S // inherited sockets beyond one per loop and address; bind moves them to the end of perLoop
}

// Sockets belong to a TCP entrypoint, UDPSockets to a UDP entrypoint.
type (
	Sockets    = BoundSockets[*eventloop.ListenSocket]
	UDPSockets = BoundSockets[*eventloop.UDPSocket]
)

// Bind opens the sockets of a TCP entrypoint. An address without IP means all IPv4 and IPv6 addresses, [::] all IPv6
// addresses only. An address in use by another program is an error, even if that program allows sharing.
func (s *Server) Bind(addrs []netip.AddrPort) (*Sockets, error) {
	return s.bindTCP(eventloop.OpenListenSocket, eventloop.CheckTCPFree, addrs)
}

// BindAbsent is like Bind, but allows addresses that this host does not have.
func (s *Server) BindAbsent(addrs []netip.AddrPort) (*Sockets, error) {
	return s.bindTCP(eventloop.OpenAbsentListenSocket, eventloop.CheckAbsentTCPFree, addrs)
}

func (s *Server) bindTCP(open func(netip.AddrPort, bool) (*eventloop.ListenSocket, error), checkFree func(netip.AddrPort, bool) error, addrs []netip.AddrPort) (*Sockets, error) {
	return bind(network[*eventloop.ListenSocket]{open, checkFree, (*eventloop.ListenSocket).Copy, false, &s.inherited.tcp}, s.ports, len(s.workers), addrs)
}

// BindUDP opens the sockets of a UDP entrypoint like Bind: one address, or the ports of a range in order. Datagrams
// that arrive before OpenUDP wait in the kernel.
func (s *Server) BindUDP(addrs []netip.AddrPort) (*UDPSockets, error) {
	return s.bindUDP(eventloop.OpenUDPSocket, eventloop.CheckUDPFree, addrs)
}

// BindAbsentUDP is like BindUDP, but allows addresses that this host does not have.
func (s *Server) BindAbsentUDP(addrs []netip.AddrPort) (*UDPSockets, error) {
	return s.bindUDP(eventloop.OpenAbsentUDPSocket, eventloop.CheckAbsentUDPFree, addrs)
}

func (s *Server) bindUDP(open func(netip.AddrPort, bool) (*eventloop.UDPSocket, error), checkFree func(netip.AddrPort, bool) error, addrs []netip.AddrPort) (*UDPSockets, error) {
	s.trackLocalSockets()
	s.closeLingering(addrs)
	return bind(network[*eventloop.UDPSocket]{open, checkFree, (*eventloop.UDPSocket).Copy, true, &s.inherited.udp}, s.udpPorts, len(s.workers), addrs)
}

// network has the functions that open a socket of a protocol, check whether an address is free and copy a socket, and
// the inherited sockets.
type network[S socket] struct {
	open      func(addr netip.AddrPort, v6only bool) (S, error)
	checkFree func(addr netip.AddrPort, v6only bool) error
	copy      func(S) (S, error)
	keepLoops bool // inherited sockets of one loop stay together, because their flows do
	inherited *inheritedSockets[S]
}

func bind[S socket](n network[S], inUse map[uint16]int, loops int, addrs []netip.AddrPort) (*BoundSockets[S], error) {
	b := &BoundSockets[S]{inUse: inUse, perLoop: make([][]S, loops)}
	for _, addr := range addrs {
		if err := n.add(b, addr); err != nil {
			b.Close()
			return nil, err
		}
	}
	for i, more := range b.surplus {
		b.perLoop[i] = append(b.perLoop[i], more...)
	}
	b.surplus = nil
	return b, nil
}

// add opens the sockets of one address.
func (n network[S]) add(b *BoundSockets[S], addr netip.AddrPort) error {
	if sockets := n.takeInherited(addr); len(sockets) > 0 {
		return n.adopt(b, sockets)
	}
	if addr.Port() != 0 && b.inUse[addr.Port()] == 0 && !n.inherited.onPort(addr.Port()) {
		// Ports of this server are not checked: an entrypoint that changes its address is opened before the old one is
		// closed.
		if err := withDualStack(addr, n.checkFree); err != nil {
			return err
		}
	}
	for i := range b.perLoop {
		var socket S
		err := withDualStack(addr, func(addr netip.AddrPort, v6only bool) (err error) {
			socket, err = n.open(addr, v6only)
			return err
		})
		if err != nil {
			return err
		}
		addr = netip.AddrPortFrom(addr.Addr(), socket.Addr().Port()) // with port 0, all loops use the port that the kernel chose for the first
		b.perLoop[i] = append(b.perLoop[i], socket)
	}
	b.record(addr.Port())
	return nil
}

// record registers the address of the most recently added sockets.
func (b *BoundSockets[S]) record(port uint16) {
	b.addrs = append(b.addrs, b.perLoop[0][len(b.addrs)].Addr())
	b.ports = append(b.ports, port)
	b.inUse[port]++
}

// withDualStack calls do with the address. An address without IP becomes [::] for IPv6 and IPv4, or 0.0.0.0 if the
// kernel has no IPv6.
func withDualStack(addr netip.AddrPort, do func(addr netip.AddrPort, v6only bool) error) error {
	if addr.Addr().IsValid() {
		return do(addr, true)
	}
	err := do(netip.AddrPortFrom(netip.IPv6Unspecified(), addr.Port()), false)
	if errors.Is(err, syscall.EAFNOSUPPORT) {
		return do(netip.AddrPortFrom(netip.IPv4Unspecified(), addr.Port()), false)
	}
	return err
}

// Addrs returns the bound addresses, in the order given to Bind.
func (b *BoundSockets[S]) Addrs() []netip.AddrPort { return b.addrs }

// SetPublicPort declares that clients reach the only bound address through destination NAT from another port. Addrs, logs
// and PROXY headers then show that port. Call it before the entrypoint opens.
func (b *BoundSockets[S]) SetPublicPort(port uint16) {
	b.addrs[0] = netip.AddrPortFrom(b.addrs[0].Addr(), port)
	for _, socket := range slices.Concat(b.perLoop...) {
		socket.SetPublicPort(port)
	}
}

// Close closes the sockets that no entrypoint owns.
func (b *BoundSockets[S]) Close() {
	b.releasePorts()
	var taken S
	for _, sockets := range slices.Concat(b.perLoop, b.surplus) {
		for i, socket := range sockets {
			if socket != taken {
				_ = socket.Close() // no connection was accepted from it
				sockets[i] = taken // a second Close must not close a reused descriptor
			}
		}
	}
}

// releasePorts removes the ports from the server's count.
func (b *BoundSockets[S]) releasePorts() {
	for _, port := range b.ports {
		b.inUse[port]--
	}
	b.ports = nil
}
