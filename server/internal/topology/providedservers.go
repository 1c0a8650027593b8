package topology

import (
	"slices"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// ProvidedServers is what a provider last reported for one service.
type ProvidedServers struct {
	Endpoints []upstream.Endpoint
	Exact     bool      // a server that is missing has certainly stopped
	QueriedAt time.Time // when the provider was queried
}

// UpdateProvidedServers gives the pools of some services the servers that providers have reported. lookup receives a
// pool's current servers, and returns false to leave the pool unchanged. If a pool has changed, beforePublish is called
// before the new view is published.
func (t *Topology) UpdateProvidedServers(services []plan.ServiceKey,
	lookup func(plan.ProvidedService, []upstream.Endpoint) (ProvidedServers, bool), now time.Time, beforePublish func(),
) {
	var changes []sourceChange
	for _, key := range services {
		p := t.pools[key]
		if p == nil {
			continue
		}
		for _, s := range p.sources {
			if s.plan.Provided == nil {
				continue
			}
			servers, ok := lookup(*s.plan.Provided, s.result)
			if !ok {
				continue
			}
			s.exact = servers.Exact
			if slices.Equal(servers.Endpoints, s.result) {
				continue
			}
			u := discovery.Update{Endpoints: servers.Endpoints, Status: discovery.Status{
				Source: s.plan.Provided.Provider, Outcome: discovery.OK, Asked: servers.QueriedAt, Answered: now,
			}}
			if len(servers.Endpoints) == 0 {
				u.Status.Outcome = discovery.Empty
			}
			changes = append(changes, t.discovery.updateSource(p, s, u, now))
		}
	}
	if len(changes) == 0 {
		return
	}
	slices.SortFunc(changes, func(a, b sourceChange) int { return a.key.Compare(b.key) })
	for _, c := range changes {
		t.discovery.logSourceChange(c)
	}
	beforePublish()
	t.Publish()
}
