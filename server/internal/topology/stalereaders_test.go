package topology

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/l4"
	"github.com/weirlb/weir/upstream"
)

func TestOnlyLastResortSessionsEnd(t *testing.T) {
	broke := time.Now()
	now := broke
	b := upstream.NewBackend("db", upstream.Endpoint{Addr: netip.MustParseAddrPort("192.0.2.1:1"), Weight: 1})
	backends := []*upstream.Backend{b}
	b.SetLastResort(brokenLast)
	pool := upstream.NewPool("db", nil)
	pool.Update(upstream.Options{}, backends, now)
	if err := pool.AcquireBackend(b, now); err != nil || upstream.HasPreferred(pool) {
		t.Fatalf("the backend is not used as a last resort: %v", err)
	}
	var s staleReaders
	var got, none time.Time
	end := func(which l4.Lasting) func() {
		got = which.LastResortSince
		return func() { got = none }
	}
	expect := func(step string, seconds int, better bool, want time.Time) {
		t.Helper()
		for range seconds {
			s.observe(backends, now)
			s.review(better, end, now)
			now = now.Add(time.Second)
		}
		if !got.Equal(want) {
			t.Fatalf("%s: the sessions since %v end, want %v", step, got, want)
		}
	}
	expect("the outage is not detected yet", 3, true, none)
	expect("outage", 200, false, none)
	passedOver := now.Add(sameEvent)
	expect("the replica may still reconnect", 70, true, passedOver)
	expect("second outage", 2, false, none)
	expect("the primary is back", 1, true, passedOver)
	expect("the replica does not reconnect", 90, true, broke)
	b.SetLastResort(replicating)
	expect("repaired", 1, true, none)
}
