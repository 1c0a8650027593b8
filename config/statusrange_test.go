package config

import "testing"

func TestStatusRangeMayEndAbove599(t *testing.T) {
	for written, want := range map[string]StatusRange{"400-600": {400, 599}, "500-1000": {500, 599}, "600": {}, "600-700": {}} {
		if got, err := ParseStatusRange(written); got != want || (err != nil) != (want == StatusRange{}) {
			t.Errorf("%s: %v, %v", written, got, err)
		}
	}
}
