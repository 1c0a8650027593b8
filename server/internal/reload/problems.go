package reload

import (
	"strings"

	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (r *Reloader) Diagnose(l *problem.List) {
	v := r.topology.View()
	if v.Config.Generation == 0 { // startOptions is not set yet
		return
	}
	if keys := restartKeys(r.startOptions, v.Plan.Start); len(keys) > 0 {
		l.Add(problem.RestartNeeded, "configuration", "changes to "+strings.Join(keys, ", ")+" wait for a restart")
	}
}
