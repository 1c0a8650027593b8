package l4

import (
	"cmp"
	"errors"
	"maps"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/eventloop"
)

// PassedSocket is a socket of an entrypoint on its way to the process that replaces this one.
type PassedSocket struct {
	FD   int
	UDP  bool
	Loop int // the loop that serves it in the old process
}

// inheritedByProtocol are the sockets that another process has passed and no entrypoint has bound yet.
type inheritedByProtocol struct {
	tcp inheritedSockets[*eventloop.ListenSocket]
	udp inheritedSockets[*eventloop.UDPSocket]
}

// inheritedSockets holds sockets by port and IP address.
type inheritedSockets[S socket] map[uint16]map[netip.Addr][]inheritedSocket[S]

type inheritedSocket[S socket] struct {
	socket S
	loop   int
}

// Inherit keeps sockets of another process for Bind and BindUDP, which use them instead of opening new ones, and
// returns their addresses. It closes sockets that are not listening, and reports them in the error.
func (s *Server) Inherit(sockets []PassedSocket) ([]netip.AddrPort, error) {
	addrs := make([]netip.AddrPort, len(sockets))
	var errs []error
	for i, p := range sockets {
		var err error
		if p.UDP {
			addrs[i], err = s.inherited.udp.add(p, eventloop.InheritUDPSocket)
		} else {
			addrs[i], err = s.inherited.tcp.add(p, eventloop.InheritListenSocket)
		}
		errs = append(errs, err)
	}
	return addrs, errors.Join(errs...)
}

// DropInherited closes the inherited sockets that no entrypoint has bound, and returns their former descriptors.
func (s *Server) DropInherited() []int {
	return append(s.inherited.tcp.drop(), s.inherited.udp.drop()...)
}

func (l *inheritedSockets[S]) add(p PassedSocket, open func(fd int) (S, error)) (netip.AddrPort, error) {
	socket, err := open(p.FD)
	if err != nil {
		eventloop.CloseDescriptor(p.FD)
		return netip.AddrPort{}, err
	}
	if *l == nil {
		*l = make(inheritedSockets[S])
	}
	ip, port := socket.Addr().Addr(), socket.Addr().Port()
	if (*l)[port] == nil {
		(*l)[port] = make(map[netip.Addr][]inheritedSocket[S])
	}
	(*l)[port][ip] = append((*l)[port][ip], inheritedSocket[S]{socket, p.Loop})
	return socket.Addr(), nil
}

func (l *inheritedSockets[S]) drop() (closed []int) {
	for _, byIP := range *l {
		for _, sockets := range byIP {
			for _, i := range sockets {
				closed = append(closed, i.socket.FD())
				_ = i.socket.Close() // the other process still has it
			}
		}
	}
	*l = nil
	return closed
}

// onPort reports whether there is a socket on a port. Another one can then be bound there.
func (l inheritedSockets[S]) onPort(port uint16) bool {
	return len(l[port]) > 0
}

// takeInherited removes and returns the sockets of a configured address, in the order of their former loops.
func (n network[S]) takeInherited(addr netip.AddrPort) (taken []inheritedSocket[S]) {
	byIP, ips := (*n.inherited)[addr.Port()], []netip.Addr{addr.Addr()}
	if !addr.Addr().IsValid() {
		ips = slices.SortedFunc(maps.Keys(byIP), netip.Addr.Compare)
	}
	for _, ip := range ips {
		sockets := byIP[ip]
		delete(byIP, ip)
		for _, i := range sockets {
			if isBoundTo(i.socket, addr) {
				taken = append(taken, i)
			} else {
				byIP[ip] = append(byIP[ip], i)
			}
		}
	}
	slices.SortStableFunc(taken, func(a, b inheritedSocket[S]) int { return cmp.Compare(a.loop, b.loop) })
	return taken
}

// isBoundTo reports whether a socket is what withDualStack opens for addr.
func isBoundTo[S socket](s S, addr netip.AddrPort) bool {
	if addr.Addr().IsValid() {
		return s.Addr() == addr && !s.DualStack()
	}
	return s.Addr().Port() == addr.Port() && (s.DualStack() || s.Addr().Addr() == netip.IPv4Unspecified())
}

// adopt adds the inherited sockets of one address. The other process may have had more loops, or fewer: a loop may get
// several sockets, so that none is without a reader, and one without a socket gets a copy.
func (n network[S]) adopt(b *BoundSockets[S], sockets []inheritedSocket[S]) error {
	byLoop := make([][]S, len(b.perLoop))
	for i, s := range sockets {
		if n.keepLoops {
			i = max(s.loop, 0)
		}
		byLoop[i%len(byLoop)] = append(byLoop[i%len(byLoop)], s.socket)
	}
	if b.surplus == nil {
		b.surplus = make([][]S, len(b.perLoop))
	}
	for i, list := range byLoop {
		if len(list) == 0 {
			copied, err := n.copy(sockets[i%len(sockets)].socket)
			if err != nil {
				return err
			}
			list = []S{copied}
		}
		b.perLoop[i] = append(b.perLoop[i], list[0])
		b.surplus[i] = append(b.surplus[i], list[1:]...)
	}
	b.record(sockets[0].socket.Addr().Port())
	return nil
}
