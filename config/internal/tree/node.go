// Package tree parses YAML, TOML and JSON documents, and Go templates of them, into one tree whose nodes know their
// file, line and column.
//
// [Parse] reads a configuration file, [ParsePlain] a document from a provider, and [FromValue] a Go value. [Merge]
// combines the trees of several files. Package traefik then edits the tree through the methods of [Node], and package
// config decodes it. All three report errors as [Problems].
package tree

import (
	"maps"
	"slices"
	"strconv"
	"strings"
)

// Kind is the type of a node.
type Kind uint8

// The kinds of nodes.
const (
	Null Kind = iota
	Text
	Integer
	Float
	Boolean
	Timestamp // a TOML or YAML date or time, which no key accepts
	List
	Mapping
)

// Node is a value in a document, independent of the document's format. Methods do not accept a nil Node unless their
// comment says so.
type Node struct {
	Kind     Kind
	Provided bool // a provider defined the value, so a list may be empty
	Pos      Position
	Value    string  // a scalar's text, without quotes and escapes
	Items    []*Node // a list's elements
	CopyOf   string  // name of the object that this mapping was copied from

	entries []Entry // a mapping's entries in file order, without duplicates
	extra   *extra  // nil for most nodes
}

// extra holds the fields that few mappings need. A large configuration has a million nodes.
type extra struct {
	index      map[string]int // position in entries by key; used only if there are more than maxUnindexed
	duplicates []Entry        // entries that repeat an earlier key
}

// maxUnindexed is the number of entries up to which a linear search is cheaper than a map.
const maxUnindexed = 12

func (n *Node) more() *extra {
	if n.extra == nil {
		n.extra = new(extra)
	}
	return n.extra
}

// find returns the position of a key in entries.
func (n *Node) find(key string) (i int, ok bool) {
	if len(n.entries) > maxUnindexed {
		i, ok = n.extra.index[key]
		return i, ok
	}
	for i := range n.entries {
		if n.entries[i].Key == key {
			return i, true
		}
	}
	return 0, false
}

// reindex rebuilds the index after keys have changed.
func (n *Node) reindex() {
	if len(n.entries) <= maxUnindexed {
		return
	}
	n.more().index = make(map[string]int, len(n.entries))
	for i := range n.entries {
		n.extra.index[n.entries[i].Key] = i
	}
}

// Entry is one key of a mapping.
type Entry struct {
	Key   string
	Pos   Position // position of the key
	Value *Node

	Provided bool // a provider defined the entry, so its key contains an @
}

// Get returns the value of a key, or nil.
func (n *Node) Get(key string) *Node {
	if i, ok := n.find(key); ok {
		return n.entries[i].Value
	}
	return nil
}

// Entries returns the entries of a mapping in file order, without duplicates. The caller must not modify the slice.
// Keys that are added or dropped later do not change it.
func (n *Node) Entries() []Entry { return n.entries }

// Duplicates returns the entries of a mapping that repeat an earlier key.
func (n *Node) Duplicates() []Entry {
	if n.extra == nil {
		return nil
	}
	return n.extra.duplicates
}

func (n *Node) addDuplicates(entries ...Entry) {
	if len(entries) > 0 {
		n.more().duplicates = append(n.Duplicates(), entries...)
	}
}

// Lookup returns the entry with a key.
func (n *Node) Lookup(key string) (e Entry, ok bool) {
	if i, ok := n.find(key); ok {
		return n.entries[i], true
	}
	return Entry{}, false
}

// Put adds an entry. The key must not exist yet.
func (n *Node) Put(e Entry) {
	n.entries = append(n.entries, e)
	switch last := len(n.entries) - 1; {
	case last == maxUnindexed:
		n.reindex()
	case last > maxUnindexed:
		n.extra.index[e.Key] = last
	}
}

// PutText adds an entry whose value is text. The key must not exist yet.
func (n *Node) PutText(key, value string, pos Position) {
	n.Put(Entry{Key: key, Pos: pos, Value: &Node{Kind: Text, Pos: pos, Value: value}})
}

// PutInteger adds an entry whose value is an integer. The key must not exist yet.
func (n *Node) PutInteger(key string, value int, pos Position) {
	n.Put(Entry{Key: key, Pos: pos, Value: &Node{Kind: Integer, Pos: pos, Value: strconv.Itoa(value)}})
}

// ProblemPos returns the position at which problems with the entry are reported: that of the
// value, or that of the key for a list or mapping.
func (e Entry) ProblemPos() Position {
	if e.Value.Kind == List || e.Value.Kind == Mapping || e.Value.Pos.Line == 0 {
		return e.Pos
	}
	return e.Value.Pos
}

// add adds an entry to a mapping. It keeps duplicate keys for the decoder to report, because the decoder knows their
// path.
func (n *Node) add(e Entry) {
	if _, ok := n.find(e.Key); ok {
		n.addDuplicates(e)
		return
	}
	n.Put(e)
}

// Set replaces the value of a key, if the key exists.
func (n *Node) Set(key string, value *Node) {
	if i, ok := n.find(key); ok {
		n.entries[i].Value = value
	}
}

// Drop removes a key.
func (n *Node) Drop(key string) {
	if i, ok := n.find(key); ok {
		n.entries = slices.Concat(n.entries[:i], n.entries[i+1:]) // a caller may be iterating over the old slice
		n.reindex()
	}
}

// Section returns the mapping at a key and creates it if necessary. It returns nil if
// the key has a value of another kind.
func (n *Node) Section(key string, pos Position) *Node {
	if n.Get(key) == nil {
		n.Put(Entry{Key: key, Pos: pos, Value: &Node{Kind: Mapping, Pos: pos}})
	}
	if inner := n.Get(key); inner.Kind == Mapping {
		return inner
	}
	return nil
}

// ProvidedSection returns the mapping at a key, ready to receive objects from providers. It creates a missing mapping,
// and replaces a mapping from the files by a shallow clone so that the original is not modified.
func (n *Node) ProvidedSection(key string, pos Position) *Node {
	i, ok := n.find(key)
	if !ok {
		n.Put(Entry{Key: key, Pos: pos, Value: &Node{Kind: Mapping, Pos: pos, Provided: true}})
		return n.Get(key)
	}
	if !n.entries[i].Value.Provided {
		n.entries[i].Value = n.entries[i].Value.ShallowClone()
		n.entries[i].Value.Provided = true
	}
	return n.entries[i].Value
}

// FixCase changes the keys of a mapping that match one of keys case-insensitively to that spelling.
func (n *Node) FixCase(keys ...string) {
	for i := range n.entries {
		e := &n.entries[i]
		for _, key := range keys {
			if e.Key != key && strings.EqualFold(e.Key, key) && n.Get(key) == nil {
				e.Key = key
				n.reindex()
			}
		}
	}
}

// RenameKeys replaces each key of a mapping by rename(key). If two keys become equal, it removes the later entry and
// calls conflict with both entries as they were written.
func (n *Node) RenameKeys(rename func(string) string, conflict func(e, first Entry)) {
	if !slices.ContainsFunc(n.entries, func(e Entry) bool { return rename(e.Key) != e.Key }) {
		return
	}
	written := n.entries
	first := make(map[string]Entry, len(written))
	n.entries = make([]Entry, 0, len(written))
	for _, e := range written {
		key := rename(e.Key)
		if other, twice := first[key]; twice {
			conflict(e, other)
			continue
		}
		first[key], e.Key = e, key
		n.Put(e)
	}
	for i, e := range n.Duplicates() {
		n.extra.duplicates[i].Key = rename(e.Key)
	}
}

// Each calls do for every entry whose path matches a shape, such as http.routers.*.rule, ignoring case. do also gets
// the mapping that contains the entry, and may modify that mapping.
func (n *Node) Each(shape string, do func(parent *Node, p Path, e Entry)) {
	n.eachBelow(make([]string, 0, strings.Count(shape, ".")+1), shape, do)
}

// eachBelow implements Each for the node that keys lead to. It builds paths only for the entries that match.
func (n *Node) eachBelow(keys []string, shape string, do func(parent *Node, p Path, e Entry)) {
	key, rest, deeper := strings.Cut(shape, ".")
	for _, e := range n.entries { // Put and Drop do not change the elements of this slice
		if key != "*" && !strings.EqualFold(key, e.Key) {
			continue
		}
		switch here := append(keys, e.Key); {
		case !deeper:
			path := strings.Join(here, ".")
			do(n, Path{path, path}, e)
		case e.Value.Kind == Mapping:
			e.Value.eachBelow(here, rest, do)
		}
	}
}

// Count returns the number of nodes in a tree.
func (n *Node) Count() int {
	count := 1
	for _, item := range n.Items {
		count += item.Count()
	}
	for i := range n.entries {
		count += n.entries[i].Value.Count()
	}
	return count
}

// Clone returns a deep copy.
func (n *Node) Clone() *Node {
	c := n.ShallowClone()
	c.Items = slices.Clone(n.Items)
	for i, item := range c.Items {
		c.Items[i] = item.Clone()
	}
	for _, entries := range [...][]Entry{c.entries, c.Duplicates()} {
		for i := range entries {
			entries[i].Value = entries[i].Value.Clone()
		}
	}
	return c
}

// ShallowClone returns a copy of a mapping whose entries can be replaced.
func (n *Node) ShallowClone() *Node {
	c := *n
	c.entries = slices.Clone(n.entries)
	if n.extra != nil {
		c.extra = &extra{maps.Clone(n.extra.index), slices.Clone(n.extra.duplicates)}
	}
	return &c
}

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
