package providers

import (
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/inventory"
	"github.com/weirlb/weir/server/internal/packed"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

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
	p := Manager{watched: map[string]providerWatcher{"docker": {since: now}}}
	expect := func(after time.Duration, pending bool, state string) {
		t.Helper()
		if got := p.pending(now.Add(after), StartupLimit); len(got) > 0 != pending {
			t.Errorf("%s: pending are %q", state, got)
		}
	}
	expect(time.Hour, true, "no result")
	p.answered(plan, nil, nil, os.ErrDeadlineExceeded)
	p.applied, p.served = p.found.Load(), p.found.Load()
	expect(time.Hour, true, "a failure")
	p.answered(plan, savedSite(), nil, nil)
	p.served = p.found.Load()
	expect(time.Hour, true, "a result that is not active")
	p.applied = p.found.Load()
	expect(0, false, "an active result")

	saved := &providerAnswer{provider: "docker", content: newFoundObjects("docker", savedSite(), nil, nil)}
	p.found.Store(&Results{answers: []*providerAnswer{saved}})
	p.applied, p.served = p.found.Load(), p.found.Load()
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
			p.replace(nil, &providerAnswer{provider: "docker", answered: now.Add(-tt.age), content: newFoundObjects("docker", savedSite(), nil, nil)})
			p.limitRestored([]providerPlan{want}, time.Duration(cfg.Providers.SnapshotMaxAge), now)

			compiled, _ := mustCompile(t, cfg, p.found.Load())
			routers := compiled.HTTP.Routers
			if _, open := routers["open@docker"]; open == tt.expired || (routers["admin@docker"].Service == "unavailable@internal") != tt.expired {
				t.Errorf("the routers are %+v", routers)
			}
			if tt.expired {
				return
			}
			service := plan.ProvidedService{Provider: "docker", Service: "http.services.app@docker", Scheme: "http"}
			before := len(p.Servers(service))
			p.answered(want, nil, nil, errors.New("unreachable"))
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
