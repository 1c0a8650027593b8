package plan

import (
	"maps"
	"slices"
)

// In this file, whole is a map of a plan, and old and now are the same map in the plans of two excerpts.

// patchMap replaces whole by a copy with the entries in scope from now. It reports false if old does not match whole.
func patchMap[K comparable, V any](whole *map[K]V, old, now map[K]V, scope []K) bool {
	if slices.ContainsFunc(scope, func(key K) bool { return !sameEntry(*whole, old, key) }) {
		return false
	}
	if slices.ContainsFunc(scope, func(key K) bool { return !sameEntry(old, now, key) }) {
		*whole = omit(*whole, scope)
		maps.Copy(*whole, pick(now, scope))
	}
	return true
}

// patchShared is like patchMap for entries that objects outside the excerpts may use too. It adds the entries that are
// new in now, and removes the entries of old that are not needed any more. It reports false if an entry would change.
func patchShared[K comparable, V any](whole *map[K]V, old, now map[K]V, needed func(K) bool) bool {
	var changed []K
	for _, key := range allKeys(old, now) {
		_, exists := (*whole)[key]
		_, was := old[key]
		switch _, is := now[key]; {
		case was && !sameEntry(*whole, old, key), is && exists && differs(*whole, now, key):
			return false
		case !exists, !is && !needed(key):
			changed = append(changed, key)
		}
	}
	return patchMap(whole, old, now, changed)
}

// sameContext reports whether the entries outside scope need no change: whole has all that the new excerpt has, and the
// new excerpt has all that the old one has.
func sameContext[K comparable, V any](whole, old, now map[K]V, scope []K) bool {
	return !slices.ContainsFunc(allKeys(omit(old, scope), omit(now, scope)), func(key K) bool {
		_, needed := now[key]
		return !needed || !sameEntry(whole, now, key)
	})
}

// sameEntry reports whether two maps have the same value for a key, or both have none.
func sameEntry[K comparable, V any](a, b map[K]V, key K) bool {
	_, inA := a[key]
	_, inB := b[key]
	return inA == inB && !differs(a, b, key)
}

// pick returns a copy of a map with only some keys.
func pick[K comparable, V any](m map[K]V, keys []K) map[K]V {
	picked := make(map[K]V, len(keys))
	for _, key := range keys {
		if v, ok := m[key]; ok {
			picked[key] = v
		}
	}
	return picked
}

// omit returns a copy of a map without some keys.
func omit[K comparable, V any](m map[K]V, keys []K) map[K]V {
	m = maps.Clone(m)
	for _, key := range keys {
		delete(m, key)
	}
	return m
}

func anyValue[K comparable, V any](m map[K]V, match func(V) bool) bool {
	for _, v := range m {
		if match(v) {
			return true
		}
	}
	return false
}
