package rule

import (
	"regexp"
	"slices"
	"strings"
)

// Implies reports whether b matches everything that a matches. It returns false if it cannot tell.
func Implies(a, b Expr) bool {
	if terms, ok := b.(And); ok {
		return !slices.ContainsFunc(terms, func(t Expr) bool { return !Implies(a, t) })
	}
	if terms, ok := a.(Or); ok {
		return !slices.ContainsFunc(terms, func(t Expr) bool { return !Implies(t, b) })
	}
	if terms, ok := b.(Or); ok {
		return slices.ContainsFunc(terms, func(t Expr) bool { return Implies(a, t) })
	}
	if terms, ok := a.(And); ok {
		return slices.ContainsFunc(terms, func(t Expr) bool { return Implies(t, b) })
	}
	wide, ok := b.(Match)
	if !ok {
		return Equal(a, b)
	}
	narrow, _ := a.(Match)
	return wide.matchesAll() || Equal(a, b) || narrow.implies(wide)
}

// matchesAll reports whether m is one of the usual catch-all matchers.
func (m Match) matchesAll() bool {
	if p, ok := m.HostPattern(); ok {
		return p.Kind == Any || (p.Kind == Regexp && slices.Contains([]string{".+", ".*"}, strings.Trim(p.Name, "^$")))
	}
	return m.Name == "PathPrefix" && m.Args[0] == "/"
}

func (m Match) implies(wide Match) bool {
	if wide.Name == "PathPrefix" {
		return (m.Name == "Path" || m.Name == "PathPrefix") && strings.HasPrefix(m.Args[0], wide.Args[0])
	}
	narrow, isHost := m.HostPattern()
	p, ok := wide.HostPattern()
	if !ok || !isHost {
		return false
	}
	if p.Kind == Regexp && narrow.Kind == Exact {
		matches, _ := regexp.MatchString(p.Name, narrow.Name)
		return matches
	}
	return p.Covers(narrow)
}

// Covers reports whether p matches every host that q matches. A regular expression covers only itself.
func (p HostPattern) Covers(q HostPattern) bool { return covers(p, q) == alwaysTrue }

// CanMatch reports whether the host names of e allow any match.
func CanMatch(e Expr) bool {
	names, any := Hosts(e)
	return any || len(names) > 0
}

// MatchHost returns the matcher of a family for a host pattern.
func MatchHost(f Family, p HostPattern) Match {
	name := "Host"
	if f == TCP {
		name = "HostSNI"
	}
	if p.Kind == Regexp {
		name += "Regexp"
	}
	return Match{Name: name, Args: []string{p.Name}}
}
