package topology

import (
	"context"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Overrides returns the operators' drains and weights.
func (t *Topology) Overrides() *cluster.OperatorOrders { return t.overrides }

// SetOverrides replaces the drains and weights. They take effect with ApplyOverrides or ApplyAllOverrides.
func (t *Topology) SetOverrides(o *cluster.OperatorOrders) { t.overrides = o }

// HasOverride reports whether a backend has an active override.
func (t *Topology) HasOverride(service string, addr netip.AddrPort) bool {
	return slices.ContainsFunc(t.overrides.All(), func(c cluster.OperatorOrder) bool {
		return c.On && c.Service == service && c.Backend == netip.AddrPortFrom(addr.Addr().Unmap(), addr.Port())
	})
}

// ApplyAllOverrides applies the active overrides to all services.
func (t *Topology) ApplyAllOverrides() {
	t.overrideFile.update(t)
	for _, p := range t.pools {
		t.applyPoolOverrides(p, time.Now())
	}
	t.applyWeights(t.plan.WeightedKeys(), time.Now())
}

// ApplyOverrides applies the active overrides for the Service of a cluster.Target, if it exists: to the backends of its
// pool, or to its share of a weighted service.
func (t *Topology) ApplyOverrides(target string) {
	t.overrideFile.update(t)
	service, _, isPart := cluster.CutPart(target)
	switch key := plan.ParseServiceKey(service); {
	case isPart && t.plan.WeightedChildren(key) != nil:
		t.applyWeights([]plan.ServiceKey{key}, time.Now())
	case !isPart && t.pools[key] != nil:
		t.applyPoolOverrides(t.pools[key], time.Now())
	}
}

func (t *Topology) applyPoolOverrides(p *Pool, now time.Time) {
	want := t.plan.Pool(p.service)
	t.fill(p, t.plan, p.endpoints(want.Endpoints), now) // backends are neither added nor removed
	t.drains.startTimedDrains(p.service, now)
}

// overriddenChildren returns the children of a weighted service with the operators' weights.
func (t *Topology) overriddenChildren(key plan.ServiceKey, children []plan.Child) []plan.Child {
	endpoints := make([]upstream.Endpoint, len(children))
	for i, c := range children {
		endpoints[i].Weight = c.Weight
	}
	t.overrideWeights(endpoints, func(i int) string { return cluster.PartOf(key.String(), children[i].Service) })
	children = slices.Clone(children)
	for i := range children {
		children[i].Weight = endpoints[i].Weight
	}
	return children
}

// applyWeights applies the operators' weights to some weighted services.
func (t *Topology) applyWeights(keys []plan.ServiceKey, now time.Time) {
	var steps []plan.Step
	for _, user := range t.plan.Dependents(keys) {
		steps = append(steps, plan.Step{Kind: plan.SetChooser, Key: user})
	}
	a := newApplier(t, t.plan, steps, now)
	for _, s := range steps {
		a.commit(s)
	}
	for _, key := range keys {
		if key.Protocol == plan.HTTP {
			a.updateHTTPService(key.Name)
		}
	}
}

// ServingPools appends the pools that can get a service's clients. It skips mirrors and children without weight.
func (t *Topology) ServingPools(pools []*Pool, key plan.ServiceKey) []*Pool {
	if p := t.pools[key]; p != nil {
		if slices.Contains(pools, p) {
			return pools
		}
		return append(pools, p)
	}
	children := t.plan.ChildKeys(key)
	weights := t.overriddenChildren(key, t.plan.WeightedChildren(key))
	if key.Protocol == plan.HTTP {
		switch s := t.plan.HTTP.Services[key.Name]; {
		case s.Mirroring != nil:
			children = children[:1]
		case s.HighestRandomWeight != nil:
			weights = s.HighestRandomWeight
		}
	}
	for i, child := range children {
		if len(weights) == 0 || weights[i].Weight > 0 {
			pools = t.ServingPools(pools, child)
		}
	}
	return pools
}

// overrideWeights applies the operators' weights and shares. service returns an endpoint's cluster.Target.Service.
func (t *Topology) overrideWeights(endpoints []upstream.Endpoint, service func(i int) string) {
	shares := make([]int, len(endpoints))
	for i := range endpoints {
		if o := t.overrides.Order(service(i), endpoints[i].Addr); o.Weighed {
			endpoints[i].Weight, shares[i] = o.Weight, o.Share
		}
	}
	applyShares(endpoints, shares)
}

// WeightForShare converts an override's share to a weight, for nodes of releases without shares. With this weight the
// backend gets at most the share. Such nodes ignore overrides for the children of a weighted service.
func (t *Topology) WeightForShare(key plan.ServiceKey, o cluster.OperatorOrder) int {
	p, others, priority := t.pools[key], 0, 0
	if p == nil {
		return 1
	}
	endpoints := p.endpoints(t.plan.Pool(key).Endpoints)
	for _, e := range endpoints {
		if e.Addr == o.Backend {
			priority = e.Priority
		}
	}
	for _, e := range endpoints {
		if e.Addr == o.Backend || e.Priority != priority {
			continue
		}
		if by := t.overrides.Order(o.Service, e.Addr); by.Weighed {
			e.Weight = by.Weight
		}
		others += max(e.Weight, 0)
	}
	return weightBelow(o.Share, others)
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
