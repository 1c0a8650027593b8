package kernel

import (
	"fmt"
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/network/nat"
	"github.com/weirlb/weir/upstream"
)

func TestEvenOut(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name            string
		weights, active []int64
		arriving        float64
		want            []int // by server, 0 = it gets none
	}{
		{"nothing is open", []int64{100, 100}, []int64{0, 0}, 0, []int{10, 10}},
		{"weights", []int64{300, 100}, []int64{0, 0}, 0, []int{15, 5}},
		{"a new server", []int64{100, 100, 100}, []int64{100, 100, 0}, 0, []int{0, 0, 20}},
		{"a new server, many clients", []int64{100, 100, 100}, []int64{100, 100, 0}, 400, []int{5, 5, 10}},
		{"as they should be", []int64{200, 100}, []int64{200, 100}, 30, []int{13, 7}},
	} {
		var all []nat.Target
		for i, w := range tt.weights {
			all = append(all, nat.Target{Addr: netip.AddrPortFrom(netip.AddrFrom4([4]byte{10, 0, 0, byte(i)}), 80), Weight: int(w)})
		}
		got := make([]int, len(all))
		for _, s := range evenOut(all, tt.active, tt.arriving) {
			got[s.Addr.Addr().As4()[3]] = s.Weight
		}
		if fmt.Sprint(got) != fmt.Sprint(tt.want) {
			t.Errorf("%s: shares %v, want %v", tt.name, got, tt.want)
		}
	}
	many := make([]nat.Target, 1000)
	for i := range many {
		many[i].Weight = 100
	}
	if got := evenOut(many, make([]int64, 1000), 0); len(got) != 1000 {
		t.Errorf("%d of 1000 servers get connections", len(got))
	}
}

// TestNearlyFull checks that the kernel leaves a server alone before it has too many connections, and for some time afterwards.
func TestNearlyFull(t *testing.T) {
	t.Parallel()
	pool := upstream.NewPool("db", nil)
	b := upstream.NewBackend("db", upstream.Endpoint{Addr: netip.MustParseAddrPort("10.0.0.1:5432"), Weight: 100, MaxConnections: 100})
	k := shares{full: make(map[*upstream.Backend]bool)}
	for _, tt := range []struct {
		open int64
		full bool
	}{{0, false}, {89, false}, {90, true}, {85, true}, {80, true}, {79, false}, {89, false}, {100, true}} {
		for b.Active() < tt.open {
			pool.Connected(b)
		}
		for b.Active() > tt.open {
			pool.Release(b)
		}
		if got := k.isFull(b); got != tt.full {
			t.Errorf("with %d connections it is full: %t", tt.open, got)
		}
	}
}
