package server

import (
	"context"
	"errors"
	"log/slog"
	"runtime"
	"strings"
	"sync"
	"testing"
)

func TestEmptyOptions(t *testing.T) {
	t.Setenv("STATE_DIRECTORY", t.TempDir())
	t.Setenv("GOMAXPROCS", "")
	ctx, stop := context.WithCancel(t.Context())
	var servers sync.WaitGroup
	defer servers.Wait()
	defer stop()
	var processors, loops [2]int
	for i := range processors {
		s := New(Options{})
		servers.Go(func() {
			defer stop()
			if err := s.Run(ctx); err != nil {
				t.Error(err)
			}
		})
		select {
		case <-s.Ready():
		case <-ctx.Done():
			t.Fatal("a server has stopped")
		}
		processors[i] = runtime.GOMAXPROCS(0)
		loops[i] = len(s.State().Loops)
	}
	if processors[0] != processors[1] || loops[0] != loops[1] {
		t.Errorf("two servers have GOMAXPROCS %v and %v event loops", processors, loops)
	}
}

func TestLogHandler(t *testing.T) {
	t.Parallel()
	const address = "https://ada:secret@example.com/"
	var out strings.Builder
	o := Options{LogHandler: slog.NewTextHandler(&out, &slog.HandlerOptions{Level: slog.LevelDebug})}
	o.setDefaults()
	o.Log.Debug(address)
	o.Log.With("source", address).Warn("get "+address, "error", errors.New(address))
	if got := out.String(); strings.Count(got, "example.com") != 3 || strings.Contains(got, "secret") {
		t.Errorf("got %q, want only the warning, without the password", got)
	}
}
