//go:build system

package nat

import (
	"net/netip"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestRerouted checks that a routing table for the address of an entrypoint is named, and others are not.
func TestRerouted(t *testing.T) {
	t.Parallel()
	host := weirtest.NewNetwork(t).Host()
	for _, rule := range []string{"from 10.99.0.1 lookup 1007", "from 10.99.0.2 lookup 8", "from 10.99.0.1 fwmark 1 lookup 9", "from 10.99.0.0/24 lookup main"} {
		runLine(t, host, "ip rule add "+rule)
	}
	for _, tt := range []struct {
		entrypoint netip.Addr
		want       int
	}{
		{netip.Addr{}, 1},
		{netip.IPv4Unspecified(), 1},
		{netip.IPv6Unspecified(), 0},
		{host.Addr, 1},
		{netip.MustParseAddr("10.99.0.2"), 0}, // of another host
	} {
		var all []Lack
		host.Do(func() { all = Rerouted([]netip.Addr{tt.entrypoint}) })
		if len(all) != tt.want || tt.want > 0 && !strings.Contains(all[0].Text, "10.99.0.1 do not take the routing table 1007") {
			t.Errorf("%v: %v", tt.entrypoint, all)
		}
	}
}
