package cluster

// Summary describes all records of one member in a store. Two stores with equal summaries hold the same records of it.
// For a member that is unknown, all fields but the name are zero.
type Summary struct {
	Observer string
	Boot     uint64
	Seq      uint64 // highest sequence number
	Hash     uint64 // of all records, tombstones included, independent of their order
}

// Digest is the summaries of several members.
type Digest []Summary

// lacks reports whether a store with summary s is behind one with summary other.
func (s Summary) lacks(other Summary) bool {
	if s.Boot != other.Boot {
		return s.Boot < other.Boot
	}
	return s.Seq < other.Seq || (s.Seq == other.Seq && s.Hash != other.Hash)
}

// Heartbeat is sent by every member once a second. It says that the member is alive, that all its records are still
// valid, and whether its own health reports should count. It confirms unchanged records, so they are never sent again.
// Members may relay it: a beat counts once, so duplicates and delays do not make a silent member look alive.
type Heartbeat struct {
	Summary
	Beat  uint64    // from 1, rising with every heartbeat of this boot
	Doubt SelfDoubt // why the member's own reports should not count
}
