package plan

import (
	"slices"

	"github.com/weirlb/weir/config"
)

// WarningsSince returns the warnings of p that an earlier plan does not have.
func (p *Plan) WarningsSince(earlier *Plan) config.Problems {
	return withoutWarnings(p.Warnings, earlier.Warnings)
}

// withoutWarnings returns a copy of all without the warnings in some.
func withoutWarnings(all, some config.Problems) config.Problems {
	unwanted := make(map[config.Problem]bool, len(some))
	for _, w := range some {
		unwanted[w] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(w config.Problem) bool { return unwanted[w] })
}
