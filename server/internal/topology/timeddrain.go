package topology

import (
	"maps"
	"time"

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

// startTimedDrains ends the connections of a pool's backends as the active overrides demand. If the deadlines have not changed, the connections keep their schedule.
func (d *Drainer) startTimedDrains(pool plan.ServiceKey, now time.Time) {
	want, drained := make(map[*Backend]time.Time), make(map[*upstream.Backend]bool)
	for _, b := range d.topology.pools[pool].backends {
		o := d.topology.overrides.Order(pool.String(), b.live.Addr())
		if o.Drained {
			drained[b.live] = true
		}
		for _, c := range o.By {
			if c.Within > 0 {
				want[b] = control.Earlier(want[b], c.Given(now).Add(time.Duration(c.Within)*time.Second))
			}
		}
	}
	if pool.Protocol == plan.HTTP && len(drained) > 0 {
		d.topology.http.server.CloseIdle(drained)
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
		if byDeadline[until] == nil {
			byDeadline[until] = make(map[*upstream.Backend]bool)
		}
		byDeadline[until][b.live] = true
	}
	for until, backends := range byDeadline {
		if until.After(now) {
			filter := connFilter{protocol: pool.Protocol, backends: backends}
			e.cancel = append(e.cancel, d.topology.endBackendConns(filter, now, until))
		}
	}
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
