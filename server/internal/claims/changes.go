package claims

import (
	"maps"
	"slices"
)

// edit is a change of a result list.
type edit struct{ removed, added []string }

// editsFor returns how the results change if the inputs for some names change.
func editsFor(names []string, old, now *judge) map[resultList]edit {
	edits := make(map[resultList]edit)
	for _, text := range affected(names, old, now) {
		before, after := old.results(text), now.results(text)
		if slices.Equal(before, after) {
			continue
		}
		for _, r := range before {
			e := edits[r.list]
			edits[r.list] = edit{append(e.removed, r.text), e.added}
		}
		for _, r := range after {
			e := edits[r.list]
			edits[r.list] = edit{e.removed, append(e.added, r.text)}
		}
	}
	return edits
}

// affected returns the changed names, and the names that a changed wildcard affects, without duplicates.
func affected(names []string, old, now *judge) []string {
	slices.Sort(names)
	names = slices.Compact(names)
	parents := make(map[string]bool) // of the changed wildcards; true if the change affects all namespaces
	for _, text := range names {
		if !isWildcard(text) {
			continue
		}
		if a, b := old.name(text), now.name(text); !sameLeaders(a, b) || !sameOffers(a, b) {
			parents[parentOf(text)] = !sameLeaders(a, b)
		}
	}
	if len(parents) == 0 {
		return names
	}
	for text, claims := range now.claiming.All {
		differs := func(c Claim) bool {
			return !slices.Equal(old.wildcard(text).offers[c.Namespace], now.wildcard(text).offers[c.Namespace])
		}
		if all, changed := parents[parentOf(text)]; all || (changed && slices.ContainsFunc(claims, differs)) {
			names = append(names, text)
		}
	}
	for text := range now.listing.All {
		if parents[parentOf(text)] {
			names = append(names, text)
		}
	}
	for text := range now.reserved.All {
		if parents[parentOf(text)] {
			names = append(names, text)
		}
	}
	slices.Sort(names)
	return slices.Compact(names)
}

// sameLeaders reports whether two versions of a name have the same oldest claims, with the same certificates. The
// wildcard certificates of any other namespace matter only for the hosts that this namespace claims.
func sameLeaders(a, b *name) bool {
	same := func(x, y rank) bool { return x == y && slices.Equal(a.exactOffers(x), b.exactOffers(y)) }
	return a.reserved == b.reserved && same(a.owner, b.owner) && same(a.offered, b.offered) && same(a.shared, b.shared)
}

func sameOffers(a, b *name) bool { return maps.EqualFunc(a.offers, b.offers, slices.Equal) }
