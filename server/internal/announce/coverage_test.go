package announce

import (
	"context"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/network/bgp"
	"github.com/weirlb/weir/internal/network/vip"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

func TestRoutePreference(t *testing.T) {
	missing := []vip.Outage{{ID: 1}}
	all, some, none := vip.Coverage{Served: 2}, vip.Coverage{Served: 1, Missing: missing}, vip.Coverage{Missing: missing}
	alone, shared, own := &vip.ProbeRequests{}, &vip.ProbeRequests{HasPeers: true}, &vip.ProbeRequests{HasPeers: true, Disputed: map[vip.ServiceID]bool{1: true}}
	for _, tt := range []struct {
		name     string
		from, to bgp.Preference
		coverage vip.Coverage
		q        *vip.ProbeRequests
		after    time.Duration
	}{
		{"alone, one service", bgp.Normal, bgp.Degraded, some, alone, degradedDelay},
		{"alone, all services", bgp.Normal, bgp.Backup, none, alone, backupDelay},
		{"one service at this node", bgp.Normal, bgp.Degraded, some, own, 0},
		{"all services at this node", bgp.Normal, bgp.Backup, none, own, 0},
		{"one service at all nodes", bgp.Normal, bgp.Normal, some, shared, time.Minute},
		{"all services at all nodes", bgp.Normal, bgp.Backup, none, shared, sharedOutageDelay},
		{"recovery", bgp.Backup, bgp.Normal, all, shared, recoveryDelay},
		{"partial recovery", bgp.Backup, bgp.Degraded, some, own, recoveryDelay},
	} {
		p, elapsed := routePreference{current: tt.from}, time.Duration(0)
		for ; elapsed < time.Minute; elapsed += time.Second {
			p.update(tt.coverage, tt.q, tt.q.HasPeers, time.Unix(1e9, 0).Add(elapsed))
			if p.current != tt.from {
				break
			}
		}
		if p.current != tt.to || elapsed != tt.after {
			t.Errorf("%s: %d after %s, want %d after %s", tt.name, p.current, elapsed, tt.to, tt.after)
		}
	}
}

func TestFirstAnnouncementWaitsForHealthChecks(t *testing.T) {
	start, missing := time.Unix(1e9, 0), []vip.Outage{{ID: 1}}
	for _, tt := range []struct {
		name     string
		after    time.Duration
		coverage vip.Coverage
		probing  bool
		want     bgp.Preference
	}{
		{"the checks pass", time.Second, vip.Coverage{Served: 2}, false, bgp.Normal},
		{"one service fails", time.Second, vip.Coverage{Served: 1, Missing: missing}, false, bgp.Degraded},
		{"all services fail", time.Second, vip.Coverage{Missing: missing}, false, bgp.Backup},
		{"a check has no result", firstProbeWait, vip.Coverage{Served: 1}, true, bgp.Normal},
	} {
		p := routePreference{firstDue: start.Add(firstProbeWait)}
		if p.start(vip.Coverage{}, true, start) {
			t.Errorf("%s: announced before any health check", tt.name)
		}
		if !p.start(tt.coverage, tt.probing, start.Add(tt.after)) || p.current != tt.want {
			t.Errorf("%s: %+v, want an announcement with preference %d", tt.name, p, tt.want)
		}
		if !p.start(vip.Coverage{}, true, start.Add(tt.after)) || p.current != tt.want {
			t.Errorf("%s: the checks of new servers change the announcement: %+v", tt.name, p)
		}
	}
}

// TestCoverage checks which kinds of services count as served, and that probes confirm them.
func TestCoverage(t *testing.T) {
	t.Parallel()
	up := weirtest.Serve(t, weirtest.Echo).Addr
	const down, check = "127.0.0.1:1", "healthCheck: { type: tcp, interval: 1h, timeout: 1m }"
	r := start(t, strings.NewReplacer("UP", fmt.Sprint(up), "DOWN", down, "CHECK", check, "'", "`", "FILE", filepath.Join(t.TempDir(), "none")).Replace(`
entryPoints: { all: { address: "0.0.0.0:0" }, dns: { address: "0.0.0.0:0/udp" }, other: { address: "127.0.0.1:0" } }
tcp:
  routers:
    few: { entryPoints: [all], rule: "HostSNI('few')", tls: { passthrough: true }, service: few }
    unchecked: { entryPoints: [all], rule: "HostSNI('unchecked')", tls: { passthrough: true }, service: unchecked }
    empty: { entryPoints: [all], rule: "HostSNI('empty')", tls: { passthrough: true }, service: empty }
    failover: { entryPoints: [all], rule: "HostSNI('failover')", tls: { passthrough: true }, service: failover }
    weighted: { entryPoints: [all], rule: "HostSNI('weighted')", tls: { passthrough: true }, service: weighted }
    elsewhere: { entryPoints: [other], rule: "HostSNI('*')", service: dead }
  services:
    few: { loadBalancer: { servers: [ { address: "DOWN" }, { address: "127.0.0.2:1" }, { address: "UP" } ], CHECK } }
    unchecked: { loadBalancer: { servers: [ { address: "UP" } ] } }
    dead: { loadBalancer: { servers: [ { address: "DOWN" } ], CHECK } }
    empty: { loadBalancer: { discovery: { file: { path: "FILE" } } } }
    failover: { failover: { service: dead, fallback: few } }
    weighted: { weighted: { services: [ { name: dead, weight: 1 }, { name: few, weight: 0 } ] } }
udp:
  routers: { dns: { entryPoints: [dns], service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "DOWN" } ] } } }
http:
  routers: { mirrored: { entryPoints: [all], rule: "Host('a')", service: mirrored } }
  services:
    dead: { loadBalancer: { servers: [ { url: "http://DOWN" } ], CHECK } }
    alive: { loadBalancer: { servers: [ { url: "http://UP" } ] } }
    mirrored: { mirroring: { service: dead, mirrors: [ { name: alive, percent: 10 } ] } }
bgp: { as: 64512, addresses: [ 192.0.2.10 ], peers: [ { address: "DOWN", as: 64500 } ] }
`))
	q := &vip.ProbeRequests{Requested: map[vip.ServiceID]time.Time{}}
	measure := func() (c vip.Coverage, reached []vip.ServiceID) {
		r.loop.Do(t.Context(), func() {
			r.coverage.setPlan(r.topology.Plan())
			r.coverage.measure(r.topology, q, time.Now())
			c, reached = r.coverage.groups[0].coverage, r.coverage.measured.Reached
		})
		return c, reached
	}
	weirtest.Await(t, time.Minute, func() string {
		c, _ := measure()
		var missing []string
		for _, o := range c.Missing {
			missing = append(missing, o.Name)
		}
		if got := strings.Join(missing, " "); c.Served != 4 || got != "empty mirrored weighted" {
			return fmt.Sprintf("%d services are served, and %q are missing", c.Served, got)
		}
		return ""
	})

	var want []vip.ServiceID
	for _, key := range []string{"few", "unchecked", "weighted"} {
		q.Requested[vip.NewServiceID(key)] = time.Now()
		want = append(want, vip.NewServiceID(key))
	}
	want = slices.Sorted(slices.Values(want[:2]))
	if _, reached := measure(); len(reached) > 0 {
		t.Errorf("%v are confirmed by probes from before the question", reached)
	}
	weirtest.Eventually(t, time.Minute, func() bool { _, reached := measure(); return slices.Equal(reached, want) }, "new probes confirm the services that work")
}

// TestEligibilityDuringAnUpgrade checks that a new process reports what its predecessor would, until it serves.
func TestEligibilityDuringAnUpgrade(t *testing.T) {
	for _, obstacle := range []string{"", "this node is starting"} {
		s := newAnnouncer(true)
		s.coverage.measured = new(vip.Services)
		s.virtual.inherit(addressHandover{Reason: obstacle})
		s.updateEligibility()
		if got, want := s.virtual.eligibility.load(), (vip.Eligibility{Ready: obstacle == "", Reason: obstacle, Upgrading: true, PausesMoves: true}); got != want {
			t.Errorf("got %+v, want %+v", got, want)
		}
	}
}

// newAnnouncer returns an announcer whose topology is not open. inherited reports whether an upgrade has started it.
func newAnnouncer(inherited bool) *Announcer {
	loop := control.NewLoop(slog.New(slog.DiscardHandler), inherited)
	topo := topology.New(loop)
	return New(loop, topo, node.New(loop, topo, "test"), func() string { return "" }, nil, nil, nil, nil)
}

// start returns an announcer whose topology runs a configuration until the test ends. It announces nothing.
func start(t *testing.T, text string) *Announcer {
	t.Helper()
	a := newAnnouncer(false)
	p, err := plan.Compile(new(plan.CustomMiddlewares), parttest.Parse(t, text), nil)
	if err != nil {
		t.Fatal(err)
	}
	err = a.topology.Open(topology.Options{
		Limits: system.Limits{Loops: 1}, ACME: acme.New(acme.Options{Log: a.log}),
		Offload: kernel.New(a.loop, a.topology, a.node, "unused"),
		SetLog:  func(plan.Log) {}, SetAdminAccess: func(*plan.Plan) {},
	})
	if err != nil {
		t.Fatal(err)
	}
	if _, err := a.topology.Apply(p, time.Now()); err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	running.Go(func() { a.loop.Run([]control.Part{a.topology}) })
	t.Cleanup(func() {
		a.loop.Call(a.loop.Exit)
		running.Wait()
		a.topology.Close()
		a.topology.CloseLogs(context.Background())
		a.loop.Close()
	})
	return a
}
