package topology

import (
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// exportUnlisted returns the unlisted backends for a successor, which takes over their sessions.
func exportUnlisted(d *Drainer) (all []sourceState) {
	for _, item := range d.draining {
		b := item.backend
		if b == nil || !b.live.Status().Unlisted {
			continue
		}
		p := d.pools[b.service]
		if p != nil && (!p.Protocol().Database || d.hasReplicas(b.service) || p.leadsToPrimary(b)) {
			endpoints := []upstream.Endpoint{b.live.Endpoint()}
			all = append(all, sourceState{Pool: b.service, Source: item.source, Endpoints: endpoints})
		}
	}
	return all
}

// inheritUnlisted adds the predecessor's unlisted backends. Those that it may not keep drain like removed ones.
func inheritUnlisted(t *Topology, saved sourceState, now time.Time) {
	p, sources := t.pools[saved.Pool], t.sourcesLike(saved)
	for _, e := range saved.Endpoints {
		if len(sources) == 0 || p.find(e.Addr) != nil {
			continue
		}
		want := t.plan.Pool(p.service)
		b := t.retained.newBackend(p.service, e, true, now)
		b.planned = want.Options
		if c := want.CheckFor(p.Protocol()); c != nil {
			if prober, err := c.NewProber(e, health.RoleCheck{Sessions: &t.health.sessions, Peers: p.peers}); err == nil {
				t.health.startCheck(p, b, c, prober)
			}
		}
		t.drains.drainOmitted(p, sources[0], b, now).inherited = true
		t.drains.startTimedDrains(p.service, now)
	}
}

// sessionBackend is LiveBackend for an open session, whose backend may be unlisted.
func sessionBackend(t *Topology, k upstream.Key) (*upstream.Pool, *upstream.Backend) {
	service := plan.ParseServiceKey(k.Service)
	for _, b := range t.drains.Unlisted(service) {
		if p := t.pools[service]; p != nil && b.live.Addr() == k.Addr {
			return p.live, b.live
		}
	}
	return t.LiveBackend(k)
}
