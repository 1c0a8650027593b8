package vip

import (
	"net/netip"
	"testing"
	"time"
)

func TestDrainUsesTheOwnersMACOnTheFirstNetwork(t *testing.T) {
	now := time.Unix(1e9, 0)
	e := NewElector("lb-1", 1, now)
	e.Set([]Address{{IP: ip1, Secondary: []netip.Addr{ip2}}}, now)
	front, back := macAddr{1}, macAddr{2}
	e.Observe(Observation{IP: ip1, From: front, Announces: true}, now)
	e.Observe(Observation{IP: ip2, From: back, Announces: true}, now)
	e.startDrain(e.find(ip1), "lb-2", now)
	actions, _, _ := e.Flush()
	if got := actions[len(actions)-1]; got.Kind != Drain || got.forwarding.previous != front {
		t.Errorf("got the action %d with the owner at %s, want a drain with %s", got.Kind, got.forwarding.previous, front)
	}
}
