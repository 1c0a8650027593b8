package tree

import (
	"bytes"
	"cmp"
	"errors"
	"regexp"
	"sort"
	"strconv"
	"strings"
	"text/template"
	"time"
)

const (
	actionStart  = "{{"
	actionAsText = "{{`{{`}}" // renders as actionStart
)

// IsTemplate reports whether a document must be rendered before it is parsed.
func IsTemplate(data []byte) bool {
	return bytes.Contains(protectDefaultRules(data), []byte(actionStart))
}

// EscapeTemplate escapes a document so that rendering it returns the original.
func EscapeTemplate(data []byte) []byte {
	return bytes.ReplaceAll(data, []byte(actionStart), []byte(actionAsText))
}

// rendering is the output of a template. It records which template node wrote each part, so that positions in the
// output can be mapped back to the template.
type rendering struct {
	text   bytes.Buffer
	pieces []piece // parts of text, in order
	marks  []mark  // template nodes, indexed by the argument of step
	steps  int
	depth  int // of the calls of templates, with the blocks around them
	budget
}

// piece is a part of the output that starts at offset and was written by one template node.
type piece struct {
	offset int
	mark
}

// mark is a position in a template.
type mark struct {
	offset   int
	verbatim bool // literal text, copied to the output
}

// Render executes a template within the limits for templates. name appears in errors.
func Render(name, text string, data any) (string, error) {
	r, _, err := render(name, []byte(text), data)
	return r.text.String(), err
}

// render executes a template like Traefik's file provider: text/template with the functions of sprig. After an error,
// at is the offset in the template that was reached.
func render(name string, text []byte, data any) (r *rendering, at int, err error) {
	r = &rendering{budget: budget{end: time.Now().Add(maxTemplateTime)}}
	words, at, err := scanActions(text)
	if err != nil {
		return r, at, err
	}
	funcs := make(template.FuncMap)
	for word := range words {
		if function := templateFuncs()[word]; function != nil {
			funcs[word] = r.guard(word, function)
		}
	}
	t, err := template.New(name).Funcs(funcs).Parse(string(text))
	if err != nil {
		return r, 0, err
	}
	for _, defined := range t.Templates() {
		r.instrument(defined.Root, 0)
	}
	t.Funcs(template.FuncMap{stepName: r.step, nestName: r.nest, measureName: r.measured, chargingName: r.charged})
	err = t.Execute(r, data)
	if limit, ok := errors.AsType[limitError](err); ok {
		err = limit // without the calls that were added
	}
	return r, r.sourceOf(r.text.Len()), err
}

// Write appends output of the template.
func (r *rendering) Write(p []byte) (int, error) {
	if r.text.Len()+len(p) > MaxSize {
		return 0, limitError("more than 16 MiB of text")
	}
	return r.text.Write(p)
}

// step records which node writes the following text, and stops templates that run too long.
func (r *rendering) step(number int) (string, error) {
	if !r.marks[number].verbatim { // literal text is limited by the size of the output
		if r.steps++; r.steps > maxTemplateSteps {
			return "", limitError("more than a million steps: check for an infinite loop")
		}
		r.checkTime()
	}
	p := piece{r.text.Len(), r.marks[number]}
	if last := len(r.pieces) - 1; last >= 0 && r.pieces[last].offset == p.offset {
		r.pieces[last] = p // the previous node has written nothing
	} else {
		r.pieces = append(r.pieces, p)
	}
	return "", nil
}

// nest counts the levels that a call of a template adds or, with a negative number, removes.
func (r *rendering) nest(levels int) (string, error) {
	if r.depth += levels; r.depth > maxTemplateDepth {
		return "", errDepth
	}
	return "", nil
}

// sourceOf returns the offset in the template from which the text at offset comes.
func (r *rendering) sourceOf(offset int) int {
	next := sort.Search(len(r.pieces), func(i int) bool { return r.pieces[i].offset > offset })
	if next == 0 {
		return 0
	}
	p := r.pieces[next-1]
	if !p.verbatim {
		return p.mark.offset
	}
	return p.mark.offset + offset - p.offset
}

// templateError extracts the position from an error of text/template, which provides it only
// in the message. The column is a byte offset from 0. For unclosed blocks the message has the
// line at which they start.
var templateError = regexp.MustCompile(`^template: file:(\d+)(?::(\d+))?: (?:executing "[^"]*" )?(?s:(.*?))(?: started at file:(\d+))?$`)

// templateProblem converts an error of text/template. at is the offset for errors without a
// position.
func templateProblem(name string, data []byte, err error, at int) *Problem {
	const maxMessage = 1024
	p := newParser(name, data, nil)
	message := err.Error()
	if len(message) > maxMessage { // it can quote a value
		message = strings.ToValidUTF8(message[:maxMessage], "") + "..."
	}
	if m := templateError.FindStringSubmatch(message); m != nil {
		line, _ := strconv.Atoi(cmp.Or(m[4], m[1]))
		col, _ := strconv.Atoi(m[2]) // syntax errors have none
		at, message = p.lines[min(max(line, 1), len(p.lines))-1]+col, m[3]
	}
	pos := p.locate(at)
	return &Problem{
		File: name, Line: pos.Line, Col: pos.Col, Message: "the template cannot be rendered: " + message,
		Hint: templateHint(message),
	}
}

// templateHint returns a hint for common errors, or "".
func templateHint(message string) string {
	switch {
	case strings.HasPrefix(message, `unexpected "\\"`):
		return `templates are rendered before YAML, TOML or JSON is parsed: write {{ env "X" }} without \`
	case strings.HasSuffix(message, "not defined"), strings.HasPrefix(message, "un"),
		strings.Contains(message, "can't evaluate field"):
		return "for literal braces, write " + actionAsText + " instead of the opening two"
	}
	return ""
}

// parseTemplate renders the document as a template and parses the output. All positions refer to the template.
func (p *parser) parseTemplate() *Node {
	text := protectDefaultRules(p.data)
	r, at, err := render("file", text, false)
	if err != nil {
		p.problems = append(p.problems, *templateProblem(p.file, text, err, at))
		return nil
	}
	output := newParser(p.file, restoreDefaultRules(r.text.Bytes()), p.normalize)
	root := output.parse()
	toTemplate := func(line, col int) Position { return p.locate(r.sourceOf(output.offset(line, col))) }
	for _, problem := range output.problems {
		at := toTemplate(problem.Line, problem.Col)
		problem.Line, problem.Col = at.Line, at.Col
		problem.Message += ", in the output of the template"
		p.problems = append(p.problems, problem)
	}
	if root != nil {
		root.relocate(toTemplate)
	}
	return root
}

// relocate replaces all positions in a tree.
func (n *Node) relocate(to func(line, col int) Position) {
	n.Pos = to(n.Pos.Line, n.Pos.Col)
	for _, item := range n.Items {
		item.relocate(to)
	}
	for _, entries := range [][]Entry{n.entries, n.Duplicates()} {
		for i := range entries {
			entries[i].Pos = to(entries[i].Pos.Line, entries[i].Pos.Col)
			entries[i].Value.relocate(to)
		}
	}
}

// defaultRuleValue matches the value of defaultRule: quoted, in the lines after > or |, or up to the end of the line.
// That value is a separate template, which providers render for each container or service.
var defaultRuleValue = regexp.MustCompile(`(?i)\bdefaultRule["']?[ \t]*[:=][ \t]*(?:"""(?s:.*?)"""|"(?:[^"\\]|\\.)*"|'(?:[^']|'')*'|[|>][^\n]*(?:\n[^\n:]*\{\{[^\n]*)+|[^\n]*)`)

// escapedStart matches braces that are written as text, such as {{ "{{" }}.
var escapedStart = regexp.MustCompile("\\{\\{-?[ \t]*[\"`]\\{\\{")

// protectedStart replaces the opening braces in a defaultRule while the file is rendered. It has the same length in
// bytes, so that positions do not change.
const protectedStart = "\u0091"

// protectDefaultRules protects the defaultRule values of a document from rendering, unless their braces are already
// escaped.
func protectDefaultRules(data []byte) []byte {
	if !bytes.Contains(data, []byte(actionStart)) || bytes.Contains(data, []byte(protectedStart)) {
		return data
	}
	return defaultRuleValue.ReplaceAllFunc(data, func(value []byte) []byte {
		if escapedStart.Match(value) {
			return value
		}
		return bytes.ReplaceAll(value, []byte(actionStart), []byte(protectedStart))
	})
}

// restoreDefaultRules is the inverse of protectDefaultRules.
func restoreDefaultRules(text []byte) []byte {
	return bytes.ReplaceAll(text, []byte(protectedStart), []byte(actionStart))
}
