package health

import (
	"maps"
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/health/internal/eligibility"
)

// Before each election, package eligibility screens the servers. This file passes it the evidence and applies its
// verdicts. All functions here require the lock.

// farOlder is how much of the primary's work a promoted server must lack to count as outdated.
const farOlder = 5 * time.Second

// evidence is what a server reports about its data and its group. Zero values mean unknown.
type evidence struct {
	identity uint64 // see DataIdentity.ID
	forkedAt uint64 // PostgreSQL, Redis: the position at which it was promoted

	instance       uint64 // MySQL, Galera: identifies the server
	transactions   uint64 // MySQL: number of GTIDs; Galera: number of the last commit
	sourceInstance uint64 // MySQL: the instance that it replicates from
	standalone     bool   // MySQL: it has no source

	redo redoRange // MariaDB

	outside  bool // see eligibility.Server
	minority bool // see eligibility.Server
	members  int  // see eligibility.Server
	donor    bool // Galera: a state transfer or a backup lock may block it
	waiting  bool // Galera: statements, or the commits of other members, are pending
}

// screening is what the screening remembers about a server.
type screening struct {
	verdict   eligibility.Verdict
	since     time.Time // see eligibility.Server.Since
	seen      time.Time // start of the probe of its last response
	moved     time.Time // when it was first seen at its position
	following time.Time // see eligibility.Server.Following
	pause     pause
	redo      redoHistory
	blocked   bool       // see eligibility.Server.Blocked
	verified  bool       // it has been a replica or the primary since its data may last have been replaced
	split     bool       // its last response had the verdict eligibility.Split
	outdated  bool       // it was fenced because of eligibility.Outdated
	trail     []progress // its latest positions, one a second
}

// pause is a period in which a Galera donor commits nothing.
type pause struct {
	since        time.Time // zero = the server is no donor
	transactions uint64
	waited       bool // work has been pending
}

// note records a response. last is the previous response.
func (c *screening) note(last standing, o observation) {
	st := o.standing
	changed := st.role != last.role || st.lineage != last.lineage
	if changed || st.session != last.session || st.members != last.members {
		c.since = o.end
	}
	if changed || st.position < last.position {
		c.outdated = false
		c.trail = nil
	}
	if st.position != last.position {
		c.moved = o.end
	}
	c.noteDonor(o)
	switch {
	case !st.follows() || st.broken != "":
		c.following = time.Time{}
	case c.following.IsZero():
		c.following = o.end
	}
	sameData := st.session == last.session || sameProcess(last, st, c.seen) || c.redo.continues(last, st)
	c.redo.note(last, st, sameData)
	c.verified = st.follows() || (c.verified && sameData)
	c.seen = o.start
	if n := len(c.trail); n == 0 || o.end.Sub(c.trail[n-1].at) >= time.Second {
		c.trail = append(c.trail, progress{o.end, st.position})
	}
	for len(c.trail) > 1 && o.end.Sub(c.trail[1].at) > 2*farOlder {
		c.trail = slices.Delete(c.trail, 0, 1)
	}
}

// sameProcess reports whether a server's uptime shows that it has kept running since a response, which it gave at seen.
func sameProcess(last, next standing, seen time.Time) bool {
	const rounding, drift = 2 * time.Second, 10 * time.Second
	if next.started.IsZero() || next.id != last.id || next.instance != last.instance {
		return false
	}
	return seen.Sub(next.started) > rounding && next.started.Sub(last.started).Abs() < drift
}

// noteDonor finds out whether a server is a blocked donor.
func (c *screening) noteDonor(o observation) {
	st := o.standing
	switch {
	case !st.donor:
		c.pause = pause{}
	case c.pause.since.IsZero() || st.transactions != c.pause.transactions:
		c.pause = pause{since: o.start, transactions: st.transactions, waited: st.waiting}
	case st.waiting:
		c.pause.waited = true
	}
	c.blocked = c.pause.waited && o.start.Sub(c.pause.since) > o.detection
}

// retained returns the findings that stay valid when another server becomes the primary or the active server.
func (c *screening) retained() screening {
	return screening{split: c.split, pause: c.pause}
}

// follows reports whether a server receives the changes of another server.
func (st *standing) follows() bool { return st.link == linkUp || st.members > 1 }

func (s *peer) eligible() bool { return s.screening.verdict == eligibility.Eligible }

// farBehind reports whether a promoted server lacks what a primary had written farOlder before the promotion was seen.
// If the primary has not been watched for that long, its first known position counts.
func (s *peer) farBehind(primary *peer) bool {
	if s.parent != 0 && s.parent != primary.lineage.History {
		return false // a Redis master has restarted, so the positions belong to different histories
	}
	var written uint64
	for i, w := range primary.screening.trail {
		if i == 0 || s.screening.since.Sub(w.at) >= farOlder {
			written = w.position
		}
	}
	return s.forkedAt != 0 && s.forkedAt < written
}

// screen updates the identity of the data and the verdicts.
func (p *Peers) screen(now time.Time) {
	p.recordRewind(now)
	addrs := slices.Collect(maps.Keys(p.servers))
	in := p.describe(addrs)
	identity, verdicts := eligibility.Decide(in)
	p.recordIdentity(identity, now)
	for i, verdict := range verdicts {
		s := p.servers[addrs[i]]
		if verdict == eligibility.Outdated { // a fence outlasts the primary and this process
			p.setRecord(p.record.withFence(addrs[i], Rival, s.lineage.claim(), now))
			s.screening.outdated = true
			verdict = eligibility.Eligible
		}
		if verdict == eligibility.LostData && s.responds() { // writes to the wrong data could reach the point
			p.setRestartPoint(s, RestartPoint{}, now)
		}
		if s.responds() && in.Complete {
			s.screening.split = verdict == eligibility.Split
		}
		if verdict == s.screening.verdict {
			continue
		}
		s.screening.verdict = verdict
		if verdict != eligibility.Pending || in.Complete { // otherwise the first probes are still running
			p.probeOthers(netip.AddrPort{}, now)
		}
	}
	p.recordCopies()
}

// decidingRecord returns the record of the service that writes to the servers, or else the service's own record.
func (p *Peers) decidingRecord() PrimaryRecord {
	if p.writer.Addr.IsValid() || p.writer.Data.ID != 0 {
		return p.writer
	}
	return p.record
}

// describe returns the input of the rule.
func (p *Peers) describe(addrs []netip.AddrPort) eligibility.Service {
	r := p.decidingRecord()
	in := eligibility.Service{
		Complete: !p.members.Incomplete && p.probedSince(time.Time{}, nil),
		Identity: r.Data.ID, Fixed: p.writer.Data.ID != 0, Dropped: p.copiesDropped(r),
		Instance: r.Directory.Instance, MinTransactions: r.Directory.MinTransactions,
	}
	removed := r.Addr.IsValid() && r.Addr == p.members.Removed && !p.listed(r.Addr)
	for _, addr := range addrs {
		s := p.servers[addr]
		if in.Identity == 0 && s.identity != 0 && s.identity == s.lineage.System {
			in.Identity = r.Lineage.System // earlier releases recorded PostgreSQL's identity only there
		}
		server := eligibility.Server{
			Listed: p.listed(addr), Responds: s.responds(), Gone: s.gone, Recorded: addr == r.primary(),
			Fenced: r.fence(addr).Kind != Lifted && !removed, WasSplit: s.screening.split, Since: s.screening.since,
			Identity: s.identity, Writable: s.role == Primary, Following: s.screening.following, Source: s.sourceInstance,
			Instance: s.instance, Transactions: s.transactions,
			Unverified: s.standalone && !s.screening.verified && !removed && !p.resumes(s, r),
			Outside:    s.outside, Minority: s.minority, Members: s.members,
			Synced: s.everywhere && s.fault == nil && !s.donor, Blocked: s.screening.blocked,
			Feeds: s.feeds, Behind: p.mayBeOutdated(addr),
		}
		ahead, proven := p.standbyAhead(s)
		server.MayBeRewound = ahead != 0
		server.Rewound = proven || (server.Recorded && r.Directory.Rewound)
		if primary := p.servers[r.primary()]; primary != nil {
			server.Replays = s.replays(primary)
		}
		if s.missed == 0 {
			server.Probed = s.probed
		}
		in.Servers = append(in.Servers, server)
	}
	return in
}

// mayBeOutdated reports whether a server would take over, and is far behind the primary or cannot be compared yet.
func (p *Peers) mayBeOutdated(addr netip.AddrPort) bool {
	s, primary := p.servers[addr], p.servers[p.record.primary()]
	if primary == nil || s.forkedAt == 0 || p.members.Incomplete || !p.succeeds(addr) {
		return false
	}
	return primary.probed.IsZero() || s.farBehind(primary)
}

// refusals explains the verdicts.
var refusals = map[eligibility.Verdict]string{
	eligibility.OtherData: "has other data than the service: it was initialized again, or belongs to another cluster",
	eligibility.Disputed:  "has other data than another server, and nothing shows which data belongs to the service",
	eligibility.LostData:  "has other data than the service: its data directory is empty, replaced or from an older backup",
	eligibility.Outside:   "accepts writes, but is not a member of the service's cluster",
	eligibility.Minority:  "cannot commit, because it cannot reach a majority of its group",
	eligibility.Split:     "is in one of two separate clusters with the same UUID; restart the wrong servers without bootstrapping",
	eligibility.Blocked:   "is blocked by a state transfer or a backup lock, so a synced server is used",
}

// refusal returns the result of the check for a server that is not eligible. It is a conflict if weir primary applies.
func (p *Peers) refusal(s *peer, want Role) error {
	verdict := s.screening.verdict
	err := &RoleError{reason: refusals[verdict]}
	switch verdict {
	case eligibility.Pending:
		return errUndecided
	case eligibility.Split:
		err.OtherData = true
	case eligibility.Blocked:
		err.Serves = want == Replica
	case eligibility.OtherData, eligibility.Disputed, eligibility.LostData, eligibility.Outside:
		err.OtherData = true
		hasRole := s.role == want || s.everywhere
		err.conflict = hasRole && (want == Primary || (s.hasOtherData() && p.writer.Data.ID == 0))
	}
	return err
}
