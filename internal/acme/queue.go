package acme

import "time"

// pausePerHundred is the minimum time between two listings of all jobs, for each full hundred of certificates. It keeps
// their share of CPU time constant, however often orders end or routes change.
const pausePerHundred = 10 * time.Millisecond

// queue hands out the jobs of a scheduler. Only one goroutine may use it.
type queue struct {
	*scheduler
	pending  []job     // the rest of the last listing, the most urgent first
	listAt   time.Time // the earliest time for the next listing
	prunedAt time.Time
	exportAt time.Time // when to retry the export to acme.json; zero unless it has failed
}

// next returns a job that is due and marks it busy. If no job is due, it returns how long to wait.
func (q *queue) next() (j *job, timeout time.Duration) {
	timeout = time.Until(q.listAt)
	list := timeout <= 0
	if list {
		timeout = q.maintain()
	}
	if _, ok := q.cluster.leadership(); !ok {
		q.pending = nil
		return nil, min(timeout, syncInterval)
	}
	if list {
		q.pending = q.jobs(time.Now())
	}
	for now := time.Now(); len(q.pending) > 0; {
		j := q.pending[0]
		if j.dueAt().After(now) {
			return nil, min(timeout, j.dueAt().Sub(now))
		}
		q.pending = q.pending[1:]
		if !q.cluster.mayOrder(q.record(j.id), now) {
			timeout = min(timeout, time.Minute)
		} else if q.confirm(&j, now) {
			return &j, 0
		}
	}
	return nil, timeout
}

// maintain does the work other than listing that visits all certificates. It returns how long to wait at most.
func (q *queue) maintain() time.Duration {
	if time.Since(q.prunedAt) >= oneDay {
		q.prunedAt = time.Now()
		q.prune()
	}
	q.saveImports()
	if !time.Now().Before(q.exportAt) {
		q.exportAt = (time.Time{})
		if !q.exportTraefik() {
			q.exportAt = time.Now().Add(exportRetryInterval)
		}
	}
	_, specs := q.config()
	q.listAt = time.Now().Add(time.Duration(max(len(specs), len(q.all()))/100) * pausePerHundred)
	if !q.exportAt.IsZero() {
		return time.Until(q.exportAt)
	}
	return time.Hour // limits the delay that a clock jump can cause
}

// confirm marks a job busy if it is still due. Its resolver, record or account may have changed since the listing.
func (q *queue) confirm(j *job, now time.Time) bool {
	resolvers, _ := q.config()
	if r := resolvers[j.Resolver]; r == nil || (r != j.resolver && r.settingsHash() != j.settings) || !q.acquire(j.id) {
		return false
	}
	q.schedule(j, q.index(), now)
	if j.dueAt().After(now) {
		q.release(j.id)
		return false
	}
	return true
}
