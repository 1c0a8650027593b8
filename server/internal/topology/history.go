package topology

import (
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// ServerHistory is the past of a backend since it joined its service, across upgrades.
type ServerHistory struct {
	State       string        `json:"state"` // see stateOf
	Since       time.Time     `json:"since"`
	Downtime    time.Duration `json:"downtime,omitempty"` // before Since
	Peak        int64         `json:"peak,omitempty"`     // most connections at once
	Connections uint64        `json:"connections,omitempty"`
}

// DowntimeUntil returns how long the backend has been down or ejected in total.
func (h ServerHistory) DowntimeUntil(now time.Time) time.Duration {
	if h.State == "down" {
		return h.Downtime + max(now.Sub(h.Since), 0)
	}
	return h.Downtime
}

// stateLog records when the state of a backend changes. Only the control goroutine writes it.
type stateLog struct {
	current atomic.Pointer[ServerHistory] // Peak and Connections cover only earlier processes
}

func (l *stateLog) observe(state string, now time.Time) {
	if h := valueOf(l.current.Load()); h.State != state {
		l.current.Store(&ServerHistory{state, now, h.DowntimeUntil(now), h.Peak, h.Connections})
	}
}

func (l *stateLog) read(b *upstream.Backend) ServerHistory {
	h := valueOf(l.current.Load())
	h.Peak = max(h.Peak, b.Peak())
	h.Connections += b.Stats().Connections
	return h
}

func stateOf(p *Pool, b *Backend) string {
	switch status := b.live.Status(); {
	case status.Ejected(), status.Health == upstream.Down && !reportsRole(b.lastStatus()):
		return "down"
	case status.Draining:
		return "draining"
	case status.Weight == 0:
		return "unused"
	case status.Health == upstream.Down, p.live.IsStandby(b.live):
		return "standby"
	}
	return "up"
}

// reportsRole reports whether a server works. After a promotion, its check passes before its health is up.
func reportsRole(check health.Status) bool {
	return check.Standby || (check.Role != "" && check.Err == nil)
}

// poolHistory is the past of a pool, as it is passed on in an upgrade.
type poolHistory struct {
	Service plan.ServiceKey          `json:"service"`
	Primary PrimaryHistory           `json:"primary,omitzero"`
	Servers map[string]ServerHistory `json:"servers"`
}

func exportHistories(t *Topology) (all []poolHistory) {
	for key, p := range t.pools {
		h := poolHistory{key, p.failovers.read(), make(map[string]ServerHistory)}
		for _, b := range p.backends {
			h.Servers[b.live.Addr().String()] = b.states.read(b.live)
		}
		all = append(all, h)
	}
	return all
}

func importHistories(t *Topology, all []poolHistory, now time.Time) {
	for _, h := range all {
		p := t.pools[h.Service]
		if p == nil {
			continue
		}
		p.failovers.inherit(h.Primary)
		for _, b := range p.backends {
			if past, ok := h.Servers[b.live.Addr().String()]; ok {
				b.states.current.Store(&past)
				b.states.observe(stateOf(p, b), now)
			}
		}
	}
}
