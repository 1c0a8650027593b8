package server

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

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
