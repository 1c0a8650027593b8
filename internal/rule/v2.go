package rule

import (
	"errors"
	"regexp"
	"strings"
)

// FromV2 converts a rule in the syntax of Traefik v2: there, matchers took several arguments, had other names, and their
// arguments had expressions in braces, as in HostRegexp(`{name:[a-z]+}.example.com`). The error may be an *Error, whose
// offset is then one in s or near it.
func FromV2(s string) (string, error) {
	e, err := Parse(renamed(s))
	if err != nil {
		return "", err
	}
	e, err = fromV2(e)
	if err != nil {
		return "", err
	}
	return e.String(), nil
}

var v2Names = map[string]string{"headers": "Header", "headersregexp": "HeaderRegexp", "hostheader": "Host"}

// renamed replaces the names of matchers that v2 spells differently.
func renamed(s string) string {
	var b strings.Builder
	for i := 0; i < len(s); {
		end := i + 1
		switch c := s[i]; {
		case c == '`' || c == '"':
			for end < len(s) && s[end] != c {
				if c == '"' && s[end] == '\\' {
					end++
				}
				end++
			}
			end = min(end+1, len(s))
		case isNameByte(c):
			for end < len(s) && isNameByte(s[end]) {
				end++
			}
			if name, ok := v2Names[strings.ToLower(s[i:end])]; ok {
				b.WriteString(name)
				i = end
				continue
			}
		}
		b.WriteString(s[i:end])
		i = end
	}
	return b.String()
}

func fromV2(e Expr) (Expr, error) {
	switch e := e.(type) {
	case And:
		terms, err := allFromV2(e)
		return And(terms), err
	case Or:
		terms, err := allFromV2(e)
		return Or(terms), err
	case Not:
		operand, err := fromV2(e.Operand)
		return Not{operand}, err
	case Match:
		return e.fromV2()
	}
	return e, nil
}

func allFromV2(terms []Expr) (converted []Expr, err error) {
	for _, t := range terms {
		if t, err = fromV2(t); err != nil {
			return nil, err
		}
		converted = append(converted, t)
	}
	return converted, nil
}

func (m Match) fromV2() (Expr, error) {
	if m.Name == "Header" || m.Name == "HeaderRegexp" {
		return m, nil
	}
	var terms []Expr
	for _, arg := range m.Args {
		one, err := m.oneFromV2(arg)
		if err != nil {
			return nil, &Error{Offset: m.Offset, Message: m.Name + ": " + err.Error()}
		}
		terms = append(terms, one)
	}
	switch {
	case len(terms) == 1:
		return terms[0], nil
	case m.Name == "Query": // the only one of whose arguments all must hold
		return And(terms), nil
	}
	return Or(terms), nil
}

// oneFromV2 converts the matcher with one of its arguments.
func (m Match) oneFromV2(arg string) (Expr, error) {
	out := Match{Name: m.Name, Args: []string{arg}, Offset: m.Offset}
	var err error
	switch {
	case m.Name == "Query":
		name, value, _ := strings.Cut(arg, "=")
		out.Args = []string{name, value}
		if strings.Contains(value, "{") {
			out.Name = "QueryRegexp"
			out.Args[1], err = expressionOf(value, ".*", true)
		}
	case m.Name == "HostRegexp" || m.Name == "HostSNIRegexp":
		out.Args[0], err = expressionOf(arg, "[^.]+", true)
	case strings.HasPrefix(m.Name, "Path") && strings.Contains(arg, "{"):
		out.Name = "PathRegexp"
		out.Args[0], err = expressionOf(arg, "[^/]+", m.Name == "Path")
	}
	return out, err
}

// expressionOf converts text with expressions in braces to one expression. whole says that nothing may follow.
func expressionOf(template, standard string, whole bool) (string, error) {
	b := []byte("^")
	for template != "" {
		open := strings.IndexByte(template, '{')
		if open < 0 {
			b = append(b, regexp.QuoteMeta(template)...)
			break
		}
		b = append(b, regexp.QuoteMeta(template[:open])...)
		end := closing(template[open:])
		if end < 0 {
			return "", errors.New("a brace is not closed")
		}
		_, expression, given := strings.Cut(template[open+1:open+end], ":")
		if !given {
			expression = standard
		}
		b = append(append(append(b, "(?:"...), expression...), ')')
		template = template[open+end+1:]
	}
	if whole {
		b = append(b, '$')
	}
	return string(b), nil
}

// closing returns the index of the brace that closes the first one of s, or -1.
func closing(s string) int {
	depth := 0
	for i := range len(s) {
		switch s[i] {
		case '{':
			depth++
		case '}':
			if depth--; depth == 0 {
				return i
			}
		}
	}
	return -1
}
