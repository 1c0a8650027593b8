package health

import (
	"cmp"
	"fmt"
	"net/netip"
	"strconv"
	"time"

	"github.com/weirlb/weir/upstream"
)

// stuckAfter is how long a replica may apply nothing although the primary is ahead. It is also how long PostgreSQL lets
// a query block the replay by default.
const stuckAfter = 30 * time.Second

const faultDisconnected = "it is not connected to a primary"

// Replication is what a role check knows about a server's part in replication. The zero value means nothing is known.
type Replication struct {
	Fault string    `json:"fault,omitempty"` // why it does not get the primary's changes; empty = no known fault
	Since time.Time `json:"since,omitzero"`  // when the fault was first seen

	// Connected and Disconnected are its link to its source in the last probe. Both are false if that is unknown.
	Connected    bool `json:"connected,omitempty"`
	Disconnected bool `json:"disconnected,omitempty"`
	// NeverSynced means that a Redis replica knows no position in its master's history, so it is probably empty.
	NeverSynced bool `json:"neverSynced,omitempty"`

	LastRole    Role      `json:"lastRole,omitempty"`   // unlike Status.Role, it stays while the server is down
	RoleChanged time.Time `json:"roleChanged,omitzero"` // when it was last promoted or demoted

	Position   uint64    `json:"position,omitempty"`  // in the log of changes; 0 = unknown
	StuckSince time.Time `json:"stuckSince,omitzero"` // since when the primary has been ahead of this position
}

// changedFrom reports whether the replica has become a better or worse choice for reads.
func (r Replication) changedFrom(old Replication) bool {
	return (r.Fault == "") != (old.Fault == "") || r.NeverSynced != old.NeverSynced
}

// replicaState is what one probe has found out about replication.
type replicaState struct {
	role     Role
	fault    string
	link     link
	unsynced bool
	position uint64        // 0 = unknown
	written  uint64        // position of the primary; 0 = unknown
	maxLag   time.Duration // of the check
}

// after returns the state after a probe that started at now.
func (r Replication) after(found replicaState, now time.Time) Replication {
	next := Replication{
		Fault: found.fault, Position: found.position, LastRole: cmp.Or(found.role, r.LastRole), RoleChanged: r.RoleChanged,
		Connected: found.link == linkUp, Disconnected: found.link == linkDown, NeverSynced: found.unsynced,
	}
	if r.LastRole != "" && next.LastRole != r.LastRole {
		next.RoleChanged = now
	}
	switch {
	case found.position == 0 || found.position != r.Position:
	case found.written == 0:
		next.StuckSince = r.StuckSince
	case found.written > found.position:
		next.StuckSince = cmp.Or(r.StuckSince, now)
	}
	limit := max(stuckAfter, found.maxLag)
	switch {
	case next.Fault != "":
		next.Since = cmp.Or(r.Since, now)
	case !next.StuckSince.IsZero() && now.Sub(next.StuckSince) > limit:
		next.Fault = fmt.Sprintf("it has applied none of the primary's changes for more than %v", limit)
		next.Since = next.StuckSince
	}
	return next
}

// replicaState returns the last findings about a server.
func (p *Peers) replicaState(addr netip.AddrPort, now time.Time) replicaState {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	if s == nil || !s.answered || s.gone {
		return replicaState{}
	}
	if s.everywhere || (s.claims && (!s.circular || addr == p.record.Addr)) {
		return replicaState{role: Primary}
	}
	fault := cmp.Or(p.divergenceFault(s), s.replicationFault(), p.sourceFault(s, now), p.historyFault(s))
	found := replicaState{role: Replica, fault: fault, unsynced: s.unsynced}
	if !s.responds() {
		return found
	}
	found.link, found.position, found.written = s.link, s.position, p.lastWritten()
	if s.reconnects() {
		found.link = linkDown
	}
	return found
}

// lastWritten returns the primary's last known position, or 0. The lock is held.
func (p *Peers) lastWritten() uint64 {
	if len(p.written) == 0 {
		return 0
	}
	return p.written[len(p.written)-1].position
}

// replicationFault returns what a replica itself reports about broken replication, or "".
func (s *peer) replicationFault() string {
	if s.link == linkDown || s.reconnects() {
		return cmp.Or(s.broken, faultDisconnected)
	}
	return s.broken
}

// reconnects reports whether a MySQL replica has lost its link. Without a grant, MariaDB shows only a link that works.
func (s *peer) reconnects() bool {
	hadLink := s.replicates && !s.multiPrimary && s.broken == "" && !s.linked.IsZero()
	return s.link != linkUp && (s.connecting || hadLink)
}

// sourceFault returns why the source of a replica does not have the primary's changes, or "". The lock is held.
func (p *Peers) sourceFault(s *peer, now time.Time) (fault string) {
	for addr, source := range p.servers {
		if !p.replicatesFrom(s, addr) {
			continue
		}
		switch {
		case !source.responds(): // a replaced primary that is shutting down still feeds its standbys
			if p.primaryFeedsNothing() {
				fault = max(fault, "it is connected to another server than the primary")
			}
		case source.claims && !source.circular && !p.hasMovedOn(s, source) && p.isRejected(addr, now):
			fault = max(fault, "it follows "+upstream.Show(addr)+", which is not the primary")
		case !source.claims && !source.everywhere && source.replicationFault() != "":
			fault = max(fault, "it follows "+upstream.Show(addr)+", whose replication is broken")
		default:
			return ""
		}
	}
	return fault
}

// historyFault reports a Redis replica that follows neither a server of the service nor the history of its master. The
// lock is held.
func (p *Peers) historyFault(s *peer) (fault string) {
	if s.link != linkUp || len(s.sources) == 0 {
		return ""
	}
	for addr, o := range p.servers {
		if p.replicatesFrom(s, addr) || o.parent == s.sources[0] {
			return ""
		}
		if o.lineage.History != 0 {
			fault = "it follows a master outside of the service"
		}
	}
	return fault
}

// primaryFeedsNothing reports whether the primary is known to have no replica. The lock is held.
func (p *Peers) primaryFeedsNothing() bool {
	primary := p.servers[cmp.Or(p.writer.primary(), p.record.primary())]
	return primary != nil && primary.responds() && primary.forkedAt != 0 && !primary.feeds // one query returns both
}

// hasMovedOn reports whether a PostgreSQL standby keeps pace with the primary rather than with the source that it names.
// It names its former source until its next restartpoint. The lock is held.
func (p *Peers) hasMovedOn(s, source *peer) bool {
	primary := p.servers[cmp.Or(p.writer.primary(), p.record.primary())]
	distance := func(to *peer) uint64 { return max(s.position, to.position) - min(s.position, to.position) }
	return source.lineage.Timeline != 0 && primary != nil && distance(primary) <= distance(source)
}

// isRejected reports whether a server that claims to be the primary has lost to another server. The lock is held.
func (p *Peers) isRejected(addr netip.AddrPort, now time.Time) bool {
	if writer := p.writer.primary(); writer.IsValid() {
		return addr != writer
	}
	return len(p.contested) == 0 && isDefinite(p.verdict(addr, now))
}

// mysqlChannelFault returns why a channel does not replicate. It omits the server's message, which can contain rows.
func mysqlChannelFault(channel map[string]string) string {
	fault, code := faultDisconnected, channel["Last_IO_Errno"]
	switch {
	case channel["Replica_SQL_Running"] != "Yes":
		fault, code = "its SQL thread has stopped", channel["Last_SQL_Errno"]
	case channel["Replica_IO_Running"] == "No":
		fault = "its I/O thread has stopped"
	}
	if number, err := strconv.ParseUint(code, 10, 32); err == nil && number != 0 {
		return fmt.Sprintf("%s (error %d in SHOW REPLICA STATUS)", fault, number)
	}
	return fault
}
