package topology

import (
	"sync"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
)

// ApplyFirst activates the first plan. The overrides of the previous process follow renames, merges and splits as in a
// reload. former returns the plan of that process, or nil; it is called only if there are overrides.
func (t *Topology) ApplyFirst(to *plan.Plan, former func() *plan.Plan, now time.Time) error {
	if t.loop.Inherited {
		former = sync.OnceValue(former)
		t.inherited.formerPlan = former
	}
	r := renamer{t: t, overrides: t.overrides}
	t.overrides = renameInherited(t, t.overrides, former, to, now)
	if _, err := t.Apply(to, now); err != nil {
		return err
	}
	r.saveOverrides(now)
	return nil
}

// renameInherited returns the overrides of the previous process with the names of a plan.
func renameInherited(t *Topology, all *cluster.OperatorOrders, former func() *plan.Plan, to *plan.Plan,
	now time.Time) *cluster.OperatorOrders {
	if len(all.All()) == 0 || former == nil {
		return all
	}
	from := former()
	if from == nil {
		return all
	}
	r := renamer{t: t, overrides: all}
	r.Renames = plan.FindRenames(from, to, plan.Diff(from, to), r.servers)
	return r.overridesAfter(r.Apply(from), to, now)
}
