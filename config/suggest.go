package config

import (
	"fmt"
	"strings"

	"github.com/weirlb/weir/internal/spelling"
)

// suggestion returns a hint with the candidate most similar to what was written, or "" if
// none is similar enough.
func suggestion(written string, candidates []string) string {
	best, distance := "", 1+max(1, len(written)/3)
	for _, c := range candidates {
		d := spelling.Distance(strings.ToLower(written), strings.ToLower(c))
		if d < distance || d == distance && best != "" && c < best {
			best, distance = c, d
		}
	}
	if best == "" {
		best = onlyOneWith(written, candidates)
	}
	if best == "" {
		return ""
	}
	return fmt.Sprintf("did you mean %q?", best)
}

// onlyOneWith returns the only candidate that contains what was written, such as
// VersionTLS12 for TLS12, or "".
func onlyOneWith(written string, candidates []string) string {
	const minLen = 3
	found := ""
	for _, c := range candidates {
		if len(written) < minLen || !strings.Contains(strings.ToLower(c), strings.ToLower(written)) {
			continue
		}
		if found != "" {
			return ""
		}
		found = c
	}
	return found
}
