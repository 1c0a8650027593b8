package server

import (
	"maps"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

const (
	retainedHealthTTL = 5 * time.Minute // how long the health of a removed backend is kept
	maxRetainedHealth = 10_000
)

// retainedHealth is the health of a removed backend. DNS answers often leave out a server and include it the next time, and a
// server that was down should still be down then.
type retainedHealth struct {
	status health.Status
	until  time.Time

	inherited *backendState // if it comes from the process that this one replaces
}

// retainHealth keeps the health of a removed backend.
func (t *topology) retainHealth(m *poolBackend, now time.Time) {
	if m.status.Health == upstream.Unknown || len(t.retained) >= maxRetainedHealth {
		return
	}
	t.retained[m.live.Key()] = retainedHealth{status: m.status, until: now.Add(retainedHealthTTL)}
}

// newBackend creates a backend, with the retained health of an earlier one at the same address.
func (t *topology) newBackend(k upstream.Key, e upstream.Endpoint, now time.Time) *poolBackend {
	m := &poolBackend{live: upstream.NewBackend(k.Service, e)}
	if r, ok := t.retained[k]; ok {
		delete(t.retained, k)
		if now.Before(r.until) {
			m.status = r.status
			m.live.SetHealth(r.status.Health, now)
		}
		if b := r.inherited; b != nil && t.passed != nil { // after the upgrade it is too old to vouch for a role
			m.inheritedRole, m.decision = b.CheckedRole, b.Decision
			m.live.SetInService(b.InService)
		}
	}
	return m
}

// dropExpiredHealth deletes what is older than retainedHealthTTL.
func (t *topology) dropExpiredHealth(now time.Time) {
	maps.DeleteFunc(t.retained, func(_ upstream.Key, r retainedHealth) bool { return !now.Before(r.until) })
}
