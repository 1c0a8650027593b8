package topology

import (
	"cmp"
	"context"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// probeCallbacks is what the checkers of all pools share.
type probeCallbacks struct {
	sessions     *health.Sessions                                   // connections of role checks
	pace         *health.Pace                                       // spreads the first probes over time; nil = no spreading
	onTransition func(context.Context, *Backend, health.Transition) // on a change of health; must return when the context ends
	onWarning    func(*Backend, health.Status)                      // on a new warning of a check; must not block; may be nil
	// onProbe is called after a probe that failed or differs from the one before it. It must not block. nil = not in a cluster.
	onProbe func(cluster.Key)
}

// startChecks starts a checker for each backend. Checkers whose settings have not changed go on. Without a check (c is nil) all are
// stopped, and the health of the backends is unknown.
func (p *Pool) startChecks(c *plan.HealthCheck, callbacks probeCallbacks, now time.Time) error {
	p.revision++
	if probed := waitsForFirstCheck(p.service, c); p.options.Probed != probed {
		p.options.Probed = probed
		p.update(now)
	}
	if c == nil {
		for _, m := range p.backends {
			m.stopCheck()
			m.status = health.Status{}
			m.live.SetHealth(upstream.Unknown, now)
		}
		p.update(now)
		return nil
	}
	p.awaitRoles(c, now)
	type target struct {
		host string
		port uint16
	}
	probers := make(map[target]health.Prober)
	for _, m := range p.backends {
		host, port := m.live.Endpoint().Host, m.live.Endpoint().CheckPort
		if m.checker != nil && m.host == host && m.port == port && control.Same(m.check, c) {
			continue
		}
		at := target{host, port}
		if probers[at] == nil {
			prober, err := c.NewProber(m.live.Endpoint(), p.roles)
			if err != nil {
				return err
			}
			probers[at] = prober
		}
		before := m.checkedRole()
		another := m.checker != nil && m.host != host
		if c.Params.Role.Want != "" && p.roles.Peers != nil && !another {
			p.roles.Peers.Keep(m.live.Addr())
		}
		if m.stopCheck(); another || c.AsksNewRole(before) {
			m.status = health.Status{} // it belongs to a server with another name, or says nothing about the role
		}
		o := c.Options
		o.Prober, o.Pace, m.host, m.port = probers[at], callbacks.pace, host, port
		m.startCheck(c, o, callbacks)
	}
	return nil
}

// awaitRoles takes all backends whose role has not been checked yet out of service until their first probe.
func (p *Pool) awaitRoles(c *plan.HealthCheck, now time.Time) {
	asked := false
	for _, m := range p.backends {
		if p.options.Probed && c.AsksNewRole(m.checkedRole()) {
			m.live.SetUnproven()
			asked = true
		}
	}
	if asked {
		p.update(now)
	}
}

// checkedRole returns the role required by the check that determined the backend's health, here or in the predecessor.
func (m *Backend) checkedRole() string { return cmp.Or(m.check.Role(), m.inheritedRole) }

func (p *Pool) stopChecks() {
	p.revision++
	for _, m := range p.backends {
		m.stopCheck()
	}
}

// startCheck starts a checker that continues from the status of the last one.
func (m *Backend) startCheck(c *plan.HealthCheck, o health.Options, callbacks probeCallbacks) {
	ctx, cancel := context.WithCancel(context.Background())
	m.check, m.cancel, m.done, m.assignment = c, cancel, make(chan struct{}), cluster.ProbeAssignment{}
	m.inheritedRole = ""
	m.checker = health.NewChecker(m.live, o, func(t health.Transition) { callbacks.onTransition(ctx, m, t) })
	if callbacks.onWarning != nil {
		m.checker.OnWarning(func(s health.Status) { callbacks.onWarning(m, s) })
	}
	if m.evaluated = callbacks.onProbe != nil; m.evaluated {
		key := cluster.HealthKey(cluster.IDOf(m.live.Key().Service, m.live.Addr()), c.SpecFor(m.live.Endpoint()))
		m.checker.OnChange(func() { callbacks.onProbe(key) })
	}
	m.checker.Resume(m.status)
	go func(c *health.Checker, done chan struct{}) {
		defer close(done)
		c.Run(ctx)
	}(m.checker, m.done)
}

// stopCheck stops the checker and keeps its status.
func (m *Backend) stopCheck() {
	if m.checker == nil {
		return
	}
	m.cancel()
	<-m.done
	// Drop a transition that has not reached the backend, so that the next checker reports it again.
	if status := m.checker.Status(); m.evaluated || status.Health == m.live.Health() {
		m.status = status
	}
	m.check, m.checker, m.cancel, m.done = nil, nil, nil, nil
}

// ApplyDecision records a decision of the cluster, and adjusts when this node probes the backend.
func (m *Backend) ApplyDecision(d cluster.DecisionChange) {
	m.decision = d.Verdict
	if d.Duty != m.assignment {
		m.assignment = d.Duty
		m.checker.SetSchedule(probeSchedule(cluster.IDOf(m.live.Key().Service, m.live.Addr()), d.Duty))
	}
	if d.Look {
		m.checker.ProbeSoon(extraProbeSpread)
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
