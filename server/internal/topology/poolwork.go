package topology

import (
	"slices"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

// poolWork records which pools need attention, so that an event does not have to look at all pools.
type poolWork struct {
	unpublished map[*Pool]bool           // changed since the last view
	unevaluated map[plan.ServiceKey]bool // changed since TakeChangedPools; nil before its first call
	timed       map[*Pool]bool           // may have a deadline
	standby     map[*Pool]bool           // may have a StandbyPool
}

func newPoolWork() *poolWork {
	return &poolWork{unpublished: make(map[*Pool]bool), timed: make(map[*Pool]bool), standby: make(map[*Pool]bool)}
}

// invalidateView must be called when a pool's sources or its hold change.
func (p *Pool) invalidateView() { p.work.unpublished[p] = true }

// markChanged must be called when a pool's options, backends or checkers change, and when the pool is removed.
func (p *Pool) markChanged() {
	p.invalidateView()
	if p.work.unevaluated != nil {
		p.work.unevaluated[p.service] = true
	}
}

// takeUnpublished returns the sorted services whose pools were added, changed or removed since the last call.
func (w *poolWork) takeUnpublished() []plan.ServiceKey {
	keys := make([]plan.ServiceKey, 0, len(w.unpublished))
	for p := range w.unpublished {
		keys = append(keys, p.service)
	}
	w.unpublished = make(map[*Pool]bool)
	slices.SortFunc(keys, plan.ServiceKey.Compare)
	return slices.Compact(keys)
}

// deadline returns when Tick has to look at the pool, or zero.
func (p *Pool) deadline() time.Time {
	next := control.Earlier(p.next, p.staleReaders.due)
	return control.Earlier(next, control.Earlier(p.holding.due, p.rebalancing.due))
}

// schedule must be called when a pool may have a new deadline.
func (p *Pool) schedule() {
	if !p.deadline().IsZero() {
		p.work.timed[p] = true
	}
}
