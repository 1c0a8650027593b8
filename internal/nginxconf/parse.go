// Package nginxconf parses the syntax of nginx's configuration files.
package nginxconf

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// Directive is a statement with its arguments, and with its block if it has one. A block of Lua code has no children.
type Directive struct {
	Name     string
	Args     []string
	Line     int
	IsBlock  bool
	Children []Directive
}

// Limits bounds the number of directives and their nesting.
type Limits struct{ Directives, Depth int }

// token matches white space, a comment, a quoted string, a delimiter or a word. As in nginx, a word ends only at white
// space, a semicolon or an opening brace.
var token = regexp.MustCompile(`(?s)^(?:\s+|#[^\n]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[;{}]|` +
	`(?:\$\{|\\.|[^\s;{"'\\])(?:\$\{|\\.|[^\s;{\\])*)`)

var unescaper = strings.NewReplacer(`\"`, `"`, `\'`, `'`, `\\`, `\`, `\t`, "\t", `\r`, "\r", `\n`, "\n")

type parser struct {
	limits Limits
	text   string // the rest
	line   int    // on which text starts
	count  int
}

// Parse returns the directives of a text, and the line at which it has stopped.
func Parse(text string, limits Limits) (all []Directive, line int, err error) {
	p := &parser{limits: limits, text: text, line: 1}
	all, err = p.block(0)
	return all, p.line, err
}

func (p *parser) advance(n int) {
	p.line += strings.Count(p.text[:n], "\n")
	p.text = p.text[n:]
}

func (p *parser) block(depth int) (all []Directive, err error) {
	var words []string
	var line int
	for p.text != "" {
		if len(words) == 0 {
			line = p.line
		}
		t := token.FindString(p.text)
		p.advance(len(t))
		switch {
		case t == "":
			return nil, errors.New("a quotation mark is missing")
		case t == "}" && depth > 0 && len(words) == 0:
			return all, nil
		case t == "}", (t == ";" || t == "{") && len(words) == 0:
			return nil, fmt.Errorf("unexpected %q", t)
		case t == ";" || t == "{":
			d := Directive{Name: words[0], Args: words[1:], Line: line, IsBlock: t == "{"}
			if d.Children, err = p.children(d, depth); err != nil {
				return nil, err
			}
			all, words = append(all, d), nil
		case t[0] == '"' || t[0] == '\'':
			if p.text != "" && !strings.Contains(" \t\r\n;{)", p.text[:1]) {
				return nil, errors.New("a space or a semicolon is missing after a quotation mark")
			}
			words = append(words, unescaper.Replace(t[1:len(t)-1]))
		case t[0] != '#' && strings.TrimSpace(t) != "":
			words = append(words, unescaper.Replace(t))
		}
	}
	if depth > 0 || len(words) > 0 {
		return nil, errors.New("a semicolon or a closing brace is missing at the end")
	}
	return all, nil
}

func (p *parser) children(d Directive, depth int) ([]Directive, error) {
	p.count++
	switch {
	case p.count > p.limits.Directives || depth > p.limits.Depth:
		return nil, fmt.Errorf("it has more than %d directives or %d levels", p.limits.Directives, p.limits.Depth)
	case !d.IsBlock:
		return nil, nil
	case strings.HasSuffix(d.Name, "_by_lua_block"):
		return nil, p.skipLua()
	}
	return p.block(depth + 1)
}

// luaToken matches a brace, or a comment or string, in which braces do not count.
var luaToken = regexp.MustCompile(`(?s)[{}]|(?:--)?\[=*\[.*?\]=*\]|--[^\n]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'`)

func (p *parser) skipLua() error {
	const maxLua = 8 << 10 // unterminated strings take quadratic time
	code := p.text[:min(len(p.text), maxLua)]
	for depth := 1; depth > 0; {
		m := luaToken.FindStringIndex(code)
		if m == nil {
			return fmt.Errorf("a Lua block does not end within %d bytes", maxLua)
		}
		switch code[m[0]] {
		case '{':
			depth++
		case '}':
			depth--
		}
		code = code[m[1]:]
		p.advance(m[1])
	}
	return nil
}
