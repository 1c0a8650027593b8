package status

import (
	"time"

	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
)

// diagnoseOpenResolvers reports the entrypoints without an allow list that have recently served recursion to the public.
func diagnoseOpenResolvers(l *problem.List, v *topology.View, now time.Time) {
	for name, e := range v.Entrypoints {
		if e.UDP() == nil {
			continue
		}
		last := time.Unix(e.UDP().Stats().LastPublicRecursion, 0)
		if now.Sub(last) < time.Hour && !v.Plan.HasUDPAllowList(name) {
			l.Add(problem.OpenResolver, "entrypoint "+name,
				"it has served recursive DNS to a public address in the last hour, so it may be an open resolver")
		}
	}
}
