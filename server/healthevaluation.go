package server

import (
	"math"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

// In a cluster the evaluator decides on the health of every probed backend, from this node's probes and connections and from the
// reports of the other nodes.

const (
	// evaluationInterval is the time between two evaluations when nothing has changed.
	evaluationInterval = 100 * time.Millisecond
	// failureInterval is the minimum time between two evaluations because of failed connections, of which there may be thousands
	// a second.
	failureInterval = 10 * time.Millisecond
	// minProbeInterval is the shortest probe interval that the evaluator is told. With a shorter one, results would be stale before
	// they are evaluated.
	minProbeInterval = 2 * evaluationInterval
	// extraProbeSpread is the time over which the nodes spread their extra probes of a backend that failed at one of them.
	extraProbeSpread = 50 * time.Millisecond
)

// evaluatedBackend is a backend whose health the evaluator decides.
type evaluatedBackend struct {
	pool    *pool
	backend *poolBackend
}

// evaluatedPool is the state of a pool when the evaluator last got its backends.
type evaluatedPool struct {
	pool     *pool
	revision uint64
	keys     []cluster.Key // in clusterNode.backends
}

// setEvaluatedBackends evaluates the backends of all pools now. It is only needed if something outside the pools has changed, such as which
// containers other nodes can reach: each evaluation finds changed pools by itself.
func (s *Server) setEvaluatedBackends() {
	if s.cluster == nil {
		return
	}
	for _, p := range s.pools {
		p.revision++
	}
	s.evaluateHealth(nil)
}

// syncEvaluator gives the evaluator the probed backends of the pools that have changed.
func (s *Server) syncEvaluator() {
	t := s.cluster
	for name, known := range t.pools {
		p := s.pools[name]
		if p == known.pool && p.revision == known.revision {
			continue
		}
		for _, key := range known.keys {
			delete(t.backends, key)
		}
		if delete(t.pools, name); p == nil {
			t.evaluator.SetPool(name, cluster.Options{}, nil)
		}
	}
	if len(t.pools) == len(s.pools) {
		return
	}
	for name, p := range s.pools {
		if _, ok := t.pools[name]; ok {
			continue
		}
		known := evaluatedPool{pool: p, revision: p.revision}
		var probed []cluster.ProbedBackend
		if plan := s.plan.pool(name); plan != nil && plan.check != nil {
			probed = t.probedBackends(p, plan.check, s.containers.onlyHere)
		}
		for _, b := range probed {
			known.keys = append(known.keys, cluster.HealthKey(b.ID, b.Spec))
		}
		t.evaluator.SetPool(name, p.evaluatorOptions(), probed)
		t.pools[name] = known
	}
}

// probedBackends returns the backends of a pool that have a checker. alone reports whether other nodes mean another server by the address of one.
func (t *clusterNode) probedBackends(p *pool, check *checkPlan, alone func(upstream.Key) bool) []cluster.ProbedBackend {
	// Where a check only connects, an accepted client connection proves as much as a probe.
	connectOnly := check.kind == "tcp" && len(check.params.Exchange.Expect) == 0 && check.params.Port == 0
	var probed []cluster.ProbedBackend
	for _, b := range p.backends {
		if b.checker == nil {
			continue
		}
		id, spec := cluster.IDOf(p.live.Service(), b.live.Addr()), check.specFor(b.live.Endpoint())
		t.backends[cluster.HealthKey(id, spec)] = evaluatedBackend{p, b}
		probed = append(probed, cluster.ProbedBackend{
			ID: id, Spec: spec, State: clusterHealth[b.live.Health()], Look: func() cluster.LocalView { return p.localView(b, connectOnly && b.live.Endpoint().CheckPort == 0) },
			Alone: alone(b.live.Key()) || check.params.Role.Want != "", // every node hears of the role by itself
			Last:  b.decision, Reset: b.live.Status().Unproven,
		})
	}
	return probed
}

var (
	clusterHealth  = map[upstream.Health]cluster.State{upstream.Unknown: cluster.Unknown, upstream.Up: cluster.Up, upstream.Down: cluster.Down}
	upstreamHealth = map[cluster.State]upstream.Health{cluster.Unknown: upstream.Unknown, cluster.Up: upstream.Up, cluster.Down: upstream.Down}
)

func (p *pool) evaluatorOptions() cluster.Options {
	o := cluster.Options{Failures: p.options.Passive.MaxFailedAttempts}
	if o.Failures <= 0 {
		o.Failures = math.MaxInt // passive checks are off: ignore failed connections
	}
	for _, b := range p.backends {
		if b.check != nil {
			c := b.check.options
			o.Interval, o.Timeout, o.Looks = max(c.Interval, minProbeInterval), c.Timeout, c.Fall
		}
	}
	return o
}

// localView returns what this node knows of a backend. Client connections count as successful probes if connectOnly is set.
func (p *pool) localView(b *poolBackend, connectOnly bool) cluster.LocalView {
	probes, conns, status := b.checker.Status(), p.live.ConnResults(b.live), b.live.Status()
	o := cluster.Observations{
		Probe: clusterHealth[probes.Health], Since: probes.Since, Probed: probes.Ended(), ProbeFailed: probes.Err != nil, Streak: probes.Streak,
		Failures: conns.Failures, Failed: conns.Failed,
	}
	if connectOnly {
		o.Served = conns.Served
	}
	return cluster.LocalView{
		Evidence: o, Late: probes.Late, Drained: status.Draining, Out: status.Ejected() || status.Weight == 0,
	}
}

// evaluateHealth evaluates the named backends and those that are due, and applies the decisions.
func (s *Server) evaluateHealth(named []cluster.Key) {
	t, now := s.cluster, time.Now()
	t.evaluatedAt = now
	s.syncEvaluator()
	result, err := t.node.EvaluateHealth(t.evaluator, named)
	if err != nil {
		s.log.Error("cluster: cannot publish health reports", "error", err)
	}
	var changes []healthChange
	for _, d := range result.Rulings {
		e, ok := t.backends[d.Key]
		if !ok {
			continue
		}
		e.setProbes(d)
		e.backend.decision = d.Verdict
		if health := upstreamHealth[d.Verdict.State]; health != e.backend.live.Health() {
			changes = append(changes, healthChange{e.pool, e.backend, health, e.cause(d.Verdict, now)})
		}
	}
	s.applyHealth(changes, now)
	if damped := t.dampedBy(changes); len(damped) > 0 {
		s.evaluateHealth(damped)
	}
}

// dampedBy returns the backends that flap damping keeps down in pools that have just lost a backend. They may be needed now, as a new
// primary is when the former one goes down.
func (t *clusterNode) dampedBy(changes []healthChange) (keys []cluster.Key) {
	seen := make(map[*pool]bool)
	for _, c := range changes {
		if c.health != upstream.Down || seen[c.pool] {
			continue
		}
		seen[c.pool] = true
		for _, key := range t.pools[c.pool.live.Service()].keys {
			if t.backends[key].backend.decision.Cause == cluster.FlapDamped {
				keys = append(keys, key)
			}
		}
	}
	return keys
}

// setProbes tells the checker when this node has to probe.
func (e evaluatedBackend) setProbes(d cluster.DecisionChange) {
	b := e.backend
	if d.Duty != b.assignment {
		b.assignment = d.Duty
		b.checker.SetSchedule(probeSchedule(cluster.IDOf(e.pool.live.Service(), b.live.Addr()), d.Duty))
	}
	if d.Look {
		b.checker.ProbeSoon(extraProbeSpread)
	}
}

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

// cause returns the reason for a decision, with the error of this node's last probe if the backend is down.
func (e evaluatedBackend) cause(d cluster.Decision, now time.Time) string {
	reason := d.Reason(now)
	if err := e.backend.checker.Status().Err; err != nil && d.State == cluster.Down {
		reason += ": " + err.Error()
	}
	return reason
}

// evaluateFailures evaluates backends to which a connection has failed that worked before. If the last such evaluation was less than
// failureInterval ago, handleTimer calls it again.
func (s *Server) evaluateFailures(now time.Time) {
	t := s.cluster
	if t == nil {
		return
	}
	if t.failuresPending = now.Sub(t.failuresEvaluatedAt) < failureInterval; t.failuresPending {
		return
	}
	pools := make(map[*pool]bool)
	for _, p := range s.pools {
		if p.connectFailed.Swap(false) {
			pools[p] = true
		}
	}
	if len(pools) == 0 {
		return
	}
	t.failuresEvaluatedAt = now
	var named []cluster.Key
	for key, e := range t.backends {
		if pools[e.pool] && e.pool.live.ConnResults(e.backend.live).Failures > 0 {
			named = append(named, key)
		}
	}
	s.evaluateHealth(named)
}
