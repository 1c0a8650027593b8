package topology

import (
	"context"
	"slices"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// source is a discovery source or a provider of a pool. Only the control goroutine uses it.
type source struct {
	plan      plan.Source
	resolver  *discovery.Resolver // nil unless the source uses DNS
	result    []upstream.Endpoint // backends in the last result
	previous  []upstream.Endpoint // backends before the results without a healthy server; otherwise empty
	kept      []upstream.Endpoint // the previous backends that stay in use
	inherited bool                // result comes from a replaced source, the predecessor or dnsResults
	restored  bool                // an inherited result comes from dnsResults
	exact     bool                // servers that a result omits have stopped, so none is kept
	status    discovery.Status    // from the last update
	refresh   func()              // starts a lookup at once; nil if not supported
	cancel    context.CancelFunc  // nil if the source is stopped or is a provider
	done      chan struct{}
	shown     *SourceView // as last published; nil if it has to be built again
}

// awaitsFirstLookup reports whether the source is running and has not finished a lookup, successful or not.
func (s *source) awaitsFirstLookup() bool {
	return s.cancel != nil && s.status.Outcome == discovery.NotAttempted
}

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

// stop stops the source and keeps its result.
func (s *source) stop() {
	if s.cancel != nil {
		s.cancel()
		<-s.done
		s.cancel = nil
	}
}

// ProvidedServers is what a provider last reported for one service.
type ProvidedServers struct {
	Endpoints []upstream.Endpoint
	Exact     bool      // a server that is missing has certainly stopped
	QueriedAt time.Time // when the provider was queried
}

// UpdateProvidedServers gives the pools of some services the servers that providers have reported. lookup receives a
// pool's current servers, and returns false to leave the pool unchanged. If a pool has changed, beforePublish is called
// before the new view is published.
func (t *Topology) UpdateProvidedServers(services []plan.ServiceKey,
	lookup func(plan.ProvidedService, []upstream.Endpoint) (ProvidedServers, bool), now time.Time, beforePublish func(),
) {
	var changes []sourceChange
	for _, key := range services {
		p := t.pools[key]
		if p == nil {
			continue
		}
		for _, s := range p.sources {
			if s.plan.Provided == nil {
				continue
			}
			servers, ok := lookup(*s.plan.Provided, s.result)
			if !ok {
				continue
			}
			if s.exact = servers.Exact; slices.Equal(servers.Endpoints, s.result) {
				continue
			}
			u := discovery.Update{Endpoints: servers.Endpoints, Status: discovery.Status{
				Source: s.plan.Provided.Provider, Outcome: discovery.OK, Asked: servers.QueriedAt, Answered: now,
			}}
			if len(servers.Endpoints) == 0 {
				u.Status.Outcome = discovery.Empty
			}
			changes = append(changes, t.updateSource(p, s, u, now))
		}
	}
	if len(changes) == 0 {
		return
	}
	slices.SortFunc(changes, func(a, b sourceChange) int { return a.key.Compare(b.key) })
	for _, c := range changes {
		t.logSourceChange(c)
	}
	beforePublish()
	t.Publish()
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
		defer t.primaries.updateRoles(p, t.plan.Pool(p.service))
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

// endDiscovery stops making clients wait once all sources have finished their first lookup.
func (p *Pool) endDiscovery(now time.Time) {
	if o := p.Options(); o.Discovering && !slices.ContainsFunc(p.sources, (*source).awaitsFirstLookup) {
		o.Discovering = false
		p.setOptions(o, now)
	}
}

// awaitsDiscovery reports whether clients should wait for the pool's first lookups. Datagrams cannot be queued that
// long.
func (p *Pool) awaitsDiscovery(want *plan.Pool) bool {
	if len(p.sources) == 0 { // they have not started yet
		return p.service.Protocol != plan.UDP &&
			slices.ContainsFunc(want.Sources, func(s plan.Source) bool { return s.Provided == nil })
	}
	return p.service.Protocol != plan.UDP && slices.ContainsFunc(p.sources, (*source).awaitsFirstLookup)
}

// refill gives a pool the current backends of its sources.
func (t *Topology) refill(p *Pool, s *source, now time.Time) sourceChange {
	c := sourceChange{key: p.service, source: s, before: s.status, changed: true}
	want := t.plan.Pool(p.service)
	before := plan.AddrSet(endpointsOf(p.backends))
	_, removed := t.fill(p, want, p.endpoints(want.Endpoints), now)
	for _, b := range p.backends {
		if !before[b.live.Addr()] {
			c.added = append(c.added, upstream.Show(b.live.Addr()))
		}
	}
	for _, b := range removed {
		c.removed = append(c.removed, upstream.Show(b.live.Addr()))
		t.drains.drain(b, now)
	}
	c.total = len(p.backends)
	if want.Check != nil {
		t.updateChecks(p, want, now)
	}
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

// discovers reports whether the pool has a source other than a provider.
func (p *Pool) discovers() bool {
	return slices.ContainsFunc(p.sources, func(s *source) bool { return s.plan.Provided == nil })
}

// Pending implements control.Waiter. It returns the discovery sources that have not finished their first lookup.
func (t *Topology) Pending() (waiting []string) {
	for p, s := range t.sources {
		if s.awaitsFirstLookup() {
			waiting = append(waiting, "service "+p.service.Name+": waiting for discovery ("+s.plan.Name()+")")
		}
	}
	return append(waiting, t.plugins.Pending()...)
}

// sources yields all sources with their pools, sorted by pool.
func (t *Topology) sources(yield func(*Pool, *source) bool) {
	for _, p := range t.sorted {
		for _, s := range p.sources {
			if !yield(p, s) {
				return
			}
		}
	}
}
