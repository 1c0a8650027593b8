package filegraph

// maxRounds limits how many levels of references Select follows, because each level visits all files.
const maxRounds = 16

// Graph holds the summaries of a configuration's files, by file name.
type Graph = map[string]*File

// Selection is a set of files that shows all effects of a change. It has the changed files, the files with affected
// objects, and all files that define a name or rule that occurs in a selected file.
type Selection struct {
	Files    map[string]bool
	affected keySet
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
			s.addChanged(name, f, before[name])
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

// addChanged adds a file, and the objects that its other version lacks or defines differently. other may be nil.
func (s *Selection) addChanged(name string, f, other *File) {
	s.Files[name] = true
	same := make(map[definition]bool)
	if other != nil {
		for _, d := range other.definitions {
			same[d] = true
		}
	}
	for _, d := range f.definitions {
		if !same[d] {
			s.affected.add(d.key)
		}
	}
}

// addDependents adds the objects that refer to affected objects. It reports false if they are nested too deeply.
func (s *Selection) addDependents(all []version) bool {
	for range maxRounds {
		known := len(s.affected.keys)
		for _, f := range all {
			for _, r := range f.references {
				if s.affected.has(r.to) {
					s.affected.add(r.from)
					s.Files[f.name] = true
				}
			}
		}
		if len(s.affected.keys) == known {
			return true
		}
	}
	return false
}

// addContext adds the files that the selected files need. It reports false if they are nested too deeply.
func (s *Selection) addContext(all []version) bool {
	var needed keySet
	for range maxRounds {
		var rest []version
		for _, f := range all {
			if !f.always && !s.Files[f.name] && !f.definesAny(&needed) {
				rest = append(rest, f)
				continue
			}
			s.Files[f.name] = true
			for _, d := range f.definitions {
				needed.add(d.key)
			}
			for _, r := range f.references {
				needed.add(r.to)
			}
		}
		if len(rest) == len(all) {
			return true
		}
		all = rest
	}
	return false
}

func (f *File) definesAny(keys *keySet) bool {
	for _, d := range f.definitions {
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
