package acme

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirlb/weir/internal/multimap"
)

// recordIndex is a snapshot of the records of one or more stores, by each of their names.
type recordIndex []*multimap.Map[*Record]

func indexByName(records map[string]*Record) *multimap.Map[*Record] {
	byName := new(multimap.Map[*Record])
	for _, r := range records {
		for _, name := range r.Names {
			byName.Add(name, r)
		}
	}
	return byName
}

// index returns a snapshot of the records.
func (s *store) index() recordIndex {
	s.mu.Lock()
	defer s.mu.Unlock()
	return recordIndex{s.byName}
}

// setRecord replaces a record in memory, or removes it if r is nil. The caller must hold mu.
func (s *store) setRecord(id string, r *Record) {
	s.byName = s.byName.Fork()
	if old := s.records[id]; old != nil {
		delete(s.records, id)
		isOld := func(other *Record) bool { return other == old }
		for _, name := range old.Names {
			s.byName.Set(name, slices.DeleteFunc(slices.Clone(s.byName.Get(name)), isOld))
		}
	}
	if r != nil {
		s.records[id] = r
		for _, name := range r.Names {
			s.byName.Add(name, r)
		}
	}
}

// find returns the latest version of the record with exactly these names, or nil if there is none.
func (x recordIndex) find(ca string, names []string) (found *Record) {
	for _, byName := range x {
		for _, r := range byName.Get(names[0]) {
			if r.CA == ca && slices.Equal(r.Names, names) && (found == nil || r.version() > found.version()) {
				found = r
			}
		}
	}
	return found
}

// covering returns an unexpired certificate for a name, or nil if there is none. An empty ca means any CA. If several
// certificates cover the name, the one that is renewed last wins.
func (x recordIndex) covering(ca, name string, now time.Time) *Record {
	exact, wild := x.listing(ca, name, now), x.listing(ca, wildcardOf(name), now)
	if exact == nil || (wild != nil && wild.renewAt().After(exact.renewAt())) {
		return wild
	}
	return exact
}

// listing is like covering, for the certificates that have the name itself.
func (x recordIndex) listing(ca, name string, now time.Time) (best *Record) {
	for _, byName := range x {
		for _, r := range byName.Get(name) {
			if r.leaf() == nil || (ca != "" && r.CA != ca) || !now.Before(r.leaf().NotAfter) ||
				x.find(r.CA, r.Names) != r {
				continue
			}
			if best == nil || cmp.Or(r.renewAt().Compare(best.renewAt()), cmp.Compare(best.id(), r.id())) > 0 {
				best = r
			}
		}
	}
	return best
}

// coveredUntil returns the earliest renewal of the certificates that cover names, or zero if a name is not covered.
func (x recordIndex) coveredUntil(ca string, names []string, now time.Time) (first time.Time) {
	for _, name := range names {
		r := x.covering(ca, name, now)
		if r == nil {
			return time.Time{}
		}
		if at := r.renewAt(); first.IsZero() || at.Before(first) {
			first = at
		}
	}
	return first
}

// onDemand returns the records that clients have requested, sorted by their first name and their ID.
func (x recordIndex) onDemand() (all []*Record) {
	for _, byName := range x {
		for name, records := range byName.All {
			for _, r := range records {
				if r.OnDemand && r.Names[0] == name && x.find(r.CA, r.Names) == r {
					all = append(all, r)
				}
			}
		}
	}
	slices.SortFunc(all, func(a, b *Record) int {
		if a.Names[0] != b.Names[0] {
			return cmp.Compare(a.Names[0], b.Names[0])
		}
		return cmp.Compare(a.id(), b.id())
	})
	return all
}
