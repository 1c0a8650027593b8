package flow

import (
	"encoding/binary"
	"time"

	"github.com/weirlb/weir/upstream"
)

// A backup may lack the internal zones, the blocklist or the DNSSEC validation of a preferred server, and clients cache
// what it says. Its answer is therefore deferred while the preferred server may only be slow.

// recentResponse is how long a response to any client shows that a server works.
const recentResponse = time.Second

// isNegative reports whether a response says that a name or record does not exist. It must have a complete header.
func isNegative(response []byte) bool {
	const truncated, nameError = 0x02, 3
	empty := binary.BigEndian.Uint16(response[6:]) == 0 && response[2]&truncated == 0
	return empty || response[3]&0x0f == nameError
}

// awaitsPreferred reports whether the answer to an attempt must wait for an earlier attempt on a preferred server.
func (s *SharedForwarder) awaitsPreferred(from *BackendSocket, e *query, answer []byte) bool {
	for p, other := range e.otherAttempts {
		b := p.Backend
		preferred := other.sent < e.sent && isBackup(Assignment{Backend: from.Backend, Pool: e.pool}, p)
		if !preferred || other.failed || p.refused || b.Ejected() || b.Health() == upstream.Down {
			continue
		}
		early := s.latest-other.sent < upstream.BriefSilence
		responds := !other.pool.Quiet(b, s.epoch.Add(max(other.sent, s.latest-recentResponse)))
		mayWork := early || responds || other.pool.AnswersProbes(b)
		if (early && responds) || (mayWork && isNegative(answer)) {
			return true
		}
	}
	return false
}

// deferAnswer keeps a backup's answer if it must wait, and reports whether it did.
func (s *SharedForwarder) deferAnswer(p *BackendSocket, e *query, answer []byte) bool {
	if e.sibling == nil || s.options.Reply == nil || !s.awaitsPreferred(p, e, answer) {
		return false
	}
	kept := s.saved.saveResponse(answer)
	if kept == nil {
		return isNegative(answer) // a client repeats a lost query, but caches a negative answer
	}
	s.saved.release(e.saved.withheld)
	e.saved.withheld = kept
	e.deferred, e.failed, e.retried = true, true, true
	p.queries.requeue(e, s.latest)
	return true
}

// reviewDeferred delivers a deferred answer, or lets it wait for another retry delay.
func (s *SharedForwarder) reviewDeferred(p *BackendSocket, e *query, now time.Time) {
	// A socket that is refused has no retry delay.
	if e.sent < s.latest && s.awaitsPreferred(p, e, e.saved.withheld.message()) {
		p.queries.requeue(e, s.latest)
		return
	}
	e.failed = false
	s.judgeAttempts(p, e, e.saved.withheld.message(), now)
	s.deliverWithheld(p, e)
}
