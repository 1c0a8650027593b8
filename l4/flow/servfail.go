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

func isServerFailure(response []byte) bool { return response[3]&0x0f == serverFailure }

// pickBackup takes a slot on a backup if all backends in use fail all queries.
func (s *SharedForwarder) pickBackup(p *BackendSocket, e *query, now time.Time) (Assignment, bool) {
	if e.stage == passedToBackup || e.trial { // an ejected backend may fail a forged name even with CD
		return Assignment{}, false
	}
	for other := range e.otherAttempts {
		if isBackup(Assignment{Backend: other.Backend, Pool: other.pool}, p) { // it has had the query
			return Assignment{}, false
		}
	}
	s.skipped = s.skipped[:0]
	for _, w := range e.pool.InUse() {
		if peer := s.sockets[w.Backend]; peer == nil || !peer.failures.lasts(peer, upstream.BriefSilence) {
			return Assignment{}, false
		}
		s.skipped = append(s.skipped, w.Backend)
	}
	c, err := s.options.Pick(e.key, s.skipped, now)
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
	if e.saved.withheld == nil || !e.repeatable() || e.pool.Options().Connect.Retries == 0 {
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
