package health

import (
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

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
// A fence is lifted when its server is seen as a replica. All functions here require the lock.

const (
	// confirmTimeout is how long a primary that comes back waits for probes of the other servers, one of which may have been promoted.
	confirmTimeout = time.Second
	// switchoverWindow is how long after the promotion of a replica the demotion of the primary still counts as one switchover.
	switchoverWindow = time.Minute
)

// errUndecided is the result of a probe that does not count, because the election needs further probes.
var errUndecided = errors.New("the primary is not decided yet")

// resolve applies the rules, and has the servers probed whose result has changed.
func (p *Peers) resolve(now time.Time) {
	p.update(now)
	p.probeChanged(now)
}

// update applies the rules.
func (p *Peers) update(now time.Time) {
	p.fenceStaleStarts(now)
	if len(p.sentinel.Servers) == 0 {
		p.screen(now)
	}
	p.updateClaims(now)
	p.updateMultiWriter()
	if p.members.Incomplete || len(p.sentinel.Servers) > 0 {
		return
	}
	p.contested = nil
	claimants := p.claimants()
	if next := p.successor(claimants); next.IsValid() {
		p.elect(next, now)
	}
	if current := p.servers[p.record.primary()]; current != nil && current.claims {
		p.defend(current, claimants, now)
	} else if !p.multiWriter { // a server outside of a working Galera cluster must not take over
		p.fillVacancy(claimants, now)
	}
}

// probeChanged has the servers probed whose last result is outdated.
func (p *Peers) probeChanged(now time.Time) {
	for addr, s := range p.servers {
		if s.claims && s.verdict != "" && s.verdict != fmt.Sprint(p.verdict(addr, now)) {
			s.verdict = ""
			s.probeSoon()
		}
	}
}

// claimants returns the servers that claim the role, in order.
func (p *Peers) claimants() []netip.AddrPort {
	all := slices.SortedFunc(maps.Keys(p.servers), netip.AddrPort.Compare)
	return slices.DeleteFunc(all, func(addr netip.AddrPort) bool { return !p.servers[addr].claims })
}

// listed reports whether the configuration or discovery lists a server.
func (p *Peers) listed(addr netip.AddrPort) bool {
	if p.members.Listed == nil {
		return p.servers[addr] != nil
	}
	return slices.Contains(p.members.Listed, addr)
}

// probedSince reports whether all servers have been probed, and those other than skip that have a checker also since a time.
func (p *Peers) probedSince(t time.Time, skip *peer) bool {
	for _, s := range p.servers {
		if s.probed.IsZero() || (s != skip && s.follower != nil && s.probed.Before(t)) {
			return false
		}
	}
	return !slices.ContainsFunc(p.members.Listed, func(addr netip.AddrPort) bool { return p.servers[addr] == nil })
}

// successor returns a claimant that was promoted from the primary, or zero.
func (p *Peers) successor(claimants []netip.AddrPort) (next netip.AddrPort) {
	for _, addr := range claimants {
		if p.succeeds(addr) && (!next.IsValid() || p.servers[addr].lineage.follows(p.servers[next].lineage)) {
			next = addr
		}
	}
	return next
}

// succeeds reports whether a server was promoted from the primary, and has not been fenced since.
func (p *Peers) succeeds(addr netip.AddrPort) bool {
	s, f := p.servers[addr], p.record.fence(addr)
	fenced := f.Kind != Lifted && (f.Claim == 0 || f.Claim == s.lineage.claim())
	return addr != p.record.Addr && s.missed == 0 && !fenced && p.descends(s)
}

// descends reports whether the data of a server show that it was promoted from the primary. A Redis replica that restarts as a master
// from its snapshot also names the primary as its parent, so that alone counts only if the primary has stopped or restarted.
func (p *Peers) descends(s *peer) bool {
	last, current := p.record.Lineage, p.servers[p.record.Addr]
	switch {
	case s.lineage.follows(last):
		return true
	case s.parent == 0:
		return false
	case s.provesPromotion():
		return s.parent == last.History || p.ended.recent(s.parent, s.heard)
	}
	return s.parent == last.History && current != nil && (current.gone || (current.answered && current.lineage.History != last.History))
}

// provesPromotion reports whether a server is known to have been promoted while it ran.
func (s *peer) provesPromotion() bool { return s.promotedLive || !s.promoted.IsZero() }

// supersedes reports whether the data of two claimants show that s was promoted later.
func (s *peer) supersedes(o *peer) bool {
	return s.lineage.follows(o.lineage) || (s.parent != 0 && s.parent == o.lineage.History && s.provesPromotion())
}

// outranks reports whether s wins against o if neither is the recorded primary. A promotion with far older data does not
// count against the only server that has standbys.
func (s *peer) outranks(o *peer) bool {
	return s.supersedes(o) && (s.feeds || !o.feeds || !s.farBehind(o))
}

func (s *peer) lacksGTIDsOf(o *peer) bool {
	return s.transactions != 0 && (s.transactions < o.transactions || s.gtids.lacks(o.gtids))
}

// defend handles the other claimants while the primary claims the role.
func (p *Peers) defend(current *peer, claimants []netip.AddrPort, now time.Time) {
	for _, addr := range claimants {
		switch s := p.servers[addr]; {
		case s == current || s.circular || p.record.fence(addr).Kind != Lifted:
		case current.supersedes(s):
			p.setRecord(p.record.withFence(addr, Replaced, s.lineage.claim(), now))
		case current.tenure.After(s.absent) && !s.merelyStopped(current):
			p.contested = append(p.contested, addr)
		case !current.heard.Before(s.since):
			p.setRecord(p.record.withFence(addr, Rival, s.lineage.claim(), now))
		}
	}
	if len(p.contested) > 0 {
		p.contested = append(p.contested, p.record.Addr)
		slices.SortFunc(p.contested, netip.AddrPort.Compare)
		return
	}
	p.confirmed = p.confirmed || (current.missed == 0 && p.probedSince(current.since, current))
	r := p.record
	if !p.confirmed || (r.Lineage == current.lineage && r.Replicates == current.replicates) {
		return
	}
	if r.Lineage.History != current.lineage.History {
		p.written = nil // offsets start again
		r.Directory.Written = 0
	}
	r.Lineage, r.Replicates, r.Revision = current.lineage, current.replicates, nextVersion(r.Revision, now)
	p.setRecord(r)
}

// fillVacancy elects a primary if there is none and the choice is clear.
func (p *Peers) fillVacancy(claimants []netip.AddrPort, now time.Time) {
	current := p.servers[p.record.primary()]
	if !p.probedSince(time.Time{}, nil) || (current != nil && !current.gone && !current.answered) {
		return
	}
	eligible := slices.DeleteFunc(slices.Clone(claimants), func(addr netip.AddrPort) bool { return p.objection(addr, now) != "" })
	best := slices.DeleteFunc(slices.Clone(eligible), func(addr netip.AddrPort) bool {
		return slices.ContainsFunc(eligible, func(other netip.AddrPort) bool { return p.servers[other].outranks(p.servers[addr]) })
	})
	if len(best) == 0 {
		return
	}
	if len(best) > 1 && slices.ContainsFunc(best, func(addr netip.AddrPort) bool { return !p.servers[addr].multiPrimary }) {
		p.contested = eligible
		return
	}
	// That the primary is a replica must be more recent than the claim.
	if next := p.servers[best[0]]; next.missed > 0 || (current != nil && !current.gone && current.probed.Before(next.since)) {
		return
	}
	p.elect(best[0], now)
	for _, addr := range eligible {
		if !slices.Contains(best, addr) {
			p.setRecord(p.record.withFence(addr, Replaced, p.servers[addr].lineage.claim(), now))
		}
	}
}

// objection returns why a claimant cannot take the place of the primary; empty = it can.
func (p *Peers) objection(addr netip.AddrPort, now time.Time) string {
	r, s, current := p.record, p.servers[addr], p.servers[p.record.Addr]
	listed, last := p.listed(r.Addr), "another server"
	if r.Addr.IsValid() && r.Addr != addr {
		last = upstream.Show(r.Addr)
	}
	demoted := current != nil && current.responds() && !current.claims
	switch kind := r.fence(addr).Kind; {
	case listed && s.fellBehind(current, r):
		return "its replication from " + last + " is broken, so it may lack transactions"
	case r.Addr.IsValid() && r.Addr == p.members.Removed && !listed, demoted && p.replicatesFrom(current, addr):
		return ""
	case s.members > 1 && (current == nil || !current.claims): // a majority of its group has elected it
		return ""
	case kind == Rival && s.screening.outdated:
		return "it was promoted with far older data while " + last + " was working and had a standby"
	case kind == Replaced, r.Lineage.follows(s.lineage):
		return "it was replaced by " + last + ", which was promoted later"
	case demoted && !current.replicates && (kind == Rival || s.onlyStopped) && s.lacksGTIDsOf(current):
		return "it lacks transactions that " + last + " has"
	case kind == Rival && demoted && !s.promoted.IsZero() && now.Sub(s.promoted) < switchoverWindow:
		return ""
	case kind == Rival && (listed || s.wasReplica): // otherwise the service has moved to a new address
		return "it started to accept writes while " + last + " was the primary"
	case listed && s.yieldsTo(current, r, now):
		return "it has only stopped replicating from " + last + " (RESET REPLICA ALL completes a promotion)"
	case listed && r.Lineage.History != 0 && s.lineage.History != 0 && s.parent == 0 && !s.provesPromotion():
		return "it started as a master and was not promoted from " + last
	}
	return ""
}

// elect makes a server the primary, and fences the former one unless it has become a replica or the service has only moved.
func (p *Peers) elect(addr netip.AddrPort, now time.Time) {
	old, s := p.record, p.servers[addr]
	r := PrimaryRecord{Addr: addr, Since: now.UnixMilli(), Lineage: s.lineage, Replicates: s.replicates, Fences: old.Fences}
	r.Data = old.Data
	r.Directory = DataDirectory{}.after(s.evidence)
	if old.Addr.IsValid() {
		r.Term = nextVersion(old.Term, now)
		former := p.servers[old.Addr]
		demoted := former != nil && former.answered && (former.role != Primary || former.replicates)
		if !demoted && (p.listed(old.Addr) || s.wasReplica || s.promotedLive || s.lineage.follows(old.Lineage)) {
			r = r.withFence(old.Addr, Replaced, old.Lineage.claim(), now)
		}
	}
	p.setRecord(r.withFence(addr, Lifted, 0, now))
	p.confirmed = true
}

// Appoint makes a server the primary by an operator's choice, accepts its data, and fences all others that claim the
// role. The server must accept writes, or reject the check's login.
func (p *Peers) Appoint(addr netip.AddrPort) error { return p.appoint(addr, time.Now()) }

func (p *Peers) appoint(addr netip.AddrPort, now time.Time) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	switch {
	case s != nil && s.lockout.active():
		return p.appointLockedOut(addr, now)
	case s == nil || !s.responds():
		return errors.New("its last health check did not return its role")
	case s.everywhere:
		return errors.New("the service writes to all Galera servers: remove activeStandby: false")
	case s.role != Primary || p.hasWritableSource(s):
		return errors.New("it is a replica: promote it in the database first")
	case s.minority || s.screening.split:
		return errors.New("it is not in the majority of its group: repair the group first")
	}
	others := p.claimants()
	accepted := p.acceptedPosition(s)
	p.recordDataOf(s, now)
	p.elect(addr, now)
	r := p.record
	r.Directory.StandbyPosition = accepted
	r.Term = max(r.Term, now.UnixMilli())
	for _, other := range others {
		if o := p.servers[other]; other != addr && !o.circular {
			r = r.withFence(other, Replaced, o.lineage.claim(), now)
		}
	}
	p.setRecord(r)
	p.resolve(now)
	s.probeSoon()
	return nil
}

// verdict returns nil if a server that claims the role is the primary.
func (p *Peers) verdict(addr netip.AddrPort, now time.Time) error {
	s, primary := p.servers[addr], p.record.primary()
	switch {
	case len(p.sentinel.Servers) > 0:
		return p.sentinelVerdict(addr)
	case p.members.Incomplete:
		return errUndecided
	case slices.Contains(p.contested, addr):
		return conflict("%s claim to be the primary and nothing decides between them, so none gets connections", showAll(p.contested))
	case addr == primary && !p.confirmed && now.Sub(s.since) < confirmTimeout:
		return errUndecided
	case addr == primary:
		return nil
	}
	if why := p.objection(addr, now); why != "" {
		return conflict("claims to be the primary, but %s", why)
	}
	current := p.servers[primary]
	switch {
	case current != nil && current.claims && s.circular:
		reason := "accepts writes, but replicates from the primary " + upstream.Show(primary)
		return &RoleError{reason: reason, standby: Replica}
	case now.Sub(s.since) < confirmTimeout || !p.probedSince(time.Time{}, nil):
		return errUndecided
	case current != nil && current.missed > 0:
		return &RoleError{reason: "claims to be the primary, but " + upstream.Show(primary) + " has not failed enough checks yet"}
	}
	return conflict("claims to be the primary, but another server may still have that role")
}

// conflict returns an error that needs the attention of an operator.
func conflict(format string, args ...any) error {
	const remedy = "; make the wrong server a replica, or choose the right one with weir primary"
	return &RoleError{reason: fmt.Sprintf(format, args...) + remedy, conflict: true}
}

func showAll(addrs []netip.AddrPort) string {
	names := make([]string, len(addrs))
	for i, addr := range addrs {
		names[i] = upstream.Show(addr)
	}
	return strings.Join(names, " and ")
}
