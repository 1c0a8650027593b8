package kernel

import (
	"context"
	"log/slog"
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// During an upgrade, the sweeper knows no virtual IPs, but the flows to a failed server still end.
func TestClientsOfAllAddressesAreSwept(t *testing.T) {
	virtual := netip.MustParseAddr("192.0.2.200")
	p, err := plan.Compile(new(plan.CustomMiddlewares), parttest.Parse(t, "engine: { loops: 1 }"), nil)
	if err != nil {
		t.Fatal(err)
	}
	p.VirtualIPs = []vip.Address{{IP: virtual}}
	k := newForwarder(t, p)
	client := netip.MustParseAddrPort("192.0.2.1:40000")
	static := netip.MustParseAddrPort("192.0.2.2:80")
	moving := sweep.ClientEnd(netip.AddrPortFrom(virtual, 80), client)
	k.flowLost(sweep.ClientEnd(static, client))
	k.flowLost(moving)
	for _, want := range []sweep.End{{Local: static, Peer: client}, moving} {
		if got := k.sweeper.Export().Lost; !slices.Contains(got, want) {
			t.Errorf("the sweeper has %+v, want also %+v", got, want)
		}
	}
}

// newForwarder returns a forwarder without rules, whose topology has a plan.
func newForwarder(t *testing.T, p *plan.Plan) *Forwarder {
	t.Helper()
	loop := control.NewLoop(slog.New(slog.DiscardHandler), false)
	topo := topology.New(loop)
	k := New(loop, topo, node.New(loop, topo, "test"), "unused")
	err := topo.Open(topology.Options{
		Limits: system.Limits{Loops: 1}, ACME: acme.New(acme.Options{Log: loop.Log}), Offload: k,
		SetLog: func(plan.Log) {}, SetAdminAccess: func(*plan.Plan) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		loop.Close()
		topo.Close()
		topo.CloseLogs(context.Background())
	})
	if _, err := topo.Apply(p, time.Now()); err != nil {
		t.Fatal(err)
	}
	topo.Publish()
	return k
}
