package announce

import (
	"slices"
	"time"

	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/vip"
)

// Every change of a preference makes routers move connections between nodes, so a change must be due for a while.
const (
	// backupDelay and degradedDelay are how long all or some services must be missing on a node without peers.
	backupDelay   = time.Second
	degradedDelay = 5 * time.Second
	// sharedOutageDelay applies if all services are missing on every node. Routers may know another site.
	sharedOutageDelay = 10 * time.Second
	recoveryDelay     = 5 * time.Second
)

// preferenceOrder lists the preferences that depend on the services, best first.
var preferenceOrder = []bgp.Preference{bgp.Normal, bgp.Degraded, bgp.Backup}

// preferenceOf returns the preference that fits a coverage.
func preferenceOf(c vip.Coverage) bgp.Preference {
	switch {
	case len(c.Missing) == 0:
		return bgp.Normal
	case c.Served > 0:
		return bgp.Degraded
	}
	return bgp.Backup
}

// routePreference is how strongly routers should prefer this node for an address.
type routePreference struct {
	current, due bgp.Preference
	since        time.Time // when due last changed
}

// update updates the preference. q has the comparison with the other nodes, and clustered reports whether there are any.
func (r *routePreference) update(c vip.Coverage, q *vip.ProbeRequests, clustered bool, now time.Time) {
	due, delay := preferenceOf(c), backupDelay
	switch {
	case slices.ContainsFunc(c.Missing, func(o vip.Outage) bool { return q.Disputed[o.ID] }):
		delay = 0 // proving the fault has already taken time
	case due == bgp.Degraded && clustered:
		due = bgp.Normal // no other node is known to do better
	case due == bgp.Degraded:
		delay = degradedDelay
	case q.HasPeers:
		delay = sharedOutageDelay
	}
	if slices.Index(preferenceOrder, due) < slices.Index(preferenceOrder, r.current) {
		delay = recoveryDelay
	}
	if due != r.due || r.since.IsZero() {
		r.due, r.since = due, now
	}
	if now.Sub(r.since) >= delay {
		r.current = due
	}
}
