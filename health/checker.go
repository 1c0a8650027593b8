package health

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/health/internal/election"
	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/health/internal/protocol"
	"github.com/weirlb/weir/internal/outcome"
	"github.com/weirlb/weir/internal/simulated"
	"github.com/weirlb/weir/upstream"
)

// Defaults of Options.
const (
	DefaultInterval     = 2 * time.Second
	DefaultFastInterval = 500 * time.Millisecond
	DefaultTimeout      = protocol.DefaultTimeout
	DefaultRise         = 2
	DefaultFall         = election.DefaultFall
	DefaultJitter       = 10
)

// Options configures a Checker. Zero and negative values mean the default.
type Options struct {
	Prober Prober // required

	Interval          time.Duration // from the start of a probe to the start of the next; default 2 s
	FastInterval      time.Duration // while the last result contradicts the health state; default 500 ms, at most the normal interval
	UnhealthyInterval time.Duration // while the backend is down; default Interval
	Timeout           time.Duration // of one probe; default 1 s
	Rise              int           // consecutive successes until a backend is up; default 2
	Fall              int           // consecutive failures until it is down; default 3

	// Jitter is the maximum random change of an interval, in percent. It keeps the probes of many backends and load
	// balancers from synchronizing. Default 10; negative for none.
	Jitter int

	// Pace is shared by all checkers of the process. It spreads the first probes, aligns later ones, and makes checkers
	// ignore timeouts that this process may have caused by being late. nil disables this.
	Pace *Pace

	Agent *Agent // nil means that the server has no agent

	// SlowTimeout replaces a shorter Timeout while the backend is not up, or has recently responded slowly. Timeout
	// still limits each TCP connect. By default, Timeout applies to all probes.
	SlowTimeout time.Duration

	// ConnectTimeout limits the TCP connect and the TLS handshake that directly follows it. By default, only the
	// probe's timeout applies.
	ConnectTimeout time.Duration
}

func (o Options) withDefaults() Options {
	o.Interval = positive(o.Interval, DefaultInterval)
	o.FastInterval = positive(o.FastInterval, DefaultFastInterval)
	o.UnhealthyInterval = positive(o.UnhealthyInterval, o.Interval)
	o.Timeout = positive(o.Timeout, DefaultTimeout)
	o.Rise = positive(o.Rise, DefaultRise)
	o.Fall = positive(o.Fall, DefaultFall)
	if o.Jitter == 0 {
		o.Jitter = DefaultJitter
	}
	return o
}

func positive[T int | time.Duration](v, otherwise T) T {
	if v > 0 {
		return v
	}
	return otherwise
}

// A Transition is a change of a backend's health state.
type Transition struct {
	Backend *upstream.Backend
	Up      bool
	Cause   error     // error of the last probe; nil if Up
	At      time.Time // end of the last probe
}

// A Checker probes one backend periodically and reports changes of its health state.
type Checker struct {
	backend       *upstream.Backend
	options       Options
	prober        protocol.Prober
	emit          func(Transition)
	onChange      func()                     // may be nil; see OnChange
	onWarn        func(Status)               // may be nil; see OnWarning
	onCause       func(before, after Status) // may be nil; see OnCause
	onReplication func(Status)               // may be nil; see OnReplication
	status        atomic.Pointer[Status]     // written by Run, and by Resume before it
	agent         *agentPoller               // nil without Options.Agent

	schedule    atomic.Pointer[ProbeSchedule] // written by SetSchedule
	rescheduled chan struct{}                 // capacity 1: the schedule has changed
	requests    chan time.Duration            // capacity 1: delay of a probe requested by ProbeSoon
	requested   atomic.Bool                   // a requested probe has not started yet

	// Only Run uses these fields.
	first   time.Time // earliest start of the first probe
	counted time.Time // start of the last probe that counted toward Rise or Fall
	cause   string    // as last reported, without digits
	causeAt time.Time // when onCause was last called

	delay probeDelay
}

// ProbeSchedule lets checkers on several nodes share the probes of one backend. The zero value is for a checker that
// works alone.
type ProbeSchedule struct {
	// Off: other nodes probe. This checker probes only when ProbeSoon is called, and then until its health state
	// agrees with the results.
	Off bool
	// Next returns the next time, not before now, at which it is this checker's turn. nil: the next probe is due an
	// interval after the last one, with jitter.
	Next func(now time.Time, interval time.Duration) time.Time
}

// NewChecker returns a checker of b. Run calls emit on its own goroutine, for one transition at a time and in order.
// There are no probes while emit blocks, so it should return when the context of Run ends.
func NewChecker(b *upstream.Backend, o Options, emit func(Transition)) *Checker {
	c := &Checker{
		backend: b, options: o.withDefaults(), emit: emit, rescheduled: make(chan struct{}, 1), requests: make(chan time.Duration, 1),
	}
	c.prober = unwrap(o.Prober)
	c.status.Store(&Status{})
	c.schedule.Store(&ProbeSchedule{})
	if o.Agent != nil {
		c.agent = newAgentPoller(c)
	}
	return c
}

// OnAgent sets a function that is called when Status.Agent may have changed. It must return when the context of Run
// ends. Call OnAgent before Run, and only with Options.Agent.
func (c *Checker) OnAgent(f func()) { c.agent.onChange = f }

// OnChange sets a function that Run calls after each probe that failed or had another result than the one before. It
// must not block. Call OnChange before Run.
func (c *Checker) OnChange(f func()) { c.onChange = f }

// OnWarning sets a function that Run calls when a probe finds a new Status.Warning. It must not block. Call OnWarning before Run.
func (c *Checker) OnWarning(f func(Status)) { c.onWarn = f }

// OnCause sets a function that Run calls when a backend stays down, but for another cause. It must not block. Call
// OnCause before Run.
func (c *Checker) OnCause(f func(before, after Status)) { c.onCause = f }

// OnReplication sets a function that Run calls when replication breaks or recovers, before it reports a change of
// health. It must return when the context of Run ends. Call OnReplication before Run.
func (c *Checker) OnReplication(f func(Status)) { c.onReplication = f }

// SetSchedule sets the schedule. It is safe for concurrent use.
func (c *Checker) SetSchedule(t ProbeSchedule) {
	c.schedule.Store(&t)
	select {
	case c.rescheduled <- struct{}{}:
	default:
	}
}

// ProbeSoon requests one additional probe at a random time within the given duration, regardless of the schedule.
// Requests until the probe starts are combined. The probe counts toward Rise, but not toward Fall, unless the server
// itself says that it must not be used. ProbeSoon is safe for concurrent use.
func (c *Checker) ProbeSoon(within time.Duration) {
	if !c.requested.CompareAndSwap(false, true) {
		return
	}
	select {
	case c.requests <- time.Duration(simulated.Jitter() * float64(max(within, 0))):
	default: // a request that a scheduled probe has already satisfied is still in the channel
	}
}

// Resume continues from the status of another checker of the same backend: health state, streak, counts and timing. It
// is for a reload that changes how a backend is probed. Call it before Run, after Run of the other checker has
// returned.
func (c *Checker) Resume(s Status) {
	if c.agent != nil {
		c.agent.state.Store(new(s.Agent))
	}
	s.Agent = AgentState{}
	s.Outcome = s.classified()
	c.counted = s.At
	c.status.Store(&s)
}

// Backend returns the backend that is probed.
func (c *Checker) Backend() *upstream.Backend { return c.backend }

// Status returns the current snapshot. It is safe for concurrent use and takes no lock.
func (c *Checker) Status() Status {
	s := *c.status.Load()
	if c.agent != nil {
		s.Agent = *c.agent.state.Load()
	}
	return s
}

// Run probes until ctx is done. The first probe is due immediately, or according to the resumed status. A probe that
// ctx interrupts is ignored. Call Run only once.
func (c *Checker) Run(ctx context.Context) {
	var extra time.Time // time of a probe requested by ProbeSoon; zero = none
	stop := func() {}
	failure.Contain(c.backend.Addr(), func() { stop = c.begin() })
	defer failure.Contain(c.backend.Addr(), stop)
	if c.agent != nil {
		defer c.agent.start(ctx)()
	}
	due := c.nextProbe()
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		next := earlier(due, extra)
		timer.Stop()
		if !next.IsZero() {
			timer.Reset(time.Until(next))
		}
		select {
		case <-ctx.Done():
			return
		case <-c.rescheduled:
			due = c.nextProbe()
		case within := <-c.requests:
			extra = time.Now().Add(within)
		case <-timer.C:
			c.requested.Store(false)
			if ctx.Err() != nil {
				return
			}
			recorded := false // the result of a probe that panics is ignored
			failure.Contain(c.backend.Addr(), func() { recorded = c.probe(ctx, max(0, time.Since(next)), c.turn(due)) })
			if ctx.Err() != nil {
				return
			}
			extra = time.Time{}
			switch {
			case !recorded:
				due = time.Now().Add(min(c.options.FastInterval, c.options.Interval))
			case !c.status.Load().Extra:
				due = c.nextProbe()
			}
		}
	}
}

// begin prepares the first probe. stop releases the state of the prober.
func (c *Checker) begin() (stop func()) {
	stop = func() {}
	if c.status.Load().At.IsZero() {
		c.first = c.options.Pace.firstProbe(time.Now())
	}
	if p, ok := c.prober.(protocol.StatefulProber); ok {
		stop = p.Follow(c.backend.Addr(), func() { c.ProbeSoon(0) })
	}
	protocol.DescribeServer(c.prober, c.backend, c.status.Load().HasResolved)
	if protocol.TraitsOf(c.prober).Elects && c.first.IsZero() {
		c.ProbeSoon(0) // the other servers cannot be judged without this one, whatever the resumed status says
	}
	return stop
}

// earlier returns the earlier of two times. Zero means none.
func earlier(a, b time.Time) time.Time {
	if a.IsZero() || (!b.IsZero() && b.Before(a)) {
		return b
	}
	return a
}

// nextProbe is due for the current time. If the schedule panics, probes continue at the normal interval.
func (c *Checker) nextProbe() time.Time {
	now := time.Now()
	at := now.Add(c.options.Interval)
	failure.Contain(c.backend.Addr(), func() { at = c.due(now) })
	return at
}

// due returns the time of the next scheduled probe, now if it is overdue, or zero if other nodes probe.
func (c *Checker) due(now time.Time) time.Time {
	s, t := c.status.Load(), c.schedule.Load()
	switch interval := c.options.interval(s.streak()); {
	case t.Off && !s.streak().inTransition():
		return time.Time{}
	case s.At.IsZero():
		return latest(now, c.first)
	case s.Outcome.Exited && s.Streak <= c.options.Fall: // down, but it cannot be replaced yet
		return latest(now, c.counted.Add(min(interval, c.options.FastInterval)))
	case t.Next == nil || s.streak().inTransition():
		r := simulated.Jitter()
		if protocol.TraitsOf(c.prober).MustLogIn {
			r /= 3 // only shortens the interval, and leaves time for the alignment
		}
		return c.options.Pace.align(latest(now, c.counted.Add(jitter(interval, c.options.Jitter, r))), interval)
	default:
		// At least a quarter of an interval after the last probe: skip a turn right after a requested probe.
		return c.options.Pace.align(t.Next(latest(now, c.counted.Add(interval/4)), interval), interval)
	}
}

func latest(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

// interval returns the interval for the current state, without jitter.
func (o Options) interval(s streak) time.Duration {
	interval := o.Interval
	if s.health == upstream.Down {
		interval = o.UnhealthyInterval
	}
	if s.inTransition() {
		interval = min(interval, o.FastInterval)
	}
	return interval
}

// jitter varies d by up to percent in both directions; r is a random number from [0, 1).
func jitter(d time.Duration, percent int, r float64) time.Duration {
	return d + time.Duration((2*r-1)*float64(max(percent, 0))/100*float64(d))
}

// probe probes once and updates the status. It returns false if the result is ignored: because ctx has ended, because
// the primary is not decided yet, because the probe was inconclusive, or because of a timeout that this process may
// have caused by being late. A failure before turn does not count toward Fall.
func (c *Checker) probe(ctx context.Context, late time.Duration, turn time.Time) bool {
	defer protocol.AwaitSlot(ctx, c.prober)()
	start := time.Now()
	limit := new(protocol.LimitReport)
	err := c.agent.override(c.runProber(ctx, protocol.Request{Turn: turn, Limit: limit}))
	if ctx.Err() != nil {
		return false
	}
	end := time.Now()
	old := c.status.Load()
	excuse := excuseOf(err, old.Health)
	if excuse != "" {
		err = nil
	}
	result := failure.Classify(err)
	if result.Kind == outcome.Inconclusive {
		c.noteInconclusive(err)
		return false
	}
	next, changed := c.observe(old.streak(), result)
	extra := false
	// The election counts the scheduled probes of a stopped server, so extra probes must not postpone them.
	definite := result.Definite() && (changed || !result.Exited)
	switch {
	case err == nil || definite || result.RoleUnknown || old.Health == upstream.Unknown:
		c.counted = start
	case end.Before(turn):
		extra = true
		next, changed = old.streak().interrupt(), false
	default:
		c.counted = latest(start, turn)
	}
	s := &Status{
		Health: next.health, Since: old.Since, At: start, Duration: end.Sub(start), Err: err, Streak: next.run,
		Late: late, Probes: old.Probes + 1, Failures: old.Failures, Extra: extra, Outcome: result,
	}
	if err != nil {
		s.Failures++
	}
	if err != nil || next.health != upstream.Up {
		s.FailingSince = old.FailingSince
	}
	if err != nil && s.FailingSince.IsZero() {
		s.FailingSince = start
	}
	if changed {
		s.Since = end
	}
	s.Slow = slowAfter(s, old, c.options)
	c.addDetails(s, old)
	s.Warning = s.warningAfter(excuse, limit.Reached.Load())
	c.status.Store(s) // before the callbacks, which may read it
	if c.onWarn != nil && s.Warning != "" && s.Warning != old.Warning {
		c.onWarn(*s)
	}
	c.noteCause(s, old)
	if c.onReplication != nil && s.Replication.changedFrom(old.Replication) {
		c.onReplication(*s)
	}
	if c.onChange != nil && (err != nil || next.run == 1) {
		c.onChange()
	}
	if changed {
		c.emit(Transition{Backend: c.backend, Up: next.health == upstream.Up, Cause: err, At: end})
	}
	return true
}

// addDetails completes the status after a probe.
func (c *Checker) addDetails(s, old *Status) {
	if p, ok := c.prober.(protocol.StatefulProber); ok {
		d := p.Details(c.backend.Addr())
		s.Role, s.Lag, s.Warning = d.Role, d.Lag, d.Warning
		s.HasResolved = d.HasResolved
		s.Replication = old.Replication.after(d.Replica, s.At)
		if d.Rejection != "" {
			s.Rejected, s.Warning = true, "the server rejects the login of the health check: "+d.Rejection
		}
	}
	if role := protocol.TraitsOf(c.prober).ImpliedRole; role != "" && s.Err == nil {
		s.Role = role
	}
	switch role, ok := errors.AsType[*RoleError](s.Err); {
	case !ok: // a standby keeps its role until it has missed Fall probes
		s.Standby = old.Standby && s.Err != nil && s.Role == old.Role
	case role.Conflict:
		s.Conflict, s.Warning = true, role.Reason
	case role.Standby != "":
		s.Standby, s.Role = true, role.Standby
	}
}

// numbers matches the parts of an error that vary between probes, such as ports and durations.
var numbers = regexp.MustCompile(`[0-9.]+`)

// noteCause reports at once that a standby has failed or recovered, and other changes at most once a minute.
func (c *Checker) noteCause(s, old *Status) {
	if c.onCause == nil || s.Health != upstream.Down || s.Err == nil {
		return
	}
	switch cause := numbers.ReplaceAllString(s.Err.Error(), ""); {
	case old.Health != upstream.Down, c.cause == "" && !old.Standby:
		c.cause = cause
	case s.Standby != old.Standby, !s.Standby && cause != c.cause && s.At.Sub(c.causeAt) >= time.Minute:
		c.cause, c.causeAt = cause, s.At
		c.onCause(*old, *s)
	}
}

// observe adds the result of a probe to a streak. What a server says about its own role counts at once; a probe that did not
// learn the role changes nothing if it was known.
func (c *Checker) observe(s streak, result outcome.Outcome) (next streak, changed bool) {
	rise, fall := c.options.Rise, c.options.Fall
	if protocol.TraitsOf(c.prober).ChecksRole {
		rise = 1
		if result.RoleUnknown && s.health != upstream.Unknown {
			return streak{health: s.health}, false
		}
	}
	if result.Definite() {
		fall = 1
	}
	return s.observe(!result.Failure(), rise, fall)
}

// runProber completes a request, and sends the probe.
func (c *Checker) runProber(ctx context.Context, req protocol.Request) error {
	o := &c.options
	req.Addr, req.Detection = c.backend.Addr(), o.detectionTime()
	limit, timeout := o.Timeout, probeTimeout(c.status.Load(), *o, time.Now())
	if o.Pace != nil {
		limit, req.Delayed = c.delay.begin(&o.Pace.delays, o.Timeout), c.delay.excuses
		defer c.delay.end()
	}
	if o.ConnectTimeout > 0 {
		req.ConnectedBy = time.Now().Add(o.ConnectTimeout + limit - o.Timeout) // an overload extends both limits
	}
	if timeout > o.Timeout { // a slow server gets more time, but not for connecting
		req.ConnectTimeout = limit
		limit += timeout - o.Timeout
	}
	deadline := time.Now().Add(limit)
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	err := c.prober.Probe(ctx, req)
	switch {
	case !failure.IsTimeout(err):
		return err
	case req.Delayed != nil && req.Delayed():
		return failure.ErrStarved
	case o.ConnectTimeout > 0 && o.ConnectTimeout < o.Timeout && time.Until(deadline) > 0:
		timeout = o.ConnectTimeout
	case errors.Is(err, failure.ErrConnect):
		timeout = o.Timeout
	}
	return fmt.Errorf("timed out after %v: %w", timeout, err)
}

// FailedSentinels returns the errors of the check's Sentinels that do not name a master now, by address. It is safe for
// concurrent use.
func (c *Checker) FailedSentinels() map[string]error { return protocol.SentinelErrors(c.prober) }
