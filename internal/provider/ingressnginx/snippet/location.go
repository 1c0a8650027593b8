package snippet

import (
	"cmp"
	"errors"
	"regexp"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/internal/variable"
)

// locationMatch is the head of a location block.
type locationMatch struct {
	modifier string // =, ^~, ~, ~* or empty
	path     string
	when     []dynamic.Condition
}

func (m locationMatch) isRegex() bool  { return strings.HasPrefix(m.modifier, "~") }
func (m locationMatch) isPrefix() bool { return m.modifier == "" || m.modifier == "^~" }

var locationHead = regexp.MustCompile(`^(=|\^~|~\*?|) ?(.+)$`)

func (s *Snippet) addLocation(parent *block, d directive) error {
	head := locationHead.FindStringSubmatch(strings.Join(d.args, " "))
	switch {
	case parent != s.root || s.context == Auth:
		return errPlace
	case head == nil:
		return errArguments
	case head[0][0] == '@': // only directives without a translation lead there
		return nil
	}
	b := s.newBlock(parent, "location "+head[0])
	b.match = locationMatch{modifier: head[1], path: head[2]}
	switch m := &b.match; {
	case m.isRegex():
		p, err := operatorPattern(m.modifier, m.path)
		if err != nil {
			if p.Match = literalStart(m.path); p.Match == "" {
				return err
			}
			b.title, p = "location ~* "+p.Match, Pattern{Match: "(?i)" + p.Match}
			s.report(b, d.name, err)
		}
		m.when = p.Conditions(decodedPath)
	case m.isPrefix():
		m.when = dynamic.When(dynamic.Condition{Value: decodedPath, Prefix: m.path})
	default:
		m.when = dynamic.When(dynamic.Is(decodedPath, variable.Quote(m.path)))
	}
	s.fill(b, d.children)
	parent.locations, s.Restricts = append(parent.locations, b), true
	return nil
}

// HasLocation reports whether the snippet has a location with exactly this path. s may be nil.
func (s *Snippet) HasLocation(path string) bool {
	return s != nil && slices.ContainsFunc(s.root.locations, func(b *block) bool { return b.match.path == path })
}

var literalBeforeGroup = regexp.MustCompile(`^(\^?(?:[\w/-]|\\[./]){2,200})[(\[.]`)

// literalStart returns an expression that matches at least as much as one that RE2 cannot parse, or "".
func literalStart(expression string) string {
	m := literalBeforeGroup.FindStringSubmatch(expression)
	if m == nil || strings.Contains(expression, "|") { // an alternative may start differently
		return ""
	}
	return m[1]
}

// selectLocation returns the rules that select one of the locations for a request that is in the block from. nginx
// prefers an exact match, then the longest prefix if it has ^~, then the first expression, then the longest prefix.
func selectLocation(from *block, all []*block) (rules []dynamic.RequestRule) {
	enter := func(b *block, open ...string) {
		rules = append(rules, dynamic.RequestRule{
			When: append(dynamic.When(is(inLocation, open...)), b.match.when...),
			Set:  map[string]string{inLocation: b.id, inBlock: b.id},
		})
	}
	weak := []string{from.id} // an expression overrides these
	for _, b := range slices.SortedStableFunc(slices.Values(all), func(a, b *block) int {
		return cmp.Or(len(b.match.path)-len(a.match.path), len(b.match.when[0].Equals)-len(a.match.when[0].Equals))
	}) {
		if !b.match.isRegex() {
			enter(b, from.id)
		}
		if b.match.modifier == "" {
			weak = append(weak, b.id)
		}
	}
	for _, b := range all {
		if b.match.isRegex() {
			enter(b, weak...)
		}
	}
	return rules
}

// addProxyPass accepts only ingress-nginx's name for the path's own Service.
func addProxyPass(s *Snippet, b *block, d directive) error {
	if s.context != Location || d.args[0] != "http://upstream_balancer" {
		return errors.New("a snippet cannot name a server: add a path to the Ingress")
	}
	b.proxied = true
	return nil
}

func addInternal(s *Snippet, b *block, _ directive) error {
	b.internal, s.Restricts = true, true
	return nil
}

// accessEntry is an allow or a deny directive.
type accessEntry struct {
	allow   bool
	network string // empty means all clients
}

func addAccess(s *Snippet, b *block, d directive) error {
	e := accessEntry{allow: d.name == "allow"}
	if d.args[0] != "all" {
		network, err := rule.ParsePrefix(d.args[0])
		if err != nil {
			return errArguments
		}
		e.network = network.Masked().String()
	}
	b.access, s.Restricts = append(b.access, e), true
	return nil
}

// denials returns the rules that refuse a client whose first matching entry is a deny.
func denials(entries []accessEntry) (rules []dynamic.RequestRule) {
	var allowed []string
	for _, e := range entries {
		if e.allow {
			allowed = append(allowed, e.network)
		} else {
			r := dynamic.RequestRule{Status: 403}
			if e.network != "" {
				r.When = dynamic.When(dynamic.Condition{Value: "{clientIP}", SourceRange: []string{e.network}})
			}
			if len(allowed) > 0 {
				r.When = append(r.When, dynamic.Condition{Value: "{clientIP}", SourceRange: allowed, Not: true})
			}
			rules = append(rules, r)
		}
		if e.network == "" {
			break
		}
	}
	return rules
}

func addLimitExcept(s *Snippet, b *block, d directive) error {
	var inner block
	for _, child := range d.children {
		if child.name != "allow" && child.name != "deny" {
			return errPlace
		}
		if err := addAccess(s, &inner, child); err != nil {
			return err
		}
	}
	methods := strings.Split(variable.Quote(strings.ToUpper(strings.Join(d.args, " "))), " ")
	if slices.Contains(methods, "GET") {
		methods = append(methods, "HEAD")
	}
	others := dynamic.When(dynamic.Not(dynamic.Is("{method}", methods...)))
	b.methodLimits = append(b.methodLimits, under(others, denials(inner.access)...)...)
	return nil
}
