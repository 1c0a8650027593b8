package health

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

// continues reports whether a restarted server has the data directory of its last response.
func (h *redoHistory) continues(last, next standing) bool {
	if h.first == 0 || last.redo.end < h.first+minRedoWork || next.id != last.id || next.instance != last.instance {
		return false
	}
	if h.transactions < last.transactions-last.transactions/8 {
		return false // the LSN does not show the writes to other storage engines
	}
	unseen := 2*h.step + (last.redo.end-h.first)/8 // allows for writes after the last probe
	return next.redo.start >= last.redo.end && next.redo.start-last.redo.end <= unseen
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
