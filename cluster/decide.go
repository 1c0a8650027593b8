package cluster

import (
	"slices"
	"time"
)

// Defaults of Options.
const (
	DefaultInterval = 2 * time.Second
	DefaultFailures = 3
	DefaultLooks    = 3
)

// maxVerifyInterval bounds the time between two extra probes of a backend about which other nodes disagree, however
// long its probe interval is.
const maxVerifyInterval = 500 * time.Millisecond

// Options says how a node decides about the health of backends. A field that is zero or negative takes its default.
type Options struct {
	Interval time.Duration // between two probes of one backend by one prober; default 2 s
	Timeout  time.Duration // of a probe; extends the time for which an observation counts; default 0
	Failures int           // failed connections in a row that prove that a backend is down; default 3
	Looks    int           // failed extra probes in a row that prove it on a node that is not assigned to probe; default 3
}

func (o Options) withDefaults() Options {
	o.Interval = positive(o.Interval, DefaultInterval)
	o.Failures = positive(o.Failures, DefaultFailures)
	o.Looks = positive(o.Looks, DefaultLooks)
	return o
}

func positive[T int | time.Duration](v, otherwise T) T {
	if v > 0 {
		return v
	}
	return otherwise
}

// DecisionInput is everything that Decide considers about one backend.
type DecisionInput struct {
	Last    Decision // the previous decision; zero at first
	Own     Observations
	Worked  time.Time // when this node last saw the backend work; zero: never
	Burst   bool      // most backends failed from here at once, so a single failure says little
	Votes   []Vote    // of the other members; see Store.Votes
	Members Members
	Probers []string // members assigned to probe the backend; see Probers
	Drained bool     // by an operator; see OperatorOrders.Order
}

// Decision is the health that a node decided for a backend, the reason, and what the next decision needs.
type Decision struct {
	State   State
	Cause   Cause
	Since   time.Time // when State last changed
	Drained bool      // by an operator, whatever State is
	Verify  bool      // the node should probe the backend once, soon
	Looked  time.Time // when reports of others last caused an extra probe

	Up, Down int // how many of the other assigned probers report it up and down, without those that have gone silent
}

// Serves reports whether the backend may get new connections.
func (v Decision) Serves() bool { return v.State != Down && !v.Drained }

// Decide returns the health of a backend as this node sees it. It is a pure function. The first rule that applies
// decides:
//
//  1. This node has proof of a failure: down.
//  2. The latest observation of this node is a failure, and another node has proof of a failure: down.
//  3. The latest observation of this node is a success: up, whatever others report.
//  4. Otherwise the state stays as it was.
//
// So reports of others take nothing out of service alone, however many there are. They cause an extra probe (Verify),
// and with them one failure is enough. How much of the pool is left has no influence: a probe that only one backend
// passes, such as "accepts writes", leaves that one or none.
//
// A report counts only if it is based on a recent probe, if its member is alive, has not restarted since, has confirmed
// the report within MaxSilence and is not unreliable, and if this node has not seen the backend work since. No
// report counts while most backends fail from here at once, which may be the network.
//
// A drain by an operator overrides all of this.
func Decide(c DecisionInput, o Options, now time.Time) Decision {
	o = o.withDefaults()
	state, cause := c.applyRules(o, now)
	v := Decision{State: state, Cause: cause, Since: c.Last.Since}
	if state != c.Last.State {
		v.Since = now
	}
	v.Up, v.Down = c.count(Up, now), c.count(Down, now)
	v.Drained = c.Drained
	v.Verify, v.Looked = c.shouldFollowUp(v, o, now), c.Last.Looked
	if c.contradicted(v.State, o, now) {
		v.Verify, v.Looked = true, now
	}
	return v
}

// applyRules applies the rules of Decide.
func (c DecisionInput) applyRules(o Options, now time.Time) (State, Cause) {
	switch {
	case c.Own.provesDown(o, now):
		return Down, OwnFailure
	case c.Own.lastFailed(o, now) && c.corroborated(o, now):
		return Down, Corroborated
	case c.Own.lastSucceeded(o, now):
		return Up, OwnSuccess
	}
	return c.Last.State, Undecided
}

// corroborated reports whether another node reports the backend down, and that report counts.
func (c DecisionInput) corroborated(o Options, now time.Time) bool {
	return !c.Burst && slices.ContainsFunc(c.Votes, func(v Vote) bool {
		return v.State == Down && c.rejection(v, o, now) == voteCounts
	})
}

// count returns how many assigned probers report a state.
func (c DecisionInput) count(s State, now time.Time) (n int) {
	for _, v := range c.Votes {
		if v.State == s && slices.Contains(c.Probers, v.Observer) && c.Members[v.Observer].confirmed(v.Boot, now) {
			n++
		}
	}
	return n
}

// shouldFollowUp reports whether the node should probe the backend soon because of its own observations: its last probe
// failed and that proves nothing yet, or the backend is down or last failed and that observation gets old. So whatever
// took a backend out of service is checked until it ends.
func (c DecisionInput) shouldFollowUp(v Decision, o Options, now time.Time) bool {
	failing := !c.Own.failure().IsZero() && !c.Own.success().After(c.Own.failure())
	switch since := now.Sub(c.Own.Probed); {
	case failing && c.Own.ProbeFailed && v.State != Down:
		return since >= o.verifyInterval()
	case failing || v.State == Down:
		return since >= o.Interval
	}
	return false
}

// contradicted reports whether the node should probe the backend because another member reports another state than this
// node decided, and this node has not probed since or its last probe is too old: others may repeat a report while the
// backend went down and came back. Such probes are verifyInterval apart, however many members disagree.
func (c DecisionInput) contradicted(state State, o Options, now time.Time) bool {
	return now.Sub(c.Last.Looked) >= o.verifyInterval() && slices.ContainsFunc(c.Votes, func(v Vote) bool {
		m, member := c.Members[v.Observer]
		if !member || v.Boot != m.Boot || v.State == Unknown || v.State == state {
			return false
		}
		return v.At.After(c.Own.Probed) || (m.confirmed(v.Boot, now) && !o.fresh(c.Own.Probed, now))
	})
}

// verifyInterval is the shortest time between two extra probes: a quarter of the probe interval, at most
// maxVerifyInterval.
func (o Options) verifyInterval() time.Duration { return min(o.Interval/4, maxVerifyInterval) }
