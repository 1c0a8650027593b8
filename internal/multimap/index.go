package multimap

import "slices"

// maxEdits is the number of changed keys above which Update builds a new index, because each edit may scan the list.
const maxEdits = 500

// Index finds the elements of a list by their keys. It is immutable. The zero Index is empty.
type Index[V comparable] struct {
	list  []V
	byKey *Map[V]
}

// Get returns the elements that have a key, in the order of the list. The caller must not modify them.
func (x Index[V]) Get(key string) []V { return x.byKey.Get(key) }

// All iterates over the keys and their elements, in no particular order.
func (x Index[V]) All(yield func(key string, values []V) bool) { x.byKey.All(yield) }

// Update returns the index of another list, and the keys whose elements may have changed. The list must have no
// duplicates, and neither the list nor the keys of an element may change. An element that both lists have in the same
// order usually costs one comparison.
//
// Update is not a method, because methods are compiled again in every package that can reach an Index.
func Update[V comparable](x Index[V], list []V, keysOf func(V) []string) (next Index[V], changed []string) {
	removed, added := compare(x, list, keysOf)
	if len(added) > maxEdits {
		return rebuild(x, list, keysOf)
	}
	next = Index[V]{list, x.byKey.Fork()}
	for key, values := range added {
		kept := slices.DeleteFunc(slices.Clone(x.Get(key)), func(v V) bool { return removed[v] })
		next.byKey.Set(key, merge(kept, slices.Compact(values), list))
		changed = append(changed, key)
	}
	return next, changed
}

// compare returns the removed elements, and the added elements by key. added also has the keys of the removed elements.
// An element that has moved is both removed and added. compare stops early if added exceeds maxEdits.
func compare[V comparable](x Index[V], list []V, keysOf func(V) []string) (removed map[V]bool, added map[string][]V) {
	removed, added = make(map[V]bool), make(map[string][]V)
	isNew := func(v V) bool {
		keys := keysOf(v)
		return len(keys) == 0 || removed[v] || !slices.Contains(x.Get(keys[0]), v)
	}
	for old := x.list; len(old)+len(list) > 0 && len(added) <= maxEdits; {
		switch {
		case len(old) > 0 && len(list) > 0 && old[0] == list[0]:
			old, list = old[1:], list[1:]
		case len(old) == 0 || (len(list) > 0 && isNew(list[0])):
			for _, key := range keysOf(list[0]) {
				added[key] = append(added[key], list[0])
			}
			list = list[1:]
		default:
			for _, key := range keysOf(old[0]) {
				removed[old[0]] = true
				if len(added[key]) == 0 {
					added[key] = nil
				}
			}
			old = old[1:]
		}
	}
	return removed, added
}

// merge joins two subsequences of a list, in the order of the list.
func merge[V comparable](a, b, list []V) []V {
	merged := make([]V, 0, len(a)+len(b))
	for i := 0; len(a) > 0 && len(b) > 0; i++ {
		switch list[i] {
		case a[0]:
			merged, a = append(merged, a[0]), a[1:]
		case b[0]:
			merged, b = append(merged, b[0]), b[1:]
		}
	}
	return append(append(merged, a...), b...)
}

// rebuild is Update for many changes.
func rebuild[V comparable](x Index[V], list []V, keysOf func(V) []string) (next Index[V], changed []string) {
	next = Index[V]{list, new(Map[V])}
	for _, v := range list {
		for _, key := range keysOf(v) {
			if values := next.Get(key); len(values) == 0 || values[len(values)-1] != v {
				next.byKey.Add(key, v)
			}
		}
	}
	for key, values := range next.All {
		if !slices.Equal(values, x.Get(key)) {
			changed = append(changed, key)
		}
	}
	for key := range x.All {
		if len(next.Get(key)) == 0 {
			changed = append(changed, key)
		}
	}
	return next, changed
}
