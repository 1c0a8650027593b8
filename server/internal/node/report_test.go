package node

import (
	"net/netip"
	"reflect"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/cluster"
	"github.com/weirlb/weir/server/internal/plan"
)

var viewed = time.Date(2026, 11, 26, 5, 0, 0, 0, time.UTC)

func TestMemberStates(t *testing.T) {
	addr := netip.MustParseAddrPort
	const ours = 0x5f2e00aa11bb2233
	self := cluster.MemberView{
		Name: "lb-1", Addr: addr("10.0.0.11:7946"), Self: true, Version: "1.2.3", Heard: viewed, Awareness: 1, Configured: true, Config: ours, Generation: 7,
	}
	ofSelf := admin.Member{
		Name: "lb-1", Address: "10.0.0.11:7946", Self: true, State: "alive", Version: "1.2.3", Awareness: 1,
		ConfigHash: "5f2e00aa11bb", Generation: 7, SameConfig: true,
	}
	silent, ofSilent := self, ofSelf
	silent.Configured, silent.Config, silent.Generation = false, 0, 0
	ofSilent.ConfigHash, ofSilent.Generation, ofSilent.SameConfig = "", 0, false
	tests := []struct {
		name  string
		views []cluster.MemberView
		want  []admin.Member
	}{
		{"none", nil, []admin.Member{}},
		{"alone", []cluster.MemberView{self}, []admin.Member{ofSelf}},
		{"like this one", []cluster.MemberView{self, {
			Name: "lb-2", Addr: addr("[2001:db8::2]:7946"), Since: viewed, Heard: viewed.Add(time.Second), Version: "1.2.3",
			RTT: 321 * time.Microsecond, Delay: 4 * time.Millisecond, Configured: true, Config: ours, Generation: 3,
		}}, []admin.Member{ofSelf, {
			Name: "lb-2", Address: "[2001:db8::2]:7946", State: "alive", Since: viewed, LastHeard: viewed.Add(time.Second), Version: "1.2.3",
			RTTSeconds: 0.000321, DelaySeconds: 0.004, ConfigHash: "5f2e00aa11bb", Generation: 3, SameConfig: true,
		}}},
		{"unlike this one", []cluster.MemberView{{
			Name: "a", Addr: addr("10.0.0.1:7946"), Doubt: cluster.MostFailed, Awareness: 3, Configured: true, Config: 0x0c, Generation: 1, Unsaved: true,
		}, self}, []admin.Member{{
			Name: "a", Address: "10.0.0.1:7946", State: "alive", Doubt: "saw most of its backends fail at once", Awareness: 3,
			ConfigHash: "000000000000", Generation: 1, StateUnwritable: true,
		}, ofSelf}},
		{"gone", []cluster.MemberView{
			{Name: "a", Addr: addr("10.0.0.1:7946"), State: cluster.MemberFailed, Since: viewed},
			{Name: "b", Addr: addr("10.0.0.2:7946"), State: cluster.MemberLeft, Since: viewed},
		}, []admin.Member{
			{Name: "a", Address: "10.0.0.1:7946", State: "failed", Since: viewed},
			{Name: "b", Address: "10.0.0.2:7946", State: "left", Since: viewed},
		}},
		{"this one says nothing", []cluster.MemberView{silent, {Name: "lb-2", Addr: addr("10.0.0.2:7946"), Configured: true}},
			[]admin.Member{ofSilent, {Name: "lb-2", Address: "10.0.0.2:7946", State: "alive", ConfigHash: "000000000000"}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, memberStates(tt.views)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

// number sets every number of a struct, at any depth, to a different power of two, so that a sum shows what it contains.
func number(v reflect.Value, next *uint64) {
	for i := range v.NumField() {
		switch f := v.Field(i); f.Kind() {
		case reflect.Struct:
			number(f, next)
		case reflect.Uint64:
			f.SetUint(*next)
			*next *= 2
		case reflect.Int:
			f.SetInt(int64(*next))
			*next *= 2
		}
	}
}

func TestClusterStateHasAllThatIsCounted(t *testing.T) {
	s, next := cluster.Stats{Settled: true, GossipAge: 250 * time.Millisecond, InboxWait: time.Second}, uint64(1)
	number(reflect.ValueOf(&s).Elem(), &next)
	s.Conflicts = []cluster.Conflict{{
		Name: "lb-2", Holder: netip.MustParseAddrPort("10.0.0.12:7946"), Claimant: netip.MustParseAddrPort("10.0.0.22:7946"),
		First: viewed, Last: viewed.Add(time.Second), Count: 3, Alarm: true,
	}}
	tables := []admin.Table{{Service: "orders", Protocol: "tcp"}}
	got := clusterState("prod", "lb-1", []cluster.MemberView{{Name: "lb-1", Self: true}}, s, tables)
	want := &admin.Cluster{
		Name: "prod", Node: "lb-1", Settled: true, Awareness: s.Awareness, Tables: tables,
		Members: []admin.Member{{Name: "lb-1", Address: "invalid AddrPort", Self: true, State: "alive"}},
		Conflicts: []admin.NameConflict{{
			Name: "lb-2", Holder: "10.0.0.12:7946", Claimant: "10.0.0.22:7946", First: viewed, Last: viewed.Add(time.Second), Count: 3, Alarm: true,
		}},
		Cells: s.Cells, Orders: s.Commands, GossipQueue: s.GossipQueue, GossipAgeSeconds: 0.25, InboxWaitSeconds: 1,
		Sent:     admin.ClusterSent(s.Sent),
		Received: admin.ClusterReceived(s.Received),
		Dropped:  got.Dropped, Refused: got.Refused, Saves: s.Saves, SavesFailed: s.SavesFailed,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
	for name, c := range map[string]struct {
		counted any
		shown   map[string]uint64
	}{"dropped": {s.Dropped, got.Dropped}, "refused": {s.Refused, got.Refused}} {
		var want, sum uint64
		for i := range reflect.TypeOf(c.counted).NumField() {
			want += reflect.ValueOf(c.counted).Field(i).Uint()
		}
		for _, n := range c.shown {
			sum += n
		}
		if sum != want {
			t.Errorf("%s: not all that is counted is shown: %v of %+v", name, c.shown, c.counted)
		}
	}
}

func TestTableState(t *testing.T) {
	groups := []cluster.Group{{Sum: 0xaa, Known: true, Members: []string{"lb-1", "lb-2"}}, {Members: []string{"lb-3"}}}
	shown := []admin.TableGroup{{Sum: "00000000000000aa", Members: []string{"lb-1", "lb-2"}}, {Members: []string{"lb-3"}}}
	tests := []struct {
		name   string
		key    plan.ServiceKey
		groups []cluster.Group
		want   admin.Table
	}{
		{"tcp", plan.TCP.Key("orders"), groups, admin.Table{Service: "orders", Protocol: "tcp", Groups: shown}},
		{"udp", plan.UDP.Key("dns"), groups, admin.Table{Service: "dns", Protocol: "udp", Groups: shown}},
		{"http", plan.HTTP.Key("shop"), nil, admin.Table{Service: "shop", Protocol: "http", Groups: []admin.TableGroup{}}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if diff := cmp.Diff(tt.want, tableState(tt.key, tt.groups)); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestKeysState(t *testing.T) {
	acks := cluster.Acks{Holders: []string{"lb-1"}, Missing: []string{"lb-2"}}
	want := admin.Keys{Fingerprints: []string{"a", "b"}, Retiring: []string{"c"}, Changed: "b", Acked: []string{"lb-1"}, Missing: []string{"lb-2"}}
	got := keysState(cluster.KeyStatus{Fingerprints: []string{"a", "b"}, Retiring: []string{"c"}, Acks: acks}, "b")
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}
