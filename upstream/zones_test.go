package upstream

import (
	"slices"
	"testing"
)

func TestZonesSpillOverByWeight(t *testing.T) {
	backends := backendsOf(7, 2, 1, 1)
	for _, b := range backends[:3] {
		edit(b, func(e *Endpoint) { e.Zone = "east" })
	}
	for _, tt := range []struct {
		local      string
		percent    int
		down, want []int
	}{
		{"east", 70, nil, []int{0, 1, 2}},
		{"east", 70, []int{1, 2}, []int{0}},
		{"east", 71, []int{1, 2}, []int{0, 3}},
		{"east", 70, []int{0}, []int{1, 2, 3}},
		{"east", 0, []int{0, 1}, []int{2}},
		{"east", 0, []int{0, 1, 2}, []int{3}},
		{"west", 70, nil, []int{0, 1, 2, 3}},
		{"", 70, nil, []int{0, 1, 2, 3}},
	} {
		for i, b := range backends {
			b.SetHealth(Up, start)
			if slices.Contains(tt.down, i) {
				b.SetHealth(Down, start)
			}
		}
		p := poolOf(Options{Zones: &Zones{Local: tt.local, MinHealthyPercent: tt.percent}}, backends...)
		if got := inUse(p, backends); !slices.Equal(got, tt.want) {
			t.Errorf("%+v: got the backends %v", tt, got)
		}
	}
}
