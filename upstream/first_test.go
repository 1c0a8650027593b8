package upstream

import (
	"slices"
	"testing"

	"pgregory.net/rapid"
)

func TestFirstFillsInOrder(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		backends := backendsOf(rapid.SliceOfN(rapid.IntRange(1, 9), 1, 2*maxExcluded).Draw(t, "weights")...)
		limitAll(backends, 2)
		for i, b := range backends[:len(backends)-1] { // the last one has no position
			edit(b, func(e *Endpoint) { e.Position = uint32(i + 1) })
		}
		p := poolOf(Options{Strategy: First}, rapid.Permutation(backends).Draw(t, "order")...)
		for step := range 60 {
			if b := rapid.SampledFrom(backends).Draw(t, "released"); step%2 == 0 && b.Active() > 0 {
				p.Release(b)
			}
			want := slices.IndexFunc(backends, func(b *Backend) bool { return b.Active() < 2 })
			b, err := p.Acquire(0, nil, start)
			if got := slices.Index(backends, b); got != want {
				t.Fatalf("got backend %d and %v, want backend %d", got, err, want)
			}
		}
	})
}
