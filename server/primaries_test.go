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
	"github.com/weirlb/weir/server/internal/topology"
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
		if strings.Contains(r.log.String(), `msg="backend is up"`) {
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
	if got := r.backend(a.addr).Health; got != "up" {
		t.Errorf("health after the command = %s, want up", got)
	}
	c.eventually("the operator's choice is up", func(r *running) bool { return r.backend(a.addr).Health == "up" })
}

func TestTwoMastersAreHeld(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	r := start(t, checkedBy(primaryCheck, a, b))
	r.eventually(func() bool {
		return r.hasConflict(a.addr) && r.hasConflict(b.addr) && strings.Contains(r.log.String(), `level=ERROR msg="role conflict"`) &&
			slices.ContainsFunc(r.loop.Events.List(), func(e admin.Event) bool { return e.Kind == "role-conflict" })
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
	client.staysOpen(2 * topology.GraceInterval)
	b.role.Store(redisMaster)
	client.waitClosed()
}

// The evaluator finds new backends although nobody tells it about them.
func TestEvaluatorFollowsPools(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := startCluster(t, 2, clusterConfig("", a.addr)).nodes[0]
	larger := mustCompile(t, r.text)
	for _, s := range larger.Services {
		s.Pool.Endpoints = append(s.Pool.Endpoints, upstream.Endpoint{Addr: netip.MustParseAddrPort(b.addr), Weight: 1})
	}
	var added *upstream.Backend
	r.loop.Do(t.Context(), func() {
		if _, err := r.topology.Apply(larger, time.Now()); err != nil { // unlike a reload, this does not notify the node
			t.Error(err)
		}
		for _, p := range r.topology.Pools() {
			added = p.FindByName(b.addr).Live()
		}
	})
	r.eventually(func() bool { return added.Health() == upstream.Up }, "the new backend is up")
}

func TestClusterUsesChosenPrimaryWithoutLogin(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisSilent), startRoleServer(t, "b", redisSilent)
	c := startCluster(t, 2, checkedBy(primaryCheck, a, b))
	c.eventually("the logins are rejected", func(r *running) bool {
		return strings.Count(r.log.String(), "health check needs attention") >= 2 && r.backend(b.addr).Health == "down"
	})
	c.settle()
	if _, err := c.nodes[0].SetPrimary(t.Context(), admin.SetPrimary{Service: "app", Backend: b.addr}); err != nil {
		t.Fatal(err)
	}
	c.eventually("the operator's choice is up", func(r *running) bool { return r.backend(b.addr).Health == "up" })
}
