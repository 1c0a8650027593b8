package topology

import (
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

func TestUpgradeKeepsTwoWayPools(t *testing.T) {
	const text = `
entryPoints:
  snmp: { address: "127.0.0.1:0/udp" }
udp:
  routers:
    snmp: { service: snmp }
  services:
    snmp: { loadBalancer: { servers: [ { address: "127.0.0.1:161" } ] } }
`
	start := func(offer *control.Parcel) *Topology {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		topo.Import(offer)
		if _, err := topo.Apply(mustCompile(t, text), time.Now()); err != nil {
			t.Fatal(err)
		}
		topo.Start()
		return topo
	}
	key := plan.UDP.Key("snmp")
	for _, want := range []bool{false, true} {
		offer := &control.Parcel{Stage: control.Offer}
		old := start(offer)
		if want {
			old.pools[key].live.AssumeTwoWay()
		}
		old.Export(offer)
		if got := start(offer).pools[key].live.TwoWay(); got != want {
			t.Errorf("got TwoWay %t, want %t", got, want)
		}
	}
}
