package election

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// Standing is what a server reports about itself. Identifiers are results of fingerprint; 0 = unknown.
type Standing struct {
	Role     failure.Role
	Position uint64 // in the log of changes: written by a primary, replayed by a replica; 0 = unknown
	ID       uint64 // by which its replicas know it
	Session  uint64 // changes when the session with the server was lost, as in a restart
	Run      uint64 // identifies the running instance at any of its addresses
	Self     uint64 // MySQL: identifies the server across restarts

	// Stranded is the Run of the latest primary that has kept its sessions at this address when a promoted server
	// replaced it there.
	Stranded uint64 `json:"-"`

	Started time.Time // MySQL, Redis: when its process started, by this host's clock; zero = unknown

	Evidence
	GTIDs GTIDOrigins

	Lineage      Lineage // of a primary
	Parent       uint64  // Redis: the Lineage.History that it had before it became a master
	PromotedLive bool    // Redis: it received that history as a running replica, not from a snapshot

	Link    Link               // of a replica to its source
	Sources []uint64           // the id of each source
	Source  netip.AddrPort     // Redis: address of the source, if it is configured as one
	Lag     time.Duration      // by its own estimate; negative = unknown
	Age     time.Duration      // of the last transaction that it replayed; 0 = unknown
	Silence time.Duration      // for how long a message from its source has been overdue
	Stalled *failure.RoleError // why it fails any MaxLag
	Broken  string             // why its replication does not work, apart from link; see Replication.Fault

	InTransaction bool `json:",omitempty"` // see health.Replication

	Replicates   bool // MySQL: replication runs, whatever role says
	HasSource    bool // MySQL: a source is configured, even if replication is stopped
	ReadOnly     bool // MySQL: read_only is on, and neither a group nor shared storage controls it
	Halted       bool // MySQL: a replication thread has stopped
	Unsynced     bool // see Replication.NeverSynced
	Connecting   bool // MySQL: it tries to reach a source
	Feeds        bool // MariaDB, PostgreSQL, Redis: replicas are connected to it
	MultiPrimary bool // MySQL: member of a group in multi-primary mode
	Everywhere   bool // Galera: every node accepts writes, so it has both roles
	Sharded      bool // Redis: node of a Redis Cluster, whose other masters may have other keys

	Fault   *failure.RoleError // why it must not be used, whatever its role is
	Warning string             // for the operator

	NoIdentity  bool  // PostgreSQL: it refuses the query for its identity
	NoPositions error `json:"-"` // PostgreSQL: why it reports neither a position nor a timeline; wraps failure.ErrRoleUnknown

	Mismatch error `json:"-"` // why the result of a Query is not the expected result
}

// Link is the state of the connection from a replica to its source.
type Link byte

// The states of a link.
const (
	LinkUnknown Link = iota
	LinkUp
	LinkDown
)

// follows reports whether a server receives the changes of another server.
func (st *Standing) follows() bool { return st.Link == LinkUp || st.Members > 1 }

// SharedFor is how long an answer also counts for others who ask.
const SharedFor = 20 * time.Millisecond

// AddGroup adds a server's view of its group: the state of each member.
func (st *Standing) AddGroup(states map[string]string, self string) {
	reachable := 0
	for _, state := range states {
		if state == "ONLINE" || state == "RECOVERING" {
			reachable++
		}
	}
	own := cmp.Or(states[self], "OFFLINE")
	st.Outside = own != "ONLINE" && (st.Outside || st.MultiPrimary)
	switch {
	case own != "ONLINE" && st.Link == LinkUp: // an asynchronous replica with the group's settings
	case own != "ONLINE":
		st.Broken = "its state in the group is " + failure.Quoted(own)
	case 2*reachable <= len(states):
		st.Minority = true
		st.Broken = "it cannot reach a majority of its group"
	default:
		st.Members = len(states)
	}
}

// written returns the measure of DataDirectory.Written.
func (st *Standing) written() uint64 { return cmp.Or(st.Position, st.Transactions) }
