package upstream

import (
	"sync/atomic"
	"time"
)

// A short flow ends before it can prove that its backend is frozen, but such flows add up. They may also be invalid or
// one-way, so they eject no backend and move no session: they only make new flows avoid the backend.
// All methods in this file are lock-free. Concurrent calls may lose a count.

const (
	minIgnoredFlows = 6
	minFlowGap      = BriefSilence / (minIgnoredFlows - 1) // a burst of flows counts once
	maxFlowGap      = 30 * time.Second                     // occasional port scans do not add up

	// A pool's score rises with each flow that gets a response, and falls with each flow that gets none.
	twoWayScore, maxScore = 5, 20
	maxScoreLoss          = 3 // between two responses, so that an outage does not erase the score
)

// ignoredFlows are a backend's new flows since its last response.
type ignoredFlows struct {
	opened    atomic.Int32 // since the last FlowAnswered, up to maxScore
	counted   atomic.Int32 // up to minIgnoredFlows
	countedAt atomic.Int64 // nanoseconds since the pool's epoch
}

// FlowOpened records a new UDP flow that has no response timeout.
func (p *Pool) FlowOpened(b *Backend, now time.Time) {
	r := &b.ignoredFlows
	if r.opened.Load() < maxScore {
		r.opened.Add(1)
	}
	at := int64(p.snapshot.Load().sinceEpoch(now))
	last, n := r.countedAt.Load(), r.counted.Load()
	switch gap := time.Duration(at - last); {
	case gap < max(minFlowGap, time.Duration(b.firstByte.nanoseconds())):
		return
	case last <= b.lastResponse(), gap > maxFlowGap && n < minIgnoredFlows:
		n = 0
	}
	r.counted.Store(min(n+1, minIgnoredFlows))
	r.countedAt.Store(at)
}

// FlowAnswered records the first response to a flow that has no response timeout.
func (p *Pool) FlowAnswered(b *Backend) {
	unanswered := b.ignoredFlows.opened.Swap(0) - 1 // -1 corrects an earlier call, which has counted this flow
	old := p.responseScore.Load()
	score := old + max(1-unanswered, -maxScoreLoss)
	score = min(max(score, 0), maxScore)
	if score != old {
		p.responseScore.Store(score)
	}
}

// TwoWay reports whether the pool's flows usually get a response.
func (p *Pool) TwoWay() bool { return p.responseScore.Load() >= twoWayScore }

// AssumeTwoWay makes TwoWay true until flows show otherwise.
func (p *Pool) AssumeTwoWay() { p.responseScore.Store(maxScore) }

// IgnoredFlowsAt returns when a backend got the last of several flows since its last response. It returns zero if there
// are too few, or if the pool's flows usually get no response.
func (p *Pool) IgnoredFlowsAt(b *Backend) time.Time {
	r := &b.ignoredFlows
	at := r.countedAt.Load()
	if r.counted.Load() < minIgnoredFlows || at <= b.lastResponse() || !p.TwoWay() {
		return time.Time{}
	}
	s := p.snapshot.Load()
	if s.options.Passive.MaxFailedAttempts <= 0 || p.AnswersProbes(b) {
		return time.Time{}
	}
	return s.epoch.Add(time.Duration(at))
}

// avoidedByAll is like Avoided for a backend that ignores flows. After each ejection time, one flow tests the backend.
func (p *Pool) avoidedByAll(b *Backend, now time.Time) (since time.Time, avoided bool) {
	since = p.IgnoredFlowsAt(b)
	o := p.snapshot.Load().options
	if since.IsZero() || o.Stick != nil { // a stick table would not return its clients
		return time.Time{}, false
	}
	return since, now.Sub(since) < o.Passive.EjectionTime
}
