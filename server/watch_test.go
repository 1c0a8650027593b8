package server

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

func TestWatchedFilesReload(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	file := t.TempDir() + "/weir.yaml"
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	load := config.Loader{Paths: []string{file}}.Load
	cfg, err := load()
	if err != nil {
		t.Fatal(err)
	}
	r := &running{t: t, log: parttest.NewLog(t)}
	r.Server = New(Options{Config: cfg, Load: load, Watch: true, Log: NewLog(r.log), Build: Build{"test", "none"}})
	done := make(chan error, 1)
	go func() { done <- r.Run(t.Context()) }()
	t.Cleanup(func() {
		if err := <-done; err != nil { // when the test's context ends
			t.Error(err)
		}
	})
	<-r.Ready()
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Fatalf("answer %q", got)
	}

	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", b.Addr))
	r.eventually(func() bool { return r.State().Generation == 2 }, "the changed file is in force")
	if got := dial(t, r.addr("web")).say("x"); got != "b" {
		t.Errorf("answer %q", got)
	}

	parttest.Write(t, file, configHead+"entryPoints: { web: { adress: \":1\" } }\n")
	r.eventually(func() bool { return r.State().Reloads.Failed == 1 }, "the broken file is noticed")
	if s := r.State(); s.Generation != 2 || !strings.Contains(s.Reloads.Last.Error, "adress") {
		t.Errorf("generation %d, last %+v", s.Generation, s.Reloads.Last)
	}

	// The mistake is reverted: nothing changes, and the error is cleared.
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", b.Addr))
	r.eventually(func() bool { return r.State().Reloads.Last.OK }, "the mended file is noticed")
	if s := r.State(); s.Generation != 2 {
		t.Errorf("generation %d after a mistake that was taken back", s.Generation)
	}

	// A requested reload is not repeated when the watch finds the change.
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	if err := r.Server.Reload(t.Context()); err != nil {
		t.Fatal(err)
	}
	asked := r.State().Generation // 3, or 4 if the watch was first
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr, b.Addr))
	r.eventually(func() bool { return len(r.State().Backends) >= 2 && r.State().Generation == asked+1 }, "the next change is one more generation")
}

// A load that began earlier must not replace the result of a later one.
func TestLateLoadIsIgnored(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	b := weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	file := t.TempDir() + "/weir.yaml"
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	var slow atomic.Bool
	loaded, release := make(chan struct{}), make(chan struct{})
	r := watchedBy(t, func() (*config.Config, error) {
		cfg, err := config.Load(file)
		if err == nil && bytes.Contains(cfg.Texts()[0].Data, []byte(b.Addr)) && !slow.Swap(true) {
			close(loaded)
			<-release
		}
		return cfg, err
	})
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", b.Addr))
	<-loaded
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	if err := r.Server.Reload(t.Context()); err != nil {
		t.Error(err)
	}
	close(release)

	// The watch reports its loads in order, so the late one has been handled when the next one fails.
	parttest.Write(t, file, "unknown: key\n")
	r.eventually(func() bool { return r.State().Reloads.Failed == 1 }, "the broken file is noticed")
	if got := dial(t, r.addr("web")).say("x"); got != "a" || r.State().Generation != 2 {
		t.Errorf("answer %q at generation %d", got, r.State().Generation)
	}
}
