package topology

import (
	"log/slog"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/discovery"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/upstream"
)

func TestRetainedHealthExpires(t *testing.T) {
	topo := newTopology()
	now := time.Now()
	k := upstream.Key{Service: "app", Addr: netip.MustParseAddrPort("10.0.0.1:1")}
	m := &Backend{live: upstream.NewBackend("app", upstream.Endpoint{Addr: k.Addr})}
	m.status = &health.Status{Health: upstream.Down}
	topo.retained.retain(m, now)
	topo.retained.dropExpired(now.Add(retainedHealthTTL - time.Second))
	if len(topo.retained) != 1 {
		t.Fatal("it is forgotten too soon")
	}
	if got := topo.retained.newBackend(plan.TCP.Key("app"), upstream.Endpoint{Addr: k.Addr}, false, now.Add(retainedHealthTTL)); got.live.Health() != upstream.Unknown {
		t.Errorf("it is %v by what is too old", got.live.Health())
	}
	topo.retained.retain(m, now)
	topo.retained.dropExpired(now.Add(retainedHealthTTL))
	if len(topo.retained) != 0 {
		t.Error("it is not forgotten")
	}
}

// A single empty answer of a new source does not remove the backends of the one that it has replaced.
func TestFirstEmptyAnswerOfNewSource(t *testing.T) {
	s := &source{inherited: true, result: []upstream.Endpoint{{Addr: netip.MustParseAddrPort("10.0.0.1:1"), Weight: 1}}}
	topo := newTopology()
	p := topo.newPool(plan.TCP.Key("app"))
	p.sources = []*source{s}
	topo.plan = &plan.Plan{Services: map[plan.ServiceKey]plan.Service{p.service: {Pool: emptyPool()}}}
	topo.pools[p.service] = p
	topo.fill(p, topo.plan, p.endpoints(nil), time.Now())
	update := func(o discovery.Outcome, want int) {
		t.Helper()
		u := discovery.Update{Status: s.status}
		u.Status.Outcome, u.Status.Answered = o, time.Now()
		u.Status.Counters.Count(o)
		if _, ok := topo.discovery.applySourceUpdate(p, s, u, time.Now()); !ok || len(p.backends) != want {
			t.Errorf("after %v: %v, %d backends, want %d", o, ok, len(p.backends), want)
		}
	}
	update(discovery.Empty, 1)
	update(discovery.Empty, 0)
	if _, ok := topo.discovery.applySourceUpdate(p, &source{}, discovery.Update{}, time.Now()); ok {
		t.Error("a source that nobody asks is listened to")
	}
}

// An answer that changes nothing updates neither the pool nor the view.
func TestUnchangedAnswerChangesNothing(t *testing.T) {
	s := new(source)
	topo := newTopology()
	p := topo.newPool(plan.TCP.Key("app"))
	p.sources = []*source{s}
	topo.plan = &plan.Plan{Services: map[plan.ServiceKey]plan.Service{p.service: {Pool: emptyPool()}}}
	topo.pools[p.service] = p
	update := func(weight int) sourceChange {
		t.Helper()
		u := discovery.Update{Endpoints: []upstream.Endpoint{{Addr: netip.MustParseAddrPort("10.0.0.1:1"), Weight: weight}}}
		u.Status.Outcome, u.Status.Answered = discovery.OK, time.Now()
		c, ok := topo.discovery.applySourceUpdate(p, s, u, time.Now())
		if !ok {
			t.Fatal("it is not listened to")
		}
		return c
	}
	if c := update(1); !c.isVisible() || len(c.added) != 1 {
		t.Errorf("the first answer: %+v", c)
	}
	if c := update(1); c.isVisible() {
		t.Errorf("the same again: %+v", c)
	}
	if c := update(2); !c.isVisible() || len(c.added) != 0 || p.backends[0].live.Endpoint().Weight != 2 {
		t.Errorf("another weight: %+v", c)
	}
}

// The start and the end of a failure are each logged once.
func TestSourceFailuresAreLogged(t *testing.T) {
	log := parttest.NewLog(t)
	topo := New(control.NewLoop(slog.New(slog.NewTextHandler(log, nil)), false))
	from := &source{plan: plan.Source{File: "/f"}}
	update := func(o discovery.Outcome, wrong string) string {
		before := from.status
		from.status.Outcome, from.status.Error = o, wrong
		already := len(log.String())
		topo.discovery.logSourceChange(sourceChange{key: plan.TCP.Key("app"), source: from, before: before})
		return log.String()[already:]
	}
	for _, step := range []struct {
		outcome     discovery.Outcome
		wrong, want string // empty = nothing is logged
	}{
		{discovery.OK, "", ""},
		{discovery.OK, "2 of 3 are left out", "discovery result is incomplete"},
		{discovery.OK, "2 of 3 are left out still", ""},
		{discovery.Failed, "nobody answers", "discovery failed"},
		{discovery.Failed, "nobody answers again", ""},
		{discovery.OK, "", "discovery recovered"},
		{discovery.Empty, "", "discovery returned no servers"},
		{discovery.Empty, "", ""},
	} {
		got := update(step.outcome, step.wrong)
		if (step.want == "" && got != "") || !strings.Contains(got, step.want) {
			t.Errorf("%v %q: %q is logged, want %q", step.outcome, step.wrong, got, step.want)
		}
	}
}

func emptyPool() *plan.Pool { return &plan.Pool{Options: new(upstream.Options)} }

// resolve passes a result to the first source of a pool.
func resolve(topo *Topology, p *Pool, now time.Time, addrs ...string) {
	u := discovery.Update{Status: p.sources[0].status}
	u.Status.Outcome, u.Status.Answered = discovery.Empty, now
	for _, addr := range addrs {
		u.Endpoints = append(u.Endpoints, upstream.Endpoint{Addr: netip.MustParseAddrPort(addr), Weight: 1})
		u.Status.Outcome = discovery.OK
	}
	u.Status.Counters.Count(u.Status.Outcome)
	topo.discovery.applySourceUpdate(p, p.sources[0], u, now)
}

func TestInheritedServersOutlastBriefNXDOMAIN(t *testing.T) {
	const text = `resolvers: { default: { nameservers: [ "127.0.0.1:1" ] } }
tcp: { services: { app: { loadBalancer: { servers: [ { address: "app.weir.test:80" } ] } } } }`
	topo, closeAll := openTopology(t)
	t.Cleanup(closeAll)
	began := time.Now()
	if _, err := topo.Apply(mustCompile(t, text), began); err != nil {
		t.Fatal(err)
	}
	p := topo.pools[plan.TCP.Key("app")]
	topo.inheritServers(inheritedState{Sources: []sourceState{{
		Pool: p.service, Source: p.sources[0].plan.Name(), Resolver: p.sources[0].plan.Resolver,
		Endpoints: []upstream.Endpoint{{Addr: netip.MustParseAddrPort("192.0.2.1:80")}},
	}}})
	for range 3 {
		resolve(topo, p, began)
	}
	if len(p.backends) != 1 {
		t.Error("the first empty results have removed the server")
	}
	resolve(topo, p, time.Now().Add(discovery.DefaultHold))
	if len(p.backends) != 0 {
		t.Error("the server has outlasted the hold time")
	}
}
