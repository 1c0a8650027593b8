package topology

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// agents applies the settings of the agents of a pool's servers. The checkers handle the state "down".
type agents struct {
	scale   int         // factor for all weights, so that percentages of small weights differ; 0 without agents
	changed atomic.Bool // an agent's settings have not been applied yet
}

// prepare chooses the scale for a pool's endpoints.
func (a *agents) prepare(check *plan.HealthCheck, endpoints []upstream.Endpoint) {
	if a.scale = 0; !check.HasAgent() {
		return
	}
	a.scale = 100
	for _, e := range endpoints {
		a.scale = min(a.scale, max(upstream.MaxWeight/max(e.Weight, 1), 1))
	}
}

// adjust applies the settings of a backend's agent to its endpoint, and returns them.
func (a *agents) adjust(b *Backend, e *upstream.Endpoint, overrides *cluster.OperatorOrders) (s health.AgentState) {
	if a.scale == 0 {
		return s
	}
	s = b.lastStatus().Agent
	switch e.Weight *= a.scale; {
	case s.Drain:
		e.Weight = 0 // sticky clients stay
	case s.HasWeight && !overrides.Order(b.live.Key().Service, e.Addr).Weighed:
		e.Weight = min(s.Weight*a.scale, upstream.MaxWeight)
	case s.HasPercent:
		e.Weight = min((e.Weight*s.Percent+99)/100, upstream.MaxWeight)
	}
	if s.HasLimit {
		e.MaxConnections = s.MaxConnections
	}
	return s
}

// applyAgents updates a pool, once for concurrent calls. The control goroutine must not call it.
func (t *Topology) applyAgents(ctx context.Context, p *Pool) {
	p.agents.changed.Store(true)
	t.loop.Do(ctx, func() {
		if p.agents.changed.Swap(false) && t.pools[p.service] == p {
			t.applyPoolOverrides(p, time.Now())
		}
	})
}

// dropAgents restores the configured settings in the pools whose agent checks some steps have removed.
func (t *Topology) dropAgents(steps []plan.Step, now time.Time) {
	for _, s := range steps {
		if s.Kind == plan.SetChecks && t.pools[s.Key].agents.scale != 0 && !t.plan.Pool(s.Key).Check.HasAgent() {
			t.applyPoolOverrides(t.pools[s.Key], now)
		}
	}
}

// followAgent applies and logs the changes that a checker's agent makes. Call it before the checker runs.
func (t *Topology) followAgent(ctx context.Context, p *Pool, b *Backend, checker *health.Checker) {
	last := checker.Status().Agent
	checker.OnAgent(func() {
		s := checker.Status().Agent
		t.applyAgents(ctx, p)
		if s.Drain != last.Drain || s.Maintenance != last.Maintenance {
			t.backendLog(b).Info("agent has changed the server's state", "drain", s.Drain, "maint", s.Maintenance)
		}
		last = s
	})
}
