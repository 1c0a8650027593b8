package election

import (
	"cmp"
	"slices"
	"time"
)

// endedHistories holds the latest former values of the Redis master's Lineage.History, newest first. One restart can end
// two, because a master takes another replication ID when its first replica connects.
type endedHistories [4]endedHistory

// endedHistory is zero if it is unused.
type endedHistory struct {
	History uint32 `json:"history"` // its checksum
	At      int64  `json:"at"`      // when it ended, in Unix milliseconds
}

// merge returns the union.
func (h endedHistories) merge(o endedHistories) (union endedHistories) {
	all := slices.Concat(h[:], o[:])
	slices.SortFunc(all, func(a, b endedHistory) int {
		return cmp.Or(cmp.Compare(b.At, a.At), cmp.Compare(b.History, a.History))
	})
	copy(union[:], slices.Compact(all))
	return union
}

// endedAfter returns r.Ended after a change from old, which may come from a node whose release records no histories.
func (r PrimaryRecord) endedAfter(old PrimaryRecord) endedHistories {
	history := checksum(old.Lineage.History)
	known := slices.ContainsFunc(r.Ended[:], func(e endedHistory) bool { return e.History == history })
	if !r.sameElection(old) || history == 0 || r.Lineage.History == old.Lineage.History || known {
		return r.Ended
	}
	return r.Ended.merge(endedHistories{{history, r.Revision}})
}

// recent reports whether a history has just ended. Later, the master's new data may be worth more than its former data.
func (h endedHistories) recent(history uint64, now time.Time) bool {
	return slices.ContainsFunc(h[:], func(e endedHistory) bool {
		return same(e.History, checksum(history)) && now.Sub(time.UnixMilli(e.At)) < switchoverWindow
	})
}
