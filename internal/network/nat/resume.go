package nat

import (
	"maps"
	"net/netip"
	"slices"

	"github.com/google/nftables"
	"github.com/google/nftables/expr"
)

// A flow has no pin only if the hash over the nominal targets leads to its server. A connection that moves here without
// a pin is therefore placed by that hash. The hash over the current targets would be wrong if a server was drained or
// got another weight, and the owner died before it had sent the pins for that change.

// closingServers holds the servers whose connections are being closed. Such a connection must not resume when its
// client sends again.
type closingServers map[server]bool

// update records the requests to close connections, and forgets the servers that are targets again or removed.
func (c closingServers) update(services []Service, ended []server, drains []drainRequest) {
	index := byEncodedName(services)
	for _, d := range drains {
		if !index[d.server.service].Direct { // direct server return closes no connection before the deadline
			c[d.server] = !d.until.IsZero()
		}
	}
	for _, s := range ended {
		c[s] = true
	}
	maps.DeleteFunc(c, func(e server, _ bool) bool {
		s := index[e.service]
		return !slices.Contains(s.Inactive, e.addr) || s.hasTarget(e.addr)
	})
}

// setContinuing sets Service.continuing.
func (c closingServers) setContinuing(services []Service) {
	for i, s := range services {
		services[i].continuing = nil
		if !s.hasPins() {
			continue
		}
		targets := s.targetSet()
		for _, addr := range slices.Concat(s.Adopting, s.Suspect) {
			if !targets[addr] && !s.hasFailed(addr) && !c[server{encode(s.Name), addr}] {
				services[i].continuing = append(services[i].continuing, addr)
				targets[addr] = true // an ejected server is in both lists
			}
		}
	}
}

func (s Service) hasTarget(addr netip.AddrPort) bool {
	return slices.ContainsFunc(s.Targets, func(t Target) bool { return t.Addr == addr })
}

func (s Service) targetSet() addrSet {
	set := make(addrSet, len(s.Targets))
	for _, t := range s.Targets {
		set[t.Addr] = true
	}
	return set
}

// hasFailed reports whether a server is proven down, so that no flow from another node may continue on it.
func (s Service) hasFailed(addr netip.AddrPort) bool {
	return slices.Contains(s.Down, addr) && !slices.Contains(s.Suspect, addr)
}

// withContinuing returns the services with their continuing servers among the targets, for the rules that recognize
// packets from servers.
func withContinuing(services []Service) []Service {
	services = slices.Clone(services)
	for i, s := range services {
		targets := slices.Clone(s.Targets)
		for _, addr := range s.continuing {
			if !s.Direct && !s.hasTarget(addr) {
				targets = append(targets, Target{Addr: addr, Weight: 1})
			}
		}
		services[i].Targets = targets
	}
	return services
}

// resume adds the rules that place the TCP connections of other nodes that have no pin here. If none applies, the rule
// for new connections chooses a server, or this host gets the connection and resets it.
func (b *batch) resume(chain *nftables.Chain, s Service, f family) {
	if !s.movesConnections() {
		return
	}
	if s.Withheld {
		b.Rule(chain, f.match(), hasFlags(tcpSYN, 0), verdict(expr.VerdictDrop))
		return
	}
	// Without events, new connections have no pins for seconds, and the current targets fit them better.
	useNominal := (!s.NoEvents || len(s.Targets) == 0) && !slices.Equal(sorted(s.Nominal), sorted(s.Targets))
	if useNominal && s.Hash != Random {
		healthy := slices.AppendSeq(slices.Clone(s.continuing), maps.Keys(s.targetSet()))
		healthy = slices.DeleteFunc(healthy, func(addr netip.AddrPort) bool { return slices.Contains(s.Suspect, addr) })
		b.resumeOn(chain, "resumable_", s, f, healthy)
	}
	b.awaitPins(chain, s, f)
	// A connection that began after its nominal server had failed has a pin by now.
	if useNominal && (s.Hash != Random || len(s.Nominal) == 1) && (len(s.Suspect) > 0 || len(s.Targets) == 0) {
		b.resumeOn(chain, "suspect_", s, f, s.continuing)
	}
}

// resumeOn adds a rule that places open connections by the hash over the nominal targets, if that selects one of some
// servers.
func (b *batch) resumeOn(chain *nftables.Chain, prefix string, s Service, f family, addrs []netip.AddrPort) {
	slots, n := b.nominalSlots(prefix, s, f, addrs)
	if slots == nil {
		return
	}
	var elements []nftables.SetElement
	for _, t := range f.targets(s.Nominal) {
		if slices.Contains(addrs, t.Addr) {
			elements = append(elements, serverElement(native32(b.markOf(s, t)), t.Addr))
		}
	}
	servers := b.serverMap(f, prefix+f.name+"_"+encode(s.Name))
	b.AddSet(servers, elements)
	b.Rule(chain, f.match(), hasFlags(tcpSYN, 0), s.translation(f, slots, n, servers))
}

// nominalSlots adds a map with the slots that some servers have among the n slots of the nominal targets. It returns nil
// if the map would be empty.
func (b *batch) nominalSlots(prefix string, s Service, f family, addrs []netip.AddrPort) (slots *nftables.Set, n int) {
	nominal := f.targets(s.Nominal)
	marks := make([][]byte, len(nominal))
	for i, t := range nominal {
		if slices.Contains(addrs, t.Addr) {
			marks[i] = native32(b.markOf(s, t))
		}
	}
	if !slices.ContainsFunc(marks, func(mark []byte) bool { return mark != nil }) {
		return nil, 0
	}
	slots = b.slotMap(prefix + "slots_" + f.name + "_" + encode(s.Name))
	b.addSlots(slots, slotValues{aliased(nominal, s.HashAddrs), marks, s.Hash})
	return slots, slotCount(nominal, s.Hash)
}
