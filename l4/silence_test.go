package l4

import (
	"net/netip"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestUnusedRetriesGoToSilentServer(t *testing.T) {
	for name, tt := range map[string]struct {
		addr    string
		timeout time.Duration
		await   bool
		want    uint64
	}{
		"silent":     {weirtest.Unanswered(t), 20 * time.Millisecond, true, 3},
		"holdFor: 0": {weirtest.Unanswered(t), 20 * time.Millisecond, false, 1},
		"refusing":   {weirtest.Refused(t), patience, true, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestServer(t, 0)
			o := upstream.ConnectOptions{Timeout: tt.timeout, Retries: 2, AwaitSilent: tt.await}
			v, pool := b.pool(upstream.Options{Connect: o}, tt.addr)
			_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
			expectRefused(t, addr)
			if got := pool.Backends()[0].Stats().ConnectFailures; got != tt.want {
				t.Errorf("got %d attempts, want %d", got, tt.want)
			}
		})
	}
}

func TestBurstLeavesSilentServer(t *testing.T) {
	b := newTestServer(t, 0)
	o := upstream.Options{Strategy: upstream.First, Connect: upstream.ConnectOptions{Timeout: longTimeout, Retries: 1}}
	v, _ := b.service(o,
		upstream.Endpoint{Addr: netip.MustParseAddrPort(weirtest.Unanswered(t)), Weight: 1, Position: 1},
		upstream.Endpoint{Addr: netip.MustParseAddrPort(weirtest.Serve(t, weirtest.Echo).Addr), Weight: 1, Position: 2})
	_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
	const clients = 40
	for range clients {
		defer dial(t, addr).Close()
	}
	b.awaitPhase(connecting, clients)
	b.elapse(longTimeout + time.Second)
	b.awaitPhase(relaying, clients)
}
