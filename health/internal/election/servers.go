package election

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/failure"
	"github.com/weirlb/weir/internal/outcome"
	"github.com/weirlb/weir/upstream"
)

// core makes the decisions of an Election. It takes no lock, calls no callback and reads no clock: the time is an
// argument, and what must happen next is left in effects and in each peer's task.
type core struct {
	state
	effects effects

	members  Members // without Lookup
	names    directory
	sentinel Sentinels              // without Client; zero = there are none
	named    map[string]Appointment // by Sentinel
	failed   map[string]error       // by Sentinel, until it responds again

	inherited   map[netip.AddrPort]*peer // the previous process's servers, until they join
	inheritedAt time.Time
}

// state is all that an election has learned. An upgrade passes it on as JSON, so its fields are exported at all levels.
type state struct {
	Servers map[netip.AddrPort]*peer
	Changed time.Time // of the last request to probe again; older responses must not be reused
	Adopted time.Time // when another node last changed the primary; probes that began earlier are discarded

	Record    PrimaryRecord
	Writer    PrimaryRecord    // see Election.FollowWriter
	At        netip.AddrPort   // location of the record's primary; see locate
	Primary   netip.AddrPort   // At, or zero if that server is fenced
	WriterAt  netip.AddrPort   // location of the writer's primary
	Run       uint32           // the primary's running instance; 0 = unknown
	Unchecked []netip.AddrPort // addresses that led to that instance when their checkers stopped
	Departed  *peer            // the primary, after its checker has stopped; may be nil
	Confirmed bool             // all other servers have been probed since the primary came back
	Contested []netip.AddrPort // servers that claim the role while nothing decides between them

	MultiWriter bool // see Election.MultiWriter

	Written []progress // of the primary, in order of time and position
	Asked   time.Time  // when the primary last responded
}

// effects are the requests of the decisions to the owner of the service.
type effects struct {
	changed bool // see Election.OnChange
	lookup  bool // see Members.Lookup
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
	Answered bool      // standing is set
	Probed   time.Time // start of the last finished probe; zero = none
	Heard    time.Time // start of the last probe that returned its role
	Missed   int       // consecutive probes without a response
	Counted  int       // missed, without extra probes
	Gone     bool      // so many that another server may take its place

	Occupant  occupant
	Sighting  sighting       // as last recorded
	TwinOf    netip.AddrPort // zero unless it is a twin
	Screening screening
	Lockout   lockout
	Absence   absence

	Claims      bool      // it claims to be the primary
	Since       time.Time // since when it has done so without interruption
	Absent      time.Time // start of the last probe that found it a replica, or gone
	Promoted    time.Time // when it was seen to change from replica to primary without a restart; zero = it was not
	OnlyStopped bool      // MySQL: it stopped replicating while read_only was already off
	Tenure      time.Time // like since, but a few missed probes are no interruption
	Bypassed    bool      // MySQL: it has committed transactions since read_only was turned on
	WasReplica  bool
	Circular    bool          // it takes part in circular replication
	Linked      time.Time     // when it was last connected to its source
	Behind      time.Duration // as last computed

	task `json:"-"`
}

// task is the part of a peer that concerns its checker in this process.
type task struct {
	checked bool   // it has a checker
	kept    bool   // another checker will follow the current one
	due     bool   // it must be probed again
	deposed bool   // another server has become the primary, and no probe has reported that yet
	result  string // the last one of a server that claims the role; a change causes another probe
	resumed bool   // its last response came to the previous process

	responded bool   // a probe of this process has returned its role
	stranded  uint64 // the last Standing.Stranded
	mustClose bool   // see Election.TakeStranded
}

// responds reports whether the last probe returned the role of the server.
func (s *peer) responds() bool { return s.Answered && s.Heard.Equal(s.Probed) }

func (s *peer) probeSoon() { s.due = true }

// join notes that a server has a checker.
func (p *core) join(addr netip.AddrPort, now time.Time) {
	s := p.peer(addr, now)
	s.checked, s.kept = true, false
	p.locate()
}

// leave forgets a server whose checker has stopped, unless another checker will follow.
func (p *core) leave(addr netip.AddrPort, now time.Time) {
	s := p.Servers[addr]
	s.checked = false
	if s.kept {
		s.kept = false
		return
	}
	if s.Missed == 0 {
		p.recordRestartPoint(s, now)
	}
	if addr == p.At {
		p.Departed = s
	}
	p.rememberAddress(addr)
	delete(p.Servers, addr)
	p.locate()
	if s.Claims {
		p.probeOthers(addr, now)
	}
}

// peer returns the server at an address, which it adds if necessary.
func (p *core) peer(addr netip.AddrPort, now time.Time) *peer {
	if s := p.Servers[addr]; s != nil {
		return s
	}
	s := p.takeInherited(addr, now)
	if s == nil {
		s = new(peer)
		if p.Confirmed {
			s.Absent = now // it joins a service that has a primary
		}
	}
	if p.Servers == nil {
		p.Servers = make(map[netip.AddrPort]*peer)
	}
	p.Servers[addr] = s
	return s
}

// setMembers implements Election.SetMembers.
func (p *core) setMembers(m Members, now time.Time) {
	before, waited := p.names, p.awaitsLookup(now)
	completed := p.members.Incomplete && !m.Incomplete
	waited = waited || p.nameHasMoved()
	p.members = m
	p.names = newDirectory(m)
	p.inheritListed(now)
	p.locate()
	renamed := !maps.EqualFunc(before.byAddr, p.names.byAddr, slices.Equal)
	if completed || waited || renamed {
		p.probeOthers(netip.AddrPort{}, now)
	}
}

// adopt implements Election.Adopt.
func (p *core) adopt(r PrimaryRecord, now time.Time) {
	old, oldAt := p.Record, p.At
	p.setRecord(old.Merge(r))
	p.adoptAppointment(old, now)
	// What the servers reported before may predate what the other node has seen, and must not undo it.
	if p.At != oldAt {
		p.forgetServers()
		p.Adopted, p.Contested, p.Confirmed = now, nil, old.Addr.IsValid() && !p.members.Incomplete
		p.probeOthers(netip.AddrPort{}, now)
		return
	}
	if p.Record.Data.ID != old.Data.ID && old.Data.ID != 0 {
		p.forgetServers()
		p.Adopted = now
		p.probeOthers(netip.AddrPort{}, now)
	}
	for addr, s := range p.Servers {
		if s.Claims && addr != p.At && p.fenceIn(old, oldAt, addr).Kind != Lifted && p.fence(addr).Kind == Lifted {
			s.forget()
			s.Absent, s.WasReplica, p.Adopted = now, true, now
			p.probeOthers(netip.AddrPort{}, now)
		}
	}
	p.resolve(now)
}

// forgetServers drops the results of all probes of all servers.
func (p *core) forgetServers() {
	p.inherited = nil
	for _, s := range p.Servers {
		s.forget()
	}
}

// forget drops the results of all probes.
func (s *peer) forget() {
	*s = peer{
		Linked: s.Linked, task: s.task,
		Screening: s.Screening.retained(), Lockout: s.Lockout, Occupant: s.Occupant, Sighting: s.Sighting,
	}
	s.result = ""
}

// setRecord replaces the record.
func (p *core) setRecord(r PrimaryRecord) {
	old := p.Record
	if r.Equal(old) {
		return
	}
	r.Ended = r.endedAfter(old)
	p.Record = r
	if r.Lineage.System != old.Lineage.System {
		p.Written = nil // positions in other data
	}
	if r.Since != old.Since {
		p.Departed = nil
	}
	p.locate()
	p.effects.changed = true
}

// addrs returns the addresses of all servers, in order.
func (p *core) addrs() []netip.AddrPort {
	return slices.SortedFunc(maps.Keys(p.Servers), netip.AddrPort.Compare)
}

// probeOthers has all servers but one probed again.
func (p *core) probeOthers(than netip.AddrPort, now time.Time) {
	p.Changed = now
	for addr, s := range p.Servers {
		if addr != than {
			s.probeSoon()
		}
	}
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

// observe implements Election.Observe.
func (p *core) observe(addr netip.AddrPort, o Observation, c Requirement) error {
	s := p.peer(addr, o.Start)
	if s.deposed {
		s.deposed = false
		s.probeSoon()
		if c.Want == failure.Primary && !p.isPrimary(addr) {
			return &failure.RoleError{Reason: "is no longer the primary: the last one elected is " + upstream.Show(p.Record.Addr)}
		}
		return failure.ErrUndecided
	}
	if o.Err == nil && o.Standing.Role == failure.Primary && p.needsPositions() {
		o.Err = o.Standing.NoPositions
	}
	switch {
	case errors.Is(o.Err, context.Canceled), failure.IsInconclusive(o.Err):
		return o.Err
	case o.Start.Before(p.Adopted):
		return failure.ErrUndecided
	case o.Err != nil:
		p.noteFailure(addr, o, c.Fall)
		p.resolve(o.End)
		if s.Lockout.active() && (c.Want == failure.Primary || s.Lockout.Appointed) {
			return p.judgeLockout(addr, o.Err)
		}
		return s.markStopped(o.Err)
	}
	p.noteResponse(addr, o)
	s.result = ""
	p.update(o.End)
	err := p.judge(addr, c, o.End)
	if s.Claims {
		s.result = fmt.Sprint(p.verdict(addr, o.End))
	}
	p.probeChanged(o.End)
	return err
}

// needsPositions reports whether a listed server is recorded with a timeline. A failed query must not waive that record.
func (p *core) needsPositions() bool {
	return (p.Record.Lineage.Timeline != 0 && p.primaryListed()) ||
		(p.Writer.Lineage.Timeline != 0 && p.listed(p.WriterAt))
}

// noteFailure records a probe that did not return a role.
func (p *core) noteFailure(addr netip.AddrPort, o Observation, fall int) {
	s := p.Servers[addr]
	s.Probed, s.result = o.Start, ""
	s.Lockout.note(o)
	result := failure.Classify(o.Err)
	if result.RoleUnknown {
		return
	}
	s.Missed++
	s.Absence.Restarted = s.Absence.Restarted || result.Kind == outcome.Refused || result.Kind == outcome.Stopping
	if !o.Extra {
		s.Counted++
	}
	if s.Gone = s.Gone || s.Counted >= fall || !s.Answered || result.Declared(); s.Gone {
		s.Absent = o.Start
	}
	if addr == p.At {
		p.Confirmed = false
	}
	if s.Missed == 1 {
		p.recordRestartPoint(s, o.End)
	}
	if s.Claims && s.Missed == 1 {
		p.recordWritten(s, max(s.written(), p.Record.Directory.Written), o.End)
		p.probeOthers(addr, o.End) // one of them may have been promoted
	}
}

// noteResponse records the role that a server has reported.
func (p *core) noteResponse(addr netip.AddrPort, o Observation) {
	s, st := p.Servers[addr], o.Standing
	s.resume(st)
	p.noteStranded(addr, st.Stranded)
	if differ(s.Occupant.Run, checksum(st.Run)) {
		p.forgetTwins(s)
	}
	s.Absence.Restarted = s.Absence.Restarted || p.mayHaveRestarted(s, st)
	if st.NoIdentity && same(s.Occupant.Run, checksum(st.Run)) { // a running instance keeps its data
		st.Identity, st.Lineage.System, st.NoIdentity = s.Identity, s.Identity, s.NoIdentity || !s.Answered
		o.Standing = st
	}
	s.Occupant.note(o)
	s.Screening.note(s.Standing, o)
	s.Lockout.note(o)
	switch {
	case st.Role != failure.Primary || st.Replicates:
		s.Promoted = time.Time{}
		s.OnlyStopped = false
	case s.Answered && s.Session == st.Session && (s.Role != failure.Primary || s.Replicates):
		s.Promoted = o.End
		s.OnlyStopped = s.Role == failure.Primary
	case s.Answered && s.Session == st.Session && st.Parent != 0 && s.Lineage.History != st.Lineage.History:
		s.Promoted = o.End // it was a replica between two probes
	case s.Role == failure.Primary && s.Replicates && st.HasSource && o.End.Sub(s.Heard) < briefOutage:
		s.OnlyStopped = true // while the session was lost
	case s.Lineage.History != st.Lineage.History:
		s.Promoted = time.Time{}
	}
	if (s.Absence.Restarted && s.Missed > 0) || s.Lineage.History != st.Lineage.History || s.Replicates != st.Replicates {
		s.Tenure = o.End
	}
	if s.Claims && (s.Missed > 0 || s.Lineage.History != st.Lineage.History || s.Replicates != st.Replicates) {
		s.Claims = false // the claim starts again
		p.Confirmed = p.Confirmed && addr != p.At
		p.probeOthers(addr, o.End)
	}
	s.Bypassed = s.ReadOnly && st.ReadOnly && (s.Bypassed || st.Transactions > s.Transactions)
	if st.Link == LinkUp {
		s.Linked = o.End
	}
	s.Standing, s.Answered, s.Probed, s.Heard, s.Missed, s.Gone = st, true, o.Start, o.Start, 0, false
	s.Counted = 0
	p.locate()
	p.reviewFence(addr, o.End)
}

// noteStranded has the sessions at an address closed if they have stayed on a replaced primary. A new or fenced address
// has no such sessions.
func (p *core) noteStranded(addr netip.AddrPort, run uint64) {
	s := p.Servers[addr]
	if run != 0 && run != s.stranded && s.responded && p.fence(addr).Kind == Lifted {
		s.mustClose, p.effects.changed = true, true
	}
	s.stranded, s.responded = run, true
}

// judge returns nil if a server that has just responded is what the check requires.
func (p *core) judge(addr netip.AddrPort, c Requirement, now time.Time) error {
	s := p.Servers[addr]
	s.Behind = 0
	switch {
	case s.Fault != nil:
		return s.Fault
	case !s.eligible():
		return p.refusal(s, c.Want)
	case s.Everywhere:
		return nil
	case s.Claims:
		return p.judgeClaim(addr, c, now)
	case c.Want == failure.Primary && s.Role == failure.Primary && !p.probedSince(time.Time{}, nil):
		return failure.ErrUndecided // the others may show that replication is circular
	case c.Want == failure.Primary:
		_ = p.judgeLag(s, 0, now) // without a limit, it only measures
		reason := "is a replica, not the primary"
		if s.Role == failure.Primary {
			reason += ": it replicates from another server, although read_only is off"
		}
		onlyLocked := p.isPrimary(addr) && s.ReadOnly && !s.Bypassed && (!s.Replicates || p.Record.Replicates)
		return &failure.RoleError{Reason: reason, Standby: failure.Replica, Responds: onlyLocked}
	}
	return p.judgeLag(s, c.MaxLag, now)
}

// judgeClaim is judge for a server that claims to be the primary.
func (p *core) judgeClaim(addr netip.AddrPort, c Requirement, now time.Time) error {
	s, err := p.Servers[addr], p.verdict(addr, now)
	s.Screening.Verified = s.Screening.Verified || err == nil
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
func (p *core) sentinelVerdict(addr netip.AddrPort) error {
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

// report implements Election.Report.
func (p *core) report(addr netip.AddrPort) ServerReport {
	s := p.Servers[addr]
	switch {
	case s == nil || !s.Answered || s.Gone:
		return ServerReport{}
	case s.eligible() && s.Screening.Blocked:
		return ServerReport{Role: s.Role, Warning: "a state transfer or a backup lock may block writes, but no other server is synced"}
	case !s.eligible():
		return ServerReport{Role: s.Role, Warning: s.Warning}
	case s.Claims || s.Everywhere:
		return ServerReport{Role: failure.Primary, Warning: s.Warning}
	}
	return ServerReport{Role: failure.Replica, Lag: s.Behind, Warning: s.Warning}
}
