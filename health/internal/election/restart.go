package election

import (
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// A replica that has lost its settings starts as a writable server, although nobody has promoted it. If it lacks writes
// of the primary, it is fenced. The record has the primary's position, because weir may restart in the meantime.

// absence is what is known about the time in which a server did not replicate.
type absence struct {
	Restarted bool   // it may have restarted since it was last compared with the primary
	LeftAt    uint64 // what the primary had written when the server stopped keeping up; 0 = it keeps up
}

// mayHaveRestarted reports whether a response may follow a restart that no probe has seen.
func (p *core) mayHaveRestarted(s *peer, next Standing) bool {
	switch {
	case s.Answered && s.Session == next.Session:
		return false
	case next.Lineage.Timeline != 0: // the data would show a promotion
		return true
	case s.Answered:
		return next.Started.After(s.Heard)
	}
	return next.Started.After(time.UnixMilli(max(p.Record.Since, p.Record.Revision)))
}

// recordLead records the position of a primary that has just responded, whenever its lead over an absent or lagging
// replica has doubled. The record is stored and sent to all nodes, so it must not change with each probe.
func (p *core) recordLead(primary *peer, now time.Time) {
	written, recorded := primary.written(), p.Record.Directory.Written
	due := written < recorded && primary.Heard.Add(-SharedFor).UnixMilli() > p.Record.Revision // it was restored
	for _, s := range p.Servers {
		switch left := s.Absence.LeftAt; {
		case s == primary, s.responds() && !s.Screening.Following.IsZero() && s.Behind < farOlder:
			s.Absence.LeftAt = 0
		case left == 0 || left > written:
			s.Absence.LeftAt = written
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
func (p *core) recordWritten(s *peer, written uint64, now time.Time) {
	r := p.Record
	if s == p.Servers[p.Primary] && s.Lineage == r.Lineage && written != r.Directory.Written {
		r.Directory.Written = written
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}

// fenceStaleStarts compares the servers that have restarted with the record.
func (p *core) fenceStaleStarts(now time.Time) {
	if p.members.Incomplete {
		return
	}
	primary := p.Primary
	current := p.Servers[primary]
	applies := primary.IsValid() && p.primaryListed() && (current == nil || current.Role != failure.Replica)
	for addr, s := range p.Servers {
		if !s.Absence.Restarted || !s.responds() {
			continue
		}
		s.Absence.Restarted = false
		alone := s.Role == failure.Primary && !s.Replicates && !s.Everywhere && s.Members == 0
		stale := alone && addr != primary && !s.isTwin() && !s.provesPromotion() && s.lacksWritesOf(p.Record)
		if applies && stale && p.fence(addr).Kind == Lifted {
			p.setFence(addr, Rival, now)
		}
	}
}

// lacksWritesOf reports whether a server is known to be behind the recorded primary.
func (s *peer) lacksWritesOf(r PrimaryRecord) bool {
	switch {
	case s.Parent != 0: // Redis
		return s.Parent == r.Lineage.History && s.ForkedAt != 0 && s.ForkedAt <= r.Directory.Written
	case s.Lineage.Timeline != 0: // a promotion would have begun a new timeline
		return s.Lineage == r.Lineage && s.Position < r.Directory.Written
	}
	return s.Transactions != 0 && s.Transactions < r.Directory.Written
}

// markStopped marks the failure of a server whose data can be identified, if its process has ended.
func (s *peer) markStopped(err error) error {
	identified := s.Identity != 0 || s.Instance != 0 || s.Transactions != 0
	if identified && failure.ShowsExit(err) {
		return failure.Exited(err)
	}
	return err
}
