package tree

import (
	"bytes"
	"strings"
	"unicode"

	"go.yaml.in/yaml/v3"
)

// simpleReader reads the subset of YAML that large, generated files use: maps and lists in block or flow style,
// comments, and scalars on one line. It is several times faster than the YAML library, and needs no second tree.
//
// The library alone defines what is valid. On anything else, such as an anchor, a block scalar, a tab or a syntax
// error, simpleReader gives up, and the library reads the whole document.
type simpleReader struct {
	*parser
	at        int // offset of the next byte
	line      int // of that byte, from 1
	lineStart int
	first     bool // the token at which next has stopped is the first of its line
	gaveUp    bool
	keys      sharedKeys
	plain     yaml.Node // reused to find the kinds of scalars
}

// maxSimpleKey is just below the length at which YAML no longer recognizes a key.
const maxSimpleKey = 1000

// simpleYAML returns the tree that the library would yield, or nil if the document is not in the subset.
func (p *parser) simpleYAML() *Node {
	if bytes.ContainsFunc(p.data,
		func(c rune) bool { return (c < ' ' || c > '~') && c != '\n' && !unicode.IsPrint(c) }) {
		return nil
	}
	r := &simpleReader{parser: p, line: 1, keys: make(sharedKeys)}
	r.next()
	if r.column() == 0 && bytes.HasPrefix(r.data[r.at:], []byte("---\n")) {
		r.at += len("---")
		r.next()
	}
	root := r.blockMap(0)
	if r.gaveUp || r.at < len(r.data) {
		return nil
	}
	return root
}

// giveUp moves to the end of the document, which ends all loops.
func (r *simpleReader) giveUp() { r.gaveUp, r.at = true, len(r.data) }

// peek returns the byte at an offset. The end of the document counts as a line break.
func (r *simpleReader) peek(at int) byte {
	if at < len(r.data) {
		return r.data[at]
	}
	return '\n'
}

// isIndicator reports whether the byte at an offset is c, and is followed by a space or a line break.
func (r *simpleReader) isIndicator(at int, c byte) bool {
	return r.peek(at) == c && r.peek(at+1) <= ' '
}

// column returns the indentation of the next byte, or -1 at the end of the document.
func (r *simpleReader) column() int {
	if r.at == len(r.data) {
		return -1
	}
	return r.at - r.lineStart
}

func (r *simpleReader) pos() Position {
	return Position{r.file, r.line, r.charsBefore(r.at) - r.charsBefore(r.lineStart) + 1}
}

// next skips spaces, line breaks and comments.
func (r *simpleReader) next() {
	for r.first = false; r.at < len(r.data); r.at++ {
		switch c := r.data[r.at]; {
		case c == '\n':
			r.line, r.lineStart, r.first = r.line+1, r.at+1, true
		case c == '#' && (r.at == 0 || r.data[r.at-1] <= ' '):
			for r.peek(r.at+1) != '\n' {
				r.at++
			}
		case c != ' ':
			return
		}
	}
}

// continues reports whether the next token belongs to the block with an indentation. The previous element of the block
// must have ended its line.
func (r *simpleReader) continues(indent int) bool {
	if r.at < len(r.data) && (!r.first || r.column() > indent) {
		r.giveUp()
	}
	return r.column() == indent
}

func (r *simpleReader) collection(kind Kind, depth int) *Node {
	if depth >= MaxDepth {
		r.giveUp()
	}
	return &Node{Kind: kind, Pos: r.pos()}
}

// block reads a value that may be in block style. Like all methods that read a value, it stops at the next token.
func (r *simpleReader) block(depth int) *Node {
	switch c := r.peek(r.at); {
	case r.isIndicator(r.at, '-'):
		return r.blockList(depth)
	case c != '[' && c != '{' && r.isIndicator(r.scalarEnd(false), ':'):
		return r.blockMap(depth)
	}
	return r.inline(depth, false)
}

func (r *simpleReader) blockMap(depth int) *Node {
	n, indent := r.collection(Mapping, depth), r.column()
	for more := true; more; more = !r.gaveUp && r.continues(indent) {
		e := r.key(false)
		afterColon := r.pos()
		r.next()
		switch {
		case !r.first && r.at < len(r.data):
			e.Value = r.inline(depth+1, false)
		case r.column() > indent, r.column() == indent && r.isIndicator(r.at, '-'):
			e.Value = r.block(depth + 1)
		default:
			e.Value = &Node{Kind: Null, Pos: afterColon}
		}
		n.add(e)
		if r.first && r.column() > indent && (e.Value.Kind == Mapping || e.Value.Kind == List) { // a scalar may continue
			r.misaligned, r.aligned = r.pos(), n.Pos
		}
	}
	return n
}

func (r *simpleReader) blockList(depth int) *Node {
	n, indent := r.collection(List, depth), r.column()
	for more := !r.gaveUp; more; more = !r.gaveUp && r.continues(indent) && r.isIndicator(r.at, '-') {
		r.at++
		r.next()
		if r.column() <= indent { // an element without a value
			r.giveUp()
		}
		n.Items = append(n.Items, r.block(depth+1))
	}
	return n
}

// inline reads a scalar, or a map or list in flow style. inFlow says that the value is inside such a map or list.
func (r *simpleReader) inline(depth int, inFlow bool) *Node {
	switch r.peek(r.at) {
	case '[':
		return r.flow(r.collection(List, depth), ']', depth)
	case '{':
		return r.flow(r.collection(Mapping, depth), '}', depth)
	}
	n := &Node{Kind: Text, Pos: r.pos()}
	text, quoted := r.scalar(inFlow)
	n.Value = string(text)
	if !quoted {
		r.plain.Kind, r.plain.Value = yaml.ScalarNode, n.Value
		r.yamlScalar(n, &r.plain)
	}
	r.next()
	return n
}

// flow reads the elements of a map or list, from its opening bracket to its closing bracket.
func (r *simpleReader) flow(n *Node, closing byte, depth int) *Node {
	for !r.gaveUp {
		r.at++ // the opening bracket or a comma
		r.next()
		if r.peek(r.at) == closing {
			break
		}
		if n.Kind == List {
			n.Items = append(n.Items, r.inline(depth+1, true))
		} else {
			e := r.key(true)
			r.next()
			e.Value = r.inline(depth+1, true)
			n.add(e)
		}
		if r.peek(r.at) != ',' {
			break
		}
	}
	if r.peek(r.at) != closing {
		r.giveUp()
		return n
	}
	r.at++
	r.next()
	return n
}

// key reads a key and its colon.
func (r *simpleReader) key(inFlow bool) Entry {
	start, pos := r.at, r.pos()
	text, quoted := r.scalar(inFlow)
	special := !quoted && (string(text) == "<<" || string(text) == "~" || bytes.EqualFold(text, []byte("null")))
	if special || r.at-start > maxSimpleKey || !r.isIndicator(r.at, ':') {
		r.giveUp()
		return Entry{}
	}
	r.at++
	return Entry{Key: r.keys.intern(text), Pos: pos}
}

var doubleQuoted = strings.NewReplacer(`\\`, `\`, `\"`, `"`)

// scalar reads a scalar, and stops directly after it.
func (r *simpleReader) scalar(inFlow bool) (text []byte, quoted bool) {
	end := r.scalarEnd(inFlow)
	if end == r.at {
		r.giveUp()
		return nil, true
	}
	text, r.at = r.data[r.at:end], end
	quote := text[0]
	if quote != '"' && quote != '\'' {
		return text, false
	}
	text = text[1 : len(text)-1]
	switch {
	case quote == '"' && bytes.IndexByte(text, '\\') >= 0:
		text = []byte(doubleQuoted.Replace(string(text)))
	case quote == '\'' && bytes.IndexByte(text, '\'') >= 0:
		text = bytes.ReplaceAll(text, []byte("''"), []byte("'"))
	}
	return text, true
}

// scalarEnd returns the offset after the next scalar, or the current offset if there is no scalar of the subset.
func (r *simpleReader) scalarEnd(inFlow bool) int {
	c, second := r.peek(r.at), r.peek(r.at+1)
	switch {
	case c == '"' || c == '\'':
		return r.quotedEnd(c)
	case c == '-' && '0' <= second && second <= '9':
	case strings.IndexByte("-?:,[]{}#&*!|>%@`", c) >= 0, bytes.HasPrefix(r.data[r.at:], []byte("...")):
		return r.at
	}
	end := r.at
	for i := r.at; ; i++ {
		switch r.peek(i) {
		case '\n':
			return end
		case ' ':
			if r.peek(i+1) == '#' {
				return end
			}
			continue
		case ':':
			if r.isIndicator(i, ':') {
				return end
			}
		case ',', '?', '[', ']', '{', '}':
			if inFlow {
				return end
			}
		}
		end = i + 1
	}
}

// quotedEnd is scalarEnd for a quoted scalar. Of the escapes, the subset has only those for quotes and backslashes.
func (r *simpleReader) quotedEnd(quote byte) int {
	for i := r.at + 1; r.peek(i) != '\n'; i++ {
		switch c := r.data[i]; {
		case c == '\\' && quote == '"':
			if i++; r.peek(i) != '\\' && r.peek(i) != '"' {
				return r.at
			}
		case c == '\'' && quote == '\'' && r.peek(i+1) == '\'':
			i++
		case c == quote:
			return i + 1
		}
	}
	return r.at
}
