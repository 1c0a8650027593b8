package topology

import (
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// sendSourceUpdate passes a source's result to the control goroutine.
func (t *Topology) sendSourceUpdate(ctx context.Context, from *source, u discovery.Update) {
	t.loop.Send(ctx, func() {
		if change, ok := t.applySourceUpdate(from, u, time.Now()); ok {
			t.finishSourceChange(change)
			t.scheduleReview()
		}
	})
}

// finishSourceChange logs and publishes the effect of a source's result.
func (t *Topology) finishSourceChange(change sourceChange) {
	t.logSourceChange(change)
	if change.isVisible() {
		t.Publish()
	}
}

// sourceChange is the effect of a source's result.
type sourceChange struct {
	key            plan.ServiceKey // identifies the pool
	source         *source
	before         discovery.Status
	added, removed []string // addresses of backends
	changed        bool     // backends or their options have changed
	kept           bool     // servers that the result omits are kept from now on
	total          int
}

// isVisible reports whether the admin API would show more than a newer time.
func (c sourceChange) isVisible() bool {
	return c.changed || c.before.Outcome != c.source.status.Outcome || c.before.Error != c.source.status.Error
}

// applySourceUpdate applies a source's result to its pool. It returns false if the source has been removed.
func (t *Topology) applySourceUpdate(s *source, u discovery.Update, now time.Time) (c sourceChange, ok bool) {
	p := t.poolOf(s)
	if p == nil {
		return c, false
	}
	return t.updateSource(p, s, u, now), true
}

// updateSource applies the result of one of a pool's sources.
func (t *Topology) updateSource(p *Pool, s *source, u discovery.Update, now time.Time) (c sourceChange) {
	p.refreshed = false
	p.outdated.Store(false)
	if s.awaitsFirstLookup() { // elections wait for the first lookup, even if it changes nothing
		defer t.primaries.updateRoles(p, t.plan.Pool(p.service))
	}
	before := s.status
	c = sourceChange{key: p.service, source: s, before: before}
	s.status = u.Status
	if !s.answered() || s.inherited && s.plan.File == "" && u.Status.Outcome == discovery.Empty && u.Status.Counters.Empty < 2 {
		return c // keep the replaced source's backends: a single empty result may be an error, but a file has only one
	}
	set := s.plan.Complete(u.Endpoints)
	unchanged := slices.Equal(set, s.result)
	if s.inherited = false; unchanged {
		return c
	}
	first := len(s.previous) == 0
	if first {
		s.previous = s.result
	}
	s.result = set
	s.updateKept(p, now)
	c = t.refill(p, s, now)
	c.before, c.kept = before, first && len(s.kept) > 0
	return c
}

// refill gives a pool the current backends of its sources.
func (t *Topology) refill(p *Pool, s *source, now time.Time) sourceChange {
	c := sourceChange{key: p.service, source: s, before: s.status, changed: true}
	want := t.plan.Pool(p.service)
	before := plan.AddrSet(endpointsOf(p.backends))
	_, removed := t.fill(p, want, p.endpoints(want.Endpoints), now)
	for _, m := range p.backends {
		if !before[m.live.Addr()] {
			c.added = append(c.added, upstream.Show(m.live.Addr()))
		}
	}
	for _, m := range removed {
		c.removed = append(c.removed, upstream.Show(m.live.Addr()))
		t.drains.drain(m, now)
	}
	c.total = len(p.backends)
	if want.Check != nil {
		t.primaries.updateRoles(p, want)
		if err := p.startChecks(want.Check, t.probes, now); err != nil {
			t.log.Error("cannot start health check", "service", p.live.Service(), "error", err)
		}
	}
	return c
}

// poolOf returns the pool of a source, nil if it has been removed.
func (t *Topology) poolOf(s *source) *Pool {
	for _, p := range t.pools {
		if slices.Contains(p.sources, s) {
			return p
		}
	}
	return nil
}

// logSourceChange logs changed backends, and a source that starts or stops failing. A result that is held back because it omits more than half of the backends counts as a partial failure.
func (t *Topology) logSourceChange(c sourceChange) {
	status := c.source.status
	log := t.log.With("service", c.key.Name, "source", c.source.plan.Name())
	if c.kept {
		t.logKept(c)
	}
	if c.changed && (!c.kept || len(c.added)+len(c.removed) > 0) {
		log.Info("backends found", "added", c.added, "removed", c.removed, "backends", c.total)
	}
	failed, fails := c.before.Outcome == discovery.Failed, status.Outcome == discovery.Failed
	switch {
	case fails && !failed && len(c.source.result) == 0:
		log.Warn("discovery failed; no backends known yet", "error", status.Error)
	case fails && !failed:
		log.Warn("discovery failed; keeping known backends", "error", status.Error, "backends", len(c.source.result))
	case failed && !fails:
		log.Info("discovery recovered", "outcome", status.Outcome.String())
	case !fails && status.Error != "" && c.before.Error == "":
		log.Warn("discovery result is incomplete", "error", status.Error, "held", status.Held)
	case status.Outcome == discovery.Empty && c.before.Outcome == discovery.NotAttempted && c.source.plan.Host != nil:
		log.Warn("host name has no address; the server is not used until it has one")
	case status.Outcome == discovery.Empty && c.before.Outcome != discovery.Empty:
		log.Warn("discovery returned no servers", "held", status.Held || c.kept)
	}
}

// updateSources replaces the sources of a pool. Sources with an unchanged query keep running. The first new source inherits the backends of the removed sources until it has a result, so that the pool is not empty in the meantime. If there are no such backends, it inherits listed, the static servers of the previous plan.
func (t *Topology) updateSources(p *Pool, want *plan.Pool, listed []upstream.Endpoint) {
	before, plans := p.sources, want.Sources
	p.sources = nil
	var fresh []*source
	for _, planned := range plans {
		s := takeSource(&before, planned, t.resolvers[planned.Resolver])
		if s == nil {
			s = &source{plan: planned, resolver: t.resolvers[planned.Resolver], result: t.knownEndpoints([]plan.Source{planned})}
			if planned.Provided == nil {
				fresh = append(fresh, s)
			}
		}
		p.sources = append(p.sources, s)
	}
	var left [][]upstream.Endpoint
	for _, s := range before {
		s.stop()
		left = append(left, s.endpoints())
	}
	if len(p.endpoints(want.Endpoints)) == 0 && len(discovery.Union(left...)) == 0 {
		left = append(left, listed)
	}
	for _, s := range fresh {
		if left != nil && len(s.result) == 0 {
			s.result, left = discovery.Union(left...), nil
			s.inherited = len(s.result) > 0
		}
		provider, err := s.plan.NewProvider(s.resolver, t.files)
		if err != nil {
			t.log.Error("cannot start discovery source", "service", p.live.Service(), "error", err) // not reached: compile has created one from the same values
			continue
		}
		s.run(provider, t.sendSourceUpdate)
	}
}

// takeSource removes the running source with the plan's query from a list and returns it, or returns nil.
func takeSource(sources *[]*source, p plan.Source, r *discovery.Resolver) *source {
	for i, s := range *sources {
		if (s.cancel != nil || s.plan.Provided != nil) && s.resolver == r && s.plan.SameQuery(p) {
			if s.plan = p; !s.inherited {
				s.result, s.previous, s.kept = p.Complete(s.result), p.Complete(s.previous), p.Complete(s.kept)
			}
			*sources = append((*sources)[:i:i], (*sources)[i+1:]...)
			return s
		}
	}
	return nil
}

// knownEndpoints returns the backends that need no lookup: the servers of providers, and names that this host resolves without DNS, such as localhost.
func (t *Topology) knownEndpoints(plans []plan.Source) (known []upstream.Endpoint) {
	for _, p := range plans {
		switch {
		case p.Provided != nil:
			known = append(known, t.options.Provided(*p.Provided)...)
		case p.Host != nil:
			known = append(known, p.Complete(t.resolvers[p.Resolver].OwnHost(p.Host.Options))...)
		}
	}
	return known
}

// endpoints returns the listed and the discovered backends. For the same address, the listed backend takes precedence.
func (p *Pool) endpoints(listed []upstream.Endpoint) []upstream.Endpoint {
	if len(p.sources) == 0 {
		return listed
	}
	all := [][]upstream.Endpoint{listed}
	for _, s := range p.sources {
		all = append(all, s.result)
	}
	for _, s := range p.sources {
		all = append(all, s.kept) // last: another source may have newer options for them
	}
	return discovery.Union(all...)
}

// refreshOutdated refreshes the sources of pools to whose backends connections have started to fail.
func (t *Topology) refreshOutdated() {
	for _, p := range t.pools {
		if p.outdated.Load() && !p.refreshed {
			p.RefreshSources()
		}
	}
}

// RefreshSources repeats the lookups now, because an unreachable backend may have a new address.
func (p *Pool) RefreshSources() {
	p.refreshed = true
	for _, s := range p.sources {
		if s.refresh != nil {
			s.refresh()
		}
	}
}

// stopSources stops all sources and keeps their backends. It drops providers' sources, whose servers are always known.
func (p *Pool) stopSources() {
	for _, s := range p.sources {
		s.stop()
	}
	p.sources = slices.DeleteFunc(p.sources, func(s *source) bool { return s.plan.Provided != nil })
}

// hasSources reports whether any pool has a source other than a provider.
func (t *Topology) hasSources() bool {
	for _, p := range t.pools {
		if slices.ContainsFunc(p.sources, func(s *source) bool { return s.plan.Provided == nil }) {
			return true
		}
	}
	return false
}

// Pending implements control.Waiter. It returns the discovery sources that have not finished their first lookup.
func (t *Topology) Pending() (waiting []string) {
	for _, key := range plan.SortedKeys(t.pools) {
		for _, s := range t.pools[key].sources {
			if s.status.Outcome == discovery.NotAttempted && s.cancel != nil {
				waiting = append(waiting, "service "+key.Name+": waiting for discovery ("+s.plan.Name()+")")
			}
		}
	}
	return waiting
}
