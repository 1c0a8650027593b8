//go:build !race

// One goroutine computes much here, in which the race detector has nothing to find.

package upstream

import (
	"cmp"
	"math"
	"slices"
	"testing"

	"pgregory.net/rapid"
)

// Each strategy distributes picks in proportion to weight, within the expected deviation. Strategies that look at the
// load do so if the connections stay open.
func TestBalancersHonourWeights(t *testing.T) {
	for _, s := range allStrategies() {
		if s.Traits().Ordered {
			continue // it ignores weights
		}
		t.Run(string(s), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				weights := rapid.SliceOfN(rapid.IntRange(1, 10), 1, 8).Draw(t, "weights")
				backends := backendsOf(weights...)
				const picks = 20000
				counts := countPicks(NewBalancer(s, sharesOf(backends), nil), picks, func(b *Backend) { b.active.Add(1) })
				sum := 0
				for _, w := range weights {
					sum += w
				}
				for i, b := range backends {
					p := float64(weights[i]) / float64(sum)
					// Six standard deviations of a random pick, and 1 % for the Maglev table.
					tolerance := 6*math.Sqrt(p*(1-p)*picks) + 0.01*picks
					if d := math.Abs(float64(counts[b]) - p*picks); d > tolerance {
						t.Fatalf("backend %d of weight %d/%d got %s, want %s", i, weights[i], sum,
							percent(float64(counts[b]), picks), percent(p, 1))
					}
				}
			})
		})
	}
}

// A pick never returns an excluded backend, and nil only if all are excluded.
func TestBalancersSkip(t *testing.T) {
	for _, s := range allStrategies() {
		t.Run(string(s), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				// With such different weights, random picks alone would not find the light ones.
				weight := rapid.SampledFrom([]int{0, 1, 1, MaxWeight})
				weights := rapid.SliceOfN(weight, 0, 9).Draw(t, "weights")
				backends := backendsOf(weights...)
				bal := NewBalancer(s, sharesOf(backends), nil)
				var skip ExcludedBackends
				left := 0
				for i, b := range backends {
					switch {
					case weights[i] == 0:
					case rapid.Bool().Draw(t, "skip") && skip.Add(b):
					default:
						left++
					}
				}
				for range 20 {
					b := bal.Pick(rapid.Uint64().Draw(t, "key"), skip)
					if (b == nil) != (left == 0) {
						t.Fatalf("picked %v with %d left", b, left)
					}
					if b != nil && (skip.Has(b) || b.Endpoint().Weight == 0) {
						t.Fatalf("picked %v of weight %d, skipped: %v", b.Key(), b.Endpoint().Weight, skip.Has(b))
					}
				}
			})
		})
	}
}

// Strategies that hash pick the same backend for every order of the set and for every service, with and without
// exclusions.
func TestHashingIgnoresOrderAndService(t *testing.T) {
	for _, s := range allStrategies() {
		if !s.Hashes() {
			continue
		}
		t.Run(string(s), func(t *testing.T) {
			rapid.Check(t, func(t *rapid.T) {
				weights := rapid.SliceOfN(rapid.IntRange(1, 5), 2, 12).Draw(t, "weights")
				here := sharesOf(backendsOf(weights...))
				there := make([]WeightedBackend, len(here))
				for i, s := range rapid.Permutation(here).Draw(t, "order") {
					there[i] = WeightedBackend{Backend: NewBackend("other", s.Backend.Endpoint()), Weight: s.Weight}
				}
				a, b := NewBalancer(s, here, nil), NewBalancer(s, there, nil)
				for key := range uint64(1000) {
					key *= goldenRatio
					if x, y := a.Pick(key, ExcludedBackends{}), b.Pick(key, ExcludedBackends{}); x.Addr() != y.Addr() {
						t.Fatalf("key %x: %v here, %v there", key, x.Addr(), y.Addr())
					}
				}
				var skipHere, skipThere ExcludedBackends
				for range rapid.IntRange(0, min(len(here)-1, maxExcluded)).Draw(t, "skips") {
					key := rapid.Uint64().Draw(t, "key")
					x, y := a.Pick(key, skipHere), b.Pick(key, skipThere)
					if x.Addr() != y.Addr() {
						t.Fatalf("key %x after %d skips: %v here, %v there", key, skipHere.n, x.Addr(), y.Addr())
					}
					skipHere.Add(x)
					skipThere.Add(y)
				}
			})
		})
	}
}

// If a backend is removed, only its keys move, also with weights.
func TestHRWMovesOnlyWhatItMust(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		weights := rapid.SliceOfN(rapid.IntRange(1, 5), 2, 12).Draw(t, "weights")
		set := sharesOf(backendsOf(weights...))
		gone := rapid.IntRange(0, len(set)-1).Draw(t, "gone")
		before := NewBalancer(HRW, set, nil)
		after := NewBalancer(HRW, slices.Delete(slices.Clone(set), gone, gone+1), nil)
		for range 50 {
			key := rapid.Uint64().Draw(t, "key")
			was, is := before.Pick(key, ExcludedBackends{}), after.Pick(key, ExcludedBackends{})
			if was != set[gone].Backend && was != is {
				t.Fatalf("key %x moved from %v to %v when %v left", key, was.Addr(), is.Addr(), set[gone].Backend.Addr())
			}
			if was == set[gone].Backend {
				// The second choice for a key is where it goes if the first backend is removed.
				var skip ExcludedBackends
				skip.Add(was)
				if second := before.Pick(key, skip); second != is {
					t.Fatalf("key %x: second choice %v, but %v after removal", key, second.Addr(), is.Addr())
				}
			}
		}
	})
}

// The best score wins; the shortcut without logarithm does not change that.
func TestHRWPicksTheEarliest(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		set := sharesOf(backendsOf(rapid.SliceOfN(rapid.IntRange(1, MaxWeight), 2, 30).Draw(t, "weights")...))
		bal := NewBalancer(HRW, set, nil)
		for range 50 {
			key := rapid.Uint64().Draw(t, "key")
			best := slices.MinFunc(set, func(a, b WeightedBackend) int {
				score := func(s WeightedBackend) float64 { return negLog2(mix(key^s.Backend.hash)) / float64(s.Weight) }
				return cmp.Compare(score(a), score(b))
			})
			if got := bal.Pick(key, ExcludedBackends{}); got != best.Backend {
				t.Fatalf("key %x: %v, want %v", key, got.Addr(), best.Backend.Addr())
			}
		}
	})
}

// negLog2 is much more precise than weights need.
func TestNegLog2(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		u := rapid.Uint64Min(1).Draw(t, "u")
		want := 64 - math.Log2(float64(u))
		if low := negLog2LowerBound(u); low > negLog2(u) {
			t.Fatalf("atLeast(%d) = %v is more than %v", u, low, negLog2(u))
		}
		if got := negLog2(u); math.Abs(got-want) > 1e-7*max(1, want) {
			t.Fatalf("negLog2(%d) = %v, want %v", u, got, want)
		}
	})
	if got := negLog2(0); got < 63.99 || got > 64.01 {
		t.Errorf("negLog2(0) = %v, want 64: zero counts as the smallest fraction", got)
	}
}

// Nodes of every version and architecture must send a key to the same backend.
func TestHashingGolden(t *testing.T) {
	set := sharesOf(backendsOf(1, 2, 3, 4, 5))
	tests := []struct {
		strategy Strategy
		want     []byte // last byte of the address for the keys
	}{
		{Maglev, []byte{5, 1, 4, 4, 5, 3, 3, 2, 5, 5, 3, 4, 4, 4, 4, 3, 4, 2, 4, 2}},
		{HRW, []byte{2, 4, 4, 3, 3, 4, 2, 5, 3, 3, 5, 3, 2, 5, 4, 5, 3, 4, 4, 5}},
	}
	for _, tt := range tests {
		t.Run(string(tt.strategy), func(t *testing.T) {
			bal := NewBalancer(tt.strategy, set, nil)
			var got []byte
			for i := range 20 {
				ip := bal.Pick(mix(uint64(i)+1), ExcludedBackends{}).Addr().Addr().As4()
				got = append(got, ip[3])
			}
			if !slices.Equal(got, tt.want) {
				t.Errorf("picks %v, want %v: nodes of two versions would disagree", got, tt.want)
			}
		})
	}
}

// Equal backends are picked exactly in turn, even if they are not neighbours.
func TestLeastConnRotatesTies(t *testing.T) {
	backends := backendsOf(1, 1, 1, 1, 1)
	backends[1].active.Add(3)
	backends[3].active.Add(3)
	counts := countPicks(NewBalancer(LeastConn, sharesOf(backends), nil), 300, nil)
	for _, i := range []int{0, 2, 4} {
		if got := counts[backends[i]]; got != 100 {
			t.Errorf("backend %d got %d of 300, want 100", i, got)
		}
	}
}

// The power of two choices distributes load much more evenly than a single random pick.
func TestP2CKeepsLoadEven(t *testing.T) {
	backends := backendsOf(equal(100)...)
	countPicks(NewBalancer(P2C, sharesOf(backends), nil), 100*1000, func(b *Backend) { b.active.Add(1) })
	most := int64(0)
	for _, b := range backends {
		most = max(most, b.Active())
	}
	// A single random pick would give a maximum of about 1000 + 3*sqrt(1000) = 1090.
	if most > 1015 {
		t.Errorf("fullest of 100 backends has %d connections of an average of 1000", most)
	}
}

// The round robin continues after a rebuild, so that the first backend is not favoured.
func TestWRRCursorOutlivesRebuilds(t *testing.T) {
	backends := backendsOf(1, 1, 1)
	p := poolOf(Options{}, backends...)
	counts := make(map[*Backend]int)
	for i := range 300 {
		counts[mustAcquire(t, p, 0, start)]++
		if i%10 == 0 {
			p.snapshot.Store(&snapshot{epoch: start}) // forces a new balancer
			p.Update(Options{}, backends, start)
		}
	}
	for i, b := range backends {
		if counts[b] != 100 {
			t.Errorf("backend %d got %d of 300", i, counts[b])
		}
	}
}
