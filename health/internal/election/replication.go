package election

import (
	"cmp"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/upstream"
)

const FaultDisconnected = "it is not connected to a primary"

// ReplicaState is what one probe has found out about replication.
type ReplicaState struct {
	Role     failure.Role
	Fault    string
	Link     Link
	Unsynced bool
	LagKnown bool
	Position uint64        // 0 = unknown
	Written  uint64        // position of the primary; 0 = unknown
	MaxLag   time.Duration // of the check

	Transactions, Source uint64 // see health.Replication
	InTransaction        bool   // see health.Replication
}

// replicaState implements Election.ReplicaState.
func (p *core) replicaState(addr netip.AddrPort, now time.Time) ReplicaState {
	s := p.Servers[addr]
	if s == nil || !s.Answered || s.Gone {
		return ReplicaState{}
	}
	if s.Everywhere || (s.Claims && (!s.Circular || cmp.Or(s.TwinOf, addr) == p.At)) {
		return ReplicaState{Role: failure.Primary}
	}
	fault := cmp.Or(p.divergenceFault(s), s.replicationFault(), p.sourceFault(s, now), p.historyFault(s))
	found := ReplicaState{Role: failure.Replica, Fault: fault, Unsynced: s.Unsynced}
	if !s.responds() {
		return found
	}
	found.Link, found.Position, found.Written = s.Link, s.Position, p.lastWritten()
	found.Transactions, found.InTransaction = s.Transactions, s.InTransaction
	if len(s.Sources) > 0 {
		found.Source = s.Sources[0]
	}
	if s.reconnects() {
		found.Link = LinkDown
	}
	found.LagKnown = fault == "" && found.Link != LinkDown && p.lag(s.Standing) >= 0
	return found
}

// lastWritten returns the primary's last known position, or 0.
func (p *core) lastWritten() uint64 {
	if len(p.Written) == 0 {
		return 0
	}
	return p.Written[len(p.Written)-1].Position
}

// replicationFault returns what a replica itself reports about broken replication, or "".
func (s *peer) replicationFault() string {
	if s.Link == LinkDown || s.reconnects() {
		return cmp.Or(s.Broken, FaultDisconnected)
	}
	return s.Broken
}

// reconnects reports whether a MySQL replica has lost its link. Without a grant, MariaDB shows only a link that works.
func (s *peer) reconnects() bool {
	hadLink := s.Replicates && !s.MultiPrimary && s.Broken == "" && !s.Linked.IsZero()
	return s.Link != LinkUp && (s.Connecting || hadLink)
}

// sourceFault returns why the source of a replica does not have the primary's changes, or "".
func (p *core) sourceFault(s *peer, now time.Time) (fault string) {
	for addr, source := range p.Servers {
		if !p.replicatesFrom(s, addr) {
			continue
		}
		switch {
		case !source.responds(): // a replaced primary that is shutting down still feeds its standbys
			if p.primaryFeedsNothing() {
				fault = max(fault, "it is connected to another server than the primary")
			}
		case source.Claims && !source.Circular && !p.hasMovedOn(s, source) && p.isRejected(addr, now):
			fault = max(fault, "it follows "+upstream.Show(addr)+", which is not the primary")
		case !source.Claims && !source.Everywhere && source.replicationFault() != "":
			fault = max(fault, "it follows "+upstream.Show(addr)+", whose replication is broken")
		default:
			return ""
		}
	}
	return fault
}

// historyFault reports a Redis replica that follows neither a server of the service nor the history of its master.
func (p *core) historyFault(s *peer) (fault string) {
	if s.Link != LinkUp || len(s.Sources) == 0 {
		return ""
	}
	for addr, o := range p.Servers {
		if p.replicatesFrom(s, addr) || o.Parent == s.Sources[0] {
			return ""
		}
		if o.Lineage.History != 0 {
			fault = "it follows a master outside of the service"
		}
	}
	return fault
}

// primaryFeedsNothing reports whether the primary is known to have no replica.
func (p *core) primaryFeedsNothing() bool {
	primary := p.Servers[cmp.Or(p.writerPrimary(), p.Primary)]
	return primary != nil && primary.responds() && primary.ForkedAt != 0 && !primary.Feeds // one query returns both
}

// hasMovedOn reports whether a PostgreSQL standby keeps pace with the primary rather than with the source that it names.
// It names its former source until its next restartpoint.
func (p *core) hasMovedOn(s, source *peer) bool {
	primary := p.Servers[cmp.Or(p.writerPrimary(), p.Primary)]
	distance := func(to *peer) uint64 { return max(s.Position, to.Position) - min(s.Position, to.Position) }
	return source.Lineage.Timeline != 0 && primary != nil && distance(primary) <= distance(source)
}

// isRejected reports whether a server that claims to be the primary has lost to another server.
func (p *core) isRejected(addr netip.AddrPort, now time.Time) bool {
	if writer := p.writerPrimary(); writer.IsValid() {
		o := p.Servers[writer]
		return addr != writer && (o == nil || !same(o.Occupant.Run, p.Servers[addr].Occupant.Run))
	}
	return len(p.Contested) == 0 && failure.Classify(p.verdict(addr, now)).Definite()
}
