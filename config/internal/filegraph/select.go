package filegraph

import "slices"

// maxRounds limits how many levels of references Select follows, because each level visits all files.
const maxRounds = 16

// Graph holds the summaries of a configuration's files, by file name.
type Graph = map[string]*File

// Selection is a set of files that shows all effects of a change. It has the changed files, the files with affected
// objects, and all files that define a name or rule that occurs in a selected file. In a large YAML file, the same
// applies to each object; see Excerpt.
type Selection struct {
	Files    map[string]bool
	affected keySet
	needed   keySet // all that the selected files and objects define or may refer to
}

// Affects reports whether an object has changed, or may refer to a changed object, even indirectly. kind is routers,
// services or middlewares.
func (s *Selection) Affects(kind, name string) bool { return s.affected.has(keyOf(kind, name)) }

// Select returns the selection for a change. The graphs share the summaries of unchanged files. used lists the names
// that settings outside the files may refer to. The result is nil if the change affects any setting.
func Select(before, after Graph, used []string) *Selection {
	s, flags := &Selection{Files: make(map[string]bool)}, &File{always: true}
	for _, name := range used {
		flags.references = append(flags.references, reference{settings, keyOf("", name)})
	}
	all := []version{{"", flags}}
	for name, f := range before {
		if all = append(all, version{name, f}); after[name] != f {
			s.addChanged(name, f, after[name])
		}
	}
	for name, f := range after {
		if before[name] != f {
			all = append(all, version{name, f})
			if before[name] == nil {
				s.addChanged(name, nil, f)
			}
		}
	}
	if !s.addDependents(all) || s.affected.has(settings) || !s.addContext(all) {
		return nil
	}
	return s
}

// version is a file before or after the change.
type version struct {
	name string
	*File
}

// addChanged adds a file, and the objects whose text may differ between its versions. One version may be nil.
func (s *Selection) addChanged(name string, before, after *File) {
	s.Files[name] = true
	var removed, added []definition
	if after != nil && after.change != nil {
		removed, added = before.objects.definitionsOf(after.change.removed), after.objects.definitionsOf(after.change.added)
	} else {
		removed, added = before.allDefinitions(), after.allDefinitions()
	}
	s.addDifferent(removed, added)
	s.addDifferent(added, removed)
}

func (f *File) allDefinitions() []definition {
	if f == nil {
		return nil
	}
	return slices.Concat(f.definitions, f.objects.definitions)
}

// addDifferent adds some definitions. They count as affected unless others has the same definition.
func (s *Selection) addDifferent(some, others []definition) {
	same := make(map[definition]bool)
	for _, d := range others {
		same[d] = true
	}
	for _, d := range some {
		if s.needed.add(d.key); !same[d] {
			s.affected.add(d.key)
		}
	}
}

// addDependents adds the objects that refer to affected objects. It reports false if they are nested too deeply.
func (s *Selection) addDependents(all []version) bool {
	for range maxRounds {
		known := len(s.affected.keys)
		for _, f := range all {
			s.addUsers(f.references)
			s.addUsers(f.objects.references)
		}
		if len(s.affected.keys) == known {
			return true
		}
	}
	return false
}

func (s *Selection) addUsers(references []reference) {
	for _, r := range references {
		if s.affected.has(r.to) {
			s.affected.add(r.from)
			s.needed.add(r.from)
		}
	}
}

// addContext adds what the selected files and objects need. It reports false if that is nested too deeply.
func (s *Selection) addContext(all []version) bool {
	for range maxRounds {
		known := len(s.needed.keys) + len(s.Files)
		for _, f := range all {
			for i := range f.objects.defining(&s.needed) {
				s.add(f.name, f.objects.summaryOf(i))
			}
			if f.always || s.Files[f.name] || f.definesAny(&s.needed) {
				s.add(f.name, f.summary)
			}
		}
		if len(s.needed.keys)+len(s.Files) == known {
			return true
		}
	}
	return false
}

func (s *Selection) add(file string, content summary) {
	s.Files[file] = true
	for _, d := range content.definitions {
		s.needed.add(d.key)
	}
	for _, r := range content.references {
		s.needed.add(r.to)
	}
}

func (s *summary) definesAny(keys *keySet) bool {
	for _, d := range s.definitions {
		if keys.has(d.key) {
			return true
		}
	}
	return false
}

// keySet is a set that rejects most other keys without a map lookup. The zero value is empty.
type keySet struct {
	keys   map[key]bool
	filter [1 << 16]bool
}

func (s *keySet) add(k key) {
	if s.keys == nil {
		s.keys = make(map[key]bool)
	}
	s.keys[k], s.filter[uint16(k)] = true, true
}

func (s *keySet) has(k key) bool { return s.filter[uint16(k)] && s.keys[k] }
