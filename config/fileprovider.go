package config

import (
	"reflect"
	"slices"

	"github.com/weirlb/weir/config/internal/tree"
)

// fileProviders is the part of the section providers that names further files.
type fileProviders struct {
	File *fileProvider `yaml:"file" doc:"Additional configuration files."`
}

// fileProvider names a file or a directory.
type fileProvider struct {
	Filename  string `yaml:"filename" doc:"Path of a configuration file."`
	Directory string `yaml:"directory" doc:"Directory of configuration files, which is read recursively."`
	Watch     bool   `yaml:"watch" doc:"Reloads the configuration when the files change."`
	Debug     bool   `yaml:"debugLogGeneratedTemplate" doc:"Accepted for compatibility with Traefik, and has no effect."`
}

func (f *fileProvider) setDefaults() { f.Watch = true }

// providedPath is the path of further files, as named by providers.file.
type providedPath struct {
	path    string
	at      string // the key that names it
	pos     tree.Position
	watched bool
}

// takeProviders removes providers.file from a tree and returns the path it names, or nil. It warns of providers that weir does not have: what
// refers to their objects is an error.
func takeProviders(root *tree.Node) (named *providedPath, warnings, problems Problems) {
	n := root.Get("providers")
	if n == nil {
		return nil, nil, nil
	}
	root.Drop("providers")
	kept, known, used := &tree.Node{Kind: tree.Mapping, Pos: n.Pos}, "file", false
	for _, f := range keysOf(reflect.TypeFor[Providers]()) {
		if f.isProvider() {
			known += ", " + f.key
		}
		if e, ok := n.Lookup(f.key); ok {
			kept.Put(e)
			used = used || f.isProvider()
			n.Drop(f.key)
		}
	}
	if used {
		root.Put(tree.Entry{Key: "providers", Pos: n.Pos, Value: kept})
	}
	at := tree.Path{}.Key("providers")
	d := newDecoder(at.Text, n)
	if n.Kind == tree.Mapping {
		for _, e := range slices.Clone(n.Entries()) {
			if e.Key != "file" {
				warnings = append(warnings, e.Pos.Problem(at.Key(abbreviated(e.Key)).Text, unsupportedMessage+": nothing that it would find is served", "weir has "+known+"; loadBalancer.discovery finds the servers of a service"))
				n.Drop(e.Key)
			}
		}
	}
	var p fileProviders
	d.value(at, field{}, n, reflect.ValueOf(&p).Elem())
	at = at.Key("file")
	if p.File == nil || len(d.problems) > 0 {
		return nil, warnings, d.problems
	}
	if root.Get("onError") == nil { // as Traefik does with its files
		root.PutText("onError", "skip", n.Pos)
	}
	s := &providedPath{path: p.File.Directory, at: at.Key("directory").Text, watched: p.File.Watch}
	switch {
	case p.File.Directory == "" && p.File.Filename == "":
		d.report(at, d.origin.of(at.Text), "names no file", "write filename or directory")
	case p.File.Directory != "" && p.File.Filename != "":
		pos := d.origin.of(at.Text)
		warnings = append(warnings, pos.Problem(at.Text, "has both filename and directory: only the directory is read, as in Traefik", "remove one of them"))
	case p.File.Directory == "":
		s.path, s.at = p.File.Filename, at.Key("filename").Text
	}
	s.pos = d.origin.of(s.at)
	return s, warnings, d.problems
}

// explain reports problems with the path itself at the key that names it.
func (s *providedPath) explain(problems Problems) Problems {
	for i := range problems {
		if p := &problems[i]; p.File == s.path {
			*p = s.pos.Problem(s.at, p.File+": "+p.Message, p.Hint)
		}
	}
	return problems
}
