package server

import (
	"strings"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/problem"
	"github.com/weirlb/weir/server/internal/providers"
)

// readinessCheck decides when the process is ready. Earlier traffic could reach services whose servers are still being
// discovered, or servers that the other nodes know to be down.
type readinessCheck struct {
	control.Stateless
	server  *Server
	started time.Time
	ready   chan struct{}
	waiting atomic.Pointer[[]string] // what startup is waiting for
}

func newReadiness(s *Server) *readinessCheck {
	r := &readinessCheck{server: s, started: time.Now(), ready: make(chan struct{})}
	r.waiting.Store(&[]string{"starting: entrypoints are not open yet"})
	return r
}

// Reconcile implements control.Reconciler. Any event may complete the startup.
func (r *readinessCheck) Reconcile(now time.Time) (next time.Time) {
	s := r.server
	if p := s.loop.Phase(); p.Ready() || p.Stopping() {
		return next
	}
	var waiting []string
	for _, part := range control.Select[control.Waiter](s.parts) {
		waiting = append(waiting, part.Pending()...)
	}
	if len(waiting) > 0 {
		r.waiting.Store(&waiting)
		r.checkOverdue(waiting, now)
		s.upgrade.ReportWaiting(waiting)
		return next
	}
	s.topology.Publish()
	s.loop.SetStartup(control.Ready)
	close(r.ready)
	if !s.loop.Inherited { // otherwise the takeover notifies systemd
		s.systemd.NotifyReady()
	}
	s.upgrade.ReportReady()
	return next
}

// checkOverdue reports a completed startup to systemd, although the process is not ready, if only providers are still
// pending after providers.StartupLimit. systemd would otherwise kill a process that serves the routers from its files.
func (r *readinessCheck) checkOverdue(waiting []string, now time.Time) {
	s := r.server
	if s.loop.Phase().Startup == control.Overdue || s.loop.Inherited || now.Sub(r.started) < providers.StartupLimit {
		return
	}
	if silent := s.providers.PendingProviders(); len(waiting) <= len(silent) {
		s.loop.SetStartup(control.Overdue)
		s.loop.Log.Error("weir is not ready, because a provider has no result; its routers are missing",
			"providers", silent)
		s.systemd.NotifyReady()
	}
}

// NotReady implements admin.Readiness.
func (s *Server) NotReady() []string {
	switch p := s.loop.Phase(); {
	case p.Stopping():
		return []string{"stopping"}
	case p.Ready():
		return nil
	}
	return *s.readiness.waiting.Load()
}

// Diagnose implements problem.Source.
func (r *readinessCheck) Diagnose(l *problem.List) {
	if reasons := r.server.NotReady(); len(reasons) > 0 {
		l.Add(problem.NotReady, "readiness", strings.Join(reasons, "; "))
	}
}
