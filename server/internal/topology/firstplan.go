package topology

import (
	"sync"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
)

// ApplyFirst activates the first plan. The overrides of the previous process follow renames, merges and splits as in a
// reload, and its holds follow renames. former returns the plan of that process, or nil; it is called only if there are
// overrides or holds.
func (t *Topology) ApplyFirst(to *plan.Plan, former func() *plan.Plan, now time.Time) error {
	change := sync.OnceValue(func() startChange { return findStartChange(t, former(), to) })
	if t.loop.Inherited || t.health.cluster != nil {
		t.inherited.change = change
	}
	t.inheritHolds(t.inherited.holds)
	r := renamer{t: t, overrides: t.overrides}
	if len(t.overrides.All()) > 0 {
		r.Renames = change().Renames
		t.overrides = change().overridesAfter(t.overrides, to, now)
	}
	if _, err := t.Apply(to, now); err != nil {
		return err
	}
	r.saveOverrides(now)
	return nil
}

// startChange is how the first plan differs from the plan of the previous process. It is zero if that plan is unknown.
type startChange struct {
	plan.Renames
	renamed *plan.Plan // the previous plan with the new names
}

func findStartChange(t *Topology, from, to *plan.Plan) startChange {
	if from == nil {
		return startChange{}
	}
	names := plan.FindRenames(from, to, plan.Diff(from, to), renamer{t: t}.servers)
	return startChange{names, names.Apply(from)}
}

// overridesAfter returns the overrides of the previous process with the names of a plan.
func (c startChange) overridesAfter(all *cluster.OperatorOrders, to *plan.Plan, now time.Time) *cluster.OperatorOrders {
	return renamer{Renames: c.Renames, overrides: all}.overridesAfter(c.renamed, to, now)
}

// CurrentName returns this process's name for the Service of an override or a hold, which may have the name that the
// previous process used. After ForgetFormerNames, it returns its argument.
func (t *Topology) CurrentName(service string) string {
	if t.inherited.change == nil {
		return service
	}
	return renameTarget(t.inherited.change().Renames, service)
}

// ForgetFormerNames must be called once the commands from before this process's start have arrived. Other services may
// then use the names.
func (t *Topology) ForgetFormerNames() { t.inherited.change = nil }
