package nat

import (
	"maps"
	"net/netip"
	"slices"
)

// pinService determines which flows of a service need pins, and which pins from other nodes apply here.
type pinService struct {
	name     string
	protocol byte
	addrs    addrSet
	hash     Hash
	keepPort bool
	pinsAll  bool // Service.TargetsVary
	differs  bool // Service.PeersDiffer
	allowed  AllowLists

	direct bool       // Service.Direct
	ip     netip.Addr // of all addrs, if direct

	bypassers map[netip.Addr]bool // only grows, or becomes nil

	marks   map[netip.AddrPort]uint32 // servers on which flows may continue, by serverKey
	targets []Target
	nominal []Target
	aliases map[netip.AddrPort]netip.AddrPort // Service.HashAddrs
	slots   [2][][]netip.AddrPort             // the server of each slot, by family, for targets and nominal; empty if random
}

type pinServer struct {
	service *pinService
	addr    netip.AddrPort
	// ambiguous means that addFailoverRules cannot tell from the server's packets which address the client uses.
	ambiguous bool
}

// canFailOver reports whether the translated flows of a service can continue on another node.
func (s Service) canFailOver() bool {
	return s.Floating && s.KeepClient && !s.Direct && len(s.Addrs) > 0
}

// hasPins reports whether the nodes replicate the flows of a service.
func (s Service) hasPins() bool { return s.canFailOver() || (s.Floating && isDirectTCP(s)) }

// movesConnections is canFailOver for TCP only.
func (s Service) movesConnections() bool { return s.canFailOver() && s.Network == "tcp" }

// pinsByDump reports whether new flows get their pins only from a conntrack dump.
func (s Service) pinsByDump() bool { return s.canFailOver() && (s.Network == "udp" || s.NoEvents) }

// pinServicesOf returns the services that have pins, and their servers by number. It reuses slots from before.
func pinServicesOf(all []Service, m *marks,
	before []*pinService) (services []*pinService, servers map[uint32]pinServer) {
	servers = make(map[uint32]pinServer)
	used := make(map[tuple]bool) // servers of earlier services
	previous := make(map[string]*pinService, len(before))
	for _, p := range before {
		previous[p.name] = p
	}
	for _, s := range all {
		if !s.hasPins() {
			continue
		}
		if s.Direct {
			s.Hash = s.dsrHash()
			if len(s.Nominal) == 0 {
				s.Nominal = s.Settled
			}
		}
		p := &pinService{
			name: s.Name, protocol: protocolOf(s.Network), addrs: addrSetOf(s), hash: s.Hash, keepPort: s.KeepPort,
			marks: make(map[netip.AddrPort]uint32), targets: s.Targets, nominal: s.Nominal, aliases: s.HashAddrs,
			allowed: s.Allowed, pinsAll: s.TargetsVary, bypassers: s.bypassers, direct: s.Direct, ip: s.Addrs[0].Addr(),
			differs: s.PeersDiffer,
		}
		p.fillSlots(previous[s.Name])
		at := s.Addrs[0]
		oneAddress := at.Addr().IsValid() && !at.Addr().IsUnspecified() && (len(s.Addrs) == 1 || s.KeepPort)
		add := func(addr netip.AddrPort, usable bool) {
			mark := m.of(server{encode(s.Name), addr})
			if _, known := servers[mark&numberMask]; known {
				return
			}
			ambiguous := false
			if !s.Direct {
				dest := tuple{protocol: p.protocol, to: s.destination(Target{Addr: addr}, at)}
				ambiguous = !oneAddress || used[dest]
				used[dest] = true
				mark |= keepClientFlag
			}
			servers[mark&numberMask] = pinServer{p, addr, ambiguous}
			if usable {
				p.marks[p.serverKey(addr)] = mark
			}
		}
		for _, t := range s.Targets {
			add(t.Addr, true)
		}
		for _, addr := range s.Inactive {
			add(addr, !s.hasFailed(addr) && !s.Withheld)
		}
		services = append(services, p)
	}
	return services, servers
}

func (p *pinService) serverKey(addr netip.AddrPort) netip.AddrPort {
	if p.keepPort {
		return netip.AddrPortFrom(addr.Addr(), 0)
	}
	return addr
}

// fillSlots reuses the slots of the service's previous version if it can. before may be nil.
func (p *pinService) fillSlots(before *pinService) {
	if before != nil && before.hash == p.hash && slices.Equal(before.targets, p.targets) &&
		slices.Equal(before.nominal, p.nominal) && maps.Equal(before.aliases, p.aliases) {
		p.slots = before.slots
		return
	}
	for i, f := range families {
		p.slots[i] = append(p.slots[i], serversBySlot(f.targets(p.targets), p.hash, p.aliases))
		if nominal := f.targets(p.nominal); len(nominal) > 0 {
			p.slots[i] = append(p.slots[i], serversBySlot(nominal, p.hash, p.aliases))
		}
	}
}

func serversBySlot(targets []Target, h Hash, aliases map[netip.AddrPort]netip.AddrPort) (servers []netip.AddrPort) {
	if h == Random && len(targets) > 1 {
		return nil
	}
	for _, i := range slotsOf(aliased(targets, aliases), h) {
		servers = append(servers, targets[i].Addr)
	}
	return servers
}

// needsPin reports whether another node might choose a different server for a client.
func (s pinServer) needsPin(client netip.AddrPort) bool {
	tables := s.service.slots[familyOf(client.Addr()).index()]
	always := s.ambiguous || s.service.pinsAll || s.service.bypassers[client.Addr()]
	return always || slices.ContainsFunc(tables, func(slots []netip.AddrPort) bool {
		return len(slots) == 0 || slots[slotOf(s.service.hash, client, len(slots))] != s.addr
	})
}

// pinsNewFlows reports whether new connections with direct server return may need pins.
func (p *pinService) pinsNewFlows() bool {
	tables := p.slots[familyOf(p.ip).index()]
	return len(p.targets) > 0 && (p.pinsAll || p.differs || !slices.Equal(tables[0], tables[len(tables)-1]))
}

func (p *pinService) has(flow tuple) bool {
	return flow.protocol == p.protocol && p.addrs.has(flow.to) && p.allowed.admit(flow.from.Addr())
}

// sameRoutes reports whether the same pins apply to two services, with the same marks.
func (p *pinService) sameRoutes(o *pinService) bool {
	return p.protocol == o.protocol && maps.Equal(p.addrs, o.addrs) && maps.Equal(p.marks, o.marks) &&
		p.allowed.equal(o.allowed)
}

// sameChoices reports whether two services choose the same servers.
func (p *pinService) sameChoices(o *pinService) bool {
	same := func(i int) bool { return slices.EqualFunc(p.slots[i], o.slots[i], slices.Equal) }
	sameReasons := p.pinsAll == o.pinsAll && p.differs == o.differs && len(p.bypassers) == len(o.bypassers)
	return p.hash == o.hash && sameReasons && same(0) && same(1)
}
