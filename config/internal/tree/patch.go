package tree

import "slices"

// At returns the value that some keys lead to, or nil. n may be nil.
func (n *Node) At(keys ...string) *Node {
	for _, key := range keys {
		if n == nil {
			break
		}
		n = n.Get(key)
	}
	return n
}

// Patch returns a mapping with the entries of whole that before lacks, and the entries of after. Any argument may be
// nil, and none is modified.
func Patch(whole, before, after *Node) *Node {
	if whole == nil {
		return after
	}
	next := whole.ShallowClone()
	removed := func(e Entry) bool { return before.At(e.Key) != nil && after.At(e.Key) == nil }
	if before != nil && slices.ContainsFunc(before.entries, removed) {
		next.entries = slices.DeleteFunc(next.entries, removed)
		next.reindex()
	}
	if after == nil {
		return next
	}
	for _, e := range after.entries {
		if i, ok := next.find(e.Key); ok {
			next.entries[i] = e
		} else {
			next.Put(e)
		}
	}
	return next
}
