package election

import (
	"cmp"
	"fmt"
	"hash/fnv"
	"net/netip"
	"slices"
	"time"
)

// A PrimaryRecord says which server of a service is the primary, and which servers are fenced. It is the part of Election that outlives a
// process: it is stored, handed over in an upgrade and replicated between nodes. Records are immutable, and Merge combines them in any order.
type PrimaryRecord struct {
	Addr netip.AddrPort `json:"address,omitzero"` // where the primary was last seen; zero = no primary is known

	// Server identifies the primary, and Located orders its changes within a term. Earlier releases drop both, so they
	// are merged apart from Revision.
	Server  ServerID `json:"server,omitzero"`
	Located int64    `json:"located,omitempty"`

	// Term orders elections. It is 0 if no earlier primary was known. Otherwise it is the time of the election in Unix milliseconds, but
	// always above the term before. So a node that has lost its state cannot overrule the others.
	Term     int64 `json:"term,omitempty"`
	Since    int64 `json:"since,omitempty"`    // time of the election in Unix milliseconds; of two records with one term, the earlier wins
	Revision int64 `json:"revision,omitempty"` // orders changes of Lineage, Directory and Replicates within a term

	Lineage    Lineage `json:"lineage,omitzero"`
	Replicates bool    `json:"replicates,omitempty"` // the primary is also a replica, in circular replication or by an operator's choice
	Fences     []Fence `json:"fences,omitempty"`     // sorted by address

	// Failover means that a node has chosen this active server because the previous one failed its checks there.
	Failover bool `json:"failover,omitempty"`

	Data      DataIdentity  `json:"data,omitzero"`
	Directory DataDirectory `json:"directory,omitzero"`
	Groups    GroupNames    `json:"groups,omitzero"`

	// Ended is merged apart from Revision, because release 0.6.0 drops it.
	Ended endedHistories `json:"ended,omitzero"`
}

// Lineage identifies the data of a primary, as far as its database does. Fields are 0 if they are unknown.
type Lineage struct {
	System   uint64 `json:"system,omitempty"`   // PostgreSQL: hash of the system identifier; timelines are comparable within one system
	Timeline uint32 `json:"timeline,omitempty"` // PostgreSQL: rises with each promotion
	History  uint64 `json:"history,omitempty"`  // Redis: hash of the replication ID, which changes with each promotion and restart
}

// Fingerprint hashes an identifier. The result is 0 only for an empty one.
func Fingerprint(id string) uint64 {
	if id == "" {
		return 0
	}
	h := fnv.New64a()
	h.Write([]byte(id))
	return max(h.Sum64(), 1)
}

// claim returns the checksum for Fence.Claim.
func (l Lineage) claim() uint32 { return max(uint32(Fingerprint(fmt.Sprint(l))), 1) }

// Follows reports whether l is a later timeline than old, of the same system.
func (l Lineage) Follows(old Lineage) bool {
	return old.Timeline > 0 && l.Timeline > old.Timeline && (l.System == old.System || l.System == 0 || old.System == 0)
}

// nextVersion returns the current time in milliseconds, or a higher number than last if the clock is behind.
func nextVersion(last int64, now time.Time) int64 { return max(last+1, now.UnixMilli()) }

// Choose returns the record after a choice that does not depend on the roles of the servers.
func (r PrimaryRecord) Choose(addr netip.AddrPort, now time.Time) PrimaryRecord {
	next := PrimaryRecord{Addr: addr, Since: now.UnixMilli(), Fences: r.Fences, Data: r.Data, Groups: r.Groups}
	if r.Addr.IsValid() {
		next.Term = nextVersion(r.Term, now)
	}
	return next.without(Fence{Addr: addr}, now)
}

// Equal reports whether two records are the same.
func (r PrimaryRecord) Equal(o PrimaryRecord) bool {
	sameServers := r.Server == o.Server && r.Located == o.Located && r.Groups == o.Groups && r.Ended == o.Ended
	return r.compare(o) == 0 && sameServers && r.Data == o.Data && slices.Equal(r.Fences, o.Fences)
}

// compare orders records by the fields that Merge does not combine. The higher one wins.
func (r PrimaryRecord) compare(o PrimaryRecord) int {
	return cmp.Or(
		compareBool(r.Addr.IsValid(), o.Addr.IsValid()), cmp.Compare(r.Term, o.Term), cmp.Compare(o.Since, r.Since), r.Addr.Compare(o.Addr),
		cmp.Compare(r.Revision, o.Revision), cmp.Compare(r.Lineage.Timeline, o.Lineage.Timeline), cmp.Compare(r.Lineage.System, o.Lineage.System),
		cmp.Compare(r.Lineage.History, o.Lineage.History), compareBool(r.Replicates, o.Replicates),
		compareBool(r.Failover, o.Failover),
		cmp.Compare(r.Directory.Instance, o.Directory.Instance),
		cmp.Compare(r.Directory.MinTransactions, o.Directory.MinTransactions),
		cmp.Compare(r.Directory.StandbyPosition, o.Directory.StandbyPosition),
		compareBool(r.Directory.Rewound, o.Directory.Rewound),
		cmp.Compare(r.Directory.Written, o.Directory.Written),
		cmp.Compare(r.Directory.Restart.MinLSN, o.Directory.Restart.MinLSN),
		cmp.Compare(r.Directory.Restart.MaxLSN, o.Directory.Restart.MaxLSN),
		cmp.Compare(r.Directory.Restart.Server, o.Directory.Restart.Server),
	)
}

func compareBool(a, b bool) int {
	switch {
	case a == b:
		return 0
	case a:
		return 1
	}
	return -1
}

func (r PrimaryRecord) sameElection(o PrimaryRecord) bool {
	return r.Addr == o.Addr && r.Term == o.Term && r.Since == o.Since
}

// Merge returns the primary of the later election, the later identity, and the latest fence of each server.
func (r PrimaryRecord) Merge(o PrimaryRecord) PrimaryRecord {
	if o.compare(r) > 0 {
		r, o = o, r
	}
	if r.sameElection(o) {
		r.Ended = r.Ended.merge(o.Ended)
	}
	if r.sameElection(o) && cmp.Or(cmp.Compare(o.Located, r.Located), o.Server.compare(r.Server)) > 0 {
		r.Server, r.Located = o.Server, o.Located
	}
	r.Data = r.Data.merge(o.Data)
	r.Groups = r.Groups.merge(o.Groups)
	r.Fences = mergeFences(r.Fences, o.Fences)
	return r
}
