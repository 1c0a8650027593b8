package status

import (
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/problem"
)

// diagnoseAudiences lists the jwt middlewares without an audience that have rejected an otherwise valid token in the
// last minute. failures are ordered newest first.
func diagnoseAudiences(l *problem.List, failures []accesslog.Failure, now time.Time) {
	listed := make(map[string]bool)
	for _, failure := range failures {
		if failure.Reason != accesslog.Denied || now.Sub(failure.Time) > time.Minute {
			continue
		}
		if f := parseFailure(&failure); f.Detail == accesslog.UnexpectedAudience && !listed[f.MiddlewareName] {
			listed[f.MiddlewareName] = true
			l.Add(problem.AudienceMissing, "middleware "+f.MiddlewareName, "in the last minute, "+f.Cause)
		}
	}
}
