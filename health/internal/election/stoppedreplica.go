package election

import "time"

// A MySQL replica with read_only off claims to be the primary as soon as its replication stops, for example for a
// backup. The proof of a promotion is that its source is removed, or that read_only is turned off.

// briefOutage is how long a failed primary keeps its role against a replica that has only stopped replicating.
const briefOutage = 30 * time.Second

// merelyStopped reports whether a claimant has only stopped replicating, and has no more transactions than the primary.
func (s *peer) merelyStopped(primary *peer) bool {
	return s.OnlyStopped && (s.HasSource || s.Transactions != 0) && s.Transactions <= primary.Transactions
}

// yieldsTo reports whether a claimant without proof of a promotion must wait for the failed primary, which may be nil.
func (s *peer) yieldsTo(primary *peer, r PrimaryRecord, now time.Time) bool {
	madeWritable := !s.Promoted.IsZero() && !s.OnlyStopped
	if !s.HasSource || s.Replicates || madeWritable || primary == nil || primary.Missed == 0 {
		return false
	}
	since := s.Tenure
	if since.IsZero() || (!primary.Heard.IsZero() && primary.Heard.Before(since)) {
		since = primary.Heard
	}
	return s.lacksWritesOf(r) || s.lacksGTIDsOf(primary) || now.Sub(since) < briefOutage
}

// fellBehind reports whether a member of a ring must not replace the primary, which may be nil, because its replication
// has broken for another reason than the primary's failure.
func (s *peer) fellBehind(primary *peer, r PrimaryRecord) bool {
	if !s.Circular || s.MultiPrimary || primary == nil || primary.Claims {
		return false
	}
	lacks := s.lacksWritesOf(r) || s.lacksGTIDsOf(primary)
	if s.Halted {
		return lacks || s.Transactions == 0
	}
	return lacks && s.reconnects() && primary.Heard.Sub(s.Linked) > farOlder
}
