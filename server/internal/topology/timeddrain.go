package topology

import (
	"maps"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// forceCloseDelay is how long after a drain's deadline the remaining connections are reset. The delay lets the last connection close gracefully at the deadline.
const forceCloseDelay = 250 * time.Millisecond

// timedDrain holds the backends of a pool that an operator has drained over a period.
type timedDrain struct {
	until  map[*Backend]time.Time // deadline for each backend's connections
	ended  map[*Backend]bool      // the remaining connections have been closed
	cancel []func()
}

// next returns when endTimedDrains is due.
func (e *timedDrain) next() (next time.Time) {
	for b, until := range e.until {
		if !e.ended[b] {
			next = control.Earlier(next, until.Add(forceCloseDelay))
		}
	}
	return next
}

// startTimedDrains ends the connections of a pool's backends as the active overrides demand. If the deadlines have not changed, the connections keep their schedule.
func (d *Drainer) startTimedDrains(pool plan.ServiceKey, now time.Time) {
	want, drained := make(map[*Backend]time.Time), make(map[*upstream.Backend]bool)
	for _, m := range d.topology.pools[pool].backends {
		o := d.topology.overrides.Order(pool.String(), m.live.Addr())
		if o.Drained {
			drained[m.live] = true
		}
		if until := timedDrainEnd(o, now); !until.IsZero() {
			want[m] = until
		}
	}
	if pool.Protocol == plan.HTTP && len(drained) > 0 {
		d.topology.http.server.CloseIdle(drained)
	}
	old := d.timedDrains[pool]
	if old != nil {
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
	together := make(map[time.Time]map[*upstream.Backend]bool)
	for b, until := range want {
		if together[until] == nil {
			together[until] = make(map[*upstream.Backend]bool)
		}
		together[until][b.live] = true
	}
	for until, backends := range together {
		if until.After(now) {
			e.cancel = append(e.cancel, d.topology.endBackendConns(connFilter{protocol: pool.Protocol, backends: backends}, now, until))
		}
	}
}

// timedDrainEnd returns the deadline for a backend's connections, or zero if there is none.
func timedDrainEnd(o cluster.BackendOverride, now time.Time) (at time.Time) {
	for _, c := range o.By {
		if c.Within > 0 {
			at = control.Earlier(at, c.Given(now).Add(time.Duration(c.Within)*time.Second))
		}
	}
	return at
}

// endTimedDrains closes the connections that remain after their deadline.
func (d *Drainer) endTimedDrains(now time.Time) {
	for pool, e := range d.timedDrains {
		if d.topology.pools[pool] == nil {
			delete(d.timedDrains, pool) // the pool has been removed and drains as a whole
			continue
		}
		for b, until := range e.until {
			if now.Before(until.Add(forceCloseDelay)) || e.ended[b] {
				continue
			}
			e.ended[b] = true
			if pool.Protocol == plan.HTTP {
				d.topology.http.server.EndRequests(b.live, accesslog.Drain)
			} else {
				d.topology.closeBackend(b, accesslog.Drain)
			}
		}
	}
}
