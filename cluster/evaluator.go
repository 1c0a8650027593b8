package cluster

import (
	"slices"
	"time"
)

const (
	// maxEvaluationInterval and minEvaluationInterval bound how often a backend is evaluated without new reports: four
	// times per probe interval. See also ProbedBackend.Notifies.
	maxEvaluationInterval = time.Second
	minEvaluationInterval = 100 * time.Millisecond
	// selfCheckInterval is how often the evaluator checks whether this node's own reports should count.
	selfCheckInterval = 250 * time.Millisecond
)

// LocalView is what this node itself knows of a backend at one moment.
type LocalView struct {
	Observations
	Late    time.Duration // delay of the last probe behind its schedule
	Drained bool          // by an operator
	Out     bool          // gets no connections for a reason other than health: ejected, or weight 0
}

// ProbedBackend is a backend whose health is evaluated.
type ProbedBackend struct {
	ID    BackendID
	Spec  uint64           // hash of its probe definition; see SpecOf
	State State            // its state before the first evaluation
	Look  func() LocalView // returns this node's observations; only Evaluate and Explain call it

	// Alone says that the address means another server at every node, such as that of a container on a private network. This node probes it
	// alone, and reports of others do not count.
	Alone bool

	// AlwaysProbe makes this node probe the backend even if others are assigned, because its traffic would not show a
	// failure.
	AlwaysProbe bool

	// Notifies says that the caller names the backend in Evaluate when a report on it arrives, and when its probes or
	// connections begin to fail. While it is healthy, it is then evaluated only once per probe interval, and
	// Decision.Drained may be that old.
	Notifies bool

	// Last is the decision of an earlier evaluator, if there was one. If it has the same State, its time continues.
	Last Decision
	// Reset says that what the evaluator has decided about this backend so far is void, so it starts again from State.
	Reset bool
}

// ProbeAssignment says whether a node probes a backend regularly, and its place among those that do.
type ProbeAssignment struct {
	On   bool
	Rank int // from 0
	Of   int // number of probers
}

// ReportChange is a health report to publish. Gone withdraws it.
type ReportChange struct {
	Key  Key
	Gone bool
	Report
}

// DecisionChange is the result of evaluating one backend: the decision, the state before, and the probe assignment.
type DecisionChange struct {
	Key     Key
	Verdict Decision
	Was     State
	Duty    ProbeAssignment
	Look    bool // this node should probe the backend once, soon
}

// EvaluationResult is the result of HealthEvaluator.Evaluate.
type EvaluationResult struct {
	Rulings    []DecisionChange // for every evaluated backend
	Statements []ReportChange
	Doubt      SelfDoubt // why this node's own reports should not count
}

// HealthEvaluator decides the health of backends on this node. It combines the observations of this node, the reports
// of other members and the probe assignments, and keeps what the next evaluation needs. It opens no socket and reads no
// clock. It is not safe for concurrent use.
type HealthEvaluator struct {
	self      string
	members   []string // among which probes are divided
	pools     map[string]*evaluatedPool
	backends  map[Key]*backendState
	withdrawn []ReportChange // reports on removed backends, to withdraw
	confirmed []string       // members whose reports are current
	nextDue   time.Time      // no backend is due before this time

	selfCheck   SelfCheck
	doubt       SelfDoubt
	massFailure bool // most backends failed from here at once
	selfChecked time.Time
	tally       probeTally
}

// probeTally sums up this node's probes for the self check.
type probeTally struct {
	SelfCheckInput
	interval time.Duration // of the probe that is most late
	current  bool          // false once an evaluation, or time, may have changed the sums
}

// evaluatedPool is the backends of one pool.
type evaluatedPool struct {
	options  Options
	backends []*backendState
}

// backendState is a backend and what earlier evaluations found.
type backendState struct {
	ProbedBackend
	key          Key
	pool         *evaluatedPool
	decision     Decision
	probers      []string // by rank
	assignment   ProbeAssignment
	assigned     time.Time // when this node was assigned to probe it
	view         LocalView
	failing      time.Time // since when its probes have failed; zero: they succeed
	worked       time.Time // when it last worked; zero: never
	reportedDown bool      // another member reports it down, and it has not worked from here since
	evaluated    time.Time // last evaluation
	due          time.Time
	published    Report
	isPublished  bool // published is in the store
}

// NewHealthEvaluator returns the evaluator of a node, without backends.
func NewHealthEvaluator(self string) *HealthEvaluator {
	return &HealthEvaluator{self: self, pools: map[string]*evaluatedPool{}, backends: map[Key]*backendState{}}
}

// SetPool replaces the backends of a pool; an empty list removes the pool. Backends that stay keep their state, even if
// their probe definition has changed.
func (e *HealthEvaluator) SetPool(pool string, o Options, backends []ProbedBackend) {
	p := &evaluatedPool{options: o.withDefaults()}
	known := map[BackendID]*backendState{}
	if old := e.pools[pool]; old != nil {
		for _, s := range old.backends {
			known[s.ID] = s
		}
	}
	for _, n := range backends {
		key := HealthKey(n.ID, n.Spec)
		s := known[n.ID]
		delete(known, n.ID)
		switch {
		case s == nil && n.Last.State == n.State:
			s = &backendState{key: key, decision: n.Last}
		case s == nil:
			s = &backendState{key: key, decision: Decision{State: n.State}}
		case s.key != key:
			e.withdraw(s)
			s = &backendState{key: key, decision: s.decision}
		}
		if n.Reset {
			s.decision = Decision{State: n.State}
		}
		s.ProbedBackend, s.pool, s.probers = n, p, e.probersOf(n)
		s.due = time.Time{}
		p.backends = append(p.backends, s)
		e.backends[key] = s
	}
	for _, s := range known {
		e.withdraw(s)
	}
	e.nextDue, e.tally.current = time.Time{}, false
	delete(e.pools, pool)
	if len(p.backends) > 0 {
		e.pools[pool] = p
	}
}

// withdraw removes a backend and withdraws the report on it.
func (e *HealthEvaluator) withdraw(s *backendState) {
	delete(e.backends, s.key)
	if s.isPublished {
		e.withdrawn = append(e.withdrawn, ReportChange{Key: s.key, Gone: true})
	}
}

// Evaluate evaluates the backends with the given keys and those that are due. score is memberlist's health score of
// this node: 0 is healthy, higher values mean that it responds slowly.
func (e *HealthEvaluator) Evaluate(t *Store, m Members, named []Key, score int, now time.Time) EvaluationResult {
	if names := m.Names(); !slices.Equal(names, e.members) {
		e.assignProbers(names)
	}
	e.followSilence(m, now)
	result := EvaluationResult{Statements: e.withdrawn}
	e.withdrawn = nil
	for _, s := range e.dueBackends(named, now) {
		result.Rulings = append(result.Rulings, e.evaluateBackend(s, t, m, now))
		e.expect(s.due)
		e.tally.current = false
		if change, changed := s.reportChange(now); changed {
			result.Statements = append(result.Statements, change)
		}
	}
	if now.Sub(e.selfChecked) >= selfCheckInterval {
		e.selfChecked = now
		e.checkSelf(score, now)
	}
	result.Doubt = e.doubt
	return result
}

// reportChange returns the report to publish about a backend, if the published one is outdated. It never contains a
// SelfDoubt: heartbeats carry that for all reports at once.
func (s *backendState) reportChange(now time.Time) (change ReportChange, changed bool) {
	r := s.view.Report(Sure, s.pool.options, now)
	switch needed := s.shouldPublish(r); {
	case needed && (!s.isPublished || r.Differs(s.published)):
		s.published, s.isPublished = r, true
		return ReportChange{Key: s.key, Report: r}, true
	case !needed && s.isPublished:
		s.isPublished = false
		return ReportChange{Key: s.key, Gone: true}, true
	}
	return ReportChange{}, false
}

// shouldPublish reports whether other members need a report. Assigned probers always publish theirs. Other nodes
// publish only a failure, and only the first to see it: if all nodes reported each failure to all others, that would be
// more than gossip carries.
func (s *backendState) shouldPublish(r Report) bool {
	if s.Alone {
		return false
	}
	onlyForItself := s.AlwaysProbe && s.assignment.Of < len(s.probers)
	if s.assignment.On && !onlyForItself {
		return r.Age >= 0 || r.State == Down
	}
	return r.State == Down && (!s.reportedDown || (s.isPublished && s.published.State == Down))
}

// dueBackends returns the backends to evaluate, each once.
func (e *HealthEvaluator) dueBackends(named []Key, now time.Time) []*backendState {
	var due []*backendState
	add := func(s *backendState) {
		s.evaluated, s.due = now, now.Add(min(max(s.pool.options.Interval/4, minEvaluationInterval), maxEvaluationInterval))
		due = append(due, s)
	}
	for _, key := range named {
		if s := e.backends[key]; s != nil && !s.evaluated.Equal(now) {
			add(s)
		}
	}
	if now.Before(e.nextDue) {
		return due
	}
	e.nextDue = now.Add(time.Hour)
	for _, p := range e.pools {
		for _, s := range p.backends {
			if !now.Before(s.due) {
				add(s)
			}
			e.expect(s.due)
		}
	}
	return due
}

// expect notes when a backend is due.
func (e *HealthEvaluator) expect(due time.Time) {
	if due.Before(e.nextDue) {
		e.nextDue = due
	}
}

// followSilence makes all backends due when a member falls silent or is heard again, because this node probes in place
// of silent members.
func (e *HealthEvaluator) followSilence(m Members, now time.Time) {
	confirmed := slices.DeleteFunc(slices.Clone(e.members), func(name string) bool {
		return name == e.self || !m[name].confirmed(m[name].Boot, now)
	})
	if slices.Equal(confirmed, e.confirmed) {
		return
	}
	e.confirmed, e.nextDue = confirmed, time.Time{}
	for _, s := range e.backends {
		s.due = time.Time{}
	}
}

// steady reports whether a backend is up, and only a failure or a report can change what this node decides or publishes.
func (s *backendState) steady(votes []Vote, now time.Time) bool {
	o := s.pool.options
	switch v := &s.view; {
	case s.decision.State != Up, s.decision.Verify, v.ProbeFailed, v.Failures > 0, v.Drained, v.Out:
		return false
	case s.assignment.On && (!o.fresh(v.Probed, now) || v.Late > o.Interval/2):
		return false
	}
	return !slices.ContainsFunc(votes, func(v Vote) bool { return v.State == Down })
}

// probersOf returns the members that should probe a backend.
func (e *HealthEvaluator) probersOf(b ProbedBackend) []string {
	if b.Alone {
		return []string{e.self}
	}
	return Probers(b.ID, e.members, DefaultProbers)
}

// votesOn returns the reports of other members on a backend.
func (s *backendState) votesOn(t *Store) []Vote {
	if s.Alone {
		return nil
	}
	return t.Votes(s.key)
}

// assignProbers divides the probes among the members.
func (e *HealthEvaluator) assignProbers(members []string) {
	e.members, e.nextDue = members, time.Time{}
	for _, s := range e.backends {
		s.probers = e.probersOf(s.ProbedBackend)
		s.due = time.Time{}
	}
}

// evaluateBackend decides the health of one backend.
func (e *HealthEvaluator) evaluateBackend(s *backendState, t *Store, m Members, now time.Time) DecisionChange {
	s.view = s.Look()
	votes := s.votesOn(t)
	s.assign(e.assignmentFor(s, votes, m, now), now)
	if at := s.view.success(); at.After(s.worked) {
		s.worked = at
	}
	s.reportedDown = slices.ContainsFunc(votes, func(v Vote) bool {
		return v.State == Down && m[v.Observer].confirmed(v.Boot, now) && !s.worked.After(v.At)
	})
	c := DecisionInput{
		Last: s.decision, Own: s.view.Observations, Worked: s.worked, Burst: e.massFailure, Votes: votes, Members: m, Probers: s.probers,
		Drained: s.view.Drained,
	}
	state := s.decision.State
	s.decision = Decide(c, s.pool.options, now)
	if s.Notifies && s.steady(votes, now) {
		s.due = now.Add(s.pool.options.Interval)
	}
	return DecisionChange{Key: s.key, Verdict: s.decision, Was: state, Duty: s.assignment, Look: s.decision.Verify}
}

// assignmentFor returns whether this node probes a backend. It does if it is one of the assigned probers, or if none of
// them reports on the backend, because they do not know it or probe it with another definition.
func (e *HealthEvaluator) assignmentFor(s *backendState, votes []Vote, m Members, now time.Time) ProbeAssignment {
	d := ProbeAssignment{Rank: slices.Index(s.probers, e.self), Of: len(s.probers)}
	if d.Rank >= 0 {
		d.On = true
		return d
	}
	probed := slices.ContainsFunc(votes, func(v Vote) bool {
		return v.Age >= 0 && slices.Contains(s.probers, v.Observer) && m[v.Observer].confirmed(v.Boot, now)
	})
	return ProbeAssignment{On: !probed || s.AlwaysProbe, Of: 1}
}

// assign applies a probe assignment. The state that regular probes found counts only while they continue, and only
// after the first probe of this assignment has ended.
func (s *backendState) assign(d ProbeAssignment, now time.Time) {
	if d.On && !s.assignment.On {
		s.assigned = now
	}
	s.assignment = d
	rising := s.decision.State == Down && s.view.Probe == Down && !s.view.ProbeFailed // rise applies on every node
	if !rising && (!d.On || s.view.Probed.Before(s.assigned)) {
		s.view.Probe = Unknown
	}
	switch {
	case !s.view.ProbeFailed:
		s.failing = time.Time{}
	case s.failing.IsZero():
		s.failing = s.view.Probed
	}
}

// checkSelf checks whether this node's own reports should count, by the backends that it is assigned to probe, and
// whether most backends failed at once.
func (e *HealthEvaluator) checkSelf(score int, now time.Time) {
	if !e.tally.current {
		e.countProbes(now)
	}
	e.tally.Score = score
	e.doubt = e.selfCheck.Assess(e.tally.SelfCheckInput, e.tally.interval, now)
}

// countProbes updates tally and massFailure.
func (e *HealthEvaluator) countProbes(now time.Time) {
	c, interval := SelfCheckInput{}, DefaultInterval
	working, newlyFailing := 0, 0
	for _, s := range e.backends {
		if !s.worked.IsZero() { // a backend that never worked has not failed: few may pass its probe by design
			working++
			newlyFailing += s.newlyFailing(now)
		}
		if !s.assignment.On || s.view.Probed.IsZero() {
			continue
		}
		own := s.pool.options.Interval
		if late := s.view.Late; float64(late)/float64(own) > float64(c.Late)/float64(interval) {
			c.Late, interval = late, own
		}
		if s.worked.IsZero() {
			continue
		}
		c.Targets++
		c.Fallen += s.newlyFailing(now)
		if !s.failing.IsZero() {
			c.Failing++
		}
	}
	e.tally = probeTally{SelfCheckInput: c, interval: interval, current: newlyFailing == 0}
	e.massFailure = working >= minMassTargets && newlyFailing > working/2
}

// newlyFailing returns 1 if the backend began to fail within the last two probe intervals, otherwise 0.
func (s *backendState) newlyFailing(now time.Time) int {
	if s.failing.IsZero() || now.Sub(s.failing) > massFailureIntervals*s.pool.options.Interval {
		return 0
	}
	return 1
}

// Explanation says why a backend is up or down, for the API.
type Explanation struct {
	Verdict Decision
	Reason  string
	Votes   []string // reports of other members, one line each
	Duty    ProbeAssignment
	Probers []string // members assigned to probe the backend
}

// Explain returns the reason for the state of a backend.
func (e *HealthEvaluator) Explain(key Key, t *Store, m Members, now time.Time) (Explanation, bool) {
	s := e.backends[key]
	if s == nil {
		return Explanation{}, false
	}
	c := DecisionInput{Votes: s.votesOn(t), Members: m, Worked: s.worked}
	decision := s.decision
	decision.Drained = s.Look().Drained
	return Explanation{
		Verdict: decision, Reason: decision.Reason(now), Votes: c.Explain(s.pool.options, now), Duty: s.assignment,
		Probers: slices.Clone(s.probers),
	}, true
}
