package kernel

import (
	"net/netip"
	"slices"

	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

func newSweeper(k *Forwarder) *sweep.Sweeper {
	flows := func() sweep.Flows {
		if f := k.nat.Load(); f != nil {
			return f
		}
		return nil
	}
	return sweep.New(sweep.Options{Log: k.log, Grid: k.loop.Grid, Broadcast: k.broadcast, Flows: flows})
}

// Sweeper returns the sweeper that closes what lost connections leave behind. It is safe on any goroutine.
func (k *Forwarder) Sweeper() *sweep.Sweeper { return k.sweeper }

// Start implements control.Starter.
func (k *Forwarder) Start() {
	k.topology.Engine().SetSweeper(k.sweeper)
	k.keeper.reconcile()
	k.loop.Go(func() { k.sweeper.Run(k.loop.Context()) })
}

// Export implements control.Part. The rules and the connections stay in the kernel.
func (k *Forwarder) Export(p *control.Parcel) {
	if p.Stage == control.Transfer {
		k.keeper.export(p)
		p.Put("sweep", k.sweeper.Export())
		p.Put("kernelFlows", k.exportCounts())
	}
}

// Import implements control.Part.
func (k *Forwarder) Import(p *control.Parcel) {
	if p.Stage == control.Transfer {
		k.keeper.inherit(p)
		var state sweep.State
		p.Get("sweep", &state)
		k.sweeper.Import(state)
		var counts []flowCount
		p.Get("kernelFlows", &counts)
		k.importCounts(counts)
	}
}

// flowLost passes an end of a deleted flow to the sweeper. It is safe on any goroutine.
func (k *Forwarder) flowLost(e sweep.End) {
	switch presence := k.sweeper.Presence(e.Via); {
	case k.loop.Phase().Replaced(): // the successor gets the same events
	case !e.Server && presence == 0 && !isVirtualIP(k.topology.View().Plan, e.Via):
		// The address does not move. During an upgrade, only the plan knows the virtual IPs.
		k.sweeper.Lost(sweep.End{Local: e.Local, Peer: e.Peer})
	case e.Server && presence != 0 && presence < sweep.Forwarding: // the connection may continue on the owner
		e.Movable = true
		k.sweeper.Lost(e)
	default:
		k.sweeper.Lost(e)
	}
}

// isVirtualIP reports whether a plan, which may be nil, has a virtual IP.
func isVirtualIP(p *plan.Plan, ip netip.Addr) bool {
	return p != nil && slices.ContainsFunc(p.VirtualIPs, func(a vip.Address) bool { return a.Has(ip) })
}
