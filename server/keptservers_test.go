package server

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestHealthyServersOutliveTheirSource empties a source while its servers work.
func TestHealthyServersOutliveTheirSource(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	path := filepath.Join(t.TempDir(), "servers.json")
	writeEndpoints(t, path, a.Addr)
	r := start(t, discoveryConfig("healthCheck: { interval: 20ms, timeout: 1m, fall: 1, rise: 1 }, "+fileDiscovery(path)))
	up := func(addr string) {
		t.Helper()
		r.eventually(func() bool { b, ok := r.lookup(addr); return ok && !b.Draining && b.Health == "up" }, addr+" is up")
	}
	kept := func(n int) {
		t.Helper()
		r.eventually(func() bool { return r.State().Sources[0].Unconfirmed == n }, fmt.Sprintf("%d servers are kept", n))
	}
	up(a.Addr)

	writeEndpoints(t, path)
	kept(1)
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Errorf("without an answer of the source, %q answers", got)
	}
	if s := r.State().Sources[0]; !s.Held || s.Outcome != "empty" || s.Endpoints != 1 {
		t.Errorf("the source is shown as %+v", s)
	}
	if !strings.Contains(r.log.String(), "discovery returned no healthy server") {
		t.Error("nothing is in the log")
	}

	writeEndpoints(t, path, b.Addr) // replaces the other one as soon as it works
	r.waitForBackends(b.Addr)
	kept(0)
	up(b.Addr)

	writeEndpoints(t, path)
	kept(1)
	writeEndpoints(t, path, b.Addr) // a mistake, mended
	kept(0)
	r.waitForBackends(b.Addr)

	writeEndpoints(t, path)
	kept(1)
	if n, err := r.topology.Discovery().Confirm(admin.ConfirmSources{Service: "app"}); n != 1 || err != nil {
		t.Errorf("confirmed: %d servers are removed, %v", n, err)
	}
	r.waitForBackends()
	if _, err := r.topology.Discovery().Confirm(admin.ConfirmSources{Service: "other"}); err == nil {
		t.Error("a service without sources is confirmed")
	}
}
