package upstream

import (
	"encoding/binary"
	"sync/atomic"

	"github.com/cespare/xxhash/v2"
)

// maglevSize is the number of entries in the lookup table, the prime number used by Eisenbud et al., "Maglev: A Fast
// and Reliable Software Network Load Balancer", NSDI 2016.
const maglevSize = 65537

// maglev is consistent hashing with a lookup table. The backends take turns in proportion to weight to fill it, each
// along its own permutation of the entries. All nodes with the same addresses and weights compute the same table. Only
// the first 65536 backends in address order are used.
type maglev struct {
	set   []WeightedBackend
	table []uint16
}

func newMaglev(set []WeightedBackend, _ *atomic.Uint64) Balancer {
	return &maglev{set: set, table: maglevTable(set[:min(len(set), maglevSize-1)])}
}

// maglevTable returns the table for a set sorted by address.
func maglevTable(set []WeightedBackend) []uint16 {
	type walker struct {
		at, step uint32 // position and step in the backend's permutation
		credit   int
	}
	walkers := make([]walker, len(set))
	most := 0
	for i, s := range set {
		second := xxhash.Sum64String(s.Backend.addr.String() + " step")
		walkers[i] = walker{
			at:   uint32(s.Backend.hash % maglevSize),
			step: uint32(second%(maglevSize-1)) + 1,
		}
		most = max(most, s.Weight)
	}

	table := make([]uint16, maglevSize)
	taken := make([]bool, maglevSize)
	for filled := 0; ; {
		for i := range walkers {
			// The backend with the highest weight fills an entry in every round, the others in proportion to their
			// weight.
			w := &walkers[i]
			if w.credit += set[i].Weight; w.credit < most {
				continue
			}
			w.credit -= most
			for taken[w.at] {
				w.at = (w.at + w.step) % maglevSize
			}
			taken[w.at] = true
			table[w.at] = uint16(i)
			if filled++; filled == maglevSize {
				return table
			}
		}
	}
}

// Pick looks up the key. If the backend is excluded, it looks up a mixed key, which distributes the load of a failed
// backend among all others.
func (m *maglev) Pick(key uint64, skip ExcludedBackends) *Backend {
	for range maxProbes {
		if b := m.set[m.table[key%maglevSize]].Backend; !skip.Has(b) {
			return b
		}
		key = mix(key + goldenRatio)
	}
	return firstOf(m.set, key, &skip)
}

// TableSum returns a checksum of the pool's lookup table. It is equal on all nodes that send the same clients to the
// same backends. ok is false if the strategy has no table.
func (p *Pool) TableSum() (sum uint64, ok bool) {
	m, ok := p.snapshot.Load().balancer.(*maglev)
	if !ok {
		return 0, false
	}
	h := xxhash.New()
	for _, s := range m.set {
		_, _ = h.WriteString(s.Backend.addr.String() + "\n")
	}
	b := make([]byte, 0, 2*len(m.table))
	for _, i := range m.table {
		b = binary.BigEndian.AppendUint16(b, i)
	}
	_, _ = h.Write(b)
	return h.Sum64(), true
}

func (m *maglev) replaceSet(set []WeightedBackend) { m.set = set }
