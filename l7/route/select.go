package route

import (
	"errors"
	"slices"
	"strings"

	"github.com/weirlb/weir/internal/rule"
)

// Errors of Table.Select. Both are answered with 400.
var (
	ErrManyReadings = errors.New("path has too many readings to check them against the restrictions")
	errExcluded     = errors.New("path is another spelling of a path that the router's rule excludes")
)

// Reading is a path that a server might read in the path of a request, with the route that it selects.
type Reading[T any] struct {
	Path  []byte
	Route *Route[T]
}

// Select keeps the spelling of a path from bypassing a restriction. matched is the route that Match has returned.
//
// If a reading of the path selects a route with a guard that matched lacks, the route with the higher precedence serves
// the request. others are the remaining routes whose guards the request must pass too. A reading that the rule of
// matched excludes by a negation must have a route, which serves the request unless RawPath is set.
func (t *Table[T]) Select(req *Request, matched *Route[T]) (serving Reading[T], others []Reading[T], err error) {
	serving = Reading[T]{req.Path, matched}
	if !IsAmbiguous(req.Path) || !t.Restricts(matched) {
		return serving, nil, nil
	}
	all := []Reading[T]{serving}
	defer func() { req.Path = all[0].Path }()
	// A rule that names a path such as /group%2Fproject makes an exception from broader routes for that spelling.
	named := IsAmbiguous(req.Path[:t.LiteralPrefix(matched, req.Path)]) && !HasDotSegment(req.Path)
	complete := EveryReading(req.Path, func(path []byte) bool {
		req.Path = path
		r, ok := t.Match(req)
		broader := !ok || matched.Precedes(r)
		if broader && named {
			return true
		}
		excluded := broader && matched.ExcludesPaths()
		if excluded && !ok {
			err = errExcluded
		}
		if !ok || slices.ContainsFunc(all, func(known Reading[T]) bool { return known.Route == r }) {
			return true
		}
		all = append(all, Reading[T]{path, r})
		if (excluded && !req.RawPath && serving.Route == matched) || (r.Precedes(serving.Route) && !matched.Covers(r)) {
			serving = Reading[T]{path, r}
		}
		return true
	})
	if !complete {
		err = ErrManyReadings
	}
	for _, r := range all {
		if !serving.Route.Covers(r.Route) {
			others = append(others, r)
		}
	}
	return serving, others, err
}

// Restricts reports whether another path for a request that has matched r could be restricted.
func (t *Table[T]) Restricts(r *Route[T]) bool { return t.guarded || r.ExcludesPaths() }

// ExcludesPaths reports whether the rule has a negated matcher for the path.
func (r *Route[T]) ExcludesPaths() bool { return negatesPath(r.Rule, false) }

// Precedes reports whether r wins if both routes match.
func (r *Route[T]) Precedes(other *Route[T]) bool { return compareRoutes(r, other) < 0 }

// Covers reports whether r has all guards of another route.
func (r *Route[T]) Covers(other *Route[T]) bool {
	return !slices.ContainsFunc(other.Guards, func(name string) bool { return !slices.Contains(r.Guards, name) })
}

// LiteralPrefix returns the length of the longest start of a path that a Path or PathPrefix in the rule of r names. r
// must be in the table.
func (t *Table[T]) LiteralPrefix(r *Route[T], path []byte) (n int) {
	at, _ := t.search(r)
	for _, p := range t.places[t.order[at].slot()] {
		if named := p.path.path; len(named) <= len(path) && string(path[:len(named)]) == named {
			n = max(n, len(named))
		}
	}
	return n
}

func hasGuards[T any](routes []*Route[T]) bool {
	return slices.ContainsFunc(routes, func(r *Route[T]) bool { return r != nil && len(r.Guards) > 0 })
}

func negatesPath(e rule.Expr, negated bool) bool {
	inTerm := func(term rule.Expr) bool { return negatesPath(term, negated) }
	switch e := e.(type) {
	case rule.Not:
		return negatesPath(e.Operand, !negated)
	case rule.And:
		return slices.ContainsFunc(e, inTerm)
	case rule.Or:
		return slices.ContainsFunc(e, inTerm)
	case rule.Match:
		return negated && strings.HasPrefix(e.Name, "Path")
	}
	return false
}
