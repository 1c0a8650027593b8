package topology

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"slices"
	"syscall"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// HealthChange is the new health of a backend. Every change reaches the pool through ApplyHealth. Without a cluster,
// each transition of a checker is a change. In a cluster, checkers only report, and the ClusterDelegate decides.
type HealthChange struct {
	Pool    *Pool
	Backend *Backend
	Health  upstream.Health
	Cause   string // for the log; may be empty
}

// handleTransition applies a checker's transition, unless the cluster decides.
func (t *Topology) handleTransition(b *Backend, transition health.Transition) {
	p := t.pools[b.service]
	if p == nil || !slices.Contains(p.backends, b) || t.cluster != nil {
		return
	}
	change := HealthChange{p, b, upstream.Up, ""}
	if !transition.Up {
		change.Health, change.Cause = upstream.Down, transition.Cause.Error()
	}
	t.ApplyHealth([]HealthChange{change}, time.Now())
}

// ApplyHealth applies changes of health. It updates all pools before it closes connections to backends that are down,
// so that retries cannot reach these backends again.
func (t *Topology) ApplyHealth(changes []HealthChange, now time.Time) {
	pools := make(map[*Pool]bool)
	before := make([]upstream.Health, len(changes))
	for i, c := range changes {
		if !pools[c.Pool] {
			c.Pool.failovers.observe(c.Pool, now) // the primary may be inherited
		}
		before[i] = c.Backend.live.Health()
		c.Backend.live.SetHealth(c.Health, now)
		pools[c.Pool] = true
	}
	for p := range pools {
		p.update(now)
	}
	for i, c := range changes {
		t.logHealth(c, before[i])
		if c.Health == upstream.Down {
			t.closeDown(c.Pool, c.Backend, now)
			c.Pool.RefreshSources()
		}
	}
	for p := range pools {
		t.reviewGrace(p, now)
	}
}

// loginRemedies says how to fix a rejected login, by the type of the check.
var loginRemedies = map[string]string{
	"postgres": "correct the check's user and password and pg_hba.conf, or run: CREATE ROLE weir LOGIN PASSWORD '...'",
	"mysql": "correct the check's user and password, or run: CREATE USER weir IDENTIFIED BY '...'; " +
		"GRANT REPLICATION CLIENT ON *.* TO weir (in MariaDB: REPLICA MONITOR)",
	"redis": "correct the check's user and password; the user needs the commands ROLE and INFO",
}

// logCheckWarning logs a problem that a check has found. It is called on the checker's goroutine.
func (t *Topology) logCheckWarning(b *Backend, kind string, status health.Status) {
	if !status.Conflict {
		details := []any{"cause", status.Warning}
		if status.Rejected {
			details = append(details, "remedy", loginRemedies[kind])
		}
		t.backendLog(b).Warn("health check needs attention", details...)
		return
	}
	t.backendLog(b).Error("role conflict", "cause", status.Warning)
	t.loop.Events.Warning(backendEvent("role-conflict", b, status.Warning))
}

// logHealth writes a change to the log and to the events.
func (t *Topology) logHealth(c HealthChange, before upstream.Health) {
	log, cause := t.backendLog(c.Backend), ""
	if c.Cause != "" {
		log, cause = log.With("cause", c.Cause), ": "+c.Cause
	}
	switch check := c.Backend.lastStatus(); {
	case c.Health == upstream.Down && check.Standby:
		logCause(t, c.Backend, health.Status{}, check)
	case c.Health == upstream.Down:
		log.Warn("backend is down")
		t.loop.Events.Warning(backendEvent("backend-down", c.Backend, "server is down"+cause))
	case c.Health == upstream.Up || before == upstream.Down:
		log.Info("backend is up")
		t.loop.Events.Info(backendEvent("backend-up", c.Backend, "server is up"+cause))
	}
}

// logCause reports the new reason why a server fails its check. It is safe on any goroutine.
func logCause(t *Topology, b *Backend, before, after health.Status) {
	switch log, cause := t.backendLog(b), after.Err.Error(); {
	case after.Standby:
		log.Info("server is on standby", "role", after.Role)
		t.loop.Events.Info(backendEvent("standby", b, "server is on standby: its role is "+string(after.Role)))
	case before.Standby:
		log.Warn("standby is down", "cause", cause)
		t.loop.Events.Warning(backendEvent("backend-down", b, "standby is down: "+cause))
	default:
		log.Warn("server is still down, for another cause", "cause", cause)
	}
}

// closeDown closes the connections to a backend that went down, if the pool's options say so. HTTP requests always
// leave an unresponsive backend.
func (t *Topology) closeDown(p *Pool, b *Backend, now time.Time) {
	if b.service.Protocol == plan.HTTP && p.unresponsive(b) {
		b.live.SetSilent()
		t.http.server.LeaveSilent(b.live)
	}
	switch {
	case !p.Options().CloseOnDown || b.stillReplica():
	case p.keepsSessions(b):
		p.inGrace, b.graceEnd = append(p.inGrace, b), now.Add(sessionGrace)
	default:
		t.closeBackend(b, accesslog.BackendDown)
	}
}

// stillReplica reports whether a backend that is down can still serve its sessions: it was promoted, or it lags.
func (b *Backend) stillReplica() bool {
	var role *health.RoleError
	return b.checker != nil && errors.As(b.checker.Status().Err, &role) && role.Serves
}

// unresponsive reports whether a backend's last probe timed out and no request has succeeded since the probe began. In
// contrast, a backend that refuses connections or fails its check may be shutting down and still finish its requests.
func (p *Pool) unresponsive(b *Backend) bool {
	if b.checker == nil {
		return false
	}
	s := b.checker.Status()
	timedOut := slices.ContainsFunc(noResponse, func(err error) bool { return errors.Is(s.Err, err) })
	return timedOut && !p.live.ConnResults(b.live).Served.After(s.At)
}

// noResponse lists the errors of a probe that got no response at all, not even a refusal.
var noResponse = []error{
	context.DeadlineExceeded, os.ErrDeadlineExceeded, syscall.ETIMEDOUT, syscall.EHOSTUNREACH, syscall.ENETUNREACH,
}

func backendEvent(kind string, b *Backend, text string) admin.Event {
	return admin.Event{
		Kind: kind, Service: b.service.Name, Protocol: string(b.service.Protocol),
		Backend: upstream.Show(b.live.Addr()), Text: text,
	}
}

func (t *Topology) backendLog(b *Backend) *slog.Logger {
	log := t.log.With("service", b.service.Name, "backend", upstream.Show(b.live.Addr()))
	if name := b.live.Endpoint().Name; name != "" {
		log = log.With("name", name)
	}
	return log
}

// Delegate makes a cluster decide on the health of backends. The first call must come before the first Apply.
func (t *Topology) Delegate(d ClusterDelegate) {
	t.cluster, t.probes.onProbe = d, d.ProbeChanged
}

// EndDelegation undoes Delegate: every checker probes on its own schedule again, and decides alone.
func (t *Topology) EndDelegation() {
	t.cluster = nil
	var changes []HealthChange
	for _, p := range t.pools {
		for _, b := range p.backends {
			if b.checker == nil {
				continue
			}
			b.assignment = cluster.ProbeAssignment{On: true, Of: 1}
			b.checker.SetSchedule(health.ProbeSchedule{})
			// The checker reports only changes, and the evaluator may not have applied the last one.
			if s := b.checker.Status(); s.Health == upstream.Down && s.Err != nil && b.live.Health() != upstream.Down {
				changes = append(changes, HealthChange{p, b, upstream.Down, s.Err.Error()})
			}
		}
	}
	t.ApplyHealth(changes, time.Now())
}

// A server that stops responding to its role check may still serve its sessions: Patroni restarts, or Redis runs a slow
// command. Closing the sessions helps only if the clients can go elsewhere, so they stay open for a grace period as
// long as no other server has the role.

const (
	// sessionGrace limits the grace period. It is the default TTL of Patroni's leader lock.
	sessionGrace = 30 * time.Second
	// GraceInterval is how often servers are checked during the grace period.
	GraceInterval = 50 * time.Millisecond
)

// keepsSessions reports whether the sessions of a backend that is down may stay open.
func (p *Pool) keepsSessions(b *Backend) bool {
	if b.check == nil || b.check.Params.Role.Want == "" || errors.As(b.checker.Status().Err, new(*health.RoleError)) {
		return false
	}
	primary := p.peers.Primary().Addr
	if b.check.Params.Role.Want == health.Primary && primary.IsValid() && primary != b.live.Addr() {
		return false
	}
	return !slices.ContainsFunc(p.backends, func(other *Backend) bool { return other.live.Health() == upstream.Up })
}

// reviewGrace closes the sessions of backends whose grace period has ended, and repeats while any backend is left.
func (t *Topology) reviewGrace(p *Pool, now time.Time) {
	p.inGrace = slices.DeleteFunc(p.inGrace, func(b *Backend) bool {
		switch {
		case b.live.Health() != upstream.Down || b.stillReplica():
		case now.Before(b.graceEnd) && p.keepsSessions(b):
			return false
		default:
			t.closeBackend(b, accesslog.BackendDown)
		}
		return true
	})
	if len(p.inGrace) > 0 && p.graceTimer == nil {
		p.graceTimer = time.AfterFunc(GraceInterval, func() {
			t.loop.Call(func() {
				p.graceTimer = nil
				t.reviewGrace(p, time.Now())
			})
		})
	}
}

// handleFailures handles what event loops have flagged in the pools.
func (t *Topology) handleFailures() {
	for _, p := range t.pools {
		if p.outdated.Load() && !p.refreshed {
			p.RefreshSources()
		}
		if p.panicEnded {
			p.panicEnded = false
			t.closeAfterPanic(p)
		}
		if p.ejectionDue.Load() {
			t.eject(p, time.Now())
		}
	}
	if t.cluster != nil {
		t.cluster.ConnectsFailed(time.Now())
	}
	t.checkHolds(time.Now())
	t.logPanics()
}

// eject updates a pool that has backends to eject, and logs them.
func (t *Topology) eject(p *Pool, now time.Time) {
	before := make([]int64, len(p.backends))
	for i, b := range p.backends {
		before[i] = b.live.Status().Ejections
	}
	p.update(now)
	for i, b := range p.backends {
		if status := b.live.Status(); status.Ejections > before[i] {
			text := "server is ejected after failed connections"
			if b.service.Protocol == plan.UDP {
				text = "server is ejected after refused datagrams"
			}
			t.backendLog(b).Warn(text, "until", status.EjectedUntil)
			t.loop.Events.Warning(backendEvent("ejected", b, text))
		}
	}
}

// closeAfterPanic applies CloseOnDown to the connections that panic mode has sent to backends that are down.
func (t *Topology) closeAfterPanic(p *Pool) {
	for _, b := range p.backends {
		if p.Options().CloseOnDown && b.live.Health() == upstream.Down {
			t.closeBackend(b, accesslog.BackendDown)
		}
	}
}

// logPanics logs the pools that have entered or left panic mode.
func (t *Topology) logPanics() {
	for key, p := range t.pools {
		stats := p.live.Stats()
		if stats.Panic == p.inPanic {
			continue
		}
		p.inPanic = stats.Panic
		text := "panic mode ended; health of servers is used again"
		if p.inPanic {
			text = "panic mode: health of servers is ignored, fewer than panicThreshold percent are healthy"
		}
		event := admin.Event{Kind: "panic-mode", Service: key.Name, Protocol: string(key.Protocol), Text: text}
		t.loop.Events.Warning(event)
		t.log.Warn(text, "service", key.Name, "healthy", stats.Usable, "servers", stats.Backends,
			"panic_threshold", p.Options().PanicThreshold)
	}
}
