package topology

import (
	"maps"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
)

// After a merge or split, a service has clients of other services; see plan.Takeover. It also gets their primaries,
// fences, overrides and holds, so that these clients reach no server that was closed to them.

// takeovers lists, for each service, the pools whose clients it gets.
type takeovers map[plan.ServiceKey][]*Pool

// newTakeovers must be called after the renames.
func newTakeovers(t *Topology, to *plan.Plan, found []plan.Takeover) takeovers {
	all := make(takeovers)
	for _, o := range found {
		if from := t.pools[o.From]; from != nil && to.Pool(o.To) != nil {
			all[o.To] = append(all[o.To], from)
		}
	}
	return all
}

// overridesAfter returns the overrides with their new names, and with copies for the services that take over. renamed is
// the former plan with the new names.
func (r renamer) overridesAfter(renamed, to *plan.Plan, now time.Time) *cluster.OperatorOrders {
	all := make(map[plan.ServiceKey][]plan.ServiceKey)
	for _, o := range r.Takeovers {
		if renamed.Pool(o.From) != nil && to.Pool(o.To) != nil {
			all[o.To] = append(all[o.To], o.From)
		}
	}
	type setting struct {
		cluster.Target
		aspect cluster.OrderKind
	}
	byService, result := make(map[string][]cluster.OperatorOrder), make(map[setting]cluster.OperatorOrder)
	for _, o := range cluster.NewOperatorOrders("", r.renamedOverrides()).All() {
		byService[o.Service] = append(byService[o.Service], o)
		result[setting{o.Target, o.Aspect}] = o
	}
	for service, pools := range all {
		for i, from := range pools {
			// The overrides of a new name are outdated, or come from nodes that have reloaded earlier.
			isNew := i == 0 && renamed.Pool(service) == nil
			for _, o := range byService[from.String()] {
				if !o.Backend.IsValid() && (!isNew || len(pools) > 1) {
					continue // the drain of a whole entry must not stop the clients of the other entries
				}
				o.Service = service.String()
				key := setting{o.Target, o.Aspect}
				if (isNew && o.Stamp.Compare(result[key].Stamp) > 0) || (!isNew && prevails(o, result[key], now)) {
					result[key] = o
				}
			}
		}
	}
	return cluster.NewOperatorOrders("", slices.Collect(maps.Values(result)))
}

// prevails reports whether an override replaces the other service's override for the same setting in a merge.
func prevails(o, other cluster.OperatorOrder, now time.Time) bool {
	switch {
	case !o.On || !other.On:
		return o.On
	case o.Within > 0 && other.Within > 0:
		return drainDeadline(o, now).Before(drainDeadline(other, now))
	case o.Within > 0 || other.Within > 0:
		return o.Within > 0
	}
	return o.Stamp.Compare(other.Stamp) > 0
}

// copyHold gives a pool the hold that ends last. It takes effect when the pool is filled.
func (all takeovers) copyHold(p *Pool, now time.Time) {
	for _, from := range all[p.service] {
		h := from.Hold()
		if !h.Until.After(now) || !h.Until.After(p.lastHold.Until) {
			continue
		}
		h.Hold = h.After(p.lastHold.Hold, h.Stamp.Node, now) // otherwise the pool's last release could end it
		h.Service, h.For, h.Published = p.service.String(), h.Until.Sub(now), false
		p.lastHold = &h
	}
}

// takeOver changes the pools that get other clients. It runs before new pools start their health checks.
func (a *applier) takeOver() {
	for _, service := range plan.SortedKeys(a.takeovers) {
		p, want, records := a.t.pools[service], a.to.Pool(service), a.t.primaries
		a.takeovers.copyHold(p, a.now)
		a.fill(p)
		before := records.Record(service)
		for i, from := range a.takeovers[service] {
			if i == 0 && a.t.plan.Pool(service) == nil {
				records.Split(from.service, service)
			} else {
				records.Merge(from.service, service, a.to.Pool(from.service) == nil)
			}
		}
		if want.ElectsPrimary() && fencesMore(before, records.Record(service)) {
			p.stopChecks() // clients wait until the roles have been checked against the new record
		}
		if want.Check != nil {
			a.t.health.updateChecks(p, want, a.now)
		}
	}
}

// fencesMore reports whether a merged record has another primary, or a new fence for the same primary.
func fencesMore(before, merged health.PrimaryRecord) bool {
	return merged.Addr != before.Addr || slices.ContainsFunc(merged.Fences, func(f health.Fence) bool {
		return f.Addr == merged.Addr && f.Kind != health.Lifted && !slices.Contains(before.Fences, f)
	})
}
