package acme

import (
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/random"
)

// consolidateSlowly is the definition of a Consolidation.
func consolidateSlowly(requests []*Spec, isConfigured func(string) bool) (result []Spec) {
	covered := func(name string) bool {
		return isConfigured(name) ||
			slices.ContainsFunc(requests, func(s *Spec) bool { return slices.Contains(s.Names, wildcardOf(name)) })
	}
	var all []Spec
	for _, s := range requests {
		all = append(all, Spec{s.Resolver, slices.DeleteFunc(slices.Clone(s.Names), covered), s.Main})
	}
	slices.SortStableFunc(all, compareSpecs)
	for _, s := range all {
		includes := func(other Spec) bool { return other.Resolver == s.Resolver && isSuperset(other.Names, s.Names) }
		if len(s.Names) > 0 && !slices.ContainsFunc(result, includes) {
			result = append(result, s)
		}
	}
	return result
}

func TestConsolidationFollowsRandomChanges(t *testing.T) {
	r, names := random.New(t), strings.Fields("a.x b.x c.x *.x a.y b.y c.y *.y x y")
	pick := func(n int) (picked []string) {
		for range n {
			picked = append(picked, names[r.IntN(len(names))])
		}
		return picked
	}
	var c Consolidation
	var requests []*Spec
	isConfigured := func(string) bool { return false }
	for step := range 5000 {
		requests = slices.DeleteFunc(slices.Clone(requests), func(*Spec) bool { return r.IntN(7) == 0 })
		for range r.IntN(3) {
			s := NewSpec([]string{"le", "le", "other"}[r.IntN(3)], pick(1+r.IntN(3)))
			requests = slices.Insert(requests, r.IntN(len(requests)+1), &s)
		}
		reconfigured := r.IntN(5) == 0
		configured := pick(r.IntN(3))
		if reconfigured {
			isConfigured = func(name string) bool { return slices.Contains(configured, name) }
		}
		c = c.Update(requests, isConfigured, reconfigured)
		if want := consolidateSlowly(requests, isConfigured); !slices.EqualFunc(c.Specs, want, Spec.Equal) {
			t.Fatalf("step %d: got %v, want %v", step, c.Specs, want)
		}
	}
}
