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

// addPeaks sets the peak of each service. An exact figure would need a counter that all event loops write.
func (t *traffic) addPeaks(services []admin.Service, v *topology.View) {
	ofServers := make(map[plan.ServiceKey]int64)
	for _, b := range v.Backends {
		if peak := b.History().Peak; peak > ofServers[b.Service] {
			ofServers[b.Service] = peak
		}
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	for i := range services {
		out := &services[i]
		key := plan.Protocol(out.Protocol).Key(out.Name)
		out.Peak = max(out.Active, ofServers[key])
		if s := t.series[seriesKey(v, key)]; s != nil {
			s.peak = max(s.peak, out.Peak)
			out.Peak = s.peak
		}
	}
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
