package topology

import (
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Relay has the TCP connections and UDP flows of this process. Package l4 documents the methods.
type Relay interface {
	CloseBackend(*upstream.Backend, accesslog.Reason)
	CloseFlowsTo(map[*upstream.Backend]bool)
	CloseIdle(map[*upstream.Backend]l4.IdleRule)
	EndLasting(l4.Lasting) (stop func())
	ProbeServers(map[*upstream.Backend]bool) (stop func())
	Close()
}

type engineRelay struct{ *l4.Server }

func (r engineRelay) ProbeServers(backends map[*upstream.Backend]bool) (stop func()) {
	return l4.ProbeServers(r.Server, backends)
}

// openEngine starts the event loops. With a simulated relay, it returns an engine that has none.
func openEngine(o l4.Options, simulated Relay) (*l4.Server, Relay, error) {
	if simulated != nil {
		return new(l4.Server), simulated, nil
	}
	engine, err := l4.NewServer(o)
	return engine, engineRelay{engine}, err
}

// needsSockets reports whether a simulation must omit a step.
func needsSockets(s plan.Step) bool {
	switch s.Kind {
	case plan.BindEntrypoint, plan.OpenEntrypoint, plan.SetEntrypoint, plan.CloseEntrypoint:
		return true
	}
	return false
}
