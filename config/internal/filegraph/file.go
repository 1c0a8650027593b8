// Package filegraph finds the configuration files that a change to other files can affect.
//
// It finds references without knowing their keys: any value that equals the name of a service or middleware may refer
// to that object. It keeps only hashes of names, so a collision selects more files than necessary.
package filegraph

import (
	"hash/maphash"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// key identifies a router, a rule, or the services and middlewares with one name.
type key uint64

// settings is the key of everything outside the routers, services and middlewares of HTTP and TCP.
const settings key = 0

var seed = maphash.MakeSeed()

func keyOf(kind, name string) key {
	if kind != "routers" && kind != "rule" {
		kind = ""
	}
	return key(maphash.Comparable(seed, [2]string{kind, strings.TrimSuffix(strings.TrimSpace(name), "@file")}))
}

// File summarizes a parsed file. It is immutable.
type File struct {
	definitions []definition
	references  []reference
	always      bool // every selection has the file
}

type definition struct {
	key key
	sum uint64 // of the content, without positions
}

type reference struct{ from, to key }

// Summarize summarizes the tree of a file. If always is set, or the file has settings, every selection has the file.
func Summarize(root *tree.Node, always bool) *File {
	f := &File{always: always}
	if !hasEntries(root) {
		f.define(settings, "", root)
	}
	for _, protocol := range root.Entries() {
		if protocol.Key != "http" && protocol.Key != "tcp" || !hasEntries(protocol.Value) {
			f.define(settings, protocol.Key, protocol.Value)
			continue
		}
		for _, section := range protocol.Value.Entries() {
			f.addSection(protocol.Key+"."+section.Key, section.Key, section.Value)
		}
	}
	f.definitions, f.references = slices.Clone(f.definitions), slices.Clone(f.references)
	return f
}

func hasEntries(n *tree.Node) bool { return len(n.Entries()) > 0 && len(n.Duplicates()) == 0 }

func (f *File) addSection(path, kind string, objects *tree.Node) {
	if kind != "routers" && kind != "services" && kind != "middlewares" || len(objects.Duplicates()) > 0 ||
		objects.Kind != tree.Mapping {
		f.define(settings, path, objects)
		return
	}
	for _, e := range objects.Entries() {
		f.define(keyOf(kind, e.Key), path+"."+e.Key, e.Value)
		if rule := e.Value.Get("rule"); rule != nil { // routers with equal rules cause a warning
			f.definitions = append(f.definitions, definition{key: keyOf("rule", rule.Value)})
		}
	}
}

func (f *File) define(k key, path string, n *tree.Node) {
	f.always = f.always || k == settings
	f.definitions = append(f.definitions, definition{k, f.walk(k, path, n, true)})
}

// walk returns the checksum of a value and its key. If refers is set, it also records the references in the value.
func (f *File) walk(from key, name string, n *tree.Node, refers bool) uint64 {
	// The entrypoints of routers often have the name of a service, such as web.
	refers = refers && (from == settings || name != "entryPoints")
	if refers && n.Value != "" {
		f.references = append(f.references, reference{from, keyOf("", n.Value)})
		for part := range strings.SplitSeq(n.Value, ",") {
			if part != n.Value {
				f.references = append(f.references, reference{from, keyOf("", part)})
			}
		}
	}
	sum := maphash.Comparable(seed, [2]string{name, n.Value}) + uint64(n.Kind)
	add := func(name string, inner *tree.Node) {
		sum = maphash.Comparable(seed, [2]uint64{sum, f.walk(from, name, inner, refers)})
	}
	for _, item := range n.Items {
		add("", item)
	}
	for _, entries := range [...][]tree.Entry{n.Entries(), n.Duplicates()} {
		for _, e := range entries {
			add(e.Key, e.Value)
		}
	}
	return sum
}
