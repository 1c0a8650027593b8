package topology

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// startSource starts a source, whose results are applied on the control goroutine.
func (t *Topology) startSource(p *Pool, s *source) error {
	provider, err := s.plan.NewProvider(s.resolver, t.files)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel, s.done = cancel, make(chan struct{})
	if r, ok := provider.(discovery.Refresher); ok {
		s.refresh = r.Refresh
	}
	go func() {
		defer close(s.done)
		provider.Run(ctx, func(u discovery.Update) {
			t.loop.Send(ctx, func() {
				if change, ok := t.applySourceUpdate(p, s, u, time.Now()); ok {
					t.finishSourceChange(change)
					t.dnsResults.noteLookup(s)
				}
			})
		})
	}()
	return nil
}

// finishSourceChange logs and publishes the effect of a source's result.
func (t *Topology) finishSourceChange(change sourceChange) {
	t.logSourceChange(change)
	if change.isVisible() {
		t.Publish()
	}
}

// applySourceUpdate applies a source's result to its pool. It returns false if the source has been removed.
func (t *Topology) applySourceUpdate(p *Pool, s *source, u discovery.Update, now time.Time) (c sourceChange, ok bool) {
	if t.pools[p.service] != p || !slices.Contains(p.sources, s) {
		return c, false
	}
	return t.updateSource(p, s, u, now), true
}

// updateSource applies the result of one of a pool's sources.
func (t *Topology) updateSource(p *Pool, s *source, u discovery.Update, now time.Time) (c sourceChange) {
	p.invalidateView()
	p.refreshed = false
	p.outdated.Store(false)
	if s.awaitsFirstLookup() { // elections wait for the first lookup, even if it changes nothing
		defer p.updateRoles(t.primaries, t.plan.Pool(p.service))
	}
	before := s.status
	c = sourceChange{key: p.service, source: s, before: before}
	s.status = u.Status
	// A single empty result may be an error, so inherited backends survive it. A file yields only one result.
	firstEmpty := s.plan.File == "" && u.Status.Outcome == discovery.Empty && u.Status.Counters.Empty < 2
	defer p.endDiscovery(now)
	if u.Status.Answered.IsZero() && s.resolver != nil && t.dnsResults.restore(p, s, now) {
		c = t.refill(p, s, now)
		c.before = before
	}
	if u.Status.Answered.IsZero() || s.inherited && firstEmpty {
		return c
	}
	set := s.plan.WithOptions(u.Endpoints)
	s.inherited = false
	if slices.Equal(set, s.result) {
		return c
	}
	first := len(s.previous) == 0
	if first {
		s.previous = s.result
	}
	s.result = set
	if s.updateKept(p, now); len(s.previous) > 0 {
		t.scheduleReview()
	}
	c = t.refill(p, s, now)
	c.before, c.kept = before, first && len(s.kept) > 0
	return c
}

// logSourceChange logs changed backends, and a source that starts or stops failing. A result that is held back because
// it omits more than half of the backends counts as a partial failure.
func (t *Topology) logSourceChange(c sourceChange) {
	status := c.source.status
	log := t.log.With("service", c.key.Name, "source", c.source.plan.Name())
	if c.kept {
		var kept []string
		for _, e := range c.source.kept {
			kept = append(kept, upstream.Show(e.Addr))
		}
		log.Warn("discovery returned no healthy server; keeping the previous ones until it does or you confirm",
			"kept", kept, "confirm", "weir discovery confirm "+c.key.Name)
	}
	if c.changed && (!c.kept || len(c.added)+len(c.removed) > 0) {
		log.Info("discovered servers changed", "added", c.added, "removed", c.removed, "backends", c.total)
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

// updateSources replaces the sources of a pool. Sources with an unchanged query keep running. The first new source
// inherits the backends of the removed sources until it has a result, so that the pool is not empty in the meantime. If
// there are no such backends, it inherits listed, the static servers of the previous plan.
func (t *Topology) updateSources(p *Pool, want *plan.Pool, listed []upstream.Endpoint) {
	p.invalidateView()
	before := p.sources
	p.sources = nil
	var fresh []*source
	for _, planned := range want.Sources {
		resolver := t.resolvers[planned.Resolver]
		s := takeSource(&before, planned, resolver)
		if s == nil {
			s = &source{plan: planned, resolver: resolver, result: t.knownEndpoints([]plan.Source{planned})}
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
		if err := t.startSource(p, s); err != nil { // unreachable: Compile has created a source from the same values
			t.log.Error("cannot start discovery source", "service", p.service.Name, "error", err)
		}
	}
}

// knownEndpoints returns the backends that need no lookup: the servers of providers, and names that this host resolves
// without DNS, such as localhost.
func (t *Topology) knownEndpoints(plans []plan.Source) (known []upstream.Endpoint) {
	for _, p := range plans {
		switch {
		case p.Provided != nil:
			known = append(known, t.options.Provided(*p.Provided)...)
		case p.Host != nil:
			known = append(known, p.WithOptions(t.resolvers[p.Resolver].OwnHost(p.Host.Options))...)
		}
	}
	return known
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

// takeSource removes the running source with the plan's query from a list and returns it, or returns nil.
func takeSource(sources *[]*source, p plan.Source, r *discovery.Resolver) *source {
	for i, s := range *sources {
		if (s.cancel != nil || s.plan.Provided != nil) && s.resolver == r && s.plan.SameQuery(p) {
			s.plan, s.shown = p, nil
			if !s.inherited || s.restored {
				s.result, s.previous, s.kept = p.WithOptions(s.result), p.WithOptions(s.previous), p.WithOptions(s.kept)
			}
			*sources = append((*sources)[:i:i], (*sources)[i+1:]...)
			return s
		}
	}
	return nil
}

// reviewKept removes the kept servers that are no longer needed, and repeats while any are left.
func (t *Topology) reviewKept() {
	t.keptTimer = nil
	now := time.Now()
	for p, s := range t.sources {
		if len(s.previous) == 0 {
			continue
		}
		before := s.kept
		if s.updateKept(p, now); !slices.Equal(before, s.kept) {
			t.finishSourceChange(t.refill(p, s, now))
		}
	}
	t.scheduleReview()
}

// scheduleReview schedules reviewKept if any source has kept servers.
func (t *Topology) scheduleReview() {
	if t.keptTimer != nil {
		return
	}
	for _, p := range t.sorted {
		if slices.ContainsFunc(p.sources, func(s *source) bool { return len(s.previous) > 0 }) {
			t.keptTimer = time.AfterFunc(keptInterval, func() { t.loop.Call(t.reviewKept) })
			return
		}
	}
}

// ConfirmSources accepts the last results of a service's sources, and returns how many kept servers this removes. It
// must not be called on the control goroutine.
func (t *Topology) ConfirmSources(want admin.ConfirmSources) (removed int, err error) {
	err = fmt.Errorf("%w: no service with discovery is named %s", admin.ErrNoSuch, want.Service)
	now := time.Now()
	done := t.loop.Call(func() {
		for p, s := range t.sources {
			if !p.service.Matches(want.Service, want.Protocol) {
				continue
			}
			err = nil
			if len(s.previous) > 0 {
				s.previous, s.kept = nil, nil
				c := t.refill(p, s, now)
				removed += len(c.removed)
				t.finishSourceChange(c)
			}
		}
	})
	if !done {
		return 0, control.ErrStopping
	}
	if err == nil {
		t.loop.Settle(t.loop.Context())
		t.log.Info("discovery results confirmed", "service", want.Service, "removed", removed, "by", want.By)
		text := fmt.Sprintf("discovery results confirmed; %d servers removed", removed)
		t.loop.Events.Info(admin.Event{Kind: "order", Service: want.Service, Text: text, By: want.By})
	}
	return removed, err
}

// stopWaiting treats the unfinished first lookups of the sources with a saved result as failed. The lookups continue.
func (r *dnsResults) stopWaiting() {
	t, now := r.topology, time.Now()
	silent := discovery.Status{Outcome: discovery.Failed, Asked: now, Error: "no response within " + dnsPatience.String()}
	for p, s := range t.sources {
		if _, ok := r.find(s, now); ok && s.awaitsFirstLookup() {
			t.logSourceChange(t.updateSource(p, s, discovery.Update{Status: silent}, now))
		}
	}
	t.Publish()
}

// restore gives a source whose lookups have all failed its saved result, and removes that result after maxStale. It
// reports whether the source's result has changed.
func (r *dnsResults) restore(p *Pool, s *source, now time.Time) (changed bool) {
	saved, ok := r.find(s, now)
	if !ok {
		return false
	}
	var set []upstream.Endpoint
	for _, e := range saved.Servers {
		set = append(set, upstream.Endpoint{Addr: e.Address, Name: e.Name, Weight: e.Weight, Priority: e.Priority})
	}
	set = s.plan.WithOptions(set)
	if !s.restored && len(s.result) > 0 && !slices.Equal(set, s.result) {
		return false // the servers from an upgrade or a reload are more recent
	}
	if limit := s.plan.MaxStale(); limit > 0 {
		left := limit - now.Sub(saved.Answered).Abs()
		if left <= 0 {
			set = nil
		} else if now.Add(left).Before(s.status.Next) {
			time.AfterFunc(left, func() { r.topology.loop.Call(func() { r.expire(p, s) }) })
		}
	}
	changed = !slices.Equal(set, s.result)
	s.result = set
	s.restored, s.inherited = true, len(set) > 0
	s.status.Stale, s.status.Held = s.inherited, s.inherited
	return changed
}

// expire applies maxStale between two lookups.
func (r *dnsResults) expire(p *Pool, s *source) {
	if !s.status.Answered.IsZero() {
		return
	}
	if change, ok := r.topology.applySourceUpdate(p, s, discovery.Update{Status: s.status}, time.Now()); ok {
		r.topology.finishSourceChange(change)
	}
}
