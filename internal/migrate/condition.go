package migrate

import (
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// Subject is what a test examines.
type Subject int

// The subjects.
const (
	Unknown   Subject = iota // the test has no translation
	Client                   // the client's address
	UsesTLS                  // whether the connection starts with a TLS handshake
	Handshake                // a field of that handshake
	Request                  // a part of an HTTP request
	Group                    // a condition in parentheses
)

// Test examines one property of a connection or request.
type Test struct {
	Subject  Subject
	Not      bool
	Matchers []string       // alternatives in the syntax of a router's rule
	Networks []netip.Prefix // for Client
	Variable string         // for Request: the value in a rules middleware,
	Regexp   string         // and what it must match
	Any      string         // for a header: line or item
	Reason   string         // for Unknown
	Inner    Condition      // for Group; without unknown tests
}

// Condition holds if all tests of at least one of its terms pass. A nil Condition never holds.
type Condition [][]Test

// maxTests limits a condition, which could otherwise grow exponentially.
const maxTests = 512

// Constant returns a condition that always or never holds.
func Constant(holds bool) Condition {
	if holds {
		return Condition{nil}
	}
	return nil
}

// If returns the condition that a test passes.
func If(t Test) Condition { return Condition{{t}} }

// Untranslated returns a condition whose result is unknown.
func Untranslated(reason string) Condition { return If(Test{Reason: reason}) }

// FromNetworks returns the condition that the client is in one of the networks.
func FromNetworks(networks ...netip.Prefix) Condition {
	if len(networks) == 0 {
		return nil
	}
	test := Test{Subject: Client, Networks: networks}
	for _, network := range networks {
		test.Matchers = append(test.Matchers, Matcher("ClientIP", network.String()))
	}
	return If(test)
}

// Matcher returns a call in a router's rule, with quoted arguments.
func Matcher(name string, args ...string) string {
	var quoted []string
	for _, arg := range args {
		if strconv.CanBackquote(arg) {
			quoted = append(quoted, "`"+arg+"`")
		} else {
			quoted = append(quoted, strconv.Quote(arg))
		}
	}
	return name + "(" + strings.Join(quoted, ", ") + ")"
}

// Always reports whether the condition holds without a test.
func (c Condition) Always() bool {
	return slices.ContainsFunc(c, func(term []Test) bool { return len(term) == 0 })
}

// Tests returns the tests of all terms and groups.
func (c Condition) Tests() (tests []Test) {
	for _, test := range slices.Concat(c...) {
		if test.Subject == Group {
			tests = append(tests, test.Inner.Tests()...)
		} else {
			tests = append(tests, test)
		}
	}
	return tests
}

func (c Condition) size() (tests int) {
	for _, term := range c {
		for _, test := range term {
			tests += max(test.Inner.size(), 1)
		}
	}
	return tests
}

const tooComplex = "the condition is too complex"

// Or returns the condition that c or d holds.
func (c Condition) Or(d Condition) Condition {
	switch {
	case c.Always() || d.Always():
		return Constant(true)
	case c.size()+d.size() > maxTests:
		return Untranslated(tooComplex)
	}
	return slices.Concat(c, d)
}

// And returns the condition that c and d hold.
func (c Condition) And(d Condition) (both Condition) {
	if c.size()*len(d)+d.size()*len(c) > maxTests {
		return Untranslated(tooComplex)
	}
	for _, left := range c {
		for _, right := range d {
			both = append(both, slices.Concat(left, right))
		}
	}
	return both
}

// Not returns the opposite condition.
func (c Condition) Not() Condition {
	opposite := Constant(true)
	for _, term := range c {
		var fails Condition
		for _, test := range term {
			test.Not = !test.Not
			fails = append(fails, []Test{test})
		}
		opposite = opposite.And(fails)
	}
	return opposite
}

// Grouped puts alternatives in parentheses, so that And does not multiply them.
func (c Condition) Grouped() Condition {
	if len(c) < 2 || c.Always() || c.Doubt() != "" {
		return c
	}
	return If(Test{Subject: Group, Inner: c})
}

// GroupedNot is like Not, but uses parentheses where Not would multiply the tests.
func (c Condition) GroupedNot() Condition {
	if c.size() == len(c) || c.Always() || c.Doubt() != "" {
		return c.Not()
	}
	return If(Test{Subject: Group, Inner: c, Not: true})
}

// replace removes the tests of a subject, whose results the function passes supplies.
func (c Condition) replace(subject Subject, passes func(Test) bool) (rest Condition) {
	for _, term := range c {
		var kept []Test
		holds := true
		for _, test := range term {
			test.Inner = test.Inner.replace(subject, passes)
			switch {
			case test.Subject == subject:
				holds = holds && passes(test)
			case test.Subject == Group && (test.Inner == nil || test.Inner.Always()):
				holds = holds && test.Inner.Always() != test.Not
			default:
				kept = append(kept, test)
			}
		}
		if holds {
			rest = append(rest, kept)
		}
	}
	if rest.Always() {
		return Constant(true)
	}
	return rest
}

func (c Condition) assume(subject Subject, result bool) Condition {
	return c.replace(subject, func(t Test) bool { return result != t.Not })
}

// Possibly returns a condition without unknown tests that holds whenever c might hold.
func (c Condition) Possibly() Condition { return c.replace(Unknown, func(Test) bool { return true }) }

// Certainly returns a condition without unknown tests that holds only if c holds.
func (c Condition) Certainly() Condition { return c.replace(Unknown, func(Test) bool { return false }) }

// Doubt returns why the condition has no exact translation, or "".
func (c Condition) Doubt() string {
	for _, test := range c.Tests() {
		if test.Subject == Unknown {
			return test.Reason
		}
	}
	return ""
}

// Rules returns the rules of the routers that together match the condition. There are several if a rule would exceed
// its limits. always is the rule that matches everything.
func (c Condition) Rules(always string) []string {
	const maxMatchers = 64
	if c.Always() {
		return []string{always}
	}
	var alternatives, rules []string
	for _, term := range c {
		if len(term) == 1 && !term[0].Not {
			alternatives = append(alternatives, term[0].Matchers...)
			continue
		}
		rules = append(rules, termRule(term))
	}
	for chunk := range slices.Chunk(alternatives, maxMatchers) {
		rules = append(rules, strings.Join(chunk, " || "))
	}
	return slices.DeleteFunc(rules, func(text string) bool { // weir rejects a rule that contradicts itself
		named, anyName := hostsOf(text)
		return !named && !anyName
	})
}

// hostsOf reports whether a rule matches certain host names, or any. It leaves an invalid rule to the validation.
func hostsOf(text string) (named, anyName bool) {
	expr, err := rule.Parse(text)
	if err != nil {
		return false, true
	}
	names, anyName := rule.Hosts(expr)
	return len(names) > 0, anyName
}

func termRule(term []Test) string {
	var parts []string
	for _, test := range term {
		parts = append(parts, test.rule())
	}
	return strings.Join(parts, " && ")
}

func (t Test) rule() string {
	text := strings.Join(t.Matchers, " || ")
	if t.Subject == Group {
		var terms []string
		for _, term := range t.Inner {
			terms = append(terms, termRule(term))
		}
		text = strings.Join(terms, " || ")
	}
	if len(t.Matchers) > 1 || t.Subject == Group {
		text = "(" + text + ")"
	}
	if t.Not {
		return "!" + text
	}
	return text
}
