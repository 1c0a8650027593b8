package server

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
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
	r = &running{t: t, text: text, log: new(safeBuffer), done: make(chan struct{}), signals: make(chan os.Signal, 2)}
	r.Server = New(Options{
		Config: parse(t, configHead+text), Load: r.load, Signals: r.signals, Log: NewLog(r.log), historyFile: filepath.Join(dir, "config-history.json.gz"),
	})
	go func() {
		defer close(r.done)
		r.err = r.Run(t.Context())
	}()
	return r, func() {
		r.signals <- os.Interrupt
		r.signals <- os.Interrupt
		if <-r.done; r.err != nil {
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
	if s := r.status("docker")[0]; s.Outcome != "failed" || !s.Stale || s.Endpoints != 2 || s.Answered.Before(before) {
		t.Errorf("shown of Docker: %+v", s)
	}
	stop()

	// Other settings could mean other containers.
	r, stop = launchWithState(t, strings.Replace(text, "endpoint:", "exposedByDefault: false, endpoint:", 1), dir)
	r.eventually(func() bool { return slices.Contains(r.NotReady(), "provider docker: waiting for its first answer") }, "weir waits for Docker")
	if got := r.get("/a"); got != "file" {
		t.Errorf("got %q with other settings", got)
	}
	stop()
}

// TestProvidersFormats reads a file of the first format, and sets one of a later format aside.
func TestProvidersFormats(t *testing.T) {
	first, err := os.ReadFile("testdata/providers-1.json")
	if err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct{ name, text, kept string }{
		{"format 1", string(first), "providers.json.gz"},
		{"a later format", `{"format":2,"answers":[]}`, "providers.json.gz.unusable-"},
		{"no JSON", `[]`, "providers.json.gz.unusable-"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			packed, err := pack(json.RawMessage(tt.text))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "providers.json.gz"), packed, 0o600); err != nil {
				t.Fatal(err)
			}
			s := New(Options{Log: NewLog(new(safeBuffer)), historyFile: filepath.Join(dir, "config-history.json.gz")})
			s.restoreProviders([]providerPlan{{name: "docker", config: map[string]string{"endpoint": "unix:///run/docker.sock"}}})
			files, err := os.ReadDir(dir)
			if err != nil || len(files) != 1 || !strings.HasPrefix(files[0].Name(), tt.kept) {
				t.Errorf("files: %v, %v", files, err)
			}
			a := s.providers.found.Load().of("docker")
			if restored := a != nil; restored != (tt.name == "format 1") {
				t.Fatalf("restored: %t", restored)
			}
			if a == nil {
				return
			}
			servers, known := a.servers(providedPlan{"docker", "http.services.shop@docker", "http"})
			if !known || len(servers) != 1 || servers[0].Addr.String() != "10.0.0.1:8080" || servers[0].Weight != 2 {
				t.Errorf("servers: %v", servers)
			}
			if o := a.content.objects; len(o) != 2 || o[0].Path != "http.routers.shop@docker" || o[0].Else == nil || o[0].From != "container shop-1" {
				t.Errorf("objects: %+v", o)
			}
			if !a.answered.Equal(time.Date(2026, 12, 23, 14, 2, 11, 0, time.UTC)) || a.source().Outcome != "unasked" {
				t.Errorf("answered at %s, shown as %+v", a.answered, a.source())
			}
		})
	}
}

func TestProvidersFileIsBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	r := &running{log: new(safeBuffer)}
	r.Server = New(Options{Log: NewLog(r.log), historyFile: filepath.Join(dir, "config-history.json.gz")})
	answer := func(size int) {
		item := provider.Item{Path: "http.middlewares.m@docker", Value: strings.Repeat("x", size)}
		r.providers.answered(providerPlan{name: "docker", config: new(config.DockerProvider)}, []provider.Item{item}, nil, nil)
		r.saveProviders(r.providersFile(), r.providers.found.Load())
	}
	answer(1)
	if _, err := os.Stat(r.providersFile()); err != nil {
		t.Error(err)
	}
	answer(maxProvidersJSON)
	if files, err := os.ReadDir(dir); err != nil || len(files) != 0 || !strings.Contains(r.log.String(), "cannot save what providers have found") {
		t.Errorf("files: %v, %v; log:\n%s", files, err, r.log)
	}
}
