package kernel

import (
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (k *Forwarder) Diagnose(l *problem.List) {
	k.keeper.sources.diagnose(l)
	var state admin.State
	k.Report(&state, k.topology.View(), 0)
	causes := state.Forwarding
	if f := k.nat.Load(); f != nil {
		causes = append(causes, f.Fallbacks()...)
		for name, cause := range f.BypassedRules() {
			l.Add(problem.FirewallBypassed, "entrypoint "+name, cause)
		}
	}
	if len(causes) > 0 {
		l.Add(problem.KernelFallback, "kernel forwarding", strings.Join(causes, "; "))
	}
}
