package upstream

import "time"

// FailedQueries records that a name server has for some time answered no query, while other servers have answered its
// queries. Unless it repeats a recent call, it calls the function given to NewPool. Lock-free.
func (p *Pool) FailedQueries(b *Backend, now time.Time) {
	if now.Sub(p.FailedQueriesAt(b)) < BriefSilence {
		return
	}
	b.failedQueriesAt.Store(int64(p.snapshot.Load().sinceEpoch(now)))
	if p.onEjectionDue != nil {
		p.onEjectionDue(b)
	}
}

// FailedQueriesAt returns about when FailedQueries was last called, or zero if the backend has succeeded since.
func (p *Pool) FailedQueriesAt(b *Backend) time.Time {
	at := b.failedQueriesAt.Load()
	if at <= b.succeededAt.Load() {
		return time.Time{}
	}
	return p.snapshot.Load().epoch.Add(time.Duration(at))
}
