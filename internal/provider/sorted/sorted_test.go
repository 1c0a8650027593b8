package sorted

import (
	"cmp"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
)

func TestPatch(t *testing.T) {
	for seed := range random.Seeds(t, 3) {
		r := rand.New(rand.NewPCG(seed, 0))
		var list []int
		for range 200 {
			removed, added, before := r.Perm(20)[:r.IntN(5)], r.Perm(20)[:r.IntN(5)], slices.Clone(list)
			want := slices.DeleteFunc(slices.Clone(list), func(n int) bool { return slices.Contains(removed, n) })
			want = slices.Sorted(slices.Values(append(want, added...)))
			got := Patch(list, removed, added, cmp.Compare)
			if !slices.Equal(got, want) || !slices.Equal(list, before) {
				t.Fatalf("%v without %v and with %v is %v, and the list is %v", before, removed, added, got, list)
			}
			list = got
		}
	}
}
