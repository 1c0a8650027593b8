package random

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestPropertyTestsRepeatTheirInputs(t *testing.T) {
	inputs := func() (drawn []uint64) {
		rapid.Check(t, func(t *rapid.T) { drawn = append(drawn, rapid.Uint64().Draw(t, "input")) })
		return drawn
	}
	if first, second := inputs(), inputs(); len(first) == 0 || !slices.Equal(first, second) {
		t.Errorf("two runs of a property test differ:\n%v\n%v", first, second)
	}
}

func TestSeeds(t *testing.T) {
	first := Seed(t)
	want := []uint64{first, first + 1, first + 2}
	if testing.Short() {
		want = want[:1]
	}
	if got := slices.Collect(Seeds(t, 3)); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestSeedRange(t *testing.T) {
	for text, want := range map[string][]uint64{"": {Seed(t)}, "7": {7}, "7-7": {7}, "7-9": {7, 8, 9}} {
		t.Setenv("WEIR_SEEDS", text)
		if got := slices.Collect(SimulationSeeds(t, 1)); !slices.Equal(got, want) {
			t.Errorf("%q: got %v, want %v", text, got, want)
		}
	}
	for _, text := range []string{"x", "7-", "-7", "9-7", "1-2-3"} {
		if _, _, ok := parseRange(text); ok {
			t.Errorf("%q is accepted", text)
		}
	}
}
