package upstream

import (
	"cmp"
	"math"
	"slices"
	"sync/atomic"
)

// first picks backends in the order of its set. The pool excludes the backends that it finds full.
type first []WeightedBackend

func newFirst(set []WeightedBackend, _ *atomic.Uint64) Balancer { return first(set) }

func (f first) Pick(_ uint64, skip ExcludedBackends) *Backend { return firstOf(f, 0, &skip) }

// sortByPosition puts the backends without a position last, and keeps their order.
func sortByPosition(set []WeightedBackend) {
	position := func(w WeightedBackend) uint32 { return cmp.Or(w.Backend.Endpoint().Position, math.MaxUint32) }
	slices.SortStableFunc(set, func(a, b WeightedBackend) int { return cmp.Compare(position(a), position(b)) })
}
