package status

import (
	"cmp"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
)

func backendHistory(b topology.BackendView, now time.Time) admin.BackendHistory {
	h := b.History()
	return admin.BackendHistory{StateSince: h.Since, DowntimeSeconds: h.DowntimeUntil(now).Seconds(), Peak: h.Peak}
}

// Events returns the latest events with the names of their servers, the newest first.
func (r *Reader) Events() []admin.Event {
	all := r.loop.Events.List()
	names := topology.NamesOf(r.topology.View())
	for i, e := range all {
		all[i].BackendName = cmp.Or(e.BackendName, names[e.Backend])
	}
	return all
}

// failoverStates describes the services that have a primary or an active server.
func failoverStates(v *topology.View) (all []admin.Failovers) {
	selected := make(map[plan.ServiceKey]topology.PrimaryHistory)
	for key, pool := range v.Pools {
		if role := wantedRole(v, key); role == "primary" || role == "active" {
			selected[key] = pool.Primary()
		}
	}
	for _, key := range plan.SortedKeys(selected) {
		h := selected[key]
		all = append(all, admin.Failovers{
			Service: key.Name, Protocol: string(key.Protocol), Since: h.Since, Changes: h.Changes, Previous: h.Previous,
		})
	}
	return all
}
