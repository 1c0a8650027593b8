package flow

import (
	"net/netip"
	"time"

	"github.com/weirlb/weir/upstream"
)

// blameInterval is the minimum time between two failed queries that count against a backend. A burst of queries thus
// counts once, and the backend has time to answer other clients.
const blameInterval = 100 * time.Millisecond

// lastingFailure is how long a server must answer nobody before one client's queries show that it has failed.
const lastingFailure = 5 * time.Second

// judgeAttempts compares the attempts of a retried query, when the client gets the response to last.
func (s *SharedForwarder) judgeAttempts(from *BackendSocket, last *query, response []byte, now time.Time) {
	from.faulty = false
	for p, e := range last.otherAttempts {
		switch {
		case last.failed: // the name is at fault
			p.faulty = false
		case e.failed:
			p.faulty = true
			if isServersFault(e.errorCode, response) {
				s.reportRetried(p, e, now)
				s.addBypass(p, e, now)
			}
			if p.failsSeveralNames() {
				p.blamedBy = netip.Addr{} // one client is enough, because an equal server takes over
			}
			p.blameError(e.key.Client.Addr(), now)
		case e.sent < last.sent:
			p.faulty = true
			s.addBypass(p, e, now)
			p.blameSilence(e.key.Client.Addr(), s.epoch.Add(e.sent), now)
		}
	}
}

// isServersFault reports whether another server's answer shows that an error code is a fault. A healthy server may refuse
// recursion, or lack a feature.
func isServersFault(code uint8, answer []byte) bool {
	const authoritative = 0x04
	return code == serverFailure || (code == queryRefused && answer[2]&authoritative != 0)
}

// addBypass counts a query that another backend had to answer, and notifies the pool if the backend answers none.
func (s *SharedForwarder) addBypass(p *BackendSocket, e *query, now time.Time) {
	p.bypasses.add(p, e, s.latest)
	if (p.failsSeveralClients(now) || p.failsSeveralNames()) && p.pool.Options().Passive.MaxFailedAttempts > 0 {
		widely := p.bypasses.severalClients && p.bypasses.severalNames
		p.pool.FailedQueries(p.Backend, widely, now)
	}
}

// failsSeveralClients needs only a short run, because an ejection soon ends the queries.
func (p *BackendSocket) failsSeveralClients(now time.Time) bool {
	r := &p.bypasses
	return r.severalClients && r.lasts(p, 2*blameInterval) && now.Sub(r.served) > upstream.BriefSilence
}

func (p *BackendSocket) failsSeveralNames() bool {
	return p.bypasses.severalNames && p.bypasses.lasts(p, lastingFailure)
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
