package topology

import (
	"context"
	"time"

	"github.com/weirlb/weir/health"
)

// followReplication updates a pool when the replication of a backend breaks or recovers. Call it before the checker runs.
func followReplication(ctx context.Context, m *HealthMonitor, p *Pool, b *Backend, checker *health.Checker) {
	checker.OnReplication(func(s health.Status) {
		m.loop.Do(ctx, func() {
			if m.pools[p.service] == p {
				p.update(time.Now())
			}
		})
		if fault := s.Replication.Fault; fault != "" {
			m.log.backendLog(b).Warn("replication is interrupted", "cause", fault)
		} else if s.Replication.Connected {
			m.log.backendLog(b).Info("replication has resumed")
		}
	})
}

// The values of upstream.Status.LastResort, from the best replica to the worst. When the primary fails, the replication of
// all replicas is broken, but their data still differ.
const (
	replicating = iota
	brokenLast
	brokenEarlier
	neverSynced
)

// sameEvent is how far apart the checks may notice that replicas have lost the same primary.
const sameEvent = 10 * time.Second

// rankReplicas makes last resorts of the backends whose replication is broken, and of failing name servers.
func rankReplicas(backends []*Backend) {
	var latest time.Time
	for _, b := range backends {
		if r := b.lastStatus().Replication; !r.NeverSynced && r.Since.After(latest) {
			latest = r.Since
		}
	}
	for _, b := range backends {
		rank := replicaRank(b.lastStatus().Replication, latest)
		if b.failsQueries {
			rank = brokenLast
		}
		b.live.SetLastResort(rank)
	}
}

// replicaRank ranks a replica. latest is when the replication of any replica last broke.
func replicaRank(r health.Replication, latest time.Time) int {
	switch {
	case r.Fault == "":
		return replicating
	case r.NeverSynced:
		return neverSynced
	case latest.Sub(r.Since) > sameEvent:
		return brokenEarlier
	}
	return brokenLast
}
