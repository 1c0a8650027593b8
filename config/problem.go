package config

import (
	"cmp"
	"slices"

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
	sorted := slices.Clone(ps)
	slices.SortStableFunc(sorted, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col))
	})
	sorted = slices.Compact(sorted)
	if len(sorted) > maxProblems {
		sorted = sorted[:maxProblems]
	}
	hideValues(sorted)
	return sorted
}
