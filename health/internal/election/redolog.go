package election

import "time"

// MariaDB forgets its GTIDs if its binary log is renamed or deleted. InnoDB's log sequence number (LSN) then shows that
// the data is intact: a process starts where the previous one has stopped. A higher LSN alone proves nothing, because
// loading an old dump into an empty directory raises it too.

// minRedoWork is the growth of the LSN that distinguishes a directory from another one that was initialized alike.
const minRedoWork = 4096

// RedoRange is the part of InnoDB's log that a server's process has written. The zero value means unknown.
type RedoRange struct{ Start, End uint64 }

func ParseRedoRange(status map[string]string) RedoRange {
	end, written := ParseCount(status["Innodb_lsn_current"]), status["Innodb_os_log_written"]
	if written == "" || ParseCount(written) >= end {
		return RedoRange{}
	}
	return RedoRange{end - ParseCount(written), end}
}

// redoHistory follows the LSN of one data directory.
type redoHistory struct {
	First        uint64 // the earliest known LSN
	Step         uint64 // the latest growth between two probes
	Transactions uint64 // the number of GTIDs at that time
}

// RestartPoint describes the next process of a MariaDB server that keeps its data directory. The zero value means
// unknown.
type RestartPoint struct {
	Server uint64 `json:"server"` // hash of server_id
	MinLSN uint64 `json:"minLSN"` // the last LSN that the server has reported
	MaxLSN uint64 `json:"maxLSN"` // allows for writes after that response
}

// matches reports whether a server's process has started at this point.
func (r RestartPoint) matches(st Standing) bool {
	return r.MinLSN != 0 && st.ID == r.Server && st.Redo.Start >= r.MinLSN && st.Redo.Start <= r.MaxLSN
}

// restartPoint returns the point that follows a server's last response.
func (h *redoHistory) restartPoint(last Standing) RestartPoint {
	if h.First == 0 || last.Redo.End < h.First+minRedoWork {
		return RestartPoint{}
	}
	if h.Transactions < last.Transactions-last.Transactions/8 {
		return RestartPoint{} // the LSN does not show the writes to other storage engines
	}
	unseen := 2*h.Step + (last.Redo.End-h.First)/8
	return RestartPoint{Server: last.ID, MinLSN: last.Redo.End, MaxLSN: last.Redo.End + unseen}
}

// continues reports whether a restarted server has the data directory of its last response.
func (h *redoHistory) continues(last, next Standing) bool {
	return next.Instance == last.Instance && h.restartPoint(last).matches(next)
}

// note records a response. sameData says that it is from the data directory of the last response.
func (h *redoHistory) note(last, next Standing, sameData bool) {
	switch {
	case !sameData || h.First == 0 || last.Redo.End == 0:
		*h = redoHistory{First: next.Redo.Start, Transactions: next.Transactions}
	case next.Redo.End > last.Redo.End && next.Session == last.Session:
		h.Step = next.Redo.End - last.Redo.End
		h.Transactions = next.Transactions
	}
}

// resumes reports whether the recorded primary has started at the recorded point.
func (s *peer) resumes(r PrimaryRecord) bool {
	return s.Instance == r.Directory.Instance && r.Directory.Restart.matches(s.Standing)
}

// recordRestartPoint is called when this node stops receiving a server's responses. An outdated point would match an
// older copy of the data, so the primary's next response to any node removes it.
func (p *core) recordRestartPoint(s *peer, now time.Time) {
	if s.Screening.Verified && s.Redo.End > p.Record.Directory.Restart.MinLSN {
		p.setRestartPoint(s, s.Screening.Redo.restartPoint(s.Standing), now)
	}
}

// setRestartPoint sets DataDirectory.Restart if s is the recorded primary.
func (p *core) setRestartPoint(s *peer, point RestartPoint, now time.Time) {
	r := p.Record
	if s == p.Servers[p.Primary] && !p.members.Incomplete && point != r.Directory.Restart {
		r.Directory.Restart = point
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}
