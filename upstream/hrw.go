package upstream

import (
	"math"
	"math/bits"
	"sync/atomic"
)

// hrw is rendezvous hashing (Thaler and Ravishankar 1998): each backend has a pseudo-random score for the key, and the
// best score wins. If that backend is excluded, the next best wins. Removing a backend moves only its own keys.
type hrw struct {
	set     []WeightedBackend
	hashes  []uint64 // of the backends in set
	uniform bool     // all weights are equal
}

func newHRW(set []WeightedBackend, _ *atomic.Uint64) Balancer {
	h := &hrw{set: set, uniform: true}
	for _, s := range set {
		h.hashes = append(h.hashes, s.Backend.hash)
		h.uniform = h.uniform && s.Weight == set[0].Weight
	}
	return h
}

// Pick compares the scores of all backends. With different weights the score is the time of the first event of a
// Poisson process with the weight as rate, -ln(u)/weight, so that the chance to be the earliest is proportional to
// weight. With equal weights, comparing u is enough. The lower address wins if scores are equal.
func (h *hrw) Pick(key uint64, skip ExcludedBackends) *Backend {
	var best *Backend
	earliest, highest := math.Inf(1), uint64(0)
	for i := range h.set {
		s := &h.set[i]
		u := mix(key ^ h.hashes[i])
		if h.uniform {
			if (best != nil && u <= highest) || skip.Has(s.Backend) {
				continue
			}
			best, highest = s.Backend, u
			continue
		}
		weight := float64(s.Weight)
		if negLog2LowerBound(u) > earliest*weight {
			continue // it cannot win, which is the common case
		}
		at := negLog2(u) / weight
		if (best != nil && at >= earliest) || skip.Has(s.Backend) {
			continue
		}
		best, earliest = s.Backend, at
	}
	return best
}

// negLog2LowerBound is a lower bound of negLog2 without a logarithm: -ln(x) >= 1-x. The factor allows for the rounding
// errors of both, so that the bound never changes the result.
func negLog2LowerBound(u uint64) float64 {
	return float64(int64(^u>>11)) * (math.Log2E / (1 << 53) * (1 - 1e-6))
}

// negLog2 returns -log2(u/2^64) with about eight digits, which is much more precise than weights need.
//
// It does not use math.Log because the result must be equal on all architectures, bit by bit. The conversions to
// float64 prevent the compiler from fusing a multiplication and an addition, which Go allows and some architectures do.
func negLog2(u uint64) float64 {
	u = max(u, 1)
	zeros := bits.LeadingZeros64(u)
	m := float64(u<<zeros>>11) / (1 << 52) // 1 <= m < 2
	// ln(m) = 2 atanh((m-1)/(m+1)); with m centred on 1 the argument stays below 0.172.
	exponent := float64(63 - zeros)
	if m > math.Sqrt2 {
		m /= 2
		exponent++
	}
	x := (m - 1) / (m + 1)
	y := float64(x * x)
	series := 1 + float64(y*(1.0/3+float64(y*(1.0/5+float64(y*(1.0/7+float64(y*(1.0/9))))))))
	return 64 - exponent - float64(float64(x*series)*(2*math.Log2E))
}

func (h *hrw) replaceSet(set []WeightedBackend) { h.set = set }
