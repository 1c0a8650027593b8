package nat

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"golang.org/x/sys/unix"
)

// flowMover gives each flow to the service that now has its local address. It changes the flow's mark, so the result
// outlasts the process. If that service does not adopt the flow, a TCP connection stays with its former service, and a
// UDP flow ends.
type flowMover struct {
	kernel     *kernel
	rules      *ruleset
	report     *reporter
	flows      *flowTable
	events     *eventFeed
	drainer    *drainer
	reconciler *reconciler

	next    time.Time       // of the next pass; zero if none is needed
	refused map[server]bool // the servers that have not adopted a connection to their service's address
}

// schedule requests a pass if flows may change their service under new rules. Call it before ruleset.setLoaded.
func (m *flowMover) schedule(want []Service, now time.Time) {
	loaded := byName(m.rules.loaded)
	for _, s := range want {
		before := loaded[s.Name]
		adoptsNow := func(addr netip.AddrPort) bool {
			return m.refused[server{encode(s.Name), addr}] && !slices.Contains(before.Adopting, addr)
		}
		if !slices.Equal(before.ownAddrs(), s.ownAddrs()) || slices.ContainsFunc(s.Adopting, adoptsNow) {
			m.next = now
		}
	}
}

// step moves flows if that is due, and returns the time until the next call. The servers whose flows are about to be
// ended adopt all flows, so that no client of a service stays on a server that the service has fenced.
func (m *flowMover) step(services []Service, ending []server, now time.Time) (wait time.Duration) {
	urgent := slices.ContainsFunc(ending, func(s server) bool { return m.refused[s] || !m.next.IsZero() })
	switch {
	case urgent:
	case m.next.IsZero():
		return checkInterval
	case now.Before(m.next):
		return m.next.Sub(now)
	}
	moved, err := m.move(indexOwners(services), ending)
	if err != nil {
		m.report.logError(fmt.Errorf("cannot move flows to their new entrypoints: %w", err))
	}
	if moved || err != nil { // the kernel does not acknowledge new marks, so another pass checks them
		m.next = now.Add(retryDelay)
		return retryDelay
	}
	m.next = time.Time{}
	return checkInterval
}

// move makes one pass over all flows.
func (m *flowMover) move(owners ownerIndex, ending []server) (moved bool, err error) {
	m.events.catchUp() // a late event would count its flow by the former mark
	m.refused = make(map[server]bool)
	var changes []markChange
	var stale []tuple
	err = m.kernel.eachFlow(func(fl *flow) {
		from, known := m.rules.marks.servers[fl.mark&numberMask]
		owner := owners.find(fl.protocol, fl.local)
		if !known || owner == nil || fl.state >= timeWait {
			return
		}
		to := server{owner.encodedName, from.addr}
		number := m.rules.marks.numbers[to]
		switch {
		case to == from: // marks.rename may have moved it
			m.flows.recount(fl)
		case number != 0 && (owner.adopts(fl.client.Addr(), to.addr) || slices.Contains(ending, to)):
			fl.mark = fl.mark&^numberMask | number
			changes = append(changes, markChange{tuple{fl.protocol, fl.server, fl.source}, fl.mark})
			m.flows.recount(fl)
			m.drainer.dumpAgain(from)
			m.drainer.dumpAgain(to)
			m.reconciler.requestPins()
		case fl.protocol == unix.IPPROTO_UDP:
			m.flows.expectDeletion(fl.mark&numberMask, time.Now())
			stale = append(stale, fl.tuple())
		default:
			m.refused[to] = true
		}
	})
	markErr := m.kernel.changeMarks(changes)
	deleteErr := m.kernel.deleteFlows(stale)
	return len(changes) > 0, errors.Join(err, markErr, deleteErr)
}

// adopts reports whether a service takes over another service's flow to a server.
func (s *Service) adopts(client netip.Addr, addr netip.AddrPort) bool {
	if s.Network == "udp" && s.provenBlocked[familyOf(addr.Addr()).index()] {
		return false
	}
	return slices.Contains(s.Adopting, addr) && s.Allowed.admit(client)
}

// ownAddrs returns the addresses whose flows belong to a service.
func (s *Service) ownAddrs() []netip.AddrPort {
	if len(s.Addrs) > 0 {
		return s.Addrs
	}
	return s.RelayedAddrs
}

// ownerIndex has services by protocol and local address.
type ownerIndex map[tuple]*addrOwner

type addrOwner struct {
	Service
	encodedName string
}

func indexOwners(services []Service) ownerIndex {
	index := make(ownerIndex)
	for _, s := range services {
		owner := &addrOwner{s, encode(s.Name)}
		for _, addr := range s.ownAddrs() {
			index[tuple{protocol: protocolOf(s.Network), to: addr}] = owner
		}
	}
	return index
}

// find returns the service that gets the clients of an address, or nil.
func (x ownerIndex) find(protocol byte, local netip.AddrPort) *addrOwner {
	for _, addr := range withWildcards(local) {
		if owner := x[tuple{protocol: protocol, to: addr}]; owner != nil {
			return owner
		}
	}
	return nil
}
