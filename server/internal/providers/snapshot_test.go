package providers

import (
	"encoding/json"
	"errors"
	"io"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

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
			one, err := packed.Marshal(json.RawMessage(tt.text))
			if err != nil {
				t.Fatal(err)
			}
			if err := os.WriteFile(filepath.Join(dir, "providers.json.gz"), one, 0o600); err != nil {
				t.Fatal(err)
			}
			m := newManager(nil, dir, io.Discard)
			m.restore([]providerPlan{{name: "docker", config: map[string]string{"endpoint": "unix:///run/docker.sock"}}})
			files, err := os.ReadDir(dir)
			if err != nil || len(files) != 1 || !strings.HasPrefix(files[0].Name(), tt.kept) {
				t.Errorf("files: %v, %v", files, err)
			}
			a := m.latest.Load().of("docker")
			if restored := a != nil; restored != (tt.name == "format 1") {
				t.Fatalf("restored: %t", restored)
			}
			if a == nil {
				return
			}
			servers, known := a.content.servers(plan.ProvidedService{Provider: "docker", Service: "http.services.shop@docker", Scheme: "http"})
			if !known || len(servers) != 1 || servers[0].Addr.String() != "10.0.0.1:8080" || servers[0].Weight != 2 {
				t.Errorf("servers: %v", servers)
			}
			if o := a.content.objects; len(o) != 2 || o[0].Path != "http.routers.shop@docker" || o[0].Else == nil || o[0].From != "container shop-1" {
				t.Errorf("objects: %+v", o)
			}
			if !a.succeeded.Equal(time.Date(2026, 12, 23, 14, 2, 11, 0, time.UTC)) || a.source().Outcome != "unasked" {
				t.Errorf("answered at %s, shown as %+v", a.succeeded, a.source())
			}
		})
	}
}

func TestProvidersFileIsBounded(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	log := parttest.NewLog(t)
	m := newManager(nil, dir, log)
	answer := func(size int) {
		item := provider.Item{Path: "http.middlewares.m@docker", Value: strings.Repeat("x", size)}
		m.record(providerPlan{name: "docker", config: new(config.DockerProvider)}, []provider.Item{item}, nil, nil)
		m.Save()
	}
	answer(1)
	if _, err := os.Stat(m.statePath(resultsFile)); err != nil {
		t.Error(err)
	}
	answer(maxSnapshotJSON)
	if files, err := os.ReadDir(dir); err != nil || len(files) != 0 || !strings.Contains(log.String(), "cannot save provider results") {
		t.Errorf("files: %v, %v; log:\n%s", files, err, log)
	}
}

func savedSite() []provider.Item {
	type object = map[string]any
	return []provider.Item{
		{Path: "http.middlewares.login@docker", Value: object{"ipAllowList": object{"sourceRange": "10.0.0.0/8"}}},
		{Path: "http.routers.admin@docker", Value: object{"rule": "Path(`/admin`)", "service": "app@docker", "middlewares": "login@docker"}},
		{Path: "http.routers.open@docker", Value: object{"rule": "Path(`/`)", "service": "app@docker"}},
		{Path: "http.services.app@docker", Value: object{"loadBalancer": object{"servers": []any{object{"url": "http://10.0.0.1:80"}}}}},
	}
}

func TestProvidersArePendingUntilTheirResultIsActive(t *testing.T) {
	now, plan := time.Now(), providerPlan{name: "docker"}
	p := Manager{watchers: map[string]watcher{"docker": {since: now}}}
	expect := func(after time.Duration, pending bool, state string) {
		t.Helper()
		if got := p.pending(now.Add(after), StartupLimit); len(got) > 0 != pending {
			t.Errorf("%s: pending are %q", state, got)
		}
	}
	expect(time.Hour, true, "no result")
	p.record(plan, nil, nil, os.ErrDeadlineExceeded)
	p.attempted, p.servers.served = p.latest.Load(), p.latest.Load()
	expect(time.Hour, true, "a failure")
	p.record(plan, savedSite(), nil, nil)
	p.servers.served = p.latest.Load()
	expect(time.Hour, true, "a result that is not active")
	p.attempted = p.latest.Load()
	expect(0, false, "an active result")

	saved := &result{provider: "docker", content: newObjectSet("docker", savedSite(), nil, nil)}
	p.latest.Store(&Results{results: []*result{saved}})
	p.attempted, p.servers.served = p.latest.Load(), p.latest.Load()
	expect(StartupLimit-1, true, "a saved result")
	expect(StartupLimit, false, "a saved result and a silent provider")
	saved.expired = true
	expect(time.Hour, true, "an expired result")
}

func TestAgeOfSavedResults(t *testing.T) {
	cfg := parttest.Parse(t, "entryPoints: { web: { address: ':80' } }\nproviders: { docker: {} }\n")
	for _, tt := range []struct {
		name                  string
		age                   time.Duration
		fixed                 bool
		servers, afterFailure int
		expired               bool
	}{
		{name: "recent addresses wait for a failure", age: time.Second, afterFailure: 1},
		{name: "old addresses are not used", age: addressMaxAge + time.Second},
		{name: "fixed addresses", age: time.Hour, fixed: true, servers: 1, afterFailure: 1},
		{name: "too old", age: 25 * time.Hour, fixed: true, expired: true},
		{name: "from the future", age: -time.Hour, expired: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var p Manager
			now, want := time.Now(), providerPlan{name: "docker", fixedAddresses: tt.fixed}
			p.replace(nil, &result{provider: "docker", succeeded: now.Add(-tt.age), content: newObjectSet("docker", savedSite(), nil, nil)})
			p.limitRestored([]providerPlan{want}, time.Duration(cfg.Providers.SnapshotMaxAge), now)

			compiled, _ := mustCompile(t, cfg, p.latest.Load())
			routers := compiled.HTTP.Routers
			if _, open := routers["open@docker"]; open == tt.expired || (routers["admin@docker"].Service == "unavailable@internal") != tt.expired {
				t.Errorf("the routers are %+v", routers)
			}
			if tt.expired {
				return
			}
			service := plan.ProvidedService{Provider: "docker", Service: "http.services.app@docker", Scheme: "http"}
			before := len(p.Servers(service))
			p.record(want, nil, nil, errors.New("unreachable"))
			if after := len(p.Servers(service)); before != tt.servers || after != tt.afterFailure {
				t.Errorf("%d servers, and %d after a failure; want %d and %d", before, after, tt.servers, tt.afterFailure)
			}
		})
	}
}

func TestAgeOfSavedContainers(t *testing.T) {
	for age, want := range map[time.Duration][]bool{time.Second: {true}, time.Hour: {false}, 25 * time.Hour: nil} {
		file, now := filepath.Join(t.TempDir(), "containers.json.gz"), time.Now()
		saved := savedContainers{Format: containersFormat, Own: []provider.Object{{Name: "container a", Ready: true}}}
		if err := errors.Join(packed.WriteFile(file, saved), os.Chtimes(file, now, now.Add(-age))); err != nil {
			t.Fatal(err)
		}
		m := newManager(parttest.Parse(t, "providers: { docker: {} }"), "", t.Output())
		c := m.containers
		c.log, c.docker, c.nodes = m.log, m.first.Providers.Docker, inventory.NewNodes(c.reach.Addr)
		c.restoreRecent(m, file, now)
		var ready []bool
		for _, o := range c.listed {
			ready = append(ready, o.Ready)
		}
		if !slices.Equal(ready, want) {
			t.Errorf("after %s, the containers are ready: %v, want %v", age, ready, want)
		}
	}
}

func TestContainersOfLaterFormatAreSetAside(t *testing.T) {
	file := filepath.Join(t.TempDir(), containersFile)
	if err := writeSnapshot(file, savedContainers{Format: containersFormat + 1}); err != nil {
		t.Fatal(err)
	}
	c := &sharedContainers{log: slog.New(slog.DiscardHandler)}
	c.restore(file, time.Now(), true)
	if got, _ := filepath.Glob(file + ".unusable-*"); len(got) != 1 {
		t.Errorf("got %v, want one renamed file", got)
	}
}
