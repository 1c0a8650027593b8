package flow

import (
	"net/netip"
	"time"
)

const minRunFailures = 3

// failureRun describes failed queries of a backend since its last answer.
type failureRun struct {
	served      time.Time // ConnResults.Served at the beginning
	first, last time.Duration
	count       int
	question    uint64     // of the first query
	client      netip.Addr // of the first query

	severalQuestions, severalClients bool
	confirmed                        bool // a backup had records for one of the queries
}

func (r *failureRun) add(p *BackendSocket, e *query, at time.Duration) {
	served, client := p.pool.ConnResults(p.Backend).Served, e.key.Client.Addr()
	if r.count == 0 || !served.Equal(r.served) {
		*r = failureRun{served: served, first: at, question: e.question, client: client}
	}
	r.count++
	r.last = at
	r.severalQuestions = r.severalQuestions || e.question != r.question
	r.severalClients = r.severalClients || client != r.client
}

// lasts reports whether the run has lasted for a time, and no answer has ended it.
func (r *failureRun) lasts(p *BackendSocket, d time.Duration) bool {
	return r.count >= minRunFailures && r.last-r.first >= d && p.pool.ConnResults(p.Backend).Served.Equal(r.served)
}
