package config

import (
	"bytes"
	"maps"
	"reflect"
	"slices"
	"strings"
	"weak"

	"github.com/weirlb/weir/config/internal/encoded"
	"github.com/weirlb/weir/config/internal/filegraph"
	"github.com/weirlb/weir/config/internal/tree"
)

// This file loads a change to a few files of a large configuration. The ordinary loader loads the related files twice,
// as they were and as they are, and the difference is applied to a copy of the whole configuration. Whatever is invalid
// or in doubt is left to a full load. From a large YAML file, the loader gets only the related objects.

const (
	minEditable = 128 << 10 // bytes of all files; a smaller configuration loads quickly as a whole
	maxEdited   = 1 << 20   // bytes of the related files
	maxRewrites = 10_000    // entries of base.rewritten; a full load starts again with none

	minSnapshotFiles = 16 // fewer small files are read quickly as a whole
)

// Edit describes how a result of [Loader.LoadChanges] differs from its base.
type Edit struct {
	Paths []string // of the changed objects and the objects that depend on them, sorted
	Names []string // that these objects have or may refer to, before or after the change; nil without providers

	// Before and After are excerpts with these objects and all that they need, without certificates and warnings.
	Before, After *Config

	base    weak.Pointer[Config] // weak, so that a configuration does not keep its predecessors in memory
	loadAll func() (*Config, error)

	encodings *encoded.Cache // filled by Sum, and passed from one edit to the next
}

// encodingsOf returns the cached encodings of a map of routing objects.
func (e *Edit) encodingsOf(objects reflect.Value) *encoded.List {
	list := e.encodings.Get(objects)
	if list == nil {
		list = encoded.NewList(dumpedNames(objects))
		e.encodings.Put(objects, list)
	}
	return list
}

// EditOf returns the difference from base, or nil unless [Loader.LoadChanges] has derived c from base.
func (c *Config) EditOf(base *Config) *Edit {
	if c.edit == nil || base == nil || c.edit.base.Value() != base {
		return nil
	}
	return c.edit
}

// Snapshot holds the contents of all files of a configuration after some of the files have been replaced.
type Snapshot struct {
	files            *sources
	previous, digest digest
}

// allowsSnapshots reports whether c has many files or large files, all of which are watched.
func (c *Config) allowsSnapshots() bool {
	return c.isEditable() && (len(c.files.all) >= minSnapshotFiles || c.files.size() > maxEdited) &&
		(c.files.named == nil || c.files.named.watched)
}

// snapshotWith returns the files of c with some other contents. It returns nil if c lacks one of these files. It also
// returns nil if no content differs, so that touching a file reveals changes for which the file system has no events.
func (c *Config) snapshotWith(contents map[string][]byte) *Snapshot {
	s := &Snapshot{files: c.files.clone(), previous: c.digest}
	found, differs := 0, false
	for i, f := range s.files.all {
		if data, ok := contents[f.file]; ok {
			found++
			differs = differs || !bytes.Equal(data, f.data)
			if len(data) < largeFile { // its buffer may be half empty
				data = bytes.Clone(data)
			}
			s.files.all[i].data = data
		}
	}
	if !differs || found != len(contents) {
		return nil
	}
	s.files.secrets = c.files.secrets
	s.digest, _ = s.files.digests()
	return s
}

// matches reports whether c has the same files and directories as s, with the same contents. s may be nil.
func (s *Snapshot) matches(c *Config) bool {
	return s != nil && s.digest == c.digest && slices.Equal(s.files.roots, c.roots)
}

// currentFiles returns the files in the snapshot if that derives from base, and otherwise reads all files. It returns
// nil if a file cannot be read.
func (l Loader) currentFiles(base *Config, snapshot *Snapshot) *sources {
	if snapshot != nil && snapshot.previous == base.digest {
		return snapshot.files.clone()
	}
	now, problems := l.sources()
	if len(problems) > 0 || base.files.named != nil && len(now.extend(base.files.named)) > 0 {
		return nil
	}
	return now
}

// LoadChanges is like Load, but parses and checks only the files that differ from base, and the files related to them.
// base must come from a loader with the same paths and flags. The result is nil if the caller has to call Load, which
// is always so for an invalid change, and for a small configuration that has no other provider than files.
// The result shares objects with base, so neither may be modified. A snapshot from [WatchChanges] avoids reading the
// files; it may be nil.
func (l Loader) LoadChanges(base *Config, snapshot *Snapshot) *Config {
	if !base.isEditable() {
		return nil
	}
	old, now := base.files, l.currentFiles(base, snapshot)
	if now == nil || !now.updateGraph(old) {
		return nil
	}
	var used []string
	for _, e := range base.EntryPoints {
		used = append(used, e.HTTP.Middlewares...)
	}
	x := &editor{next: new(*base), selected: filegraph.Select(old.graph, now.graph, used)}
	if x.selected == nil {
		return nil
	}
	x.moves = filegraph.FindMoves(old.graph, now.graph)
	if x.encodings = new(encoded.Cache); base.edit != nil {
		x.encodings = base.edit.encodings.Clone()
	}
	x.Before, x.After = l.loadSelected(old, x.selected), l.loadSelected(now, x.selected)
	if x.Before == nil || x.After == nil || !x.sameSettings() || !x.replaceObjects() ||
		!x.replaceWarnings(&x.next.warnings, x.Before.warnings, x.After.warnings) {
		return nil
	}
	next := x.next
	next.origin = base.origin.Patched(x.Before.origin, x.After.origin, x.moves)
	if !x.moveProblems() || !x.replaceBase() {
		return nil
	}
	next.overallWarnings = overallWarnings(next)
	next.sources, next.texts = nil, nil
	now.secrets = base.secrets()
	if next.assembly = x.After.assembly; next.assembly != nil {
		next.texts = slices.Clip(next.assembly.files.commandLine)
	}
	if next.setOrigin(now); now.secretsDigest != old.secretsDigest {
		return nil
	}
	for _, part := range []*Config{x.Before, x.After} {
		part.TLS.Certificates, part.warnings, part.overallWarnings = nil, nil, nil
	}
	x.base, x.loadAll = weak.Make(base), func() (*Config, error) { return l.load(now.clone()) }
	next.edit = new(x.Edit)
	return next
}

// isEditable reports whether the objects of c affect each other only through references. c may be nil.
func (c *Config) isEditable() bool {
	if c == nil || c.files == nil || c.files.graph == nil || len(c.interacting) > 0 {
		return false
	}
	for _, e := range c.EntryPoints {
		if e.ForwardsInKernel() {
			return false
		}
	}
	return true
}

// updateGraph parses the files that differ from old. It reports false if one is invalid, or if they are too large.
func (s *sources) updateGraph(old *sources) bool {
	previous, parsed := make(map[string][]byte, len(old.all)), 0
	for _, f := range old.all {
		previous[f.file] = f.data
	}
	s.graph = make(filegraph.Graph, len(s.all))
	for i, f := range s.all {
		data, known := previous[f.file]
		if known && bytes.Equal(data, f.data) {
			if s.all[i].data = data; old.graph[f.file] != nil { // the history shares unchanged contents
				s.graph[f.file] = old.graph[f.file]
			}
			continue
		}
		if updated := old.graph[f.file].Update(data, f.data, normalizeKeys); updated != nil {
			s.graph[f.file] = updated
			continue
		}
		if parsed += len(f.data); parsed > maxEdited || known && old.graph[f.file] == nil {
			return false
		}
		root, problems := tree.Parse(f.file, f.data, normalizeKeys)
		if len(problems) > 0 {
			return false
		}
		s.graph[f.file] = filegraph.Summarize(f.data, root, tree.IsTemplate(f.data))
	}
	return true
}

// clone returns the files without the results of loading them.
func (s *sources) clone() *sources {
	return &sources{roots: s.roots, all: slices.Clone(s.all), fresh: s.fresh, named: s.named}
}

// only returns the selected files and objects, and the files without a summary. size excludes line breaks.
func (s *sources) only(selected *filegraph.Selection) (part *sources, size int) {
	part = &sources{roots: s.roots, fresh: s.fresh, named: s.named}
	for _, f := range s.all {
		if selected.Files[f.file] || s.graph[f.file] == nil {
			f.data = selected.Excerpt(s.graph[f.file], f.data)
			part.all = append(part.all, f)
			size += len(f.data) - bytes.Count(f.data, []byte("\n"))
		}
	}
	return part, size
}

// loadSelected loads some of the files. It returns nil if they are too large, or if any object in them is broken.
func (l Loader) loadSelected(files *sources, selected *filegraph.Selection) *Config {
	part, size := files.only(selected)
	if files.size() >= minEditable && size > min(maxEdited, files.size()/4) {
		return nil
	}
	cfg, err := l.load(part)
	isBroken := func(m Missing) bool { return m.Provider == "" }
	if err != nil || slices.ContainsFunc(cfg.Missing(), isBroken) || len(cfg.interacting) > 0 ||
		cfg.assembly != nil && len(cfg.assembly.files.duplicates) > 0 {
		return nil
	}
	return cfg
}

// editor applies the difference between two excerpts to next. Its methods report false if that is not possible.
type editor struct {
	Edit
	next     *Config
	selected *filegraph.Selection
	moves    filegraph.Moves
}

// moveProblems updates the positions of what is missing. It reports false if any message cites a line that has moved.
func (x *editor) moveProblems() bool {
	next := x.next
	next.missing = slices.Clone(next.missing)
	for i := range next.missing {
		switch m := &next.missing[i]; {
		case x.moves.CitedBy(m.Problem):
			return false
		case m.Provider != "":
			m.File, m.Line, m.Col = next.Position(m.Path)
		default:
			m.Line = x.moves[m.File].Line(m.Line)
		}
	}
	return !slices.ContainsFunc(next.warnings, x.moves.CitedBy)
}

// sameSettings checks that only routers, services and middlewares differ, and that they name the same files and the
// same objects of providers.
func (x *editor) sameSettings() bool {
	settings := func(c Config) (all []any) {
		c.HTTP = &HTTP{ServersTransports: c.http().ServersTransports}
		c.TCP.Routers, c.TCP.Services, c.TCP.Middlewares = nil, nil, nil
		for field, value := range reflect.ValueOf(c).Fields() {
			if field.IsExported() {
				all = append(all, value.Interface())
			}
		}
		return all
	}
	whole := settings(*x.next)
	isSame := func(a, b Missing) bool { return a.Path == b.Path && a.object == b.object }
	return reflect.DeepEqual(whole, settings(*x.Before)) && reflect.DeepEqual(whole, settings(*x.After)) &&
		slices.EqualFunc(x.Before.missing, x.After.missing, isSame) &&
		slices.Equal(x.Before.NamedFiles(), x.After.NamedFiles())
}

func (x *editor) replaceObjects() bool {
	http, tcp, before, after := new(*x.next.http()), &x.next.TCP, x.Before.http(), x.After.http()
	if x.next.HTTP != nil {
		x.next.HTTP = http
	} else if x.After.HTTP != nil {
		return false
	}
	for _, part := range []*HTTP{before, after} {
		for name, r := range part.Routers {
			if len(r.ParentRefs)+len(r.Below) > 0 && x.selected.Affects("routers", name) {
				return false
			}
		}
	}
	defer func() { slices.Sort(x.Paths) }()
	return replaceIn(x, "http", "routers", &http.Routers, before.Routers, after.Routers) &&
		replaceIn(x, "http", "services", &http.Services, before.Services, after.Services) &&
		replaceIn(x, "http", "middlewares", &http.Middlewares, before.Middlewares, after.Middlewares) &&
		replaceIn(x, "tcp", "routers", &tcp.Routers, x.Before.TCP.Routers, x.After.TCP.Routers) &&
		replaceIn(x, "tcp", "services", &tcp.Services, x.Before.TCP.Services, x.After.TCP.Services) &&
		replaceIn(x, "tcp", "middlewares", &tcp.Middlewares, x.Before.TCP.Middlewares, x.After.TCP.Middlewares)
}

// replaceIn replaces whole by a copy with the changed objects of a section. It reports false if the old excerpt does
// not match whole, if an object changes unexpectedly, or if the section becomes empty.
func replaceIn[V any](x *editor, protocol, kind string, whole *map[string]*V, before, after map[string]*V) bool {
	var changed []string
	names := append(sortedKeys(before), sortedKeys(after)...)
	slices.Sort(names)
	for _, name := range slices.Compact(names) {
		affected, same := x.selected.Affects(kind, name), reflect.DeepEqual(before[name], after[name])
		generated := kind == "routers" && strings.Contains(name, "#")
		if generated || !affected && !same || !reflect.DeepEqual((*whole)[name], before[name]) {
			return false
		}
		if affected {
			x.Paths = append(x.Paths, protocol+"."+kind+"."+name)
		}
		if !same {
			changed = append(changed, name)
		}
	}
	if len(changed) == 0 {
		return true
	}
	list := x.encodings.Get(reflect.ValueOf(*whole))
	*whole = maps.Clone(*whole)
	for _, name := range changed {
		if addTo(whole, name, after[name]); after[name] == nil {
			delete(*whole, name)
		}
	}
	if list != nil {
		isDumped := func(name string) bool { return after[name] != nil && !isProvided(name) }
		x.encodings.Put(reflect.ValueOf(*whole), list.Update(changed, isDumped))
	}
	return len(*whole) > 0
}

// replaceBase updates the trees into which the objects of providers are merged.
func (x *editor) replaceBase() bool {
	whole, before, after := x.next.base, x.Before.base, x.After.base
	if whole == nil {
		return true
	}
	next := *whole
	next.root, next.rewritten = after.root.ShallowClone(), maps.Clone(whole.rewritten)
	next.origin, next.missing = x.next.origin, x.next.missing
	for _, protocol := range []string{"http", "tcp"} {
		if whole.root.At(protocol) == nil {
			continue
		}
		section := tree.Patch(whole.root.At(protocol), nil, after.root.At(protocol))
		for _, kind := range []string{"routers", "services", "middlewares"} {
			section.Set(kind,
				tree.Patch(whole.root.At(protocol, kind), before.root.At(protocol, kind), after.root.At(protocol, kind)))
		}
		next.root.Drop(protocol)
		next.root.Put(tree.Entry{Key: protocol, Pos: section.Pos, Value: section})
	}
	for _, path := range x.Paths {
		protocol, kind, name := splitObject(path)
		addTo(&next.rewritten, path, after.files().At(protocol, kind, name))
		x.Names = append(x.Names, name)
		for _, b := range []*base{before, after} {
			namesInTree(b.root.At(protocol, kind, name), func(name string) { x.Names = append(x.Names, name) })
		}
	}
	names := maps.Clone(whole.providedNames())
	maps.Copy(names, after.providedNames())
	next.providedNames, x.next.base = func() map[string]bool { return names }, &next
	return len(next.rewritten) <= maxRewrites && x.replaceWarnings(&next.warnings, before.warnings, after.warnings)
}

// replaceWarnings replaces the warnings that differ between the excerpts, which must be about single objects.
func (x *editor) replaceWarnings(whole *Problems, before, after Problems) bool {
	*whole, before = x.moves.Apply(*whole), x.moves.Apply(before)
	without := func(all, some Problems) Problems {
		unwanted := make(map[Problem]bool)
		for _, p := range some {
			unwanted[p] = true
		}
		return slices.DeleteFunc(slices.Clone(all), func(p Problem) bool { return unwanted[p] })
	}
	removed, added := without(before, after), without(after, before)
	for _, p := range slices.Concat(removed, added) {
		_, kind, name := splitObject(p.Path)
		if name == "" || kind != "routers" && kind != "services" && kind != "middlewares" {
			return false
		}
	}
	kept := without(*whole, removed)
	complete := len(kept)+len(removed) == len(*whole)
	*whole = append(kept, added...)
	return complete
}

// updatePositions corrects the positions that a decoder has taken from b.root, whose nodes keep their old lines when an
// edit moves them.
func (b *base) updatePositions(decoded *Config, d *decoder) {
	if b.origin == nil {
		return
	}
	copy(decoded.missing, b.missing) // both start with the objects that are left out
	edited := &Config{origin: b.origin}
	moved := func(p Problem) Problem {
		if p.Line > 0 {
			p.Line += edited.positionOf(p.Path).Line - decoded.positionOf(p.Path).Line
		}
		return p
	}
	for i, p := range d.warnings {
		d.warnings[i] = moved(p)
	}
	for path, p := range d.suspicions {
		d.suspicions[path] = moved(p)
	}
	d.origin.Refresh(b.origin)
}
