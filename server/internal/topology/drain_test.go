package topology

import (
	"fmt"
	"testing"
	"time"

	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/plan"
)

func TestRemovedServersKeepConnections(t *testing.T) {
	const text = "%s\ntcp: { services: { %s: { loadBalancer: { servers: [ { address: '127.0.0.1:%d' } ], %s } } } }"
	for _, tt := range []struct {
		global, settings, nextName string
		kept                       bool
	}{
		{"", "", "a", false},
		{"engine: { removedServers: keep }", "", "a", true},
		{"defaults: traefik", "", "a", true},
		{"defaults: traefik", "", "b", true},
		{"defaults: traefik", "activeStandby: true", "b", false},
		{"defaults: traefik\nengine: { removedServers: close }", "", "a", false},
	} {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		now := time.Now()
		apply := func(name string, port int) {
			if _, err := topo.Apply(mustCompile(t, fmt.Sprintf(text, tt.global, name, port, tt.settings)), now); err != nil {
				t.Fatal(err)
			}
		}
		apply("a", 1)
		pool := topo.pools[plan.TCP.Key("a")].live
		server := pool.Backends()[0]
		pool.Occupy(server)
		apply(tt.nextName, 2)
		topo.drains.releaseDrained(now.Add(time.Hour))
		if kept := len(topo.drains.draining) > 0; kept != tt.kept || topo.drains.InProgress() {
			t.Errorf("%+v: kept: %t, delays a shutdown: %t", tt, kept, topo.drains.InProgress())
		}
		pool.Release(server)
		topo.drains.releaseDrained(now.Add(2 * time.Hour))
		if len(topo.drains.draining) > 0 {
			t.Errorf("%+v: the server remains without connections", tt)
		}
	}
}

func TestRemovedServerWithDirectReturnHasGracePeriod(t *testing.T) {
	const text = `listen: { a: { address: "127.0.0.1:0", forwarding: kernel, keepPort: true, servers: [ "%s:1" ], %s } }`
	for settings, want := range map[string]bool{
		"directServerReturn: false":                     false,
		"directServerReturn: true":                      true,
		"directServerReturn: true, activeStandby: true": false,
	} {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		now := time.Now()
		for _, server := range []string{"127.0.0.2", "127.0.0.3"} {
			if _, err := topo.Apply(mustCompile(t, fmt.Sprintf(text, server, settings)), now); err != nil {
				t.Fatal(err)
			}
		}
		end := now.Add(topo.plan.Grace())
		topo.drains.releaseDrained(end.Add(-time.Second))
		if got := topo.drains.InProgress(); got != want {
			t.Errorf("%s: draining: %t, want %t", settings, got, want)
		}
		topo.drains.releaseDrained(end)
		if topo.drains.InProgress() {
			t.Errorf("%s: the server remains after its grace period", settings)
		}
	}
}

func TestDatabaseKeepsConnectionsWhileItsNameHasNoAddress(t *testing.T) {
	const text = `entryPoints: { db: { address: "127.0.0.1:0" } }
resolvers: { default: { nameservers: [ "127.0.0.1:1" ] } }
tcp: { services: { db: { loadBalancer: { servers: [ { address: "db.weir.test:5432" } ] } } } }`
	for _, end := range []string{"another address", "upgrade"} {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		now := time.Now()
		if _, err := topo.Apply(mustCompile(t, text), now); err != nil {
			t.Fatal(err)
		}
		p := topo.pools[plan.TCP.Key("db")]
		keptAfter := func(d time.Duration) bool {
			now = now.Add(d)
			topo.drains.releaseDrained(now)
			return len(topo.drains.Backends(p.service)) > 0
		}
		resolve(topo, p, now, "192.0.2.1:5432")
		p.live.Occupy(p.live.Backends()[0])
		resolve(topo, p, now)
		if !keptAfter(time.Hour) {
			t.Fatal("a name without addresses has ended the connections")
		}
		if end == "upgrade" {
			topo.loop.SetRole(control.Replaced)
		} else {
			resolve(topo, p, now, "192.0.2.2:5432")
		}
		if !keptAfter(0) || keptAfter(time.Hour) {
			t.Errorf("%s: the connections must end after the grace period", end)
		}
	}
}
