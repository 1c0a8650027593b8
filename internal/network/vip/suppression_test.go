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
		if got, _ := queryHeld(answeringNetwork{pingable: tt.pingable}, Address{IP: ip1}, ask); got != tt.inUse {
			t.Errorf("%s: in use %t", name, got)
		}
	}
}
