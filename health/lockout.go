package health

import (
	"errors"
	"fmt"
	"net/netip"
	"time"

	"github.com/weirlb/weir/upstream"
)

// A server that rejects the check's login may still serve its clients, but it does not report its role. It passes as
// the primary if its replicas, the Sentinels or an operator confirm that role.

// steadyLink is how long a replica must stay connected to confirm its source. It also connects briefly to a source with
// other data.
const steadyLink = time.Second

// lockout is the state of a server that rejects the check's login.
type lockout struct {
	since     time.Time // end of the first of consecutive probes that failed for this reason; zero = the last did not
	expected  bool      // it already rejected logins when it last reported its role, so lost data is not the cause
	appointed bool      // an operator or another node has chosen it during these probes
}

func (l *lockout) active() bool { return !l.since.IsZero() }

// note records the outcome of a probe.
func (l *lockout) note(o observation) {
	switch {
	case o.err == nil:
		*l = lockout{expected: o.rejected}
	case !o.rejected || !errors.Is(o.err, errRoleUnknown):
		*l = lockout{expected: l.expected}
	case !l.active():
		l.since = o.end
	}
}

// judgeLockout returns the result of a check for the primary that a server has rejected. The lock is held.
func (p *Peers) judgeLockout(addr netip.AddrPort, rejection error) error {
	s, recorded := p.servers[addr], addr == p.record.primary()
	switch {
	case p.master() != nil:
		return p.sentinelVerdict(addr)
	case len(p.sentinel.Servers) > 0 || p.members.Incomplete:
		return rejection
	case s.lockout.appointed && (recorded || p.multiWriter):
		return nil
	case recorded && p.othersConfirm(s):
		return nil
	}
	return rejection
}

// othersConfirm reports whether the other servers show that the recorded primary still has its role and its data. The
// lock is held.
func (p *Peers) othersConfirm(primary *peer) bool {
	refuted := primary.role == Replica || !primary.eligible() || p.record.Directory.Rewound
	if refuted || p.copiesDropped(p.record) || !p.probedSince(primary.lockout.since, primary) {
		return false
	}
	confirmed := len(p.servers) == 1
	for addr, s := range p.servers {
		switch {
		case s == primary:
		case s.responds() && s.confirms(primary.lockout):
			confirmed = true
		case s.responds() && p.record.fence(addr).Kind == Replaced:
		case !s.gone || s.lockout.active():
			return false
		}
	}
	return confirmed
}

// confirms reports whether a server still replicates. Members of a group do so without any particular server.
func (s *peer) confirms(l lockout) bool {
	if s.claims || s.everywhere || s.members > 0 || !s.eligible() {
		return false
	}
	if s.connecting { // MySQL retries only once a minute
		return l.expected
	}
	linked := s.screening.following
	return !linked.IsZero() && s.heard.Sub(latest(linked, l.since)) >= steadyLink
}

// appointLockedOut is appoint for a server that rejects the login. The lock is held.
func (p *Peers) appointLockedOut(addr netip.AddrPort, now time.Time) error {
	old, s := p.record, p.servers[addr]
	if current := p.servers[old.primary()]; current != nil && current.claims && current.responds() {
		return fmt.Errorf("it rejects the check's login, and %s works as the primary: correct the login, or stop that server",
			upstream.Show(old.Addr))
	}
	r := old.Choose(addr, now)
	r.Term = max(r.Term, now.UnixMilli())
	if old.Addr == addr {
		r.Lineage = old.Lineage
		r.Replicates = old.Replicates
		r.Directory = old.Directory
	} else if old.Addr.IsValid() {
		r = r.withFence(old.Addr, Replaced, old.Lineage.claim(), now)
	}
	s.forget() // its last response may be a replica's
	for _, other := range p.claimants() {
		r = r.withFence(other, Replaced, p.servers[other].lineage.claim(), now)
	}
	p.setRecord(r)
	s.trust()
	p.resolve(now)
	return nil
}

// adoptAppointment follows another node that has just chosen a server which rejects the login. The lock is held.
func (p *Peers) adoptAppointment(old PrimaryRecord, now time.Time) {
	s := p.servers[p.record.primary()]
	recent := now.Sub(time.UnixMilli(p.record.Since)) < switchoverWindow
	if s != nil && s.lockout.active() && p.record.Term != old.Term && recent {
		s.forget()
		s.trust()
	}
}

// trust lets a server that rejects the login pass, until a probe has another outcome.
func (s *peer) trust() {
	s.lockout.appointed = true
	s.probeSoon()
}

// trusts reports whether trust applies to a server.
func (p *Peers) trusts(addr netip.AddrPort) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	return s != nil && s.lockout.appointed
}
