package upstream

import (
	"slices"
	"sync/atomic"
)

// WeightedBackend is a backend with its effective weight, which is above zero. Weights are relative to each other.
type WeightedBackend struct {
	Backend *Backend
	Weight  int
}

// Balancer picks a backend. It is immutable and built for a fixed set.
type Balancer interface {
	// Pick returns a backend that is not in skip, or nil if there is none. It is called on loops: it takes no lock,
	// allocates nothing, does bounded work and changes only the cursor and, for LeastTime, pickedAt. Strategies that
	// hash return the same backend for the same key and skip on every node, whatever the order of the set.
	Pick(key uint64, skip ExcludedBackends) *Backend
}

// NewBalancer returns the balancer of a strategy; if it is unknown, WRR. Backends without weight are left out. If none
// is left, every pick returns nil. cursor is the position of the round robin: with the cursor of the previous balancer
// it continues, with nil it starts anew.
func NewBalancer(s Strategy, set []WeightedBackend, cursor *atomic.Uint64) Balancer {
	set = slices.DeleteFunc(slices.Clone(set), func(s WeightedBackend) bool { return s.Weight <= 0 })
	if len(set) == 0 {
		return emptyBalancer{}
	}
	if s.Hashes() {
		sortByAddr(set)
	}
	if cursor == nil {
		cursor = new(atomic.Uint64)
	}
	return s.declaration().build(set, cursor)
}

// sortByAddr sorts by address, so that all nodes have the same order.
func sortByAddr(set []WeightedBackend) {
	slices.SortFunc(set, func(a, b WeightedBackend) int { return a.Backend.addr.Compare(b.Backend.addr) })
}

// emptyBalancer is the balancer of an empty set.
type emptyBalancer struct{}

func (emptyBalancer) Pick(uint64, ExcludedBackends) *Backend { return nil }

// maxExcluded is how many backends a pick can exclude. After that the pool looks at every backend once.
const maxExcluded = 6

// ExcludedBackends are the backends that a pick must not return: those already tried and those found full. It is passed
// by value to avoid an allocation.
type ExcludedBackends struct {
	n        int
	backends [maxExcluded]*Backend
}

// Add adds a backend, or returns false if there is no room.
func (s *ExcludedBackends) Add(b *Backend) bool {
	if s.n == maxExcluded {
		return false
	}
	s.backends[s.n] = b
	s.n++
	return true
}

// Has reports whether the backend is excluded.
func (s *ExcludedBackends) Has(b *Backend) bool {
	for i := range s.n {
		if s.backends[i] == b {
			return true
		}
	}
	return false
}

// maxProbes is how often a strategy tries to find a backend that is not excluded before it searches the set in order.
const maxProbes = 32

// firstOf returns the first backend that is not in skip, starting at any position.
func firstOf(set []WeightedBackend, from uint64, skip *ExcludedBackends) *Backend {
	n := uint64(len(set))
	at := from % n
	for range n {
		if b := set[at].Backend; !skip.Has(b) {
			return b
		}
		if at++; at == n {
			at = 0
		}
	}
	return nil
}

// weightsOf returns the weights.
func weightsOf(set []WeightedBackend) []int {
	weights := make([]int, len(set))
	for i, s := range set {
		weights[i] = s.Weight
	}
	return weights
}
