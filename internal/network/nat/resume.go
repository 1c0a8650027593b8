package nat

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/google/nftables"
)

// A flow has no pin only if the hash over the nominal targets leads to its server. A connection that moves here without
// a pin is therefore placed by that hash. The hash over the current targets would be wrong if a server was drained or
// got another weight, and the owner died before it had sent the pins for that change.

// closingServers holds the servers whose connections are being closed. Such a connection must not resume when its
// client sends again.
type closingServers map[server]bool

// update records the requests to close connections, and forgets the servers that are targets again or removed.
func (c closingServers) update(services []Service, ended []server, drains []drainRequest) {
	for _, d := range drains {
		c[d.server] = !d.until.IsZero()
	}
	for _, s := range ended {
		c[s] = true
	}
	index := byEncodedName(services)
	maps.DeleteFunc(c, func(e server, _ bool) bool {
		s := index[e.service]
		return !slices.Contains(s.Inactive, e.addr) || s.hasTarget(e.addr)
	})
}

// setResumable sets Service.resumable.
func (c closingServers) setResumable(services []Service) {
	for i, s := range services {
		services[i].resumable = nil
		// Without events, new connections have no pins for seconds, and the current targets fit them better.
		if !s.canFailOver() || s.Network != "tcp" || s.Hash == Random || s.NoEvents ||
			slices.Equal(sorted(s.Nominal), sorted(s.Targets)) {
			continue
		}
		for _, t := range s.Nominal {
			if !slices.Contains(s.Down, t.Addr) && !c[server{encode(s.Name), t.Addr}] {
				services[i].resumable = append(services[i].resumable, t.Addr)
			}
		}
	}
}

func (s Service) hasTarget(addr netip.AddrPort) bool {
	return slices.ContainsFunc(s.Targets, func(t Target) bool { return t.Addr == addr })
}

// withResumable returns the services with their resumable servers among the targets, for the rules that recognize
// packets from servers.
func withResumable(services []Service) []Service {
	services = slices.Clone(services)
	for i, s := range services {
		for _, addr := range s.resumable {
			if !s.hasTarget(addr) {
				services[i].Targets = append(slices.Clip(services[i].Targets), Target{Addr: addr, Weight: 1})
			}
		}
	}
	return services
}

// resume adds the rule that places open connections by the hash over the nominal targets. If that server is not
// resumable, the next rule chooses another one, which resets the connection.
func (b *batch) resume(chain *nftables.Chain, s Service, f family) {
	nominal := f.targets(s.Nominal)
	marks := make([][]byte, len(nominal))
	var elements []nftables.SetElement
	for i, t := range nominal {
		if slices.Contains(s.resumable, t.Addr) {
			marks[i] = native32(b.markOf(s, t))
			elements = append(elements, serverElement(marks[i], t.Addr))
		}
	}
	if len(elements) == 0 {
		return
	}
	servers := b.serverMap(f, "resumable_"+f.name+"_"+encode(s.Name))
	slots := b.slotMap("nominal_" + f.name + "_" + encode(s.Name))
	b.AddSet(servers, elements)
	b.AddComputedSet(slots, slotValues{aliased(nominal, s.HashAddrs), marks, s.Hash})
	b.Rule(chain, f.match(), hasFlags(tcpSYN, 0), s.translation(f, slots, slotCount(nominal, s.Hash), servers))
}
