package flow

import "time"

// Response codes (RFC 1035, section 4.1.1).
const serverFailure, notImplemented, queryRefused = 2, 4, 5

// isServerError reports whether a response is an error that another server may not have. It must have a complete header.
func isServerError(response []byte) bool {
	code := response[3] & 0x0f
	return code == serverFailure || code == notImplemented || code == queryRefused
}

// withhold retries a query after an error response. It reports whether the client must wait for another attempt.
func (s *SharedForwarder) withhold(p *BackendSocket, e *query, response []byte, now time.Time) bool {
	e.failed = true
	e.errorCode = response[3] & 0x0f
	if e.errorCode == serverFailure {
		s.countServerFailure(p, e, now)
	}
	if s.options.Resend == nil || s.options.Reply == nil || e.saved == nil {
		return false
	}
	if e.saved.withheld == nil {
		e.saved.withheld = s.saved.save(response)
	}
	var actions []Action
	var msg []byte
	if c, _ := s.pickRetry(p, e, now); c.Backend != nil {
		actions, msg = s.addAttempt(p, e, c, s.actions[:0])
	}
	e.retried = true
	if msg == nil {
		return e.awaitsOthers()
	}
	if e.failed && !e.awaitsOthers() { // the new attempt is a trial of a silent backend; msg stays valid
		s.deliverWithheld(p, e)
	}
	s.options.Resend(actions, e.key, msg, now) // last, because it may end the query
	return true
}

// countServerFailure notifies the pool of a backend that has long returned nothing but SERVFAIL. While other
// backends answer queries, only a retry can tell whether the backend or the name is at fault.
func (s *SharedForwarder) countServerFailure(p *BackendSocket, e *query, now time.Time) {
	p.failures.add(p, e, s.latest)
	if e.saved != nil && e.pool.SucceededSince(now.Add(-s.options.QueryTimeout)) {
		return
	}
	if p.failures.severalNames && p.failures.lasts(p, s.options.QueryTimeout) {
		p.pool.FailedQueries(p.Backend, false, now)
	}
}

// awaitsOthers reports whether another attempt of the query may still get a response or be retried.
func (e *query) awaitsOthers() bool {
	for p, other := range e.otherAttempts {
		if !other.failed && !other.isFailedTrial(p) && (!p.refused || !other.retried) {
			return true
		}
	}
	return false
}

// deliverWithheld ends a query with its error response, and reports whether it has one.
func (s *SharedForwarder) deliverWithheld(p *BackendSocket, e *query) bool {
	if e.saved == nil || e.saved.withheld == nil {
		return false
	}
	response := e.saved.withheld.message()
	s.reportErrorResponse(p, e, response)
	s.options.Counters.out(len(response))
	e.counters.out(len(response))
	s.options.Reply(e.key, response)
	s.end(p, e, Done)
	return true
}

// reportErrorResponse reports an error response for a client if the service answers no other queries. It does not
// count as a failure, because the client receives it.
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
		e.saved.code = response[3] & 0x0f
		f.Query = failedQuery{e.saved}
	}
	s.options.report(f, now)
}

// reportRetried reports the error response to a query that another backend has answered.
func (s *SharedForwarder) reportRetried(p *BackendSocket, e *query, now time.Time) {
	f := Failure{Key: e.key, Backend: p.Backend, Refused: true, Retried: true}
	if e.saved != nil {
		e.saved.code = e.errorCode
		f.Query = failedQuery{e.saved}
	}
	s.options.report(f, now)
}

// failedQuery describes a query that has had an error response.
type failedQuery struct{ query *savedQuery }

func (f failedQuery) Error() string { return errorNames[f.query.code] + " for the " + f.query.Error() }

var errorNames = map[uint8]string{serverFailure: "SERVFAIL", notImplemented: "NOTIMP", queryRefused: "REFUSED"}
