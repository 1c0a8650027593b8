package topology

import (
	"net/netip"
	"slices"
	"time"

	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/upstream"
)

// A drain of the active server is a switchover, because two servers must not have sessions at the same time. New
// clients wait while the open sessions finish.

// DrainSwitchesOver reports whether a server is the active one, and another server can take over.
func (p *Pool) DrainSwitchesOver(addr netip.AddrPort) bool {
	o := p.Options()
	return o.ActiveStandby && o.Active != nil && o.Active.Addr() == addr &&
		slices.ContainsFunc(p.backends, func(b *Backend) bool { return canTakeOver(b.live, o.Active) })
}

// AwaitsDrain reports whether the active server is drained, and another server takes over when its sessions have ended.
func (v *PoolView) AwaitsDrain() bool {
	o := v.Options()
	return o.Active != nil && !o.Switching && o.Active.Status().Draining &&
		slices.ContainsFunc(v.Backends(), func(b *upstream.Backend) bool { return canTakeOver(b, o.Active) })
}

func canTakeOver(b, active *upstream.Backend) bool {
	s := b.Status()
	return s.Addr != active.Addr() && !s.Draining && s.Weight > 0 && s.Health != upstream.Down
}

// SwitchoverWait returns how long the sessions of the active server may continue in a drain over a period. The rest of
// holdFor is for the switchover itself.
func (p *Pool) SwitchoverWait(over time.Duration) time.Duration {
	return min(over, p.Options().HoldFor*7/10)
}

// SwitchoverDeadline returns until when the sessions of a drained active server may continue, or zero.
func (p *Pool) SwitchoverDeadline(overrides *cluster.OperatorOrders, addr netip.AddrPort, now time.Time) (end time.Time) {
	for _, o := range overrides.Order(p.service.String(), addr).By {
		if o.Within > 0 {
			end = control.Earlier(end, o.Given(now).Add(p.SwitchoverWait(time.Duration(o.Within)*time.Second)))
		}
	}
	return end
}
