package cluster

import "time"

// State is the health of a backend. Unknown counts as usable.
type State byte

const (
	Unknown State = iota
	Up
	Down
)

// String returns the name used in logs and the API.
func (s State) String() string {
	switch s {
	case Up:
		return "up"
	case Down:
		return "down"
	default:
		return "unknown"
	}
}

// Observations is what this node itself has observed of a backend.
type Observations struct {
	Probe       State     // result of regular probes, after rise and fall; Unknown: none yet, or this node is not assigned
	Since       time.Time // when Probe last changed
	Probed      time.Time // end of the last probe, extra ones included; zero: never
	ProbeFailed bool      // that probe failed
	Streak      int       // number of probes in a row with that result
	Failures    int       // failed connections and requests in a row
	Failed      time.Time // last failure of a connection or request
	Served      time.Time // last success of a connection or request
}

// failure and success return the time of the last failure and success; zero: none that still matters.
func (e Observations) failure() time.Time {
	var at time.Time
	if e.ProbeFailed {
		at = e.Probed
	}
	if e.Failures > 0 && e.Failed.After(at) {
		at = e.Failed
	}
	return at
}

func (e Observations) success() time.Time {
	var at time.Time
	if !e.ProbeFailed {
		at = e.Probed
	}
	if e.Served.After(at) {
		at = e.Served
	}
	return at
}

// fresh reports whether an observation still counts: it is at most two probe intervals and a probe timeout old.
func (o Options) fresh(at, now time.Time) bool {
	return !at.IsZero() && now.Sub(at) <= 2*o.Interval+max(o.Timeout, 0)
}

// provesDown reports whether this node has proof of its own that the backend fails: its regular probes found it down,
// enough connections failed in a row, or enough extra probes did on a node that is not assigned to probe it.
func (e Observations) provesDown(o Options, now time.Time) bool {
	extraProbes := e.Probe == Unknown && e.ProbeFailed && e.Streak >= o.Looks
	return ((e.Probe == Down || extraProbes) && o.fresh(e.Probed, now)) || (e.Failures >= o.Failures && o.fresh(e.Failed, now))
}

// lastFailed reports whether the latest observation is a failure.
func (e Observations) lastFailed(o Options, now time.Time) bool {
	return o.fresh(e.failure(), now) && !e.success().After(e.failure())
}

// lastSucceeded reports whether the latest observation is a success.
func (e Observations) lastSucceeded(o Options, now time.Time) bool {
	return o.fresh(e.success(), now) && e.success().After(e.failure())
}

// Report returns the report for the other members. It contains only what this node observed itself, so no report is
// ever counted twice by way of another node. A failure is reported only with proof, so that reports never take a
// backend out of service sooner than its health check allows. A success is reported only if the regular probes have no
// result yet.
func (e Observations) Report(d SelfDoubt, o Options, now time.Time) Report {
	o = o.withDefaults()
	r := Report{State: e.Probe, Streak: e.Streak, Failures: e.Failures, Doubt: d, Age: -1}
	if !e.Probed.IsZero() {
		r.Age = max(0, now.Sub(e.Probed))
	}
	if !e.Since.IsZero() {
		r.For = max(0, now.Sub(e.Since))
	}
	switch {
	case e.provesDown(o, now):
		r.State = Down
	case e.Probe == Unknown && e.lastSucceeded(o, now):
		r.State = Up
	}
	return r
}
