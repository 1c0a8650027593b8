package vip

import (
	"net/netip"
	"slices"
	"time"
)

// A network that filters source addresses drops forwarded packets, so a takeover cannot be undone without ending
// sessions. To find out in advance, a node asks its peers for pairs of probes: one from a foreign address, and one from
// the peer's own. Loss and firewalls affect both.

const (
	// A round requests probePairs pairs. It takes minProbePairs without the foreign probe to prove a filter.
	probePairs    = 10
	minProbePairs = 8
	// After a peer arrives, the pause between rounds grows from minProbePause to maxProbePause.
	minProbePause   = 15 * time.Second
	maxProbePause   = 5 * time.Minute
	maxProbeTargets = 8
	maxProbeSenders = 16 // goroutines
)

// probeCount counts the probes that one address has received from one peer.
type probeCount struct{ own, foreign int }

// isFiltered returns the result of a round. In doubt, that is the previous result.
func isFiltered(counts []probeCount, previous bool) bool {
	doubt := len(counts) == 0
	for _, c := range counts {
		if c.foreign == 0 && c.own >= minProbePairs {
			return true
		}
		doubt = doubt || c.foreign == 0
	}
	return doubt && previous
}

// sourceCheck schedules the rounds, and passes their results to the elector. The Manager's goroutine owns it.
type sourceCheck struct {
	m        *Manager
	running  bool
	arrivals int // Elector.arrivals at the last round
	began    time.Time
	pause    time.Duration
	senders  int
}

// update starts a round if one is due.
func (s *sourceCheck) update(now time.Time) {
	e := s.m.elector
	if s.arrivals != e.arrivals {
		s.pause = 0
	}
	responds := func(p *peer) bool { return e.reportOf(p).listsSessions() && (p.sees(e.id) || p.peersFull()) }
	if s.running || e.timers.configured != 0 || now.Sub(s.began) < s.pause || !slices.ContainsFunc(e.live(now), responds) {
		return
	}
	s.running = true
	s.arrivals = e.arrivals
	s.began = now
	s.pause = min(max(4*s.pause, minProbePause), maxProbePause)
	targets := s.targets()
	s.m.running.Go(func() {
		var counts []probeCount
		for ip, device := range targets {
			found, err := collectProbes(s.m.ctx, device, ip, s.m.options.Send)
			if err != nil {
				s.m.options.Log.Debug("cannot test for a filter of source addresses", "error", err)
			}
			counts = append(counts, found...)
		}
		s.m.deliver(func(time.Time) { s.finish(counts) })
	})
}

// targets returns an address of this host, with its interface, for each network and IP version that needs forwarding.
func (s *sourceCheck) targets() map[netip.Addr]string {
	all := make(map[netip.Addr]string)
	for _, n := range s.m.surroundings.networks {
		for _, ip := range s.m.surroundings.onNetwork[n.name] {
			a := s.m.elector.find(ip)
			i := slices.IndexFunc(n.own, func(p netip.Prefix) bool { return p.Addr().Is4() == ip.Is4() })
			if i >= 0 && a.mac != (macAddr{}) && a.canDrain() && len(all) < maxProbeTargets {
				all[n.own[i].Addr()] = n.name
			}
		}
	}
	return all
}

func (s *sourceCheck) finish(counts []probeCount) {
	s.running = false
	t := &s.m.elector.timers
	before := t.filtered
	t.setFiltered(isFiltered(counts, before))
	switch {
	case t.filtered && !before:
		s.m.options.Log.Warn("the network drops the packets that nodes forward to each other, so moving a virtual IP "+
			"ends its sessions, and a failover waits longer; allow all source addresses on the nodes' network ports",
			"timeout", t.timeout.String())
	case before && !t.filtered:
		s.m.options.Log.Info("the network delivers the packets that nodes forward to each other again")
	}
}

// respond sends a pair of probes to a peer on one of this node's networks.
func (s *sourceCheck) respond(r probeRequest) {
	networks := s.m.surroundings.networks
	i := slices.IndexFunc(networks, func(n network) bool { return n.contains(r.to.Addr()) })
	if i < 0 || s.senders >= maxProbeSenders {
		return
	}
	device, self := networks[i].name, s.m.elector.id
	s.senders++
	s.m.running.Go(func() {
		_ = sendProbes(device, self, r) // a missing pair proves nothing
		s.m.deliver(func(time.Time) { s.senders-- })
	})
}
