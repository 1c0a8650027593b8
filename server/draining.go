package server

import (
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/upstream"
)

// draining is a backend, a pool or an entrypoint (exactly one) that was removed from the configuration and still has connections.
// A backend gets no new connections. A pool still gets those that were accepted before the reload, because they are routed by the
// table of that time. An entrypoint accepts nothing.
// An entrypoint's connections have its graceTimeOut to finish, those of a backend or pool the longest graceTimeOut of all
// entrypoints. A backend or pool that is configured again within that time is the same object as before.
type draining struct {
	from       time.Time // when the time of its connections begins
	until      time.Time // when it ends
	backend    *poolBackend
	pool       *pool
	entrypoint *entrypoint
	http       *exchange.Entrypoint // of entrypoint; nil = none

	ending bool        // the lasting connections have begun to end
	kept   atomic.Bool // it is configured again; event loops read it
}

// drainCheckInterval is how often draining objects are checked for remaining connections.
const drainCheckInterval = time.Second

// empty reports whether no connections are left. For pools and TCP entrypoints that is not known: a connection that is still being
// routed may yet use them.
func (l *draining) empty() bool {
	switch {
	case l.backend != nil:
		return l.backend.live.Active() == 0
	case l.entrypoint != nil && l.entrypoint.udp != nil:
		return l.entrypoint.udp.Flows() == 0
	}
	return false
}

// newDraining sets the time that connections have to finish. During the trial of a configuration it has not begun: if that is taken back,
// they go on.
func (t *topology) newDraining(l *draining, grace time.Duration, now time.Time) *draining {
	l.from = later(now, t.trialEnd)
	l.until = l.from.Add(grace)
	return l
}

// drain starts to drain a backend that its pool no longer has.
func (t *topology) drain(m *poolBackend, now time.Time) {
	m.stopCheck()
	m.live.SetDraining(true, now)
	t.draining = append(t.draining, t.newDraining(&draining{backend: m}, t.plan.grace(), now))
}

// endRemoved makes the lasting connections of what was removed end one after the other, so that their clients do not all come back at the
// end of the time. UDP flows go on.
func (t *topology) endRemoved(now time.Time) {
	type group struct {
		protocol string
		until    time.Time
	}
	groups := make(map[group]map[*upstream.Backend]*draining)
	for _, l := range t.draining {
		until := l.until.Add(-lastEnds)
		if l.ending || now.Before(l.from) || !until.After(now) {
			continue
		}
		l.ending = true
		if l.entrypoint != nil && l.entrypoint.udp == nil {
			t.endLastingOfEntrypoint(l.entrypoint, l.http, accesslog.Drain, now, until)
		}
		for _, b := range l.backends() {
			_, protocol := cutKey(b.Key().Service)
			if protocol == "udp" {
				continue
			}
			g := group{protocol, until}
			if groups[g] == nil {
				groups[g] = make(map[*upstream.Backend]*draining)
			}
			groups[g][b] = l
		}
	}
	for g, removed := range groups { // one search through all connections for each
		which := ending{protocol: g.protocol, backends: make(map[*upstream.Backend]bool), spared: func(b *upstream.Backend) bool { return removed[b].kept.Load() }}
		for b := range removed {
			which.backends[b] = true
		}
		t.endLastingOfBackends(which, now, g.until)
	}
}

// backends returns the backends that are draining, none for an entrypoint.
func (l *draining) backends() (all []*upstream.Backend) {
	switch {
	case l.backend != nil:
		return []*upstream.Backend{l.backend.live}
	case l.pool != nil:
		for _, m := range l.pool.backends {
			all = append(all, m.live)
		}
	}
	return all
}

// releaseDrained removes what has no connections left and what has reached its deadline.
func (t *topology) releaseDrained(now time.Time) {
	t.endTimedDrains(now)
	t.endRemoved(now)
	t.draining = slices.DeleteFunc(t.draining, func(l *draining) bool {
		if now.Before(l.until) && !l.empty() {
			return false
		}
		t.forceClose(l, now) // also without connections: HTTP keeps idle connections and counters
		return true
	})
}

// nextRelease returns when releaseDrained is due, zero if nothing is draining.
func (t *topology) nextRelease(now time.Time) time.Time {
	var next time.Time
	for _, e := range t.timedDrains {
		next = earlier(next, e.next())
	}
	for _, l := range t.draining {
		if next = earlier(next, l.until); !l.ending && l.until.Add(-lastEnds).After(now) {
			next = earlier(next, later(now, l.from))
		}
		if l.backend != nil || l.entrypoint != nil && l.entrypoint.udp != nil {
			next = earlier(next, now.Add(drainCheckInterval))
		}
	}
	return next
}

// forceClose closes the remaining connections.
func (t *topology) forceClose(l *draining, now time.Time) {
	switch {
	case l.entrypoint != nil:
		t.forceCloseEntrypoint(l.entrypoint, accesslog.Drain)
	case l.backend != nil:
		t.closeBackend(l.backend.live, accesslog.Drain)
		t.retainHealth(l.backend, now)
	case l.pool != nil:
		for _, b := range l.backends() {
			t.closeBackend(b, accesslog.Drain)
		}
	}
}

// reclaim removes a backend from the draining ones and returns it, nil if it is not among them.
func (t *topology) reclaim(k upstream.Key) *draining {
	return t.reclaimWhere(func(l *draining) bool { return l.backend != nil && l.backend.live.Key() == k })
}

// reclaimPool does the same for a pool.
func (t *topology) reclaimPool(service string) *draining {
	return t.reclaimWhere(func(l *draining) bool { return l.pool != nil && l.pool.live.Service() == service })
}

func (t *topology) reclaimWhere(wanted func(*draining) bool) *draining {
	i := slices.IndexFunc(t.draining, wanted)
	if i < 0 {
		return nil
	}
	l := t.draining[i]
	l.kept.Store(true)
	t.draining = slices.Delete(t.draining, i, i+1)
	return l
}
