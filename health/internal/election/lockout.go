package election

import (
	"fmt"
	"net/netip"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/upstream"
)

// A server that rejects the check's login may still serve its clients, but it does not report its role. It passes as
// the primary if its replicas, the Sentinels or an operator confirm that role.

// steadyLink is how long a replica must stay connected to confirm its source. It also connects briefly to a source with
// other data.
const steadyLink = time.Second

// lockout is the state of a server that rejects the check's login.
type lockout struct {
	Since     time.Time // end of the first of consecutive probes that failed for this reason; zero = the last did not
	Expected  bool      // it already rejected logins when it last reported its role, so lost data is not the cause
	Appointed bool      // an operator or another node has chosen it during these probes
}

func (l *lockout) active() bool { return !l.Since.IsZero() }

// note records the outcome of a probe.
func (l *lockout) note(o Observation) {
	switch {
	case o.Err == nil:
		*l = lockout{Expected: o.Rejected}
	case !o.Rejected || !failure.Classify(o.Err).RoleUnknown:
		*l = lockout{Expected: l.Expected}
	case !l.active():
		l.Since = o.End
	}
}

// judgeLockout returns the result of a check for the primary that a server has rejected.
func (p *core) judgeLockout(addr netip.AddrPort, rejection error) error {
	s, recorded := p.Servers[addr], addr == p.Primary
	switch {
	case p.master() != nil:
		return p.sentinelVerdict(addr)
	case len(p.sentinel.Servers) > 0 || p.members.Incomplete:
		return rejection
	case s.Lockout.Appointed && (recorded || p.MultiWriter):
		return nil
	case recorded && p.othersConfirm(s):
		return nil
	}
	return rejection
}

// othersConfirm reports whether the other servers show that the recorded primary still has its role and its data.
func (p *core) othersConfirm(primary *peer) bool {
	refuted := primary.Role == failure.Replica || !primary.eligible() || p.Record.Directory.Rewound
	if refuted || p.copiesDropped(p.Record, p.At) || !p.probedSince(primary.Lockout.Since, primary) {
		return false
	}
	confirmed := len(p.Servers) == 1
	for addr, s := range p.Servers {
		switch {
		case s == primary || s.TwinOf == p.Primary:
		case s.responds() && s.confirms(primary.Lockout):
			confirmed = true
		case s.responds() && p.fence(addr).Kind == Replaced:
		case !s.Gone || s.Lockout.active():
			return false
		}
	}
	return confirmed
}

// confirms reports whether a server still replicates. Members of a group do so without any particular server.
func (s *peer) confirms(l lockout) bool {
	if s.Claims || s.Everywhere || s.Members > 0 || !s.eligible() {
		return false
	}
	if s.Connecting { // MySQL retries only once a minute
		return l.Expected
	}
	linked := s.Screening.Following
	return !linked.IsZero() && min(s.Heard.Sub(linked), s.Heard.Sub(l.Since)) >= steadyLink
}

// appointLockedOut is appoint for a server that rejects the login.
func (p *core) appointLockedOut(addr netip.AddrPort, now time.Time) error {
	old, s := p.Record, p.Servers[addr]
	if current := p.Servers[p.Primary]; current != nil && current.Claims && current.responds() {
		return fmt.Errorf("it rejects the check's login, and %s works as the primary: correct the login, or stop that server",
			upstream.Show(p.At))
	}
	s.Occupant = occupant{} // it may be another server
	former := p.fenceForFormer(addr)
	r := p.successorRecord(addr, now)
	r.Term = max(r.Term, now.UnixMilli())
	if addr == p.At {
		r.Server.Self = old.Server.Self
		r.Lineage = old.Lineage
		r.Replicates = old.Replicates
		r.Directory = old.Directory
	}
	s.forget() // its last response may be a replica's
	p.setPrimary(r, former, now)
	for _, other := range p.claimants() {
		p.setFence(other, Replaced, now)
	}
	s.trust()
	p.resolve(now)
	return nil
}

// adoptAppointment follows another node that has just chosen a server which rejects the login.
func (p *core) adoptAppointment(old PrimaryRecord, now time.Time) {
	s := p.Servers[p.Primary]
	recent := now.Sub(time.UnixMilli(p.Record.Since)) < switchoverWindow
	if s != nil && s.Lockout.active() && p.Record.Term != old.Term && recent {
		s.forget()
		s.trust()
	}
}

// trust lets a server that rejects the login pass, until a probe has another outcome.
func (s *peer) trust() {
	s.Lockout.Appointed = true
	s.probeSoon()
}
