package node

import (
	"context"
	"maps"
	"math"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// In a cluster the evaluator decides on the health of every probed backend, from this node's probes and connections and
// from the other nodes' reports.

const (
	// evaluationInterval is the time between two evaluations when nothing has changed.
	evaluationInterval = 100 * time.Millisecond
	// minProbeInterval is the shortest probe interval that the evaluator gets. With a shorter interval, results would
	// be stale before they are evaluated.
	minProbeInterval = 2 * evaluationInterval
)

// evaluatedBackend is a backend whose health the evaluator decides.
type evaluatedBackend struct {
	pool    *topology.Pool
	backend *topology.Backend
	local   bool // only this node can reach the backend
}

// Reevaluate evaluates the changed pools now, including pools with a backend that has become reachable or unreachable
// for other nodes.
func (n *Node) Reevaluate() {
	if n.session == nil {
		return
	}
	changed := make(map[plan.ServiceKey]bool)
	for _, e := range n.session.backends {
		if service := e.pool.Service(); e.local != n.localOnly(service, e.backend.Live().Addr()) {
			changed[service] = true
		}
	}
	directReturn := sync.OnceValue(n.topology.Plan().UncountedServices)
	for service := range changed {
		n.syncPool(service, directReturn)
	}
	n.evaluateHealth(nil)
}

// syncEvaluator gives the evaluator the probed backends of the pools that have changed, or at first of all pools.
func (n *Node) syncEvaluator() {
	directReturn := sync.OnceValue(n.topology.Plan().UncountedServices)
	for service := range n.topology.TakeChangedPools() {
		n.syncPool(service, directReturn)
	}
	if !n.session.synced {
		for service := range n.topology.Pools() {
			n.syncPool(service, directReturn)
		}
		n.session.synced = true
	}
}

// syncPool gives the evaluator the probed backends of a service, which may have been removed.
func (n *Node) syncPool(service plan.ServiceKey, directReturn func() map[plan.ServiceKey]bool) {
	s := n.session
	for _, key := range s.pools[service] {
		delete(s.backends, key)
	}
	delete(s.pools, service)
	p, want := n.topology.Pool(service), n.topology.Plan().Pool(service)
	if p == nil || want == nil || want.Check == nil {
		s.evaluator.SetPool(service.String(), cluster.Options{}, nil)
		return
	}
	probed := n.probedBackends(p, want.CheckFor(p.Protocol()), directReturn()[service])
	for _, b := range probed {
		s.pools[service] = append(s.pools[service], cluster.HealthKey(b.ID, b.Spec))
	}
	s.evaluator.SetPool(service.String(), evaluatorOptions(p), probed)
}

// probedBackends registers and returns the backends of a pool that have a checker.
func (n *Node) probedBackends(p *topology.Pool, check *plan.HealthCheck, directReturn bool) (probed []cluster.ProbedBackend) {
	// If a check only connects, an accepted client connection proves as much as a probe.
	connectOnly := check.Kind == "tcp" && len(check.Params.Exchange.Expect) == 0 && check.Params.Port == 0 &&
		!check.HasAgent()
	for _, b := range p.Backends() {
		if b.Checker() == nil {
			continue
		}
		live := b.Live()
		id, spec := cluster.IDOf(p.Live().Service(), live.Addr()), check.SpecFor(live.Endpoint())
		local := n.localOnly(p.Service(), live.Addr())
		n.session.backends[cluster.HealthKey(id, spec)] = evaluatedBackend{p, b, local}
		probed = append(probed, cluster.ProbedBackend{
			ID: id, Spec: spec, State: clusterHealth[live.Health()], Last: b.Decision(), Reset: live.Status().Unproven,
			Notifies: true, AlwaysProbe: p.Service().Protocol == plan.UDP || directReturn,
			Look: func() cluster.LocalView {
				return localView(p, b, connectOnly && live.Endpoint().CheckPort == 0)
			},
			// Roles and agents need no votes, because each node asks the server itself.
			Alone: local || check.Params.Role.Want != "" || check.HasAgent(),
		})
	}
	return probed
}

var (
	clusterHealth = map[upstream.Health]cluster.State{
		upstream.Unknown: cluster.Unknown, upstream.Up: cluster.Up, upstream.Down: cluster.Down,
	}
	upstreamHealth = map[cluster.State]upstream.Health{
		cluster.Unknown: upstream.Unknown, cluster.Up: upstream.Up, cluster.Down: upstream.Down,
	}
)

func evaluatorOptions(p *topology.Pool) cluster.Options {
	o := cluster.Options{Failures: math.MaxInt} // failed connections eject a server, but only probes mark it as down
	for _, b := range p.Backends() {
		if b.Check() != nil {
			c := b.Check().Options
			o.Interval, o.Timeout, o.Looks = max(c.Interval, minProbeInterval), c.Timeout, c.Fall
		}
	}
	return o
}

// localView returns what this node knows of a backend. With connectOnly, client connections count as passed probes.
func localView(p *topology.Pool, b *topology.Backend, connectOnly bool) cluster.LocalView {
	probes, conns, status := b.Checker().Status(), p.Live().ConnResults(b.Live()), b.Live().Status()
	o := cluster.Observations{
		Probe: clusterHealth[probes.Health], Since: probes.Since, Probed: probes.Ended(),
		ProbeFailed: probes.Err != nil, Streak: probes.Streak, Failures: conns.Failures, Failed: conns.Failed,
	}
	if connectOnly {
		o.Served = conns.Served
	}
	out := status.Ejected() || status.Weight == 0 || p.Live().IsStandby(b.Live())
	return cluster.LocalView{Observations: o, Late: probes.Late, Drained: status.Draining, Out: out}
}

// evaluateHealth evaluates the named backends and those that are due, and applies the decisions.
func (n *Node) evaluateHealth(named []cluster.Key) {
	s, now := n.session, time.Now()
	s.evaluatedAt = now
	n.syncEvaluator()
	result, err := s.node.EvaluateHealth(s.evaluator, named)
	if err != nil {
		n.log.Error("cluster: cannot publish health reports", "error", err)
	}
	var changes []topology.HealthChange
	for _, d := range result.Rulings {
		e, ok := s.backends[d.Key]
		if !ok {
			continue
		}
		e.backend.ApplyDecision(d)
		if health := upstreamHealth[d.Verdict.State]; health != e.backend.Live().Health() {
			cause := d.Verdict.Reason(now)
			if err := e.backend.Checker().Status().Err; err != nil && health == upstream.Down {
				cause += ": " + err.Error()
			}
			change := topology.HealthChange{Pool: e.pool, Backend: e.backend, Health: health, Cause: cause}
			changes = append(changes, change)
			n.explanations.outdated.Store(true)
		}
	}
	n.topology.Health().Apply(changes, now)
}

// pendingBackends collects the backends whose health is to be evaluated.
type pendingBackends struct {
	wake func() // schedules the evaluation

	mu   sync.Mutex
	keys map[cluster.Key]struct{}
}

// ProbeChanged implements topology.ClusterDelegate.
func (n *Node) ProbeChanged(key cluster.Key) {
	n.pending.mu.Lock()
	n.pending.keys[key] = struct{}{}
	n.pending.mu.Unlock()
	n.pending.wake()
}

func (p *pendingBackends) take() []cluster.Key {
	p.mu.Lock()
	defer p.mu.Unlock()
	keys := slices.Collect(maps.Keys(p.keys))
	clear(p.keys)
	return keys
}

// healthExplanations caches the evaluator's explanations for the admin API, because explaining delays decisions.
type healthExplanations struct {
	mu   sync.Mutex
	at   time.Time
	last map[upstream.Key]cluster.Explanation

	outdated atomic.Bool // a backend's health has changed since at
}

const (
	explanationsTTL  = 250 * time.Millisecond // how long explanations count as current
	explanationsWait = time.Second            // how long a caller waits for new explanations
)

// explainHealth returns why each backend is up or down. It must not be called on the control goroutine.
func (n *Node) explainHealth(now time.Time) map[upstream.Key]cluster.Explanation {
	cache := &n.explanations
	cache.mu.Lock()
	defer cache.mu.Unlock()
	if !cache.outdated.Swap(false) && now.Sub(cache.at) < explanationsTTL {
		return cache.last
	}
	ctx, cancel := context.WithTimeout(context.Background(), explanationsWait)
	defer cancel()
	n.loop.Do(ctx, func() {
		if n.session != nil { // otherwise an upgrade has just suspended the node
			cache.last, cache.at = n.session.explain(now), now
		}
	})
	return cache.last
}

// explain asks the evaluator. Only the control goroutine calls it.
func (s *session) explain(now time.Time) map[upstream.Key]cluster.Explanation {
	all := make(map[upstream.Key]cluster.Explanation, len(s.backends))
	// Read fails only if the node has stopped.
	_ = s.node.Read(func(table *cluster.Store, m cluster.Members, _ *cluster.OperatorOrders) {
		for key, b := range s.backends {
			if o, ok := s.evaluator.Explain(key, table, m, now); ok {
				all[b.backend.Live().Key()] = o
			}
		}
	})
	return all
}

// addExplanations adds the explanations to the backends.
func (n *Node) addExplanations(out *admin.State, v *topology.View, now time.Time) {
	if len(out.Backends) == 0 {
		return
	}
	explanations := n.explainHealth(now)
	for i, b := range v.Backends {
		if o, ok := explanations[b.Backend.Key()]; ok && b.Checker != nil {
			to := &out.Backends[i]
			to.Reason, to.Since = o.Reason, o.Verdict.Since
			to.Votes, to.Duty, to.Probers = o.Votes, o.Duty.On, o.Probers
		}
	}
}
