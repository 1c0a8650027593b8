package nat

import (
	"strconv"
	"testing"
)

func TestProbeSchedule(t *testing.T) {
	all := make([]Service, 3*servicesPerRound-1)
	for i := range all {
		all[i].Name = strconv.Itoa(i)
	}
	var p probeSchedule
	expect := func(when string, services []Service, version int, urgent string, want int) {
		t.Helper()
		if got := len(p.next(services, version, func(s Service) bool { return s.Name == urgent })); got != want {
			t.Errorf("%s: got %d services, want %d", when, got, want)
		}
	}
	for range 3 {
		expect("idle", all, 0, "", servicesPerRound)
	}
	if len(p.turns) != len(all) {
		t.Errorf("three rounds probed %d of %d services", len(p.turns), len(all))
	}
	expect("blocked", all, 0, all[len(all)-1].Name, servicesPerRound+1)
	expect("new rules", all, 1, "", len(all))
	expect("idle again", all, 1, "", servicesPerRound)
	expect("few services", all[:3], 1, "", 3)
}
