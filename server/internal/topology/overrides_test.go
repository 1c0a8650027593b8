package topology

import (
	"fmt"
	"math"
	"testing"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/upstream"
)

func TestApplyShares(t *testing.T) {
	for _, tt := range []struct {
		weights, tiers, shares []int
		want                   []float64 // percent of the traffic of the tier
	}{
		{[]int{1, 1, 1}, []int{0, 0, 0}, []int{0, 0, 500}, []float64{47.5, 47.5, 5}},
		{[]int{3, 1, 0}, []int{0, 0, 0}, []int{0, 0, 2000}, []float64{60, 20, 20}},
		{[]int{3, 1, 7}, []int{0, 0, 0}, []int{0, 0, 10_000}, []float64{0, 0, 100}},
		{[]int{1, 1, 1}, []int{0, 0, 0}, []int{2500, 2500, 0}, []float64{25, 25, 50}},
		{[]int{1, 1, 1}, []int{0, 0, 0}, []int{10_000, 10_000, 0}, []float64{50, 50, 0}},
		{[]int{1, 1, 5}, []int{0, 0, 1}, []int{0, 1000, 0}, []float64{90, 10, 100}},
		{[]int{1}, []int{0}, []int{500}, []float64{100}},
		{[]int{0, 1, 1}, []int{0, 0, 0}, []int{0, 0, 100}, []float64{0, 99, 1}},
	} {
		t.Run(fmt.Sprint(tt.weights, tt.shares), func(t *testing.T) {
			endpoints, sums := make([]upstream.Endpoint, len(tt.weights)), map[int]int{}
			for i, w := range tt.weights {
				endpoints[i] = upstream.Endpoint{Weight: w, Priority: tt.tiers[i]}
			}
			applyShares(endpoints, tt.shares)
			for _, e := range endpoints {
				sums[e.Priority] += e.Weight
			}
			for i, e := range endpoints {
				if got := 100 * float64(e.Weight) / float64(sums[e.Priority]); math.Abs(got-tt.want[i]) > 0.1 {
					t.Errorf("backend %d has %.1f %%, want %g %%", i, got, tt.want[i])
				}
			}
		})
	}
}

// A node of a release that knows no shares sends a backend no more than its share, and does not lose the only one.
func TestWeightBelow(t *testing.T) {
	for _, tt := range [][3]int{{500, 2, 0}, {500, 200, 10}, {5000, 3, 3}, {9000, 2, 18}, {10_000, 2, cluster.MaxWeight}, {9999, 1 << 20, cluster.MaxWeight}, {500, 0, 1}} {
		if got := weightBelow(tt[0], tt[1]); got != tt[2] {
			t.Errorf("share %d beside weights of %d: weight %d, not %d", tt[0], tt[1], got, tt[2])
		}
	}
}
