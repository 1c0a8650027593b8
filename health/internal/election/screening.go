package election

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/eligibility"
	"github.com/weirlb/weir/health/internal/failure"
)

// Before each election, package eligibility screens the servers. This file passes it the evidence and applies its
// verdicts.

// farOlder is how much of the primary's work a promoted server must lack to count as outdated.
const farOlder = 5 * time.Second

// Evidence is what a server reports about its data and its group. Zero values mean unknown.
type Evidence struct {
	Identity uint64 // see DataIdentity.ID
	ForkedAt uint64 // PostgreSQL, Redis: the position at which it was promoted

	Instance       uint64 // MySQL, Galera: identifies the server
	Transactions   uint64 // MySQL: number of GTIDs; Galera: number of the last commit
	SourceInstance uint64 // MySQL: the instance that it replicates from
	Standalone     bool   // MySQL: it has no source

	Redo RedoRange // MariaDB

	Outside  bool // see eligibility.Server
	Minority bool // see eligibility.Server
	Members  int  // see eligibility.Server
	Donor    bool // Galera: a state transfer or a backup lock may block it
	Waiting  bool // Galera: statements, or the commits of other members, are pending
}

// screening is what the screening remembers about a server.
type screening struct {
	Verdict   eligibility.Verdict
	Since     time.Time // see eligibility.Server.Since
	Seen      time.Time // start of the probe of its last response
	Moved     time.Time // when it was first seen at its position
	Following time.Time // see eligibility.Server.Following
	Pause     pause
	Redo      redoHistory
	Blocked   bool       // see eligibility.Server.Blocked
	Verified  bool       // it has been a replica or the primary since its data may last have been replaced
	Split     bool       // its last response had the verdict eligibility.Split
	Outdated  bool       // it was fenced because of eligibility.Outdated
	Trail     []progress // its latest positions, one a second
}

// pause is a period in which a Galera donor commits nothing.
type pause struct {
	Since        time.Time // zero = the server is no donor
	Transactions uint64
	Waited       bool // work has been pending
}

// note records a response. last is the previous response.
func (c *screening) note(last Standing, o Observation) {
	st := o.Standing
	changed := st.Role != last.Role || st.Lineage != last.Lineage
	if changed || st.Session != last.Session || st.Members != last.Members {
		c.Since = o.End
	}
	if changed || st.Position < last.Position {
		c.Outdated = false
		c.Trail = nil
	}
	if st.Position != last.Position {
		c.Moved = o.End
	}
	c.noteDonor(o)
	switch {
	case !st.follows() || st.Broken != "":
		c.Following = time.Time{}
	case c.Following.IsZero():
		c.Following = o.End
	}
	sameData := st.Session == last.Session || sameProcess(last, st, c.Seen) || c.Redo.continues(last, st)
	c.Redo.note(last, st, sameData)
	c.Verified = st.follows() || (c.Verified && sameData)
	c.Seen = o.Start
	if n := len(c.Trail); n == 0 || o.End.Sub(c.Trail[n-1].At) >= time.Second {
		c.Trail = append(c.Trail, progress{o.End, st.Position})
	}
	for len(c.Trail) > 1 && o.End.Sub(c.Trail[1].At) > 2*farOlder {
		c.Trail = slices.Delete(c.Trail, 0, 1)
	}
}

// sameProcess reports whether a server's uptime shows that it has kept running since a response, which it gave at seen.
func sameProcess(last, next Standing, seen time.Time) bool {
	const rounding, drift = 2 * time.Second, 10 * time.Second
	if next.Started.IsZero() || next.ID != last.ID || next.Instance != last.Instance {
		return false
	}
	return seen.Sub(next.Started) > rounding && next.Started.Sub(last.Started).Abs() < drift
}

// noteDonor finds out whether a server is a blocked donor.
func (c *screening) noteDonor(o Observation) {
	st := o.Standing
	switch {
	case !st.Donor:
		c.Pause = pause{}
	case c.Pause.Since.IsZero() || st.Transactions != c.Pause.Transactions:
		c.Pause = pause{Since: o.Start, Transactions: st.Transactions, Waited: st.Waiting}
	case st.Waiting:
		c.Pause.Waited = true
	}
	c.Blocked = c.Pause.Waited && o.Start.Sub(c.Pause.Since) > o.Detection
}

// retained returns the findings that stay valid when another server becomes the primary or the active server.
func (c *screening) retained() screening {
	return screening{Split: c.Split, Pause: c.Pause}
}

func (s *peer) eligible() bool { return s.Screening.Verdict == eligibility.Eligible }

// farBehind reports whether a promoted server lacks what a primary had written farOlder before the promotion was seen.
// If the primary has not been watched for that long, its first known position counts.
func (s *peer) farBehind(primary *peer) bool {
	if s.Parent != 0 && s.Parent != primary.Lineage.History {
		return false // a Redis master has restarted, so the positions belong to different histories
	}
	var written uint64
	for i, w := range primary.Screening.Trail {
		if i == 0 || s.Screening.Since.Sub(w.At) >= farOlder {
			written = w.Position
		}
	}
	return s.ForkedAt != 0 && s.ForkedAt < written
}

// screen updates the identity of the data and the verdicts.
func (p *core) screen(now time.Time) {
	p.recordRewind(now)
	addrs := slices.DeleteFunc(p.addrs(), func(addr netip.AddrPort) bool { return p.Servers[addr].isTwin() })
	in := p.describe(addrs)
	identity, verdicts := eligibility.Decide(in)
	p.recordIdentity(identity, now)
	for i, verdict := range verdicts {
		s := p.Servers[addrs[i]]
		if verdict == eligibility.Outdated { // a fence outlasts the primary and this process
			p.setFence(addrs[i], Rival, now)
			s.Screening.Outdated = true
			verdict = eligibility.Eligible
		}
		if verdict == eligibility.LostData && s.responds() { // writes to the wrong data could reach the point
			p.setRestartPoint(s, RestartPoint{}, now)
		}
		if s.responds() && in.Complete {
			s.Screening.Split = verdict == eligibility.Split
		}
		if verdict == s.Screening.Verdict {
			continue
		}
		s.Screening.Verdict = verdict
		if verdict != eligibility.Pending || in.Complete { // otherwise the first probes are still running
			p.probeOthers(netip.AddrPort{}, now)
		}
	}
	p.screenTwins()
	p.recordCopies()
}

// decidingRecord returns the record of the service that writes to the servers, or else the service's own record,
// and the location of its primary.
func (p *core) decidingRecord() (r PrimaryRecord, at netip.AddrPort) {
	if p.Writer.Addr.IsValid() || p.Writer.Data.ID != 0 {
		return p.Writer, p.WriterAt
	}
	return p.Record, p.At
}

// describe returns the input of the rule.
func (p *core) describe(addrs []netip.AddrPort) eligibility.Service {
	r, at := p.decidingRecord()
	recorded := r.unlessFenced(at)
	in := eligibility.Service{
		Complete: !p.members.Incomplete && p.probedSince(time.Time{}, nil),
		Identity: r.Data.ID, Fixed: p.Writer.Data.ID != 0, Dropped: p.copiesDropped(r, at),
		Instance: r.Directory.Instance, MinTransactions: r.Directory.MinTransactions,
	}
	removed := p.isRemoved(r, at)
	for _, addr := range addrs {
		s := p.Servers[addr]
		server := eligibility.Server{
			Listed: p.listed(addr), Responds: s.responds(), Gone: s.Gone, Recorded: addr == recorded,
			Fenced: p.fenceIn(r, at, addr).Kind != Lifted && !removed, WasSplit: s.Screening.Split, Since: s.Screening.Since,
			Identity: s.Identity, Writable: s.Role == failure.Primary, Following: s.Screening.Following, Source: s.SourceInstance,
			Instance: s.Instance, Transactions: s.Transactions,
			Unverified: s.Standalone && !s.Screening.Verified && !removed && (addr != recorded || !s.resumes(r)),
			Outside:    s.Outside, Minority: s.Minority, Members: s.Members,
			Synced: s.Everywhere && s.Fault == nil && !s.Donor, Blocked: s.Screening.Blocked,
			Hidden: s.NoIdentity && (addr != recorded || !same(r.Server.Run, s.Occupant.Run)),
			Feeds:  s.Feeds, Behind: p.mayBeOutdated(addr),
		}
		ahead, proven := p.standbyAhead(s)
		server.MayBeRewound = ahead != 0
		server.Rewound = proven || (server.Recorded && (r.Directory.Rewound || r.Lineage.Follows(s.Lineage)))
		if primary := p.Servers[recorded]; primary != nil {
			server.Replays = s.replays(primary)
		}
		if s.Missed == 0 {
			server.Probed = s.Probed
		}
		in.Servers = append(in.Servers, server)
	}
	return in
}

// mayBeOutdated reports whether a server would take over, and is far behind the primary or cannot be compared yet.
func (p *core) mayBeOutdated(addr netip.AddrPort) bool {
	s, primary := p.Servers[addr], p.Servers[p.Primary]
	if primary == nil || s.ForkedAt == 0 || p.members.Incomplete || !p.succeeds(addr) {
		return false
	}
	return primary.Probed.IsZero() || s.farBehind(primary)
}

// refusals explains the verdicts.
var refusals = map[eligibility.Verdict]string{
	eligibility.OtherData:    "has other data than the service: it was initialized again, or belongs to another cluster",
	eligibility.Disputed:     "has other data than another server, and nothing shows which data belongs to the service",
	eligibility.Unidentified: "may have other data than the service: it refuses the query for its identity",
	eligibility.LostData:     "has other data than the service: its data directory is empty, replaced or from an older backup",
	eligibility.Outside:      "accepts writes, but is not a member of the service's cluster",
	eligibility.Minority:     "cannot commit, because it cannot reach a majority of its group",
	eligibility.Split:        "is in one of two separate clusters with the same UUID; back up the wrong servers, and restart them without bootstrapping",
	eligibility.Blocked:      "is blocked by a state transfer or a backup lock, so a synced server is used",
}

// refusal returns the result of the check for a server that is not eligible. It is a conflict if weir primary applies.
func (p *core) refusal(s *peer, want failure.Role) error {
	verdict := s.Screening.Verdict
	err := &failure.RoleError{Reason: refusals[verdict]}
	switch verdict {
	case eligibility.Pending:
		return failure.ErrUndecided
	case eligibility.Split:
		err.OtherData = true
	case eligibility.Blocked:
		err.Serves = want == failure.Replica
	case eligibility.OtherData, eligibility.Disputed, eligibility.Unidentified, eligibility.LostData,
		eligibility.Outside:
		err.OtherData = true
		hasRole := s.Role == want || s.Everywhere
		err.Conflict = hasRole && (want == failure.Primary || (s.hasOtherData() && p.Writer.Data.ID == 0))
	}
	return err
}
