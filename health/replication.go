package health

import (
	"cmp"
	"fmt"
	"time"

	"github.com/weirlb/weir/health/internal/election"
)

// stuckAfter is how long a replica may apply nothing although the primary is ahead. It is also how long PostgreSQL lets
// a query block the replay by default.
const stuckAfter = 30 * time.Second

// Replication is what a role check knows about a server's part in replication. The zero value means nothing is known.
type Replication struct {
	Fault string    `json:"fault,omitempty"` // why it does not get the primary's changes; empty = no known fault
	Since time.Time `json:"since,omitzero"`  // when the fault was first seen

	// Connected and Disconnected are its link to its source in the last probe. Both are false if that is unknown.
	Connected    bool `json:"connected,omitempty"`
	Disconnected bool `json:"disconnected,omitempty"`
	// NeverSynced means that a Redis replica knows no position in its master's history, so it is probably empty.
	NeverSynced bool `json:"neverSynced,omitempty"`
	// LagKnown means that the last probe has measured Status.Lag, so that zero means no lag.
	LagKnown bool `json:"lagKnown,omitempty"`
	// InTransaction means that a client of a PostgreSQL standby was in a transaction or a query during the last probe.
	InTransaction bool `json:"inTransaction,omitempty"`

	LastRole    Role      `json:"lastRole,omitempty"`   // unlike Status.Role, it stays while the server is down
	RoleChanged time.Time `json:"roleChanged,omitzero"` // when it was last promoted or demoted

	Position   uint64    `json:"position,omitempty"`  // in the log of changes; 0 = unknown
	StuckSince time.Time `json:"stuckSince,omitzero"` // since when the primary has been ahead of this position

	Transactions uint64 `json:"transactions,omitempty"` // MySQL: how many it has committed; 0 = unknown
	Source       uint64 `json:"source,omitempty"`       // identifies the server or history that it follows; 0 = unknown
}

// changedFrom reports whether the replica has become a better or worse choice for reads.
func (r Replication) changedFrom(old Replication) bool {
	return (r.Fault == "") != (old.Fault == "") || r.NeverSynced != old.NeverSynced
}

// after returns the state after a probe that started at now.
func (r Replication) after(found election.ReplicaState, now time.Time) Replication {
	next := Replication{
		Fault: found.Fault, Position: found.Position, LastRole: cmp.Or(found.Role, r.LastRole), RoleChanged: r.RoleChanged,
		Connected: found.Link == election.LinkUp, Disconnected: found.Link == election.LinkDown, NeverSynced: found.Unsynced,
		LagKnown: found.LagKnown, Transactions: found.Transactions, Source: found.Source, InTransaction: found.InTransaction,
	}
	if r.LastRole != "" && next.LastRole != r.LastRole {
		next.RoleChanged = now
	}
	switch {
	case found.Position == 0 || found.Position != r.Position:
	case found.Written == 0:
		next.StuckSince = r.StuckSince
	case found.Written > found.Position:
		next.StuckSince = cmp.Or(r.StuckSince, now)
	}
	limit := max(stuckAfter, found.MaxLag)
	switch {
	case next.Fault != "":
		next.Since = cmp.Or(r.Since, now)
	case !next.StuckSince.IsZero() && now.Sub(next.StuckSince) > limit:
		next.Fault = fmt.Sprintf("it has applied none of the primary's changes for more than %v", limit)
		next.Since = next.StuckSince
	}
	return next
}
