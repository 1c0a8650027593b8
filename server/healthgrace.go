package server

import (
	"errors"
	"slices"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// A server that stops responding to its role check may still serve its sessions: Patroni restarts, or Redis runs a slow command. Closing
// them helps only if the clients can go elsewhere, so they stay open for a while as long as no other server has the role.

const (
	// sessionGrace is the longest time for that. It is the default TTL of Patroni's leader lock.
	sessionGrace = 30 * time.Second
	// graceInterval is how often servers are looked at during that time.
	graceInterval = 50 * time.Millisecond
)

// keepsSessions reports whether the sessions of a backend that is down may stay open.
func (p *pool) keepsSessions(b *poolBackend) bool {
	if b.check == nil || b.check.params.Role.Want == "" || errors.As(b.checker.Status().Err, new(*health.RoleError)) {
		return false
	}
	if primary := p.roles.Peers.Primary().Addr; b.check.params.Role.Want == health.Primary && primary.IsValid() && primary != b.live.Addr() {
		return false
	}
	return !slices.ContainsFunc(p.backends, func(other *poolBackend) bool { return other.live.Health() == upstream.Up })
}

// reviewGrace closes the sessions of backends whose grace has ended, and calls itself later while there are others.
func (s *Server) reviewGrace(p *pool, now time.Time) {
	p.inGrace = slices.DeleteFunc(p.inGrace, func(b *poolBackend) bool {
		switch {
		case b.live.Health() != upstream.Down || b.stillReplica():
		case now.Before(b.graceEnd) && p.keepsSessions(b):
			return false
		default:
			s.closeBackend(b.live, accesslog.BackendDown)
		}
		return true
	})
	if len(p.inGrace) > 0 && p.graceTimer == nil {
		p.graceTimer = time.AfterFunc(graceInterval, func() {
			s.do(s.lifetime, func() {
				p.graceTimer = nil
				s.reviewGrace(p, time.Now())
			})
		})
	}
}
