package acme

import (
	"cmp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/multimap"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// Consolidation reduces the certificates that routers request to those worth ordering. It drops names that are covered
// by a configured certificate or by a requested wildcard, and then each request that is a subset of another with the
// same resolver. It is immutable. The zero Consolidation is empty.
type Consolidation struct {
	Specs []Spec // the result

	requests     multimap.Index[*Spec] // by name
	isConfigured func(name string) bool
}

// Update returns the consolidation of other requests. It recognizes unchanged requests by their pointers. reconfigured
// says whether isConfigured may have other results than the function of the previous call.
func (c Consolidation) Update(requests []*Spec, isConfigured func(name string) bool, reconfigured bool) Consolidation {
	index, names := multimap.Update(c.requests, requests, func(s *Spec) []string { return s.Names })
	next := Consolidation{requests: index, isConfigured: isConfigured}
	if reconfigured || slices.ContainsFunc(names, func(name string) bool {
		return strings.HasPrefix(name, "*.") && c.isRequested(name) != next.isRequested(name)
	}) {
		names = append(names, c.affectedByCoverage(next)...)
	}
	slices.Sort(names)
	var removed, added []Spec
	for _, name := range slices.Compact(names) {
		if old, now := c.startingWith(name), next.startingWith(name); !slices.EqualFunc(old, now, Spec.Equal) {
			removed, added = append(removed, old...), append(added, now...)
		}
	}
	if next.Specs = sorted.Patch(c.Specs, removed, added, compareSpecs); len(next.Specs) == 0 {
		next.Specs = nil
	}
	return next
}

// affectedByCoverage returns all names of the requests in which a name becomes covered or uncovered.
func (c Consolidation) affectedByCoverage(next Consolidation) (names []string) {
	for name, requests := range c.requests.All {
		if c.isCovered(name) != next.isCovered(name) {
			for _, s := range requests {
				names = append(names, s.Names...)
			}
		}
	}
	return names
}

func (c Consolidation) isRequested(name string) bool { return len(c.requests.Get(name)) > 0 }

func (c Consolidation) isCovered(name string) bool {
	wildcard := wildcardOf(name)
	return (wildcard != "" && c.isRequested(wildcard)) || c.isConfigured(name)
}

// startingWith returns the specs of the result that have a name as their first name.
func (c Consolidation) startingWith(name string) []Spec {
	var candidates, kept []Spec
	for _, s := range c.requests.Get(name) {
		if names := slices.DeleteFunc(slices.Clone(s.Names), c.isCovered); len(names) > 0 {
			candidates = append(candidates, Spec{s.Resolver, names, s.Main})
		}
	}
	slices.SortStableFunc(candidates, compareSpecs)
	for _, s := range candidates {
		includes := func(other Spec) bool { return other.Resolver == s.Resolver && isSuperset(other.Names, s.Names) }
		if s.Names[0] != name || !slices.ContainsFunc(kept, includes) {
			kept = append(kept, s)
		}
	}
	return slices.DeleteFunc(kept, func(s Spec) bool { return s.Names[0] != name })
}

// compareSpecs sorts the specs with the most names first.
func compareSpecs(a, b Spec) int {
	return cmp.Or(len(b.Names)-len(a.Names), cmp.Compare(a.Resolver, b.Resolver), slices.Compare(a.Names, b.Names))
}

// isSuperset reports whether set, which must be sorted, contains all names in other.
func isSuperset(set, other []string) bool {
	return !slices.ContainsFunc(other, func(name string) bool {
		_, found := slices.BinarySearch(set, name)
		return !found
	})
}
