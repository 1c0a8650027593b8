// Package spelling finds typing errors in names.
package spelling

import (
	"math"
	"strings"
)

// IsMisspelling reports whether written is name, apart from letter case and one typing error, or two if name is long.
func IsMisspelling(written, name string) bool {
	allowed := 1
	if len(name) >= 7 {
		allowed = 2
	}
	return Distance(strings.ToLower(written), strings.ToLower(name)) <= allowed
}

// Distance returns the number of insertions, deletions, replacements and swaps of
// neighbours that convert a to b. For long names it returns MaxInt, to limit the effort.
func Distance(a, b string) int {
	const maxLen = 64
	if len(a) > maxLen || len(b) > maxLen {
		return math.MaxInt
	}
	var before, above, row [maxLen + 1]int
	for j := range len(b) + 1 {
		above[j] = j
	}
	for i := 1; i <= len(a); i++ {
		row[0] = i
		for j := 1; j <= len(b); j++ {
			replace := above[j-1]
			if a[i-1] != b[j-1] {
				replace++
			}
			row[j] = min(replace, above[j]+1, row[j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				row[j] = min(row[j], before[j-2]+1)
			}
		}
		before, above, row = above, row, before
	}
	return above[len(b)]
}
