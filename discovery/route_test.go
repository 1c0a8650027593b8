package discovery

import (
	"net/netip"
	"slices"
	"testing"
	"time"
)

func TestReachable(t *testing.T) {
	tests := []struct {
		name   string
		given  []netip.Addr
		routed string // 4 or 6: the family with a route
		want   []netip.Addr
	}{
		{"no IPv6 here", addrs("10.0.0.1", "10.0.0.2", "2001:db8::1"), "4", addrs("10.0.0.1", "10.0.0.2")},
		{"no IPv4 here", addrs("10.0.0.1", "2001:db8::1"), "6", addrs("2001:db8::1")},
		{"both", addrs("10.0.0.1", "2001:db8::1"), "46", addrs("10.0.0.1", "2001:db8::1")},
		{"no network at all", addrs("10.0.0.1", "2001:db8::1"), "", addrs("10.0.0.1", "2001:db8::1")},
		{"it has no others", addrs("2001:db8::1"), "4", addrs("2001:db8::1")},
		{"nothing", nil, "4", nil},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			got := reachable(tt.given, func(a netip.Addr) bool {
				return (a.Is4() && tt.routed != "" && tt.routed[0] == '4') || (a.Is6() && tt.routed != "" && tt.routed[len(tt.routed)-1] == '6')
			})
			if !slices.Equal(got, tt.want) {
				t.Errorf("got %v, want %v", got, tt.want)
			}
		})
	}
	if !hasRoute(netip.MustParseAddr("127.0.0.1")) {
		t.Error("there is no route to loopback")
	}
}

func TestAddressOutlastsBriefLossOfItsRoute(t *testing.T) {
	r := resolver(t, nil, "127.0.0.1:1")
	l, err := newHostLookup(r, HostOptions{Name: "a.test", Port: 1})
	if err != nil {
		t.Fatal(err)
	}
	now := time.Now()
	for step, want := range []int{2, 2, 2, 1, 1} {
		l.cache.storeLocal("a.test.", addrs("10.0.0.1", "2001:db8::1"), now)
		if got := l.conclude(hostAnswer{local: true}, lookupOptions{}, now).set; len(got) != want {
			t.Errorf("step %d: got %v, want %d addresses", step, got, want)
		}
		r.hasRoute = netip.Addr.Is4
		now = now.Add(routeGrace / 2)
	}
}
