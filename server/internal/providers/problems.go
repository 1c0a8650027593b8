package providers

import (
	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (m *Manager) Diagnose(l *problem.List) {
	var state admin.State
	m.Report(&state, nil, admin.Sources)
	for _, s := range state.Sources {
		switch {
		case s.Outcome != "failed":
		case s.Stale:
			l.Add(problem.DiscoveryFailed, "provider "+s.Source, "its last result is stale: "+s.Error)
		case len(s.Attempts) > 0:
			l.Add(problem.DiscoveryFailed, "provider "+s.Source, s.Error)
		default:
			l.Add(problem.InvalidObject, s.Source, s.Error)
		}
	}
}
