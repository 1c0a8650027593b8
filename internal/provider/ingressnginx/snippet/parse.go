// Package snippet translates fragments of nginx's configuration to rules middlewares.
//
// Snippets are untrusted. The result can only edit, redirect or refuse requests: it names no file, server or other
// object. A directive without a translation closes its block, unless it is known to restrict nothing.
package snippet

import (
	"errors"
	"fmt"
	"regexp"
	"strings"
)

// directive is a statement with its arguments, and with its block if it has one.
type directive struct {
	name     string
	args     []string
	isBlock  bool
	children []directive
}

const (
	maxDirectives = 500
	maxDepth      = 8
)

// token matches white space, a comment, a quoted string, a delimiter or a word. As in nginx, a word ends only at white
// space, a semicolon or an opening brace.
var token = regexp.MustCompile(`(?s)^(?:\s+|#[^\n]*|"(?:[^"\\]|\\.)*"|'(?:[^'\\]|\\.)*'|[;{}]|` +
	`(?:\$\{|\\.|[^\s;{"'\\])(?:\$\{|\\.|[^\s;{\\])*)`)

var unescaper = strings.NewReplacer(`\"`, `"`, `\'`, `'`, `\\`, `\`, `\t`, "\t", `\r`, "\r", `\n`, "\n")

type parser struct {
	text  string // the rest
	count int
}

func parse(text string) ([]directive, error) { return (&parser{text: text}).block(0) }

func (p *parser) block(depth int) (all []directive, err error) {
	var words []string
	for p.text != "" {
		t := token.FindString(p.text)
		p.text = p.text[len(t):]
		switch {
		case t == "":
			return nil, errors.New("a quotation mark is missing")
		case t == "}" && depth > 0 && len(words) == 0:
			return all, nil
		case t == "}", (t == ";" || t == "{") && len(words) == 0:
			return nil, fmt.Errorf("unexpected %q", t)
		case t == ";" || t == "{":
			d := directive{name: words[0], args: words[1:], isBlock: t == "{"}
			if d.children, err = p.children(d, depth); err != nil {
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

func (p *parser) children(d directive, depth int) ([]directive, error) {
	p.count++
	switch {
	case p.count > maxDirectives || depth > maxDepth:
		return nil, fmt.Errorf("it has more than %d directives or %d levels", maxDirectives, maxDepth)
	case !d.isBlock:
		return nil, nil
	case strings.HasSuffix(d.name, "_by_lua_block"):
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
		code, p.text = code[m[1]:], p.text[m[1]:]
	}
	return nil
}
