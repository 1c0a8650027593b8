package provider

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"maps"
	"regexp"
	"slices"
	"strconv"
)

// Constraint selects objects by their labels, such as Label(`tier`, `web`) && !LabelRegex(`name`, `^test`).
type Constraint struct {
	matches func(labels map[string]string) bool
}

// ParseConstraint parses a constraint on labels. The syntax is a subset of Go's expressions.
func ParseConstraint(text string) (*Constraint, error) {
	test := func(labels map[string]string, args []string, fits func(string) bool) bool {
		return fits(labels[args[0]])
	}
	matches, err := functions{"Label", "LabelRegex", "Label(`tier`, `web`)", 2, test}.parse(text)
	if err != nil {
		return nil, err
	}
	return &Constraint{matches}, nil
}

// ParseTagConstraint parses a constraint such as Tag(`web`) && !TagRegex(`^test`). The result takes a set of tags.
func ParseTagConstraint(text string) (func(tags map[string]string) bool, error) {
	test := func(tags map[string]string, _ []string, fits func(string) bool) bool {
		return slices.ContainsFunc(slices.Collect(maps.Keys(tags)), fits)
	}
	return functions{"Tag", "TagRegex", "Tag(`web`)", 1, test}.parse(text)
}

// functions describes the two functions of a constraint: an exact comparison and a regular expression match.
type functions struct {
	equal, regex string
	example      string
	args         int
	// any reports whether a selected label or tag passes fits, the test that the last argument describes.
	any func(of map[string]string, args []string, fits func(string) bool) bool
}

func (f functions) parse(text string) (func(map[string]string) bool, error) {
	e, err := parser.ParseExpr(text)
	if err != nil {
		return nil, fmt.Errorf("not an expression such as %s", f.example)
	}
	return f.compile(e)
}

func (f functions) compile(e ast.Expr) (func(map[string]string) bool, error) {
	switch e := e.(type) {
	case *ast.ParenExpr:
		return f.compile(e.X)
	case *ast.UnaryExpr:
		inner, err := f.compile(e.X)
		if e.Op == token.NOT && err == nil {
			return func(l map[string]string) bool { return !inner(l) }, nil
		} else if err != nil {
			return nil, err
		}
	case *ast.BinaryExpr:
		a, err := f.compile(e.X)
		if err != nil {
			return nil, err
		}
		b, err := f.compile(e.Y)
		if err != nil {
			return nil, err
		}
		switch e.Op {
		case token.LAND:
			return func(l map[string]string) bool { return a(l) && b(l) }, nil
		case token.LOR:
			return func(l map[string]string) bool { return a(l) || b(l) }, nil
		}
	case *ast.CallExpr:
		return f.call(e)
	}
	return nil, fmt.Errorf("only %s, %s, &&, ||, ! and parentheses are known", f.equal, f.regex)
}

func (f functions) call(e *ast.CallExpr) (func(map[string]string) bool, error) {
	name, _ := e.Fun.(*ast.Ident)
	if name == nil || (name.Name != f.equal && name.Name != f.regex) {
		return nil, fmt.Errorf("only the functions %s and %s are known", f.equal, f.regex)
	}
	var args []string
	for _, arg := range e.Args {
		if text, ok := arg.(*ast.BasicLit); ok && text.Kind == token.STRING {
			value, err := strconv.Unquote(text.Value)
			if err != nil {
				return nil, fmt.Errorf("%s is not a text", text.Value)
			}
			args = append(args, value)
		}
	}
	if len(e.Args) != f.args || len(args) != f.args {
		return nil, fmt.Errorf("%s does not have %d texts, as in %s", name.Name, f.args, f.example)
	}
	wanted := args[f.args-1]
	fits := func(text string) bool { return text == wanted }
	if name.Name == f.regex {
		re, err := regexp.Compile(wanted)
		if err != nil {
			return nil, fmt.Errorf("%q is not a regular expression: %w", wanted, err)
		}
		fits = re.MatchString
	}
	return func(of map[string]string) bool { return f.any(of, args, fits) }, nil
}
