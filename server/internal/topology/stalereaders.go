package topology

import (
	"cmp"
	"slices"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// A connection pool would read old data from a stale replica indefinitely, so idle sessions leave such a replica while
// a better server is usable.

const (
	// staleReviewInterval is no round number, or each review could coincide with the query of a client that polls.
	staleReviewInterval = 830 * time.Millisecond
	// staleSteps is the number of reviews over which the idle sessions are closed.
	staleSteps = 12
	// staleSettle is how long a replica must be stale, with a better server usable. A brief lag closes nothing, and the
	// checks need time to notice that the better server has failed.
	staleSettle = 10 * time.Second
	// reconnectGrace is how long a replica may take to follow a usable primary. MySQL retries once a minute.
	reconnectGrace = 90 * time.Second
	// paceGrace is how long an unlisted replica and the listed replicas may take to reach each other's position.
	paceGrace = 20 * time.Second
)

// staleReaders tracks the replicas of a pool that may be stale.
type staleReaders struct {
	due      time.Time // of the next review; zero if all replicas are current
	replicas map[*Backend]*staleReplica
}

// staleReplica is a replica that is down, broken or unlisted.
type staleReplica struct {
	aloneAt  time.Time // when no better server was last usable
	overdue  bool      // its replication has stayed broken for reconnectGrace
	since    time.Time // since when it is stale, with a better server usable; zero = it is not
	step     int       // sessions to close in each review; 0 = they stay
	recorded uint64    // the backend's total of connections at the latest event

	goal      uint64 // the position that an unlisted replica and the listed replicas must both reach
	goalSince time.Time
}

// replicaEvidence is what decides whether a replica is stale.
type replicaEvidence struct {
	check    health.Status
	maxLag   time.Duration
	better   bool                 // a better server is usable
	unlisted bool                 // DNS omits it
	listed   []health.Replication // of the listed replicas that work; only for an unlisted replica
}

// judge returns why the idle sessions must leave the replica now, or "". The cause continues "the server, which".
func (r *staleReplica) judge(e *replicaEvidence, now time.Time) string {
	if !e.better {
		r.aloneAt = now
	}
	cause := r.staleness(e, now)
	if cause == "" || !e.better {
		r.since = time.Time{}
		return ""
	}
	if r.since = cmp.Or(r.since, now); now.Sub(r.since) < staleSettle {
		return ""
	}
	return cause
}

func (r *staleReplica) staleness(e *replicaEvidence, now time.Time) string {
	own := e.check.Replication
	var broken time.Duration // an outage of the primary does not count
	if own.Fault != "" {
		broken = now.Sub(control.Later(own.Since, r.aloneAt))
	}
	r.overdue = own.Fault != "" && (r.overdue || broken >= reconnectGrace-staleSettle)
	excluded := e.check.Outcome.Readable // it fails its check, but serves its sessions
	switch {
	case e.unlisted && (excluded || r.diverges(own, e.listed, now)):
		return omitted + ", and which may lack the data of the listed servers"
	case excluded && e.maxLag > 0 && max(e.check.Lag, broken) > e.maxLag:
		return "is more than maxLag behind"
	case r.overdue:
		return "has broken replication"
	}
	return ""
}

// diverges reports whether a replica receives other changes than the listed replicas, as a clone does after a move.
func (r *staleReplica) diverges(own health.Replication, listed []health.Replication, now time.Time) bool {
	var theirs uint64
	sameSource, otherSource := false, false
	for _, l := range listed {
		theirs = max(theirs, cmp.Or(l.Position, l.Transactions))
		sameSource = sameSource || l.Source == own.Source
		otherSource = otherSource || (l.Source != 0 && own.Source != 0)
	}
	ours := cmp.Or(own.Position, own.Transactions)
	if ours == 0 || theirs == 0 {
		r.goal = 0
		return otherSource && !sameSource
	}
	if min(ours, theirs) >= r.goal {
		r.goal, r.goalSince = max(ours, theirs), now
	}
	return now.Sub(r.goalSince) > paceGrace
}

// wantsReplica reports whether a check, which may be nil, has role: replica.
func wantsReplica(c *plan.HealthCheck) bool { return c != nil && c.Params.Role.Want == health.Replica }

// mayBeStale reports whether a backend of a pool of replicas needs reviews.
func (b *Backend) mayBeStale() bool {
	status, check := b.live.Status(), b.lastStatus()
	lags := check.Outcome.Readable && !check.Standby
	return status.Unlisted || check.Replication.Fault != "" ||
		(status.Health == upstream.Down && !check.Standby && (lags || b.live.Active() > 0))
}

// watchReplicas starts the reviews if one of some backends needs them.
func (p *Pool) watchReplicas(backends []*Backend, now time.Time) {
	needsReview := func(b *Backend) bool { return wantsReplica(b.check) && b.mayBeStale() }
	if p.staleReaders.due.IsZero() && slices.ContainsFunc(backends, needsReview) {
		p.staleReaders.due = now
		p.schedule()
	}
}

// reviewStaleReaders reviews all pools together, because that takes a scan of all services and all connections.
func reviewStaleReaders(t *Topology, now time.Time) {
	var pools []*Pool
	for p := range t.timedPools {
		if !p.staleReaders.due.IsZero() {
			pools = append(pools, p)
		}
	}
	if !slices.ContainsFunc(pools, func(p *Pool) bool { return !now.Before(p.staleReaders.due) }) {
		return
	}
	better := make(map[*upstream.Pool]bool)
	for key, c := range t.choosers {
		if key.Protocol != plan.TCP || !upstream.HasPreferred(c) {
			continue
		}
		if all := upstream.Pools(c); !slices.ContainsFunc(all, (*upstream.Pool).Held) {
			for _, p := range all {
				better[p] = true
			}
		}
	}
	rules := make(map[*upstream.Backend]l4.IdleRule)
	for _, p := range pools {
		p.trackReplicas(t.drains.Unlisted(p.service), now)
		for b, r := range p.staleReaders.replicas {
			cause := r.judge(p.replicaEvidence(b, better[p.live]), now)
			if limit := r.leave(b, cause, &t.closer.log); limit > 0 {
				rules[b.live] = l4.IdleRule{
					Limit: limit, Postgres: b.check.Kind == "postgres" || b.check.Kind == "patroni", MySQL: b.check.Kind == "mysql",
					InTransaction: b.lastStatus().Replication.InTransaction,
				}
			}
		}
	}
	if len(rules) > 0 {
		t.closer.relay.CloseIdle(rules)
	}
}

// trackReplicas updates the set of replicas to review. With onUnhealthy: keep, it is empty.
func (p *Pool) trackReplicas(unlisted []*Backend, now time.Time) {
	before := p.staleReaders.replicas
	p.staleReaders = staleReaders{replicas: make(map[*Backend]*staleReplica)}
	for _, b := range slices.Concat(p.backends, unlisted) {
		if p.Options().CloseOnDown && wantsReplica(b.check) && b.mayBeStale() {
			p.staleReaders.replicas[b] = cmp.Or(before[b], new(staleReplica))
			p.staleReaders.due = now.Add(staleReviewInterval)
			delete(before, b)
		}
	}
	for b := range before {
		b.stale.Store(false)
	}
}

func (p *Pool) replicaEvidence(b *Backend, better bool) *replicaEvidence {
	e := &replicaEvidence{
		check: b.lastStatus(), maxLag: b.check.Params.Role.MaxLag, better: better, unlisted: b.live.Status().Unlisted,
	}
	if !e.unlisted {
		return e
	}
	for _, other := range p.backends {
		if r := other.lastStatus().Replication; other.live.Health() == upstream.Up && r.Fault == "" {
			e.listed = append(e.listed, r)
		}
	}
	return e
}

// leave returns how many idle sessions of a replica to close now. cause is the result of judge.
func (r *staleReplica) leave(b *Backend, cause string, log *closeLog) int {
	b.stale.Store(cause != "")
	stats := b.live.Stats()
	if cause == "" || stats.Active <= 0 {
		r.step = 0
		return 0
	}
	if r.step == 0 || r.recorded != stats.Connections {
		r.recorded = stats.Connections
		log.closingIdle(b, cause)
	}
	r.step = max(r.step, int(stats.Active+staleSteps-1)/staleSteps)
	return r.step
}

// StaleSessions returns how many sessions remain on a replica that idle sessions leave.
func (b BackendView) StaleSessions() int64 {
	if b.stale == nil || !b.stale.Load() {
		return 0
	}
	return b.Backend.Active()
}
