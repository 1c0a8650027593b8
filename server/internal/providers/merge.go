package providers

import (
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

const (
	// serverUpdateGap is the minimum time between two updates of servers, so that a thousand containers that start at
	// once cause only a few updates.
	serverUpdateGap = 50 * time.Millisecond
	// ReloadBurst is how many reloads may skip the throttle after a quiet period. A user who starts a few containers in
	// a row wants to see each one at once.
	ReloadBurst    = 4
	reloadBurstGap = 200 * time.Millisecond // the minimum time between two reloads of a burst
)

// merge activates the latest results: servers at once, and everything else by a reload.
func (m *Manager) merge() {
	if m.loop.Phase().Ending() {
		return
	}
	now := time.Now()
	m.updateServers(now)
	m.reloadObjects(now)
}

// mergeAt schedules merge, unless it is already scheduled for an earlier time.
func (m *Manager) mergeAt(at time.Time) {
	if m.timer != nil {
		if !at.Before(m.timerDue) {
			return
		}
		m.timer.Stop()
	}
	m.timerDue = at
	m.timer = time.AfterFunc(time.Until(at), func() {
		m.loop.Call(func() {
			m.timer = nil
			m.merge()
		})
	})
}

// updateServers passes the latest servers to the pools.
func (m *Manager) updateServers(now time.Time) {
	latest := m.Latest()
	if latest == m.served {
		return
	}
	if next := m.servedAt.Add(serverUpdateGap); now.Before(next) {
		m.mergeAt(next)
		return
	}
	m.served, m.servedAt = latest, now
	m.logRejections(now)
	m.topology.UpdateProvidedServers(func(service plan.ProvidedService) (topology.ProvidedServers, bool) {
		r := latest.of(service.Provider)
		if r == nil {
			return topology.ProvidedServers{}, false
		}
		endpoints, known := r.content.servers(service)
		return topology.ProvidedServers{Endpoints: endpoints, Exact: r.exact, QueriedAt: r.attempted}, known
	}, now, m.node.Reevaluate)
}

// reloadObjects starts a reload if the objects have changed and providersThrottleDuration allows it.
func (m *Manager) reloadObjects(now time.Time) {
	results, recheck := m.flapping.stabilize(m.Latest(), now)
	if !recheck.IsZero() {
		m.mergeAt(recheck)
	}
	switch {
	case m.reloading || sameObjects(results.Objects(), m.applied.Objects()):
		return
	case m.loop.Phase().HandingOver():
		m.host.ReloadAfterUpgrade()
		return
	}
	var interval time.Duration
	if c := m.active.Providers; c != nil {
		interval = time.Duration(c.ThrottleDuration)
	}
	if next := m.reloads.next(interval); now.Before(next) {
		m.mergeAt(next)
		return
	}
	m.reloads.take(now, interval)
	m.reloading = true
	m.host.ReloadProvided(results, func(apply func()) {
		if m.reloading = false; apply != nil {
			m.applied = results // even if apply fails, because the same results would fail again
			apply()
		}
		m.merge()
	})
}

// reloadBudget is a token bucket that allows one reload per interval, and bursts of ReloadBurst.
type reloadBudget struct {
	last time.Time // when the last reload began
	full time.Time // when the bucket is full again
}

// next returns when the next reload may begin.
func (b *reloadBudget) next(interval time.Duration) time.Time {
	return control.Later(b.last.Add(min(reloadBurstGap, interval)), b.full.Add(-(ReloadBurst-1)*interval))
}

// take records that a reload begins.
func (b *reloadBudget) take(now time.Time, interval time.Duration) {
	b.last, b.full = now, control.Later(b.full, now).Add(interval)
}

// SetActive records which configuration and results are active, and which objects were rejected. It starts and stops
// providers to match the configuration.
func (m *Manager) SetActive(cfg *config.Config, results *Results, rejected []Rejection) {
	m.active, m.applied, m.served = cfg, results, nil
	m.updateWatchers(m.plans(cfg))
	m.rejected.Store(&rejected)
	m.merge()
	m.retractContainers()
}

// ActiveResults returns the results that the active plan was compiled from, and the objects that were rejected.
func (m *Manager) ActiveResults() (*Results, []Rejection) { return m.applied, *m.rejected.Load() }
