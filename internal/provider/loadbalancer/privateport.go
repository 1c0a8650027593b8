package loadbalancer

import (
	"errors"
	"net/netip"
	"slices"
)

// On a Node, the sockets of Services have private ports, so that the Node's own servers keep theirs. The range is above
// Linux's ephemeral ports, and its size is a prime, so that round numbers do not collide.
const (
	firstPrivatePort = 61000
	privatePorts     = 4523
)

// bind returns the address of the socket for a port. All nodes choose the same. The name of the entrypoint has the public
// port.
func (t *translator) bind(a *sharedAddress, p servicePort) (netip.AddrPort, error) {
	if t.Node == "" {
		return netip.AddrPortFrom(a.IP, p.Port), nil
	}
	if a.bound == nil {
		a.bound = make(map[Port]bool)
	}
	for i := range privatePorts {
		private := portOf(p.Protocol, uint16(firstPrivatePort+(int(p.Port)+i)%privatePorts))
		if !a.bound[private] && !a.exposes(private.Number) {
			a.bound[private] = true
			return netip.AddrPortFrom(a.IP, private.Number), nil
		}
	}
	return netip.AddrPort{}, errors.New("its address has too many ports; share the address among fewer Services")
}

func (a *sharedAddress) exposes(port uint16) bool {
	return slices.ContainsFunc(a.holders, func(s *service) bool {
		return slices.ContainsFunc(s.Spec.Ports, func(p servicePort) bool { return p.Port == port })
	})
}

// isPrivate reports whether an endpoint may be a private port. weir would not detect a loop through it.
func (t *translator) isPrivate(e endpoint) bool {
	a := t.addrs[e.addr.Addr()]
	return a != nil && e.addr.Port() >= firstPrivatePort && !a.exposes(e.addr.Port())
}
