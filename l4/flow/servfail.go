package flow

import (
	"encoding/binary"
	"time"

	"github.com/weirlb/weir/upstream"
)

// A resolver can pass its health check from its cache, and fail all other queries. But SERVFAIL is also how it rejects
// forged records, which a backup might accept. A query therefore reaches a backup only if all preferred servers return
// nothing else, and if it also fails with the flag CD, which disables DNSSEC validation (RFC 4035, section 3.2.2).

// backupStage is the progress of a query that the preferred servers have failed.
type backupStage uint8

const (
	withoutValidation backupStage = iota + 1 // the attempt was repeated with CD; no client may get its response
	passedToBackup
)

const (
	minServerFailures = 3
	// lastingFailure is how long a server must return only SERVFAIL before one client's queries can eject it.
	lastingFailure = 5 * time.Second
)

// failureRun describes the SERVFAIL responses of a backend since its last answer.
type failureRun struct {
	served      time.Time // ConnResults.Served at the beginning
	first, last time.Duration
	count       int
	question    uint64 // of the first query
	varied      bool   // there was another question
	confirmed   bool   // a backup had records for one of the queries
}

func isServerFailure(response []byte) bool { return response[3]&0x0f == serverFailure }

func (p *BackendSocket) addServerFailure(question uint64, at time.Duration) {
	r, served := &p.failures, p.pool.ConnResults(p.Backend).Served
	if r.count == 0 || !served.Equal(r.served) {
		*r = failureRun{served: served, first: at, question: question}
	}
	r.count++
	r.last = at
	r.varied = r.varied || question != r.question
}

// failsAll reports whether the backend has returned SERVFAIL and no answer for a time.
func (p *BackendSocket) failsAll(d time.Duration) bool {
	r := &p.failures
	return r.count >= minServerFailures && r.last-r.first >= d && p.pool.ConnResults(p.Backend).Served.Equal(r.served)
}

// pickBackup takes a slot on a backup if all backends in use fail all queries.
func (s *SharedForwarder) pickBackup(p *BackendSocket, e *query, now time.Time) (Assignment, bool) {
	for other := range e.otherAttempts {
		if isBackup(Assignment{Backend: other.Backend, Pool: other.pool}, p) { // it has had the query
			return Assignment{}, false
		}
	}
	s.preferred = s.preferred[:0]
	for _, w := range e.pool.InUse() {
		if peer := s.sockets[w.Backend]; peer == nil || !peer.failsAll(upstream.BriefSilence) {
			return Assignment{}, false
		}
		s.preferred = append(s.preferred, w.Backend)
	}
	c, err := s.options.Pick(e.key, s.preferred, now)
	if err != nil {
		return Assignment{}, false
	}
	if !isBackup(c, p) || s.seemsDead(c.Backend) {
		c.Pool.Release(c.Backend)
		return Assignment{}, false
	}
	return c, true
}

// approachBackup takes a query whose last attempt has had SERVFAIL to its next stage. It returns the message to send, or
// nil.
func (s *SharedForwarder) approachBackup(p *BackendSocket, e *query, now time.Time) ([]Action, []byte) {
	if e.stage == passedToBackup || e.saved.withheld == nil || !e.repeatable() || e.pool.Options().Connect.Retries == 0 {
		return nil, nil
	}
	c, found := s.pickBackup(p, e, now)
	if !found {
		return nil, nil
	}
	if e.stage == withoutValidation {
		e.stage = passedToBackup
		return s.addAttempt(p, e, c, s.actions[:0])
	}
	c.Pool.Release(c.Backend)
	const checkingDisabled = 0x10
	s.unvalidated = append(s.unvalidated[:0], e.saved.message()...)
	msg := s.unvalidated
	msg[3] |= checkingDisabled
	binary.BigEndian.PutUint16(msg, e.id)
	e.stage, e.failed, e.port = withoutValidation, false, p.port
	p.queries.requeue(e, s.latest)
	p.pending.add(p.Backend, len(msg), 0)
	return append(s.actions[:0], Action{Kind: ToBackend, Peer: p}), msg
}

// admitAnswer reports whether a response that is no error may reach the client. Until a backup has had records that the
// preferred server has failed to get, its negative answer may only mean that it lacks an internal zone.
func (e *query) admitAnswer(answer []byte) bool {
	if e.stage != passedToBackup {
		return e.stage != withoutValidation
	}
	admitted := !isNegative(answer)
	for p := range e.otherAttempts {
		p.failures.confirmed = p.failures.confirmed || !isNegative(answer)
		admitted = admitted || p.failures.confirmed
	}
	return admitted
}
