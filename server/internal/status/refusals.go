package status

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/problem"
)

// diagnoseRefusals lists the entrypoints at which a limit has refused clients in the last minute. failures are ordered
// newest first. Only a full TCP entrypoint or process is a problem, because any client can reach its own limits.
func diagnoseRefusals(l *problem.List, failures []accesslog.Failure, now time.Time) {
	type group struct {
		entrypoint string
		full       bool
	}
	latest, counts := make(map[group]*loggedFailure), make(map[group]uint64)
	for _, failure := range failures {
		if !failure.Reason.IsLimit() || now.Sub(failure.Time) > time.Minute {
			continue
		}
		f := parseFailure(&failure)
		if f.Detail == accesslog.Throttled {
			continue
		}
		g := group{f.Entrypoint, f.Protocol == accesslog.TCP && f.RouterName == "" && f.Reason == accesslog.Limit}
		latest[g] = cmp.Or(latest[g], f)
		counts[g] += 1 + f.Following()
	}
	for g, f := range latest {
		kind := problem.ClientsLimited
		if g.full {
			kind = problem.LimitReached
			kind.Hint = cmp.Or(f.Hint, kind.Hint)
		}
		l.Add(kind, "entrypoint "+g.entrypoint, fmt.Sprintf("at least %d refused in the last minute, most recently %s: %s",
			counts[g], cmp.Or(f.client(), "a client"), f.Cause))
	}
}
