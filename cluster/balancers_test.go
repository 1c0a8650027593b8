package cluster

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// How the balancers probe: the defaults of package health.
const (
	testService  = "web"
	probeTimeout = time.Second
	fastInterval = 500 * time.Millisecond
	probeRise    = 2
	probeFall    = 3
	// verifyDelay is the maximum delay before an extra probe.
	verifyDelay = 50 * time.Millisecond
)

// balancerCluster is a cluster of complete balancers in virtual time: nodes with evaluators that probe backends and
// have clients. What happens depends on the seed only. Nodes use the network of testCluster, probes and clients do not.
type balancerCluster struct {
	polls bool // the backends lack ProbedBackend.Notifies

	*testCluster
	seed           uint64
	options        Options
	backends       []*backend
	clientInterval time.Duration // between two connections of clients to one balancer; 0: no clients
	deepProbes     bool          // probes test more than connections show

	// mu guards the fields below, backends and balancers, except for balancer.node and evaluator. It is never held while
	// blocking.
	mu            sync.Mutex
	r             *rand.Rand
	balancers     map[string]*balancer // running
	stopped       map[string]time.Time // when each balancer was last stopped
	lastReachable map[[2]string]time.Time
	events        []string // log, shown after a failure
	violations    int      // number of failed checks
	changed       time.Time
	runtime       time.Duration // total running time of stopped balancers
}

// condition is how a backend responds.
type condition byte

const (
	works   condition = iota
	refuses           // closes connections at once
	hangs             // does not respond, until the timeout
	replies           // serves clients but fails probes, which test more, such as whether it accepts writes
)

func (c condition) String() string { return [...]string{"works", "refuses", "hangs", "replies"}[c] }

// backend is a backend that all balancers use.
type backend struct {
	name            string
	id              BackendID
	condition       condition
	since           time.Time       // last change of condition or reachability
	unreachableFrom map[string]bool // by balancer; it then hangs
	probes          int
}

// balancer is one run of a balancer.
type balancer struct {
	*balancerCluster
	name      string
	spec      uint64 // hash of its probe definition
	skew      time.Duration
	node      *Node            // set before any goroutine starts
	evaluator *HealthEvaluator // used on the node's loop
	began     time.Time
	stop      chan struct{}
	wake      chan struct{} // capacity 1

	closed      bool
	pending     map[Key]struct{}
	update      Update                // without records
	views       map[Key]*balancerView // one for each backend
	order       []*balancerView       // the same, in order of the backends
	honestSince time.Time             // when it stopped falsifying observations
	falsify     func(s *LocalView)    // changes its own observations and so its reports; nil: nothing is changed
	lag         time.Duration         // delay of its probes, which then fail, too
	lost        float64               // share of its probes that fail at random
	drained     map[netip.AddrPort]bool
}

// balancerView is what a balancer knows of a backend: what packages health, upstream and server keep.
type balancerView struct {
	*backend
	key        Key
	decision   Decision
	assignment ProbeAssignment
	lastLocal  LocalView // last given to the evaluator
	reported   State     // last published
	down       time.Time // last time at which it was reported down
	changes    []stateChange

	state    State // after rise and fall
	since    time.Time
	ok       bool
	streak   int
	began    time.Time // start of the last probe
	probed   time.Time // end of the last probe
	late     time.Duration
	probing  bool
	due      time.Time
	verifyAt time.Time
	timer    *time.Timer
	failures int
	failed   time.Time
	served   time.Time
}

// stateChange is a decision that changed the state.
type stateChange struct {
	at    time.Time
	state State
}

// runBalancers runs a test in virtual time, and returns the total running time of its balancers.
func runBalancers(t *testing.T, seed uint64, backends int, f func(t *testing.T, s *balancerCluster)) (total time.Duration) {
	t.Helper()
	weirtest.Bubble(t, func(t *testing.T) {
		s := &balancerCluster{
			testCluster: newTestCluster(t, seed), seed: seed, r: rand.New(rand.NewPCG(seed, 11)), balancers: map[string]*balancer{},
			stopped: map[string]time.Time{}, lastReachable: map[[2]string]time.Time{}, changed: time.Now(),
		}
		for i := range backends {
			addr := netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 9, byte(i >> 8), byte(i)}), 80)
			s.backends = append(s.backends, &backend{
				name: fmt.Sprintf("b-%02d", i), id: IDOf(testService, addr), since: time.Now(), unreachableFrom: map[string]bool{},
			})
		}
		defer func() { total = s.runtime }()
		defer s.closeAll()
		f(t, s)
	})
	return total
}

// closeAll stops everything and logs the total running time. After a failure it also logs the events before it.
func (s *balancerCluster) closeAll() {
	for _, name := range s.running() {
		s.crashBalancer(name)
	}
	time.Sleep(time.Minute)
	s.t.Logf("seed %d: %.1f minutes of balancers", s.seed, s.runtime.Minutes())
	if s.t.Failed() {
		first := slices.IndexFunc(s.events, func(line string) bool { return strings.Contains(line, "FAILED CHECK:") })
		if first < 0 {
			first = len(s.events)
		}
		for _, line := range s.events[max(0, first-maxEvents):min(len(s.events), first+10)] {
			s.t.Log(line)
		}
	}
}

// maxEvents is how many events before the first failure are logged.
const maxEvents = 300

// logf records an event. The lock is held.
func (s *balancerCluster) logf(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	s.events = append(s.events, fmt.Sprintf("%8.3f %s", time.Since(start2000).Seconds(), line))
}

// start2000 is the time at which all bubbles begin.
var start2000 = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC)

// violated reports a failed check. The lock is held.
func (s *balancerCluster) violated(format string, args ...any) {
	line := fmt.Sprintf(format, args...)
	s.logf("FAILED CHECK: %s", line)
	if s.violations++; s.violations <= 5 {
		s.t.Errorf("seed %d, after %.3f s: %s", s.seed, time.Since(start2000).Seconds(), line)
	}
}

// running returns the names of the running balancers.
func (s *balancerCluster) running() []string {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.Sorted(maps.Keys(s.balancers))
}

func (s *balancerCluster) balancer(name string) *balancer {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.balancers[name]
}

// startBalancers starts n balancers.
func (s *balancerCluster) startBalancers(n int) {
	s.t.Helper()
	for i := range n {
		s.boot(fmt.Sprintf("lb-%02d", i), 1, nil)
	}
}

// boot starts a balancer with a probe definition and no knowledge of the backends.
func (s *balancerCluster) boot(name string, spec uint64, change func(*NodeOptions)) *balancer {
	s.t.Helper()
	b := &balancer{
		balancerCluster: s, name: name, spec: spec, evaluator: NewHealthEvaluator(name), began: time.Now(), stop: make(chan struct{}),
		wake: make(chan struct{}, 1), pending: map[Key]struct{}{}, views: map[Key]*balancerView{}, drained: map[netip.AddrPort]bool{},
	}
	var backends []ProbedBackend
	for _, k := range s.backends {
		v := &balancerView{backend: k, key: HealthKey(k.id, spec), timer: time.NewTimer(0)}
		v.timer.Stop()
		b.views[v.key] = v
		b.order = append(b.order, v)
		backends = append(backends, ProbedBackend{
			ID: k.id, Spec: spec, Notifies: !s.polls, Look: func() LocalView { return b.localView(v) },
		})
	}
	o := s.options
	o.Timeout = probeTimeout
	b.evaluator.SetPool(testService, o, backends)
	var join []string
	for _, addr := range s.addrs {
		join = append(join, addr.String())
	}
	b.node = s.start(name, func(o *NodeOptions) {
		o.Watch = b.onUpdate
		if change != nil {
			change(o)
		}
	}, join...)
	s.mu.Lock()
	s.logf("%s starts", name)
	s.balancers[name] = b
	maps.DeleteFunc(s.lastReachable, func(pair [2]string, _ time.Time) bool { return pair[0] == name || pair[1] == name })
	s.mu.Unlock()
	go b.run()
	if s.clientInterval > 0 {
		go b.sendClients()
	}
	return b
}

// crashBalancer stops a balancer without announcing it.
func (s *balancerCluster) crashBalancer(name string) {
	s.t.Helper()
	s.mu.Lock()
	b := s.balancers[name]
	delete(s.balancers, name)
	s.stopped[name] = time.Now()
	s.runtime += time.Since(b.began)
	s.logf("%s stops", name)
	b.closed = true
	for _, v := range b.order {
		v.timer.Stop()
	}
	s.mu.Unlock()
	close(b.stop)
	s.crash(name)
}

// setCondition changes how a backend responds to all balancers.
func (s *balancerCluster) setCondition(k *backend, is condition) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.condition != is {
		k.condition, k.since, s.changed = is, time.Now(), time.Now()
		s.logf("%s %s", k.name, is)
	}
}

// setUnreachable makes a backend unreachable from one balancer, or reachable again.
func (s *balancerCluster) setUnreachable(k *backend, name string, apart bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if k.unreachableFrom[name] != apart {
		k.unreachableFrom[name], k.since, s.changed = apart, time.Now(), time.Now()
		s.logf("%s unreachable from %s: %t", k.name, name, apart)
	}
}

// failsFrom reports whether a backend fails for a balancer. The lock is held.
func (k *backend) failsFrom(name string) bool { return k.condition != works || k.unreachableFrom[name] }

// respond returns the result of a probe or connection, and how long it takes. The lock is held.
func (b *balancer) respond(k *backend, probe bool) (ok bool, after time.Duration) {
	switch {
	case k.condition == hangs, k.unreachableFrom[b.name], probe && b.lag > 0:
		return false, probeTimeout
	case k.condition == refuses, probe && k.condition == replies, probe && b.r.Float64() < b.lost:
		return false, time.Millisecond
	}
	return true, time.Millisecond
}

// onUpdate handles updates of the node.
func (b *balancer) onUpdate(n Update) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, c := range n.Cells {
		b.pending[c.Key] = struct{}{}
	}
	if n.Members || n.Settled || n.Missed {
		for key := range b.views {
			b.pending[key] = struct{}{}
		}
	}
	b.update.Commands = append(b.update.Commands, n.Commands...)
	b.signal()
}

// evaluateSoon requests an evaluation of a backend. The lock is held.
func (b *balancer) evaluateSoon(v *balancerView) {
	b.pending[v.key] = struct{}{}
	b.signal()
}

func (b *balancer) signal() {
	select {
	case b.wake <- struct{}{}:
	default:
	}
}

// run evaluates backends on request and every 100 ms.
func (b *balancer) run() {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	b.applyOrders()
	for {
		select {
		case <-b.stop:
			return
		case <-b.wake:
		case <-tick.C:
		}
		b.mu.Lock()
		keys := slices.Collect(maps.Keys(b.pending))
		clear(b.pending)
		orders := len(b.update.Commands) > 0
		b.update = Update{}
		b.mu.Unlock()
		if orders {
			b.applyOrders()
		}
		b.evaluate(keys)
	}
}

// applyOrders applies the orders of operators.
func (b *balancer) applyOrders() {
	drained := map[netip.AddrPort]bool{}
	_ = b.node.Read(func(_ *Store, _ Members, c *OperatorOrders) {
		for _, k := range b.backends {
			drained[k.addr()] = c.Order(testService, k.addr()).Drained
		}
	})
	b.mu.Lock()
	defer b.mu.Unlock()
	b.drained = drained
}

// addr returns the address from which id was made.
func (k *backend) addr() netip.AddrPort {
	var i int
	_, _ = fmt.Sscanf(k.name, "b-%d", &i)
	return netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 9, byte(i >> 8), byte(i)}), 80)
}

// evaluate evaluates backends and applies the result.
func (b *balancer) evaluate(keys []Key) {
	result, err := b.node.EvaluateHealth(b.evaluator, keys)
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.closed {
		return
	}
	if err != nil {
		b.violated("%s: %v", b.name, err)
	}
	for _, s := range result.Statements {
		v := b.views[s.Key]
		if v.reported == Down {
			v.down = time.Now()
		}
		v.reported = s.State
		if s.Gone {
			v.reported = Unknown
		}
	}
	for _, r := range result.Rulings {
		b.apply(b.views[r.Key], r)
	}
}

// apply applies a decision. The lock is held.
func (b *balancer) apply(v *balancerView, r DecisionChange) {
	now := time.Now()
	b.check(v, r, now)
	if r.Verdict.State != r.Was {
		v.changes = append(v.changes, stateChange{now, r.Verdict.State})
		if r.Was != Unknown || r.Verdict.State != Up {
			b.logf("%s: %s is %s: %s", b.name, v.name, r.Verdict.State, r.Verdict.Reason(now))
		}
	}
	v.decision = r.Verdict
	if r.Duty != v.assignment {
		v.assignment, v.due = r.Duty, b.nextProbe(v, r.Duty, now)
		b.schedule(v)
	}
	if r.Look && v.verifyAt.IsZero() {
		v.verifyAt = now.Add(time.Duration(b.r.Int64N(int64(verifyDelay))))
		b.schedule(v)
	}
}

// nextProbe returns when the next probe is due, zero if this balancer is not assigned. It works like health.Checker.
func (b *balancer) nextProbe(v *balancerView, d ProbeAssignment, now time.Time) time.Time {
	latest := func(a, b time.Time) time.Time {
		if a.Before(b) {
			return b
		}
		return a
	}
	interval := b.options.withDefaults().Interval
	switch {
	case !d.On && (v.streak == 0 || v.ok == (v.state == Up)):
		return time.Time{}
	case v.began.IsZero():
		return now
	case v.ok != (v.state == Up):
		return latest(now, v.began.Add(min(fastInterval, interval)))
	default:
		from := latest(now, v.began.Add(interval/2)).Add(b.skew)
		return NextProbe(from, Phase(v.id, d.Rank, d.Of, interval), interval).Add(-b.skew)
	}
}

// schedule sets the timer of the next probe. The lock is held.
func (b *balancer) schedule(v *balancerView) {
	v.timer.Stop()
	at := v.due
	if at.IsZero() || (!v.verifyAt.IsZero() && v.verifyAt.Before(at)) {
		at = v.verifyAt
	}
	if at.IsZero() || v.probing || b.closed {
		return
	}
	v.timer = time.AfterFunc(time.Until(at)+b.lag, func() { b.probe(v, at) })
}

// probe starts a probe that was due at a time.
func (b *balancer) probe(v *balancerView, due time.Time) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if v.probing || b.closed || (due != v.due && due != v.verifyAt) {
		return
	}
	v.probing, v.began, v.late, v.verifyAt = true, time.Now(), time.Since(due), time.Time{}
	v.probes++
	ok, after := b.respond(v.backend, true)
	time.AfterFunc(after, func() { b.probeDone(v, ok) })
}

// probeDone handles the result of a probe.
func (b *balancer) probeDone(v *balancerView, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	now := time.Now()
	if v.streak == 0 || v.ok != ok {
		v.streak = 0
	}
	v.probing, v.ok, v.probed = false, ok, now
	v.streak++
	state, need := Down, probeFall
	if ok {
		state, need = Up, probeRise
	}
	if v.state != state && (v.streak >= need || v.state == Unknown) {
		v.state, v.since = state, now
	}
	v.due = b.nextProbe(v, v.assignment, now)
	b.schedule(v)
	if !ok || v.streak == 1 {
		b.evaluateSoon(v)
	}
}

// sendClients opens client connections to random usable backends.
func (b *balancer) sendClients() {
	tick := time.NewTicker(b.clientInterval)
	defer tick.Stop()
	for {
		select {
		case <-b.stop:
			return
		case <-tick.C:
		}
		b.mu.Lock()
		var usable []*balancerView
		for _, v := range b.order {
			if v.decision.Serves() {
				usable = append(usable, v)
			}
		}
		if len(usable) > 0 {
			v := usable[b.r.IntN(len(usable))]
			ok, after := b.respond(v.backend, false)
			time.AfterFunc(after, func() { b.connectionDone(v, ok) })
		}
		b.mu.Unlock()
	}
}

// connectionDone handles the result of a client connection.
func (b *balancer) connectionDone(v *balancerView, ok bool) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if ok {
		v.failures, v.served = 0, time.Now()
		return
	}
	v.failures++
	v.failed = time.Now()
	if v.failures == 1 {
		b.evaluateSoon(v)
	}
}

// localView returns the observations for the evaluator.
func (b *balancer) localView(v *balancerView) LocalView {
	b.mu.Lock()
	defer b.mu.Unlock()
	s := LocalView{Late: v.late, Drained: b.drained[v.addr()], Observations: Observations{
		Probe: v.state, Since: v.since, Probed: v.probed, ProbeFailed: v.streak > 0 && !v.ok, Streak: v.streak,
		Failures: v.failures, Failed: v.failed, Served: v.served,
	}}
	if b.falsify != nil {
		b.falsify(&s)
	}
	if b.deepProbes {
		s.Served = time.Time{}
	}
	v.lastLocal = s
	return s
}

// Functions for balancer.falsify.
func reportDown(s *LocalView) {
	s.Observations = Observations{Probe: Down, Since: s.Since, Probed: time.Now(), ProbeFailed: true, Streak: 9}
}
func reportUp(s *LocalView) {
	s.Observations = Observations{Probe: Up, Since: s.Since, Probed: time.Now(), Streak: 9}
}
func reportOpposite(s *LocalView) {
	if s.Probe == Down {
		reportUp(s)
	} else {
		reportDown(s)
	}
}

// states returns which balancers consider a backend down and which do not, without those that falsify observations.
func (s *balancerCluster) states(k *backend) (down, up []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range slices.Sorted(maps.Keys(s.balancers)) {
		b := s.balancers[name]
		if b.falsify != nil {
			continue
		}
		if b.views[HealthKey(k.id, b.spec)].decision.State == Down {
			down = append(down, name)
		} else {
			up = append(up, name)
		}
	}
	return down, up
}

// isDown checks that a backend is down on all balancers.
func (s *balancerCluster) isDown(k *backend) error {
	if _, up := s.states(k); len(up) > 0 {
		return fmt.Errorf("%s is not down at %v", k.name, up)
	}
	return nil
}

// isUp checks that a backend is down on no balancer.
func (s *balancerCluster) isUp(k *backend) error {
	if down, _ := s.states(k); len(down) > 0 {
		return fmt.Errorf("%s is down at %v", k.name, down)
	}
	return nil
}

// allBackends returns a check of all backends.
func (s *balancerCluster) allBackends(check func(*backend) error) func() error {
	return func() error {
		for _, k := range s.backends {
			if err := check(k); err != nil {
				return err
			}
		}
		return nil
	}
}

// randomDuration returns a random duration below d.
func (s *balancerCluster) randomDuration(d time.Duration) time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	return time.Duration(s.r.Int64N(int64(d)))
}

// probeCount returns how many probes a backend has got.
func (s *balancerCluster) probeCount(k *backend) int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return k.probes
}

// reactionTime returns the time from a moment until the last balancer had a backend in a state; false if one never had.
func (s *balancerCluster) reactionTime(k *backend, from time.Time, state State) (time.Duration, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var last time.Duration
	for _, b := range s.balancers {
		changes := b.views[HealthKey(k.id, b.spec)].changes
		i := slices.IndexFunc(changes, func(c stateChange) bool { return !c.at.Before(from) && c.state == state })
		if i < 0 {
			return 0, false
		}
		last = max(last, changes[i].at.Sub(from))
	}
	return last, true
}

// waitReady waits until the cluster is complete and all backends are up on all balancers.
func (s *balancerCluster) waitReady() {
	s.t.Helper()
	s.eventually(20*time.Second, s.complete)
	s.eventually(20*time.Second, s.allBackends(func(k *backend) error {
		s.mu.Lock()
		defer s.mu.Unlock()
		for _, b := range s.balancers {
			if v := b.views[HealthKey(k.id, b.spec)]; v.decision.State != Up {
				return fmt.Errorf("%s is %s at %s: %s", k.name, v.decision.State, b.name, v.decision.Reason(time.Now()))
			}
		}
		return nil
	}))
}
