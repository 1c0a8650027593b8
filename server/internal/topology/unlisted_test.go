package topology

import (
	"cmp"
	"fmt"
	"os"
	"syscall"
	"testing"
	"time"

	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestServerThatDNSOmitsKeepsSessions(t *testing.T) {
	const text = `%s
resolvers: { default: { nameservers: [ "127.0.0.1:1" ] } }
%s: { services: { a: { loadBalancer: { discovery: { dnsSRV: { name: %s.weir.test } }, %s } } } }`
	for name, tt := range map[string]struct {
		global, settings, port string
		udp, replaced, kept    bool
		replacedLater          bool
		downBefore             bool  // the check notices before DNS does
		probe                  error // has lasted for an hour
	}{
		"TCP":             {kept: true},
		"UDP":             {udp: true, kept: true},
		"auto":            {global: "engine: { removedServers: auto }", kept: true},
		"close":           {global: "engine: { removedServers: close }"},
		"database":        {port: "5432"},
		"activeStandby":   {udp: true, settings: "activeStandby: true"},
		"replaced source": {replaced: true},
		"replaced later":  {replacedLater: true},
		"shuts down":      {probe: syscall.ECONNREFUSED, kept: true},
		"dies":            {probe: os.ErrDeadlineExceeded},
		"closed UDP port": {udp: true, probe: syscall.ECONNREFUSED},

		"has shut down":       {downBefore: true, probe: syscall.ECONNREFUSED, kept: true},
		"has died":            {downBefore: true, probe: os.ErrDeadlineExceeded},
		"has closed UDP port": {downBefore: true, udp: true, probe: syscall.ECONNREFUSED},
	} {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		now, port, key := time.Now(), cmp.Or(tt.port, "7000"), plan.TCP.Key("a")
		if tt.udp {
			key = plan.UDP.Key("a")
		}
		apply := func(record string) {
			if _, err := topo.Apply(mustCompile(t, fmt.Sprintf(text, tt.global, key.Protocol, record, tt.settings)), now); err != nil {
				t.Fatal(err)
			}
		}
		apply("first")
		p := topo.pools[key]
		resolve(topo, p, now, "127.0.0.2:"+port)
		b := p.backends[0]
		p.live.Occupy(b.live)
		if tt.replaced {
			apply("second")
		}
		if tt.downBefore {
			b.live.SetHealth(upstream.Down, now)
		}
		resolve(topo, p, now, "127.0.0.3:"+port)
		if tt.probe != nil {
			b.check, b.checker = new(plan.HealthCheck), health.NewChecker(b.live, health.Options{}, nil)
			b.cancel, b.done = func() { close(b.done) }, make(chan struct{})
			b.checker.Resume(health.Status{Health: upstream.Down, Err: tt.probe, At: now, FailingSince: now.Add(-time.Hour)})
		}
		if tt.replacedLater {
			apply("second")
		}
		topo.drains.releaseDrained(now)
		if left := len(topo.drains.Backends(key)) > 0; tt.probe != nil && (left != tt.kept || b.live.Health() != upstream.Down) {
			t.Errorf("%s: right after the proof, the server is %v, and is kept: %t", name, b.live.Health(), left)
		}
		topo.drains.releaseDrained(now.Add(time.Hour))
		if kept := len(topo.drains.Backends(key)) > 0; kept != tt.kept {
			t.Errorf("%s: got kept %t, want %t", name, kept, tt.kept)
		}
		resolve(topo, p, now, "127.0.0.2:"+port)
		if s := p.backends[0].live.Status(); s.Unlisted || s.Draining || (p.backends[0] == b) != tt.kept {
			t.Errorf("%s: after its return, the server has the status %+v", name, s)
		}
	}
}

func TestOnlyReplicasAmongRolesStayUnlisted(t *testing.T) {
	for settings, want := range map[string]bool{
		"healthCheck: { type: redis, role: replica }":                      true,
		"healthCheck: { type: redis, role: replica }, activeStandby: true": false,
		"healthCheck: { type: redis, role: primary }":                      false,
	} {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		text := `tcp: { services: { a: { loadBalancer: { servers: [ { address: "127.0.0.1:1" } ], ` + settings + ` } } } }`
		if _, err := topo.Apply(mustCompile(t, text), time.Now()); err != nil {
			t.Fatal(err)
		}
		if got := topo.drains.allowsUnlisted(topo.pools[plan.TCP.Key("a")]); got != want {
			t.Errorf("%s: got %t, want %t", settings, got, want)
		}
	}
}

func TestSuccessorInheritsUnlistedServer(t *testing.T) {
	now, key := time.Now(), plan.TCP.Key("a")
	open := func() *Topology {
		topo, closeAll := openTopology(t)
		t.Cleanup(closeAll)
		if _, err := topo.Apply(mustCompile(t, `
resolvers: { default: { nameservers: [ "127.0.0.1:1" ] } }
tcp: { services: { a: { loadBalancer: { discovery: { dnsSRV: { name: a.weir.test } } } } } }`), now); err != nil {
			t.Fatal(err)
		}
		return topo
	}
	old, next := open(), open()
	p := old.pools[key]
	resolve(old, p, now, "127.0.0.2:7000")
	server := p.backends[0].live
	p.live.Occupy(server)
	resolve(old, p, now, "127.0.0.3:7000")

	next.inheritServers(old.inheritedState())
	next.drains.releaseDrained(now)
	pool, b := sessionBackend(next, server.Key())
	if b == nil || !b.Status().Unlisted || len(pool.Backends()) != 1 {
		t.Fatal("the successor lacks the unlisted server, or gives it new clients")
	}
	next.drains.releaseDrained(now.Add(time.Hour))
	if len(next.drains.Unlisted(key)) > 0 {
		t.Error("the server stays although no session has arrived")
	}
}
