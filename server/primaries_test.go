package server

import (
	"errors"
	"fmt"
	"net/netip"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/health"
	"github.com/weirlb/weir/upstream"
)

const primaryCheck = "type: redis, role: primary, interval: 50ms, timeout: 1m"

func (r *running) hasConflict(addr string) bool {
	b := r.backend(addr)
	return b.RoleConflict && b.Health == "down"
}

// A node that restarts without its disk learns from the other node that the only reachable master was replaced. After that, its own
// file is enough.
func TestClusterKnowsThePrimary(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	text := checkedBy(primaryCheck, a, b)
	c := startCluster(t, 2, text)
	c.eventually("a is up", func(r *running) bool { return r.backend(a.addr).Health == "up" })
	a.role.Store(redisLoading)
	b.role.Store(redisMaster)
	c.eventually("b is up", func(r *running) bool { return r.backend(b.addr).Health == "up" })
	b.role.Store(redisLoading)
	a.role.Store(redisMaster)

	restart := func() *running {
		r := start(t, c.text(1, text))
		c.nodes[1] = r
		r.eventually(func() bool { return r.hasConflict(a.addr) }, "a is known as replaced")
		if r.waitForRun(); strings.Contains(r.log.String(), `msg="backend is up"`) {
			t.Error("the replaced master was up")
		}
		return r
	}
	c.stop(1)
	files, _ := filepath.Glob(filepath.Join(c.dir, "lb-1.*"))
	for _, file := range files {
		if err := os.Remove(file); err != nil {
			t.Fatal(err)
		}
	}
	restart()
	c.stop(0)
	c.stop(1)
	r := restart()

	c.nodes[0] = start(t, c.text(0, text))
	c.settle()
	if _, err := r.SetPrimary(t.Context(), admin.SetPrimary{Service: "app", Backend: b.addr}); !errors.Is(err, admin.ErrInvalid) {
		t.Errorf("choosing a server that is down: %v", err)
	}
	if _, err := r.SetPrimary(t.Context(), admin.SetPrimary{Service: "app", Backend: a.addr}); err != nil {
		t.Fatal(err)
	}
	c.eventually("the operator's choice is up", func(r *running) bool { return r.backend(a.addr).Health == "up" })
}

func TestTwoMastersAreHeld(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	r := start(t, checkedBy(primaryCheck, a, b))
	r.eventually(func() bool {
		return r.hasConflict(a.addr) && r.hasConflict(b.addr) && strings.Contains(r.log.String(), `level=ERROR msg="role conflict"`) &&
			slices.ContainsFunc(r.events.list(), func(e admin.Event) bool { return e.Kind == "role-conflict" })
	}, "the conflict is reported")
	if _, err := r.SetPrimary(t.Context(), admin.SetPrimary{Service: "app", Backend: b.addr}); err != nil {
		t.Fatal(err)
	}
	client := dial(t, r.addr("web"))
	if got := client.say("who"); got != "b" {
		t.Errorf("a client has reached server %s", got)
	}

	// Removing the primary from the configuration is the other way out.
	r.mustReload(strings.NewReplacer(fmt.Sprintf(`, { address: %q }`, b.addr), "", `"127.0.0.1:0" }`,
		`"127.0.0.1:0", transport: { lifeCycle: { graceTimeOut: 1h } } }`).Replace(checkedBy(primaryCheck, a, b)))
	r.eventually(func() bool { return r.backend(a.addr).Health == "up" }, "the remaining master is up")
	client.waitClosed()
}

// Sessions outlast a failing check until another server has the role.
func TestSessionsStayWithoutAnotherPrimary(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, checkedBy(primaryCheck, a, b))
	client := dial(t, r.addr("web"))
	client.say("who")
	a.role.Store("?\r\n")
	r.eventually(func() bool { return r.backend(a.addr).Health == "down" }, "the master is down")
	r.waitForRun()
	client.staysOpen(2 * graceInterval)
	b.role.Store(redisMaster)
	client.waitClosed()
}

// The evaluator finds new backends although nobody tells it about them.
func TestEvaluatorFollowsPools(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := startCluster(t, 2, clusterConfig("", a.addr)).nodes[0]
	var added *upstream.Backend
	r.do(t.Context(), func() {
		for name, p := range r.pools {
			plan, now := r.plan.pool(name), time.Now()
			r.fill(p, name, plan, append(endpointsOf(p.backends), upstream.Endpoint{Addr: netip.MustParseAddrPort(b.addr), Weight: 1}), now)
			if err := p.startChecks(plan.check, r.probeCallbacks, now); err != nil {
				t.Error(err)
			}
			added = p.backends[1].live
		}
	})
	r.eventually(func() bool { return added.Health() == upstream.Up }, "the new backend is up")
}

func TestPrimariesFromEarlierRelease(t *testing.T) {
	old, promoted := netip.MustParseAddrPort("10.0.0.1:6379"), netip.MustParseAddrPort("10.0.0.2:6379")
	got := primariesFromHealth([]backendState{
		{Key: upstream.Key{Service: "db", Addr: old}, Error: "says that it is the primary, but so does 10.0.0.2:6379, which was promoted later"},
		{Key: upstream.Key{Service: "db", Addr: promoted}, Health: upstream.Up},
		{Key: upstream.Key{Service: "web", Addr: old}, Health: upstream.Up},
	}, time.Now())
	if r := got["db"].Record; len(got) != 1 || r.Addr != promoted || r.Fences[0].Addr != old || r.Fences[0].Kind != health.Replaced {
		t.Errorf("%+v", got)
	}
}

func TestPrimariesFile(t *testing.T) {
	const format1 = `{"format": 1, "services": {"db": {"listed": "10.0.0.2:1", "record": {"address": "10.0.0.2:1", "term": 5,
		"lineage": {"timeline": 2}, "fences": [{"address": "10.0.0.1:1", "kind": 2, "claim": 7, "version": 5}]}}}}`
	f := primariesFile{primariesPath(nil, filepath.Join(t.TempDir(), "history")), NewLog(new(safeBuffer)).Logger}
	write(t, f.path, format1)
	want := map[string]primaryEntry{"db": {Listed: "10.0.0.2:1", Record: health.PrimaryRecord{
		Addr: netip.MustParseAddrPort("10.0.0.2:1"), Term: 5, Lineage: health.Lineage{Timeline: 2},
		Fences: []health.Fence{{Addr: netip.MustParseAddrPort("10.0.0.1:1"), Kind: health.Replaced, Claim: 7, Version: 5}},
	}}}
	if got := f.read(); !same(got, want) || f.write(got) != nil || !same(f.read(), want) {
		t.Errorf("read %+v", got)
	}
	write(t, f.path, `{"format": 2}`)
	got := f.read()
	if aside, _ := filepath.Glob(f.path + ".unusable-*"); got != nil || len(aside) != 1 {
		t.Errorf("a later format: read %+v, renamed to %v", got, aside)
	}
}

// A provider's servers that stay in use although its last result lacks them are passed to the next process.
func TestKeptProvidedServersAreInherited(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, clusterConfig("", a.addr))
	kept := []upstream.Endpoint{{Addr: netip.MustParseAddrPort(b.addr), Weight: 1}}
	r.do(t.Context(), func() {
		for _, p := range r.pools {
			from := &source{plan: sourcePlan{provided: &providedPlan{provider: "consul"}}, kept: kept}
			p.sources = append(p.sources, from)
			state := r.inheritedState()
			from.kept = nil
			r.inheritServers(state)
			if m := p.find(kept[0].Addr); m == nil || m.checker == nil {
				t.Errorf("the kept server is not in use and checked: %+v", m)
			}
		}
	})
}
