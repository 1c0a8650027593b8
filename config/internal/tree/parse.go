package tree

import (
	"bytes"
	"encoding/json"
	"fmt"
	"path/filepath"
	"slices"
	"sort"
	"strings"
	"unicode/utf8"

	"github.com/weirlb/weir/internal/file/textfile"
)

// Limits of one document. They are far above any real configuration and protect the
// process from hostile or broken files.
const (
	MaxSize    = 16 << 20 // bytes
	MaxDepth   = 64       // nesting depth; the configuration needs 9
	maxAliased = 100_000  // nodes reached through YAML aliases
)

// formats maps file name extensions to formats. Without an extension, as for a pipe,
// the format is YAML.
var formats = map[string]string{
	".yaml": "yaml", ".yml": "yaml", "": "yaml",
	".toml": "toml",
	".json": "json",
}

// Format returns the format of a file by its name, or "" if it is not supported.
func Format(name string) string {
	return formats[strings.ToLower(filepath.Ext(name))]
}

// A Normalizer converts the keys of a parsed document to their canonical spelling. It runs before the positions in the output of a template are mapped back to the template.
type Normalizer func(root *Node) Problems

// Parse parses a document into a tree, which is empty if the document has only
// comments. The tree is usable only if there are no problems.
func Parse(name string, data []byte, normalize Normalizer) (*Node, Problems) {
	data, problem := decodeText(name, data)
	if problem != "" {
		return nil, Problems{{File: name, Line: 1, Col: 1, Message: problem}}
	}
	b := newBuilder(name, data, normalize)
	var root *Node
	if IsTemplate(data) {
		root = b.rendered()
		if len(b.problems) > 0 { // Traefik renders no file that it starts with
			literal := newBuilder(name, data, normalize)
			if plain := literal.parse(); len(literal.problems) == 0 && plain != nil && plain.startsTraefik() {
				return plain, nil
			}
		}
	} else {
		root = b.parse()
	}
	if root.IsEmpty() {
		return &Node{Kind: Mapping, Pos: Position{name, 1, 1}}, b.problems
	}
	if len(b.problems) == 0 && root.Kind != Mapping {
		b.report(root.Pos, "expected a map of sections, found %s", root.Describe())
	}
	return root, b.problems
}

// startsTraefik reports whether a file names providers, and has no braces in what reaches clients and servers.
func (n *Node) startsTraefik() bool {
	named := false
	for _, e := range n.entries {
		named = named || strings.EqualFold(e.Key, "providers")
		if IsRouting(strings.ToLower(e.Key)) && e.Value.hasBraces() {
			return false
		}
	}
	return named
}

func (n *Node) hasBraces() bool {
	in := func(entries []Entry) bool {
		return slices.ContainsFunc(entries, func(e Entry) bool { return strings.Contains(e.Key, actionStart) || e.Value.hasBraces() })
	}
	return strings.Contains(n.Value, actionStart) || slices.ContainsFunc(n.Items, (*Node).hasBraces) || in(n.entries) || in(n.duplicates)
}

// ParsePlain is like Parse for YAML or JSON from an untrusted source, which it never renders as a template. It returns maps, lists and strings.
func ParsePlain(name string, data []byte, normalize Normalizer) (map[string]any, Problems) {
	data, problem := decodeText("", data)
	if problem != "" {
		return nil, Problems{{File: name, Message: problem}}
	}
	b := newBuilder(name, data, normalize)
	var root *Node
	isJSON := json.Valid(data)
	if at := invalidUTF8(data); at >= 0 {
		b.report(b.locate(at), "not UTF-8 text")
	} else if isJSON {
		root = b.parseAs("json")
	} else {
		root = b.parseAs("yaml")
	}
	if root != nil && root.Kind != Mapping {
		b.report(root.Pos, "expected a map of sections, found %s", root.Describe())
	}
	if root == nil || len(b.problems) > 0 {
		return nil, b.problems
	}
	document, _ := b.plain(root, isJSON).(map[string]any)
	if len(b.problems) > 0 {
		return nil, b.problems
	}
	return document, nil
}

// plain returns a node as maps, lists and texts. Keys whose value is null are left out. In YAML, no value at all is an empty text: it is
// more often a mistake.
func (b *builder) plain(n *Node, isJSON bool) any {
	absent := func(n *Node) bool { return n.Kind == Null && (isJSON || n.Value != "") }
	switch n.Kind {
	case Mapping:
		for _, e := range n.duplicates {
			b.report(e.Pos, "duplicate key %s", Abbreviate(e.Key))
		}
		m := make(map[string]any, len(n.entries))
		for _, e := range n.entries {
			if !absent(e.Value) {
				m[e.Key] = b.plain(e.Value, isJSON)
			}
		}
		return m
	case List:
		all := make([]any, 0, len(n.Items))
		for _, item := range n.Items {
			if !absent(item) {
				all = append(all, b.plain(item, isJSON))
			}
		}
		return all
	}
	return n.AsInteger().Value // 1e3 is 1000
}

// decodeText converts a document to UTF-8 with LF line endings, or returns why the document cannot be parsed.
func decodeText(name string, raw []byte) (data []byte, problem string) {
	switch data = textfile.Decode(raw); {
	case Format(name) == "":
		return nil, "unsupported file name: use .yaml, .yml, .toml or .json"
	case max(len(raw), len(data)) > MaxSize: // raw may be truncated, and decoding may shorten it
		return nil, "longer than 16 MiB"
	case len(bytes.TrimSpace(data)) == 0:
		return nil, "the document is empty"
	}
	return data, ""
}

// invalidUTF8 returns the offset of the first byte that is not valid UTF-8, or -1.
func invalidUTF8(data []byte) int {
	if utf8.Valid(data) {
		return -1
	}
	for at := 0; at < len(data); {
		r, size := utf8.DecodeRune(data[at:])
		if r == utf8.RuneError && size == 1 {
			return at
		}
		at += size
	}
	return -1
}

// builder parses one document into a tree and collects the problems.
type builder struct {
	file      string
	data      []byte
	lines     []int                     // start offset of each line
	located   struct{ offset, col int } // the last position
	problems  Problems
	aliased   int
	normalize Normalizer
}

func newBuilder(file string, data []byte, normalize Normalizer) *builder {
	b := &builder{file: file, data: data, lines: []int{0}, normalize: normalize}
	b.located.col = 1
	for i, c := range data {
		if c == '\n' {
			b.lines = append(b.lines, i+1)
		}
	}
	return b
}

// parse parses the text of the builder. It returns nil if there is nothing in it.
func (b *builder) parse() *Node {
	if at := invalidUTF8(b.data); at >= 0 {
		b.report(b.locate(at), "not UTF-8 text: save the file as UTF-8")
		return nil
	}
	return b.parseAs(Format(b.file))
}

func (b *builder) parseAs(format string) (root *Node) {
	switch format {
	case "toml":
		root = b.toml()
	case "json":
		root = b.json()
	default:
		root = b.yaml()
	}
	if root != nil {
		b.problems = append(b.problems, b.normalize(root)...)
	}
	return root
}

// locate converts a byte offset to a line and a column in characters.
func (b *builder) locate(offset int) Position {
	offset = min(max(offset, 0), len(b.data))
	line := sort.SearchInts(b.lines, offset+1) // number of lines that start at or before offset
	from, col := b.lines[line-1], 1
	if last := b.located; last.offset >= from && last.offset <= offset { // programs write JSON in one line, which must not be counted from its start each time
		from, col = last.offset, last.col
	}
	b.located.offset, b.located.col = offset, col+utf8.RuneCount(b.data[from:offset])
	return Position{b.file, line, b.located.col}
}

// offset is the inverse of locate.
func (b *builder) offset(line, col int) int {
	at := b.lines[min(max(line, 1), len(b.lines))-1]
	for ; col > 1 && at < len(b.data); col-- {
		_, size := utf8.DecodeRune(b.data[at:])
		at += size
	}
	return at
}

func (b *builder) report(p Position, format string, args ...any) {
	b.problems = append(b.problems, p.Problem("", fmt.Sprintf(format, args...), ""))
}
