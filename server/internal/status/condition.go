package status

import (
	"fmt"

	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// A backend or service is failing if this share of the last minute's requests or connections failed, and at least so many.
const (
	failingShare  = 0.05
	failingErrors = 5
)

// failing describes the errors of the last minute; it is empty if there are few.
func failing(minute *Totals) string {
	share := minute.ErrorShare()
	if minute.Errors < failingErrors || share < failingShare {
		return ""
	}
	return fmt.Sprintf("%.0f %% failed in the last minute", 100*share)
}

// backendCondition returns the most important thing to know about a backend, and the reason for it. The admin package sorts by the first.
func backendCondition(b topology.BackendView, status *upstream.Status, minute *Totals) (state, reason string) {
	errors := failing(minute)
	switch {
	case status.Health == upstream.Down:
		return "down", downReason(b)
	case status.Ejected():
		return "ejected", "gets no new connections until " + status.EjectedUntil.UTC().Format("15:04:05") + " UTC, because connections failed"
	case status.Draining:
		return "draining", "gets no new connections: drained by an operator, or no longer configured"
	case errors != "":
		return "failing", errors
	case status.Weight == 0:
		return "unused", "weight 0"
	case status.Health == upstream.Unknown && b.Checker != nil:
		return "unknown", "not checked yet"
	}
	return "up", ""
}

// downReason returns why a backend is down. In a cluster, that can be what other nodes have seen.
func downReason(b topology.BackendView) string {
	if b.Checker != nil {
		if err := b.Checker.Status().Err; err != nil {
			return "health check: " + err.Error()
		}
	}
	return "other nodes cannot reach it; see weir backends"
}

// poolCondition does the same for a service.
func poolCondition(s *upstream.PoolStats, minute *Totals) (state, reason string) {
	errors := failing(minute)
	switch {
	case s.InUse == 0:
		return "down", fmt.Sprintf("none of %d backends is usable", s.Backends)
	case s.Panic:
		return "panic", fmt.Sprintf("only %d of %d backends are healthy, so health is ignored", s.Usable, s.Backends)
	case s.Waiting > 0:
		return "queueing", fmt.Sprintf("%d wait because all backends are at their limit", s.Waiting)
	case errors != "":
		return "failing", errors
	case s.Usable < s.Backends:
		return "degraded", fmt.Sprintf("only %d of %d backends are usable", s.Usable, s.Backends)
	}
	return "ok", ""
}
