package topology

import (
	"cmp"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/l7/exchange"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// draining is exactly one backend, pool or entrypoint that was removed from the configuration and still has
// connections. A backend gets no new connections, and an entrypoint accepts none. A pool still gets the connections
// that were accepted before the reload, because they use the old routing table.
//
// An entrypoint's connections have its graceTimeOut to finish; those of a backend or pool have the longest graceTimeOut
// of all entrypoints. A backend or pool that is configured again within that time is reused.
type draining struct {
	from       time.Time // start of the grace period
	until      time.Time // end of the grace period
	backend    *Backend
	pool       *Pool
	entrypoint *Entrypoint
	http       *exchange.Entrypoint // the entrypoint's HTTP side, or nil

	source    string      // that omits an unlisted backend
	loss      string      // what became of the backend, unless the configuration has removed it; see closeLog
	inherited bool        // its connections may still be on their way from the predecessor
	kept      bool        // the grace period is extended while it has connections
	ending    bool        // its long-lived connections are being closed
	reclaimed atomic.Bool // it is configured again; read by event loops
}

// Drainer closes the connections of removed objects, and of backends that an operator has drained over a period.
type Drainer struct {
	pools     map[plan.ServiceKey]*Pool // the Topology adds and removes them
	closer    *ConnCloser
	retained  healthCache
	plan      func() *plan.Plan
	overrides func() *cluster.OperatorOrders
	phase     func() control.Phase

	gracePlan *plan.Plan // the plan from which grace was computed
	grace     time.Duration

	trialEnd    time.Time // see Topology.SetTrialEnd
	draining    []*draining
	services    map[plan.ServiceKey][]*draining // the draining pools and backends, and some reclaimed ones
	timedDrains map[plan.ServiceKey]*timedDrain // by pool
}

// drainCheckInterval is how often draining objects are checked for remaining connections.
const drainCheckInterval = time.Second

// empty reports whether no counted connections are left. It is false for pools and TCP entrypoints, because a
// connection that is still being routed may yet use them.
func (item *draining) empty() bool {
	switch {
	case item.backend != nil:
		return item.backend.live.Active() == 0 && !item.inherited
	case item.entrypoint != nil && item.entrypoint.udp != nil:
		return item.entrypoint.udp.Flows() == 0
	}
	return false
}

// cause says why the sessions of the object's backends end.
func (item *draining) cause() string { return cmp.Or(item.loss, "was removed") }

// add starts to drain an object. The grace period begins after a configuration's trial, so that the connections survive
// a rollback.
func (d *Drainer) add(item *draining, grace time.Duration, now time.Time) *draining {
	item.from = control.Later(now, d.trialEnd)
	item.until = item.from.Add(grace)
	d.draining = append(d.draining, item)
	d.index(item)
	return item
}

// index records the service of a draining pool or backend.
func (d *Drainer) index(item *draining) {
	if item.pool != nil {
		d.services[item.pool.service] = append(d.services[item.pool.service], item)
	} else if item.backend != nil {
		d.services[item.backend.service] = append(d.services[item.backend.service], item)
	}
}

func (d *Drainer) reindex() {
	d.services = make(map[plan.ServiceKey][]*draining)
	for _, item := range d.draining {
		d.index(item)
	}
}

// gracePeriod caches Plan.Grace, which reads all entrypoints.
func (d *Drainer) gracePeriod() time.Duration {
	if p := d.plan(); p != d.gracePlan {
		d.gracePlan, d.grace = p, p.Grace()
	}
	return d.grace
}

// drain starts to drain a backend that its pool no longer has.
func (d *Drainer) drain(b *Backend, now time.Time) *draining {
	b.stopCheck()
	b.live.SetDraining(true, now)
	return d.add(&draining{backend: b, kept: d.keeps(b.service)}, d.gracePeriod(), now)
}

// keeps reports whether the removed servers of a service keep their connections.
func (d *Drainer) keeps(service plan.ServiceKey) bool {
	return d.plan().KeepRemoved && d.canKeep(service)
}

// canKeep reports whether connections are safe on a removed server, which has no health check. They are unsafe for UDP,
// whose clients do not notice a dead server, and for services whose servers can lose their role.
func (d *Drainer) canKeep(service plan.ServiceKey) bool {
	return service.Protocol != plan.UDP && !d.hasRoles(service)
}

// hasRoles reports whether the servers of a service may be able to lose their role.
func (d *Drainer) hasRoles(service plan.ServiceKey) bool {
	pool := d.plan().Pool(service)
	return pool == nil || pool.Standby != nil || pool.Check.Role() != ""
}

// endRemoved gradually ends the long-lived connections of removed objects, so that their clients do not all reconnect
// at the end of the grace period. The UDP flows of a removed entrypoint or pool continue.
func (d *Drainer) endRemoved(now time.Time) {
	type group struct {
		protocol plan.Protocol
		until    time.Time
	}
	groups := make(map[group]map[*upstream.Backend]*draining)
	for _, item := range d.draining {
		until := item.until.Add(-forceCloseDelay)
		if item.kept || item.ending || now.Before(item.from) || !until.After(now) {
			continue
		}
		item.ending = true
		if item.entrypoint != nil && item.entrypoint.udp == nil {
			d.closer.EndLongLived(item.entrypoint, item.http, accesslog.Drain, now, until)
		}
		for _, b := range item.backends() {
			if b.service.Protocol == plan.UDP && item.pool != nil {
				continue
			}
			g := group{b.service.Protocol, until}
			if groups[g] == nil {
				groups[g] = make(map[*upstream.Backend]*draining)
			}
			groups[g][b.live] = item
			d.closer.log.closing(b, item.cause(), until.Sub(now))
		}
	}
	for g, removed := range groups { // each group costs one scan of all connections
		filter := connFilter{protocol: g.protocol, backends: make(map[*upstream.Backend]bool)}
		filter.spared = func(b *upstream.Backend) bool { return removed[b].reclaimed.Load() }
		for b := range removed {
			filter.backends[b] = true
		}
		d.closer.endBackendConns(filter, now, g.until)
	}
}

// backends returns the draining backends. An entrypoint has none.
func (item *draining) backends() []*Backend {
	switch {
	case item.backend != nil:
		return []*Backend{item.backend}
	case item.pool != nil:
		return item.pool.backends
	}
	return nil
}

// releaseDrained releases the objects that have no connections left or have reached their deadline.
func (d *Drainer) releaseDrained(now time.Time) {
	for _, item := range d.draining {
		d.reviewUnlisted(item, now)
	}
	d.gracePlan = nil // lets a replaced plan be freed
	d.endTimedDrains(now)
	d.endRemoved(now)
	uncounted := sync.OnceValue(d.plan().UncountedServices)
	// A switchover finds removed servers by their counters, so uncounted connections stay only where that is safe.
	awaitsUncounted := func(b *Backend) bool { return b != nil && d.canKeep(b.service) && uncounted()[b.service] }
	var released []*Backend
	d.draining = slices.DeleteFunc(d.draining, func(item *draining) bool {
		if item.kept && slices.ContainsFunc(item.backends(), func(b *Backend) bool { return b.live.Active() > 0 }) {
			item.until = control.Later(item.until, now.Add(drainCheckInterval))
		}
		if now.Before(item.until) && (!item.empty() || awaitsUncounted(item.backend)) {
			return false
		}
		// This is needed even without active connections: HTTP keeps idle connections and counters.
		if item.entrypoint != nil {
			d.closer.ForceCloseEntrypoint(item.entrypoint, accesslog.Drain)
		}
		for _, b := range item.backends() {
			d.closer.log.closed(b, item.cause())
			released = append(released, b)
		}
		if item.backend != nil {
			item.endUnlisted()
			d.retained.retain(item.backend, now)
		}
		return true
	})
	d.reindex()
	d.closer.closeBackends(released, accesslog.Drain)
}

// nextRelease returns when releaseDrained is due, or zero if nothing is draining.
func (d *Drainer) nextRelease(now time.Time) (next time.Time) {
	for _, e := range d.timedDrains {
		for b, until := range e.until {
			if !e.ended[b] {
				next = control.Earlier(next, until.Add(forceCloseDelay))
			}
		}
	}
	for _, item := range d.draining {
		next = control.Earlier(next, item.until)
		if !item.kept && !item.ending && item.until.Add(-forceCloseDelay).After(now) {
			next = control.Earlier(next, control.Later(now, item.from))
		}
		if item.backend != nil || (item.entrypoint != nil && item.entrypoint.udp != nil) {
			next = control.Earlier(next, now.Add(drainCheckInterval))
		}
	}
	return next
}

// reclaim stops draining the first matching object of a service and returns it, or returns nil.
func (d *Drainer) reclaim(service plan.ServiceKey, wanted func(*draining) bool) *draining {
	for _, item := range d.services[service] {
		if !item.reclaimed.Load() && wanted(item) {
			item.reclaimed.Store(true)
			item.endUnlisted()
			i := slices.Index(d.draining, item)
			d.draining = slices.Delete(d.draining, i, i+1)
			return item
		}
	}
	return nil
}

// Backends returns the removed backends of a service that still have connections.
func (d *Drainer) Backends(service plan.ServiceKey) (all []*upstream.Backend) {
	for _, item := range d.services[service] {
		if item.backend != nil && !item.reclaimed.Load() {
			all = append(all, item.backend.live)
		}
	}
	return all
}

// InProgress reports whether any removed object may still have connections with a deadline.
func (d *Drainer) InProgress() bool {
	return slices.ContainsFunc(d.draining, func(item *draining) bool { return !item.kept })
}

// timedDrain holds the backends of a pool that an operator has drained over a period.
type timedDrain struct {
	until  map[*Backend]time.Time // deadline for each backend's connections
	ended  map[*Backend]bool      // the remaining connections have been closed
	cancel []func()
}

// drainDeadline returns when a timed drain has ended all connections.
func drainDeadline(o cluster.OperatorOrder, now time.Time) time.Time {
	return o.Given(now).Add(time.Duration(o.Within) * time.Second)
}

// startTimedDrains ends the connections of a pool's backends as the active overrides demand. If the deadlines have not
// changed, the connections keep their schedule.
func (d *Drainer) startTimedDrains(pool plan.ServiceKey, now time.Time) {
	want, drained := make(map[*Backend]time.Time), make(map[*upstream.Backend]bool)
	for _, b := range slices.Concat(d.pools[pool].backends, d.Unlisted(pool)) {
		o := d.overrides().Order(pool.String(), b.live.Addr())
		if o.Drained {
			drained[b.live] = true
		}
		for _, c := range o.By {
			if c.Within > 0 {
				want[b] = control.Earlier(want[b], drainDeadline(c, now))
			}
		}
	}
	if pool.Protocol == plan.HTTP && len(drained) > 0 {
		d.closer.http.CloseIdle(drained)
	}
	if old := d.timedDrains[pool]; old != nil {
		if maps.Equal(old.until, want) {
			return
		}
		for _, cancel := range old.cancel {
			cancel()
		}
		delete(d.timedDrains, pool)
	}
	if len(want) == 0 {
		return
	}
	e := &timedDrain{until: want, ended: make(map[*Backend]bool)}
	d.timedDrains[pool] = e
	byDeadline := make(map[time.Time]map[*upstream.Backend]bool)
	for b, until := range want {
		if !until.After(now) {
			continue
		}
		if p, addr := d.pools[pool], b.live.Addr(); p.DrainSwitchesOver(addr) {
			// The switchover closes the sessions. This matters only if the other servers fail before it.
			from := control.Later(now, p.SwitchoverDeadline(d.overrides(), addr, now))
			filter := connFilter{protocol: pool.Protocol, backends: map[*upstream.Backend]bool{b.live: true}}
			e.cancel = append(e.cancel, d.closer.endBackendConns(filter, from, until))
			continue
		}
		d.closer.log.closing(b, "was drained", until.Sub(now))
		if byDeadline[until] == nil {
			byDeadline[until] = make(map[*upstream.Backend]bool)
		}
		byDeadline[until][b.live] = true
	}
	for until, backends := range byDeadline {
		filter := connFilter{protocol: pool.Protocol, backends: backends}
		e.cancel = append(e.cancel, d.closer.endBackendConns(filter, now, until))
	}
}

// Reschedule extends the operators' timed drains to the connections that have come from another process.
func (d *Drainer) Reschedule(now time.Time) {
	if !slices.ContainsFunc(d.overrides().All(), func(o cluster.OperatorOrder) bool { return o.Within > 0 }) {
		return
	}
	for pool := range d.pools {
		if pool.Protocol != plan.HTTP {
			d.restartTimedDrains(pool, now)
		}
	}
}

// restartTimedDrains extends a pool's timed drains to the connections that it has taken over.
func (d *Drainer) restartTimedDrains(pool plan.ServiceKey, now time.Time) {
	if old := d.timedDrains[pool]; old != nil {
		old.until = nil
	}
	d.startTimedDrains(pool, now)
}

// endTimedDrains closes the connections that remain after their deadline.
func (d *Drainer) endTimedDrains(now time.Time) {
	for pool, e := range d.timedDrains {
		if d.pools[pool] == nil {
			delete(d.timedDrains, pool) // the pool has been removed and drains as a whole
			continue
		}
		for b, until := range e.until {
			if now.Before(until.Add(forceCloseDelay)) || e.ended[b] {
				continue
			}
			e.ended[b] = true
			if pool.Protocol == plan.HTTP {
				d.closer.log.closed(b, "was drained")
				d.closer.http.EndRequests(b.live, accesslog.Drain)
			} else {
				d.closer.closeBackend(b, accesslog.Drain, "was drained")
			}
		}
	}
}
