package topology

import (
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/upstream"
)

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
			const text = "backend is ejected after failed connections"
			t.backendLog(b).Warn(text, "until", status.EjectedUntil)
			t.loop.Events.Warning(backendEvent("ejected", b, text))
		}
	}
}

// closeAfterPanic applies CloseOnDown to the connections that panic mode has sent to backends that are down.
func (t *Topology) closeAfterPanic(p *Pool) {
	for _, b := range p.backends {
		if p.options.CloseOnDown && b.live.Health() == upstream.Down {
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
		text := "panic mode ended; health of backends is used again"
		if p.inPanic {
			text = "panic mode: health of backends is ignored, fewer than panicThreshold percent are healthy"
		}
		event := admin.Event{Kind: "panic-mode", Service: key.Name, Protocol: string(key.Protocol), Text: text}
		t.loop.Events.Warning(event)
		t.log.Warn(text, "service", key.Name, "healthy", stats.Usable, "servers", stats.Backends, "panic_threshold", p.options.PanicThreshold)
	}
}
