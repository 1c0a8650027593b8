package providers

import (
	"errors"
	"syscall"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/server/internal/control"
)

const (
	// ReloadBurst is how many reloads may skip providersThrottleDuration after a quiet period. A user who starts a few
	// containers in a row wants to see each one at once.
	ReloadBurst    = 4
	reloadBurstGap = 200 * time.Millisecond // the minimum time between two reloads of a burst

	// Reloads may take half of the time, and after a quiet period all of it for reloadCredit.
	reloadCostFactor = 2
	reloadCredit     = time.Second
)

// merge activates the latest results: servers at once, and everything else by a reload.
func (m *Manager) merge() {
	if m.loop.Phase().Ending() {
		return
	}
	now := time.Now()
	switch reload := m.reloadDue(now); {
	case reload:
		m.updateServers(now) // the pools must not be older than the results of the reload
		m.reload(m.servers.served, now)
	case now.Before(m.servers.next) && (m.servers.served != m.Latest() || len(m.servers.held) > 0):
		m.mergeAt(m.servers.next)
	default:
		m.updateServers(now)
		if sameObjects(m.servers.served.Objects(), m.attempted.Objects()) {
			m.shown.Store(m.servers.served)
		}
	}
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

// reloadDue reports whether the objects have changed and a reload may begin. If the reload has to wait, it is
// scheduled.
func (m *Manager) reloadDue(now time.Time) bool {
	if m.compiling != nil {
		return false
	}
	switch same := sameObjects(m.Latest().Objects(), m.attempted.Objects()); {
	case same && m.retry.failures == 0:
		return false
	case same && now.Before(m.retry.at):
		m.mergeAt(m.retry.at)
		return false
	case m.loop.Phase().HandingOver():
		m.host.ReloadAfterUpgrade()
		return false
	}
	if next := m.reloads.next(m.throttle()); now.Before(next) {
		m.mergeAt(next)
		return false
	}
	return true
}

// reloadDelayed reports whether changed objects will not be active soon: because of providersThrottleDuration or an
// upgrade, or because their reload has failed.
func (m *Manager) reloadDelayed(now time.Time) bool {
	return m.attempted != m.applied || m.loop.Phase().HandingOver() ||
		(m.compiling == nil && now.Before(m.reloads.nextByInterval(m.throttle())))
}

// throttle returns providersThrottleDuration.
func (m *Manager) throttle() time.Duration {
	if c := m.active.Providers; c != nil {
		return time.Duration(c.ThrottleDuration)
	}
	return 0
}

// reload compiles results in the background, and then activates them.
func (m *Manager) reload(results *Results, now time.Time) {
	m.reloads.begin(now, m.throttle())
	m.compiling = results
	m.host.ReloadProvided(results, func(apply func() error) {
		if apply != nil {
			m.retry.record(apply(), time.Now())
			m.attempted = results
		}
		m.compiling = nil
		m.reloads.end(time.Now())
		m.merge()
	})
}

// reloadRetry schedules another reload after an error from the operating system, such as a port that is in use. After
// any other error, the same results would fail again.
type reloadRetry struct {
	failures int // consecutive; zero if no retry is scheduled
	at       time.Time
}

func (r *reloadRetry) record(err error, now time.Time) {
	if _, fromSystem := errors.AsType[syscall.Errno](err); !fromSystem {
		*r = reloadRetry{}
		return
	}
	r.failures++
	r.at = now.Add(backoff.Delay(r.failures, time.Second, 30*time.Second))
}

// reloadBudget limits the rate of reloads with two token buckets. One allows a reload per providersThrottleDuration,
// and bursts of ReloadBurst. The other is charged with the time that reloads take.
type reloadBudget struct {
	last     time.Time // when the last reload began
	full     time.Time // when the bucket of the interval is full again
	costFull time.Time // when the bucket of the cost is full again
}

// next returns when the next reload may begin.
func (b *reloadBudget) next(interval time.Duration) time.Time {
	return control.Later(b.nextByInterval(interval), b.costFull.Add(-reloadCredit))
}

func (b *reloadBudget) nextByInterval(interval time.Duration) time.Time {
	if interval <= 0 {
		return time.Time{}
	}
	return control.Later(b.last.Add(min(reloadBurstGap, interval)), b.full.Add(-(ReloadBurst-1)*interval))
}

// begin records that a reload begins.
func (b *reloadBudget) begin(now time.Time, interval time.Duration) {
	b.last, b.full = now, control.Later(b.full, now).Add(interval)
}

// end records that the reload has ended.
func (b *reloadBudget) end(now time.Time) {
	b.costFull = control.Later(b.costFull, b.last).Add(reloadCostFactor * now.Sub(b.last))
}

// SetActive records which configuration and results are active, and which objects were rejected. It starts and stops
// providers to match the configuration.
func (m *Manager) SetActive(cfg *config.Config, results *Results, rejected []Rejection) {
	changed := cfg != m.active
	m.active, m.applied, m.attempted, m.retry = cfg, results, results, reloadRetry{}
	if changed {
		m.updateWatchers(m.plans(cfg))
		m.retractContainers()
	}
	m.rejected.Store(&rejected)
	m.shown.Store(results)
	m.logRejections(time.Now())
	m.switchServers(results)
	m.merge()
}

// ActiveResults returns the results that the active plan was compiled from.
func (m *Manager) ActiveResults() *Results { return m.applied }
