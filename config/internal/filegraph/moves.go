package filegraph

import (
	"slices"
	"sort"
	"strconv"
	"strings"

	"github.com/weirlb/weir/config/internal/tree"
)

// Moves says how a change has moved the unchanged lines of files, by file name. It omits files that are selected whole.
type Moves map[string]Shifts

// Shifts lists the moved ranges of one file, in ascending order.
type Shifts []shift

// shift moves the lines from first to just before end.
type shift struct{ first, end, by int32 }

func appendShift(all Shifts, s shift) Shifts {
	switch last := len(all) - 1; {
	case s.by == 0 || s.first == s.end:
	case last >= 0 && all[last].end == s.first && all[last].by == s.by:
		all[last].end = s.end
	default:
		all = append(all, s)
	}
	return all
}

// FindMoves returns the moves for the same graphs as Select.
func FindMoves(before, after Graph) Moves {
	m := make(Moves)
	for name, f := range after {
		if f.change != nil && len(f.change.shifts) > 0 && f != before[name] {
			m[name] = f.change.shifts
		}
	}
	return m
}

// Line returns the new number of a line. The lines of changed objects keep their numbers.
func (all Shifts) Line(line int) int {
	i := sort.Search(len(all), func(i int) bool { return int(all[i].end) > line })
	if i < len(all) && int(all[i].first) <= line {
		line += int(all[i].by)
	}
	return line
}

// Apply returns a copy of some problems with their new lines.
func (m Moves) Apply(problems tree.Problems) tree.Problems {
	moved := slices.Clone(problems)
	for i, p := range moved {
		moved[i].Line = m[p.File].Line(p.Line)
	}
	return moved
}

// CitedBy reports whether the message of a problem has the number of a line that has moved.
func (m Moves) CitedBy(p tree.Problem) bool {
	for file, shifts := range m {
		if shifts.citedAfter(file+":", p.Message) {
			return true
		}
	}
	return m[p.File].citedAfter(" on line ", p.Message)
}

func (all Shifts) citedAfter(prefix, message string) bool {
	for _, rest, found := strings.Cut(message, prefix); found; _, rest, found = strings.Cut(rest, prefix) {
		digits := len(rest) - len(strings.TrimLeft(rest, "0123456789"))
		if line, err := strconv.Atoi(rest[:digits]); err == nil && all.Line(line) != line {
			return true
		}
	}
	return false
}
