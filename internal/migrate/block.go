package migrate

import (
	"slices"
	"strings"
)

// Directive is a statement of a format with nested blocks. The zero value stands for a directive that is absent.
type Directive struct {
	Position
	Args  []string
	Block Block
}

// Exists reports whether the input has the directive.
func (d Directive) Exists() bool { return d.Line > 0 }

// Arg returns an argument, or "".
func (d Directive) Arg(i int) string { return Arg(d.Args, i) }

// Text returns the arguments, separated by spaces.
func (d Directive) Text() string { return strings.Join(d.Args, " ") }

// Block is a list of directives.
type Block []Directive

// All returns the directives with one of the keywords.
func (b Block) All(keywords ...string) (found Block) {
	for _, d := range b {
		if slices.Contains(keywords, d.Keyword) {
			found = append(found, d)
		}
	}
	return found
}

// Last returns the last directive with one of the keywords.
func (b Block) Last(keywords ...string) Directive {
	for _, d := range slices.Backward(b) {
		if slices.Contains(keywords, d.Keyword) {
			return d
		}
	}
	return Directive{}
}

// Has reports whether the block has one of the keywords.
func (b Block) Has(keywords ...string) bool { return b.Last(keywords...).Exists() }

// Value returns the first argument of the last directive with one of the keywords.
func (b Block) Value(keywords ...string) string { return b.Last(keywords...).Arg(0) }

// Within returns the contents of all blocks with one of the keywords.
func (b Block) Within(keywords ...string) (contents Block) {
	for _, d := range b.All(keywords...) {
		contents = append(contents, d.Block...)
	}
	return contents
}

// Keywords lists directives that are treated alike.
type Keywords struct {
	Severity Severity // empty if they are translated or needless
	Message  string
	Names    string // for IsOneOf
}

// Account reports the directives of a block by the first entry of a table that names them. Others are reported with the
// severity unknown. It returns whether a directive closes the block.
func (t *Translation) Account(b Block, table []Keywords, unknown Severity) (closed bool) {
	for _, d := range b {
		k := Keywords{Severity: unknown, Message: ErrUnsupported.Error()}
		if i := slices.IndexFunc(table, func(k Keywords) bool { return IsOneOf(d.Keyword, k.Names) }); i >= 0 {
			k = table[i]
		}
		if k.Severity != "" {
			t.Report(k.Severity, d.Position, "%s", k.Message)
		}
		closed = closed || k.Severity == Closed
	}
	return closed
}

// Number returns the argument of a directive, or a default. It reports an invalid argument.
func (t *Translation) Number(d Directive, value, lowest, highest int) int {
	if err := ParseInt(&value, d.Arg(0), lowest, highest); err != nil && d.Exists() {
		t.Report(Lost, d.Position, "%v", err)
	}
	return value
}
