package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Problem is one error or warning about a configuration. Its fields are:
//
//   - File: the file name, or the flag or environment variable that has the value
//   - Line and Col: the position in characters, from 1; 0 if File is not a file
//   - Path: the key, such as tcp.routers.shop.rule; empty for the document as a whole
//   - Message: what is wrong
//   - Hint: how to fix it; may be empty
type Problem = tree.Problem

// Problems lists everything that is wrong with a configuration, sorted by file and position. As an error it is never
// empty, and has one line for each problem.
type Problems = tree.Problems

// abbreviated prepares a value for an error message.
func abbreviated(value string) string { return tree.Abbreviate(value) }

// maxProblems limits the number of reported problems.
const maxProblems = 200

// asError returns the sorted problems as an error, or nil if there are none.
func asError(ps Problems) error {
	if len(ps) == 0 {
		return nil
	}
	return sortedProblems(ps)
}

// sortedProblems returns the problems sorted by position, without duplicates, at most
// maxProblems, and without the secrets that their messages quote.
func sortedProblems(ps Problems) Problems {
	sorted := byPosition(ps)
	sorted = sorted[:min(len(sorted), maxProblems)]
	hideValues(sorted)
	return sorted
}

// byPosition returns a copy of the problems that is sorted by position and has no duplicates.
func byPosition(ps Problems) Problems {
	sorted := slices.Clone(ps)
	slices.SortStableFunc(sorted, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col))
	})
	return slices.Compact(sorted)
}

// Position returns where the value at path is written, such as
// "tcp.routers.orders.rule" or "tcp.services.orders.loadBalancer.servers[0]". For a
// default value it returns the position of the nearest object around it that is
// written in a file; line and col are 0 if there is none.
func (c *Config) Position(path string) (file string, line, col int) {
	p := c.positionOf(path)
	return p.File, p.Line, p.Col
}

func (c *Config) positionOf(path string) tree.Position {
	for path != "" && !c.Written(path) {
		path = parentPath(path)
	}
	return c.origin.Of(path)
}

// item returns the path of element i of a list, or that of the list itself if it was
// written as a single object.
func (c *Config) item(list string, i int) string {
	if at := fmt.Sprintf("%s[%d]", list, i); c.Written(at) {
		return at
	}
	return list
}

// Written reports whether the value at path, or a part of it, comes from a file and
// not from a default.
func (c *Config) Written(path string) bool {
	_, ok := c.origin.Lookup(path)
	return ok
}

// ownerIn returns the longest key of objects that is the path at, or the path of something that contains at.
func ownerIn[V any](objects map[string]V, at string) (string, bool) {
	for at != "" {
		if _, ok := objects[at]; ok {
			return at, true
		}
		at = parentPath(at)
	}
	return "", false
}

// parentPath returns a path without its last key or index.
func parentPath(at string) string { return at[:max(strings.LastIndexAny(at, ".["), 0)] }

// placed is a part of the configuration with its path.
type placed[T any] struct {
	at    string
	value *T
}
