package topology

import (
	"maps"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

const (
	retainedHealthTTL = 5 * time.Minute // how long the health of a removed backend is kept
	maxRetainedHealth = 10_000
)

// retainedHealth is the health of a removed backend. DNS responses often omit a server and include it the next time,
// and a server that was down should still be down then.
type retainedHealth struct {
	status health.Status
	until  time.Time

	inherited *backendState // nil unless the health comes from the predecessor
}

func (t *Topology) retainHealth(b *Backend, now time.Time) {
	if b.status != nil && b.status.Health != upstream.Unknown && len(t.retained) < maxRetainedHealth {
		t.retained[b.live.Key()] = retainedHealth{status: *b.status, until: now.Add(retainedHealthTTL)}
	}
}

// newBackend creates a backend, with the retained health of an earlier backend at the same address.
func (t *Topology) newBackend(service plan.ServiceKey, e upstream.Endpoint, now time.Time) *Backend {
	b := &Backend{service: service, live: upstream.NewBackend(service.String(), e)}
	r := t.retained[b.live.Key()]
	delete(t.retained, b.live.Key())
	if now.Before(r.until) {
		b.status = new(r.status)
		b.live.SetHealth(r.status.Health, now)
	}
	if r.inherited != nil && t.inherited.addrs != nil { // after the takeover, the state is too old to prove a role
		b.inheritedRole, b.decision = r.inherited.CheckedRole, new(r.inherited.Decision)
		b.live.SetInService(r.inherited.InService)
	}
	return b
}

func (t *Topology) dropExpiredHealth(now time.Time) {
	maps.DeleteFunc(t.retained, func(_ upstream.Key, r retainedHealth) bool { return !now.Before(r.until) })
}
