package status

import (
	"time"

	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/topology"
)

// diagnoseRefusedRecursion reports the entrypoints that have recently refused DNS recursion, and still lack an allow list.
func diagnoseRefusedRecursion(l *problem.List, v *topology.View, now time.Time) {
	for name, e := range v.Entrypoints {
		var last int64
		if e.UDP() != nil {
			last = e.UDP().Stats().LastPublicRecursion
		} else if e.TCP() != nil {
			last = e.TCP().LastPublicRecursion()
		}
		if now.Sub(time.Unix(last, 0)) < time.Hour && !v.Plan.HasAllowList(name) {
			l.Add(problem.RecursionDenied, "entrypoint "+name,
				"it has no allow list, and has refused DNS recursion to a public address in the last hour")
		}
	}
}
