package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// blameInterval is the minimum time between two failed queries that count against a backend. A burst of queries thus
// counts once, and the backend has time to answer other clients.
const blameInterval = 100 * time.Millisecond

// judgeAttempts compares the attempts of a retried query, when the client gets the response to last.
func (s *SharedForwarder) judgeAttempts(from *BackendSocket, last *query, now time.Time) {
	if last.failed { // the name is at fault
		from.faulty = false
		for p := range last.otherAttempts {
			p.faulty = false
		}
		return
	}
	for p, e := range last.otherAttempts {
		if e.failed {
			p.blameError(now)
		} else if e.sent < last.sent {
			p.blameSilence(s.epoch.Add(e.sent), now)
		}
	}
}

// blameError counts an error response to a query that another backend has answered, unless the backend answers other
// queries. A client can always find a name that only one server fails.
func (p *BackendSocket) blameError(now time.Time) {
	p.faulty = true
	r := p.pool.ConnResults(p.Backend)
	if now.Sub(r.Served) > upstream.BriefSilence && now.Sub(r.Failed) >= blameInterval {
		p.Backend.AddConnectFailure(false)
		p.pool.Failed(p.Backend, now)
	}
}

// blameSilence counts a query without a response, unless the backend has responded to anything since.
func (p *BackendSocket) blameSilence(sent, now time.Time) {
	if now.Sub(p.pool.ConnResults(p.Backend).Failed) >= blameInterval {
		p.pool.Unanswered(p.Backend, sent, now)
	}
}

// timeOut ends a query that no backend has answered. It is a failure of the service only if the backend shows no sign of
// life, because otherwise the name is at fault.
func (s *SharedForwarder) timeOut(p *BackendSocket, e *query, now time.Time) {
	sent := s.epoch.Add(e.sent)
	quiet := e.pool.Quiet(p.Backend, sent)
	for other, attempt := range e.otherAttempts {
		other.timedOut = !attempt.failed && attempt.pool.Quiet(other.Backend, sent)
	}
	if s.deliverWithheld(p, e) {
		return
	}
	f := Failure{Key: e.key, Backend: p.Backend, Refused: p.refused}
	if e.saved != nil {
		f.Query = e.saved
	}
	if p.refused || (quiet && !e.pool.AnswersProbes(p.Backend)) {
		s.options.fail(f, e.counters, now)
	} else {
		s.options.report(f, now)
	}
	// With siblings, other backends have ignored the query too. Healthy servers may ignore unusual messages.
	if e.sibling == nil && (s.options.Charge == nil || e.repeatable()) {
		p.blameSilence(sent, now)
	}
	s.end(p, e, Idle)
}
