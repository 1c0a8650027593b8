package server

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

// signalFailure wakes Run's goroutine because a pool has failed connections to handle. Event loops call it.
func (s *Server) signalFailure() {
	select {
	case s.failures <- struct{}{}:
	default: // signalled already
	}
}

func (s *Server) handleFailures() {
	s.refreshOutdated()
	for _, b := range s.applyEjections(time.Now()) {
		s.backendLog(b).Warn("backend is ejected after failed connections", "until", b.Status().EjectedUntil)
		s.events.warning(backendEvent("ejected", b, "backend is ejected after failed connections"))
	}
	s.evaluateFailures(time.Now())
	s.checkHolds(time.Now())
	s.logPanics()
}

// applyEjections updates the pools with backends to eject, and returns the ejected backends.
func (t *topology) applyEjections(now time.Time) []*upstream.Backend {
	var ejected []*upstream.Backend
	for _, p := range t.pools {
		if p.panicEnded {
			p.panicEnded = false
			t.closeAfterPanic(p)
		}
		if !p.ejectionDue.Load() {
			continue
		}
		before := p.ejections()
		p.update(now)
		for i, n := range p.ejections() {
			if n > before[i] {
				ejected = append(ejected, p.backends[i].live)
			}
		}
	}
	return ejected
}

func (p *pool) ejections() []int64 {
	var counts []int64
	for _, m := range p.backends {
		counts = append(counts, m.live.Status().Ejections)
	}
	return counts
}

// closeAfterPanic closes connections that backends received in panic mode although they were down, if the pool closes connections
// to such backends.
func (t *topology) closeAfterPanic(p *pool) {
	for _, m := range p.backends {
		if p.options.CloseOnDown && m.live.Health() == upstream.Down {
			t.closeBackend(m.live, accesslog.BackendDown)
		}
	}
}

// logPanics logs pools that have entered or left panic mode.
func (s *Server) logPanics() {
	for name, p := range s.pools {
		stats := p.live.Stats()
		if stats.Panic == p.inPanic {
			continue
		}
		p.inPanic = stats.Panic
		text := "panic mode ended; health of backends is used again"
		if p.inPanic {
			text = "panic mode: health of backends is ignored, fewer than panicThreshold percent are healthy"
		}
		service, protocol := cutKey(name)
		s.events.warning(admin.Event{Kind: "panic-mode", Service: service, Protocol: protocol, Text: text})
		s.log.Warn(text, "service", service, "healthy", stats.Usable, "servers", stats.Backends, "panic_threshold", p.options.PanicThreshold)
	}
}
