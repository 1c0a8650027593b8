package topology

import (
	"errors"
	"slices"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// Closing a session cannot be undone, so a server that is down keeps its sessions during a grace period:
//
//   - A server that is silent or refuses connections keeps them for its check's detection time, because the fault may
//     be brief, or in this node's network.
//   - A server that fails its role check keeps them for sessionGrace, while no other server has the role. Patroni may
//     be restarting, or Redis may be running a slow command, and the clients could not go elsewhere. That does not
//     apply to a silent replica whose clients can use another service. The time starts again while a server hangs on
//     a reachable host.
//   - The grace period of a server with a role check is paused while the server responds. It may be shutting down or
//     busy, and it ends its sessions itself.
//
// The grace period ends at once if the server reports another role, or another server becomes the primary. A MySQL
// primary that is only read-only, as for a backup, counts as a server that responds.

const (
	// sessionGrace is the default TTL of Patroni's leader lock.
	sessionGrace = 30 * time.Second
	// responseGrace is how long a response to a UDP client outweighs unanswered probes.
	responseGrace = 15 * time.Second
	// GraceInterval is how often servers are checked during the grace period.
	GraceInterval = 50 * time.Millisecond
)

// grace is the state of a backend's grace period.
type grace struct {
	start     time.Time   // when the backend went down, or when the last pause ended
	responded bool        // there has been a pause
	paused    atomic.Bool // no timer reviews the backend; its checker calls resumeGrace
}

// beginGrace makes reviewGrace close the sessions of a backend that is down, if the pool's options say so.
func (p *Pool) beginGrace(b *Backend, now time.Time) {
	if (p.Options().CloseOnDown || b.live.Suspect()) && !slices.Contains(p.inGrace, b) {
		b.grace.start, b.grace.responded = now, false
		p.inGrace = append(p.inGrace, b)
	}
}

// reviewGrace closes the sessions of backends whose grace period has ended, and repeats while any backend is left.
func (m *HealthMonitor) reviewGrace(p *Pool, now time.Time) {
	p.inGrace = slices.DeleteFunc(p.inGrace, func(b *Backend) bool {
		untilClose := p.suspectUntilClose(b)
		if !untilClose && b.live.Suspect() && !p.keepsFlows(b, now) {
			m.clearSuspect(p, b, now)
		}
		if b.grace.paused.Load() {
			b.grace.start, b.grace.responded = now, true
		}
		switch {
		case !untilClose && b.live.Suspect():
			return false
		case b.live.Health() != upstream.Down || !p.Options().CloseOnDown:
		case b.checker == nil && b.grace.responded && !p.hasReplaced(b):
			if slices.Contains(p.live.Former(), b.live) { // it was removed, and drains unless it is replaced first
				return false
			}
		case p.expectsSuccessor(b, now):
			b.grace.paused.Store(false)
			for _, server := range p.backends {
				server.ProbeNow()
			}
			return false
		case p.pauseGrace(b), p.keepsSessions(b, m.choosers, now):
			return false
		default:
			m.clearSuspect(p, b, now)
			m.closer.closeBackend(b, accesslog.BackendDown)
		}
		b.grace.paused.Store(false)
		return true
	})
	m.scheduleGrace(p)
}

// suspectUntilClose reports whether a backend that goes down is a suspect for its whole grace period. For other
// backends, keepsFlows decides.
func (p *Pool) suspectUntilClose(b *Backend) bool {
	return b.service.Protocol == plan.TCP && p.Options().CloseOnDown
}

// SuspectMayBeReplaced reports whether the primary or active server is a suspect and does not respond. This node may be
// cut off, and another node may have chosen a successor.
func (p *Pool) SuspectMayBeReplaced() bool {
	unconfirmed := func(b *Backend) bool {
		s := b.lastStatus()
		return b.live.Suspect() && s.Err != nil && !responds(s)
	}
	return (p.wantsPrimary || p.live.Options().ActiveStandby) && slices.ContainsFunc(p.backends, unconfirmed)
}

// clearSuspect records that a backend is proven down.
func (m *HealthMonitor) clearSuspect(p *Pool, b *Backend, now time.Time) {
	if b.live.Suspect() {
		b.live.SetSuspect(false)
		p.update(now)
		m.loop.Wake()
	}
}

// expectsSuccessor reports whether a primary has recently become read-only, which may be the start of a switchover. Its
// clients do not wait in the queue, so they cause no extra probes.
func (p *Pool) expectsSuccessor(b *Backend, now time.Time) bool {
	s := b.lastStatus()
	readOnly := p.wantsPrimary && b.checker != nil && s.Standby && responds(s)
	return readOnly && b.live.Addr() == p.peers.Primary().Addr && now.Sub(s.Since) < sessionGrace && !p.hasReplaced(b)
}

// pauseGrace pauses or continues the grace period of a backend, and reports whether it is paused.
func (p *Pool) pauseGrace(b *Backend) bool {
	b.grace.paused.Store(true) // first, so that resumeGrace does not miss a probe that ends now
	paused := b.stillReplica() || (b.check.Role() != "" && responds(b.checker.Status()) && !p.hasReplaced(b))
	b.grace.paused.Store(paused)
	return paused
}

// resumeGrace reviews a paused grace period if a probe gives a reason. It is called on the checker's goroutine.
func (m *HealthMonitor) resumeGrace(p *Pool, b *Backend, s health.Status) {
	if b.grace.paused.Load() && !s.Responds() {
		go m.loop.Call(func() { m.reviewGrace(p, time.Now()) })
	}
}

// inheritGrace continues a grace period that may have begun in the previous process, whose connections in the kernel
// this process takes over.
func (m *HealthMonitor) inheritGrace(p *Pool, b *Backend, now time.Time) {
	err := b.lastStatus().Err
	inherited := errors.As(err, new(inheritedNetworkError)) || errors.As(err, new(inheritedResponse))
	if b.live.Health() != upstream.Down || !inherited {
		return
	}
	if b.service.Protocol == plan.TCP {
		b.live.SetSuspect(true) // connections in the kernel are adopted
	}
	p.beginGrace(b, now)
	m.scheduleGrace(p)
}

// MarkSuspects lets the TCP backends that are in their grace period keep the connections that are adopted next.
func MarkSuspects(t *Topology) {
	for key := range t.Plan().Services {
		if p := t.Pool(key); p != nil && key.Protocol == plan.TCP {
			for _, b := range p.inGrace {
				b.live.SetSuspect(b.live.Health() == upstream.Down)
			}
		}
	}
}

func (m *HealthMonitor) scheduleGrace(p *Pool) {
	running := slices.ContainsFunc(p.inGrace, func(b *Backend) bool { return !b.grace.paused.Load() })
	if running && p.graceTimer == nil {
		p.graceTimer = time.AfterFunc(GraceInterval, func() {
			m.loop.SendBatched(m.loop.Context(), func() {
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

// keepsFlows reports whether a backend that is down keeps its UDP sessions, or the TCP connections that move here from
// another node. For UDP, a closed port is proof, and independent requests are no sessions.
func (p *Pool) keepsFlows(b *Backend, now time.Time) bool {
	if b.service.Protocol == plan.TCP {
		return p.suspectUntilClose(b) || b.AwaitsProof(now)
	}
	if b.service.Protocol != plan.UDP || p.Options().Responses != 0 {
		return false
	}
	return (b.AwaitsProof(now) || p.servesDespiteCheck(b, now)) && !errors.Is(b.checker.Status().Err, syscall.ECONNREFUSED)
}

// servesDespiteCheck reports whether a UDP backend responds to clients although its probes get no response.
func (p *Pool) servesDespiteCheck(b *Backend, now time.Time) bool {
	if b.checker == nil || b.check.Conclusive {
		return false
	}
	s := b.checker.Status()
	since := control.Later(s.FailingSince.Add(b.check.Options.Timeout), now.Add(-responseGrace))
	return isNetworkError(s.Err) && !p.live.Quiet(b.live, since)
}

// keepsSessions reports whether the sessions of a backend that is down may stay open.
func (p *Pool) keepsSessions(b *Backend, choosers map[plan.ServiceKey]upstream.Chooser, now time.Time) bool {
	if b.check == nil || p.hasReplaced(b) {
		return false
	}
	s, elapsed := b.checker.Status(), now.Sub(b.grace.start)
	elsewhere := p.hasServerUp() || (b.check.Role() != "" && isNoResponse(s.Err) && p.hasFallback(choosers))
	switch {
	case s.Demoted():
		return false
	case b.check.Role() != "" && s.Hangs() && !elsewhere:
		b.grace.start = now
		return true
	case b.check.Role() != "" && (s.Stopping() || !elsewhere) && elapsed < sessionGrace:
		return true
	case b.grace.responded && isNetworkError(s.Err) && elapsed < b.detectionTime():
		return true
	}
	return b.AwaitsProof(now)
}

// hasReplaced reports whether another server is the primary instead of a backend that is down.
func (p *Pool) hasReplaced(b *Backend) bool {
	if !p.wantsPrimary || p.peers.MultiWriter() {
		return false
	}
	primary := p.peers.Primary().Addr
	return p.hasServerUp() || (primary.IsValid() && primary != b.live.Addr())
}

// hasFallback reports whether another service takes the new clients of a pool of replicas.
func (p *Pool) hasFallback(choosers map[plan.ServiceKey]upstream.Chooser) bool {
	if p.wantsPrimary {
		return false
	}
	for _, c := range choosers {
		_, single := c.(*upstream.Pool)
		if !single && slices.Contains(upstream.Pools(c), p.live) && upstream.HasAlternative(c, p.live) {
			return true
		}
	}
	return false
}

func (p *Pool) hasServerUp() bool {
	return slices.ContainsFunc(p.backends, func(b *Backend) bool { return b.live.Health() == upstream.Up })
}

func (b *Backend) detectionTime() time.Duration {
	o := b.check.Options
	return time.Duration(o.Fall) * (o.Interval + o.Timeout)
}

// AwaitsProof reports whether a backend that is down may have only a brief fault: it is recovering, or it has been
// silent or has refused connections for less than the detection time. At the end of that time, it requests a probe.
func (b *Backend) AwaitsProof(now time.Time) bool {
	if b.checker == nil || b.check.Conclusive {
		return false
	}
	s, detection := b.checker.Status(), b.detectionTime()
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

// responds is Status.Responds for a status that may come from the previous process.
func responds(s health.Status) bool { return s.Responds() || errors.As(s.Err, new(inheritedResponse)) }

// inheritedResponse is the text of an error of a responding server that the previous process has passed on.
type inheritedResponse string

func (e inheritedResponse) Error() string { return string(e) }
