// Package sorted updates long sorted lists without sorting them again.
package sorted

import "slices"

// Patch returns a copy of a sorted list, without the elements that compare equal to one in removed, and with the
// elements of added. It sorts removed and added in place, and keeps the order of equal elements in added. If both are
// empty, it returns list itself.
func Patch[T any](list, removed, added []T, compare func(a, b T) int) []T {
	if len(removed)+len(added) == 0 {
		return list
	}
	slices.SortFunc(removed, compare)
	slices.SortStableFunc(added, compare)
	next := make([]T, 0, len(list)+len(added))
	copyUpTo := func(element T) {
		i, _ := slices.BinarySearchFunc(list, element, compare)
		next, list = append(next, list[:i]...), list[i:]
	}
	for len(removed)+len(added) > 0 {
		if len(removed) == 0 || (len(added) > 0 && compare(added[0], removed[0]) < 0) {
			copyUpTo(added[0])
			next, added = append(next, added[0]), added[1:]
			continue
		}
		copyUpTo(removed[0])
		for len(list) > 0 && compare(list[0], removed[0]) == 0 {
			list = list[1:]
		}
		removed = removed[1:]
	}
	return append(next, list...)
}

// Diff returns the elements that are only in the first and only in the second of two sorted lists.
func Diff[T comparable](old, now []T, compare func(a, b T) int) (removed, added []T) {
	for len(old) > 0 && len(now) > 0 {
		switch {
		case old[0] == now[0]:
			old, now = old[1:], now[1:]
		case compare(old[0], now[0]) <= 0:
			removed, old = append(removed, old[0]), old[1:]
		default:
			added, now = append(added, now[0]), now[1:]
		}
	}
	return append(removed, old...), append(added, now...)
}
