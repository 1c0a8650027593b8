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

// Limits of one document. They are far above any real configuration, and protect the process from malicious or broken
// files.
const (
	MaxSize     = 16 << 20 // bytes
	MaxDepth    = 64       // nesting depth; the configuration needs 9
	maxProblems = 1000     // syntax errors that are reported
)

// tooDeep is the problem of a document that exceeds MaxDepth.
const tooDeep = "nested too deeply"

// formats maps file name extensions to formats. A file without an extension, such as a pipe, is YAML.
var formats = map[string]string{
	".yaml": "yaml", ".yml": "yaml", "": "yaml",
	".toml": "toml",
	".json": "json",
}

// Format returns the format of a file by its name, or "" if it is not supported.
func Format(name string) string {
	return formats[strings.ToLower(filepath.Ext(name))]
}

// A Normalizer converts the keys of a parsed document to their canonical spelling. It runs before the positions in the
// output of a template are mapped back to the template.
type Normalizer func(root *Node) Problems

// Parse parses a configuration file, after rendering it if it is a template. The extension of name determines the
// format. The tree is empty if the document has only comments, and is usable only if there are no problems.
func Parse(name string, data []byte, normalize Normalizer) (*Node, Problems) {
	data, problem := decodeText(name, data)
	if problem != "" {
		return nil, Problems{{File: name, Line: 1, Col: 1, Message: problem}}
	}
	p := newParser(name, data, normalize)
	var root *Node
	if IsTemplate(data) {
		root = p.parseTemplate()
		if len(p.problems) > 0 { // Traefik does not render its static configuration
			literal := newParser(name, data, normalize)
			if plain := literal.parse(); len(literal.problems) == 0 && plain != nil && plain.isStaticConfig() {
				return plain, nil
			}
		}
	} else {
		root = p.parse()
	}
	if root.IsEmpty() {
		return &Node{Kind: Mapping, Pos: Position{name, 1, 1}}, p.problems
	}
	if len(p.problems) == 0 && root.Kind != Mapping {
		p.report(root.Pos, "expected a map of sections, found %s", root.Describe())
	}
	return root, p.problems
}

// isStaticConfig reports whether a file could be Traefik's static configuration: it has the section providers, and no
// template braces in its routing sections.
func (n *Node) isStaticConfig() bool {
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
		return slices.ContainsFunc(entries, func(e Entry) bool {
			return strings.Contains(e.Key, actionStart) || e.Value.hasBraces()
		})
	}
	return strings.Contains(n.Value, actionStart) || slices.ContainsFunc(n.Items, (*Node).hasBraces) || in(n.entries) ||
		in(n.Duplicates())
}

// ParsePlain is like Parse for YAML or JSON from an untrusted source, which it never renders as a template. It returns
// maps, lists and strings.
func ParsePlain(name string, data []byte, normalize Normalizer) (map[string]any, Problems) {
	data, problem := decodeText("", data)
	if problem != "" {
		return nil, Problems{{File: name, Message: problem}}
	}
	p := newParser(name, data, normalize)
	p.spellsNull = true
	var root *Node
	if at := invalidUTF8(data); at >= 0 {
		p.report(p.locate(at), "not UTF-8 text")
	} else if json.Valid(data) {
		root = p.parseAs("json")
	} else {
		root = p.parseAs("yaml")
	}
	if root != nil && root.Kind != Mapping {
		p.report(root.Pos, "expected a map of sections, found %s", root.Describe())
	}
	if root == nil || len(p.problems) > 0 {
		return nil, p.problems
	}
	document, _ := p.plain(root).(map[string]any)
	if len(p.problems) > 0 {
		return nil, p.problems
	}
	return document, nil
}

// plain converts a node to maps, lists and strings. It omits null values. In YAML, a key without any value becomes an
// empty string instead, because it is more likely an error than a deliberate null.
func (p *parser) plain(n *Node) any {
	absent := func(n *Node) bool { return n.Kind == Null && n.Value != "" }
	switch n.Kind {
	case Mapping:
		for _, e := range n.Duplicates() {
			p.report(e.Pos, "duplicate key %s", Abbreviate(e.Key))
		}
		m := make(map[string]any, len(n.entries))
		for _, e := range n.entries {
			if !absent(e.Value) {
				m[e.Key] = p.plain(e.Value)
			}
		}
		return m
	case List:
		all := make([]any, 0, len(n.Items))
		for _, item := range n.Items {
			if !absent(item) {
				all = append(all, p.plain(item))
			}
		}
		return all
	}
	return n.AsInteger().Value // 1e3 is 1000
}

// decodeText converts a document to UTF-8 with LF line endings, or returns why the document cannot be parsed.
func decodeText(name string, raw []byte) (data []byte, problem string) {
	data = textfile.Decode(raw)
	switch {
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

// parser parses one document into a tree and collects the problems.
type parser struct {
	file      string
	data      []byte
	lines     []int // start offset of each line
	chars     []int // number of characters before each block of charBlock bytes; nil if the document is ASCII
	problems  Problems
	merged    int // keys that YAML merge keys have copied
	normalize Normalizer

	spellsNull bool // a JSON null gets the Value "null" as in YAML, which tells it from a key without any value

	// simpleReader sets these if it gives up at a line that is indented further than the first key of its map.
	misaligned, aligned Position
}

// sharedKeys holds the first keys of a document, so that the many equal ones share their memory.
type sharedKeys map[string]string

const maxSharedKeys = 1024

func (s sharedKeys) intern(text []byte) string {
	key, known := s[string(text)]
	if !known {
		key = string(text)
		if len(s) < maxSharedKeys {
			s[key] = key
		}
	}
	return key
}

const charBlock = 64

func newParser(file string, data []byte, normalize Normalizer) *parser {
	p := &parser{file: file, data: data, normalize: normalize}
	p.lines = make([]int, 1, bytes.Count(data, []byte{'\n'})+1)
	var bits byte
	for i, c := range data {
		bits |= c
		if c == '\n' {
			p.lines = append(p.lines, i+1)
		}
	}
	if bits >= utf8.RuneSelf {
		p.chars = []int{0}
		for block := range slices.Chunk(data, charBlock) {
			p.chars = append(p.chars, p.chars[len(p.chars)-1]+countChars(block))
		}
	}
	return p
}

func countChars(data []byte) (n int) {
	for _, c := range data {
		if utf8.RuneStart(c) {
			n++
		}
	}
	return n
}

// charsBefore returns the number of characters that start before an offset. It takes constant time, because a document
// may be one long line.
func (p *parser) charsBefore(offset int) int {
	if p.chars == nil {
		return offset
	}
	return p.chars[offset/charBlock] + countChars(p.data[offset-offset%charBlock:offset])
}

// parse parses the document in the format of its file name. It returns nil if the document is empty or invalid.
func (p *parser) parse() *Node {
	if at := invalidUTF8(p.data); at >= 0 {
		p.report(p.locate(at), "not UTF-8 text: save the file as UTF-8")
		return nil
	}
	return p.parseAs(Format(p.file))
}

func (p *parser) parseAs(format string) (root *Node) {
	if estimateValues(p.data) > maxValues {
		p.report(Position{p.file, 1, 1}, "more than 2 million lines and values: split the document")
		return nil
	}
	switch format {
	case "toml":
		root = p.toml()
	case "json":
		root = p.json()
	default:
		if root = p.simpleYAML(); root == nil {
			root = p.fullYAML()
		}
	}
	if root != nil {
		p.problems = append(p.problems, p.normalize(root)...)
	}
	return root
}

// locate converts a byte offset to a line and a column in characters.
func (p *parser) locate(offset int) Position {
	offset = min(max(offset, 0), len(p.data))
	line := sort.SearchInts(p.lines, offset+1) // number of lines that start at or before offset
	return Position{p.file, line, p.charsBefore(offset) - p.charsBefore(p.lines[line-1]) + 1}
}

// offset is the inverse of locate.
func (p *parser) offset(line, col int) int {
	start := p.lines[min(max(line, 1), len(p.lines))-1]
	before := p.charsBefore(start) + max(col, 1) - 1
	if p.chars == nil {
		return min(before, len(p.data))
	}
	span := min(utf8.UTFMax*max(col, 1), len(p.data)-start)
	return start + sort.Search(span, func(i int) bool { return p.charsBefore(start+i+1) > before })
}

func (p *parser) report(pos Position, format string, args ...any) {
	if len(p.problems) < maxProblems {
		p.problems = append(p.problems, pos.Problem("", fmt.Sprintf(format, args...), ""))
	}
}
