package server

import (
	"context"
	"errors"
	"log/slog"
	"os"
	"syscall"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// healthChange is the new health of a backend. Every change reaches the pool through applyHealth. Without a cluster, a transition of
// the backend's checker is the change; in a cluster, checkers only report, and evaluateHealth decides.
type healthChange struct {
	pool    *pool
	backend *poolBackend
	health  upstream.Health
	cause   string // for the log; empty = not logged
}

// sendTransition passes a checker's transition to Run's goroutine.
func (s *Server) sendTransition(ctx context.Context, t health.Transition) {
	select {
	case s.transitions <- t:
	case <-ctx.Done():
	}
}

// handleTransition applies a transition of a checker. In a cluster the evaluator decides instead, until an upgrade closes the node.
func (s *Server) handleTransition(t health.Transition) {
	p, b := s.findBackend(t.Backend)
	if b == nil || s.cluster != nil {
		return
	}
	if t.Up {
		s.applyHealth([]healthChange{{p, b, upstream.Up, ""}}, time.Now())
		return
	}
	s.applyHealth([]healthChange{{p, b, upstream.Down, t.Cause.Error()}}, time.Now())
}

// applyHealth updates the pools of all changes before it closes connections to backends that are down: what is retried must not
// reach such a backend again.
func (s *Server) applyHealth(changes []healthChange, now time.Time) {
	pools := make(map[*pool]bool)
	for _, c := range changes {
		logHealth(s.backendLog(c.backend.live), c, c.backend.live.Health())
		s.events.healthEvent(c, c.backend.live.Health())
		c.backend.live.SetHealth(c.health, now)
		pools[c.pool] = true
		s.explanations.outdated.Store(true)
	}
	for p := range pools {
		p.update(now)
	}
	for _, c := range changes {
		if c.health == upstream.Down {
			s.closeDown(c.pool, c.backend, now)
			c.pool.refreshSources()
		}
	}
	for p := range pools {
		s.reviewGrace(p, now)
	}
}

// logCheckWarning reports a problem that a check has found. Checkers call it.
func (s *Server) logCheckWarning(b *upstream.Backend, status health.Status) {
	if !status.Conflict {
		s.backendLog(b).Warn("health check needs attention", "cause", status.Warning)
		return
	}
	s.backendLog(b).Error("role conflict", "cause", status.Warning)
	s.events.warning(backendEvent("role-conflict", b, status.Warning))
}

func logHealth(log *slog.Logger, c healthChange, before upstream.Health) {
	if c.cause != "" {
		log = log.With("cause", c.cause)
	}
	switch {
	case c.health == upstream.Down:
		log.Warn("backend is down")
	case c.health == upstream.Up || before == upstream.Down:
		log.Info("backend is up")
	}
}

// closeDown closes the connections to a backend that went down if the pool's options say so. HTTP requests leave an unresponsive
// backend in any case.
func (t *topology) closeDown(p *pool, b *poolBackend, now time.Time) {
	if _, protocol := cutKey(b.live.Key().Service); protocol == "http" && p.unresponsive(b) {
		b.live.SetSilent()
		t.http.server.LeaveSilent(b.live)
	}
	switch {
	case !p.options.CloseOnDown || b.stillReplica():
	case p.keepsSessions(b):
		p.inGrace, b.graceEnd = append(p.inGrace, b), now.Add(sessionGrace)
	default:
		t.closeBackend(b.live, accesslog.BackendDown)
	}
}

// stillReplica reports whether a backend that is down serves the sessions that it has, because it was promoted or is behind.
func (b *poolBackend) stillReplica() bool {
	var role *health.RoleError
	return b.checker != nil && errors.As(b.checker.Status().Err, &role) && role.Serves
}

// unresponsive reports whether a backend's last probe timed out and no request has been answered since the probe began. A backend
// that refuses connections or fails its check may be shutting down and still finish its requests.
func (p *pool) unresponsive(b *poolBackend) bool {
	if b.checker == nil {
		return false
	}
	s := b.checker.Status()
	return isNoResponse(s.Err) && !p.live.ConnResults(b.live).Served.After(s.At)
}

// isNoResponse reports whether a probe failed without any reply, not even a refusal.
func isNoResponse(err error) bool {
	for _, timeout := range []error{context.DeadlineExceeded, os.ErrDeadlineExceeded, syscall.ETIMEDOUT, syscall.EHOSTUNREACH, syscall.ENETUNREACH} {
		if errors.Is(err, timeout) {
			return true
		}
	}
	return false
}
