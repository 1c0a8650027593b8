package gateway

import "slices"

// selection holds the units that a refresh translates.
type selection struct {
	deps     *dependencies
	original map[*unit]*unit // each selected unit, with a copy from before the refresh
	stale    map[*unit]bool  // the units whose translation may change; the others are only needed by these
}

func newSelection(d *dependencies) *selection {
	return &selection{d, make(map[*unit]*unit), make(map[*unit]bool)}
}

// add selects a unit, and reports whether it is new in the selection.
func (s *selection) add(u *unit) bool {
	if s.original[u] != nil {
		return false
	}
	s.original[u] = new(*u)
	return true
}

// invalidate selects the readers of some facts as stale, then the readers of what they write, and so on.
func (s *selection) invalidate(changed []fact) {
	visitFacts(changed, func(f fact) (more []fact) {
		for u := range s.deps.readers.of(f) {
			s.add(u)
			if !s.stale[u] {
				s.stale[u], more = true, append(more, s.written(u)...)
			}
		}
		return more
	})
}

// written returns what a selected unit writes, and what it wrote before the refresh.
func (s *selection) written(u *unit) []fact { return slices.Concat(s.original[u].writes, u.writes) }

// expand selects the units that depend on stale units or on changed marks, and then the units that selected units
// depend on. It reports whether the selection has grown.
func (s *selection) expand() bool {
	size := len(s.original)
	var changed, needed []fact
	for u := range s.stale {
		changed = append(changed, s.written(u)...)
	}
	for f, was := range s.deps.wasMarked {
		if is := s.deps.marks[f] > 0; is != was {
			changed = append(changed, f)
		}
	}
	s.invalidate(changed)
	for u := range s.original {
		needed = append(needed, u.reads...)
	}
	visitFacts(needed, func(f fact) (more []fact) {
		for u := range s.deps.writers.of(f) {
			if s.add(u) {
				more = append(more, u.reads...)
			}
		}
		return more
	})
	return len(s.original) > size
}

// visitFacts calls visit once for each fact in queue, and for each fact that visit returns.
func visitFacts(queue []fact, visit func(fact) []fact) {
	for seen := make(map[fact]bool); len(queue) > 0; queue = queue[1:] {
		if f := queue[0]; !seen[f] {
			seen[f], queue = true, append(queue, visit(f)...)
		}
	}
}

// addChanged selects the sources that are in only one of two lists, and forgets the removed ones.
func addChanged[T interface {
	object
	source
}](s *selection, old, now []T) {
	removed, added := difference(old, now)
	for _, o := range slices.Concat(removed, added) {
		u := s.deps.unit(o)
		s.add(u)
		s.stale[u] = true
	}
	for _, o := range removed {
		delete(s.deps.units, o)
	}
}

// reset resets the selected units, and returns a copy of a cluster that has only their sources.
func (s *selection) reset(c Cluster) *Cluster {
	c.Routes, c.Ingresses, c.Customs = nil, nil, nil
	for u := range s.original {
		s.deps.reset(u)
		if s.deps.units[u.source] == nil {
			continue
		}
		switch o := u.source.(type) {
		case *Route:
			c.Routes = append(c.Routes, o)
		case *Ingress:
			c.Ingresses = append(c.Ingresses, o)
		case *Custom:
			c.Customs = append(c.Customs, o)
		}
	}
	return &c
}
