package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// Without a response timeout, only the past shows whether a flow expects responses. Such a flow has stalled if its
// client keeps sending to a backend that responds to nobody. It then tries the other backends, and returns if none of
// them responds either.

const (
	minStalledRun = 4                // datagrams
	maxRunGap     = 9 * time.Second  // datagrams that are further apart may be keepalives, which need no response
	newFlowWait   = 12 * time.Second // VPN servers confirm one-way traffic every 10 s
)

// stall is a flow's evidence that its backend should have responded.
type stall struct {
	run     unansweredRun
	longest time.Duration // of the runs that have ended with a response
	turns   uint8         // number of these runs, up to minResponses

	wasSession bool       // at origin
	origin     Assignment // that the flow has left; zero after a response
}

// unansweredRun is a series of datagrams without a response or a pause.
type unansweredRun struct {
	first, last time.Duration
	datagrams   uint8 // up to minStalledRun
	handshakes  uint8 // up to 2
	futile      bool  // the other backends have not responded either
}

func (r *unansweredRun) add(at time.Duration) {
	if r.datagrams == 0 || at-r.last > maxRunGap {
		*r = unansweredRun{first: at}
	}
	r.last = at
	r.datagrams = min(r.datagrams+1, minStalledRun)
}

// Inspect may be called with the datagram of the action ToBackend. It recognizes WireGuard's handshake, because an
// idle tunnel has too few responses to show that it expects any, and its client never changes its port. It also
// recognizes RADIUS accounting.
func (f *Flow) Inspect(datagram []byte) {
	f.independent = f.assignment.ResponseTimeout > 0 && isAccountingRequest(datagram)
	const initiationSize, initiationType = 148, "\x01\x00\x00\x00"
	if len(datagram) == initiationSize && string(datagram[:4]) == initiationType {
		f.stall.run.handshakes = min(f.stall.run.handshakes+1, 2)
	}
}

// responded records a response. If it ends a stall, it is the proof against the backend that the flow has left.
func (s *stall) responded(at time.Duration, now time.Time) {
	if s.run.datagrams == 0 {
		return
	}
	s.longest = max(s.longest, s.run.last-s.run.first)
	s.turns = min(s.turns+1, minResponses)
	if o := &s.origin; o.Backend != nil {
		if o.Pool.Quiet(o.Backend, now.Add(s.run.first-at-upstream.BriefSilence)) {
			o.Pool.Stalled(o.Backend, now)
		}
		s.origin = Assignment{}
	}
	s.run = unansweredRun{}
}

// stallTime returns how long a flow's run may last, or 0 if it may be one-way traffic.
func stallTime(f *Flow) time.Duration {
	s, a := &f.stall, &f.assignment
	switch handshakes := s.run.handshakes > 1; {
	case handshakes && f.isSession():
		return minSilence
	case handshakes, !f.isSession() && !s.run.futile && s.origin.Backend == nil && seemsFrozen(a):
		return upstream.BriefSilence
	case s.run.datagrams < minStalledRun, s.run.futile, f.isSession() && s.turns < minResponses:
		return 0
	case f.isSession() && a.Backend.Stalled():
		return max(newFlowWait, 3*s.longest)
	case f.isSession(): // it may have turned one-way, and a move cannot be undone
		return 0
	case s.origin.Backend != nil, a.Pool.SucceededSince(time.Time{}):
		return max(newFlowWait, 3*a.Backend.Stats().FirstByte)
	}
	return 0
}

// seemsFrozen reports whether other flows have waited in vain for a backend.
func seemsFrozen(a *Assignment) bool {
	return a.Backend.Stalled() || !a.Pool.IgnoredFlowsAt(a.Backend).IsZero()
}

// hasStalled reports whether a flow should try another backend.
func hasStalled(f *Flow, now time.Time) bool {
	a, waited := &f.assignment, f.stall.run.last-f.stall.run.first
	if waited < upstream.BriefSilence || a.ResponseTimeout > 0 {
		return false
	}
	limit := stallTime(f)
	if limit == 0 || waited < limit {
		return false
	}
	if f.stall.origin.Backend != nil { // this backend may work, but lack the session
		return true
	}
	return a.Pool.Quiet(a.Backend, now.Add(-limit)) && !a.Pool.AnswersProbes(a.Backend) &&
		a.Pool.Options().Passive.MaxFailedAttempts > 0
}

// Unanswered reports whether the client keeps sending to a backend that responds to nobody, and whose health check, if
// any, shows neither that it works nor that it is down. One-way traffic looks the same.
func (f *Flow) Unanswered(now time.Time) bool {
	b, pool := f.Backend(), f.Pool()
	return b != nil && f.unanswered && f.ignored && b.Health() != upstream.Down && !pool.AnswersProbes(b) &&
		pool.Quiet(b, now.Add(-upstream.BriefSilence))
}

// leaveStalled moves a flow that has stalled to the next backend, or back to its first one.
func (t *Table) leaveStalled(f *Flow, now time.Time, dst []Action) []Action {
	began := f.stall.run.first
	f.stall.run = unansweredRun{}
	f.stall.run.add(t.latest)
	if t.awaySince(f, began) {
		return dst
	}
	old, s := f.assignment, f.stall
	if f.isSession() {
		old.Pool.Stalled(old.Backend, now)
	}
	next, found := pickAfterStall(f, now)
	switch b := s.origin.Backend; {
	case found && b == nil:
		s.origin, s.wasSession = old, f.isSession()
		t.options.fail(Failure{Key: f.Key, Route: f.route, Backend: old.Backend}, old.Counters, now)
	case found:
	case b == nil, b.Draining(), b.Health() == upstream.Down:
		f.stall.origin = Assignment{}
		return dst
	default:
		next, s.origin = s.origin, Assignment{}
		next.Pool.Occupy(b)
		s.run.futile = true
	}
	t.leaveBackend(f)
	old.Counters.transfer(next.Counters)
	dst = t.reassign(f, next, dst)
	f.stall = s
	f.backendReplied = s.run.futile && s.wasSession
	return dst
}

// pickAfterStall takes a slot on a usable backend that the flow has not tried. If there is none, the flow may later try
// all backends again.
func pickAfterStall(f *Flow, now time.Time) (Assignment, bool) {
	if a := &f.assignment; f.addFailed(a.Backend, a.Pool.Options().Connect.Retries) {
		c, err := f.route.Pick(f.Key, f.tried[:f.tries], now)
		if err == nil && !c.Backend.Ejected() && c.Backend.Health() != upstream.Down {
			return c, true
		}
		if err == nil {
			c.Pool.Release(c.Backend)
		}
	}
	f.tries = 0
	return Assignment{}, false
}
