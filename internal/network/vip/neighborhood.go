package vip

import (
	"net/netip"
	"slices"
	"time"
)

const (
	// A node verifies every verifyInterval that one host responds. It tries all hosts every searchInterval if none does.
	verifyInterval = 5 * time.Second
	searchInterval = time.Second
)

// neighborhood selects the hosts whose responses show that this node's network works while no heartbeats arrive. Not
// every host responds to queries, so silence counts only where a host has responded before. It uses no sockets and no
// clock.
type neighborhood struct {
	proposed [][]netip.Addr // the last Report.Hosts of the peers
	networks map[string]*nearbyHosts
}

// nearbyHosts is the state of one network.
type nearbyHosts struct {
	others   []netip.Addr // hosts that are not nodes
	host     netip.Addr   // the last of them to respond
	replied  time.Time
	searched time.Time
	expected bool // see Contact.Expected
}

// round returns the hosts to query now. proposed holds Report.Hosts of the live peers.
func (h *neighborhood) round(networks []network, proposed [][]netip.Addr, alone bool, now time.Time) (targets []netip.Addr) {
	if len(proposed) > 0 {
		h.proposed = proposed
	}
	next := make(map[string]*nearbyHosts)
	for _, n := range networks {
		state := h.networks[n.name]
		if state == nil {
			state = new(nearbyHosts)
		}
		next[n.name] = state
		nodes, others := proposedHosts(n, h.proposed)
		state.others = others
		if state.host.IsValid() && !slices.Contains(others, state.host) && !slices.Contains(nodes, state.host) {
			state.others = append(others, state.host)
		}
		if alone {
			targets = append(targets, state.whileAlone(nodes, now)...)
		} else {
			targets = append(targets, state.verify(now)...)
		}
	}
	h.networks = next
	return targets
}

func (s *nearbyHosts) whileAlone(nodes []netip.Addr, now time.Time) []netip.Addr {
	if now.Sub(s.replied) <= witnessFallback {
		return []netip.Addr{s.host}
	}
	return slices.Concat(nodes, s.others)
}

func (s *nearbyHosts) verify(now time.Time) []netip.Addr {
	age := now.Sub(s.replied)
	s.expected = age < 2*verifyInterval && slices.Contains(s.others, s.host)
	switch {
	case s.expected && age < verifyInterval:
		return nil
	case s.expected && age < verifyInterval+searchInterval:
		return []netip.Addr{s.host}
	case len(s.others) == 0, now.Sub(s.searched) < searchInterval:
		return nil
	}
	s.searched = now
	return s.others
}

func (h *neighborhood) recordReply(ip netip.Addr, now time.Time) {
	for _, s := range h.networks {
		if slices.Contains(s.others, ip) {
			s.host = ip
			s.replied = now
			s.expected = true
		}
	}
}

func (h *neighborhood) expected(name string) bool {
	s := h.networks[name]
	return s != nil && s.expected
}

// knowsHosts reports whether a network has a known host that is not a node.
func (h *neighborhood) knowsHosts(name string) bool {
	s := h.networks[name]
	return s != nil && len(s.others) > 0
}

// proposedHosts returns the peers on a network, and the other hosts that this node or the peers know there.
func proposedHosts(n network, proposed [][]netip.Addr) (nodes, others []netip.Addr) {
	known := slices.Clone(n.neighbors[:min(len(n.neighbors), hostsPerNetwork)])
	for _, hosts := range proposed {
		if i := slices.IndexFunc(hosts, n.contains); i >= 0 {
			nodes = append(nodes, hosts[i])
			known = append(known, hosts[i+1:]...)
		}
	}
	for _, ip := range known {
		isNew := !slices.Contains(nodes, ip) && !slices.Contains(others, ip)
		if isNew && n.contains(ip) && !n.isOwn(ip) && len(others) < maxCandidates/2 {
			others = append(others, ip)
		}
	}
	return nodes[:min(len(nodes), maxCandidates/2)], others
}
