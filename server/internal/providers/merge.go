package providers

import (
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// gatherServers is how often servers of providers are replaced at most. A thousand containers that start at once are a few changes.
const gatherServers = 50 * time.Millisecond

// mergeProvided puts the newest answers of the providers in force: servers at once, everything else by a reload, whose number is limited by
// providersThrottleDuration.
func (p *Manager) mergeProvided() {
	if p.loop.Phase().Ending() {
		return
	}
	now := time.Now()
	p.serveFound(now)
	p.reloadFound(now)
}

// mergeAt calls mergeProvided again at a time, or earlier.
func (p *Manager) mergeAt(at time.Time) {
	if p.timer != nil && !at.Before(p.due) {
		return
	}
	if p.timer != nil {
		p.timer.Stop()
	}
	p.due = at
	p.timer = time.AfterFunc(time.Until(at), func() {
		p.loop.Call(func() {
			p.timer = nil
			p.mergeProvided()
		})
	})
}

// serveFound gives the services of providers the servers that were found last.
func (p *Manager) serveFound(now time.Time) {
	f := p.found.Load()
	if f == p.served {
		return
	}
	if next := p.servedAt.Add(gatherServers); now.Before(next) {
		p.mergeAt(next)
		return
	}
	p.served, p.servedAt = f, now
	p.logLeftOut(now)
	p.topology.UpdateProvidedServers(func(service plan.ProvidedService) (topology.ProvidedServers, bool) {
		a := f.of(service.Provider)
		if a == nil {
			return topology.ProvidedServers{}, false
		}
		endpoints, known := a.servers(service)
		return topology.ProvidedServers{Endpoints: endpoints, Exact: a.exact, Asked: a.asked}, known
	}, now, p.node.Reevaluate)
}

// reloadFound puts the objects of providers in force if they have changed.
func (p *Manager) reloadFound(now time.Time) {
	interval := throttle(p.active)
	f, until := p.flapping.steady(p.found.Load(), now)
	if !until.IsZero() {
		p.mergeAt(until)
	}
	switch {
	case p.merging || sameObjects(f.Objects(), p.applied.Objects()):
		return
	case p.loop.Phase().HandingOver():
		p.host.ReloadAfterUpgrade()
		return
	}
	if next := p.reloads.next(interval); now.Before(next) {
		p.mergeAt(next)
		return
	}
	p.reloads.take(now, interval)
	p.merging = true
	p.host.ReloadProvided(f, func(apply func()) {
		if p.merging = false; apply != nil {
			p.applied = f // even if it fails, because the same results would fail again
			apply()
		}
		p.mergeProvided()
	})
}

// reloadBudget limits reloads because of providers to one in each interval. After a quiet time, ReloadBurst need not wait for that: somebody who
// starts a few containers one after the other wants to see each.
type reloadBudget struct {
	last time.Time
	owed time.Time // when all reloads so far have had their interval
}

const (
	ReloadBurst   = 4
	gatherObjects = 200 * time.Millisecond // between two of them
)

// next returns when the next reload may begin.
func (b *reloadBudget) next(interval time.Duration) time.Time {
	gathered, paid := b.last.Add(min(gatherObjects, interval)), b.owed.Add(-(ReloadBurst-1)*interval)
	if paid.After(gathered) {
		return paid
	}
	return gathered
}

// take notes that a reload begins.
func (b *reloadBudget) take(now time.Time, interval time.Duration) {
	b.last = now
	if b.owed.Before(now) {
		b.owed = now
	}
	b.owed = b.owed.Add(interval)
}

// throttle returns how long an interval of the reloadBudget is.
func throttle(cfg *config.Config) time.Duration {
	if cfg.Providers == nil {
		return 0
	}
	return time.Duration(cfg.Providers.ThrottleDuration)
}

// SetActive records which configuration and results are active, and which objects were rejected. It starts and stops
// providers to match the configuration.
func (p *Manager) SetActive(cfg *config.Config, results *Results, refused []Rejection) {
	p.active, p.applied, p.served = cfg, results, nil
	p.watchProviders(cfg)
	p.refused.Store(&refused)
	p.mergeProvided()
	p.retractContainers()
}

// ActiveResults returns the results that the active plan was compiled from, and the objects that were rejected.
func (p *Manager) ActiveResults() (*Results, []Rejection) { return p.applied, *p.refused.Load() }
