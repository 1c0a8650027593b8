package snippet

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"regexp/syntax"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
)

// Pattern is a PCRE expression in RE2's syntax. A text matches if it matches Match and none of Except.
type Pattern struct {
	Match  string
	Except []string
	Groups int
}

const (
	maxPattern    = 4000 // the configuration allows 4096 bytes
	maxLookaheads = 16
	marker        = "weir_lookahead"
)

var errLookahead = errors.New("a negative lookahead must follow a fixed text at the start, or be a final literal")

// ParsePattern converts an expression, including the usual forms of negative lookahead, which RE2 lacks.
func ParsePattern(text string) (p Pattern, err error) {
	if len(text) > maxPattern {
		return p, fmt.Errorf("the regular expression is longer than %d bytes", maxPattern)
	}
	re, err := regexp.Compile(text)
	if n := strings.Count(text, "(?!"); err != nil && n > 0 && n <= maxLookaheads && !strings.Contains(text, marker) {
		if p, err = splitLookaheads(hoistLookahead(text)); err != nil {
			return expandFinalLookahead(text)
		}
		text = p.Match
		re, err = regexp.Compile(text)
	}
	if err != nil {
		return p, fmt.Errorf("%.200s", strings.TrimPrefix(err.Error(), "error parsing regexp: "))
	}
	p.Match, p.Groups = text, re.NumSubexp()
	return p, nil
}

var repeatedLookahead = regexp.MustCompile(`^(.*?)\((\?:)?\(\?!(.+)\)\.\)([*+]\)*\$)$`)

// hoistLookahead turns A((?!B).)*$, which matches if B occurs nowhere after A, into A(?!.*B)(.)*$.
func hoistLookahead(text string) string {
	m := repeatedLookahead.FindStringSubmatch(text)
	if m == nil {
		return text
	}
	body, err := regexp.Compile(m[3])
	if err != nil || body.MatchString("") {
		return text
	}
	return m[1] + "(?!.*(?:" + m[3] + "))(" + m[2] + ".)" + m[4]
}

// splitLookaheads turns ^A(?!B)C into ^AC except ^AB. That is equivalent if A can match in only one way.
func splitLookaheads(text string) (p Pattern, err error) {
	var marked, flags string
	var bodies []string
	if strings.HasPrefix(text, "(?i)") {
		flags = "i"
	}
	for {
		before, rest, found := strings.Cut(text, "(?!")
		p.Match, marked = p.Match+before, marked+before
		if !found {
			break
		}
		end := closingParenthesis(rest)
		body, err := regexp.Compile(rest[:max(end, 0)])
		if end < 0 || err != nil {
			return p, errLookahead
		}
		p.Match += strings.Repeat("()", body.NumSubexp()) // later groups keep their numbers
		marked, bodies, text = marked+"(?P<"+marker+">)", append(bodies, rest[:end]), rest[end+1:]
	}
	tree, err := syntax.Parse(marked, syntax.Perl)
	if err != nil {
		return p, err
	}
	prefix := ""
	for i, item := range sequence(tree) {
		if (i == 0 && item.Op != syntax.OpBeginText) || (item.Name != marker && !isUnambiguous(item)) {
			break
		}
		if item.Name == marker {
			p.Except = append(p.Except, prefix+"(?"+flags+":"+bodies[len(p.Except)]+")")
		} else {
			prefix += "(?:" + item.String() + ")"
		}
	}
	if len(p.Except) < len(bodies) {
		return p, errLookahead
	}
	return p, nil
}

// closingParenthesis returns the index of the first unmatched closing parenthesis, or -1.
func closingParenthesis(text string) int {
	depth, inClass := 0, false
	for i := 0; i < len(text); i++ {
		switch c := text[i]; {
		case c == '\\':
			i++
		case inClass || c == '[':
			inClass = c != ']'
		case c == '(':
			depth++
		case c == ')' && depth == 0:
			return i
		case c == ')':
			depth--
		}
	}
	return -1
}

// sequence flattens concatenations and groups.
func sequence(re *syntax.Regexp) (all []*syntax.Regexp) {
	if re.Name == marker || (re.Op != syntax.OpConcat && re.Op != syntax.OpCapture) {
		return []*syntax.Regexp{re}
	}
	for _, sub := range re.Sub {
		all = append(all, sequence(sub)...)
	}
	return all
}

// isUnambiguous reports whether all matches at one position have the same length.
func isUnambiguous(re *syntax.Regexp) bool {
	switch re.Op {
	case syntax.OpLiteral, syntax.OpCharClass, syntax.OpAnyChar, syntax.OpAnyCharNotNL, syntax.OpBeginText:
		return true
	case syntax.OpAlternate: // (/|$)
		return len(re.Sub) == 2 && re.Sub[0].Op == syntax.OpLiteral && re.Sub[1].Op == syntax.OpEndText
	}
	return false
}

var finalLookahead = regexp.MustCompile(`^(.*)\(\?!([\w/-]{1,64})\)(?:\.\*)?$`)

// expandFinalLookahead converts an expression such as /\.(?!well-known), by listing the ways to differ from the text.
func expandFinalLookahead(text string) (Pattern, error) {
	m := finalLookahead.FindStringSubmatch(text)
	if m == nil {
		return Pattern{}, errLookahead
	}
	var ways []string
	for i := range len(m[2]) {
		ways = append(ways, fmt.Sprintf("%s(?:[^%c]|$)", m[2][:i], m[2][i]))
	}
	return ParsePattern(m[1] + "(?:" + strings.Join(ways, "|") + ")")
}

// Conditions returns the conditions that a value matches.
func (p Pattern) Conditions(value string) (all []dynamic.Condition) {
	for _, except := range p.Except {
		all = append(all, dynamic.Condition{Value: value, Regex: except, Not: true})
	}
	match := cmp.Or(p.Match, "^")
	if strings.HasSuffix(match, "$") && !strings.HasSuffix(match, `\$`) { // in PCRE, it matches before a final newline
		match = match[:len(match)-1] + `\n?$`
	}
	return append(all, dynamic.Condition{Value: value, Regex: match})
}
