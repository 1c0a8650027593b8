package config

import (
	"cmp"
	"maps"
	"slices"
)

// findOverlaps returns, for each named address, the sorted indexes in names of the addresses that it overlaps. It visits
// the addresses in the order of their ports, and compares only addresses with the same IP address or a wildcard.
func findOverlaps(names []string, listens map[string]Listen) [][]int {
	all, order := make([]Listen, len(names)), make([]int, 0, len(names))
	for i, name := range names {
		all[i] = listens[name]
		if all[i].First != 0 {
			order = append(order, i)
		}
	}
	slices.SortFunc(order, func(i, k int) int { return cmp.Compare(all[i].First, all[k].First) })
	overlaps := make([][]int, len(names))
	open := make(map[Listen][]int) // visited addresses that may include the current port, by network and IP address
	for _, i := range order {
		l := all[i]
		own, wildcard := Listen{Network: l.Network, Addr: l.Addr}, Listen{Network: l.Network}
		groups := []Listen{own, wildcard}
		if l.everywhere() {
			own = wildcard
			groups = slices.Collect(maps.Keys(open))
		}
		for _, group := range groups {
			open[group] = slices.DeleteFunc(open[group], func(k int) bool { return all[k].Last < l.First })
			if len(open[group]) == 0 {
				delete(open, group)
			}
			for _, k := range open[group] {
				if l.overlaps(all[k]) {
					overlaps[i] = append(overlaps[i], k)
					overlaps[k] = append(overlaps[k], i)
				}
			}
		}
		open[own] = append(open[own], i)
	}
	for _, others := range overlaps {
		slices.Sort(others)
	}
	return overlaps
}
