package upstream

import (
	"math"
	"sync/atomic"
)

// leastTime picks the backend with the shortest expected time to the first byte: the average of recent connections,
// multiplied by the number of connections the backend would have, relative to weight.
//
// Old measurements lose their value; a backend that was slow once would never be picked again. So the average counts
// half after every idleTurns picks per backend without this one, until the backend is picked once. The next measurement
// then replaces the average. Picks are counted instead of seconds, so that a backend that is still slow gets a small
// share of the connections, one in some hundreds, whatever their rate.
type leastTime struct {
	set     []WeightedBackend
	inverse []float64 // 1/weight of each backend
	cursor  *atomic.Uint64
	idle    uint64 // number of picks after which an unused average counts half
}

const (
	idleTurns   = 64
	maxHalvings = 62 // enough for any two times and weights
)

func newLeastTime(set []WeightedBackend, cursor *atomic.Uint64) Balancer {
	l := &leastTime{set: set, cursor: cursor, idle: idleTurns * uint64(len(set))}
	for _, s := range set {
		l.inverse = append(l.inverse, 1/float64(s.Weight))
	}
	return l
}

// Pick looks at every backend once. It finds the best one with measurements and the best one without. The search starts
// at another backend each time, so that equal ones are picked in turn. If skip is not empty, the cursor does not
// advance.
func (l *leastTime) Pick(_ uint64, skip ExcludedBackends) *Backend {
	turn := l.cursor.Load()
	if skip.n == 0 {
		turn = l.cursor.Add(1) - 1
	}
	known, fresh, shortest := noCandidate(), noCandidate(), math.Inf(1)
	n := uint64(len(l.set))
	at := turn % n
	for range n {
		b := l.set[at].Backend
		t, idle := float64(b.firstByte.nanoseconds()), l.halvings(b, turn)
		load := float64(b.active.Load()+1) * l.inverse[at] * halves(idle)
		if at++; at == n {
			at = 0
		}
		if t > 0 {
			shortest = min(shortest, t)
			if score := t * load; score < known.score && !skip.Has(b) {
				known = candidate{b, score, idle}
			}
		} else if load < fresh.score && !skip.Has(b) {
			fresh = candidate{b, load, idle}
		}
	}
	// A backend without measurements counts as fast as the fastest one, so that it gets some connections but not all.
	best := known
	if known.backend == nil || (fresh.backend != nil && fresh.score*shortest <= known.score) {
		best = fresh
	}
	best.markPicked(turn)
	return best.backend
}

// candidate is a backend that may be picked.
type candidate struct {
	backend  *Backend // nil = none found
	score    float64  // expected time relative to weight; without measurements the load relative to weight
	halvings uint64
}

func noCandidate() candidate { return candidate{score: math.Inf(1)} }

// markPicked records that the backend was picked. If its average was reduced because of its age, the next measurement
// replaces it.
func (c *candidate) markPicked(turn uint64) {
	if c.backend == nil {
		return
	}
	c.backend.pickedAt.Store(turn)
	if c.halvings > 0 {
		c.backend.firstByte.expire()
	}
}

// halvings returns how often the average of a backend must be halved because of its age. Loops pick concurrently, so
// the backend may have been picked after turn.
func (l *leastTime) halvings(b *Backend, turn uint64) uint64 {
	since := uint64(max(int64(turn-b.pickedAt.Load()), 0))
	if since < l.idle {
		return 0 // the common case, without a division
	}
	return min(since/l.idle, maxHalvings)
}

// halves returns 0.5 to the power of n.
func halves(n uint64) float64 {
	if n == 0 {
		return 1
	}
	return 1 / float64(uint64(1)<<n)
}
