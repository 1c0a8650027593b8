package election

import (
	"cmp"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
)

// If a service has only one name, and that name has never listed several instances, moving it is the operator's choice
// of a primary. The server that the name has left is fenced, so that a stale answer does not undo the move. All methods
// here require the lock.

// nameHasMoved reports whether the service's only name no longer leads to the primary.
func (p *Election) nameHasMoved() bool {
	only := p.names.only
	return only != 0 && !p.isGroup(only) && p.record.Addr.IsValid() && !p.listed(p.at) && !p.multiWriter
}

// followName makes the server that the name leads to the primary, if it accepts writes.
func (p *Election) followName(now time.Time) {
	i := slices.IndexFunc(p.members.Listed, func(addr netip.AddrPort) bool { return p.servers[addr].responds() })
	if i < 0 || !p.oneInstance(p.members.Listed) {
		return
	}
	addr := p.members.Listed[i]
	s, f, edited := p.servers[addr], p.fence(addr), p.isRemoved(p.record, p.at)
	writable := s.Role == failure.Primary && !s.Replicates && !s.Everywhere && !s.Minority && s.Fault == nil
	fenced := f.Kind != Lifted && !edited && !p.succeeds(addr) && !p.mayReturnTo(s, f)
	if !writable || fenced {
		return
	}
	former := p.fenceForFormer(addr)
	former.Server.Name = 0
	former.Left = true
	if former.Kind != Lifted && !s.provesPromotion() && !s.occupant.replica {
		former.Kind = Rival // it may be the same server at another address
	}
	p.recordDataOf(s, now)
	p.install(addr, former, now)
	s.screening.verified = true
}

// resemblesLeft is resemblance for a server that the name has left. A stale answer leads to its instance or its address.
// Its data alone proves nothing, because a restored copy has the same.
func (p *Election) resemblesLeft(addr netip.AddrPort, f Fence) likeness {
	var c occupant
	if s := p.servers[addr]; s != nil && !s.gone {
		c = s.occupant
	}
	switch {
	case same(f.Server.Run, c.run):
		return sameRun
	case addr != f.Addr, differ(f.Server.Self, c.self), differ(f.Claim, c.timeline):
		return 0
	}
	return sameAddress
}

// mayReturnTo reports whether the name may return to a server that it has left, although the server's data cannot prove
// a promotion.
func (p *Election) mayReturnTo(s *peer, f Fence) bool {
	r, c := p.record, s.occupant
	if !f.Left || s.lacksWritesOf(r) {
		return false
	}
	current, restarted := p.servers[p.at], !same(f.Server.Run, c.run)
	otherServer := f.Kind == Replaced || differ(r.Server.Self, c.self) || differ(r.Lineage.timelineClaim(), c.timeline)
	if restarted && !otherServer { // it can be the primary itself, unless the instance that the move chose still runs
		return current == nil || current.gone || current.isDemoted() || r.Located != 0 || f.Version < r.Since
	}
	last := cmp.Or(current, p.departed)
	if last == nil || !last.hasStopped() || s.Lineage.Timeline != 0 || s.Lineage.History != 0 {
		return false
	}
	succeeded := s.GTIDs.includes(last.GTIDs) || (last.Replicates && last.Link == LinkUp && slices.Contains(last.Sources, s.ID))
	replicated := differ(last.occupant.self, c.self) && succeeded && !s.lacksGTIDsOf(last)
	return replicated || (restarted && s.Transactions == 0)
}

// hasStopped reports whether a server has been seen to fail or to become a replica.
func (s *peer) hasStopped() bool { return s.answered && (s.gone || s.isDemoted()) }

func (s *peer) isDemoted() bool { return s.answered && (s.Role != failure.Primary || s.Replicates) }
