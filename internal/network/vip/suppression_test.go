package vip

import (
	"net/netip"
	"testing"
	"time"
)

// answeringNetwork answers every query.
type answeringNetwork struct {
	host
	pingable bool
}

func (answeringNetwork) query(Address, macAddr) (bool, error) { return true, nil }
func (n answeringNetwork) ignoresPings(netip.Addr) bool       { return !n.pingable }

func TestSwitchAnswersForADeadOwner(t *testing.T) {
	for name, tt := range map[string]struct {
		seen            Observation
		pingable, inUse bool
	}{
		"switch":              {},
		"host that responds":  {pingable: true, inUse: true},
		"host that announces": {seen: Observation{IP: ip1, Announces: true}, inUse: true},
		"node that probes":    {seen: Observation{IP: ip1, Mark: newMark(ownerMark, 1, 1)}, inUse: true},
	} {
		s, owner := newServingSim(t, 1, 2)
		n := s.others(owner)[0]
		simFaults["pause"](owner, true)
		s.foreign = true
		s.run(briefFault, nil)
		if switchMayAnswer(n.Elector, n.find(ip1), s.now) {
			t.Errorf("%s: replies are doubted after a brief fault", name)
		}
		n.Observe(tt.seen, s.now)
		s.run(3*time.Second, nil)
		ask := Action{pings: switchMayAnswer(n.Elector, n.find(ip1), s.now)}
		if got, _ := queryHeld(answeringNetwork{pingable: tt.pingable}, Address{IP: ip1}, ask, holderHosts{}); got != tt.inUse {
			t.Errorf("%s: in use %t", name, got)
		}
	}
}

// suppressingNetwork answers every query, and has one host that responds to pings.
type suppressingNetwork struct {
	answeringNetwork
	running netip.Addr
}

func (n suppressingNetwork) ignoresPings(ip netip.Addr) bool { return ip != n.running }
func (suppressingNetwork) network(Address) (network, bool) {
	return network{own: []netip.Prefix{netip.MustParsePrefix("192.0.2.22/24")}}, true
}

func TestSwitchAnswersForAnUnassignedAddress(t *testing.T) {
	own, router := netip.MustParseAddr("192.0.2.21"), netip.MustParseAddr("192.0.2.254")
	elsewhere := netip.MustParseAddr("198.51.100.21")
	for name, tt := range map[string]struct {
		hosts        []netip.Addr // in the owner's report
		running      netip.Addr
		lost         netip.Addr // the owner's cluster address, once the cluster has lost it
		marks, moves bool
	}{
		"dead host":                             {hosts: []netip.Addr{elsewhere, own, router}, running: router, moves: true},
		"blocked heartbeats and probes":         {hosts: []netip.Addr{elsewhere, own, router}, running: own},
		"blocked heartbeats and pings":          {hosts: []netip.Addr{own}, marks: true},
		"no address nearby, still a member":     {hosts: []netip.Addr{elsewhere}},
		"no address nearby, blocked heartbeats": {lost: elsewhere, running: elsewhere},
		"no address nearby, partition":          {lost: elsewhere, marks: true},
		"no address nearby, dead host":          {lost: elsewhere, moves: true},
	} {
		s := newSim(t, 1, 2, Address{IP: ip1, Translated: true, Unassigned: true})
		s.run(4*time.Second, nil)
		owner := s.node(s.settled()[0])
		n := s.others(owner)[0]
		s.firewalled, s.foreign = true, true
		simFaults["pause"](owner, !tt.marks)
		s.run(4*time.Second, nil)
		a, silent := n.find(ip1), n.peers[owner.name]
		n.reportOf(silent).Hosts = tt.hosts

		n.QueryDone(ip1, true, true, s.now) // ends a query of the simulation
		s.now = a.nextQuery
		n.want(a, true, s.now)
		actions, _, _ := n.Elector.Flush()
		ask := actions[len(actions)-1]
		n.Observe(Observation{IP: ip1, From: owner.at}, s.now)
		lost := func() map[string]netip.Addr { return map[string]netip.Addr{owner.name: tt.lost} }
		inUse, _ := queryHeld(suppressingNetwork{running: tt.running}, ask.Address, ask, newHolderHosts(n.Elector, ip1, lost))
		n.QueryDone(ip1, inUse, true, s.now)
		if n.Has(ip1) != tt.moves {
			t.Errorf("%s: moved %t, want %t", name, n.Has(ip1), tt.moves)
		}

		// The switch also answers for the host, which must not keep its clients from being reset.
		silent.host.record(true, n.timers.grace, s.now)
		silent.host.record(true, n.timers.grace, s.now.Add(n.timers.grace+time.Second))
		if silent.host.lost != tt.moves {
			t.Errorf("%s: host lost %t, want %t", name, silent.host.lost, tt.moves)
		}
	}
}
