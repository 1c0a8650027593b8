package vip

import (
	"net/netip"
	"testing"
	"time"
)

func TestOnlyAnEmptyListShrinksAtOnce(t *testing.T) {
	now := time.Now()
	s := sessionSender{m: &Manager{elector: NewElector("lb-1", 1, now)}, lists: make(map[netip.Addr]*sentList)}
	local := netip.AddrPortFrom(ip1, 53)
	flows := []Flow{{netip.AddrPortFrom(ip2, 1024), local}, {netip.AddrPortFrom(ip2, 1025), local}}
	for _, tt := range []struct{ open, sent int }{{2, 2}, {1, 2}, {0, 0}} {
		s.replace(&sessionList{ip: ip1, udp: flows[:tt.open]}, now, now)
		if got := s.lists[ip1].size(); got != tt.sent {
			t.Errorf("with %d flows, the list has %d, want %d", tt.open, got, tt.sent)
		}
	}
}

// An owner that gets an empty list forwards nothing, which ends the drain.
func TestClientsOnThisHostAreListed(t *testing.T) {
	now := time.Now()
	s := sessionSender{m: &Manager{elector: NewElector("lb-1", 1, now)}, lists: make(map[netip.Addr]*sentList)}
	s.replace(&sessionList{ip: ip1, tcp: []Flow{{netip.AddrPortFrom(ip1, 1024), netip.AddrPortFrom(ip1, 80)}}}, now, now)
	if s.lists[ip1].size() == 0 {
		t.Error("the list is empty")
	}
}

func TestFormerOwnerWithoutServersAbandonsUnansweredFlows(t *testing.T) {
	s, former := newServingSim(t, 1, 2)
	if err := former.Move(ip1, s.others(former)[0].name, s.now); err != nil {
		t.Fatal(err)
	}
	sender := sessionSender{m: &Manager{elector: former.Elector}}
	unanswered := Flow{netip.AddrPortFrom(ip2, 1024), netip.AddrPortFrom(ip1, 53)}
	answered := Flow{netip.AddrPortFrom(ip2, 1025), netip.AddrPortFrom(ip1, 53)}
	for _, tt := range []struct{ downForAll, blind, abandoned bool }{
		{}, {downForAll: true}, {blind: true, abandoned: true}, {abandoned: true},
	} {
		s.down["db"] = tt.downForAll
		former.blind["db"] = tt.blind
		s.run(20*time.Second, func() { sender.abandon([]Flow{unanswered}, s.now) })
		if f := former.find(ip1).drain.flows; f.excludes(unanswered) != tt.abandoned || f.excludes(answered) {
			t.Errorf("%+v: got the filter %+v", tt, f)
		}
	}
}
