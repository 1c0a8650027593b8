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

// healthCache holds the health of the backends that no pool has at present.
type healthCache map[upstream.Key]retainedHealth

func (c healthCache) retain(b *Backend, now time.Time) {
	if b.status != nil && b.status.Health != upstream.Unknown && len(c) < maxRetainedHealth {
		c[b.live.Key()] = retainedHealth{status: *b.status, until: now.Add(retainedHealthTTL)}
	}
}

// newBackend creates a backend, with the retained health of an earlier backend at the same address.
func (c healthCache) newBackend(service plan.ServiceKey, e upstream.Endpoint, upgrading bool, now time.Time) *Backend {
	b := &Backend{service: service, live: upstream.NewBackend(service.String(), e)}
	r := c[b.live.Key()]
	delete(c, b.live.Key())
	if now.Before(r.until) {
		b.status = new(r.status)
		b.live.SetHealth(r.status.Health, now)
	}
	if r.inherited != nil && upgrading { // after the takeover, the state is too old to prove a role
		b.inheritedRole, b.decision = r.inherited.CheckedRole, new(r.inherited.Decision)
		b.live.SetInService(r.inherited.InService)
	}
	return b
}

func (c healthCache) dropExpired(now time.Time) {
	maps.DeleteFunc(c, func(_ upstream.Key, r retainedHealth) bool { return !now.Before(r.until) })
}
