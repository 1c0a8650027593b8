package topology

import (
	"slices"

	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

// backendAfterMove returns the pool and backend in which a session continues, or nil if the session keeps its
// backend. pools belong to its new service. Event loops call it while the control goroutine waits.
func (a *applier) backendAfterMove(old *upstream.Backend, pools []*upstream.Pool) (*upstream.Pool, *upstream.Backend) {
	from := a.t.pools[plan.ParseServiceKey(old.Key().Service)]
	if from == nil || slices.Contains(pools, from.live) {
		return nil, nil
	}
	for _, live := range pools {
		p := a.t.pools[plan.ParseServiceKey(live.Service())]
		b := p.find(old.Addr())
		if b == nil || (len(pools) > 1 && p.wantsPrimary != from.wantsPrimary) {
			continue
		}
		if b.live.Health() == upstream.Down || (p.usesOneServer() && p.isOther(a.t.primaries.Record(p.service), b)) {
			continue
		}
		if b.check.Role() != "" && b.live.Health() == upstream.Unknown {
			// The former check may have a result that is not applied yet, and the session must not escape that result.
			if former := from.find(old.Addr()); former != nil && former.lastStatus().Demoted() {
				continue
			}
			b.ProbeNow() // with many servers, the first probe would be seconds away
		}
		return live, b.live
	}
	return nil, nil
}
