package server

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/history"
	"github.com/weirlb/weir/server/internal/parttest"
)

// startWithState is start with a directory that outlives the process. stop ends it.
func startWithState(t *testing.T, text, dir string) (r *running, stop func()) {
	t.Helper()
	r, stop = launchWithState(t, text, dir)
	select {
	case <-r.Ready():
	case <-r.done:
		t.Fatalf("Run: %v\n%s", r.err, r.log)
	}
	return r, stop
}

// launchWithState is startWithState without waiting for readiness.
func launchWithState(t *testing.T, text, dir string) (r *running, stop func()) {
	t.Helper()
	r = &running{t: t, text: text, log: parttest.NewLog(t), done: make(chan struct{}), signals: make(chan os.Signal, 2)}
	r.Server = New(Options{
		Config: parttest.Parse(t, configHead+text), Load: r.load, Signals: r.signals, Log: NewLog(r.log), StateDir: dir, resultsDir: dir,
		history: history.Open(filepath.Join(dir, history.FileName), NewLog(r.log).Logger),
	})
	go func() {
		defer close(r.done)
		r.err = r.Run(t.Context())
	}()
	return r, func() {
		r.signals <- os.Interrupt
		r.signals <- os.Interrupt
		<-r.done
		if r.err != nil {
			t.Error(r.err)
		}
	}
}

func TestRestartWhileAProviderIsAway(t *testing.T) {
	a, docker, dir := serveHTTP(t, "a"), startDocker(t), t.TempDir()
	text := docker.config() + httpConfig("", "", serveHTTP(t, "file").addr)
	docker.set(a.addr + " rule=PathPrefix(`/a`)")
	before := time.Now()
	r, stop := startWithState(t, text, dir)
	if got := r.get("/a"); got != "a" {
		t.Fatalf("got %q", got)
	}
	stop()
	file := filepath.Join(dir, "providers.json.gz")
	if info, err := os.Stat(file); err != nil || info.Mode().Perm() != 0o600 {
		t.Errorf("file: %v, %v: labels hold secrets", info, err)
	}

	docker.stop()
	r, stop = startWithState(t, text, dir)
	if got := r.get("/a"); got != "a" {
		t.Errorf("got %q after a restart without Docker", got)
	}
	if s := r.sourceStatus("docker")[0]; s.Outcome != "failed" || !s.Stale || s.Endpoints != 2 || s.Answered.Before(before) {
		t.Errorf("shown of Docker: %+v", s)
	}
	stop()

	// Other settings could mean other containers.
	r, stop = launchWithState(t, strings.Replace(text, "endpoint:", "exposedByDefault: false, endpoint:", 1), dir)
	r.eventually(func() bool { return slices.Contains(r.NotReady(), "provider docker: waiting for its first result") }, "weir waits for Docker")
	if got := r.get("/a"); got != "file" {
		t.Errorf("got %q with other settings", got)
	}
	stop()
}
