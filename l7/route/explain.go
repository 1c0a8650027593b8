package route

import (
	"fmt"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// Explanation describes how a table routes one request.
type Explanation[T any] struct {
	Host     string           // in the form that rules compare
	Path     string           // in the form that rules compare
	Winner   *Route[T]        // nil if no route matches
	Why      string           // why Winner has precedence over the next match, or that there is none; no full stop
	Verdicts []RouteResult[T] // all routes in order of priority and name
}

// RouteResult is the result of one route.
type RouteResult[T any] struct {
	Route    *Route[T]
	Matched  bool
	OtherTLS bool            // ignored: the route requires TLS and the request came without, or vice versa
	Findings []MatcherResult // the matchers that decided the result
}

// MatcherResult is the result of one matcher of a rule.
type MatcherResult struct {
	Matcher rule.Match
	Held    bool
	Saw     string // the compared value, for display; may contain any bytes sent by the client
}

// String describes the result in one line, without the route's name.
func (v RouteResult[T]) String() string {
	var parts []string
	for _, f := range v.Findings {
		parts = append(parts, f.String())
	}
	text := strings.Join(parts, "; ")
	switch {
	case v.OtherTLS && v.Route.TLS:
		return "is for TLS only, the request came without"
	case v.OtherTLS:
		return "is for requests without TLS only, the request came over TLS"
	case v.Matched:
		return "matches: " + text
	}
	return "does not match: " + text
}

// String describes the result, such as: Path(`/a`) does not hold, path is "/b".
func (f MatcherResult) String() string {
	verb := "does not hold"
	if f.Held {
		verb = "holds"
	}
	return fmt.Sprintf("%s %s, %s", f.Matcher, verb, f.Saw)
}

// Explain evaluates every rule for req without the index, and returns what Match selects and why. It is for
// diagnostics: it takes time and memory in proportion to the number of routes.
func (t *Table[T]) Explain(req *Request) Explanation[T] {
	req.prepare()
	x := Explanation[T]{Host: string(req.host), Path: string(req.Path)}
	c := newCompiler()
	var next *Route[T]
	for _, rank := range t.order {
		r := t.routes[rank.slot()]
		v := RouteResult[T]{Route: r, OtherTLS: r.TLS != req.TLS}
		if !v.OtherTLS {
			v.Matched, v.Findings = c.explain(r.Rule, req)
		}
		switch {
		case v.Matched && x.Winner == nil:
			x.Winner = r
		case v.Matched && next == nil:
			next = r
		}
		x.Verdicts = append(x.Verdicts, v)
	}
	x.Why = explainWinner(x.Winner, next)
	return x
}

// explainWinner returns why winner has precedence over next, the following match.
func explainWinner[T any](winner, next *Route[T]) string {
	switch {
	case winner == nil:
		return "no router matches"
	case next == nil:
		return "no other router matches"
	case winner.Priority > next.Priority:
		return fmt.Sprintf("its priority %d is higher than %d, that of %s", winner.Priority, next.Priority, next.Name)
	case winner.Rank < next.Rank:
		return fmt.Sprintf("its priority %d is also that of %s, and its provider has precedence", winner.Priority, next.Name)
	}
	return fmt.Sprintf("its priority %d is also that of %s, and its name comes first", winner.Priority, next.Name)
}

// explain evaluates e and returns the matchers that decided the result: all terms if all had to agree, else the one
// that was sufficient.
func (c *compiler) explain(e rule.Expr, req *Request) (holds bool, findings []MatcherResult) {
	switch e := e.(type) {
	case rule.And:
		return c.explainTerms(e, false, req)
	case rule.Or:
		return c.explainTerms(e, true, req)
	case rule.Not:
		holds, findings = c.explain(e.Operand, req)
		return !holds, findings
	case rule.Match:
		holds = c.match(e)(req)
		return holds, []MatcherResult{{Matcher: e, Held: holds, Saw: observed(e, req)}}
	}
	return true, nil
}

// explainTerms evaluates terms; the first one with the value enough decides.
func (c *compiler) explainTerms(terms []rule.Expr, enough bool, req *Request) (bool, []MatcherResult) {
	var all []MatcherResult
	for _, t := range terms {
		holds, findings := c.explain(t, req)
		if holds == enough {
			return enough, findings
		}
		all = append(all, findings...)
	}
	return !enough, all
}

// observed describes the value that m compares.
func observed(m rule.Match, req *Request) string {
	switch m.Name {
	case "Host", "HostRegexp":
		if len(req.host) == 0 {
			return "there is no host"
		}
		return fmt.Sprintf("host is %q", req.host)
	case "Path", "PathPrefix":
		return fmt.Sprintf("path is %q", req.Path)
	case "PathRegexp":
		return fmt.Sprintf("path is %q", req.pathText())
	case "Method":
		return fmt.Sprintf("method is %q", req.Method)
	case "ClientIP":
		return fmt.Sprintf("client is %s", req.Client)
	case "Header", "HeaderRegexp", "HeaderItemRegexp":
		return describeValues("header", m.Args[0], headerValues(req.Headers, m.Args[0]))
	case "RawQueryRegexp":
		return fmt.Sprintf("query is %q", req.RawQuery)
	case "Random":
		return "by chance"
	}
	var values []string
	for _, p := range req.parameters() {
		if string(p.name) == m.Args[0] {
			values = append(values, string(p.value))
		}
	}
	return describeValues("parameter", m.Args[0], values)
}

func headerValues(h Headers, name string) (values []string) {
	if h != nil {
		h.Any(name, func(value []byte) bool {
			values = append(values, string(value))
			return false
		})
	}
	return values
}

func describeValues(what, name string, values []string) string {
	switch len(values) {
	case 0:
		return fmt.Sprintf("there is no %s %s", what, name)
	case 1:
		return fmt.Sprintf("%s %s is %q", what, name, values[0])
	}
	return fmt.Sprintf("%s %s is one of %q", what, name, values)
}
