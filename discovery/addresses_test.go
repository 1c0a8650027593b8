package discovery

import (
	"net/netip"
	"os"
	"testing"
	"time"
)

// The target a has an IPv4 address, and b has none.
func TestFailedTargetLookupIsInStatus(t *testing.T) {
	for failing, want := range map[addressKey]Status{
		{"a.", v4}: {Incomplete: true, Stale: true},
		{"a.", v6}: {},
		{"b.", v4}: {Incomplete: true},
	} {
		now := time.Now()
		l := &srvLookup{resolver: new(Resolver), cache: newAddressCache(Both, ttlLimits{}, 0)}
		l.resolver.hasRoute = func(netip.Addr) bool { return true }
		l.cache.storeLocal("a.", []netip.Addr{netip.MustParseAddr("192.0.2.1")}, now)
		l.cache.storeLocal("b.", nil, now)
		l.cache.fail(failing, os.ErrDeadlineExceeded)
		a := answer{services: []srvRecord{{target: "a.", port: 53}, {target: "b.", port: 53}}}
		h := newEndpointHold("test", holdOptions{})
		h.apply(l.conclude(a, a.targets(), lookupOptions{}, now), now, 0)
		if got := h.update().Status; got.Outcome != OK || got.Incomplete != want.Incomplete || got.Stale != want.Stale {
			t.Errorf("%v fails: got %+v, want incomplete %t and stale %t", failing, got, want.Incomplete, want.Stale)
		}
	}
}
