package flow

import (
	"time"

	"github.com/weirlb/weir/upstream"
)

// A trial is a retry on an ejected backend, which may have recovered. Its answer ends the ejection. The backend may also
// be dead, so an error response waits for a trial for only one retry delay, and not at all if the backend has timed out.

// pickEqual takes a slot on an untried backend that is no backup of p. A backup may lack the DNSSEC validation or the
// blocklist that has caused an error response.
func (s *SharedForwarder) pickEqual(p *BackendSocket, e *query, tried []*upstream.Backend, now time.Time) (Assignment, bool) {
	s.skipped = append(s.skipped[:0], tried...)
	for _, b := range p.pool.Backends() {
		if isBackup(Assignment{Backend: b, Pool: p.pool}, p) {
			s.skipped = append(s.skipped, b)
		}
	}
	c, err := s.options.Pick(e.key, s.skipped, now)
	if err != nil {
		return Assignment{}, false
	}
	if isBackup(c, p) {
		c.Pool.Release(c.Backend)
		return Assignment{}, false
	}
	return c, true
}

// mayTry reports whether a query can have a trial. An error response must be saved, and a trial must not keep the query
// from a backup.
func (s *SharedForwarder) mayTry(p *BackendSocket, e *query, now time.Time) bool {
	if !e.failed {
		return true
	}
	if e.errorCode == serverFailure {
		if c, found := s.pickBackup(p, e, now); found {
			c.Pool.Release(c.Backend)
			return false
		}
	}
	return e.saved.withheld != nil
}

// isFailedTrial reports whether an attempt on p is a trial that no longer delays an error response.
func (e *query) isFailedTrial(p *BackendSocket) bool { return e.trial && (e.retried || p.timedOut) }

// recordAnswer counts an answer. Without a trial, it is a late answer to an earlier query, and ends no ejection.
func (p *BackendSocket) recordAnswer(now time.Time) {
	if !p.onTrial {
		p.pool.Succeeded(p.Backend, now)
		return
	}
	p.onTrial = false
	p.pool.Answered(p.Backend, now)
}
