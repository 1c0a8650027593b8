package topology

import (
	"cmp"
	"context"
	"net/netip"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// updateChecks starts a checker for each backend, unless its checker has the wanted settings. If the pool has no health
// check, it stops all checkers, and the health of the backends becomes unknown.
func (m *HealthMonitor) updateChecks(p *Pool, want *plan.Pool, now time.Time) {
	p.updateRoles(m.primaries, want)
	c := want.CheckFor(p.Protocol())
	p.wantsPrimary = c != nil && c.Params.Role.Want == health.Primary
	p.markChanged()
	if o, probed := p.Options(), waitsForFirstCheck(p.service, c); o.Probed != probed {
		o.Probed = probed
		p.setOptions(o, now)
	}
	if c == nil {
		for _, b := range p.backends {
			b.stopCheck()
			b.status = nil
			b.live.SetHealth(upstream.Unknown, now)
		}
		p.update(now)
		return
	}
	p.awaitRoles(c, now)
	probers := make(map[probeTarget]health.Prober)
	for _, b := range p.backends {
		target := probeTarget{host: b.live.Endpoint().Host, port: b.live.Endpoint().CheckPort}
		if c.HasServerPasswords() {
			target.addr = b.live.Addr()
		}
		if b.checker != nil && b.target == target && control.Equal(b.check, c) {
			continue
		}
		if probers[target] == nil {
			prober, err := c.NewProber(b.live.Endpoint(),
				health.RoleCheck{Sessions: &m.sessions, Peers: p.peers})
			if err != nil { // unreachable: Compile has created a prober from the same values
				m.loop.Log.Error("cannot start health check", "service", p.service.Name, "error", err)
				return
			}
			probers[target] = prober
		}
		role := b.checkedRole()
		renamed := b.checker != nil && b.target.host != target.host
		if c.Params.Role.Want != "" && !renamed {
			p.peers.Keep(b.live.Addr())
		}
		b.stopCheck()
		if renamed || c.RequiresNewRole(role) {
			b.status = nil // it belongs to a server with another name, or says nothing about the role
		}
		b.target = target
		m.inheritGrace(p, b, now)
		m.startCheck(p, b, c, probers[target])
	}
	p.watchReplicas(p.backends, now)
}

// probeTarget is the part of an endpoint that a prober depends on.
type probeTarget struct {
	host string         // empty means the address
	port uint16         // Endpoint.CheckPort
	addr netip.AddrPort // zero unless the password depends on it
}

// awaitRoles takes all backends whose role has not been checked yet out of service until their first probe.
func (p *Pool) awaitRoles(c *plan.HealthCheck, now time.Time) {
	changed := false
	for _, b := range p.backends {
		if p.Options().Probed && c.RequiresNewRole(b.checkedRole()) {
			b.live.SetUnproven()
			changed = true
		}
	}
	if changed {
		p.update(now)
	}
}

// checkedRole returns the role required by the check that determined the backend's health, here or in the predecessor.
func (b *Backend) checkedRole() string { return cmp.Or(b.check.Role(), b.inheritedRole) }

func (p *Pool) stopChecks() {
	p.markChanged()
	for _, b := range p.backends {
		b.stopCheck()
	}
}

// startCheck starts a checker that continues from the status of the previous checker.
func (m *HealthMonitor) startCheck(p *Pool, b *Backend, c *plan.HealthCheck, prober health.Prober) {
	ctx, cancel := context.WithCancel(context.Background())
	o := c.Options
	o.Prober, o.Pace = prober, &m.pace
	checker := health.NewChecker(b.live, o, func(transition health.Transition) {
		m.loop.SendBatched(ctx, func() { m.handleTransition(b, transition) })
	})
	checker.OnWarning(func(s health.Status) { m.log.logCheckWarning(b, c.Kind, s) })
	checker.OnCause(func(before, after health.Status) {
		m.log.logCause(b, before, after)
		if before.Standby != after.Standby { // the health stays Down, so the pool is not updated
			m.loop.SendBatched(ctx, func() { b.states.observe(stateOf(p, b), time.Now()) })
		}
	})
	onProbe := m.onProbe
	var key cluster.Key
	if b.evaluated = onProbe != nil; b.evaluated {
		key = cluster.HealthKey(cluster.IDOf(b.live.Key().Service, b.live.Addr()), c.SpecFor(b.live.Endpoint()))
	}
	checker.OnChange(func() {
		if onProbe != nil {
			onProbe(key)
		}
		m.resumeGrace(p, b, checker.Status())
	})
	checker.Resume(valueOf(b.status))
	if c.Params.Role.Want != "" {
		followReplication(ctx, m, p, b, checker)
	}
	if c.HasAgent() {
		m.followAgent(ctx, p, b, checker)
	}
	done := make(chan struct{})
	b.check, b.checker, b.cancel, b.done = c, checker, cancel, done
	b.assignment, b.inheritedRole = cluster.ProbeAssignment{}, ""
	go func() {
		defer close(done)
		checker.Run(ctx)
	}()
}

// lastStatus returns the status of the running checker, or else of the previous checker.
func (b *Backend) lastStatus() health.Status {
	if b.checker != nil {
		return b.checker.Status()
	}
	return valueOf(b.status)
}

// stopCheck stops the checker and keeps its status.
func (b *Backend) stopCheck() {
	if b.checker == nil {
		return
	}
	b.cancel()
	<-b.done
	// Drop a transition that has not reached the backend, so that the next checker reports it again.
	if status := b.checker.Status(); b.evaluated || status.Health == b.live.Health() {
		b.status = &status
	}
	b.check, b.checker, b.cancel, b.done = nil, nil, nil, nil
}

// ApplyDecision records a decision of the cluster, and adjusts when this node probes the backend.
func (b *Backend) ApplyDecision(d cluster.DecisionChange) {
	b.decision = new(d.Verdict)
	if d.Duty != b.assignment {
		b.assignment = d.Duty
		schedule := probeSchedule(cluster.IDOf(b.live.Key().Service, b.live.Addr()), d.Duty)
		schedule.Off = schedule.Off && !resetsErrorCount(b.check) // the server counts for each node's address
		b.checker.SetSchedule(schedule)
	}
	if d.Look {
		b.checker.ProbeSoon(extraProbeSpread)
	}
}

// extraProbeSpread is the time over which the nodes spread their extra probes after a failure at one node.
const extraProbeSpread = 50 * time.Millisecond

func probeSchedule(id cluster.BackendID, a cluster.ProbeAssignment) health.ProbeSchedule {
	switch {
	case !a.On:
		return health.ProbeSchedule{Off: true}
	case a.Of <= 1:
		return health.ProbeSchedule{}
	}
	return health.ProbeSchedule{Next: func(now time.Time, interval time.Duration) time.Time {
		return cluster.NextProbe(now, cluster.Phase(id, a.Rank, a.Of, interval), interval)
	}}
}

// followAgent applies and logs the changes that a checker's agent makes. Call it before the checker runs.
func (m *HealthMonitor) followAgent(ctx context.Context, p *Pool, b *Backend, checker *health.Checker) {
	last := checker.Status().Agent
	checker.OnAgent(func() {
		s := checker.Status().Agent
		m.applyAgents(ctx, p)
		if s.Drain != last.Drain || s.Maintenance != last.Maintenance {
			m.log.backendLog(b).Info("agent has changed the server's state", "drain", s.Drain, "maint", s.Maintenance)
		}
		last = s
	})
}
