package flow

import "time"

// The failures in this file are reported even if no other server can take the traffic.

// Some protocols send one way after a handshake, or do not respond to keepalives. These limits exclude them.
const (
	minResponses  = 10
	minUnanswered = 20
	minSilence    = 15 * time.Second
)

// reportSilence counts a session's datagram as lost if its backend has stopped responding to all clients.
func (t *Table) reportSilence(f *Flow, now time.Time) {
	if f.unansweredRun < minUnanswered {
		f.unansweredRun++
		return
	}
	if !f.isSession() || f.out.Datagrams < minResponses || t.latest-f.unansweredSince < minSilence {
		return
	}
	if a := &f.assignment; a.Pool.Quiet(a.Backend, now.Add(-minSilence)) {
		t.options.fail(Failure{Key: f.Key, Route: f.route, Backend: a.Backend}, a.Counters, now)
	}
}

// missedResponse reports whether an expired flow should have had a response. Without Responses, that is so if the
// earlier flows had one, and its backend has since responded to nobody.
func (t *Table) missedResponse(f *Flow) bool {
	a := &f.assignment
	switch {
	case !f.hasSlot || !f.unanswered:
		return false
	case a.Responses > 0:
		return true
	case f.clientSentTo:
		return false
	case !a.Pool.Quiet(a.Backend, t.epoch.Add(f.assignedAt)): // working backends ignore some flows
		t.answeredFlows = 0
	}
	return t.answeredFlows == minResponses
}

// reportErrorResponse counts an error response for a client as a failure if the service answers no other queries.
func (s *SharedForwarder) reportErrorResponse(p *BackendSocket, e *query, response []byte) {
	if !isServerError(response) {
		return
	}
	now := s.epoch.Add(s.latest)
	if e.pool.SucceededSince(now.Add(-s.options.QueryTimeout)) {
		return
	}
	f := Failure{Key: e.key, Backend: p.Backend, Refused: true}
	if e.saved != nil {
		f.Query = failedQuery{e.saved}
	}
	s.options.fail(f, e.counters, now)
}

// failedQuery describes a query that has had an error response.
type failedQuery struct{ query *savedQuery }

func (f failedQuery) Error() string { return "SERVFAIL, REFUSED or NOTIMP for the " + f.query.Error() }
