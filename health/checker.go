package health

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/netip"
	"os"
	"regexp"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/upstream"
)

// Defaults of Options.
const (
	DefaultInterval     = 2 * time.Second
	DefaultFastInterval = 500 * time.Millisecond
	DefaultTimeout      = time.Second
	DefaultRise         = 2
	DefaultFall         = 3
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

// Status is an immutable snapshot, replaced after every probe. The zero value means that the backend was never probed.
type Status struct {
	Health   upstream.Health
	Since    time.Time     // time of the last change of Health; zero while Unknown
	At       time.Time     // start of the last probe; zero = none yet
	Duration time.Duration // of the last probe
	Err      error         // of the last probe; nil = success
	Extra    bool          // the last probe was an extra probe whose failure does not count; see ProbeSoon
	Streak   int           // consecutive probes with the result of the last, except failed extra probes
	Late     time.Duration // delay of the last probe after its scheduled time
	Probes   uint64        // total
	Failures uint64        // total

	// FailingSince is the start of the first failed probe since the backend last passed a probe and was up; zero = none.
	FailingSince time.Time

	Role     Role          // that the server has reported to a role check; empty = unknown
	Lag      time.Duration // of a replica
	Conflict bool          // the server claims to be the primary, but is not accepted as such; Err says why
	Warning  string        // a problem that an operator should fix; empty = none
	Standby  bool          // the server is healthy, and fails the check only because it has the other role
	Rejected bool          // the server has rejected the last login; Warning says why

	Replication Replication // of a replica

	Agent AgentState // as of the last poll, which is independent of the probes
}

// Ended returns when the last probe ended; zero = none yet.
func (s Status) Ended() time.Time {
	if s.At.IsZero() {
		return time.Time{}
	}
	return s.At.Add(s.Duration)
}

// streak returns the part of the snapshot that decides the health state.
func (s Status) streak() streak { return streak{health: s.Health, ok: s.Err == nil, run: s.Streak} }

// A statefulProber keeps state between the probes of a checker.
type statefulProber interface {
	// follow is called when a checker starts. changed requests a probe and does not block.
	follow(addr netip.AddrPort, changed func()) (stop func())
	// details returns what the last probe has found besides its result.
	details(addr netip.AddrPort) details
}

// details are the fields of Status that a statefulProber provides.
type details struct {
	role      Role
	lag       time.Duration
	warning   string
	rejection string // of the last login
	replica   replicaState
}

// A Checker probes one backend periodically and reports changes of its health state.
type Checker struct {
	backend       *upstream.Backend
	options       Options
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

	starvation starvation
	slow       slowServer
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
	case c.requests <- rand.N(max(within, 1)):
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
	contain(c.backend.Addr(), func() { stop = c.begin() })
	defer contain(c.backend.Addr(), stop)
	ctx = withDetectionTime(ctx, c.options)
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
			contain(c.backend.Addr(), func() { recorded = c.probe(ctx, max(0, time.Since(next)), c.turn(due)) })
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
	if p, ok := c.options.Prober.(statefulProber); ok {
		stop = p.follow(c.backend.Addr(), func() { c.ProbeSoon(0) })
	}
	if _, ok := c.options.Prober.(roleProber); ok && c.first.IsZero() {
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
	contain(c.backend.Addr(), func() { at = c.due(now) })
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
	case errors.As(s.Err, new(stoppedError)) && s.Streak <= c.options.Fall: // down, but it cannot be replaced yet
		return latest(now, c.counted.Add(min(interval, c.options.FastInterval)))
	case t.Next == nil || s.streak().inTransition():
		r := rand.Float64()
		if resetsErrorCount(c.options.Prober) {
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
	defer awaitSlot(ctx, c.options.Prober)()
	start, pace := time.Now(), c.options.Pace
	pace.noteDelay(start, late)
	limit := new(limitReport)
	err := c.agent.override(c.runProber(withLimitReport(withTurn(ctx, turn), limit)))
	if ctx.Err() != nil {
		return false
	}
	end := time.Now()
	old := c.status.Load()
	excuse := excuseOf(err, old.Health)
	if excuse != "" {
		err = nil
	}
	if errors.Is(err, errUndecided) || isInconclusive(err) || (isTimeout(err) && pace.lateSince(start)) {
		c.noteInconclusive(err)
		return false
	}
	next, changed := c.observe(old.streak(), err)
	extra := false
	// The election counts the scheduled probes of a stopped server, so extra probes must not postpone them.
	definite := isDefinite(err) && (changed || !errors.As(err, new(stoppedError)))
	switch {
	case err == nil || definite || errors.Is(err, errRoleUnknown) || old.Health == upstream.Unknown:
		c.counted = start
	case end.Before(turn):
		extra = true
		next, changed = old.streak().interrupt(), false
	default:
		c.counted = latest(start, turn)
	}
	s := &Status{
		Health: next.health, Since: old.Since, At: start, Duration: end.Sub(start), Err: err, Streak: next.run,
		Late: late, Probes: old.Probes + 1, Failures: old.Failures, Extra: extra,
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
	c.slow.note(s, old, c.options)
	c.addDetails(s, old)
	if excuse != "" {
		s.Warning = excuse
	}
	if limit.reached.Load() && excuse == "" && !s.Conflict && !s.Rejected && !s.MayRefuseWrites() {
		s.Warning = limitWarning
	}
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
	if p, ok := c.options.Prober.(statefulProber); ok {
		d := p.details(c.backend.Addr())
		s.Role, s.Lag, s.Warning = d.role, d.lag, d.warning
		s.Replication = old.Replication.after(d.replica, s.At)
		if d.rejection != "" {
			s.Rejected, s.Warning = true, "the server rejects the login of the health check: "+d.rejection
		}
	}
	if p, ok := c.options.Prober.(patroniProber); ok && s.Err == nil {
		s.Role = p.want
	}
	switch role, ok := errors.AsType[*RoleError](s.Err); {
	case !ok: // a standby keeps its role until it has missed Fall probes
		s.Standby = old.Standby && s.Err != nil && s.Role == old.Role
	case role.conflict:
		s.Conflict, s.Warning = true, role.reason
	case role.standby != "":
		s.Standby, s.Role = true, role.standby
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
func (c *Checker) observe(s streak, err error) (next streak, changed bool) {
	rise, fall := c.options.Rise, c.options.Fall
	switch c.options.Prober.(type) {
	case roleProber, patroniProber:
		rise = 1
		if errors.Is(err, errRoleUnknown) && s.health != upstream.Unknown {
			return streak{health: s.health}, false
		}
	}
	if isDefinite(err) {
		fall = 1
	}
	return s.observe(err == nil, rise, fall)
}

// isDefinite reports whether a server has said itself that it must not be used, or has stopped.
func isDefinite(err error) bool {
	return errors.As(err, new(*RoleError)) || errors.Is(err, errAgentDown) || errors.As(err, new(stoppedError))
}

// containProbe calls f, which is a part of a health check. It logs a panic and returns it as an inconclusive error.
func containProbe[T any](server T, f func() error) error {
	return panics.Call("health check", server, f)
}

// contain is containProbe for work that has no result.
func contain[T any](server T, f func()) {
	_ = containProbe(server, func() error { f(); return nil })
}

// isTimeout reports whether err is a timeout.
func isTimeout(err error) bool {
	return errors.Is(err, context.DeadlineExceeded) || errors.Is(err, os.ErrDeadlineExceeded)
}

func (c *Checker) runProber(ctx context.Context) error {
	timeout := c.slow.timeout(c.status.Load(), c.options, time.Now())
	ctx, end := c.starvation.begin(ctx, c.options, timeout-c.options.Timeout)
	defer end()
	defer c.options.Pace.watchTimer(c.options.Timeout)()
	if timeout > c.options.Timeout {
		defer c.options.Pace.watchTimer(timeout)()
	}
	err := c.options.Prober.Probe(ctx, c.backend.Addr())
	if starved(ctx, err) {
		return errStarved
	}
	if errors.Is(err, errConnect) {
		timeout = c.options.Timeout
	}
	if isTimeout(err) {
		return fmt.Errorf("timed out after %v: %w", timeout, err)
	}
	return err
}
