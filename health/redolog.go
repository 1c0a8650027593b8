package health

import "time"

// MariaDB forgets its GTIDs if its binary log is renamed or deleted. InnoDB's log sequence number (LSN) then shows that
// the data is intact: a process starts where the previous one has stopped. A higher LSN alone proves nothing, because
// loading an old dump into an empty directory raises it too.

// minRedoWork is the growth of the LSN that distinguishes a directory from another one that was initialized alike.
const minRedoWork = 4096

// redoRange is the part of InnoDB's log that a server's process has written. The zero value means unknown.
type redoRange struct{ start, end uint64 }

func parseRedoRange(status map[string]string) redoRange {
	end, written := parseCount(status["Innodb_lsn_current"]), status["Innodb_os_log_written"]
	if written == "" || parseCount(written) >= end {
		return redoRange{}
	}
	return redoRange{end - parseCount(written), end}
}

// redoHistory follows the LSN of one data directory.
type redoHistory struct {
	first        uint64 // the earliest known LSN
	step         uint64 // the latest growth between two probes
	transactions uint64 // the number of GTIDs at that time
}

// RestartPoint describes the next process of a MariaDB server that keeps its data directory. The zero value means
// unknown.
type RestartPoint struct {
	Server uint64 `json:"server"` // hash of server_id
	MinLSN uint64 `json:"minLSN"` // the last LSN that the server has reported
	MaxLSN uint64 `json:"maxLSN"` // allows for writes after that response
}

// matches reports whether a server's process has started at this point.
func (r RestartPoint) matches(st standing) bool {
	return r.MinLSN != 0 && st.id == r.Server && st.redo.start >= r.MinLSN && st.redo.start <= r.MaxLSN
}

// restartPoint returns the point that follows a server's last response.
func (h *redoHistory) restartPoint(last standing) RestartPoint {
	if h.first == 0 || last.redo.end < h.first+minRedoWork {
		return RestartPoint{}
	}
	if h.transactions < last.transactions-last.transactions/8 {
		return RestartPoint{} // the LSN does not show the writes to other storage engines
	}
	unseen := 2*h.step + (last.redo.end-h.first)/8
	return RestartPoint{Server: last.id, MinLSN: last.redo.end, MaxLSN: last.redo.end + unseen}
}

// continues reports whether a restarted server has the data directory of its last response.
func (h *redoHistory) continues(last, next standing) bool {
	return next.instance == last.instance && h.restartPoint(last).matches(next)
}

// note records a response. sameData says that it is from the data directory of the last response.
func (h *redoHistory) note(last, next standing, sameData bool) {
	switch {
	case !sameData || h.first == 0 || last.redo.end == 0:
		*h = redoHistory{first: next.redo.start, transactions: next.transactions}
	case next.redo.end > last.redo.end && next.session == last.session:
		h.step = next.redo.end - last.redo.end
		h.transactions = next.transactions
	}
}

// resumes reports whether a server is the recorded primary, and has started at the recorded point.
func (p *Peers) resumes(s *peer, r PrimaryRecord) bool {
	return s == p.servers[r.primary()] && s.instance == r.Directory.Instance && r.Directory.Restart.matches(s.standing)
}

// recordRestartPoint is called when this node stops receiving a server's responses. An outdated point would match an
// older copy of the data, so the primary's next response to any node removes it. The lock is held.
func (p *Peers) recordRestartPoint(s *peer, now time.Time) {
	if s.screening.verified && s.redo.end > p.record.Directory.Restart.MinLSN {
		p.setRestartPoint(s, s.screening.redo.restartPoint(s.standing), now)
	}
}

// setRestartPoint sets DataDirectory.Restart if s is the recorded primary. The lock is held.
func (p *Peers) setRestartPoint(s *peer, point RestartPoint, now time.Time) {
	r := p.record
	if s == p.servers[r.primary()] && !p.members.Incomplete && point != r.Directory.Restart {
		r.Directory.Restart = point
		r.Revision = nextVersion(r.Revision, now)
		p.setRecord(r)
	}
}
