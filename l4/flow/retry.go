package flow

import (
	"cmp"
	"encoding/binary"
	"math"
	"time"

	"github.com/weirlb/weir/upstream"
)

const (
	// defaultRetryDelay is below one second, after which the first DNS clients give up or repeat a query.
	defaultRetryDelay = 500 * time.Millisecond
	// retryPoll is how often a retry is considered again while there is no other backend, or the budget is empty.
	retryPoll = 50 * time.Millisecond
)

// retryDelay returns how long a query must wait before a retry.
func (p *BackendSocket) retryDelay(o *SharedOptions) time.Duration {
	return cmp.Or(p.responseTimeout, min(defaultRetryDelay, o.QueryTimeout/2))
}

// retryDue returns when Retry should look at the socket, since the epoch.
func (p *BackendSocket) retryDue(o *SharedOptions) time.Duration {
	if o.Charge == nil || p.queries.unretried == none {
		return math.MaxInt64
	}
	due := p.queries.slots[p.queries.unretried].sent
	if !p.refused {
		due += p.retryDelay(o)
	}
	return max(due, p.retryAfter)
}

// Retry finds one DNS query that is overdue or whose backend refuses datagrams, and appends the actions that send msg to
// another backend. The earlier attempts stay pending, and the client gets the first response. msg is valid until the
// next call of FromClient or Retry, and nil if no retry is due.
func (s *SharedForwarder) Retry(now time.Time, dst []Action) (actions []Action, client Key, msg []byte) {
	at := s.tick(now)
	for _, p := range s.order {
		if p.reviewAt != 0 && p.reviewAt <= at {
			s.reviewOverdue(p, now)
		}
		for p.retryDue(&s.options) <= at {
			e := &p.queries.slots[p.queries.unretried]
			if e.trial && !e.failed && e.pool.Quiet(p.Backend, s.epoch.Add(e.sent)) {
				p.timedOut = true
			}
			c, later := s.pickRetry(p, e, now)
			if c.Backend == nil && (p.refused || e.trial) && !e.awaitsOthers() && s.deliverWithheld(p, e) {
				continue
			}
			if later && !e.trial {
				p.retryAfter = at + retryPoll
				break
			}
			p.queries.unretried = e.next
			if c.Backend == nil {
				e.retried = true
				continue
			}
			dst, msg = s.addAttempt(p, e, c, dst)
			if msg != nil {
				return dst, e.key, msg
			}
		}
	}
	return dst, Key{}, nil
}

// pickRetry takes a slot for another attempt of a query. Without one, later reports whether to ask again.
func (s *SharedForwarder) pickRetry(p *BackendSocket, e *query, now time.Time) (c Assignment, later bool) {
	if e.retried || !e.repeatable() {
		return Assignment{}, false
	}
	s.skipped = append(s.skipped[:0], p.Backend)
	for other := range e.otherAttempts {
		s.skipped = append(s.skipped, other.Backend)
	}
	attempts, retries := len(s.skipped), min(e.pool.Options().Connect.Retries, maxTried)
	s.skipped = appendBackups(s.skipped, p.chooser, e.pool, p.Backend)
	hasBackup := len(s.skipped) > attempts && retries > 0 && !e.hasError()
	if hasBackup {
		p.reviewAt = cmp.Or(p.reviewAt, s.latest+1)
	}
	failsOver := hasBackup && e.mayUseBackup(p)
	e.parked = hasBackup && !failsOver // unless it gets another attempt
	if failsOver {
		s.skipped = s.skipped[:attempts]
	} else if attempts > retries {
		return Assignment{}, false
	}
	c, err := s.options.Pick(e.key, s.skipped, now)
	if err != nil {
		return Assignment{}, attempts == 1 && !e.parked // the following queries would find no backend either
	}
	trial := c.Backend.Ejected()
	if trial && e.failed && e.saved.withheld == nil { // the client would lose its error response
		c.Pool.Release(c.Backend)
		return Assignment{}, false
	}
	since := now.Add(-p.retryDelay(&s.options))
	// An attempt on a dead backend would delay the error response of a working one.
	futile := !trial && !p.refused && !e.pool.Quiet(p.Backend, since) && s.seemsDead(c.Backend)
	if futile || !p.allowRetry(e, since, now) {
		c.Pool.Release(c.Backend)
		return Assignment{}, true
	}
	return c, false
}

// hasError reports whether any attempt of a repeatable query has had an error response.
func (e *query) hasError() bool { return e.failed || e.saved.withheld != nil }

func (s *SharedForwarder) seemsDead(b *upstream.Backend) bool {
	p := s.sockets[b]
	return b.Ejected() || (p != nil && p.timedOut && !p.pool.AnswersProbes(b))
}

// allowRetry takes a retry from the budget, which is larger if the fault is known to be the backend's. Slow and
// unresolvable names can therefore neither multiply the load nor use up the retries of a failover.
func (p *BackendSocket) allowRetry(e *query, quietSince, now time.Time) bool {
	switch b := p.Backend; {
	case p.refused, b.Ejected(), p.faulty, e.pool.QuietAlone(b, quietSince), e.failed && p.stoppedAnswering(quietSince, now):
		return e.pool.AllowRetryAfterRefusal(now)
	case !e.pool.Quiet(b, quietSince):
		return e.pool.AllowRetry(now)
	case b.Health() == upstream.Down:
		return e.pool.AllowRetryAfterRefusal(now)
	}
	return e.pool.AllowReconnect(now)
}

// stoppedAnswering reports whether the backend has answered no query since a time, although its pool has recently.
func (p *BackendSocket) stoppedAnswering(since, now time.Time) bool {
	served := p.pool.ConnResults(p.Backend).Served
	return served.Before(since) && p.pool.SucceededSince(now.Add(-upstream.BriefSilence))
}

// addAttempt adds an attempt on the assigned backend to the ring of e. It returns the message to send, or nil.
func (s *SharedForwarder) addAttempt(p *BackendSocket, e *query, c Assignment, dst []Action) ([]Action, []byte) {
	e.parked = false
	next := *e
	next.pool = c.Pool
	next.sent = s.latest
	next.trial = c.Backend.Ejected()
	if next.sibling == nil {
		next.sibling, next.siblingID = p, e.id
	}
	to, dst := s.socketFor(c, dst)
	next.port, next.failed, next.retried = to.port, false, false
	id, added := to.queries.add(next)
	if !added {
		c.Pool.Release(c.Backend)
		return dst, nil
	}
	to.onTrial = next.trial
	e.sibling, e.siblingID = to, id
	e.retried = true
	msg := next.saved.message()
	binary.BigEndian.PutUint16(msg, id)
	to.pending.add(to.Backend, len(msg), 0)
	s.options.Counters.retry()
	e.counters.retry()
	return append(dst, Action{Kind: ToBackend, Peer: to}), msg
}

// repeatable reports whether another backend may receive the query.
func (e *query) repeatable() bool { return e.saved != nil && isRepeatable(e.saved.message()) }

// nextAttempt returns the next attempt in the ring of a retried query.
func (e *query) nextAttempt() (*BackendSocket, *query) {
	return e.sibling, e.sibling.queries.find(e.siblingID)
}

// otherAttempts yields the other attempts of the same query.
func (e *query) otherAttempts(yield func(*BackendSocket, *query) bool) {
	if e.sibling == nil {
		return
	}
	for p, other := e.nextAttempt(); other != e; p, other = other.nextAttempt() {
		if !yield(p, other) {
			return
		}
	}
}

// endAttempt removes an attempt from its socket and from its ring.
func (s *SharedForwarder) endAttempt(p *BackendSocket, e *query) {
	if e.sibling != nil {
		e.leaveRing()
	}
	p.queries.remove(e)
	e.pool.Release(p.Backend)
	e.saved = nil
}

func (e *query) leaveRing() {
	_, next := e.nextAttempt()
	previous := next
	for _, other := range e.otherAttempts {
		previous = other
	}
	previous.sibling, previous.siblingID = e.sibling, e.siblingID
	if previous == next {
		previous.sibling = nil
	}
	e.sibling = nil
}
