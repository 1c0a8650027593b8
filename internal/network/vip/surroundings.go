package vip

import (
	"maps"
	"net/netip"
	"slices"
	"time"
)

// neighborInterval is how often the kernel's neighbor table is read. Every round reads it until a host is known.
const neighborInterval = time.Second

// surroundings queries the witnesses and the other hosts on the networks of the addresses, and passes the results to the
// elector. The Manager's goroutine owns it.
type surroundings struct {
	m            *Manager
	networks     []network
	onNetwork    map[string][]netip.Addr // the addresses, by interface
	witnesses    witnesses
	neighborhood neighborhood
	started      time.Time
	queried      time.Time
	stopped      map[netip.Addr]*peer // see stoppedHosts

	neighbors     map[string][]netip.Addr // by interface
	neighborsRead time.Time
}

func newSurroundings(m *Manager) surroundings {
	return surroundings{
		m: m, started: time.Now(), neighbors: make(map[string][]netip.Addr),
		witnesses: witnesses{cluster: m.options.Addr, lastReply: make(map[netip.Addr]time.Time)},
	}
}

// update passes on the results, and starts a round of queries if one is due.
func (s *surroundings) update(now time.Time) {
	e := s.m.elector
	for name, addrs := range s.onNetwork {
		contact := Contact{Heard: s.m.host.lastHeard(name), Expected: s.neighborhood.expected(name)}
		for _, ip := range addrs {
			e.find(ip).contact = contact
		}
	}
	if s.witnesses.delayed(now.Sub(s.queried)) {
		return
	}
	e.isolation.WitnessState = s.witnesses.state(now)
	s.witnesses.ignored = e.isolation.ignored
	for name, addrs := range s.onNetwork {
		connectivity := s.witnesses.connectivity(name, now)
		for _, ip := range addrs {
			e.SetConnectivity(ip, connectivity)
		}
	}
	if now.Sub(s.queried) >= witnessInterval-tickInterval/2 {
		s.survey(now)
	}
}

// survey starts a round of queries.
func (s *surroundings) survey(now time.Time) {
	s.queried = now
	for _, ip := range s.targets(now) {
		s.query(ip, now)
	}
	s.m.elector.surveyDue = false
}

// targets returns the hosts to query in a round.
func (s *surroundings) targets(now time.Time) []netip.Addr {
	e := s.m.elector
	// A node that stops querying counts as deaf, and would lose its addresses to a peer that it has not heard yet.
	hasPeers := len(e.peers) > 0 || (s.m.options.HadPeers && now.Sub(s.started) < forgetAfter)
	if !hasPeers && e.owned == len(e.addrs) && len(s.witnesses.configured) == 0 { // nothing is left to decide
		s.neighborhood = neighborhood{}
		return nil
	}
	reread := now.Sub(s.neighborsRead) >= neighborInterval
	if reread {
		s.neighborsRead = now
	}
	for i, n := range s.networks {
		if reread || !s.neighborhood.knowsHosts(n.name) {
			s.readNeighbors(n)
		}
		s.networks[i].neighbors = s.neighbors[n.name]
	}
	proposed, alone := e.proposals(now), now.Sub(e.lastHeartbeat) >= aloneAfter || e.surveyDue
	all := append(s.witnesses.round(s.networks, proposed, now), s.neighborhood.round(s.networks, proposed, alone, now)...)
	s.stopped = s.stoppedHosts(now)
	all = slices.AppendSeq(all, maps.Keys(s.stopped))
	slices.SortFunc(all, netip.Addr.Compare)
	return slices.Compact(all)
}

func (s *surroundings) query(ip netip.Addr, began time.Time) {
	s.witnesses.inFlight++
	s.m.running.Go(func() {
		answered, err := s.m.host.query(Address{IP: ip}, macAddr{})
		s.m.deliver(func(now time.Time) {
			s.witnesses.inFlight--
			if slices.Contains(s.witnesses.configured, ip) {
				s.m.logError("send an ARP or NDP query for", Address{IP: ip}, err)
				s.witnesses.recordError(ip, err, now)
			}
			if p := s.stopped[ip]; p != nil {
				p.host.record(answered, s.m.elector.timers.grace, now)
			}
			if answered {
				s.witnesses.recordReply(ip, now)
				s.neighborhood.recordReply(ip, now)
			} else {
				s.witnesses.recordMiss(began)
			}
		})
	})
}

// readNeighbors updates the known hosts of a network in the background.
func (s *surroundings) readNeighbors(n network) {
	s.m.running.Go(func() {
		// Keep the old list: a cut-off host soon loses its neighbor entries, just when they are needed.
		if found := s.m.host.neighbors(n); len(found) > 0 {
			s.m.deliver(func(time.Time) { s.neighbors[n.name] = found })
		}
	})
}

// setNetworks takes the networks of the addresses from the host.
func (s *surroundings) setNetworks(addrs []Address) {
	s.networks = nil
	s.onNetwork = make(map[string][]netip.Addr)
	for _, a := range addrs {
		n, ok := s.m.host.network(a)
		if ok && s.onNetwork[n.name] == nil {
			s.networks = append(s.networks, n)
		}
		s.onNetwork[n.name] = append(s.onNetwork[n.name], a.IP)
	}
	maps.DeleteFunc(s.neighbors, func(name string, _ []netip.Addr) bool { return s.onNetwork[name] == nil })
}
