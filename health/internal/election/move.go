package election

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// If a service has only one name, and that name has never listed several instances, moving it is the operator's choice
// of a primary. The server that the name has left is fenced, so that a cached answer does not undo the move: for one
// TTL, or indefinitely after a promotion or a failover.

// nameHasMoved reports whether the service's only name no longer leads to the primary.
func (p *core) nameHasMoved() bool {
	only := p.names.only
	return only != 0 && !p.isGroup(only) && p.Record.Addr.IsValid() && !p.listed(p.At) && !p.MultiWriter
}

// followName makes the server that the name leads to the primary, if it accepts writes.
func (p *core) followName(now time.Time) {
	i := slices.IndexFunc(p.members.Listed, func(addr netip.AddrPort) bool { return p.Servers[addr].responds() })
	if i < 0 || !p.oneInstance(p.members.Listed) {
		return
	}
	addr := p.members.Listed[i]
	s, f, edited := p.Servers[addr], p.fence(addr), p.isRemoved(p.Record, p.At)
	writable := s.Role == failure.Primary && !s.Replicates && !s.Everywhere && !s.Minority && s.Fault == nil
	fenced := f.Kind != Lifted && !edited && !p.succeeds(addr) && !p.mayReturnTo(s, f)
	if !writable || (fenced && !p.hasExpired(f, now)) {
		return
	}
	former := p.fenceForFormer(addr)
	former.Server.Name = 0
	former.Left = true
	if former.Kind != Lifted && !p.wasPromoted(s) {
		former.Kind = Rival // it may be the same server at another address
		former.Expires = !p.hasFailedOver(s)
	}
	p.recordDataOf(s, now)
	p.install(addr, former, now)
	s.Screening.Verified = true
}

// wasPromoted reports whether the server that the name leads to is known to have been a replica of the primary.
func (p *core) wasPromoted(s *peer) bool {
	return !p.isUnrelated(s) && (p.descends(s) || !s.Promoted.IsZero() || s.Occupant.Replica)
}

// hasFailedOver reports whether the name has left a failed primary for a server that may continue its data.
func (p *core) hasFailedOver(s *peer) bool {
	last := cmp.Or(p.Servers[p.At], p.Departed)
	return last != nil && last.Missed > 0 && !p.isUnrelated(s)
}

// isUnrelated reports whether a server's data is known not to come from the primary.
func (p *core) isUnrelated(s *peer) bool {
	id, last := p.Record.Data.ID, cmp.Or(p.Servers[p.At], p.Departed)
	switch {
	case s.Identity != 0 && id != 0:
		return s.Identity != id
	case s.Lineage.History != 0:
		return s.Parent == 0 && !s.Occupant.Replica
	}
	return last != nil && s.GTIDs.disjoint(last.GTIDs)
}

// hasExpired reports whether the name's last answer is too recent to have been cached before the move that caused a
// fence. It requests such an answer when the TTL is over.
func (p *core) hasExpired(f Fence, now time.Time) bool {
	if !f.Expires {
		return false
	}
	end := time.UnixMilli(f.Version).Add(p.members.TTL)
	if slices.ContainsFunc(p.members.Names, func(n ServerName) bool { return n.Resolved.After(end) }) {
		return true
	}
	p.effects.lookup = p.effects.lookup || now.After(end)
	return false
}

// resemblesLeft is resemblance for a server that the name has left. A stale answer leads to its instance or its address.
// Its data alone proves nothing, because a restored copy has the same.
func (p *core) resemblesLeft(addr netip.AddrPort, f Fence) likeness {
	var c occupant
	if s := p.Servers[addr]; s != nil && !s.Gone {
		c = s.Occupant
	}
	switch {
	case same(f.Server.Run, c.Run):
		return sameRun
	case addr != f.Addr, differ(f.Server.Self, c.Self), differ(f.Claim, c.Timeline):
		return 0
	}
	return sameAddress
}

// mayReturnTo reports whether the name may return to a server that it has left, although the server's data cannot prove
// a promotion.
func (p *core) mayReturnTo(s *peer, f Fence) bool {
	r, c := p.Record, s.Occupant
	if !f.Left || s.lacksWritesOf(r) {
		return false
	}
	current, restarted := p.Servers[p.At], !same(f.Server.Run, c.Run)
	otherServer := f.Kind == Replaced || differ(r.Server.Self, c.Self) || differ(r.Lineage.timelineClaim(), c.Timeline)
	if restarted && !otherServer { // it can be the primary itself, unless the instance that the move chose still runs
		return current == nil || current.Gone || current.isDemoted() || r.Located != 0 || f.Version < r.Since
	}
	last := cmp.Or(current, p.Departed)
	if last == nil || !last.hasStopped() || s.Lineage.Timeline != 0 || s.Lineage.History != 0 {
		return false
	}
	succeeded := s.GTIDs.includes(last.GTIDs) || (last.Replicates && last.Link == LinkUp && slices.Contains(last.Sources, s.ID))
	replicated := differ(last.Occupant.Self, c.Self) && succeeded && !s.lacksGTIDsOf(last)
	return replicated || (restarted && s.Transactions == 0)
}

// hasStopped reports whether a server has been seen to fail or to become a replica.
func (s *peer) hasStopped() bool { return s.Answered && (s.Gone || s.isDemoted()) }

func (s *peer) isDemoted() bool { return s.Answered && (s.Role != failure.Primary || s.Replicates) }
