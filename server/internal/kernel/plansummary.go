package kernel

import "github.com/weirlb/weir/server/internal/plan"

// planSummary caches what each Reconcile needs to know about the active plan.
type planSummary struct {
	plan      *plan.Plan
	routing   routingNeed
	forwarded map[string]plan.ServiceKey // the service of each entrypoint with kernel forwarding
}

func (s *planSummary) update(p *plan.Plan) {
	if s.plan == p {
		return
	}
	*s = planSummary{plan: p, routing: routingNeedOf(p), forwarded: make(map[string]plan.ServiceKey)}
	for name, e := range p.Entrypoints {
		if e.Kernel != nil {
			s.forwarded[name] = e.Kernel.Service
		}
	}
}
