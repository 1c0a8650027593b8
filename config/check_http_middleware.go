package config

import (
	"fmt"
	"strings"
	"unicode"
)

func (m *HTTPMiddleware) check(c *checker, at string) {
	c.one(at, m)
	if m.Plugin != nil && len(m.Plugin) != 1 {
		c.fail(at+".plugin", fmt.Sprintf("has %d kinds", len(m.Plugin)), "write one: plugin: { KIND: { ... } }")
	}
	c.checkMembers(at, m)
}

// checkPathPrefix rejects characters that no path has, or that would end it. Spaces are encoded later.
func checkPathPrefix(c *checker, at, prefix string) {
	if strings.ContainsAny(prefix, "?#") || strings.ContainsFunc(prefix, unicode.IsControl) {
		c.fail(at, fmt.Sprintf("%q is not a path: it must not contain control characters, ? or #", abbreviated(prefix)), "percent-encode special characters")
	}
}

// checkAbsolutePath checks a path, and adds a missing slash at its start.
func checkAbsolutePath(c *checker, at string, path *string) {
	if *path != "" && !strings.HasPrefix(*path, "/") {
		*path = "/" + *path
	}
	checkPathPrefix(c, at, *path)
}
