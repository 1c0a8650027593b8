package server

import (
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/upstream"
)

// sourceUpdate is a result of a source.
type sourceUpdate struct {
	source *source
	update discovery.Update
}

// sendSourceUpdate passes a source's result to Run's goroutine.
func (s *Server) sendSourceUpdate(ctx context.Context, from *source, u discovery.Update) {
	select {
	case s.sourceUpdates <- sourceUpdate{from, u}:
	case <-ctx.Done():
	}
}

func (s *Server) handleSourceUpdate(f sourceUpdate) {
	change, ok := s.applySourceUpdate(f.source, f.update, time.Now())
	if !ok {
		return
	}
	s.finishSourceChange(change)
	s.scheduleReview()
}

// finishSourceChange logs and publishes the effect of a source's result.
func (s *Server) finishSourceChange(change sourceChange) {
	s.logSourceChange(change)
	if change.isVisible() {
		s.publish()
	}
}

// sourceChange is the effect of a source's result.
type sourceChange struct {
	key            string // of the pool
	source         *source
	before         discovery.Status
	added, removed []string // addresses of backends
	changed        bool     // backends or their options have changed
	kept           bool     // from now on, servers stay in use that the result lacks
	total          int
}

// isVisible reports whether the admin API would show more than a newer time.
func (c sourceChange) isVisible() bool {
	return c.changed || c.before.Outcome != c.source.status.Outcome || c.before.Error != c.source.status.Error
}

// applySourceUpdate applies a source's result to its pool. It returns false if the source has been removed.
func (t *topology) applySourceUpdate(s *source, u discovery.Update, now time.Time) (c sourceChange, ok bool) {
	key, p := t.poolOf(s)
	if p == nil {
		return c, false
	}
	return t.updateSource(key, p, s, u, now), true
}

// updateSource applies the result of a source to the pool that has it.
func (t *topology) updateSource(key string, p *pool, s *source, u discovery.Update, now time.Time) (c sourceChange) {
	p.refreshed = false
	p.outdated.Store(false)
	if s.awaitsFirstLookup() { // elections have waited for it, even if it changes nothing
		defer t.updateRoles(key, p, t.plan.pool(key))
	}
	before := s.status
	c = sourceChange{key: key, source: s, before: before}
	s.status = u.Status
	if !s.answered() || s.inherited && s.plan.file == "" && u.Status.Outcome == discovery.Empty && u.Status.Counters.Empty < 2 {
		return c // keep the backends of the replaced source: a single empty answer may be an error. A file gives only one
	}
	set := s.plan.complete(u.Endpoints)
	unchanged := slices.Equal(set, s.found)
	if s.inherited = false; unchanged {
		return c
	}
	first := len(s.former) == 0
	if first {
		s.former = s.found
	}
	s.found = set
	s.updateKept(p, now)
	c = t.refill(key, p, s, now)
	c.before, c.kept = before, first && len(s.kept) > 0
	return c
}

// refill gives a pool the backends that its sources have now.
func (t *topology) refill(key string, p *pool, s *source, now time.Time) sourceChange {
	c := sourceChange{key: key, source: s, before: s.status, changed: true}
	plan := t.plan.pool(key)
	before := addrs(endpointsOf(p.backends))
	_, removed := t.fill(p, key, plan, p.endpoints(plan.endpoints), now)
	for _, m := range p.backends {
		if !before[m.live.Addr()] {
			c.added = append(c.added, upstream.Show(m.live.Addr()))
		}
	}
	for _, m := range removed {
		c.removed = append(c.removed, upstream.Show(m.live.Addr()))
		t.drain(m, now)
	}
	c.total = len(p.backends)
	if plan.check != nil {
		t.updateRoles(key, p, plan)
		if err := p.startChecks(plan.check, t.probeCallbacks, now); err != nil {
			t.log.Error("cannot start health check", "service", key, "error", err)
		}
	}
	return c
}

// poolOf returns the pool of a source, nil if it has been removed.
func (t *topology) poolOf(s *source) (key string, p *pool) {
	for key, p := range t.pools {
		for _, other := range p.sources {
			if other == s {
				return key, p
			}
		}
	}
	return "", nil
}

// logSourceChange logs changed backends, and a source that starts or stops failing, wholly or in part. An answer that is held back
// because it lacks more than half of the backends is a failure in part.
func (s *Server) logSourceChange(c sourceChange) {
	name, _ := cutKey(c.key)
	status := c.source.status
	log := s.log.With("service", name, "source", c.source.plan.name())
	if c.kept {
		s.logKept(c)
	}
	if c.changed && (!c.kept || len(c.added)+len(c.removed) > 0) {
		log.Info("backends found", "added", c.added, "removed", c.removed, "backends", c.total)
	}
	failed, fails := c.before.Outcome == discovery.Failed, status.Outcome == discovery.Failed
	switch {
	case fails && !failed && len(c.source.found) == 0:
		log.Warn("discovery failed; no backends known yet", "error", status.Error)
	case fails && !failed:
		log.Warn("discovery failed; keeping known backends", "error", status.Error, "backends", len(c.source.found))
	case failed && !fails:
		log.Info("discovery recovered", "outcome", status.Outcome.String())
	case !fails && status.Error != "" && c.before.Error == "":
		log.Warn("discovery result is incomplete", "error", status.Error, "held", status.Held)
	case status.Outcome == discovery.Empty && c.before.Outcome == discovery.NotAttempted && c.source.plan.host != nil:
		log.Warn("host name has no address; the server is not used until it has one")
	case status.Outcome == discovery.Empty && c.before.Outcome != discovery.Empty:
		log.Warn("discovery returned no servers", "held", status.Held || c.kept)
	}
}

// updateSources replaces the sources of a pool. Sources with the same query go on. The first new one takes over the backends of the
// removed ones until it has an answer, so that the pool is not empty in the meantime. If there are none, it takes over the backends
// that were listed before.
func (t *topology) updateSources(p *pool, want *poolPlan, listed []upstream.Endpoint) {
	before, plans := p.sources, want.sources
	p.sources = nil
	var fresh []*source
	for _, plan := range plans {
		s := takeSource(&before, plan, t.resolvers[plan.resolver])
		if s == nil {
			s = &source{plan: plan, resolver: t.resolvers[plan.resolver], found: t.knownEndpoints([]sourcePlan{plan})}
			if plan.provided == nil {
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
	if len(p.endpoints(want.endpoints)) == 0 && len(discovery.Union(left...)) == 0 {
		left = append(left, listed)
	}
	for _, s := range fresh {
		if left != nil && len(s.found) == 0 {
			s.found, left = discovery.Union(left...), nil
			s.inherited = len(s.found) > 0
		}
		provider, err := s.plan.provider(s.resolver, t.files)
		if err != nil {
			t.log.Error("cannot start discovery source", "service", p.live.Service(), "error", err) // not reached: compile has created one from the same values
			continue
		}
		s.run(provider, t.onSourceUpdate)
	}
}

// takeSource removes the running source with the plan's query from a list and returns it, nil if there is none.
func takeSource(sources *[]*source, plan sourcePlan, r *discovery.Resolver) *source {
	for i, s := range *sources {
		if (s.cancel != nil || s.plan.provided != nil) && s.resolver == r && s.plan.sameQuery(plan) {
			if s.plan = plan; !s.inherited {
				s.found, s.former, s.kept = plan.complete(s.found), plan.complete(s.former), plan.complete(s.kept)
			}
			*sources = append((*sources)[:i:i], (*sources)[i+1:]...)
			return s
		}
	}
	return nil
}

// knownEndpoints returns the backends that need no lookup: those that providers have found, and those whose names this host resolves without
// DNS, such as localhost.
func (t *topology) knownEndpoints(plans []sourcePlan) (known []upstream.Endpoint) {
	for _, p := range plans {
		switch {
		case p.provided != nil:
			known = append(known, t.provided(*p.provided)...)
		case p.host != nil:
			known = append(known, p.complete(t.resolvers[p.resolver].OwnHost(p.host.options))...)
		}
	}
	return known
}

// endpoints returns the listed backends and the discovered ones. The list overrides what was discovered for the same address.
func (p *pool) endpoints(listed []upstream.Endpoint) []upstream.Endpoint {
	if len(p.sources) == 0 {
		return listed
	}
	all := [][]upstream.Endpoint{listed}
	for _, s := range p.sources {
		all = append(all, s.found)
	}
	for _, s := range p.sources {
		all = append(all, s.kept) // last: another source may have newer options for them
	}
	return discovery.Union(all...)
}

// refreshOutdated refreshes the sources of pools to whose backends connections have started to fail.
func (t *topology) refreshOutdated() {
	for _, p := range t.pools {
		if p.outdated.Load() && !p.refreshed {
			p.refreshSources()
		}
	}
}

// refreshSources looks up the backends now: one that cannot be reached may have another address.
func (p *pool) refreshSources() {
	p.refreshed = true
	for _, s := range p.sources {
		if s.refresh != nil {
			s.refresh()
		}
	}
}

// stopSources stops all sources and keeps their backends, but for those of providers, which are known at any time.
func (p *pool) stopSources() {
	for _, s := range p.sources {
		s.stop()
	}
	p.sources = slices.DeleteFunc(p.sources, func(s *source) bool { return s.plan.provided != nil })
}

// hasSources reports whether any pool uses discovery.
func (t *topology) hasSources() bool {
	for _, p := range t.pools {
		if slices.ContainsFunc(p.sources, func(s *source) bool { return s.plan.provided == nil }) {
			return true
		}
	}
	return false
}
