package upstream

import "slices"

// SetLastResort sets Status.LastResort. It takes effect with the next Pool.Update. Only the owner of the topology may
// call it.
func (b *Backend) SetLastResort(rank int) {
	if b.status.Load().LastResort != rank {
		b.change(func(s *Status) { s.LastResort = rank })
	}
}

// HasPreferred reports whether a chooser needs no last resort for a new connection. Like Usable, it changes nothing.
func HasPreferred(c Chooser) bool { return availabilityOf(c) == available }

// choosePreferred is like choose, but selects last resorts only if no other backend of any priority is usable.
func choosePreferred(backends []*Backend, threshold int) selection {
	all := choose(backends, threshold)
	for rank := 0; ; rank++ {
		isWorse := func(b *Backend) bool { return b.status.Load().LastResort > rank }
		if !slices.ContainsFunc(backends, isWorse) {
			all.lastResort = rank
			return all
		}
		preferred := choose(slices.DeleteFunc(slices.Clone(backends), isWorse), threshold)
		if preferred.usable > 0 {
			preferred.usable = all.usable
			preferred.lastResort = rank
			return preferred
		}
	}
}

// passesOver reports whether a backend is a last resort that is not needed.
func (s *selection) passesOver(status *Status) bool { return status.LastResort > s.lastResort }
