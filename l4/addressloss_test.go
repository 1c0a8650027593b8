package l4

import (
	"net/netip"
	"testing"

	"github.com/weirlb/weir/internal/network/sweep"
	"github.com/weirlb/weir/internal/telemetry/accesslog"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/upstream"
)

func TestConnectTimeoutWithoutVirtualIP(t *testing.T) {
	for name, tt := range map[string]struct {
		before, during []sweep.Presence
		wantFailures   int
	}{
		"elsewhere":        {[]sweep.Presence{sweep.Elsewhere}, nil, 0},
		"lost link":        {[]sweep.Presence{sweep.Owned}, []sweep.Presence{sweep.Vacant}, 0},
		"away and back":    {[]sweep.Presence{sweep.Owned}, []sweep.Presence{sweep.Elsewhere, sweep.Owned}, 0},
		"returned earlier": {[]sweep.Presence{sweep.Elsewhere, sweep.Forwarding}, []sweep.Presence{sweep.Owned}, 1},
		"now static":       {[]sweep.Presence{sweep.Owned, sweep.Vacant}, nil, 1},
		"upgrade":          {nil, []sweep.Presence{sweep.Owned}, 1},
	} {
		t.Run(name, func(t *testing.T) {
			b := newTestServer(t, 0)
			sweeper := sweep.New(sweep.Options{})
			b.SetSweeper(sweeper)
			v, pool := b.pool(upstream.Options{Connect: upstream.ConnectOptions{Timeout: longTimeout}}, weirtest.Unanswered(t))
			_, addr := b.open(EntrypointOptions{}, mustTable(t, b.catchAll(v)))
			move := func(steps []sweep.Presence) {
				for _, p := range steps {
					sweeper.SetAddresses(map[netip.Addr]sweep.Presence{netip.MustParseAddrPort(addr).Addr(): p})
				}
			}
			move(tt.before)
			dial(t, addr)
			b.awaitPhase(connecting, 1)
			move(tt.during)
			b.expire(connecting)
			b.wantReason(accesslog.ConnectTimeout)
			if got := pool.ConnResults(pool.Backends()[0]).Failures; got != tt.wantFailures {
				t.Errorf("got %d failures, want %d", got, tt.wantFailures)
			}
		})
	}
}
