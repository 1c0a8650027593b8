package cluster

import (
	"time"

	"github.com/weirlb/weir/internal/backoff"
)

// hold applies flap damping to a new state and returns the decision. Each failure doubles the time for which the
// backend stays down. There is no damping when no other backend of the pool is usable: then a backend that works is up. With
// default options and another usable backend, the state changes at most 10 times a minute.
func (c DecisionInput) hold(state State, cause Cause, o Options, now time.Time) Decision {
	last := c.Last
	if last.State == Down && c.Pool.failedTogether() {
		last.Falls, last.Until = 0, time.Time{}
	}
	if last.State == Down && state == Up && now.Before(last.Until) && c.Pool.Usable > 0 {
		state, cause = Down, FlapDamped
	}
	next := Decision{State: state, Cause: cause, Since: last.Since, Falls: last.Falls, Until: last.Until}
	if state == last.State {
		return next
	}
	next.Since = now
	if state == Down {
		if c.Burst || (last.State == Up && now.Sub(last.Since) >= o.Calm) {
			next.Falls = 0
		}
		next.Falls++
		next.Until = now.Add(o.hold(next.Falls))
	}
	return next
}

// failedTogether reports whether all of several backends are out, so that the network is the likely cause. Damping
// would then send all traffic to the first backend that returns.
func (p Pool) failedTogether() bool { return p.Total > 1 && p.Usable == 0 }

// hold returns for how long a backend stays down after its nth failure.
func (o Options) hold(falls int) time.Duration {
	return backoff.Delay(falls, o.Hold, o.MaxHold)
}
