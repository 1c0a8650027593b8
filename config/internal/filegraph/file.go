// Package filegraph finds the configuration files that a change to other files can affect. In a large YAML file, it
// finds the single objects.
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
	summary         // of everything that is not in objects
	objects objects // empty unless single objects of the file can be selected
	always  bool    // every selection has the file
	change  *change // nil unless Update has made the File
}

type summary struct {
	definitions []definition
	references  []reference
}

type definition struct {
	key key
	sum uint64 // of the content, without positions
}

type reference struct{ from, to key }

// Summarize summarizes a file and its tree. If always is set, or the file has settings, every selection has the file.
func Summarize(text []byte, root *tree.Node, always bool) *File {
	if len(text) < minSplit || tree.Format(root.Pos.File) != "yaml" {
		return summarize(objects{}, root, always)
	}
	return summarize(findObjects(text, root), root, always)
}

func summarize(found objects, root *tree.Node, always bool) *File {
	f := &File{objects: found}
	if !hasEntries(root) {
		f.define(settings, "", root)
	}
	for _, protocol := range root.Entries() {
		if !isProtocol(protocol.Key) || !hasEntries(protocol.Value) {
			f.define(settings, protocol.Key, protocol.Value)
			continue
		}
		for _, section := range protocol.Value.Entries() {
			if !f.objects.hasSection(protocol.Key, section.Key) {
				f.addSection(protocol.Key+"."+section.Key, section.Key, section.Value)
			}
		}
	}
	f.always = always || slices.ContainsFunc(f.definitions, func(d definition) bool { return d.key == settings })
	f.shrink()
	return f
}

func (s *summary) shrink() {
	s.definitions, s.references = slices.Clone(s.definitions), slices.Clone(s.references)
}

func isProtocol(key string) bool { return key == "http" || key == "tcp" }

func isKind(key string) bool { return key == "routers" || key == "services" || key == "middlewares" }

func hasEntries(n *tree.Node) bool { return len(n.Entries()) > 0 && len(n.Duplicates()) == 0 }

func (s *summary) addSection(path, kind string, objects *tree.Node) {
	if !isKind(kind) || len(objects.Duplicates()) > 0 || objects.Kind != tree.Mapping {
		s.define(settings, path, objects)
		return
	}
	for _, e := range objects.Entries() {
		s.addObject(path, kind, e)
	}
}

func (s *summary) addObject(section, kind string, e tree.Entry) {
	s.define(keyOf(kind, e.Key), section+"."+e.Key, e.Value)
	if rule := e.Value.Get("rule"); rule != nil { // routers with equal rules cause a warning
		s.definitions = append(s.definitions, definition{key: keyOf("rule", rule.Value)})
	}
}

func (s *summary) define(k key, path string, n *tree.Node) {
	s.definitions = append(s.definitions, definition{k, s.walk(k, path, n, true)})
}

// walk returns the checksum of a value and its key. If refers is set, it also records the references in the value.
func (s *summary) walk(from key, name string, n *tree.Node, refers bool) uint64 {
	// The entrypoints of routers often have the name of a service, such as web.
	refers = refers && (from == settings || name != "entryPoints")
	if refers && n.Value != "" {
		s.references = append(s.references, reference{from, keyOf("", n.Value)})
		for part := range strings.SplitSeq(n.Value, ",") {
			if part != n.Value {
				s.references = append(s.references, reference{from, keyOf("", part)})
			}
		}
	}
	sum := maphash.Comparable(seed, [2]string{name, n.Value}) + uint64(n.Kind)
	add := func(name string, inner *tree.Node) {
		sum = maphash.Comparable(seed, [2]uint64{sum, s.walk(from, name, inner, refers)})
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
