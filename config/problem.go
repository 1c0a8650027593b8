package config

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
)

// Problem is one error or warning about a configuration.
type Problem struct {
	File    string `json:"file"`           // file name, or the flag or environment variable that has the value
	Line    int    `json:"line"`           // from 1; 0 if File is not a file
	Col     int    `json:"col"`            // from 1, in characters; 0 if File is not a file
	Path    string `json:"path"`           // the key, such as tcp.routers.x.rule; empty for the document as a whole
	Message string `json:"message"`        // what is wrong
	Hint    string `json:"hint,omitempty"` // how to fix it; may be empty
}

// Error returns the problem on one line: file:line:col: path: message (hint).
func (p Problem) Error() string {
	var b strings.Builder
	b.WriteString(p.File)
	if p.Line > 0 {
		fmt.Fprintf(&b, ":%d:%d", p.Line, p.Col)
	}
	b.WriteString(": ")
	if p.Path != "" {
		b.WriteString(p.Path)
		b.WriteString(": ")
	}
	b.WriteString(p.Message)
	if p.Hint != "" {
		fmt.Fprintf(&b, " (%s)", p.Hint)
	}
	return b.String()
}

// Problems lists everything that is wrong with a configuration, sorted by file and
// position. As an error it is never empty.
type Problems []Problem

// Error returns one line for each problem.
func (ps Problems) Error() string {
	lines := make([]string, len(ps))
	for i, p := range ps {
		lines[i] = p.Error()
	}
	return strings.Join(lines, "\n")
}

// maxProblems limits the number of reported problems.
const maxProblems = 200

// orNil returns the sorted problems as an error, or nil if there are none.
func (ps Problems) orNil() error {
	if len(ps) == 0 {
		return nil
	}
	return ps.sorted()
}

// sorted returns the problems sorted by position, without duplicates, at most
// maxProblems, and without the secrets that their messages quote.
func (ps Problems) sorted() Problems {
	sorted := slices.Clone(ps)
	slices.SortStableFunc(sorted, func(a, b Problem) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Line, b.Line), cmp.Compare(a.Col, b.Col))
	})
	sorted = slices.Compact(sorted)
	if len(sorted) > maxProblems {
		sorted = sorted[:maxProblems]
	}
	sorted.hideValues()
	return sorted
}
