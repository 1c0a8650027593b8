package election

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/outcome"
	"github.com/weirlb/weir/upstream"
)

// Election compares the servers of one service: which one is the primary (election.go), and how far the replicas are behind (lag.go). The
// zero value is ready to use.
type Election struct {
	mu       sync.Mutex
	servers  map[netip.AddrPort]*peer
	members  Members
	names    directory
	onChange func()    // may be nil
	changed  time.Time // of the last request to probe again; older responses must not be reused
	adopted  time.Time // when another node last changed the primary; probes that began earlier are discarded

	record    PrimaryRecord
	writer    PrimaryRecord    // see FollowWriter
	at        netip.AddrPort   // location of the record's primary; see locate
	primary   netip.AddrPort   // at, or zero if that server is fenced
	writerAt  netip.AddrPort   // location of the writer's primary
	run       uint32           // the running instance at primary; 0 = unknown
	unchecked []netip.AddrPort // addresses that led to that instance when their checkers stopped
	departed  *peer            // the primary, after its checker has stopped; may be nil
	ended     endedHistories   // of the primary
	confirmed bool             // all other servers have been probed since the primary came back
	contested []netip.AddrPort // servers that claim the role while nothing decides between them

	multiWriter bool // see MultiWriter

	written []progress // of the primary, in order of time and position
	asked   time.Time  // when the primary last responded

	sentinel Sentinels              // whose Sentinels are watched; zero = there are none
	named    map[string]Appointment // by Sentinel, with its address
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
	// Entries is the number of configured servers if all of them are addresses or host names, and otherwise 0.
	Entries int
	// Names are the host names and SRV targets.
	Names []ServerName
	// OnlyName is set if a single DNS name yields all servers.
	OnlyName string
	// TTL is how long a name server may cache an answer for OnlyName.
	TTL time.Duration
	// Lookup requests new lookups of the names, and may be nil. It must not block.
	Lookup func()
}

// peer is what is known about one server.
type peer struct {
	Standing           // its last response
	answered bool      // standing is set
	probed   time.Time // start of the last finished probe; zero = none
	heard    time.Time // start of the last probe that returned its role
	missed   int       // consecutive probes without a response
	counted  int       // missed, without extra probes
	gone     bool      // so many that another server may take its place

	occupant  occupant
	sighting  sighting       // as last recorded
	twinOf    netip.AddrPort // zero unless it is a twin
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
	follower  *Follower
	kept      bool // another follower will come
}

// responds reports whether the last probe returned the role of the server.
func (s *peer) responds() bool { return s.answered && s.heard.Equal(s.probed) }

// A Follower wants to know when to probe a server again.
type Follower struct{ Changed func() }

func (s *peer) probeSoon() {
	if s.follower != nil {
		s.follower.Changed()
	}
}

func (p *Election) Join(addr netip.AddrPort, f *Follower) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(addr)
	s.follower, s.kept = f, false
	p.locate()
}

// Keep preserves what is known about a server when its checker stops the next time. Call it if another checker will follow.
func (p *Election) Keep(addr netip.AddrPort) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[addr]; s != nil {
		s.kept = true
	}
}

// Leave forgets a server, unless another follower has taken over or will do so.
func (p *Election) Leave(addr netip.AddrPort, f *Follower) {
	if unwatch := p.removeFollower(addr, f); unwatch != nil {
		unwatch() // waits for goroutines that may need the lock
	}
}

// removeFollower returns the function that stops watching the Sentinels if no follower remains, or else nil.
func (p *Election) removeFollower(addr netip.AddrPort, f *Follower) func() {
	p.mu.Lock()
	defer p.mu.Unlock()
	if s := p.servers[addr]; s != nil && s.follower == f {
		s.follower = nil
		if !s.kept && s.missed == 0 {
			p.recordRestartPoint(s, time.Now())
		}
		if !s.kept && addr == p.at {
			p.departed = s
		}
		if !s.kept {
			p.rememberAddress(addr)
			delete(p.servers, addr)
			p.locate()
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
		p.sentinel, p.unwatch, p.named, p.first = Sentinels{}, nil, nil, nil
	}
	return unwatch
}

func (p *Election) peer(addr netip.AddrPort) *peer {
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
func (p *Election) OnChange(f func()) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.onChange = f
}

// Primary returns the current record.
func (p *Election) Primary() PrimaryRecord {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.record
}

// PrimaryAddr returns the address at which this node finds the recorded primary. It is zero if none is recorded.
func (p *Election) PrimaryAddr() netip.AddrPort {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.at
}

// SetMembers replaces what is known about the servers of the service.
func (p *Election) SetMembers(m Members) {
	p.mu.Lock()
	defer p.mu.Unlock()
	now := time.Now()
	before, waited := p.names, p.awaitsLookup(now)
	completed := p.members.Incomplete && !m.Incomplete
	waited = waited || p.nameHasMoved()
	p.members = m
	p.names = newDirectory(m)
	p.locate()
	renamed := !maps.EqualFunc(before.byAddr, p.names.byAddr, slices.Equal)
	if completed || waited || renamed {
		p.probeOthers(netip.AddrPort{}, now)
	}
}

// Adopt merges a record from a file, an earlier process or another node.
func (p *Election) Adopt(r PrimaryRecord) { p.adopt(r, time.Now()) }

func (p *Election) adopt(r PrimaryRecord, now time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	old, oldAt := p.record, p.at
	p.setRecord(old.Merge(r))
	p.adoptAppointment(old, now)
	// What the servers reported before may predate what the other node has seen, and must not undo it.
	if p.at != oldAt {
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
		if s.claims && addr != p.at && p.fenceIn(old, oldAt, addr).Kind != Lifted && p.fence(addr).Kind == Lifted {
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
		screening: s.screening.retained(), lockout: s.lockout, occupant: s.occupant, sighting: s.sighting,
	}
}

// setRecord replaces the record.
func (p *Election) setRecord(r PrimaryRecord) {
	old := p.record
	if r.Equal(old) {
		return
	}
	p.record = r
	p.ended = p.ended.after(old, r)
	if r.Lineage.System != old.Lineage.System {
		p.written = nil // positions in other data
	}
	if r.Since != old.Since {
		p.departed = nil
	}
	p.locate()
	if p.onChange != nil {
		p.onChange()
	}
}

// addrs returns the addresses of all servers, in order.
func (p *Election) addrs() []netip.AddrPort {
	return slices.SortedFunc(maps.Keys(p.servers), netip.AddrPort.Compare)
}

// probeOthers has all servers but one probed again.
func (p *Election) probeOthers(than netip.AddrPort, now time.Time) {
	p.changed = now
	for addr, s := range p.servers {
		if addr != than {
			s.probeSoon()
		}
	}
}

// Begin registers a probe, which calls interrupt if the server is deposed meanwhile. It returns the earliest time of a usable response.
func (p *Election) Begin(addr netip.AddrPort, interrupt context.CancelFunc) (notBefore time.Time) {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(addr)
	s.interrupt = interrupt
	if s.deposed {
		interrupt()
	}
	return p.changed
}

// DefaultFall is the default number of probes that a server may fail.
const DefaultFall = 3

// Requirement is what a check requires of a server.
type Requirement struct {
	Want   failure.Role
	MaxLag time.Duration // of a replica; 0 = any
	Fall   int           // missed probes until a primary may be replaced
}

// Observation is the outcome of one probe.
type Observation struct {
	Start, End time.Time
	Standing   Standing
	Err        error         // nil = standing is set
	Extra      bool          // a failure does not count toward requirement.Fall
	Rejected   bool          // the server has rejected the last login, though an older session may work
	Detection  time.Duration // how long a fault must last until it may cost sessions
}

// Observe records the outcome of a probe, and returns the result of the check.
func (p *Election) Observe(addr netip.AddrPort, o Observation, c Requirement) error {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.peer(addr)
	s.interrupt = nil
	if s.deposed {
		s.deposed = false
		s.probeSoon()
		if c.Want == failure.Primary && !p.isPrimary(addr) {
			return &failure.RoleError{Reason: "is no longer the primary: the last one elected is " + upstream.Show(p.record.Addr)}
		}
		return failure.ErrUndecided
	}
	if o.Err == nil && o.Standing.Role == failure.Primary && p.needsPositions() {
		o.Err = o.Standing.NoPositions
	}
	switch {
	case errors.Is(o.Err, context.Canceled), failure.IsInconclusive(o.Err):
		return o.Err
	case o.Start.Before(p.adopted):
		return failure.ErrUndecided
	case o.Err != nil:
		p.noteFailure(addr, o, c.Fall)
		p.resolve(o.End)
		if s.lockout.active() && (c.Want == failure.Primary || s.lockout.appointed) {
			return p.judgeLockout(addr, o.Err)
		}
		return s.markStopped(o.Err)
	}
	p.noteResponse(addr, o)
	s.verdict = ""
	p.update(o.End)
	err := p.judge(addr, c, o.End)
	if s.claims {
		s.verdict = fmt.Sprint(p.verdict(addr, o.End))
	}
	p.probeChanged(o.End)
	return err
}

// needsPositions reports whether a listed server is recorded with a timeline. A failed query must not waive that record.
func (p *Election) needsPositions() bool {
	return (p.record.Lineage.Timeline != 0 && p.primaryListed()) ||
		(p.writer.Lineage.Timeline != 0 && p.listed(p.writerAt))
}

// noteFailure records a probe that did not return a role.
func (p *Election) noteFailure(addr netip.AddrPort, o Observation, fall int) {
	s := p.servers[addr]
	s.probed, s.verdict = o.Start, ""
	s.lockout.note(o)
	result := failure.Classify(o.Err)
	if result.RoleUnknown {
		return
	}
	s.missed++
	s.absence.restarted = s.absence.restarted || result.Kind == outcome.Refused || result.Kind == outcome.Stopping
	if !o.Extra {
		s.counted++
	}
	if s.gone = s.gone || s.counted >= fall || !s.answered || result.Declared(); s.gone {
		s.absent = o.Start
	}
	if addr == p.at {
		p.confirmed = false
	}
	if s.missed == 1 {
		p.recordRestartPoint(s, o.End)
	}
	if s.claims && s.missed == 1 {
		p.recordWritten(s, max(s.written(), p.record.Directory.Written), o.End)
		p.probeOthers(addr, o.End) // one of them may have been promoted
	}
}

// noteResponse records the role that a server has reported.
func (p *Election) noteResponse(addr netip.AddrPort, o Observation) {
	s, st := p.servers[addr], o.Standing
	if differ(s.occupant.run, checksum(st.Run)) {
		p.forgetTwins(s)
	}
	s.absence.restarted = s.absence.restarted || p.mayHaveRestarted(s, st)
	if st.NoIdentity && same(s.occupant.run, checksum(st.Run)) { // a running instance keeps its data
		st.Identity, st.Lineage.System, st.NoIdentity = s.Identity, s.Identity, s.NoIdentity || !s.answered
		o.Standing = st
	}
	s.occupant.note(o)
	s.screening.note(s.Standing, o)
	s.lockout.note(o)
	switch {
	case st.Role != failure.Primary || st.Replicates:
		s.promoted = time.Time{}
		s.onlyStopped = false
	case s.answered && s.Session == st.Session && (s.Role != failure.Primary || s.Replicates):
		s.promoted = o.End
		s.onlyStopped = s.Role == failure.Primary
	case s.answered && s.Session == st.Session && st.Parent != 0 && s.Lineage.History != st.Lineage.History:
		s.promoted = o.End // it was a replica between two probes
	case s.Role == failure.Primary && s.Replicates && st.HasSource && o.End.Sub(s.heard) < briefOutage:
		s.onlyStopped = true // while the session was lost
	case s.Lineage.History != st.Lineage.History:
		s.promoted = time.Time{}
	}
	if (s.absence.restarted && s.missed > 0) || s.Lineage.History != st.Lineage.History || s.Replicates != st.Replicates {
		s.tenure = o.End
	}
	if s.claims && (s.missed > 0 || s.Lineage.History != st.Lineage.History || s.Replicates != st.Replicates) {
		s.claims = false // the claim starts again
		p.confirmed = p.confirmed && addr != p.at
		p.probeOthers(addr, o.End)
	}
	s.bypassed = s.ReadOnly && st.ReadOnly && (s.bypassed || st.Transactions > s.Transactions)
	if st.Link == LinkUp {
		s.linked = o.End
	}
	s.Standing, s.answered, s.probed, s.heard, s.missed, s.gone = st, true, o.Start, o.Start, 0, false
	s.counted = 0
	p.locate()
	p.reviewFence(addr, o.End)
}

// judge returns nil if a server that has just responded is what the check requires.
func (p *Election) judge(addr netip.AddrPort, c Requirement, now time.Time) error {
	s := p.servers[addr]
	s.behind = 0
	switch {
	case s.Fault != nil:
		return s.Fault
	case !s.eligible():
		return p.refusal(s, c.Want)
	case s.Everywhere:
		return nil
	case s.claims:
		return p.judgeClaim(addr, c, now)
	case c.Want == failure.Primary && s.Role == failure.Primary && !p.probedSince(time.Time{}, nil):
		return failure.ErrUndecided // the others may show that replication is circular
	case c.Want == failure.Primary:
		_ = p.judgeLag(s, 0, now) // without a limit, it only measures
		reason := "is a replica, not the primary"
		if s.Role == failure.Primary {
			reason += ": it replicates from another server, although read_only is off"
		}
		onlyLocked := p.isPrimary(addr) && s.ReadOnly && !s.bypassed && (!s.Replicates || p.record.Replicates)
		return &failure.RoleError{Reason: reason, Standby: failure.Replica, Responds: onlyLocked}
	}
	return p.judgeLag(s, c.MaxLag, now)
}

// judgeClaim is judge for a server that claims to be the primary.
func (p *Election) judgeClaim(addr netip.AddrPort, c Requirement, now time.Time) error {
	s, err := p.servers[addr], p.verdict(addr, now)
	s.screening.verified = s.screening.verified || err == nil
	if err == nil && !s.isTwin() {
		p.noteProgress(s.Position, c.MaxLag, now)
		p.recordDirectory(s, now)
		p.recordLead(s, now)
	}
	if c.Want == failure.Primary {
		return err
	}
	serves := p.fence(addr).Kind != Replaced
	return &failure.RoleError{Reason: "is the primary, not a replica", Serves: serves, Standby: failure.Primary}
}

// sentinelVerdict returns nil if the Sentinels have named a server as the master.
func (p *Election) sentinelVerdict(addr netip.AddrPort) error {
	switch master := p.master(); {
	case master == nil:
		return fmt.Errorf("%w: no Sentinel has named the master of %s%s", failure.ErrRoleUnknown, p.sentinel.Master, p.sentinelTrouble())
	case !slices.Contains(master, addr):
		return &failure.RoleError{Reason: fmt.Sprintf("says that it is the master, but Sentinel has named %s", master[0])}
	}
	return nil
}

// ServerReport is what an election knows about a server, for operators.
type ServerReport struct {
	Role    failure.Role
	Lag     time.Duration
	Warning string
}

// Report returns the role and the lag of a server, and advice for the operator.
func (p *Election) Report(addr netip.AddrPort) ServerReport {
	p.mu.Lock()
	defer p.mu.Unlock()
	s := p.servers[addr]
	switch {
	case s == nil || !s.answered || s.gone:
		return ServerReport{}
	case s.eligible() && s.screening.blocked:
		return ServerReport{Role: s.Role, Warning: "a state transfer or a backup lock may block writes, but no other server is synced"}
	case !s.eligible():
		return ServerReport{Role: s.Role, Warning: s.Warning}
	case s.claims || s.Everywhere:
		return ServerReport{Role: failure.Primary, Warning: s.Warning}
	}
	return ServerReport{Role: failure.Replica, Lag: s.behind, Warning: s.Warning}
}
