package middleware

import (
	"github.com/weirlb/weir/internal/variable"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/l7/route"
)

func (r RequestRule) denies() bool { return r.Status >= 400 }

// denyOtherReading responds if the rules would deny a path that a server might read in the request's path, and reports
// whether it did. A denial of the path as it is spelled is left to the rules' normal run.
func denyOtherReading(x *exchange.Exchange, s *variable.Scope, rules []RequestRule) bool {
	path := x.Head().Path()
	spelled := denialOf(x, s.Clone(), rules, path)
	var denial *RequestRule
	complete := route.EveryReading(path, func(reading []byte) bool {
		if r := denialOf(x, s.Clone(), rules, reading); r != spelled {
			denial = r
		}
		return denial == nil
	})
	switch {
	case denial != nil:
		denial.apply(x, s)
	case !complete:
		rejectValue(x, route.ErrManyReadings)
	}
	return !complete
}

// denialOf returns the rule that would deny the request if it had another path, or nil. It changes only s, and stops at
// a rewrite.
func denialOf(x *exchange.Exchange, s *variable.Scope, rules []RequestRule, path []byte) *RequestRule {
	s.Source = valuesWithPath{testedValues{x}, path}
	for i := range rules {
		switch r := &rules[i]; {
		case !conditionsHold(s, x.Head(), r.When):
		case r.denies():
			return r
		case r.Status != 0 || r.Last || r.Reroute || !r.Rewrite.IsEmpty():
			return nil
		default:
			for _, v := range r.Set {
				s.Set(v.Name, v.Value)
			}
		}
	}
	return nil
}

// valuesWithPath is the variable.Source for a request with another path.
type valuesWithPath struct {
	testedValues
	path []byte
}

func (v valuesWithPath) Append(dst []byte, id variable.ID, name string) []byte {
	switch h := v.x.Head(); id {
	case variable.Path:
		return append(dst, v.path...)
	case variable.DecodedPath:
		return appendDecodedPath(dst, v.path)
	case variable.URI:
		return append(append(dst, v.path...), h.Target()[len(h.Path()):]...)
	}
	return v.testedValues.Append(dst, id, name)
}
