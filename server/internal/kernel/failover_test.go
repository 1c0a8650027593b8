package kernel

import (
	"fmt"
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/topology"
	"github.com/weirlb/weir/upstream"
)

// A held service has no targets, so only the nominal ones can place a connection that moves to this node.
func TestHeldPrimaryIsNominal(t *testing.T) {
	replica, primary := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	text := fmt.Sprintf(`
engine: { loops: 1 }
listen:
  db: { address: %q, servers: [%q, %q], healthCheck: { type: redis, role: primary } }
`, weirtest.FreeAddr(t), replica, primary)
	p, err := plan.Compile(new(plan.CustomMiddlewares), parttest.Parse(t, text), nil)
	if err != nil {
		t.Fatal(err)
	}
	pool := newForwarder(t, p).topology.Pool(plan.TCP.Key("db"))
	now := time.Now()
	for _, b := range pool.Live().Backends() {
		health := upstream.Down
		if b.Addr().String() == primary {
			health = upstream.Up
		}
		b.SetHealth(health, now)
	}
	if got := nominalTargets(pool, nil); got != nil {
		t.Errorf("got %v before the hold, want none", got)
	}
	pool.SetHold(topology.Hold{Until: now.Add(time.Hour)}, now)
	if got := nominalTargets(pool, nil); len(got) != 1 || got[0].Addr != netip.MustParseAddrPort(primary) {
		t.Errorf("got %v during the hold, want %s", got, primary)
	}
}
