package status

import (
	"time"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

// switchoverTime is how long servers may take to follow a new primary.
const switchoverTime = 10 * time.Second

// switchoverEnds returns when the last switchover of each service ends. It omits services that have had none.
func switchoverEnds(v *topology.View) map[plan.ServiceKey]time.Time {
	ends := make(map[plan.ServiceKey]time.Time)
	for _, b := range v.Backends {
		changed := b.Check().Replication.RoleChanged
		if end := changed.Add(switchoverTime); !changed.IsZero() && end.After(ends[b.Service]) {
			ends[b.Service] = end
		}
	}
	return ends
}

// withoutSwitchover returns counted without the errors that every switchover causes: closed sessions, and connection
// attempts that were repeated. Clients that found no server still count. end may be zero.
func withoutSwitchover(counted windowTotals, s *series, times *sampleTimes, end time.Time) windowTotals {
	if end.IsZero() {
		return counted
	}
	var later uint64
	for _, i := range times.inOrder() {
		if times.at[i].After(end) {
			later = s.window(i).interrupted
			break
		}
	}
	for w := range counted {
		counted[w].Errors = Increase(counted[w].Errors, Increase(counted[w].interrupted, later))
	}
	return counted
}
