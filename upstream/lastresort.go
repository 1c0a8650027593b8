package upstream

import "slices"

// SetLastResort sets Status.LastResort. It takes effect with the next Pool.Update. Only the owner of the topology may
// call it.
func (b *Backend) SetLastResort(on bool) {
	if b.isLastResort() != on {
		b.change(func(s *Status) { s.LastResort = on })
	}
}

func (b *Backend) isLastResort() bool { return b.status.Load().LastResort }

// choosePreferred is like choose, but selects last resorts only if no other backend of any priority is usable.
func choosePreferred(backends []*Backend, threshold int) selection {
	all := choose(backends, threshold)
	if !slices.ContainsFunc(backends, (*Backend).isLastResort) {
		return all
	}
	preferred := choose(slices.DeleteFunc(slices.Clone(backends), (*Backend).isLastResort), threshold)
	if preferred.usable == 0 {
		all.lastResort = true
		return all
	}
	preferred.usable = all.usable
	return preferred
}

// passesOver reports whether a backend is a last resort that is not needed.
func (s *selection) passesOver(status *Status) bool { return status.LastResort && !s.lastResort }
