package topology

import (
	"errors"
	"slices"
	"syscall"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Closing a session cannot be undone, so a server that is down keeps its sessions during a grace period:
//
//   - A server that is silent or refuses connections keeps them for its check's detection time, because the fault may
//     be brief, or in this node's network.
//   - A server that fails its role check keeps them for sessionGrace, while no other server has the role. Patroni may
//     be restarting, or Redis may be running a slow command, and the clients could not go elsewhere.
//
// The grace period ends at once if the server reports another role, or another server becomes the primary.

const (
	// sessionGrace is the default TTL of Patroni's leader lock.
	sessionGrace = 30 * time.Second
	// GraceInterval is how often servers are checked during the grace period.
	GraceInterval = 50 * time.Millisecond
)

// beginGrace makes reviewGrace close the sessions of a backend that is down, if the pool's options say so.
func (p *Pool) beginGrace(b *Backend, now time.Time) {
	if (p.Options().CloseOnDown || b.live.Suspect()) && !slices.Contains(p.inGrace, b) {
		b.graceEnd = now.Add(sessionGrace)
		p.inGrace = append(p.inGrace, b)
	}
}

// reviewGrace closes the sessions of backends whose grace period has ended, and repeats while any backend is left.
func (m *HealthMonitor) reviewGrace(p *Pool, now time.Time) {
	p.inGrace = slices.DeleteFunc(p.inGrace, func(b *Backend) bool {
		if b.live.Suspect() && !p.keepsFlows(b, now) {
			b.live.SetSuspect(false)
			p.update(now)
			m.loop.Wake()
		}
		switch {
		case b.live.Suspect():
			return false
		case b.live.Health() != upstream.Down || !p.Options().CloseOnDown || b.stillReplica():
		case p.keepsSessions(b, now):
			return false
		default:
			m.closer.closeBackend(b, accesslog.BackendDown)
		}
		return true
	})
	m.scheduleGrace(p)
}

// inheritGrace continues a grace period that may have begun in the previous process, whose connections in the kernel
// this process takes over.
func (m *HealthMonitor) inheritGrace(p *Pool, b *Backend, now time.Time) {
	if b.live.Health() == upstream.Down && errors.As(b.lastStatus().Err, new(inheritedNetworkError)) {
		p.beginGrace(b, now)
		m.scheduleGrace(p)
	}
}

func (m *HealthMonitor) scheduleGrace(p *Pool) {
	if len(p.inGrace) > 0 && p.graceTimer == nil {
		p.graceTimer = time.AfterFunc(GraceInterval, func() {
			m.loop.Call(func() {
				p.graceTimer = nil
				m.reviewGrace(p, time.Now())
			})
		})
	}
}

// stillReplica reports whether a backend that is down can still serve its sessions: it was promoted, or it lags.
func (b *Backend) stillReplica() bool {
	var role *health.RoleError
	return b.checker != nil && errors.As(b.checker.Status().Err, &role) && role.Serves
}

// keepsFlows reports whether the UDP sessions of a backend that is down may stay with it. A closed port is proof, and
// independent requests are no sessions.
func (p *Pool) keepsFlows(b *Backend, now time.Time) bool {
	return b.service.Protocol == plan.UDP && p.Options().Responses == 0 && b.AwaitsProof(now) &&
		!errors.Is(b.checker.Status().Err, syscall.ECONNREFUSED)
}

// keepsSessions reports whether the sessions of a backend that is down may stay open.
func (p *Pool) keepsSessions(b *Backend, now time.Time) bool {
	if b.check == nil || errors.As(b.checker.Status().Err, new(*health.RoleError)) {
		return false
	}
	role := b.check.Params.Role.Want
	otherIsUp := slices.ContainsFunc(p.backends, func(other *Backend) bool { return other.live.Health() == upstream.Up })
	if role == health.Primary && !p.peers.MultiWriter() {
		if primary := p.peers.Primary().Addr; otherIsUp || (primary.IsValid() && primary != b.live.Addr()) {
			return false
		}
	}
	return (role != "" && !otherIsUp && now.Before(b.graceEnd)) || b.AwaitsProof(now)
}

// AwaitsProof reports whether a backend that is down may have only a brief fault: it is recovering, or it has been
// silent or has refused connections for less than the detection time. At the end of that time, it requests a probe.
func (b *Backend) AwaitsProof(now time.Time) bool {
	if b.checker == nil {
		return false
	}
	s, o := b.checker.Status(), b.check.Options
	detection := time.Duration(o.Fall) * (o.Interval + o.Timeout)
	if now.Sub(s.At) > 2*detection { // the backend was removed, or its probes cannot be sent
		return false
	}
	if s.Err == nil {
		return true
	}
	end := s.FailingSince.Add(detection)
	if !s.At.Before(end) || !isNetworkError(s.Err) {
		return false
	}
	if now.After(end) {
		b.ProbeNow()
	}
	return true
}

// isNetworkError reports whether a probe has failed without a response from the server's application.
func isNetworkError(err error) bool {
	return errors.As(err, new(syscall.Errno)) || isNoResponse(err) || errors.As(err, new(inheritedNetworkError))
}

// inheritedNetworkError is the text of a network error that the previous process has passed on.
type inheritedNetworkError string

func (e inheritedNetworkError) Error() string { return string(e) }
