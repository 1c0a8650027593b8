package config

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// maxChained is the maximum number of middlewares in a chain after nested chains
// are expanded. Nesting could otherwise use up all memory.
const maxChained = 256

// checkRedirectStatus rejects statuses that clients do not follow.
func checkRedirectStatus(c *checker, at string, status int) {
	switch status {
	case 0, 301, 302, 303, 307, 308:
	default:
		c.fail(at+".statusCode", fmt.Sprintf("%d is not the status of a redirect", status), "one of 301, 302, 303, 307, 308")
	}
}

// regexp compiles a regular expression. It reports an invalid one and returns nil.
func (c *checker) regexp(at, expression string) *regexp.Regexp {
	const maxLen = 4096
	if len(expression) > maxLen {
		c.failf(at, "the regular expression is longer than %d bytes", maxLen)
		return nil
	}
	e, err := regexp.Compile(expression)
	if err != nil {
		c.fail(at, fmt.Sprintf("%q is not a regular expression: %s", abbreviated(expression), abbreviated(strings.TrimPrefix(err.Error(), "error parsing regexp: "))),
			"the syntax is that of RE2, without lookaround and backreferences")
	}
	return e
}

// checkReplacement checks a regular expression and its replacement. References to
// groups that do not exist are replaced by nothing. report decides whether that is
// an error or, for URLs, where it occurs in working configurations, a warning.
func checkReplacement(c *checker, at, expression, with string, report func(at, message, hint string)) {
	e := c.regexp(at+".regex", expression)
	if e == nil {
		return
	}
	for _, name := range groupsIn(with) {
		n, err := strconv.Atoi(name)
		if err == nil && n <= e.NumSubexp() || err != nil && slices.Contains(e.SubexpNames(), name) {
			continue
		}
		report(at+".replacement", fmt.Sprintf("the expression has no group %q", abbreviated(name)), "write ${1} where a letter, digit or _ follows, and $$ for a dollar sign")
	}
}

var groupName = regexp.MustCompile(`\$\$|\$\{(\w+)\}|\$(\w+)`)

// groupsIn returns the names of the groups that a replacement refers to, in the
// syntax of [regexp.Regexp.Expand].
func groupsIn(replacement string) (names []string) {
	for _, m := range groupName.FindAllStringSubmatch(replacement, -1) {
		if name := m[1] + m[2]; name != "" {
			names = append(names, name)
		}
	}
	return names
}

// checkChains checks that the middlewares of chains exist, and that chains have no
// cycles and are not too long.
func (h *HTTP) checkChains(c *checker) {
	next := make(map[string][]checkedRef)
	names := sortedKeys(h.Middlewares)
	for _, name := range names {
		if chain := h.Middlewares[name].Chain; chain != nil {
			next[name] = chain.references(c, "http.middlewares."+name+".chain.middlewares", h)
		}
	}
	before := len(c.problems)
	c.cycles(names, func(name string) []checkedRef { return next[name] })
	if len(c.problems) > before {
		return // sizes are infinite
	}
	sizes := make(map[string]int)
	for _, name := range names {
		if n := chainSize(sizes, next, name); n > maxChained && len(next[name]) > 0 {
			c.failf("http.middlewares."+name+".chain", "has more than %d middlewares after expansion", maxChained)
		}
	}
}

func (chain *Chain) references(c *checker, at string, h *HTTP) []checkedRef {
	var named []uncheckedRef
	for i := range chain.Middlewares {
		named = append(named, uncheckedRef{fmt.Sprintf("%s[%d]", at, i), &chain.Middlewares[i]})
	}
	return checkReferences(c, "http.middlewares", h.Middlewares, named)
}

// chainSize returns the number of middlewares after expansion, at most
// maxChained+1. sizes caches the results.
func chainSize(sizes map[string]int, next map[string][]checkedRef, name string) int {
	if n, ok := sizes[name]; ok {
		return n
	}
	if len(next[name]) == 0 {
		return 1
	}
	n := 0
	for _, r := range next[name] {
		n = min(n+chainSize(sizes, next, r.name), maxChained+1)
	}
	sizes[name] = n
	return n
}
