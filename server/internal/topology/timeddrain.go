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

// lastEnds is how long after the time of a drain the rest is closed, with a reset: the last connection ends, in order, when the time has
// just passed.
const lastEnds = 250 * time.Millisecond

// timedDrain has the backends of a pool whose open connections end because an operator has drained them over a time.
type timedDrain struct {
	until  map[*Backend]time.Time // when the last connection ends
	ended  map[*Backend]bool      // that time has come
	cancel []func()
}

// next returns when endTimedDrains is due.
func (e *timedDrain) next() (next time.Time) {
	for b, until := range e.until {
		if !e.ended[b] {
			next = control.Earlier(next, until.Add(lastEnds))
		}
	}
	return next
}

// startTimedDrains makes the connections of a pool's backends end as the orders in force say. Connections that are being ended already keep their
// schedule.
func (d *Drainer) startTimedDrains(pool plan.ServiceKey, now time.Time) {
	want, drained := make(map[*Backend]time.Time), make(map[*upstream.Backend]bool)
	for _, m := range d.topology.pools[pool].backends {
		o := d.topology.orders.Order(pool.String(), m.live.Addr())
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
			e.cancel = append(e.cancel, d.topology.endLastingOfBackends(ending{protocol: pool.Protocol, backends: backends}, now, until))
		}
	}
}

// timedDrainEnd returns when the last connection to a backend is to end, zero if never.
func timedDrainEnd(o cluster.BackendOverride, now time.Time) (at time.Time) {
	for _, c := range o.By {
		if c.Within > 0 {
			at = control.Earlier(at, c.Given(now).Add(time.Duration(c.Within)*time.Second))
		}
	}
	return at
}

// endTimedDrains closes what is left when the time is over.
func (d *Drainer) endTimedDrains(now time.Time) {
	for pool, e := range d.timedDrains {
		if d.topology.pools[pool] == nil {
			delete(d.timedDrains, pool) // its backends are draining for good
			continue
		}
		for b, until := range e.until {
			if now.Before(until.Add(lastEnds)) || e.ended[b] {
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
