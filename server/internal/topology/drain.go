package topology

import (
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// draining is exactly one backend, pool or entrypoint that was removed from the configuration and still has connections. A backend gets no new connections, and an entrypoint accepts none. A pool still gets the connections that were accepted before the reload, because they use the old routing table.
//
// An entrypoint's connections have its graceTimeOut to finish; those of a backend or pool have the longest graceTimeOut of all entrypoints. A backend or pool that is configured again within that time is reused.
type draining struct {
	from       time.Time // start of the grace period
	until      time.Time // end of the grace period
	backend    *Backend
	pool       *Pool
	entrypoint *Entrypoint
	http       *exchange.Entrypoint // the entrypoint's HTTP side, or nil

	ending    bool        // its long-lived connections are being closed
	reclaimed atomic.Bool // it is configured again; read by event loops
}

// Drainer closes the connections of removed objects, and of backends that an operator has drained over a period.
type Drainer struct {
	topology    *Topology
	draining    []*draining
	timedDrains map[plan.ServiceKey]*timedDrain // by pool
}

// drainCheckInterval is how often draining objects are checked for remaining connections.
const drainCheckInterval = time.Second

// empty reports whether no connections are left. It is false for pools and TCP entrypoints, because a connection that is still being routed may yet use them.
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
func (d *Drainer) newDraining(l *draining, grace time.Duration, now time.Time) *draining {
	l.from = control.Later(now, d.topology.trialEnd)
	l.until = l.from.Add(grace)
	return l
}

// drain starts to drain a backend that its pool no longer has.
func (d *Drainer) drain(m *Backend, now time.Time) {
	m.stopCheck()
	m.live.SetDraining(true, now)
	d.draining = append(d.draining, d.newDraining(&draining{backend: m}, d.topology.plan.Grace(), now))
}

// endRemoved gradually ends the long-lived connections of removed objects, so that their clients do not all reconnect at the end of the grace period. UDP flows continue.
func (d *Drainer) endRemoved(now time.Time) {
	type group struct {
		protocol plan.Protocol
		until    time.Time
	}
	groups := make(map[group]map[*upstream.Backend]*draining)
	for _, l := range d.draining {
		until := l.until.Add(-forceCloseDelay)
		if l.ending || now.Before(l.from) || !until.After(now) {
			continue
		}
		l.ending = true
		if l.entrypoint != nil && l.entrypoint.udp == nil {
			d.topology.EndLongLived(l.entrypoint, l.http, accesslog.Drain, now, until)
		}
		for _, b := range l.backends() {
			if b.service.Protocol == plan.UDP {
				continue
			}
			g := group{b.service.Protocol, until}
			if groups[g] == nil {
				groups[g] = make(map[*upstream.Backend]*draining)
			}
			groups[g][b.live] = l
		}
	}
	for g, removed := range groups { // one search through all connections for each
		which := connFilter{protocol: g.protocol, backends: make(map[*upstream.Backend]bool), spared: func(b *upstream.Backend) bool { return removed[b].reclaimed.Load() }}
		for b := range removed {
			which.backends[b] = true
		}
		d.topology.endBackendConns(which, now, g.until)
	}
}

// backends returns the draining backends. An entrypoint has none.
func (l *draining) backends() []*Backend {
	switch {
	case l.backend != nil:
		return []*Backend{l.backend}
	case l.pool != nil:
		return l.pool.backends
	}
	return nil
}

// releaseDrained releases the objects that have no connections left or have reached their deadline.
func (d *Drainer) releaseDrained(now time.Time) {
	d.endTimedDrains(now)
	d.endRemoved(now)
	d.draining = slices.DeleteFunc(d.draining, func(l *draining) bool {
		if now.Before(l.until) && !l.empty() {
			return false
		}
		d.forceClose(l, now) // also without connections: HTTP keeps idle connections and counters
		return true
	})
}

// nextRelease returns when releaseDrained is due, or zero if nothing is draining.
func (d *Drainer) nextRelease(now time.Time) time.Time {
	var next time.Time
	for _, e := range d.timedDrains {
		next = control.Earlier(next, e.next())
	}
	for _, l := range d.draining {
		if next = control.Earlier(next, l.until); !l.ending && l.until.Add(-forceCloseDelay).After(now) {
			next = control.Earlier(next, control.Later(now, l.from))
		}
		if l.backend != nil || l.entrypoint != nil && l.entrypoint.udp != nil {
			next = control.Earlier(next, now.Add(drainCheckInterval))
		}
	}
	return next
}

// forceClose closes the remaining connections.
func (d *Drainer) forceClose(l *draining, now time.Time) {
	switch {
	case l.entrypoint != nil:
		d.topology.ForceCloseEntrypoint(l.entrypoint, accesslog.Drain)
	case l.backend != nil:
		d.topology.closeBackend(l.backend, accesslog.Drain)
		d.topology.retainHealth(l.backend, now)
	case l.pool != nil:
		for _, b := range l.backends() {
			d.topology.closeBackend(b, accesslog.Drain)
		}
	}
}

// reclaim removes a backend from the draining ones and returns it, nil if it is not among them.
func (d *Drainer) reclaim(service plan.ServiceKey, addr netip.AddrPort) *draining {
	return d.reclaimWhere(func(l *draining) bool {
		return l.backend != nil && l.backend.service == service && l.backend.live.Addr() == addr
	})
}

// reclaimPool does the same for a pool.
func (d *Drainer) reclaimPool(service plan.ServiceKey) *draining {
	return d.reclaimWhere(func(l *draining) bool { return l.pool != nil && l.pool.service == service })
}

func (d *Drainer) reclaimWhere(wanted func(*draining) bool) *draining {
	i := slices.IndexFunc(d.draining, wanted)
	if i < 0 {
		return nil
	}
	l := d.draining[i]
	l.reclaimed.Store(true)
	d.draining = slices.Delete(d.draining, i, i+1)
	return l
}

// Backends returns the removed backends of a service that still have connections.
func (d *Drainer) Backends(service plan.ServiceKey) (all []*upstream.Backend) {
	for _, l := range d.draining {
		if l.backend != nil && l.backend.service == service {
			all = append(all, l.backend.live)
		}
	}
	return all
}

// InProgress reports whether any removed object may still have connections.
func (d *Drainer) InProgress() bool { return len(d.draining) > 0 }

// TrialEnd returns when the trial of the active configuration ends. It is zero or past if there is no trial.
func (t *Topology) TrialEnd() time.Time { return t.trialEnd }

// SetTrialEnd postpones the closing of connections that a configuration on trial no longer serves.
func (t *Topology) SetTrialEnd(end time.Time) { t.trialEnd = end }

// activityWindow is how long connections are observed, to find the busy ones, before the first one is ended.
const activityWindow = time.Second

// firstEnd returns when to end the first of the connections that must all have ended by until.
func firstEnd(now, until time.Time) time.Time { return now.Add(min(activityWindow, until.Sub(now)/8)) }

// EndLongLived ends an entrypoint's TCP connections, WebSockets and streams evenly until a time. f is its HTTP side, nil if it
// has none. cancel leaves the remaining ones alone.
func (t *Topology) EndLongLived(e *Entrypoint, f *exchange.Entrypoint, reason accesslog.Reason, now, until time.Time) (cancel func()) {
	from := firstEnd(now, until)
	cancelTCP := t.engine.EndLasting(l4.Lasting{Entrypoint: e.live, Reason: reason, From: from, Until: until})
	if f == nil {
		return cancelTCP
	}
	cancelHTTP := t.http.server.EndLasting(exchange.Lasting{Entrypoint: f, Reason: reason, From: from, Until: until})
	return func() { cancelTCP(); cancelHTTP() }
}

// connFilter selects connections to some backends of one protocol.
type connFilter struct {
	protocol plan.Protocol
	backends map[*upstream.Backend]bool
	moves    *upstream.Rebalance          // if not nil, selects only connections that must move
	spared   func(*upstream.Backend) bool // if not nil, exempts backends; called on event loops
}

// endBackendConns does the same for connections, flows and requests to backends.
func (t *Topology) endBackendConns(which connFilter, now, until time.Time) (cancel func()) {
	from := firstEnd(now, until)
	if which.protocol == plan.HTTP {
		return t.http.server.EndLasting(exchange.Lasting{
			Backends: which.backends, Rebalance: which.moves, Spared: which.spared, Reason: accesslog.Drain, From: from, Until: until,
		})
	}
	cancelRelayed := t.engine.EndLasting(l4.Lasting{
		Backends: which.backends, Rebalance: which.moves, Spared: which.spared, Reason: accesslog.Drain, From: from, Until: until,
	})
	if which.moves != nil {
		return cancelRelayed // config rejects rebalancing with kernel forwarding
	}
	cancelKernel := t.options.Offload.EndFlows(func(_ string, b *upstream.Backend) bool { return which.backends[b] }, accesslog.Drain, until)
	return func() { cancelRelayed(); cancelKernel() }
}
