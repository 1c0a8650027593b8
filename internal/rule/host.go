package rule

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
)

// HostKind is the kind of a host pattern. Lower values are more specific.
type HostKind uint8

const (
	Exact      HostKind = iota + 1 // one name
	Wildcard                       // *.example.com: exactly one label before example.com
	Subdomains                     // **.example.com: one or more labels before example.com
	Regexp                         // an RE2 expression for the lower-case name
	Any                            // every name, or none at all
)

// HostPattern is the argument of a host matcher.
type HostPattern struct {
	Kind HostKind
	Name string // Exact: www.example.com; Wildcard: *.example.com; Subdomains: **.example.com; Regexp: the expression; Any: *
}

var (
	errNotASCII  = errors.New("host names are ASCII")
	errEmptyHost = errors.New("host name is empty")
)

// Limits of RFC 1035, section 2.3.4, without the final dot.
const (
	maxHostLength  = 253
	maxLabelLength = 63
)

// ParseHost reads the argument of Host or HostSNI: a host name, a wildcard for one leading label or for any number of them, or *
// for everything. It returns names in lower case and without a trailing dot. Labels may have letters, digits, hyphens and
// underscores; Unicode names are rejected, not converted. IPv6 addresses are rejected too: see ParseHTTPHost.
func ParseHost(s string) (HostPattern, error) {
	if s == "*" {
		return HostPattern{Any, "*"}, nil
	}
	if scheme, _, ok := strings.Cut(s, "://"); ok {
		return HostPattern{}, fmt.Errorf("%q is a URL, not a host name; remove the scheme %s://", s, scheme)
	}
	name := strings.ToLower(strings.TrimSuffix(s, "."))
	pattern := HostPattern{Exact, name}
	rest := name
	if suffix, ok := strings.CutPrefix(name, "*."); ok {
		pattern.Kind, rest = Wildcard, suffix
	} else if suffix, ok := strings.CutPrefix(name, "**."); ok {
		pattern.Kind, rest = Subdomains, suffix
	}
	if err := checkLabels(s, rest); err != nil {
		return HostPattern{}, err
	}
	if len(name) > maxHostLength {
		return HostPattern{}, fmt.Errorf("host name has %d bytes, the maximum is %d", len(name), maxHostLength)
	}
	return pattern, nil
}

// ParseHTTPHost is ParseHost for the HTTP matcher Host, which also accepts IPv6 addresses, with or without brackets. The
// name is then the address in its shortest form, without brackets.
func ParseHTTPHost(s string) (HostPattern, error) {
	bare := s
	if inner, ok := strings.CutPrefix(s, "["); ok {
		if bare, ok = strings.CutSuffix(inner, "]"); !ok {
			return HostPattern{}, fmt.Errorf("%q has no closing bracket", s)
		}
	}
	if strings.Contains(bare, ":") && !strings.Contains(s, "://") {
		a, err := netip.ParseAddr(bare)
		if err != nil || a.Zone() != "" {
			return HostPattern{}, fmt.Errorf("%q is neither a host name nor an address; remove the port if there is one", s)
		}
		return HostPattern{Exact, a.String()}, nil
	}
	return ParseHost(s)
}

// checkLabels checks name, which is s in lower case and without a wildcard label.
func checkLabels(s, name string) error {
	if name == "" {
		return errEmptyHost
	}
	for label := range strings.SplitSeq(name, ".") {
		switch {
		case label == "":
			return fmt.Errorf("%q has an empty label", s)
		case len(label) > maxLabelLength:
			return fmt.Errorf("label of %q has %d bytes, the maximum is %d", s, len(label), maxLabelLength)
		}
		for i := range len(label) {
			switch c := label[i]; {
			case 'a' <= c && c <= 'z', '0' <= c && c <= '9', c == '-', c == '_':
			case c == '*':
				return fmt.Errorf("%q: a wildcard is the whole first label, as in *.example.com", s)
			case c >= 0x80:
				return fmt.Errorf("%q: %w", s, errNotASCII)
			default:
				return fmt.Errorf("%q has %q in a host name", s, c)
			}
		}
	}
	return nil
}

// Matches reports whether the pattern covers a lower-case name without trailing dot. It must not be called on a Regexp.
func (p HostPattern) Matches(name string) bool {
	switch p.Kind {
	case Exact:
		return p.Name == name
	case Wildcard:
		dot := strings.IndexByte(name, '.')
		return dot > 0 && name[dot:] == p.suffix()
	case Subdomains:
		return len(name) > len(p.suffix()) && strings.HasSuffix(name, p.suffix())
	}
	return p.Kind == Any
}

// suffix returns what all names of a wildcard end with, such as .example.com.
func (p HostPattern) suffix() string { return strings.TrimLeft(p.Name, "*") }

// HostPattern returns the argument of a host matcher; ok is false if m is none or its argument is invalid.
func (m Match) HostPattern() (p HostPattern, ok bool) {
	if len(m.Args) != 1 {
		return HostPattern{}, false
	}
	switch m.Name {
	case "HostSNI":
		p, err := ParseHost(m.Args[0])
		return p, err == nil
	case "Host":
		p, err := ParseHTTPHost(m.Args[0])
		return p, err == nil
	case "HostSNIRegexp", "HostRegexp":
		return HostPattern{Regexp, m.Args[0]}, true
	}
	return HostPattern{}, false
}

// Hosts returns the host patterns for which e can match, without duplicates, in the order of the text: whenever e matches,
// one of them covers the host. If any is true, names is empty and e can match for every host, or without one. If names is
// empty and any false, e can never match.
//
// A table indexed by host name stores e under each of the names, or outside the index if any is true, and evaluates only
// the [Residual] of e.
func Hosts(e Expr) (names []HostPattern, any bool) {
	found := hostsOf(e, false)
	if _, single := e.(Match); single && found[0].Kind != Any { // nothing can contradict it
		return found, false
	}
	if len(found) == 1 && found[0].Kind == Any {
		_, possible := Residual(e, found[0])
		return nil, possible
	}
	for _, p := range found {
		if _, possible := Residual(e, p); possible && !slices.Contains(names, p) {
			names = append(names, p)
		}
	}
	return names, false
}

// hostsOf returns patterns for all hosts for which e, or its negation, can hold, and possibly for more. A result that
// contains Any has no other element.
func hostsOf(e Expr, negated bool) []HostPattern {
	switch e := e.(type) {
	case Not:
		return hostsOf(e.Operand, !negated)
	case And:
		if negated {
			return unionOf(e, negated)
		}
		return narrowestOf(e, negated)
	case Or:
		if negated {
			return narrowestOf(e, negated)
		}
		return unionOf(e, negated)
	case Match:
		if p, ok := e.HostPattern(); ok && !negated {
			return []HostPattern{p}
		}
	}
	return []HostPattern{{Any, "*"}}
}

func unionOf(terms []Expr, negated bool) []HostPattern {
	var union []HostPattern
	for _, t := range terms {
		hosts := hostsOf(t, negated)
		if slices.ContainsFunc(hosts, func(p HostPattern) bool { return p.Kind == Any }) {
			return []HostPattern{{Any, "*"}}
		}
		union = append(union, hosts...)
	}
	return union
}

// narrowestOf returns the hosts of the most specific term: all terms must hold, so the hosts of each one include those of
// all.
func narrowestOf(terms []Expr, negated bool) []HostPattern {
	var best []HostPattern
	for _, t := range terms {
		hosts := hostsOf(t, negated)
		if best == nil || compareWidth(hosts, best) < 0 {
			best = hosts
		}
	}
	return best
}

func compareWidth(a, b []HostPattern) int {
	return cmp.Or(cmp.Compare(widest(a), widest(b)), cmp.Compare(len(a), len(b)))
}

func widest(hosts []HostPattern) (k HostKind) {
	for _, p := range hosts {
		k = max(k, p.Kind)
	}
	return k
}
