package overload

import (
	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (m *Manager) Diagnose(l *problem.List) {
	var state admin.State
	m.Report(&state, m.topology.View(), 0)
	if use := state.Memory; use.Limit > 0 && use.Step > 0 {
		l.Add(problem.Overloaded, "memory", "overload level "+use.Level+": "+use.Usage())
	}
}
