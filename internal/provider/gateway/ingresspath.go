package gateway

import (
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"strings"

	"github.com/weirlb/weir/internal/provider/ingressnginx/snippet"
	"github.com/weirlb/weir/internal/rule"
)

// pathRule is the condition for an Ingress path, with the inputs to its precedence.
type pathRule struct {
	expr    rule.Expr   // nil matches all paths
	except  []rule.Expr // the part of expr that stands for negative lookaheads
	key     precedence  // as in ingress-nginx, without the host
	regex   string      // an ingress-nginx expression, which breaks ties between paths of equal length
	traefik string      // Traefik's condition, whose length is Traefik's priority
	prefix  string      // Traefik's condition if the path were a prefix
}

// maxPathRule leaves room in a rule for the host and the condition of a canary.
const maxPathRule = rule.MaxLength / 2

// path returns the condition that the emulated controller uses for a path. protected is set if the route may deny
// requests, and named if it has Traefik middlewares. After an error, the condition covers all the path may have meant.
func (i *ingress) path(h *hostSettings, p *IngressPath, protected, named bool) (r pathRule, err error) {
	value, exact, own := cmp.Or(p.Path, "/"), p.PathType == "Exact", i.pathMatcher != "" || i.ruleSyntax != ""
	kind := "PathPrefix"
	switch {
	case exact:
		kind = "Path"
	case p.PathType != "Prefix":
		kind = cmp.Or(i.pathMatcher, kind)
	}
	r.traefik, r.prefix = i.traefikText(kind, value), i.traefikText("PathPrefix", value)
	switch {
	case h.regex && !own && (protected || i.Regex || !i.asTraefik):
		r.nginxRegex(value, exact, protected)
	case i.asTraefik || named || own:
		v2 := i.ruleSyntax == "v2" || (i.ruleSyntax != "v3" && protected) // v2 may have been Traefik's default
		// A classless Ingress may be for ingress-nginx, so protected prefixes match more and open ones less.
		elements := p.PathType == "Prefix" && ((protected && strings.HasSuffix(value, "/")) || (!protected && h.likeNginx))
		r.literal(value, kind == "Path", elements || i.ForIngresses.StrictPrefix)
		err = r.traefikPattern(kind, value, v2)
	default:
		r.literal(value, exact, p.PathType == "Prefix")
	}
	if err = cmp.Or(err, checkPathRule(r.expr)); err != nil || (i.foreignPaths && !exact) {
		r.expr = coveringRule(value, kind != "PathRegexp")
		return r, err
	}
	if len(r.except) > 0 {
		r.expr = append(rule.And{r.expr}, r.except...)
	}
	return r, nil
}

func (i *ingress) traefikText(kind, value string) string {
	if kind == "PathPrefix" && i.ForIngresses.StrictPrefix && value != "/" {
		return "(" + joined(TypedValue{"PathPrefix", value}.terms()).String() + ")"
	}
	return matcher(kind, value).String()
}

// literal sets the condition for an exact path, a segment prefix or a string prefix.
func (r *pathRule) literal(value string, exact, elements bool) {
	trimmed := strings.TrimRight(value, "/")
	r.key.path = TypedValue{"PathPrefix", value}.precedence()
	switch {
	case exact:
		r.expr, r.key.path = matcher("Path", value), TypedValue{"Exact", value}.precedence()
	case trimmed == "":
	case elements:
		r.expr = TypedValue{"PathPrefix", value}.terms()[0]
	default:
		r.expr = matcher("PathPrefix", value)
		if trimmed == value { // it matches more than the segment prefix, so it ranks just below that
			r.key.path, r.key.method = r.key.path-1, true
		}
	}
}

// traefikPattern replaces the condition if the path is a Traefik pattern: a PathRegexp, or v2 syntax with braces.
func (r *pathRule) traefikPattern(kind, value string, v2 bool) error {
	switch {
	case kind == "PathRegexp":
		r.expr = matcher(kind, value)
	case v2 && strings.Contains(value, "{"):
		text, err := rule.FromV2(matcher(kind, value).String())
		if err != nil {
			return err
		}
		if r.expr, err = rule.Parse(text); err != nil {
			return err
		}
	default:
		return nil
	}
	r.key = precedence{path: TypedValue{regularExpression, value}.precedence()}
	return nil
}

// nginxRegex sets the condition for a path on a host that uses regular expressions. ingress-nginx then treats every
// path as a case-insensitive expression, longest first. An exact path stays exact unless it is protected.
func (r *pathRule) nginxRegex(value string, exact, protected bool) {
	pattern := "(?i)^" + value
	if strings.Contains(value, "(?!") {
		if p, err := snippet.ParsePattern(pattern); err == nil {
			pattern = p.Match
			for _, except := range p.Except {
				r.except = append(r.except, rule.Not{Operand: matcher("PathRegexp", except)})
			}
		}
	}
	r.expr, r.regex = matcher("PathRegexp", pattern), value
	r.key.path = TypedValue{regularExpression, value + "$"}.precedence() // a trailing slash counts toward the length
	switch {
	case exact && !protected:
		r.expr, r.key.method = matcher("Path", value), true
	case protected && regexp.QuoteMeta(value) != value: // another Ingress may have enabled expressions
		r.expr = rule.Or{r.expr, matcher("PathPrefix", value)}
	}
}

func checkPathRule(e rule.Expr) error {
	if e == nil {
		return nil
	}
	if len(e.String()) > maxPathRule {
		return fmt.Errorf("its rule is longer than %d bytes", maxPathRule)
	}
	if invalid := rule.Check(e, rule.HTTP); len(invalid) > 0 {
		return errors.New(invalid[0].Message)
	}
	return nil
}

// coveringRule returns a condition for all requests that a path may mean in any syntax.
func coveringRule(value string, anchored bool) rule.Expr {
	prefix := literalPrefix(strings.TrimPrefix(value, "/~")) // Kong's marker for expressions
	prefix = regexp.QuoteMeta(strings.ToValidUTF8(prefix[:min(len(prefix), 256)], ""))
	if anchored && strings.HasPrefix(prefix, "/") {
		prefix = "^" + prefix
	}
	return matcher("PathRegexp", "(?i)"+prefix)
}
