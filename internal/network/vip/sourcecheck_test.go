package vip

import "testing"

func TestSourceFilterNeedsProof(t *testing.T) {
	for name, tt := range map[string]struct {
		counts        []probeCount
		begins, stays bool
	}{
		"no probes":         {nil, false, true},
		"too few":           {[]probeCount{{minProbePairs - 1, 0}}, false, true},
		"loss":              {[]probeCount{{probePairs, 1}}, false, false},
		"one filtered peer": {[]probeCount{{probePairs, probePairs}, {minProbePairs, 0}}, true, true},
	} {
		if begins, stays := isFiltered(tt.counts, false), isFiltered(tt.counts, true); begins != tt.begins || stays != tt.stays {
			t.Errorf("%s: begins %t, stays %t", name, begins, stays)
		}
	}
}
