package loadbalancer

import (
	"context"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/weirlb/weir/internal/backoff"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

const (
	reportInterval = time.Second
	// leaderDelay is how long a result must last before the lease's holder reports it. An election takes less time.
	leaderDelay = 5 * time.Second
	// rewriteDelay limits the writes of one result, because they may fail, and the parts of a split cluster disagree.
	rewriteDelay = 30 * time.Second
	// maxReportsPerPass spreads the writes after the failure of a node with many addresses.
	maxReportsPerPass = 50
)

// reporter maintains the condition and the Events that name the announcing nodes. An announcing node reports itself, so a
// failover shows without waiting for the lease. The lease's holder reports all other results.
type reporter struct {
	client  *kubernetes.Client
	options *Options
	leads   *atomic.Bool
	view    atomic.Pointer[View]
	results map[string]*result // by the UID of the Service
}

// result is a condition as this node sees it.
type result struct {
	condition
	service *service
	since   time.Time
	written time.Time
}

// run reports until ctx ends.
func (r *reporter) run(ctx context.Context) {
	for o := r.options; backoff.Sleep(ctx, reportInterval) == nil; {
		v := r.view.Load()
		if v == nil || !v.current || o.Retired() {
			continue
		}
		if names := v.cluster.nodeNames(); names[o.Node] {
			o.RetainNodes(names)
		}
		if all := o.Announcements(); all != nil {
			r.write(ctx, r.due(v, all, time.Now()))
		}
	}
}

// due updates the results, and returns those to write.
func (r *reporter) due(v *View, all map[netip.Addr]Announcement, now time.Time) (due []*result) {
	before := r.results
	r.results = make(map[string]*result, len(before))
	for _, x := range v.assignments {
		c, first := v.announced(x, all)
		res := before[x.Metadata.UID]
		if res == nil || res.condition != c {
			res = &result{condition: c, since: now}
		}
		res.service = x.service
		r.results[x.Metadata.UID] = res

		responsible := first == r.options.Self || (r.leads.Load() && now.Sub(res.since) >= leaderDelay)
		outdated := x.condition(announcedType).Message != c.Message && now.Sub(res.written) >= rewriteDelay
		expiring := c.Status != "True" && now.Sub(res.written) >= repeatInterval
		if responsible && (outdated || expiring) && len(due) < maxReportsPerPass {
			due = append(due, res)
		}
	}
	return due
}

// write leaves it to the writer to show errors, which needs the same permissions.
func (r *reporter) write(ctx context.Context, due []*result) {
	ctx, cancel := context.WithTimeout(ctx, passTimeout)
	defer cancel()
	for _, res := range due {
		s, now := res.service, time.Now()
		status := map[string]any{"conditions": s.withCondition(res.condition, now)}
		applied, err := r.client.WriteStatus(ctx, serviceKind, s, status)
		if ctx.Err() != nil {
			return
		}
		if applied || err != nil { // after a conflict, the next pass has the new revision
			res.written = now
		}
		if applied && res.Reason != noAddressReason {
			_ = createEvent(ctx, r.client, s, event{res.Reason, res.Message, res.Status == "True"}, now)
		}
	}
}
