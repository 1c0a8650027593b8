package topology

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

const (
	// holdInterval is how often a pool's unusable servers are probed while clients wait for them.
	holdInterval = 50 * time.Millisecond
	// suspendedInterval is how often suspended servers are probed while no client waits.
	suspendedInterval = time.Second
	// ConnectProbeTimeout limits the TCP connect that probes a server without a health check.
	ConnectProbeTimeout = time.Second
)

// holding is the state of a pool whose clients wait for a usable server (holdFor).
type holding struct {
	starter starter
	begun   atomic.Bool // a client has begun to wait; set by event loops, cleared by checkHold
	due     time.Time   // when to probe the servers again, or zero
}

// checkHolds asks the servers of all pools that hold clients, if it is time to.
func (t *Topology) checkHolds(now time.Time) {
	for key, p := range t.pools {
		if p.holding.begun.Load() && p.holding.due.IsZero() || !p.holding.due.IsZero() && !now.Before(p.holding.due) {
			p.checkHold(now)
			if p.holding.due.IsZero() || p.live.HasUsable() || p.live.Stats().Waiting == 0 {
				continue
			}
			if plan := t.plan.Pool(key); plan != nil {
				p.holding.starter.start(plan.OnDemand, key.Name, t.log, now)
			}
		}
	}
}

// checkHold resumes the suspended servers that have recovered, and probes the other unusable servers.
func (p *Pool) checkHold(now time.Time) {
	p.holding.begun.Store(false) // first, so that a client that arrives now is not missed
	suspended := false
	for _, m := range p.backends {
		since := m.live.SuspendedAt()
		switch {
		case !since.IsZero() && m.RespondedSince(since):
			p.live.Resume(m.live)
		case !since.IsZero() || m.live.Health() == upstream.Down:
			suspended = suspended || !since.IsZero()
			m.ProbeNow()
		}
	}
	p.holding.due = time.Time{}
	switch {
	case p.live.Stats().Waiting > 0:
		p.holding.due = now.Add(holdInterval)
	case suspended:
		p.holding.due = now.Add(suspendedInterval)
	}
}

// RespondedSince reports whether the server has passed a probe that began after t.
func (m *Backend) RespondedSince(t time.Time) bool {
	if m.checker == nil {
		return m.connectedAt.Load() > t.UnixNano()
	}
	s := m.checker.Status()
	return s.Err == nil && s.At.After(t)
}

// ProbeNow starts a probe. A server without a health check is probed with a TCP connect.
func (m *Backend) ProbeNow() {
	if m.checker != nil {
		m.checker.ProbeSoon(0)
		return
	}
	if m.connecting.Swap(true) {
		return
	}
	go func() {
		defer m.connecting.Store(false)
		ctx, cancel := context.WithTimeout(context.Background(), ConnectProbeTimeout)
		defer cancel()
		began := time.Now()
		if p, err := health.New("tcp", health.Params{}); err == nil && p.Probe(ctx, m.live.Addr()) == nil {
			m.connectedAt.Store(began.UnixNano())
		}
	}()
}
