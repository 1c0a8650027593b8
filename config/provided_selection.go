package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
	"github.com/weirlb/weir/internal/objectid"
)

// With returns the configuration together with what providers have found. Objects with a problem are left out, as are those that need them;
// the problems say why. A router that is left out blocks its requests if it may restrict access. Problems that only the use of an earlier
// result has shown can be passed as known, in the order in which they were found.
func (c *Config) With(objects []Provided, known ...Problems) (*Config, Problems) {
	s := newSelection(objects)
	for _, problems := range known {
		s.leaveOut(problems)
	}
	return c.with(s, func(*Config) error { return nil })
}

// WithChecked is like With, and also leaves out the objects for which check fails. If the result is not c, it is the argument of the last call
// of check. If it is c, the caller has to check it.
func (c *Config) WithChecked(objects []Provided, check func(*Config) error) (*Config, Problems) {
	return c.with(newSelection(objects), check)
}

func (c *Config) with(s *selection, check func(*Config) error) (*Config, Problems) {
	if c.base == nil {
		return c, nil
	}
	for len(s.used)+len(s.leftOut) > 0 {
		merged, conflict := s.settle(c, check)
		if merged != nil {
			return merged, s.refused
		}
		culprit, found := s.culprit(c, check)
		if !found {
			break
		}
		message := fmt.Sprintf("conflicts with the files: %s: %s", conflict.Path, conflict.Message)
		s.leaveOut(Problems{{Path: culprit, Message: message, Hint: conflict.Hint}})
	}
	return c, s.refused
}

// selection divides the objects of providers into those that are used and those that are left out.
type selection struct {
	used    map[string]Provided
	leftOut map[string]omission
	refused Problems // the first problem of each object that is left out
}

func newSelection(objects []Provided) *selection {
	s := &selection{used: make(map[string]Provided, len(objects)), leftOut: make(map[string]omission)}
	for _, o := range objects {
		s.used[o.Path] = o
	}
	return s
}

// settle leaves out objects until the rest is valid. If only problems of the files remain, it returns the first one instead of a Config.
func (s *selection) settle(c *Config, check func(*Config) error) (*Config, Problem) {
	for {
		merged, problems := c.merge(s.used, s.leftOut)
		if len(problems) == 0 {
			err := check(merged)
			if err == nil {
				return merged, Problem{}
			}
			if !errors.As(err, &problems) {
				problems = Problems{{Message: err.Error()}}
			}
		}
		if !s.leaveOut(problems) {
			return nil, problems[0]
		}
	}
}

// leaveOut leaves out the objects with problems, or replaces them by their alternatives. It reports whether anything has changed.
func (s *selection) leaveOut(problems Problems) (changed bool) {
	done := make(map[string]bool)
	problems = slices.Clone(problems)
	hideValues(problems)
	for _, p := range problems {
		if at, ok := ownerIn(s.leftOut, p.Path); ok {
			if o := s.leftOut[at]; !done[at] && !o.unblockable { // a problem of the router that blocks in its place
				o.unblockable, changed = true, true
				s.leftOut[at] = o
			}
			continue
		}
		at, ok := ownerIn(s.used, p.Path)
		if !ok || done[at] {
			continue
		}
		o := s.used[at]
		p.File = cmp.Or(o.From, p.File)
		s.refused, done[at], changed = append(s.refused, p), true, true
		if o.Else != nil {
			s.used[at] = *o.Else
			continue
		}
		delete(s.used, at)
		s.leftOut[at] = omission{Problem: p, written: tree.FromValue(o.Value, tree.Position{File: o.From})}
	}
	return changed
}

// culprit finds by bisection an object that causes a problem that is reported in the files. found is false if the files have it on their own.
func (s *selection) culprit(c *Config, check func(*Config) error) (path string, found bool) {
	isRouter := func(path string) bool { return objectid.Parse(path).IsRouter() }
	paths := slices.Collect(maps.Keys(s.used))
	for at, o := range s.leftOut {
		if isRouter(at) && !o.unblockable {
			paths = append(paths, at)
		}
	}
	// Routers come last: if a router and the service that it uses conflict with the files together, the router is at fault.
	slices.SortFunc(paths, func(a, b string) int {
		if isRouter(a) == isRouter(b) {
			return strings.Compare(a, b)
		}
		if isRouter(a) {
			return 1
		}
		return -1
	})
	fails := func(n int) bool {
		trial := &selection{used: maps.Clone(s.used), leftOut: maps.Clone(s.leftOut)}
		for _, at := range paths[n:] {
			delete(trial.used, at)
			delete(trial.leftOut, at)
		}
		merged, _ := trial.settle(c, check)
		return merged == nil
	}
	if len(paths) == 0 || fails(0) {
		return "", false
	}
	return paths[sort.Search(len(paths)-1, func(i int) bool { return fails(i + 1) })], true
}

// withDependents adds a problem for each reference that breaks when the objects with problems are left out. Otherwise,
// each link of a chain of services would take another pass over the whole configuration.
func withDependents(problems Problems, objects map[string]Provided, references []checkedRef) Problems {
	users := make(map[string][]string) // paths of the references, by the path of their target
	for _, r := range references {
		target := objectid.Parse(r.at).Section() + "." + r.name
		users[target] = append(users[target], r.at)
	}
	for i := 0; i < len(problems); i++ {
		broken, ok := ownerIn(objects, problems[i].Path)
		if !ok || objects[broken].Else != nil {
			continue
		}
		id := objectid.Parse(broken)
		for _, at := range users[broken] {
			message := fmt.Sprintf("no %q in %s", abbreviated(id.Name), id.Section())
			problems = append(problems, Problem{Path: at, Message: message})
		}
		delete(users, broken)
	}
	return problems
}
