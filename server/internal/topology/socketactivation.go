package topology

import (
	"fmt"
	"net/netip"
	"slices"

	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
)

// UseSockets makes each entrypoint listen on the sockets from systemd that have its name, instead of on its address.
// Call it before the first plan is applied.
func (t *Topology) UseSockets(sockets system.Sockets, first *plan.Plan) {
	t.inherited.sockets = sockets
	for _, s := range sockets {
		if e, ok := first.Entrypoints[s.Name]; !ok || s.UDP != (e.UDP != nil) {
			t.log.Warn("a socket from systemd is not used", "name", s.Name, "port", s.Addr.Port(), "udp", s.UDP,
				"remedy", "set FileDescriptorName= to the name of an entrypoint with the same protocol")
		}
	}
}

// addrsToBind returns the addresses of an entrypoint. It gives the engine the entrypoint's sockets from systemd, which
// the engine then uses instead of binding these addresses.
func (i *inheritance) addrsToBind(engine *l4.Server, name string, p plan.Entrypoint) (all []netip.AddrPort, err error) {
	for _, s := range i.sockets {
		if s.Name != name || s.UDP != (p.UDP != nil) {
			continue
		}
		all = append(all, s.Addr)
		same := func(a netip.AddrPort) bool { return a == s.Addr || (!s.Addr.IsValid() && a.Port() == s.Addr.Port()) }
		if slices.ContainsFunc(i.addrs[name], same) {
			continue // the engine has the socket from the predecessor
		}
		fd, err := s.Dup()
		if err == nil {
			_, err = engine.Inherit([]l4.PassedSocket{{FD: fd, UDP: s.UDP}})
		}
		if err != nil {
			return nil, fmt.Errorf("socket %s from systemd: %w", name, err)
		}
	}
	if all == nil {
		return i.addrs.of(name, p.BoundAddrs()), nil
	}
	return all, nil
}
