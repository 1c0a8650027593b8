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
