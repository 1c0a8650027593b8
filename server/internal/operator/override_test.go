package operator

import (
	"net/netip"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
)

var viewed = time.Date(2026, 11, 26, 5, 0, 0, 0, time.UTC)

func TestStandingOrders(t *testing.T) {
	a, b := netip.MustParseAddrPort("10.0.0.1:5432"), netip.MustParseAddrPort("10.0.0.10:5432")
	by := func(node string, ago time.Duration) cluster.Timestamp {
		return cluster.Timestamp{Wall: viewed.Add(-ago).UnixMilli(), Count: 3, Node: node}
	}
	commands := []cluster.OperatorOrder{
		{Target: cluster.Target{Service: "orders", Backend: b}, Aspect: cluster.Drain, On: true, By: "alice", Stamp: by("lb-2", time.Hour)},
		{Target: cluster.Target{Service: "orders", Backend: a}, Aspect: cluster.Drain, Stamp: by("lb-2", 0)},
		{Target: cluster.Target{Service: "dns@udp"}, Aspect: cluster.Drain, On: true, Stamp: by("lb-1", time.Minute)},
		{Target: cluster.Target{Service: "orders", Backend: b}, Aspect: cluster.Weight, On: true, Value: 5, Stamp: by("lb-1", 0)},
		{Target: cluster.Target{Service: "orders", Backend: a}, Aspect: cluster.Weight, On: true, Stamp: by("lb-1", 0)},
		{Target: cluster.Target{Service: "orders"}, Aspect: cluster.Weight, On: true, Value: 2, Stamp: by("lb-3", 0)},
	}
	want := []admin.StandingOrder{
		{Service: "dns", Protocol: "udp", Drained: true, Node: "lb-1", Since: viewed.Add(-time.Minute)},
		{Service: "orders", Protocol: "tcp", Weight: 2, Node: "lb-3", Since: viewed},
		{Service: "orders", Protocol: "tcp", Backend: "10.0.0.1:5432", Node: "lb-1", Since: viewed},
		{Service: "orders", Protocol: "tcp", Backend: "10.0.0.10:5432", Drained: true, By: "alice", Node: "lb-2", Since: viewed.Add(-time.Hour)},
		{Service: "orders", Protocol: "tcp", Backend: "10.0.0.10:5432", Weight: 5, Node: "lb-1", Since: viewed},
	}
	if diff := cmp.Diff(want, activeOverrides(commands, viewed)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	if got := activeOverrides(nil, viewed); got != nil {
		t.Errorf("of none: %v", got)
	}
}

func TestAcks(t *testing.T) {
	acks := cluster.Acks{Holders: []string{"lb-1"}, Missing: []string{"lb-2"}}
	members := []cluster.MemberView{{Name: "lb-1", Self: true}, {Name: "lb-2"}, {Name: "lb-3", State: cluster.MemberFailed}, {Name: "lb-4", State: cluster.MemberLeft}}
	ordered := admin.Ordered{Acked: []string{"lb-1"}, Missing: []string{"lb-2"}, Failed: []string{"lb-3"}, Backends: 3}
	if diff := cmp.Diff(ordered, commandResult(acks, members, 3)); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
