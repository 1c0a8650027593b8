package election

import (
	"cmp"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/upstream"
)

// Several eligible servers (screening.go) can claim to be the primary. These rules choose one, and the first that applies decides:
//
//  1. A server whose data prove that it was promoted from the primary takes over (successor).
//  2. The primary stays while it claims the role. A server that started its claim in the meantime is fenced. If it is unknown which of the
//     two came first, neither gets connections (defend).
//  3. If the primary is gone or has become a replica, the only claimant without a fence takes over, and the former primary is fenced. If
//     there are several, none gets connections (fillVacancy).
//
// A fence is lifted when its server is seen as a replica.

const (
	// confirmTimeout is how long a primary that comes back waits for probes of the other servers, one of which may have been promoted.
	confirmTimeout = time.Second
	// switchoverWindow is how long after the promotion of a replica the demotion of the primary still counts as one switchover.
	switchoverWindow = time.Minute
)

// resolve applies the rules, and has the servers probed whose result has changed.
func (p *core) resolve(now time.Time) {
	p.update(now)
	p.probeChanged(now)
}

// update applies the rules.
func (p *core) update(now time.Time) {
	p.recordGroups()
	p.locate()
	elects := !p.members.Incomplete && len(p.sentinel.Servers) == 0
	if elects && p.nameHasMoved() {
		if !p.probedSince(time.Time{}, nil) {
			return
		}
		p.followName(now)
	}
	p.updateTwins()
	p.fenceStaleStarts(now)
	if len(p.sentinel.Servers) == 0 {
		p.screen(now)
	}
	p.updateClaims(now)
	p.updateMultiWriter()
	if !elects {
		return
	}
	p.Contested = nil
	if p.awaitsLookup(now) {
		p.effects.lookup = true
		return
	}
	p.recordLocations(now)
	claimants := p.claimants()
	if next := p.successor(claimants); next.IsValid() {
		p.elect(next, now)
	}
	if current := p.Servers[p.Primary]; current != nil && current.Claims {
		p.defend(current, claimants, now)
	} else if !p.MultiWriter { // a server outside of a working Galera cluster must not take over
		p.fillVacancy(claimants, now)
	}
}

// probeChanged has the servers probed whose last result is outdated.
func (p *core) probeChanged(now time.Time) {
	for addr, s := range p.Servers {
		if s.Claims && s.result != "" && s.result != fmt.Sprint(p.verdict(addr, now)) {
			s.result = ""
			s.probeSoon()
		}
	}
}

// claimants returns one address of each server that claims the role, in order.
func (p *core) claimants() []netip.AddrPort {
	return slices.DeleteFunc(p.addrs(), func(addr netip.AddrPort) bool {
		s := p.Servers[addr]
		return !s.Claims || s.isTwin()
	})
}

// listed reports whether the configuration or discovery lists a server.
func (p *core) listed(addr netip.AddrPort) bool {
	if p.members.Listed == nil {
		return p.Servers[addr] != nil
	}
	return slices.Contains(p.members.Listed, addr)
}

// probedSince reports whether all servers have been probed, and those other than skip that have a checker also since a time.
func (p *core) probedSince(t time.Time, skip *peer) bool {
	for _, s := range p.Servers {
		if s.Probed.IsZero() || (s != skip && s.checked && s.Probed.Before(t)) {
			return false
		}
	}
	return !slices.ContainsFunc(p.members.Listed, func(addr netip.AddrPort) bool { return p.Servers[addr] == nil })
}

// successor returns a claimant that was promoted from the primary, or zero.
func (p *core) successor(claimants []netip.AddrPort) (next netip.AddrPort) {
	for _, addr := range claimants {
		if p.succeeds(addr) && (!next.IsValid() || p.Servers[addr].Lineage.Follows(p.Servers[next].Lineage)) {
			next = addr
		}
	}
	return next
}

// succeeds reports whether a server was promoted from the primary, and has not been fenced since.
func (p *core) succeeds(addr netip.AddrPort) bool {
	s, f := p.Servers[addr], p.fence(addr)
	fenced := f.Kind != Lifted && (f.Claim == 0 || f.Claim == s.Lineage.claim())
	return addr != p.At && s.Missed == 0 && !fenced && p.descends(s)
}

// descends reports whether the data of a server show that it was promoted from the primary. A Redis replica that restarts as a master
// from its snapshot also names the primary as its parent, so that alone counts only if the primary has stopped or restarted.
func (p *core) descends(s *peer) bool {
	last, current := p.Record.Lineage, p.Servers[p.At]
	switch {
	case s.Lineage.Follows(last):
		return true
	case s.Parent == 0:
		return false
	case s.provesPromotion():
		return s.Parent == last.History || p.Record.Ended.recent(s.Parent, s.Heard)
	}
	return s.Parent == last.History && current != nil && (current.Gone || (current.Answered && current.Lineage.History != last.History))
}

// provesPromotion reports whether a server is known to have been promoted while it ran.
func (s *peer) provesPromotion() bool { return s.PromotedLive || !s.Promoted.IsZero() }

// supersedes reports whether the data of two claimants show that s was promoted later.
func (s *peer) supersedes(o *peer) bool {
	return s.Lineage.Follows(o.Lineage) || (s.Parent != 0 && s.Parent == o.Lineage.History && s.provesPromotion())
}

// outranks reports whether s wins against o if neither is the recorded primary. A promotion with far older data does not
// count against the only server that has standbys.
func (s *peer) outranks(o *peer) bool {
	return s.supersedes(o) && (s.Feeds || !o.Feeds || !s.farBehind(o))
}

func (s *peer) lacksGTIDsOf(o *peer) bool {
	return s.Transactions != 0 && (s.Transactions < o.Transactions || s.GTIDs.lacks(o.GTIDs))
}

// defend handles the other claimants while the primary claims the role.
func (p *core) defend(current *peer, claimants []netip.AddrPort, now time.Time) {
	for _, addr := range claimants {
		switch s := p.Servers[addr]; {
		case s == current || s.Circular || p.fence(addr).Kind != Lifted:
		case current.supersedes(s):
			p.setFence(addr, Replaced, now)
		case current.Tenure.After(s.Absent) && !s.merelyStopped(current):
			p.Contested = append(p.Contested, addr)
		case !current.Heard.Before(s.Since):
			p.setFence(addr, Rival, now)
		}
	}
	if len(p.Contested) > 0 {
		p.Contested = append(p.Contested, p.At)
		slices.SortFunc(p.Contested, netip.AddrPort.Compare)
		return
	}
	p.Confirmed = p.Confirmed || (current.Missed == 0 && p.probedSince(current.Since, current))
	r := p.Record
	if !p.Confirmed || (r.Lineage == current.Lineage && r.Replicates == current.Replicates) {
		return
	}
	if r.Lineage.History != current.Lineage.History {
		p.Written = nil // offsets start again
		r.Directory.Written = 0
	}
	r.Lineage, r.Replicates, r.Revision = current.Lineage, current.Replicates, nextVersion(r.Revision, now)
	p.setRecord(r)
}

// fillVacancy elects a primary if there is none and the choice is clear.
func (p *core) fillVacancy(claimants []netip.AddrPort, now time.Time) {
	current := p.Servers[p.Primary]
	if !p.probedSince(time.Time{}, nil) || (current != nil && !current.Gone && !current.Answered) {
		return
	}
	eligible := slices.DeleteFunc(slices.Clone(claimants), func(addr netip.AddrPort) bool { return p.objection(addr, now) != "" })
	best := slices.DeleteFunc(slices.Clone(eligible), func(addr netip.AddrPort) bool {
		return slices.ContainsFunc(eligible, func(other netip.AddrPort) bool { return p.Servers[other].outranks(p.Servers[addr]) })
	})
	if len(best) == 0 {
		return
	}
	if len(best) > 1 && slices.ContainsFunc(best, func(addr netip.AddrPort) bool { return !p.Servers[addr].MultiPrimary }) {
		p.Contested = eligible
		return
	}
	// That the primary is a replica must be more recent than the claim.
	if next := p.Servers[best[0]]; next.Missed > 0 || (current != nil && !current.Gone && current.Probed.Before(next.Since)) {
		return
	}
	p.elect(best[0], now)
	for _, addr := range eligible {
		if !slices.Contains(best, addr) {
			p.setFence(addr, Replaced, now)
		}
	}
}

// objection returns why a claimant cannot take the place of the primary; empty = it can.
func (p *core) objection(addr netip.AddrPort, now time.Time) string {
	r, s, current := p.Record, p.Servers[addr], p.Servers[p.At]
	listed, last := p.primaryListed(), "another server"
	if p.At.IsValid() && p.At != addr && p.At != nowhere {
		last = upstream.Show(p.At)
	}
	demoted := current != nil && current.responds() && !current.Claims
	f := p.fence(addr)
	switch kind := f.Kind; {
	case listed && s.fellBehind(current, r):
		return "its replication from " + last + " is broken, so it may lack transactions"
	case p.isRemoved(r, p.At), demoted && p.replicatesFrom(current, addr):
		return ""
	case s.Members > 1 && (current == nil || !current.Claims): // a majority of its group has elected it
		return ""
	case kind == Rival && s.Screening.Outdated:
		return "it was promoted with far older data while " + last + " was working and had a standby"
	case f.Expires:
		return "the service's name has moved from it to " + last + ", and an answer within one TTL of that may be cached"
	case f.Left && kind == Rival:
		return "the service's name has moved from it to " + last + ", possibly in a failover"
	case kind == Replaced, r.Lineage.Follows(s.Lineage):
		return "it was replaced by " + last + ", which was promoted later"
	case demoted && !current.Replicates && (kind == Rival || s.OnlyStopped) && s.lacksGTIDsOf(current):
		return "it lacks transactions that " + last + " has"
	case kind == Rival && demoted && !s.Promoted.IsZero() && now.Sub(s.Promoted) < switchoverWindow:
		return ""
	case kind == Rival && (listed || s.WasReplica || f.WasReplica): // otherwise the service has moved to a new address
		return "it started to accept writes while " + last + " was the primary"
	case listed && s.yieldsTo(current, r, now):
		return "it has only stopped replicating from " + last + " (RESET REPLICA ALL completes a promotion)"
	case listed && r.Lineage.History != 0 && s.Lineage.History != 0 && s.Parent == 0 && !s.provesPromotion():
		return "it started as a master and was not promoted from " + last
	}
	return ""
}

// appoint implements Election.Appoint.
func (p *core) appoint(addr netip.AddrPort, now time.Time) error {
	s := p.Servers[addr]
	switch {
	case s != nil && s.Lockout.active():
		return p.appointLockedOut(addr, now)
	case s == nil || !s.responds():
		return errors.New("its last health check did not return its role")
	case s.Everywhere:
		return errors.New("the service writes to all Galera servers: remove activeStandby: false")
	case s.Role != failure.Primary || p.hasWritableSource(s):
		return errors.New("it is a replica: promote it in the database first")
	case s.Minority || s.Screening.Split:
		return errors.New("it is not in the majority of its group: repair the group first")
	}
	others := p.claimants()
	accepted := p.acceptedPosition(s)
	p.recordDataOf(s, now)
	p.elect(addr, now)
	r := p.Record
	r.Directory.StandbyPosition = accepted
	r.Term = max(r.Term, now.UnixMilli())
	p.setRecord(r)
	for _, other := range others {
		if o := p.Servers[other]; other != addr && !o.Circular && !same(o.Occupant.Run, s.Occupant.Run) {
			p.setFence(other, Replaced, now)
		}
	}
	p.resolve(now)
	s.probeSoon()
	return nil
}

// verdict returns nil if a server that claims the role is the primary.
func (p *core) verdict(addr netip.AddrPort, now time.Time) error {
	addr = cmp.Or(p.Servers[addr].TwinOf, addr)
	s, primary := p.Servers[addr], p.Primary
	if s == nil { // the checker of that address has just stopped
		return failure.ErrUndecided
	}
	switch {
	case len(p.sentinel.Servers) > 0:
		return p.sentinelVerdict(addr)
	case p.members.Incomplete || p.awaitsLookup(now):
		return failure.ErrUndecided
	case slices.Contains(p.Contested, addr):
		return conflict("%s claim to be the primary and nothing decides between them, so none gets connections", showAll(p.Contested))
	case addr == primary && !p.Confirmed && now.Sub(s.Since) < confirmTimeout:
		return failure.ErrUndecided
	case addr == primary:
		return nil
	}
	if why := p.objection(addr, now); why != "" {
		return conflict("claims to be the primary, but %s", why)
	}
	current := p.Servers[primary]
	switch {
	case current != nil && current.Claims && s.Circular:
		reason := "accepts writes, but replicates from the primary " + upstream.Show(primary)
		return &failure.RoleError{Reason: reason, Standby: failure.Replica}
	case now.Sub(s.Since) < confirmTimeout || !p.probedSince(time.Time{}, nil):
		return failure.ErrUndecided
	case current != nil && current.Missed > 0:
		return &failure.RoleError{Reason: "claims to be the primary, but " + upstream.Show(primary) + " has not failed enough checks yet"}
	}
	return conflict("claims to be the primary, but another server may still have that role")
}

// conflict returns an error that needs the attention of an operator.
func conflict(format string, args ...any) error {
	const remedy = "; compare the servers' data, and choose the right one with weir primary"
	return &failure.RoleError{Reason: fmt.Sprintf(format, args...) + remedy, Conflict: true}
}

func showAll(addrs []netip.AddrPort) string {
	names := make([]string, len(addrs))
	for i, addr := range addrs {
		names[i] = upstream.Show(addr)
	}
	return strings.Join(names, " and ")
}
