package flow

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/upstream"
)

// blameInterval is the minimum time between two failed queries that count against a backend. A burst of queries thus
// counts once, and the backend has time to answer other clients.
const blameInterval = 100 * time.Millisecond

// judgeAttempts compares the attempts of a retried query, when the client gets the response to last.
func (s *SharedForwarder) judgeAttempts(from *BackendSocket, last *query, now time.Time) {
	from.faulty = false
	for p, e := range last.otherAttempts {
		switch {
		case e.deferred:
		case last.failed: // the name is at fault
			p.faulty = false
		case e.failed:
			p.faulty = true
			equal := !isBackup(Assignment{Backend: from.Backend, Pool: last.pool}, p)
			if equal && p.failures.varied && p.failsAll(lastingFailure) {
				p.blamedBy = netip.Addr{} // one client is enough, because an equal server takes over
			}
			p.blameError(e.key.Client.Addr(), now)
		case e.sent < last.sent:
			p.faulty = true
			p.blameSilence(e.key.Client.Addr(), s.epoch.Add(e.sent), now)
		}
	}
}

// mayBlame reports whether a client's failed query can count against the backend. A client can always find a name that
// only one server fails, so it takes several clients to outweigh a passing check.
func (p *BackendSocket) mayBlame(client netip.Addr, now time.Time) bool {
	repeats := client == p.blamedBy && p.pool.AnswersProbes(p.Backend)
	if repeats || now.Sub(p.pool.ConnResults(p.Backend).Failed) < blameInterval {
		return false
	}
	p.blamedBy = client
	return true
}

// blameError counts an error response to a query that another backend has answered, unless the backend answers other
// queries.
func (p *BackendSocket) blameError(client netip.Addr, now time.Time) {
	if now.Sub(p.pool.ConnResults(p.Backend).Served) > upstream.BriefSilence && p.mayBlame(client, now) {
		p.Backend.AddConnectFailure(false)
		p.pool.Failed(p.Backend, now)
	}
}

// blameSilence counts a query without a response, unless the backend has responded to anything since.
func (p *BackendSocket) blameSilence(client netip.Addr, sent, now time.Time) {
	if p.mayBlame(client, now) {
		p.pool.Unanswered(p.Backend, sent, now)
	}
}

// timeOut ends a query that no backend has answered. It is a failure of the service only if the backend shows no sign of
// life, or if the service answers no other queries either. Otherwise the name is at fault.
func (s *SharedForwarder) timeOut(p *BackendSocket, e *query, now time.Time) {
	sent := s.epoch.Add(e.sent)
	quiet := e.pool.Quiet(p.Backend, sent)
	for other, attempt := range e.otherAttempts {
		p.faulty, other.faulty = false, false
		other.timedOut = !attempt.failed && attempt.pool.Quiet(other.Backend, sent)
	}
	if s.deliverWithheld(p, e) {
		return
	}
	f := Failure{Key: e.key, Backend: p.Backend, Refused: p.refused}
	if e.saved != nil {
		f.Query = e.saved
	}
	useless := !e.pool.SucceededSince(sent.Add(-s.options.QueryTimeout))
	if p.refused || useless || (quiet && !e.pool.AnswersProbes(p.Backend)) {
		s.options.fail(f, e.counters, now)
	} else {
		s.options.report(f, now)
	}
	// With siblings, other backends have ignored the query too. Healthy servers may ignore unusual messages.
	if e.sibling == nil && (s.options.Charge == nil || e.repeatable()) {
		p.blameSilence(e.key.Client.Addr(), sent, now)
	}
	s.end(p, e, Idle)
}
