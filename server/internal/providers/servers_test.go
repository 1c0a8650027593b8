package providers

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/acme"
	"github.com/weirlb/weir/internal/panics"
	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/test/random"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/control"
	"github.com/weirlb/weir/server/internal/kernel"
	"github.com/weirlb/weir/server/internal/node"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
	"github.com/weirlb/weir/server/internal/system"
	"github.com/weirlb/weir/server/internal/topology"
)

// rig is a manager with a running topology. The test is the provider docker, and decides when a reload completes.
type rig struct {
	*Manager
	t        testing.TB
	output   *parttest.Log
	compiled *Compilation
	finish   func() // completes the reload in progress; nil if there is none
	addrs    map[string]string
}

func newRig(t testing.TB, items []provider.Item, sections ...string) *rig {
	cfg := parttest.Parse(t, `
entryPoints: { http: { address: "127.0.0.1:0" }, tcp: { address: "127.0.0.2:0" }, udp: { address: "127.0.0.1:0/udp" } }
providers: { docker: {} }
`+strings.Join(sections, "\n"))
	r := &rig{t: t, output: parttest.NewLog(t), addrs: make(map[string]string)}
	loop := control.NewLoop(slog.New(slog.NewTextHandler(r.output, nil)), false)
	topo := topology.New(loop)
	member := node.New(loop, topo, "test")
	r.Manager = New(loop, topo, member, cfg, "")
	r.SetHost(r)
	r.watchers["docker"] = watcher{config: cfg.Providers.Docker, unreadyLast: cfg.HasTraefikDefaults(), needsLabel: true} // keeps the real provider from starting
	r.must(topo.Open(topology.Options{
		Limits: system.Limits{Loops: 1, Connections: 1000, UpstreamConns: 1000, Flows: 1000}, ACME: acme.New(acme.Options{Log: loop.Log}),
		Offload: kernel.New(loop, topo, member, "unused"), Provided: r.Servers, SetLog: func(plan.Log) {}, SetAdminAccess: func(*plan.Plan) {},
	}))
	r.record(providerPlan{name: "docker", exact: true}, items, nil, nil)
	r.activate(cfg, r.Latest())
	for name, e := range topo.Entrypoints() {
		r.addrs[name] = e.Addrs()[0].String()
	}
	var running sync.WaitGroup
	running.Go(func() { loop.Run([]control.Part{topo}) })
	t.Cleanup(func() {
		loop.Call(loop.Exit)
		running.Wait()
		loop.Close()
		topo.Close()
		topo.CloseLogs(context.Background())
	})
	return r
}

func (r *rig) must(err error) {
	if err != nil {
		r.t.Error(err)
	}
}

func (r *rig) activate(cfg *config.Config, results *Results) {
	var err error
	if r.compiled != nil {
		r.compiled, _ = r.compiled.Update(results.Objects(), compilePlan)
	}
	if r.compiled == nil {
		r.compiled, err = Compile(cfg, results.Objects(), compilePlan)
		r.must(err)
	}
	r.Prepare(results)
	_, err = r.topology.Apply(r.compiled.Plan, time.Now())
	r.must(err)
	r.SetActive(cfg, results, r.compiled.Rejected)
	r.topology.Publish()
}

func (r *rig) ReloadProvided(results *Results, done func(func() error)) {
	r.finish = func() {
		r.finish = nil
		done(func() error { r.activate(r.active, results); return nil })
	}
}

func (r *rig) ReloadAfterUpgrade() {}

// emit reports items. It lifts the rate limits, so that the test does not depend on the clock.
func (r *rig) emit(items ...[]provider.Item) {
	r.record(providerPlan{name: "docker", exact: true}, slices.Concat(items...), nil, nil)
	r.loop.Call(func() {
		r.reloads, r.servers.next = reloadBudget{}, time.Time{}
		r.merge()
	})
}

// finishReload completes the reload in progress.
func (r *rig) finishReload() {
	r.loop.Call(func() {
		if r.finish == nil {
			r.t.Error("no reload is in progress")
			return
		}
		r.reloads = reloadBudget{last: time.Now().Add(-reloadCredit / 4)}
		r.finish()
		r.reloads = reloadBudget{}
		r.merge()
	})
}

// poolOf returns the addresses of the servers of an HTTP service.
func (r *rig) poolOf(service string) (list string) {
	r.loop.Call(func() {
		for _, b := range r.topology.Pool(plan.HTTP.Key(service + "@docker")).Backends() {
			list = strings.TrimSpace(list + " " + b.Live().Addr().String())
		}
	})
	return list
}

// ask returns the name of the server that responds at the entrypoint of a protocol, or what has failed.
func (r *rig) ask(protocol string) string {
	if protocol == "http" {
		resp, err := rigClient.Get("http://" + r.addrs["http"])
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return string(body)
	}
	conn, err := net.Dial(protocol, r.addrs[protocol])
	if err != nil {
		return err.Error()
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	_, _ = io.WriteString(conn, "?\n")
	response := make([]byte, 100)
	n, err := conn.Read(response)
	if err != nil {
		return err.Error()
	}
	return strings.TrimSpace(string(response[:n]))
}

var rigClient = &http.Client{Transport: new(http.Transport)}

// startServers starts a server for each protocol that responds with a name, and returns their addresses.
func startServers(t *testing.T, name string) map[string]string {
	web := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
	t.Cleanup(web.Close)
	return map[string]string{
		"http": web.Listener.Addr().String(), "tcp": weirtest.Serve(t, weirtest.WhoWhenAsked(name)).Addr,
		"udp": weirtest.ServeUDP(t, func(netip.AddrPort, []byte) [][]byte { return [][]byte{[]byte(name)} }).Addr,
	}
}

func routerItem(protocol, service string) []provider.Item {
	value := fields{"entryPoints": protocol, "service": service + "@docker"}
	if rule := map[string]string{"http": "PathPrefix(`/`)", "tcp": "HostSNI(`*`)"}[protocol]; rule != "" {
		value["rule"] = rule
	}
	return []provider.Item{{Path: protocol + ".routers.site@docker", Value: value}}
}

func serviceItem(protocol, name string, addrs ...string) []provider.Item {
	servers := []any{}
	for _, addr := range addrs {
		if protocol == "http" {
			servers = append(servers, fields{"url": "http://" + addr})
		} else {
			servers = append(servers, fields{"address": addr})
		}
	}
	return []provider.Item{{Path: protocol + ".services." + name + "@docker", Value: fields{"loadBalancer": fields{"servers": servers}}}}
}

// A router in the files gets a placeholder, which lacks the health check of the provider's service.
func TestPlaceholderGetsNoServers(t *testing.T) {
	t.Parallel()
	valid := serviceItem("tcp", "db", startServers(t, "db")["tcp"])
	balancer := maps.Clone(valid[0].Value.(fields)["loadBalancer"].(fields))
	balancer["healthCheck"] = fields{"type": "postgres", "role": "primry"}
	invalid := []provider.Item{{Path: valid[0].Path, Value: fields{"loadBalancer": balancer}}}
	r := newRig(t, nil, "tcp: { routers: { db: { entryPoints: [tcp], rule: 'HostSNI(`*`)', service: db@docker } } }")
	expect := func(when string, served bool) {
		t.Helper()
		if got := r.ask("tcp"); (got == "db") != served {
			t.Errorf("%s, a client gets %q", when, got)
		}
	}
	r.emit(valid)
	expect("before the settings are active", false)
	r.finishReload()
	expect("with the settings", true)
	r.emit(invalid)
	r.finishReload()
	expect("with an invalid role check", false)
}

// TestRouteChangesUnderLoad switches a route between two services, each of which exists only while the route uses it.
// Every other change arrives while the previous one is being compiled.
func TestRouteChangesUnderLoad(t *testing.T) {
	t.Parallel()
	names, servers := []string{"blue", "green"}, []map[string]string{startServers(t, "blue"), startServers(t, "green")}
	state := func(i int) []provider.Item {
		return slices.Concat(routerItem("http", names[i%2]), serviceItem("http", names[i%2], servers[i%2]["http"]))
	}
	r := newRig(t, state(0))
	var done atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer done.Store(true)
	load.Go(func() {
		for !done.Load() {
			if got := r.ask("http"); !slices.Contains(names, got) {
				t.Errorf("a request under load gets %q", got)
				return
			}
		}
	})
	for i := 1; i <= random.Scaled(1000) && !t.Failed(); i += 2 {
		r.emit(state(i))
		r.emit(state(i + 1))
		for active := i - 1; active <= i; active++ {
			if got := r.ask("http"); got != names[active%2] {
				t.Fatalf("with change %d active: got %q", active, got)
			}
			r.finishReload()
		}
	}
}

// TestRouteSwitch checks every protocol before and after the reload, whatever happens to the previous service.
func TestRouteSwitch(t *testing.T) {
	t.Parallel()
	blue, green := startServers(t, "blue"), startServers(t, "green")
	for _, p := range []string{"http", "tcp", "udp"} {
		before := slices.Concat(routerItem(p, "a"), serviceItem(p, "a", blue[p]), serviceItem(p, "b"))
		after := slices.Concat(routerItem(p, "b"), serviceItem(p, "b", green[p]))
		for name, previous := range map[string][]provider.Item{
			"removed": nil, "emptied": serviceItem(p, "a"), "reused": serviceItem(p, "a", "127.0.0.1:1"),
		} {
			r := newRig(t, before)
			r.emit(after, previous)
			if got := r.ask(p); got != "blue" {
				t.Errorf("%s, service is %s: got %q before the reload", p, name, got)
			}
			r.finishReload()
			if got := r.ask(p); got != "green" {
				t.Errorf("%s, service is %s: got %q after the reload", p, name, got)
			}
		}
	}
}

func TestServersDuringReload(t *testing.T) {
	t.Parallel()
	const a, b, c = "127.0.0.1:1", "127.0.0.1:2", "127.0.0.1:3"
	service := func(name string, addrs ...string) []provider.Item { return serviceItem("http", name, addrs...) }
	r := newRig(t, slices.Concat(routerItem("http", "old"), service("old", a, b), service("other", a)))
	check := func(when, want string) {
		t.Helper()
		if got := r.poolOf("old") + ", " + r.poolOf("other"); got != want {
			t.Errorf("%s: the pools have %q, want %q", when, got, want)
		}
	}
	r.emit(routerItem("http", "new"), service("new", c), service("old", b, c), service("other"))
	check("before the reload", b+", ") // servers leave at once, but none joins the previous route
	r.finishReload()
	check("after the reload", b+" "+c+", ")

	r.emit(routerItem("http", "old"), service("new"), service("old", b, c), service("other"))
	if got := r.poolOf("new"); got != c {
		t.Errorf("the active route has the servers %q", got)
	}
	r.finishReload()
	weirtest.Eventually(t, time.Minute, func() bool { return r.poolOf("new") == "" }, "the previous service loses its server")
}

func TestProviderPanics(t *testing.T) {
	t.Parallel()
	blue := startServers(t, "blue")
	items := slices.Concat(routerItem("http", "a"), serviceItem("http", "a", blue["http"]))
	r, runs, resume := newRig(t, items), 0, make(chan struct{})
	r.output.Panics.Expect()
	w := r.startWatcher(providerPlan{name: "docker", watch: func(ctx context.Context, emit emitFunc) {
		runs++
		switch runs {
		case 1:
			panic("in the translation")
		case 2:
			go panics.Guard(ctx, func() { panic("in a goroutine") })()
		default:
			select {
			case <-resume:
				emit(items, nil, nil)
			case <-ctx.Done():
			}
		}
		<-ctx.Done()
	}})
	defer w.stop()
	shown := func() string { s := r.Latest().of("docker").source(); return s.Outcome + " " + s.Error }
	weirtest.Eventually(t, time.Minute, func() bool { return strings.HasSuffix(shown(), "panic: in a goroutine") }, "the second panic is shown")
	if log := r.output.String(); !strings.Contains(log, "panic: in the translation") || !strings.Contains(log, "TestProviderPanics") {
		t.Errorf("the log lacks the first panic or its stack:\n%s", log)
	}
	if got := r.ask("http"); got != "blue" {
		t.Errorf("after the panics: got %q", got)
	}
	close(resume)
	weirtest.Eventually(t, time.Minute, func() bool { return shown() == "ok " }, "the provider runs again")
}

// BenchmarkChangedRoute measures the time from a provider's result, in which one route leads to a new service, until
// that is active and published.
func BenchmarkChangedRoute(b *testing.B) {
	for _, tt := range []struct {
		change, host string
		n            int
	}{{"service", "shop", 1000}, {"service", "shop", 50_000}, {"host", "blog", 50_000}} {
		b.Run(fmt.Sprint(tt.n, "/", tt.change), func(b *testing.B) {
			site := func(host, service string) []provider.Item {
				router := fields{"entryPoints": "http", "rule": "Host(`" + host + ".test`)", "service": service + "@docker"}
				return append(serviceItem("http", service, "127.0.0.1:1"), provider.Item{Path: "http.routers." + host + "@docker", Value: router})
			}
			var others []provider.Item
			for i := range tt.n {
				others = append(others, site(fmt.Sprint("h", i), fmt.Sprint("s", i))...)
			}
			states := [][]provider.Item{slices.Concat(others, site("shop", "blue")), slices.Concat(others, site(tt.host, "green"))}
			for _, items := range states {
				slices.SortFunc(items, func(a, b provider.Item) int { return strings.Compare(a.Path, b.Path) })
			}
			r := newRig(b, states[0])
			b.ReportAllocs()
			for i := 1; b.Loop(); i++ {
				r.emit(states[i%2])
				r.finishReload()
			}
		})
	}
}
