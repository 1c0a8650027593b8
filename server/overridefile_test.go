package server

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/topology"
)

func TestDrainSurvivesRestart(t *testing.T) {
	t.Parallel()
	const server = "127.0.0.1:1"
	text, dir := tcpConfig(weirtest.FreeAddr(t), server), t.TempDir()
	for _, want := range []bool{false, true, false} {
		r, stop := startWithState(t, text, dir)
		if got := r.backend(server).Draining; got != want {
			t.Errorf("drained after a start: %t, want %t", got, want)
		}
		if err := r.drain(server, !want); err != nil {
			t.Error(err)
		}
		stop()
	}
	if err := os.Truncate(filepath.Join(dir, topology.OverridesFile), 10); err != nil {
		t.Fatal(err)
	}
	r, stop := startWithState(t, text, dir)
	stop()
	if !strings.Contains(r.log.String(), "cannot read saved drains") {
		t.Errorf("the damaged file is not logged:\n%s", r.log)
	}
}

func TestDrainFollowsRenamesDuringRestarts(t *testing.T) {
	t.Parallel()
	const server, keys = "127.0.0.1:1", `servers: [ "127.0.0.1:1" ]`
	port, dir := fmt.Sprint(":", weirtest.FreePort(t)), t.TempDir()
	other := listenEntry("other", weirtest.FreeAddr(t), keys)
	r, stop := startWithState(t, twoEntries(port, keys, keys)+other, dir)
	r.mustOverride(admin.Order{Service: "two", Backend: server, Drain: new(true)})
	stop()
	for _, text := range []string{
		"listen:\n" + listenEntry("one", port, keys),
		"listen:\n" + listenEntry("renamed", port, keys),
		"listen:\n" + listenEntry("renamed", port, keys),
		twoEntries(port, keys, keys),
	} {
		r, stop = startWithState(t, text+other, dir)
		for _, b := range r.State().Backends {
			if b.Draining != (b.Service != "other") {
				t.Errorf("drained in %s: %t, with\n%s", b.Service, b.Draining, text)
			}
		}
		stop()
	}
}
