//go:build system

package server

import (
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func TestRestartDoesNotWaitForSilentDNS(t *testing.T) {
	t.Parallel()
	z := serveZone(t, weirtest.Serve(t, weirtest.WhoWhenAsked("a")).Addr)
	dir, text := t.TempDir(), discoveryConfig(z.sources()["dnsSRV"])+z.resolver("timeout: 1m")
	_, stop := startWithState(t, text, dir)
	stop()
	z.silent.Store(true)
	r, stop := startWithState(t, text, dir)
	defer stop()
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Errorf("got the response %q, want a", got)
	}
	if got := r.topology.View().Sources[0].Status.Counters.Failed; got != 0 {
		t.Errorf("got %d failed lookups before weir was ready, want 0", got)
	}
}
