package route

import (
	"bytes"
	"math/rand/v2"
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// predicate evaluates a rule, or the part of it that the index does not decide. It does not allocate.
type predicate func(*Request) bool

// compiler compiles expressions that rule.Check has accepted.
type compiler struct {
	regexps map[string]*regexp.Regexp // by text: many rules share one
}

func newCompiler() *compiler { return &compiler{regexps: make(map[string]*regexp.Regexp)} }

// regexp returns the compiled regular expression of a valid argument.
func (c *compiler) regexp(text string) *regexp.Regexp {
	re := c.regexps[text]
	if re == nil {
		re = regexp.MustCompile(text)
		c.regexps[text] = re
	}
	return re
}

// compile returns the predicate of e. For nil it returns nil, which always holds.
func (c *compiler) compile(e rule.Expr) predicate {
	switch e := e.(type) {
	case rule.And:
		return all(c.compileEach(e))
	case rule.Or:
		return anyOf(c.compileEach(e))
	case rule.Not:
		p := c.compile(e.Operand)
		return func(r *Request) bool { return !p(r) }
	case rule.Match:
		return c.match(e)
	}
	return nil
}

func (c *compiler) compileEach(terms []rule.Expr) []predicate {
	ps := make([]predicate, len(terms))
	for i, t := range terms {
		ps[i] = c.compile(t)
	}
	return ps
}

func all(ps []predicate) predicate {
	return func(r *Request) bool {
		for _, p := range ps {
			if !p(r) {
				return false
			}
		}
		return true
	}
}

func anyOf(ps []predicate) predicate {
	return func(r *Request) bool {
		for _, p := range ps {
			if p(r) {
				return true
			}
		}
		return false
	}
}

// match compiles one matcher, with the semantics of Traefik v3.
func (c *compiler) match(m rule.Match) predicate {
	arg := m.Args[0]
	switch m.Name {
	case "Host":
		pattern, _ := m.HostPattern()
		return matchHost(pattern)
	case "HostRegexp":
		re := c.regexp(arg)
		return func(r *Request) bool { return re.Match(r.host) }
	case "Path":
		path := rulePath(arg)
		return func(r *Request) bool { return string(r.Path) == path }
	case "PathPrefix":
		prefix := rulePath(arg)
		return func(r *Request) bool { return hasPrefix(r.Path, prefix) }
	case "PathRegexp":
		re := c.regexp(arg)
		return func(r *Request) bool { return re.Match(r.pathText()) }
	case "Method":
		method := strings.ToUpper(arg)
		return func(r *Request) bool { return string(r.Method) == method }
	case "ClientIP":
		return matchClientIP(arg)
	case "Header":
		want := m.Args[1]
		return matchHeader(arg, func(value []byte) bool { return string(value) == want })
	case "HeaderRegexp":
		return matchHeader(arg, c.regexp(m.Args[1]).Match)
	case "HeaderItemRegexp":
		match := c.regexp(m.Args[1]).Match
		return matchHeader(arg, func(line []byte) bool { return rule.AnyItem(line, match) })
	case "RawQueryRegexp":
		re := c.regexp(arg)
		return func(r *Request) bool { return re.Match(r.RawQuery) }
	case "Query", "QueryRegexp":
		return c.matchQuery(m)
	case "Random":
		n, of := m.Share()
		return func(*Request) bool { return rand.Uint64N(of) < n }
	}
	return func(*Request) bool { return false } // unreachable: rule.Check rejects other names
}

func matchHost(p rule.HostPattern) predicate {
	switch p.Kind {
	case rule.Exact:
		return func(r *Request) bool { return string(r.host) == p.Name }
	case rule.Wildcard:
		parent := p.Name[1:]
		return func(r *Request) bool {
			dot := bytes.IndexByte(r.host, '.')
			return dot > 0 && string(r.host[dot:]) == parent
		}
	case rule.Subdomains:
		parent := p.Name[2:]
		return func(r *Request) bool {
			at := len(r.host) - len(parent)
			return at > 0 && string(r.host[at:]) == parent
		}
	}
	return func(*Request) bool { return true }
}

func matchClientIP(arg string) predicate {
	prefix, _ := rule.ParsePrefix(arg)
	return func(r *Request) bool { return prefix.Contains(r.Client.Unmap().WithZone("")) } // a prefix never contains an address with a zone
}

// matchHeader takes a compiled match function, so that calling Any does not allocate a closure.
func matchHeader(name string, match func(value []byte) bool) predicate {
	return func(r *Request) bool { return r.Headers != nil && r.Headers.Any(name, match) }
}

// matchQuery compiles Query and QueryRegexp. With one argument both match a parameter with an empty value.
func (c *compiler) matchQuery(m rule.Match) predicate {
	name, want := m.Args[0], ""
	if len(m.Args) == 2 {
		want = m.Args[1]
	}
	match := func(value []byte) bool { return string(value) == want }
	if m.Name == "QueryRegexp" && len(m.Args) == 2 {
		match = c.regexp(want).Match
	}
	return func(r *Request) bool {
		for _, p := range r.parameters() {
			if string(p.name) == name && match(p.value) {
				return true
			}
		}
		return false
	}
}

func hasPrefix(s []byte, prefix string) bool {
	return len(s) >= len(prefix) && string(s[:len(prefix)]) == prefix
}
