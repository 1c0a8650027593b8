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
	"github.com/weirlb/weir/server/internal/primaries"
	"github.com/weirlb/weir/upstream"
)

// SourceManager runs the discovery sources of all pools, and decides which of their results to use.
type SourceManager struct {
	loop      *control.Loop
	host      sourceHost
	primaries *primaries.Registry
	provided  func(plan.ProvidedService) []upstream.Endpoint // see Options.Provided

	resolvers  map[string]*discovery.Resolver
	files      *discovery.Watcher // shared by all file sources
	dnsResults *dnsResults
	forwarded  forwardedPorts
	keptTimer  *time.Timer // nil unless a review of kept servers is scheduled
}

// sourceHost is what a SourceManager needs from the Topology.
type sourceHost interface {
	Plan() *plan.Plan
	Pool(plan.ServiceKey) *Pool
	View() *View
	Publish()
	sources(yield func(*Pool, *source) bool)
	refill(p *Pool, s *source, now time.Time) sourceChange
}

func newSourceManager(loop *control.Loop, host sourceHost, registry *primaries.Registry) *SourceManager {
	return &SourceManager{
		loop:       loop,
		host:       host,
		primaries:  registry,
		resolvers:  make(map[string]*discovery.Resolver),
		files:      &discovery.Watcher{Failed: control.WarnPolling(loop.Log, "discovery files")},
		dnsResults: newDNSResults(loop, host.View),
	}
}

// start reads the saved DNS results, and keeps them current.
func (m *SourceManager) start(stateDir string) { m.dnsResults.start(stateDir, m.stopWaiting) }

// startSource starts a source, whose results are applied on the control goroutine.
func (m *SourceManager) startSource(p *Pool, s *source) error {
	provider, err := s.plan.NewProvider(s.resolver, m.files)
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
			m.loop.Send(ctx, func() {
				if change, ok := m.applySourceUpdate(p, s, u, time.Now()); ok {
					m.finishSourceChange(change)
					m.dnsResults.noteLookup(s)
				}
			})
		})
	}()
	return nil
}

// finishSourceChange logs and publishes the effect of a source's result.
func (m *SourceManager) finishSourceChange(change sourceChange) {
	m.logSourceChange(change)
	if change.isVisible() {
		m.host.Publish()
	}
}

// applySourceUpdate applies a source's result to its pool. It returns false if the source has been removed.
func (m *SourceManager) applySourceUpdate(p *Pool, s *source, u discovery.Update, now time.Time) (
	c sourceChange, ok bool) {
	if m.host.Pool(p.service) != p || !slices.Contains(p.sources, s) {
		return c, false
	}
	return m.updateSource(p, s, u, now), true
}

// updateSource applies the result of one of a pool's sources.
func (m *SourceManager) updateSource(p *Pool, s *source, u discovery.Update, now time.Time) (c sourceChange) {
	p.invalidateView()
	p.refreshed = false
	p.outdated.Store(false)
	if s.awaitsFirstLookup() || p.lookupWanted.Load() { // elections wait for these lookups, even if they change nothing
		defer p.updateRoles(m.primaries, m.host.Plan().Pool(p.service))
	}
	before := s.status
	c = sourceChange{key: p.service, source: s, before: before}
	s.status = u.Status
	s.ttl.note(u.Status)
	// The first empty results may be errors, so inherited backends survive them. A file yields only one result.
	early := u.Status.Counters.Empty < 2 || (s.resolver != nil && now.Before(s.heldUntil))
	firstEmpty := s.plan.File == "" && u.Status.Outcome == discovery.Empty && early
	defer p.endDiscovery(now)
	if u.Status.Answered.IsZero() && s.resolver != nil && m.restoreSaved(p, s, now) {
		c = m.host.refill(p, s, now)
		c.before = before
	}
	if u.Status.Answered.IsZero() || (s.inherited && firstEmpty) {
		return c
	}
	s.twins = pairTwins(u.Endpoints)
	set := s.plan.WithOptions(u.Endpoints)
	s.inherited = false
	for _, e := range set {
		delete(s.adopted, e.Addr)
	}
	if s.lastFound == nil { // the first result may equal the known or inherited servers
		s.lastFound = s.result
	}
	if slices.Equal(set, s.result) {
		return c
	}
	first := len(s.previous) == 0
	if first {
		s.previous = s.result
	}
	s.result = set
	s.updateKept(p, now)
	if len(s.previous) > 0 {
		m.scheduleReview()
	}
	c = m.host.refill(p, s, now)
	c.before, c.kept = before, first && len(s.kept) > 0
	return c
}

// logSourceChange logs changed backends, and a source that starts or stops failing. A result that is held back because
// it omits backends without confirmation counts as a partial failure.
func (m *SourceManager) logSourceChange(c sourceChange) {
	status := c.source.status
	log := m.loop.Log.With("service", c.key.Name, "source", c.source.plan.Name())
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
func (m *SourceManager) updateSources(p *Pool, want *plan.Pool, listed []upstream.Endpoint) {
	p.invalidateView()
	before := p.sources
	p.sources = nil
	var fresh []*source
	for _, planned := range want.Sources {
		resolver := m.resolvers[planned.Resolver]
		s := takeSource(&before, planned, resolver)
		if s == nil {
			s = &source{plan: planned, resolver: resolver, result: m.knownEndpoints([]plan.Source{planned})}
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
			s.adopted = plan.AddrSet(s.result)
		}
		if err := m.startSource(p, s); err != nil { // unreachable: Compile has created a source from the same values
			m.loop.Log.Error("cannot start discovery source", "service", p.service.Name, "error", err)
		}
	}
}

// knownEndpoints returns the backends that need no lookup: the servers of providers, and names that this host resolves
// without DNS, such as localhost.
func (m *SourceManager) knownEndpoints(plans []plan.Source) (known []upstream.Endpoint) {
	for _, p := range plans {
		switch {
		case p.Provided != nil:
			known = append(known, m.provided(*p.Provided)...)
		case p.Host != nil:
			known = append(known, p.WithOptions(m.resolvers[p.Resolver].OwnHost(p.Host.Options))...)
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
			s.lastFound = p.WithOptions(s.lastFound)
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
func (m *SourceManager) reviewKept() {
	m.keptTimer = nil
	now := time.Now()
	for p, s := range m.host.sources {
		if len(s.previous) == 0 {
			continue
		}
		before := s.kept
		s.updateKept(p, now)
		if !slices.Equal(before, s.kept) {
			m.finishSourceChange(m.host.refill(p, s, now))
		}
	}
	m.scheduleReview()
}

// serverUp reviews kept servers at once, so that clients do not alternate between them and their successors.
func (m *SourceManager) serverUp(p *Pool) {
	keeps := func(s *source) bool { return len(s.kept) > 0 }
	if m.keptTimer != nil && slices.ContainsFunc(p.sources, keeps) && m.keptTimer.Stop() {
		m.keptTimer.Reset(0)
	}
}

// scheduleReview schedules reviewKept if any source has kept servers.
func (m *SourceManager) scheduleReview() {
	if m.keptTimer != nil {
		return
	}
	for _, s := range m.host.sources {
		if len(s.previous) > 0 {
			m.keptTimer = time.AfterFunc(keptInterval, func() { m.loop.Call(m.reviewKept) })
			return
		}
	}
}

// Confirm accepts the last results of a service's sources, and returns how many kept servers this removes. It
// must not be called on the control goroutine.
func (m *SourceManager) Confirm(want admin.ConfirmSources) (removed int, err error) {
	err = fmt.Errorf("%w: no service with discovery is named %s", admin.ErrNoSuch, want.Service)
	now := time.Now()
	done := m.loop.Call(func() {
		for p, s := range m.host.sources {
			if !p.service.Matches(want.Service, want.Protocol) {
				continue
			}
			err = nil
			if len(s.previous) > 0 {
				s.previous, s.kept = nil, nil
				c := m.host.refill(p, s, now)
				removed += len(c.removed)
				m.finishSourceChange(c)
			}
		}
	})
	if !done {
		return 0, control.ErrStopping
	}
	if err == nil {
		m.loop.Settle(m.loop.Context())
		m.loop.Log.Info("discovery results confirmed", "service", want.Service, "removed", removed, "by", want.By)
		text := fmt.Sprintf("discovery results confirmed; %d servers removed", removed)
		m.loop.Events.Info(admin.Event{Kind: "order", Service: want.Service, Text: text, By: want.By})
	}
	return removed, err
}

// stopWaiting treats the unfinished first lookups of the sources with a saved result as failed. The lookups continue.
func (m *SourceManager) stopWaiting() {
	now := time.Now()
	silent := discovery.Status{Outcome: discovery.Failed, Asked: now, Error: "no response within " + dnsPatience.String()}
	for p, s := range m.host.sources {
		if _, ok := m.dnsResults.find(m.host.Plan(), s, now); ok && s.awaitsFirstLookup() {
			m.logSourceChange(m.updateSource(p, s, discovery.Update{Status: silent}, now))
		}
	}
	m.host.Publish()
}

// restoreSaved gives a source whose lookups have all failed its saved result, and removes that result after maxStale. It
// reports whether the source's result has changed.
func (m *SourceManager) restoreSaved(p *Pool, s *source, now time.Time) (changed bool) {
	saved, ok := m.dnsResults.find(m.host.Plan(), s, now)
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
			time.AfterFunc(left, func() { m.loop.Call(func() { m.expireSaved(p, s) }) })
		}
	}
	changed = !slices.Equal(set, s.result)
	s.result = set
	s.restored, s.inherited = true, len(set) > 0
	s.status.Stale, s.status.Held = s.inherited, s.inherited
	return changed
}

// expireSaved applies maxStale between two lookups.
func (m *SourceManager) expireSaved(p *Pool, s *source) {
	if !s.status.Answered.IsZero() {
		return
	}
	if change, ok := m.applySourceUpdate(p, s, discovery.Update{Status: s.status}, time.Now()); ok {
		m.finishSourceChange(change)
	}
}
