package config

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"unicode/utf8"

	"github.com/spf13/pflag"
	"github.com/spf13/viper"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/file/textfile"
)

// Loader reads a configuration from files, the environment and flags.
type Loader struct {
	Paths []string       // files, and directories, which are searched recursively for *.yaml, *.yml, *.toml and *.json
	Flags *pflag.FlagSet // parsed flags as AddFlags defines them; may be nil

	Strict bool // a problem with a single object is an error even with onError: skip
	Starts bool // weir starts with it: onError: skip also leaves out certificates and files that cannot be used

	// Previous returns the content that a file had when it was last loaded, or nil. A file of providers.file that is empty now keeps that content:
	// a full disk, or a program that rewrites the file in place, must not remove its routers. Previous may be nil.
	Previous func(file string) []byte

	// Traefik, if not nil, replaces Paths. The configuration then has Traefik's defaults, and its files have only the
	// sections that Traefik would read.
	Traefik *TraefikStart

	skips bool // as if the configuration had onError: skip
}

// Load reads the configuration from files and directories, overridden by environment
// variables. The error is a [Problems] with all problems, or only with unreadable
// files if there are any.
func Load(paths ...string) (*Config, error) { return Loader{Paths: paths}.Load() }

// StartsInPart reports whether weir would start with a configuration that it refuses if that had onError: skip. Files that cannot be read or parsed
// do not count: nothing may be left without them.
func (l Loader) StartsInPart() bool {
	l.Starts, l.skips = true, true
	_, err := l.Load()
	return err == nil
}

// Load reads the configuration. See the function [Load].
func (l Loader) Load() (*Config, error) {
	docs := &documents{skips: l.Starts && !l.Strict && !l.skips}
	if l.skips {
		docs.root = tree.FromValue(map[string]any{"onError": "skip"}, tree.Position{})
	}
	v := viper.NewWithOptions(viper.WithDecoderRegistry(docs))
	if err := bindSettings(v, l.Flags); err != nil {
		return nil, Problems{{File: "flags", Message: err.Error()}}
	}
	if problems := l.addCommandLine(docs); len(problems) > 0 {
		return nil, asError(problems)
	}
	files, problems := l.sources()
	if len(problems) == 0 {
		problems = docs.merge(v, files.contents(false))
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	if docs.root.IsEmpty() {
		return nil, Problems{{File: strings.Join(l.Paths, ", "), Message: "the configuration is empty"}}
	}
	installs := docs.root.Get("providers") != nil
	named, warnings, problems := takeProviders(docs.root)
	if named != nil && len(problems) == 0 {
		problems = docs.skipPath(named, files.extend(named))
	}
	if len(problems) == 0 {
		docs.provided = true
		warnings = append(warnings, files.keepEmptied(l.Previous)...)
		problems = docs.merge(v, files.contents(true))
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	cfg, err := assembly{
		root: docs.root, installs: installs, strict: l.Strict, starts: l.Starts, warnings: warnings, missing: docs.missing,
		override: func(cfg *Config, d *decoder) { d.override(cfg, v, l.Flags) }, files: docs.traefik,
	}.assemble()
	if err != nil {
		return nil, err
	}
	cfg.setOrigin(files)
	return cfg, nil
}

// routingKey is the key under which viper gets the whole tree, as one opaque value.
const routingKey = "routing"

// documents is the codec for viper. It parses each file into a tree and merges the
// trees. viper itself gets only the process settings.
type documents struct {
	file     string // name of the file to decode next
	root     *tree.Node
	problems Problems

	provided bool // the next files are those that providers.file names: they may be empty

	skips   bool              // leave out files with a syntax error if onError says so
	broken  map[string][]byte // these files
	missing []Missing         // for those that are left out

	traefik traefikFiles
}

// merge parses files and merges them into the tree.
func (d *documents) merge(v *viper.Viper, sources []source) Problems {
	for _, s := range sources {
		d.file = s.file
		v.SetConfigType(cmp.Or(tree.Format(s.file), "yaml")) // the codec rejects other formats
		if err := v.MergeConfig(bytes.NewReader(s.data)); err != nil {
			d.problems = append(d.problems, Problem{File: s.file, Line: 1, Col: 1, Message: err.Error()})
		}
	}
	d.skipFiles()
	return d.problems
}

// skipFiles removes the problems of files that the rest works without. A file that may keep somebody out is none: other routers might let them in.
func (d *documents) skipFiles() {
	if !d.skipsErrors() {
		return
	}
	var rest Problems
	for _, p := range d.problems {
		switch data, broken := d.broken[p.File]; {
		case broken && !mayGuard(data):
			p.Message = "left out with its whole file: " + p.Message
			d.missing = append(d.missing, Missing{Problem: p})
			continue
		case broken:
			p.Message += "; onError cannot skip this file, because requests could then bypass the access control in its middlewares or tls.options"
		}
		rest = append(rest, p)
	}
	d.problems = rest
}

func (d *documents) skipsErrors() bool {
	if !d.skips || d.root == nil {
		return false
	}
	mode := d.root.Get("onError")
	return mode != nil && strings.EqualFold(mode.Value, "skip")
}

// skipPath removes the problem that there is nothing at the path of providers.file: weir starts without it, as Traefik does.
func (d *documents) skipPath(named *providedPath, problems Problems) Problems {
	if !d.skipsErrors() {
		return problems
	}
	return slices.DeleteFunc(problems, func(p Problem) bool {
		if p.Path != named.at {
			return false
		}
		p.Message = "left out: " + p.Message
		d.missing = append(d.missing, Missing{Problem: p})
		return true
	})
}

// mayGuard reports whether a document that cannot be parsed may have something that keeps strangers out. What is not plain text may have anything.
func mayGuard(data []byte) bool {
	text := strings.ToLower(string(data))
	return !utf8.ValidString(text) || strings.Contains(text, "\x00") || tree.IsTemplate(data) ||
		containsAny(text, []string{"middl", "dleware", "options", "parentrefs", "reply", "noop@internal"})
}

// Decoder returns d for every format: it determines the format by the file name.
func (d *documents) Decoder(string) (viper.Decoder, error) { return d, nil }

// Decode parses a document and merges it into the tree.
func (d *documents) Decode(data []byte, out map[string]any) error {
	if d.provided && len(bytes.TrimSpace(data)) == 0 {
		return nil
	}
	root, problems := d.parse(d.file, data)
	if len(problems) > 0 {
		d.problems = append(d.problems, problems...)
		if d.skips {
			addTo(&d.broken, d.file, data)
		}
		return nil
	}
	settings := make(map[string]map[string]any)
	for _, s := range Settings() {
		section, key, _ := strings.Cut(s.Path, ".")
		values := root.Get(section)
		if values == nil || values.Get(key) == nil {
			continue
		}
		if settings[section] == nil {
			settings[section] = make(map[string]any)
			out[section] = settings[section]
		}
		settings[section][key] = values.Get(key)
	}
	d.add(root)
	out[routingKey] = d.root
	return nil
}

// add merges the tree of a file into the tree of all files.
func (d *documents) add(root *tree.Node) {
	if d.root == nil {
		d.root = root
	} else {
		d.problems = append(d.problems, tree.Merge(d.root, root)...)
	}
}

// source is a file and its content at load time.
type source struct {
	file string
	data []byte
}

// sources are the files of a configuration.
type sources struct {
	roots []string // files and directories to watch
	all   []source
	named *providedPath     // nil without providers.file
	fresh map[string]bool   // files added by providers.file
	kept  map[string][]byte // the previous content of those that have become empty
}

// readSources reads all files at the given paths.
func readSources(paths []string) (*sources, Problems) {
	all, _, problems := readFound(findFiles(paths), nil)
	return &sources{roots: paths, all: all}, problems
}

// extend adds the files that the configuration itself names.
func (s *sources) extend(named *providedPath) Problems {
	roots := append(slices.Clip(s.roots), named.path)
	if s.named = named; findFiles(s.roots).Has(named.path) {
		return nil
	}
	var problems Problems
	s.all, s.fresh, problems = readFound(findFilesAllowEmpty(roots, named.path), s.all)
	if named.watched {
		s.roots = roots
	}
	return named.explain(problems)
}

// contents returns either the files that providers.file has added, or the other files.
func (s *sources) contents(fresh bool) (some []source) {
	for _, f := range s.all {
		if kept, ok := s.kept[f.file]; ok {
			f.data = kept
		}
		if s.fresh[f.file] == fresh {
			some = append(some, f)
		}
	}
	return some
}

// keepEmptied replaces the content of the files of providers.file that have become empty by their previous content, and returns a warning for each.
func (s *sources) keepEmptied(previous func(file string) []byte) (warnings Problems) {
	isEmpty := func(data []byte) bool { return len(bytes.TrimSpace(textfile.Decode(data))) == 0 }
	for _, now := range s.contents(true) {
		if previous == nil || !isEmpty(now.data) || isEmpty(previous(now.file)) {
			continue
		}
		addTo(&s.kept, now.file, previous(now.file))
		warnings = append(warnings, Problem{
			File: now.file, Message: "the file has become empty, so its previous content stays active", Hint: "to remove that content, delete the file or write a comment into it",
		})
	}
	return warnings
}

// readFound returns the content of all files found, and the names that are not in known.
func readFound(s *fileSearch, known []source) (all []source, fresh map[string]bool, problems Problems) {
	before := make(map[string]source, len(known))
	for _, k := range known {
		before[k.file] = k
	}
	problems = s.Problems
	var buf bytes.Buffer
	for _, file := range s.Files {
		if k, ok := before[file]; ok {
			all = append(all, k)
			continue
		}
		data, err := readInto(&buf, file)
		if err != nil {
			problems = append(problems, Problem{File: file, Message: "cannot be read: " + fileErrorText(err)})
			continue
		}
		all = append(all, source{file, bytes.Clone(data)})
		addTo(&fresh, file, true)
	}
	return all, fresh, problems
}

// readBounded reads a file up to just beyond the size limit.
func readBounded(file string) ([]byte, error) { return readInto(new(bytes.Buffer), file) }

// largeFile is the size in bytes from which asking for a file's size is cheaper than growing a buffer step by step.
const largeFile = 256 << 10

// readInto is like readBounded, but its result is valid only until the next use of the buffer.
func readInto(buf *bytes.Buffer, file string) ([]byte, error) {
	f, err := openBlocking(file)
	if err != nil {
		return nil, err
	}
	defer f.Close()
	buf.Reset()
	n, err := buf.ReadFrom(io.LimitReader(f, largeFile))
	if err == nil && n == largeFile {
		if info, err := f.Stat(); err == nil {
			buf.Grow(int(max(min(info.Size(), tree.MaxSize)-n, 0)) + bytes.MinRead)
		}
		_, err = buf.ReadFrom(io.LimitReader(f, tree.MaxSize+1-n))
	}
	return buf.Bytes(), err
}

// openBlocking is like os.Open, but does not offer the file to the network poller. That attempt takes a quarter of the
// time for reading a small file, and a reload may read thousands.
func openBlocking(file string) (*os.File, error) {
	if fd, err := syscall.Open(file, syscall.O_RDONLY|syscall.O_CLOEXEC, 0); err == nil {
		return os.NewFile(uintptr(fd), file), nil
	}
	return os.Open(file) // handles interruptions, and describes errors
}

// relativeNote returns a remark for the error message of a file that does not exist, if its path is relative.
func relativeNote(file string, err error) string {
	dir, dirErr := os.Getwd()
	if filepath.IsAbs(file) || !errors.Is(err, fs.ErrNotExist) || dirErr != nil {
		return ""
	}
	return "; a relative path starts at the working directory, " + dir + ", not at the configuration file"
}

// Text is the content of a configuration file.
type Text struct {
	File string `json:"file"` // its path; the extension determines the format
	Data []byte `json:"data"`
}

// Texts returns the files from which the configuration was loaded or parsed, as they were then. Nobody may modify them.
func (c *Config) Texts() []Text { return c.texts }

// LoadTexts is like [Load], but takes the contents of the files as arguments, and ignores flags and environment variables. Files that
// providers.file names must be among them.
func LoadTexts(texts []Text) (*Config, error) {
	docs := &documents{}
	var empty Problems
	for _, t := range texts {
		if len(bytes.TrimSpace(t.Data)) == 0 {
			empty = append(empty, Problem{File: t.File, Line: 1, Col: 1, Message: "the document is empty"})
			continue
		}
		root, problems := docs.parse(t.File, t.Data)
		if docs.problems = append(docs.problems, problems...); len(problems) == 0 {
			docs.add(root)
		}
	}
	if len(docs.problems) > 0 {
		return nil, asError(docs.problems)
	}
	if docs.root.IsEmpty() {
		return nil, Problems{{Message: "the configuration is empty"}}
	}
	installs := docs.root.Get("providers") != nil
	named, warnings, problems := takeProviders(docs.root)
	if named == nil { // only files that providers.file names may be empty
		problems = append(problems, empty...)
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	cfg, err := assembly{root: docs.root, installs: installs, warnings: warnings, files: docs.traefik, override: func(*Config, *decoder) {}}.assemble()
	if err != nil {
		return nil, err
	}
	cfg.texts = texts
	return cfg, nil
}

// Parse parses one document. The extension of name determines the format: YAML, TOML
// or JSON. Flags and environment variables are ignored. The error is a [Problems].
func Parse(name string, data []byte) (*Config, error) {
	root, problems := tree.Parse(name, data, normalizeKeys)
	if len(problems) == 0 && root.IsEmpty() {
		problems = Problems{{File: name, Line: 1, Col: 1, Message: "the document is empty"}}
	}
	if len(problems) > 0 {
		return nil, asError(problems)
	}
	cfg, err := assembly{root: root, installs: root.Get("providers") != nil, override: func(*Config, *decoder) {}}.assemble()
	if err == nil {
		cfg.texts = []Text{{name, data}}
	}
	return cfg, err
}

// Document reads a YAML or JSON text that comes from elsewhere, and returns it as maps, lists and texts for [Provided]. It is not rendered as
// a template, because that could show the environment and files of this machine. name is for messages.
func Document(name string, data []byte) (map[string]any, error) {
	document, problems := tree.ParsePlain(name, data, normalizeDocument)
	return document, asError(problems)
}
