package config

import (
	"reflect"
	"slices"
)

// fileProviders is the part of the section providers that names further files.
type fileProviders struct {
	File *fileProvider `yaml:"file" doc:"Further configuration files."`
}

// fileProvider names a file or a directory.
type fileProvider struct {
	Filename  string `yaml:"filename" doc:"A file."`
	Directory string `yaml:"directory" doc:"A directory, read recursively."`
	Watch     bool   `yaml:"watch" doc:"Reload when the files change."`
	Debug     bool   `yaml:"debugLogGeneratedTemplate" doc:"No effect."`
}

func (f *fileProvider) setDefaults() { f.Watch = true }

// providedPath is the path of further files, as named by providers.file.
type providedPath struct {
	path    string
	at      string // the key that names it
	pos     position
	watched bool
}

// takeProviders removes providers.file from a tree and returns the path it names, or nil. It warns of providers that weir does not have: what
// refers to their objects is an error.
func takeProviders(root *node) (named *providedPath, warnings, problems Problems) {
	n := root.get("providers")
	if n == nil {
		return nil, nil, nil
	}
	root.drop("providers")
	kept, known, used := &node{kind: mapping, pos: n.pos}, "file", false
	for _, f := range keysOf(reflect.TypeFor[Providers]()) {
		if f.isProvider() {
			known += ", " + f.key
		}
		if i, ok := n.index[f.key]; ok {
			kept.put(n.entries[i])
			used = used || f.isProvider()
			n.drop(f.key)
		}
	}
	if used {
		root.put(entry{key: "providers", pos: n.pos, value: kept})
	}
	at := path{}.key("providers")
	d := &decoder{origin: origin{at: map[string]position{at.text: n.pos}}, broken: map[string]bool{}}
	if n.kind == mapping {
		for _, e := range slices.Clone(n.entries) {
			if e.key != "file" {
				warnings = append(warnings, Problem{
					File: e.pos.file, Line: e.pos.line, Col: e.pos.col, Path: at.key(abbreviated(e.key)).text,
					Message: unsupportedMessage + ": nothing that it would find is served",
					Hint:    "weir has " + known + "; loadBalancer.discovery finds the servers of a service",
				})
				n.drop(e.key)
			}
		}
	}
	var p fileProviders
	d.value(at, field{}, n, reflect.ValueOf(&p).Elem())
	at = at.key("file")
	if p.File == nil || len(d.problems) > 0 {
		return nil, warnings, d.problems
	}
	if root.get("onError") == nil { // as Traefik does with its files
		root.put(entry{key: "onError", pos: n.pos, value: &node{kind: text, pos: n.pos, value: "skip"}})
	}
	s := &providedPath{path: p.File.Directory, at: at.key("directory").text, watched: p.File.Watch}
	switch {
	case p.File.Directory == "" && p.File.Filename == "":
		d.report(at, d.origin.at[at.text], "names no file", "write filename or directory")
	case p.File.Directory != "" && p.File.Filename != "":
		pos := d.origin.at[at.text]
		warnings = append(warnings, Problem{File: pos.file, Line: pos.line, Col: pos.col, Path: at.text, Message: "has both filename and directory: only the directory is read, as in Traefik", Hint: "remove one of them"})
	case p.File.Directory == "":
		s.path, s.at = p.File.Filename, at.key("filename").text
	}
	s.pos = d.origin.at[s.at]
	return s, warnings, d.problems
}

// explain reports problems with the path itself at the key that names it.
func (s *providedPath) explain(problems Problems) Problems {
	for i := range problems {
		if p := &problems[i]; p.File == s.path {
			*p = Problem{File: s.pos.file, Line: s.pos.line, Col: s.pos.col, Path: s.at, Message: p.File + ": " + p.Message, Hint: p.Hint}
		}
	}
	return problems
}
