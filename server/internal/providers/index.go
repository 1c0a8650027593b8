package providers

import (
	"cmp"
	"iter"
	"slices"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider/sorted"
)

// change holds two versions of an object. One is nil if the object was added or removed.
type change struct{ old, now *config.Provided }

func (c change) path() string { return cmp.Or(c.now, c.old).Path }

// changesOf returns the objects whose content differs between two sorted lists.
func changesOf(before, after []*config.Provided) (all []change) {
	for old, now := range differing(before, after) {
		if !sameObject(old, now) {
			all = append(all, change{old, now})
		}
	}
	return all
}

// index finds the paths of objects by keys, such as the names that the objects refer to. It is sorted and immutable.
type index []indexEntry

type indexEntry struct{ key, path string }

func compareEntries(a, b indexEntry) int {
	if c := cmp.Compare(a.key, b.key); c != 0 {
		return c
	}
	return cmp.Compare(a.path, b.path)
}

// keysFunc returns the keys of an object.
type keysFunc = func(*config.Provided) []string

// appendEntries appends the entries of an object, which may be nil.
func appendEntries(x index, o *config.Provided, keys keysFunc) index {
	if o != nil {
		for _, key := range keys(o) {
			x = append(x, indexEntry{key, o.Path})
		}
	}
	return x
}

func newIndex(objects []*config.Provided, keys keysFunc) (x index) {
	for _, o := range objects {
		x = appendEntries(x, o, keys)
	}
	slices.SortFunc(x, compareEntries)
	return x
}

// update returns the index after some changes.
func (x index) update(changes []change, keys keysFunc) index {
	var removed, added index
	for _, c := range changes {
		removed, added = appendEntries(removed, c.old, keys), appendEntries(added, c.now, keys)
	}
	if slices.Equal(removed, added) {
		return x
	}
	return sorted.Patch(x, removed, added, compareEntries)
}

// find yields the paths of the objects that have a key.
func (x index) find(key string) iter.Seq[string] {
	return func(yield func(string) bool) {
		i, _ := slices.BinarySearchFunc(x, indexEntry{key: key}, compareEntries)
		for i < len(x) && x[i].key == key && yield(x[i].path) {
			i++
		}
	}
}
