package config

import (
	"slices"
	"testing"
)

func TestFindOverlapsAgreesWithComparingAllPairs(t *testing.T) {
	names, listens := []string{"invalid"}, make(map[string]Listen)
	for _, host := range []string{"192.0.2.1", "", "[::1]", "0.0.0.0", "[::]", "192.0.2.2"} {
		for _, ports := range []string{"9", "0", "3", "1-5", "5-7", "6", "3/udp", "2-9/udp"} {
			name := host + ":" + ports
			l, err := ParseListen(name)
			if err != nil {
				t.Fatal(err)
			}
			names = append(names, name)
			listens[name] = l
		}
	}
	for i, got := range findOverlaps(names, listens) {
		var want []int
		for k, other := range names {
			if k != i && listens[names[i]].overlaps(listens[other]) {
				want = append(want, k)
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s: got %v, want %v", names[i], got, want)
		}
	}
}
