package topology

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

func (t *Topology) handleFailures() {
	t.refreshOutdated()
	for _, b := range t.applyEjections(time.Now()) {
		t.backendLog(b).Warn("backend is ejected after failed connections", "until", b.live.Status().EjectedUntil)
		t.loop.Events.Warning(backendEvent("ejected", b, "backend is ejected after failed connections"))
	}
	if t.cluster != nil {
		t.cluster.ConnectsFailed(time.Now())
	}
	t.checkHolds(time.Now())
	t.logPanics()
}

// applyEjections updates the pools with backends to eject, and returns the ejected backends.
func (t *Topology) applyEjections(now time.Time) []*Backend {
	var ejected []*Backend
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
				ejected = append(ejected, p.backends[i])
			}
		}
	}
	return ejected
}

func (p *Pool) ejections() []int64 {
	var counts []int64
	for _, m := range p.backends {
		counts = append(counts, m.live.Status().Ejections)
	}
	return counts
}

// closeAfterPanic closes connections that backends received in panic mode although they were down, if the pool closes connections
// to such backends.
func (t *Topology) closeAfterPanic(p *Pool) {
	for _, m := range p.backends {
		if p.options.CloseOnDown && m.live.Health() == upstream.Down {
			t.closeBackend(m, accesslog.BackendDown)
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
		text := "panic mode ended; health of backends is used again"
		if p.inPanic {
			text = "panic mode: health of backends is ignored, fewer than panicThreshold percent are healthy"
		}
		t.loop.Events.Warning(admin.Event{Kind: "panic-mode", Service: key.Name, Protocol: string(key.Protocol), Text: text})
		t.log.Warn(text, "service", key.Name, "healthy", stats.Usable, "servers", stats.Backends, "panic_threshold", p.options.PanicThreshold)
	}
}
