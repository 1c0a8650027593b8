package tree

import (
	"bytes"
	"errors"
	"slices"
	"strings"

	"github.com/pelletier/go-toml/v2"
	"github.com/pelletier/go-toml/v2/unstable"
)

// tomlReader builds the tree from go-toml's syntax tree, which is that library's only API with positions.
type tomlReader struct {
	*parser
	syntax   unstable.Parser
	tables   map[*Node]tableKind // how each table was created; inline tables and other values have no entry
	doubtful bool                // the document may break a rule that the syntax parser does not check
	valid    int                 // number of expressions before the first doubt or problem
}

// tableKind decides how a table may be extended.
type tableKind uint8

const (
	closedValue   tableKind = iota // not a table, or an inline table
	implicitTable                  // named only as a part of longer headers
	headerTable                    // [name], or an element of [[name]]
	dottedTable                    // name.key = value
	arrayOfTables                  // [[name]]
)

func (p *parser) toml() *Node {
	if deeplyBracketed(p.data) {
		p.report(Position{p.file, 1, 1}, tooDeep)
		return nil
	}
	if bytes.Count(p.data, []byte{'.'}) > maxValues { // each dot in a key creates a table
		p.report(Position{p.file, 1, 1}, "more than 2 million dots: split the document")
		return nil
	}
	r := &tomlReader{parser: p, tables: make(map[*Node]tableKind)}
	root := r.document()
	if slices.ContainsFunc(p.problems, func(p Problem) bool { return p.Message == tooDeep }) {
		return nil
	}
	if !r.doubtful && len(p.problems) == 0 {
		return root
	}
	// The syntax parser accepts tables that are defined twice, and invalid numbers. Unmarshal finds and describes these
	// errors, but it has no limit on depth, and takes quadratic time for a table with many keys.
	// So it first gets only the part that probably has the error.
	for _, data := range [][]byte{tomlExcerpt(p.data, r.valid), p.data} {
		if err := toml.Unmarshal(data, new(map[string]any)); err != nil {
			p.problems = nil
			p.tomlError(err)
			return nil
		}
	}
	return root
}

func (r *tomlReader) document() *Node {
	r.syntax.Reset(r.data)
	root := &Node{Kind: Mapping, Pos: Position{r.file, 1, 1}}
	table := root
	for r.syntax.NextExpression() {
		expr := r.syntax.Expression()
		switch expr.Kind {
		case unstable.Table, unstable.ArrayTable:
			if table = r.table(root, expr); table == nil {
				return nil
			}
		case unstable.KeyValue:
			r.keyValue(table, expr, 0)
		}
		if !r.doubtful && len(r.problems) == 0 {
			r.valid++
		}
	}
	if err := r.syntax.Error(); err != nil {
		r.tomlError(err)
	}
	return root
}

// deeplyBracketed rejects documents that would overflow the stack of the recursive parser. It
// also counts brackets in strings, which are balanced in real files.
func deeplyBracketed(data []byte) bool {
	const maxOpen = 10_000
	depth := 0
	for _, c := range data {
		switch c {
		case '[', '{':
			depth++
		case ']', '}':
			depth--
		}
		if depth > maxOpen {
			return true
		}
	}
	return false
}

func (p *parser) tomlError(err error) {
	at := Position{p.file, 1, 1}
	var decode *toml.DecodeError
	if errors.As(err, &decode) {
		line, col := decode.Position()
		at = Position{p.file, max(line, 1), max(col, 1)}
	}
	switch rest := p.data[p.offset(at.Line, at.Col):]; {
	case bytes.HasPrefix(rest, []byte("```")):
		p.report(at, "a Markdown code fence: remove this line and the one at the end")
	case bytes.HasPrefix(rest, []byte("\u00a0")):
		p.report(at, "a no-break space (U+00A0): replace it with a normal space")
	default:
		p.report(at, "not TOML: %s", strings.TrimPrefix(err.Error(), "toml: "))
	}
}

func (r *tomlReader) at(raw unstable.Range) Position {
	return r.locate(int(raw.Offset))
}

// table finds or creates the table that a header names. In an array of tables, it returns the last element, or a new
// element for a [[header]].
func (r *tomlReader) table(root *Node, expr *unstable.Node) *Node {
	here, depth := root, 0
	for it := expr.Key(); it.Next(); depth++ {
		key := it.Node()
		pos := r.at(key.Raw)
		if depth > MaxDepth {
			r.report(pos, tooDeep)
			return nil
		}
		if it.IsLast() && expr.Kind == unstable.ArrayTable {
			return r.element(here, string(key.Data), pos)
		}
		if here = r.child(here, string(key.Data), pos, implicitTable); here == nil {
			return nil
		}
		r.doubtUnless(r.tables[here] != closedValue)
	}
	r.doubtUnless(r.tables[here] == implicitTable)
	r.tables[here] = headerTable
	return here
}

func (r *tomlReader) doubtUnless(valid bool) { r.doubtful = r.doubtful || !valid }

// child returns the table at a key. If there is none, it creates one of the given kind.
func (r *tomlReader) child(n *Node, key string, pos Position, kind tableKind) *Node {
	found := n.Get(key)
	if found == nil {
		found = &Node{Kind: Mapping, Pos: pos}
		n.Put(Entry{Key: key, Pos: pos, Value: found})
		r.tables[found] = kind
	}
	if found.Kind == List && len(found.Items) > 0 {
		found = found.Items[len(found.Items)-1]
	}
	if found.Kind != Mapping {
		r.report(pos, "key %q is not a table", Abbreviate(key))
		return nil
	}
	return found
}

// element appends an element to an array of tables.
func (r *tomlReader) element(n *Node, key string, pos Position) *Node {
	array := n.Get(key)
	if array == nil {
		array = &Node{Kind: List, Pos: pos}
		n.Put(Entry{Key: key, Pos: pos, Value: array})
		r.tables[array] = arrayOfTables
	}
	r.doubtUnless(r.tables[array] == arrayOfTables)
	if array.Kind != List {
		r.report(pos, "key %q is not an array of tables", Abbreviate(key))
		return nil
	}
	item := &Node{Kind: Mapping, Pos: pos}
	array.Items, r.tables[item] = append(array.Items, item), headerTable
	return item
}

// keyValue adds a value. Dots in its key create tables.
func (r *tomlReader) keyValue(n *Node, expr *unstable.Node, depth int) {
	for it := expr.Key(); it.Next(); depth++ {
		key := it.Node()
		pos := r.at(key.Raw)
		if depth > MaxDepth {
			r.report(pos, tooDeep)
			return
		}
		if it.IsLast() {
			n.add(Entry{Key: string(key.Data), Pos: pos, Value: r.value(expr.Value(), pos, depth)})
			r.doubtUnless(len(n.Duplicates()) == 0)
			return
		}
		if n = r.child(n, string(key.Data), pos, dottedTable); n == nil {
			return
		}
		r.doubtUnless(r.tables[n] == dottedTable)
	}
}

// value converts a value. pos is the position of its key, for nodes without a position.
func (r *tomlReader) value(v *unstable.Node, pos Position, depth int) *Node {
	n := &Node{Pos: pos, Value: string(v.Data)}
	if v.Raw.Length > 0 {
		n.Pos = r.at(v.Raw)
	}
	if depth > MaxDepth {
		r.report(n.Pos, tooDeep)
		return n
	}
	switch v.Kind {
	case unstable.String:
		n.Kind = Text
	case unstable.Integer:
		n.Kind = Integer
	case unstable.Float:
		n.Kind = Float
	case unstable.Bool:
		n.Kind, n.Pos = Boolean, r.at(r.syntax.Range(v.Data))
	case unstable.Array:
		n.Kind = List
		for it := v.Children(); it.Next(); {
			n.Items = append(n.Items, r.value(it.Node(), n.Pos, depth+1))
		}
	case unstable.InlineTable:
		n.Kind = Mapping
		for it := v.Children(); it.Next(); {
			r.keyValue(n, it.Node(), depth+1)
		}
	default:
		n.Kind = Timestamp
	}
	if n.Kind == Integer || n.Kind == Float || n.Kind == Timestamp {
		r.doubtUnless(isTOMLValue(n.Value))
	}
	return n
}

// isTOMLValue reports whether a number or a date is valid.
func isTOMLValue(text string) bool {
	const safeDigits = 18 // always fit into 64 bits
	if isDigits(text) && len(text) <= safeDigits && (text == "0" || text[0] != '0') {
		return true
	}
	var document map[string]any
	return toml.Unmarshal([]byte("key = "+text), &document) == nil
}
