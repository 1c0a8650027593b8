package config

import (
	"fmt"
	"sort"
	"unicode/utf8"
)

// kind is the type of a node.
type kind uint8

const (
	null kind = iota
	text
	integer
	float
	boolean
	timestamp // a TOML or YAML date or time, which no key takes
	list
	mapping
)

// node is a value in a document, independent of its format.
type node struct {
	kind    kind
	pos     position
	value   string  // of a scalar, without quotes and escapes
	items   []*node // of a list
	entries []entry // of a mapping, in file order, without duplicates

	provided   bool           // from labels, see With; a list may then be empty
	copyOf     string         // name of the object that this mapping is a copy of
	index      map[string]int // index in entries by key
	duplicates []entry        // entries with a duplicate key, which are ignored
}

// entry is one key of a mapping.
type entry struct {
	key   string
	pos   position // of the key
	value *node

	provided bool // see With; the name has an @
}

// get returns the value of a key, or nil.
func (n *node) get(key string) *node {
	if i, ok := n.index[key]; ok {
		return n.entries[i].value
	}
	return nil
}

// put adds an entry. The key must not exist yet.
func (n *node) put(e entry) {
	if n.index == nil {
		n.index = make(map[string]int)
	}
	n.index[e.key] = len(n.entries)
	n.entries = append(n.entries, e)
}

// at returns the position at which problems with the entry are reported: that of the
// value, or that of the key for a list or mapping.
func (e *entry) at() position {
	if e.value.kind == list || e.value.kind == mapping || e.value.pos.line == 0 {
		return e.pos
	}
	return e.value.pos
}

// describe returns a description of the node for error messages.
func (n *node) describe() string {
	switch n.kind {
	case text:
		return fmt.Sprintf("the text %q", abbreviated(n.value))
	case integer, float:
		return "the number " + abbreviated(n.value)
	case boolean:
		return n.value
	case timestamp:
		return "the date " + abbreviated(n.value)
	case list:
		return "a list"
	case mapping:
		return "a map"
	}
	return "nothing"
}

// abbreviated limits the length of a value in an error message, and hides PEM text, which may be a key.
func abbreviated(s string) string {
	const maxLen = 80
	if isPEM(s) {
		return "PEM text"
	}
	if urlLike.MatchString(s) {
		s = hideURL(s)
	}
	if len(s) <= maxLen {
		return s
	}
	return s[:maxLen] + "..."
}

// Limits of one document. They are far above any real configuration and protect the
// process from hostile or broken files.
const (
	maxDocument = 16 << 20 // bytes
	maxDepth    = 64       // nesting depth; the configuration needs 9
	maxAliased  = 100_000  // nodes reached through YAML aliases
)

// builder parses one document into a tree and collects the problems.
type builder struct {
	file     string
	data     []byte
	lines    []int                     // start offset of each line
	located  struct{ offset, col int } // the last position
	problems Problems
	aliased  int
}

func newBuilder(file string, data []byte) *builder {
	b := &builder{file: file, data: data, lines: []int{0}}
	b.located.col = 1
	for i, c := range data {
		if c == '\n' {
			b.lines = append(b.lines, i+1)
		}
	}
	return b
}

// locate converts a byte offset to a line and a column in characters.
func (b *builder) locate(offset int) position {
	offset = min(max(offset, 0), len(b.data))
	line := sort.SearchInts(b.lines, offset+1) // number of lines that start at or before offset
	from, col := b.lines[line-1], 1
	if last := b.located; last.offset >= from && last.offset <= offset { // programs write JSON in one line, which must not be counted from its start each time
		from, col = last.offset, last.col
	}
	b.located.offset, b.located.col = offset, col+utf8.RuneCount(b.data[from:offset])
	return position{b.file, line, b.located.col}
}

func (b *builder) report(p position, format string, args ...any) {
	b.problems = append(b.problems, Problem{
		File: p.file, Line: p.line, Col: p.col, Message: fmt.Sprintf(format, args...),
	})
}

// add adds an entry to a mapping. Duplicate keys are kept for the decoder to report, because it knows their path.
func (n *node) add(e entry) {
	if _, ok := n.index[e.key]; ok {
		n.duplicates = append(n.duplicates, e)
		return
	}
	n.put(e)
}
