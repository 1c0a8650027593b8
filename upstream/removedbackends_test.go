package upstream

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

// TestFormer: a removed backend is listed while it has connections, or until it is added again.
func TestFormer(t *testing.T) {
	now := time.Unix(0, 0)
	var all []*Backend
	for port := range uint16(3) {
		all = append(all, NewBackend("s", Endpoint{Addr: netip.AddrPortFrom(netip.MustParseAddr("10.0.0.1"), port+1), Weight: 1}))
	}
	p := NewPool("s", nil)
	want := func(when string, former ...*Backend) {
		t.Helper()
		if got := p.Former(); !slices.Equal(got, former) {
			t.Errorf("%s: %v, want %v", when, got, former)
		}
	}
	p.Update(Options{Strategy: WRR}, all, now)
	for range all {
		if _, err := p.Acquire(0, nil, now); err != nil {
			t.Fatal(err)
		}
	}
	want("while all are there")
	p.Update(Options{}, all[:1], now)
	want("two have left", all[1], all[2])
	p.Update(Options{}, all[:1], now)
	want("nothing has changed since", all[1], all[2])
	p.Update(Options{}, all[:2], now)
	want("one is back", all[2])
	p.Release(all[2])
	want("the last connection has ended")
	p.Update(Options{}, nil, now)
	want("all have left", all[0], all[1])
}

func TestPools(t *testing.T) {
	a, b, c := NewPool("a", nil), NewPool("b", nil), NewPool("c", nil)
	w := NewWeighted([]Child{{Chooser: a, Weight: 1}, {Chooser: b}})
	if got := Pools(Failover{Service: w, Fallback: c}); !slices.Equal(got, []*Pool{a, b, c}) {
		t.Errorf("%v", got)
	}
}
