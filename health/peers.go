package health

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/upstream"
)

// Peers compares the servers of one service: which one is the primary (election.go), and how far the replicas are behind (lag.go). The
// zero value is ready to use.
type Peers struct {
	mu       sync.Mutex
	servers  map[netip.AddrPort]*peer
	members  Members
	onChange func()    // may be nil
	changed  time.Time // of the last request to probe again; older responses must not be reused
	adopted  time.Time // when another node last changed the primary; probes that began earlier are discarded

	record    PrimaryRecord
	writer    PrimaryRecord    // see FollowWriter
	ended     endedHistories   // of the primary
	confirmed bool             // all other servers have been probed since the primary came back
	contested []netip.AddrPort // servers that claim the role while nothing decides between them

	multiWriter bool // see MultiWriter

	dns dnsPeers // for checks of name servers; it has its own lock

	written []progress // of the primary, in order of time and position
	asked   time.Time  // when the primary last responded

	sentinel Sentinel               // whose Sentinels are watched; zero = there are none
	named    map[string]appointment // by Sentinel, with its address
	first    chan struct{}          // closed when enough Sentinels have responded
	failed   map[string]error       // by Sentinel, until it responds again
	unwatch  func()                 // ends the watch
}

// Members is what the owner of a service knows about its servers.
type Members struct {
	// Listed are the servers that the configuration or discovery lists now. No primary is elected until each of them has been probed.
	// nil = the servers that have a checker.
	Listed []netip.AddrPort
	// Removed is a primary that an operator has removed from the configuration. Fences do not apply to its successor.
	Removed netip.AddrPort
	// Incomplete suspends elections, because servers or the records of other nodes may still be missing.
	Incomplete bool
	// Discovered means that servers can leave Listed without an operator's decision.
	Discovered bool
}

// peer is what is known about one server.
type peer struct {
	standing           // its last response
	answered bool      // standing is set
	probed   time.Time // start of the last finished probe; zero = none
	heard    time.Time // start of the last probe that returned its role
	missed   int       // consecutive probes without a response
	counted  int       // missed, without extra probes
	gone     bool      // so many that another server may take its place

	screening screening
	lockout   lockout
	absence   absence

	claims      bool      // it claims to be the primary
	since       time.Time // since when it has done so without interruption
	absent      time.Time // start of the last probe that found it a replica, or gone
	promoted    time.Time // when it was seen to change from replica to primary without a restart; zero = it was not
	onlyStopped bool      // MySQL: it stopped replicating while read_only was already off
	tenure      time.Time // like since, but a few missed probes are no interruption
	bypassed    bool      // MySQL: it has committed transactions since read_only was turned on
	wasReplica  bool
	circular    bool          // it takes part in circular replication
	linked      time.Time     // when it was last connected to its source
	behind      time.Duration // as last computed

	verdict   string             // last result for a server that claims the role; a change causes another probe
	deposed   bool               // another server has become the primary, and no probe has reported that yet
	interrupt context.CancelFunc // ends the running probe; nil = none
	follower  *follower
	kept      bool // another follower will come
}

// responds reports whether the last probe returned the role of the server.
func (s *peer) responds() bool { return s.answered && s.heard.Equal(s.probed) }

// A follower wants to know when to probe a server again.
type follower struct{ changed func() }

func (s *peer) probeSoon() {
	if s.follower != nil {
		s.follower.changed()
	}
}

func (p *Peers) join(addr netip.AddrPort, f *follower) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(addr)
	s.follower, s.kept = f, false
}

// Keep preserves what is known about a server when its checker stops the next time. Call it if another checker will follow.
func (p *Peers) Keep(addr netip.AddrPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[addr]; s != nil {
		s.kept = true
	}
}

// leave forgets a server, unless another follower has taken over or will do so.
func (p *Peers) leave(addr netip.AddrPort, f *follower) {
	if unwatch := p.removeFollower(addr, f); unwatch != nil {
		unwatch() // waits for goroutines that may need the lock
	}
}

// removeFollower returns the function that stops watching the Sentinels if no follower remains, or else nil.
func (p *Peers) removeFollower(addr netip.AddrPort, f *follower) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[addr]; s != nil && s.follower == f {
		s.follower = nil
		if !s.kept && s.missed == 0 {
			p.recordRestartPoint(s, time.Now())
		}
		if !s.kept {
			delete(p.servers, addr)
		}
		if !s.kept && s.claims {
			p.probeOthers(addr, time.Now())
		}
		s.kept = false
	}
	unwatch := p.unwatch
	for _, s := range p.servers {
		if s.follower != nil {
			unwatch = nil
		}
	}
	if unwatch != nil {
		p.sentinel, p.unwatch, p.named, p.first = Sentinel{}, nil, nil, nil
	}
	return unwatch
}

func (p *Peers) peer(addr netip.AddrPort) *peer {
	if p.servers == nil {
		p.servers = make(map[netip.AddrPort]*peer)
	}
	if p.servers[addr] == nil {
		p.servers[addr] = new(peer)
		if p.confirmed {
			p.servers[addr].absent = time.Now() // it joins a service that has a primary
		}
	}
	return p.servers[addr]
}

// OnChange sets a function that is called whenever the result of Primary or MultiWriter changes. It must not block or call methods of p.
func (p *Peers) OnChange(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onChange = f
}

// Primary returns the current record.
func (p *Peers) Primary() PrimaryRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.record
}

// SetMembers replaces what is known about the servers of the service.
func (p *Peers) SetMembers(m Members) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.members.Incomplete && !m.Incomplete {
		p.probeOthers(netip.AddrPort{}, time.Now())
	}
	p.members = m
}

// Adopt merges a record from a file, an earlier process or another node.
func (p *Peers) Adopt(r PrimaryRecord) { p.adopt(r, time.Now()) }

func (p *Peers) adopt(r PrimaryRecord, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old := p.record
	p.setRecord(old.Merge(r))
	p.adoptAppointment(old, now)
	// What the servers reported before may predate what the other node has seen, and must not undo it.
	if p.record.Addr != old.Addr {
		for _, s := range p.servers {
			s.forget()
		}
		p.adopted, p.contested, p.confirmed = now, nil, old.Addr.IsValid() && !p.members.Incomplete
		p.probeOthers(netip.AddrPort{}, now)
		return
	}
	if p.record.Data.ID != old.Data.ID && old.Data.ID != 0 {
		for _, s := range p.servers {
			s.forget()
		}
		p.adopted = now
		p.probeOthers(netip.AddrPort{}, now)
	}
	for addr, s := range p.servers {
		if s.claims && addr != old.Addr && old.fence(addr).Kind != Lifted && p.record.fence(addr).Kind == Lifted {
			s.forget()
			s.absent, s.wasReplica, p.adopted = now, true, now
			p.probeOthers(netip.AddrPort{}, now)
		}
	}
	p.resolve(now)
}

// forget drops the results of all probes.
func (s *peer) forget() {
	*s = peer{
		linked: s.linked, deposed: s.deposed, interrupt: s.interrupt, follower: s.follower, kept: s.kept,
		screening: s.screening.retained(), lockout: s.lockout,
	}
}

// setRecord replaces the record. A server that is no longer the primary fails its check at once, even if it hangs.
func (p *Peers) setRecord(r PrimaryRecord) {
	old := p.record
	if r.Equal(old) {
		return
	}
	p.record = r
	p.ended = p.ended.after(old, r)
	if r.Lineage.System != old.Lineage.System {
		p.written = nil // positions in other data
	}
	if r.primary() != old.primary() {
		p.written = nil // the former primary may have written what this one never received
		if s := p.servers[old.primary()]; s != nil && s.follower != nil && (!s.answered || (s.role == Primary && !s.everywhere)) {
			s.deposed = true
			if s.interrupt != nil {
				s.interrupt()
			}
			s.probeSoon()
		}
	}
	if p.onChange != nil {
		p.onChange()
	}
}

// probeOthers has all servers but one probed again.
func (p *Peers) probeOthers(than netip.AddrPort, now time.Time) {
	p.changed = now
	for addr, s := range p.servers {
		if addr != than {
			s.probeSoon()
		}
	}
}

// begin registers a probe, which calls interrupt if the server is deposed meanwhile. It returns the earliest time of a usable response.
func (p *Peers) begin(addr netip.AddrPort, interrupt context.CancelFunc) (notBefore time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(addr)
	s.interrupt = interrupt
	if s.deposed {
		interrupt()
	}
	return p.changed
}

// observation is the outcome of one probe.
type observation struct {
	start, end time.Time
	standing   standing
	err        error         // nil = standing is set
	extra      bool          // a failure does not count toward RoleCheck.Fall
	rejected   bool          // the server has rejected the last login, though an older session may work
	detection  time.Duration // see withDetectionTime
}

// observe records the outcome of a probe, and returns the result of the check.
func (p *Peers) observe(addr netip.AddrPort, o observation, c RoleCheck) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(addr)
	s.interrupt = nil
	if s.deposed {
		s.deposed = false
		s.probeSoon()
		if c.Want == Primary && p.record.primary() != addr {
			return &RoleError{reason: "is no longer the primary: the last one elected is " + upstream.Show(p.record.Addr)}
		}
		return errUndecided
	}
	switch {
	case errors.Is(o.err, context.Canceled), isInconclusive(o.err):
		return o.err
	case o.start.Before(p.adopted):
		return errUndecided
	case o.err != nil:
		p.noteFailure(addr, o, c.Fall)
		p.resolve(o.end)
		if s.lockout.active() && (c.Want == Primary || s.lockout.appointed) {
			return p.judgeLockout(addr, o.err)
		}
		return s.markStopped(o.err)
	}
	p.noteResponse(addr, o)
	s.verdict = ""
	p.update(o.end)
	err := p.judge(addr, c, o.end)
	if s.claims {
		s.verdict = fmt.Sprint(p.verdict(addr, o.end))
	}
	p.probeChanged(o.end)
	return err
}

// noteFailure records a probe that did not return a role.
func (p *Peers) noteFailure(addr netip.AddrPort, o observation, fall int) {
	s := p.servers[addr]
	s.probed, s.verdict = o.start, ""
	s.lockout.note(o)
	if errors.Is(o.err, errRoleUnknown) {
		return
	}
	s.missed++
	s.absence.restarted = s.absence.restarted || showsRestart(o.err)
	if !o.extra {
		s.counted++
	}
	if s.gone = s.gone || s.counted >= fall || !s.answered || errors.As(o.err, new(*RoleError)); s.gone {
		s.absent = o.start
	}
	if addr == p.record.Addr {
		p.confirmed = false
	}
	if s.missed == 1 {
		p.recordRestartPoint(s, o.end)
	}
	if s.claims && s.missed == 1 {
		p.recordWritten(s, max(s.written(), p.record.Directory.Written), o.end)
		p.probeOthers(addr, o.end) // one of them may have been promoted
	}
}

// noteResponse records the role that a server has reported.
func (p *Peers) noteResponse(addr netip.AddrPort, o observation) {
	s, st := p.servers[addr], o.standing
	s.absence.restarted = s.absence.restarted || p.mayHaveRestarted(s, st)
	s.screening.note(s.standing, o)
	s.lockout.note(o)
	switch {
	case st.role != Primary || st.replicates:
		s.promoted = time.Time{}
		s.onlyStopped = false
	case s.answered && s.session == st.session && (s.role != Primary || s.replicates):
		s.promoted = o.end
		s.onlyStopped = s.role == Primary
	case s.answered && s.session == st.session && st.parent != 0 && s.lineage.History != st.lineage.History:
		s.promoted = o.end // it was a replica between two probes
	case s.role == Primary && s.replicates && st.hasSource && o.end.Sub(s.heard) < briefOutage:
		s.onlyStopped = true // while the session was lost
	case s.lineage.History != st.lineage.History:
		s.promoted = time.Time{}
	}
	if (s.absence.restarted && s.missed > 0) || s.lineage.History != st.lineage.History || s.replicates != st.replicates {
		s.tenure = o.end
	}
	if s.claims && (s.missed > 0 || s.lineage.History != st.lineage.History || s.replicates != st.replicates) {
		s.claims = false // the claim starts again
		p.confirmed = p.confirmed && addr != p.record.Addr
		p.probeOthers(addr, o.end)
	}
	s.bypassed = s.readOnly && st.readOnly && (s.bypassed || st.transactions > s.transactions)
	if st.link == linkUp {
		s.linked = o.end
	}
	s.standing, s.answered, s.probed, s.heard, s.missed, s.gone = st, true, o.start, o.start, 0, false
	s.counted = 0

	switch f := p.record.fence(addr); {
	case f.Kind == Lifted:
	case st.role != Primary || st.replicates || addr == p.record.primary():
		p.setRecord(p.record.withFence(addr, Lifted, 0, o.end))
	case f.Claim == 0:
		p.setRecord(p.record.withFence(addr, f.Kind, st.lineage.claim(), o.end))
	}
}

// judge returns nil if a server that has just responded is what the check requires.
func (p *Peers) judge(addr netip.AddrPort, c RoleCheck, now time.Time) error {
	s := p.servers[addr]
	s.behind = 0
	switch {
	case s.fault != nil:
		return s.fault
	case !s.eligible():
		return p.refusal(s, c.Want)
	case s.everywhere:
		return nil
	case s.claims:
		return p.judgeClaim(addr, c, now)
	case c.Want == Primary && s.role == Primary && !p.probedSince(time.Time{}, nil):
		return errUndecided // the others may show that replication is circular
	case c.Want == Primary:
		_ = p.judgeLag(s, 0, now) // without a limit, it only measures
		reason := "is a replica, not the primary"
		if s.role == Primary {
			reason += ": it replicates from another server, although read_only is off"
		}
		onlyLocked := addr == p.record.primary() && s.readOnly && !s.bypassed && (!s.replicates || p.record.Replicates)
		return &RoleError{reason: reason, standby: Replica, responds: onlyLocked}
	}
	return p.judgeLag(s, c.MaxLag, now)
}

// judgeClaim is judge for a server that claims to be the primary.
func (p *Peers) judgeClaim(addr netip.AddrPort, c RoleCheck, now time.Time) error {
	err := p.verdict(addr, now)
	if err == nil {
		p.noteProgress(p.servers[addr].position, c.MaxLag, now)
		p.recordDirectory(p.servers[addr], now)
		p.recordLead(p.servers[addr], now)
	}
	if c.Want == Primary {
		return err
	}
	serves := p.record.fence(addr).Kind != Replaced
	return &RoleError{reason: "is the primary, not a replica", Serves: serves, standby: Primary}
}

// sentinelVerdict returns nil if the Sentinels have named a server as the master.
func (p *Peers) sentinelVerdict(addr netip.AddrPort) error {
	switch master := p.master(); {
	case master == nil:
		return fmt.Errorf("%w: no Sentinel has named the master of %s%s", errRoleUnknown, p.sentinel.Master, p.sentinelTrouble())
	case !slices.Contains(master, addr):
		return &RoleError{reason: fmt.Sprintf("says that it is the master, but Sentinel has named %s", master[0])}
	}
	return nil
}

// details returns the role and the lag of a server, and advice for the operator.
func (p *Peers) details(addr netip.AddrPort) details {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	switch {
	case s == nil || !s.answered || s.gone:
		return details{}
	case s.eligible() && s.screening.blocked:
		return details{role: s.role, warning: "a state transfer or a backup lock may block writes, but no other server is synced"}
	case !s.eligible():
		return details{role: s.role, warning: s.warning}
	case s.claims || s.everywhere:
		return details{role: Primary, warning: s.warning}
	}
	return details{role: Replica, lag: s.behind, warning: s.warning}
}
