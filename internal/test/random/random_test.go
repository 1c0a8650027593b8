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
