package topology

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestPrimariesFromEarlierRelease(t *testing.T) {
	old, promoted := netip.MustParseAddrPort("10.0.0.1:6379"), netip.MustParseAddrPort("10.0.0.2:6379")
	got := primariesFromHealth([]backendState{
		{Key: upstream.Key{Service: "db", Addr: old}, Error: "says that it is the primary, but so does 10.0.0.2:6379, which was promoted later"},
		{Key: upstream.Key{Service: "db", Addr: promoted}, Health: upstream.Up},
		{Key: upstream.Key{Service: "web", Addr: old}, Health: upstream.Up},
	}, time.Now())
	if r := got[plan.TCP.Key("db")].Record; len(got) != 1 || r.Addr != promoted || r.Fences[0].Addr != old || r.Fences[0].Kind != health.Replaced {
		t.Errorf("%+v", got)
	}
}
