package tree

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"sort"
	"strconv"
	"strings"
	"text/template"
	"text/template/parse"
	"time"
	"unicode"

	"github.com/Masterminds/sprig/v3"
)

// Limits of a template. They stop infinite loops.
const (
	maxTemplateSteps = 1_000_000        // executed nodes
	maxTemplateTime  = 30 * time.Second // some functions create keys and hashes, which takes time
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
	end    time.Time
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

// render executes a document as a template, like Traefik's file provider: text/template with
// the functions of sprig.
func render(name string, data []byte) (*rendering, *Problem) {
	funcs := TemplateFuncs()
	t, err := template.New("file").Funcs(funcs).Parse(string(data))
	if err != nil {
		return nil, templateProblem(name, data, err, 0)
	}
	r := &rendering{end: time.Now().Add(maxTemplateTime)}
	for _, defined := range t.Templates() {
		r.instrument(defined.Root)
	}
	t.Funcs(template.FuncMap{stepName: r.step})
	if err := t.Execute(r, false); err != nil {
		return nil, templateProblem(name, data, err, r.sourceOf(r.text.Len()))
	}
	return r, nil
}

// Write appends output of the template.
func (r *rendering) Write(p []byte) (int, error) {
	if r.text.Len()+len(p) > MaxSize {
		return 0, limitError("more than 16 MiB of text")
	}
	return r.text.Write(p)
}

// stepName is the function that is called before each node. It is defined only after parsing,
// so that files cannot call it.
const stepName = "step"

// step records which node writes the following text, and stops templates that run too long.
func (r *rendering) step(number int) (string, error) {
	r.steps++
	switch {
	case r.steps > maxTemplateSteps:
		return "", limitError("more than a million steps: check for an infinite loop")
	case r.steps%1000 == 0 && time.Now().After(r.end):
		return "", limitError(fmt.Sprintf("longer than %s", maxTemplateTime))
	}
	p := piece{r.text.Len(), r.marks[number]}
	if last := len(r.pieces) - 1; last >= 0 && r.pieces[last].offset == p.offset {
		r.pieces[last] = p // the previous node has written nothing
	} else {
		r.pieces = append(r.pieces, p)
	}
	return "", nil
}

// limitError is the reason why a template was stopped.
type limitError string

func (s limitError) Error() string { return string(s) }

// instrument inserts a call of step before every node of a list. An empty list also gets a call, because it may be the
// body of a loop.
func (r *rendering) instrument(list *parse.ListNode) {
	if list == nil {
		return
	}
	nodes := []parse.Node{r.call(list)}
	for _, n := range list.Nodes {
		nodes = append(nodes, r.call(n), n)
		switch n := n.(type) {
		case *parse.IfNode:
			r.instrument(n.List)
			r.instrument(n.ElseList)
		case *parse.RangeNode:
			r.instrument(n.List)
			r.instrument(n.ElseList)
		case *parse.WithNode:
			r.instrument(n.List)
			r.instrument(n.ElseList)
		}
	}
	list.Nodes = nodes
}

// call returns a node that calls step for n.
func (r *rendering) call(n parse.Node) parse.Node {
	number := len(r.marks)
	r.marks = append(r.marks, mark{int(n.Position()), n.Type() == parse.NodeText})
	args := []parse.Node{
		parse.NewIdentifier(stepName).SetPos(n.Position()),
		&parse.NumberNode{
			NodeType: parse.NodeNumber, Pos: n.Position(), IsInt: true, Int64: int64(number),
			Text: strconv.Itoa(number),
		},
	}
	return &parse.ActionNode{NodeType: parse.NodeAction, Pos: n.Position(), Pipe: &parse.PipeNode{
		NodeType: parse.NodePipe, Pos: n.Position(),
		Cmds: []*parse.CommandNode{{NodeType: parse.NodeCommand, Pos: n.Position(), Args: args}},
	}}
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

// TemplateFuncs returns the functions for templates: those of sprig with Traefik's changes,
// without DNS lookups.
func TemplateFuncs() template.FuncMap {
	funcs := sprig.TxtFuncMap()
	funcs["split"] = strings.Split
	funcs["normalize"] = func(name string) string {
		return strings.Join(strings.FieldsFunc(name, func(r rune) bool {
			return !unicode.IsLetter(r) && !unicode.IsNumber(r)
		}), "-")
	}
	funcs["getHostByName"] = func(string) (string, error) {
		return "", errors.New("not supported in templates: write the host name, weir resolves it")
	}
	for _, name := range []string{
		"until", "untilStep", "seq", "repeat", "indent", "nindent", "randAlphaNum", "randAlpha", "randAscii",
		"randNumeric", "randBytes",
	} {
		funcs[name] = limited(funcs[name])
	}
	return funcs
}

// limited wraps a function whose output grows with its numeric arguments, and rejects large arguments.
func limited(function any) any {
	f := reflect.ValueOf(function)
	tooMuch := func(v reflect.Value) bool {
		return v.Kind() == reflect.Int && (v.Int() > maxTemplateSteps || v.Int() < -maxTemplateSteps)
	}
	return reflect.MakeFunc(f.Type(), func(args []reflect.Value) []reflect.Value {
		call := f.Call
		numbers := args
		if f.Type().IsVariadic() {
			call = f.CallSlice
			last := args[len(args)-1]
			for i := range last.Len() {
				numbers = append(slices.Clip(numbers), last.Index(i))
			}
		}
		if slices.ContainsFunc(numbers, tooMuch) {
			panic(limitError("a number is above a million")) // the template returns it as an error
		}
		return call(args)
	}).Interface()
}

// templateError extracts the position from an error of text/template, which provides it only
// in the message. The column is a byte offset from 0. For unclosed blocks the message has the
// line at which they start.
var templateError = regexp.MustCompile(`^template: file:(\d+)(?::(\d+))?: (?:executing "[^"]*" )?(?s:(.*?))(?: started at file:(\d+))?$`)

// templateProblem converts an error of text/template. at is the offset for errors without a
// position.
func templateProblem(name string, data []byte, err error, at int) *Problem {
	p := newParser(name, data, nil)
	message := err.Error()
	if why := limitError(""); errors.As(err, &why) {
		message = why.Error()
	} else if m := templateError.FindStringSubmatch(message); m != nil {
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
	r, problem := render(p.file, protectDefaultRules(p.data))
	if problem != nil {
		p.problems = append(p.problems, *problem)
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
