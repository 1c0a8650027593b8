package kernel

import (
	"strings"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/problem"
)

// Diagnose implements problem.Source.
func (k *Forwarder) Diagnose(l *problem.List) {
	var state admin.State
	k.Report(&state, k.topology.View(), 0)
	k.keeper.diagnose(l, state.Kept)
	causes := state.Forwarding
	if f := k.nat.Load(); f != nil {
		causes = append(causes, f.Fallbacks()...)
		for name, cause := range f.BypassedRules() {
			l.Add(problem.FirewallBypassed, "entrypoint "+name, cause)
		}
	}
	if len(causes) > 0 {
		f := l.Add(problem.KernelFallback, "kernel forwarding", strings.Join(causes, "; "))
		if e := k.offload.engine.Load(); e != nil && len(e.Problems()) > 0 {
			f.Hint = e.Problems()[0].Fix
		}
	}
}
