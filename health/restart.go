package health

import (
	"cmp"
	"errors"
	"strconv"
	"syscall"
	"time"
)

// A replica that has lost its settings starts as a writable server, although nobody has promoted it. If it lacks writes
// of the primary, it is fenced. The record has the primary's position, because weir may restart in the meantime. All
// methods here require the lock.

// absence is what is known about the time in which a server did not replicate.
type absence struct {
	restarted bool   // it may have restarted since it was last compared with the primary
	leftAt    uint64 // what the primary had written when the server stopped keeping up; 0 = it keeps up
}

// showsRestart reports whether a probe has failed because the server's process is stopping, stopped or starting.
func showsRestart(err error) bool {
	return errors.Is(err, syscall.ECONNREFUSED) || Status{Err: err}.Stopping()
}

// startTime converts an uptime in seconds. It returns zero for anything but a number.
func startTime(uptime string) time.Time {
	seconds, err := strconv.ParseUint(uptime, 10, 32)
	if err != nil {
		return time.Time{}
	}
	return time.Now().Add(-time.Duration(seconds) * time.Second)
}

// mayHaveRestarted reports whether a response may follow a restart that no probe has seen.
func (p *Peers) mayHaveRestarted(s *peer, next standing) bool {
	switch {
	case s.answered && s.session == next.session:
		return false
	case next.lineage.Timeline != 0: // the data would show a promotion
		return true
	case s.answered:
		return next.started.After(s.heard)
	}
	return next.started.After(time.UnixMilli(max(p.record.Since, p.record.Revision)))
}

// written returns the measure of DataDirectory.Written.
func (st *standing) written() uint64 { return cmp.Or(st.position, st.transactions) }

// recordLead records the position of a primary that has just responded, whenever its lead over an absent or lagging
// replica has doubled. The record is stored and sent to all nodes, so it must not change with each probe.
func (p *Peers) recordLead(primary *peer, now time.Time) {
	written, recorded := primary.written(), p.record.Directory.Written
	due := written < recorded && primary.heard.Add(-sharedFor).UnixMilli() > p.record.Revision // it was restored
	for _, s := range p.servers {
		switch left := s.absence.leftAt; {
		case s == primary, s.responds() && !s.screening.following.IsZero() && s.behind < farOlder:
			s.absence.leftAt = 0
		case left == 0 || left > written:
			s.absence.leftAt = written
			due = due || written > recorded
		case written > recorded && written-left > 2*(max(recorded, left)-left):
			due = true
		}
	}
	if due {
		p.recordWritten(primary, written, now)
	}
}

// recordWritten sets DataDirectory.Written if s is the recorded primary.
func (p *Peers) recordWritten(s *peer, written uint64, now time.Time) {
	r := p.record
	if s == p.servers[r.primary()] && s.lineage == r.Lineage && written != r.Directory.Written {
		r.Directory.Written = written
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}

// fenceStaleStarts compares the servers that have restarted with the record.
func (p *Peers) fenceStaleStarts(now time.Time) {
	if p.members.Incomplete {
		return
	}
	primary := p.record.primary()
	current := p.servers[primary]
	applies := p.listed(primary) && (current == nil || current.role != Replica)
	for addr, s := range p.servers {
		if !s.absence.restarted || !s.responds() {
			continue
		}
		s.absence.restarted = false
		alone := s.role == Primary && !s.replicates && !s.everywhere && s.members == 0
		stale := alone && addr != primary && !s.provesPromotion() && s.lacksWritesOf(p.record)
		if applies && stale && p.record.fence(addr).Kind == Lifted {
			p.setRecord(p.record.withFence(addr, Rival, s.lineage.claim(), now))
		}
	}
}

// lacksWritesOf reports whether a server is known to be behind the recorded primary.
func (s *peer) lacksWritesOf(r PrimaryRecord) bool {
	switch {
	case s.parent != 0: // Redis
		return s.parent == r.Lineage.History && s.forkedAt != 0 && s.forkedAt <= r.Directory.Written
	case s.lineage.Timeline != 0: // a promotion would have begun a new timeline
		return s.lineage == r.Lineage && s.position < r.Directory.Written
	}
	return s.transactions != 0 && s.transactions < r.Directory.Written
}
