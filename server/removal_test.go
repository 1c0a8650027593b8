package server

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestRemovalNeedsConfirmation(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr))
	web := r.addr("web")
	const empty = "log: { level: info }\n"
	if err := r.tryReload(empty); err == nil || !strings.Contains(err.Error(), "1 of 1 router (") {
		t.Fatalf("a configuration without routers: %v", err)
	}
	if got := dial(t, web).say("x"); got != "a" {
		t.Errorf("answer %q after a refused reload", got)
	}
	if s := r.State(); s.Generation != 1 || s.Reloads.Last.OK {
		t.Errorf("generation %d, %+v", s.Generation, s.Reloads)
	}
	client, err := admin.NewClient(r.endpoint.Listener().Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Reload(t.Context()); err == nil {
		t.Error("the API applies it without confirmation")
	}
	if generation, err := client.ReloadBy(t.Context(), admin.ReloadOptions{Confirmed: true}); err != nil || generation != 2 {
		t.Errorf("confirmed reload: generation %d, %v", generation, err)
	}
	if n := len(r.State().Entrypoints); n != 0 {
		t.Errorf("%d entrypoints after a confirmed reload", n)
	}
	r.mustReload(tcpConfig("127.0.0.1:0", a.Addr))
	r.mustReload(empty + "rollout: { allowRemoval: true }\n")
}

// TestRemovalLikeTraefik: with defaults of Traefik, a file may take away everything, unless it says otherwise.
func TestRemovalLikeTraefik(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	const empty = configHead + "defaults: traefik\n"
	file := filepath.Join(t.TempDir(), "traefik.yaml")
	parttest.Write(t, file, empty+tcpConfig("127.0.0.1:0", a.Addr))
	r := watched(t, file)
	parttest.Write(t, file, empty+"rollout: { allowRemoval: false }\n")
	if err := r.Server.Reload(t.Context()); err == nil || !strings.Contains(err.Error(), "1 of 1 router (") {
		t.Errorf("a configuration that forbids it: %v", err)
	}
	parttest.Write(t, file, empty)
	if err := r.Server.Reload(t.Context()); err != nil {
		t.Error(err)
	}
	if !strings.Contains(r.log.String(), "removes 1 of 1 router (all) and 1 of 1 server (") || !strings.Contains(r.log.String(), "as in Traefik") {
		t.Error("no warning in the log")
	}
}
