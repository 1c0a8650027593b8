package cluster

import (
	"fmt"
	"maps"
	"slices"
	"time"
)

// check checks a decision against the real state of the backends and balancers, not against what the evaluator was
// told. The lock is held, and v is still in the state before the decision.
func (b *balancer) check(v *balancerView, r DecisionChange, now time.Time) {
	if b.falsify != nil || now.Sub(b.honestSince) < time.Second { // the last evaluation may still be based on false observations
		return
	}
	if r.Was != v.decision.State {
		b.violated("%s: %s was %s, not %s", b.name, v.name, v.decision.State, r.Was)
	}
	b.checkOwn(v, r, now)
	if r.Verdict.State == Down && r.Was != Down && r.Verdict.Cause != OwnFailure {
		b.checkCorroborated(v, r, now)
	}
	// Reports of stopped balancers have no effect after MaxSilence, plus the time until their failure is noticed.
	others := b.runningSince(now.Add(-MaxSilence - 3*time.Second))
	if n := r.Verdict.Up + r.Verdict.Down; n > others {
		b.violated("at %s %d reports count on %s, of %d others", b.name, n, v.name, others)
	}
	if v.lastLocal.Drained && r.Verdict.Serves() {
		b.violated("%s uses %s, which is drained", b.name, v.name)
	}
}

// checkOwn checks that a backend that the balancer itself has seen fail is down in the same evaluation.
func (b *balancer) checkOwn(v *balancerView, r DecisionChange, now time.Time) {
	fresh := func(at time.Time) bool { return !at.IsZero() && now.Sub(at) <= 2*b.options.withDefaults().Interval }
	own := v.lastLocal
	probes := v.assignment.On && r.Duty.On && own.Probe == Down && own.Streak >= probeFall && own.ProbeFailed && fresh(own.Probed)
	if (probes || (own.Failures >= DefaultFailures && fresh(own.Failed))) && r.Verdict.State != Down {
		b.violated("%s has proof that %s fails, but: %s", b.name, v.name, r.Verdict.Reason(now))
	}
}

// checkCorroborated checks a decision that is based on a report of another balancer: the report must exist, and this
// balancer must have seen a failure itself.
func (b *balancer) checkCorroborated(v *balancerView, r DecisionChange, now time.Time) {
	last := v.lastLocal.Failed
	if v.lastLocal.ProbeFailed && v.lastLocal.Probed.After(last) {
		last = v.lastLocal.Probed
	}
	if v.lastLocal.Served.After(last) && now.Sub(v.lastLocal.Served) <= 2*b.options.withDefaults().Interval {
		b.violated("%s successfully uses %s, but: %s", b.name, v.name, r.Verdict.Reason(now))
	}
	if len(b.downReporters(v, now)) == 0 {
		b.violated("%s: %s, but no reachable balancer reports that", b.name, r.Verdict.Reason(now))
	}
	if !v.lastLocal.ProbeFailed && v.lastLocal.Failures == 0 {
		b.violated("%s takes %s out of service, although it has not failed there: %s", b.name, v.name, r.Verdict.Reason(now))
	}
}

// usable returns how many other backends a balancer uses.
func (b *balancer) usable(v *balancerView) (n int) {
	for _, o := range b.order {
		if o != v && o.decision.Serves() {
			n++
		}
	}
	return n
}

// runningSince returns how many other balancers have run since a time.
func (b *balancer) runningSince(since time.Time) int {
	n := len(b.balancers) - 1
	for _, at := range b.stopped {
		if !at.Before(since) {
			n++
		}
	}
	return n
}

// downReporters returns the balancers that have reported a backend down lately and were reachable since. Reports count
// for MaxSilence, and reports in flight when a partition begins come with some delay.
func (b *balancer) downReporters(v *balancerView, now time.Time) []string {
	var names []string
	for name, o := range b.balancers {
		oldest := now.Add(-MaxSilence - time.Second)
		ov := o.views[v.key]
		if o == b || ov == nil || (ov.reported != Down && ov.down.Before(oldest)) {
			continue
		}
		if at, known := b.lastReachable[[2]string{name, b.name}]; known && at.Before(oldest) {
			continue
		}
		names = append(names, name)
	}
	for name, at := range b.stopped { // their reports are unknown now, so assume that they did
		if !at.Before(now.Add(-MaxSilence - time.Second)) {
			names = append(names, name)
		}
	}
	return names
}

// trackReachability records, until stop is closed, which balancers can reach which, directly or through others.
func (s *balancerCluster) trackReachability(stop <-chan struct{}) {
	for {
		select {
		case <-stop:
			return
		case <-time.After(250 * time.Millisecond):
		}
		s.mu.Lock()
		for from := range s.balancers {
			for to := range s.reachableFrom(from) {
				s.lastReachable[[2]string{from, to}] = time.Now()
			}
		}
		s.mu.Unlock()
	}
}

// reachableFrom returns the balancers that a balancer can reach. The lock is held.
func (s *balancerCluster) reachableFrom(from string) map[string]bool {
	s.network.mu.Lock()
	defer s.network.mu.Unlock()
	reached := map[string]bool{from: true}
	for next := []string{from}; len(next) > 0; next = next[1:] {
		here := s.addrs[next[0]]
		for to := range s.balancers {
			there := s.addrs[to]
			open := !s.network.isBlocked(here, there, false) || !s.network.isBlocked(here, there, true)
			if !reached[to] && open && s.network.parts[here] == s.network.parts[there] {
				reached[to] = true
				next = append(next, to)
			}
		}
	}
	return reached
}

// checkStates checks that each balancer has the right state for each backend.
func (s *balancerCluster) checkStates() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := time.Now()
	for _, name := range slices.Sorted(maps.Keys(s.balancers)) {
		b := s.balancers[name]
		for _, v := range b.order {
			fails, state := v.failsFrom(name), v.decision.State
			if fails == (state == Down) {
				continue
			}
			return fmt.Errorf("at %s %s is %s, and it %s: %s (%+v; assigned %t; reported %s)", name, v.name, state, v.condition,
				v.decision.Reason(now), v.lastLocal.Observations, v.assignment.On, v.reported)
		}
	}
	return nil
}

// checkAssignments checks that all balancers agree on the probers of each backend, and that these probe: min(3, N),
// among those with the same probe definition.
func (s *balancerCluster) checkAssignments() error {
	names := s.running()
	probers := map[BackendID][]string{}
	for _, name := range names {
		b := s.balancer(name)
		var wrong error
		err := b.node.Read(func(t *Store, m Members, _ *OperatorOrders) {
			for _, v := range b.order {
				o, _ := b.evaluator.Explain(v.key, t, m, time.Now())
				if first, ok := probers[v.id]; ok && !slices.Equal(first, o.Probers) {
					wrong = fmt.Errorf("%s: %v probe at %s, and %v elsewhere", v.name, o.Probers, name, first)
				}
				probers[v.id] = o.Probers
				if on := slices.Contains(o.Probers, name); (on && !o.Duty.On) || len(o.Probers) != min(DefaultProbers, len(names)) {
					wrong = fmt.Errorf("%s: %v are assigned, and at %s the assignment is %+v", v.name, o.Probers, name, o.Duty)
				}
				if s.sameProbes() && o.Duty.On && !slices.Contains(o.Probers, name) {
					wrong = fmt.Errorf("%s: %s probes, but only %v are assigned", v.name, name, o.Probers)
				}
			}
		})
		if err != nil || wrong != nil {
			return fmt.Errorf("%w, %v", wrong, err)
		}
	}
	return nil
}

// sameProbes reports whether all balancers use the same probe definition.
func (s *balancerCluster) sameProbes() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, b := range s.balancers {
		if b.spec != 1 {
			return false
		}
	}
	return true
}

// checkQueues checks that no queue is long or slow, and that nothing was dropped because a limit was reached.
func (s *balancerCluster) checkQueues() {
	s.t.Helper()
	for _, name := range s.running() {
		st := s.stats(name)
		if st.InboxWait > 100*time.Millisecond || st.GossipAge > 3*time.Second || st.GossipQueue > 100 ||
			st.Dropped.Inbox+st.Dropped.Overflow+st.Dropped.Connections+st.Dropped.Large > 0 {
			s.t.Errorf("seed %d: %s: inbox %s, gossip %d for %s, dropped %+v", s.seed, name, st.InboxWait, st.GossipQueue,
				st.GossipAge, st.Dropped)
		}
	}
}
