package server

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// splitEntries returns two entries that replace an entry on all addresses.
func splitEntries(first, second, port, keys string) string {
	return listenEntry(first, "127.0.0.1"+port, keys) + listenEntry(second, "127.0.0.2"+port, keys)
}

func TestSplitKeepsFencesInBothParts(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"all", "renamed"} {
		a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
		port := fmt.Sprint(":", weirtest.FreePort(t))
		keys := fmt.Sprintf("servers: [ %q, %q ], healthCheck: { %s }", a.addr, b.addr, primaryCheck)
		r := start(t, "listen:\n"+listenEntry("all", port, keys))
		r.eventually(func() bool { return r.backend(a.addr).Health == "up" }, "a is up")
		a.role.Store(redisLoading)
		b.role.Store(redisMaster)
		r.eventually(func() bool { return r.backend(b.addr).Health == "up" }, "b is up")
		b.role.Store(redisLoading)
		a.role.Store(redisMaster)
		r.eventually(func() bool { return r.hasConflict(a.addr) }, "a is fenced")

		r.mustReload("listen:\n" + splitEntries(first, "second", port, keys))
		r.eventually(func() bool {
			return !slices.ContainsFunc(r.State().Backends, func(b admin.Backend) bool { return b.Health != "down" })
		}, "neither part uses a server")
	}
}

func TestSplitKeepsActiveServerAndDrainsInBothParts(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisMaster)
	spare, port := startRoleServer(t, "spare", redisMaster), fmt.Sprint(":", weirtest.FreePort(t))
	keys := fmt.Sprintf("servers: [ %q, %q, %q ], %s", a.addr, b.addr, spare.addr, standbyKeys)
	r := start(t, "listen:\n"+listenEntry("all", port, keys))
	r.choosePrimary(t, "all", b.addr)
	if _, err := r.operator.Override(t.Context(), admin.Order{Service: "all", Backend: spare.addr, Drain: new(true)}); err != nil {
		t.Fatal(err)
	}
	r.mustReload("listen:\n" + splitEntries("first", "second", port, keys))
	dial(t, "127.0.0.1"+port).expectServer(t, "b")
	dial(t, "127.0.0.2"+port).expectServer(t, "b")
	for _, server := range r.State().Backends {
		if want := server.Address == spare.addr; server.Draining != want {
			t.Errorf("%s of %s: drained %t, want %t", server.Address, server.Service, server.Draining, want)
		}
	}
}

// One reload merges the entries on one port, and splits the entry on another port. All have the same server.
func TestServicesFollowTheirChangedAddresses(t *testing.T) {
	t.Parallel()
	const keys = `servers: [ "127.0.0.1:1" ]`
	merged, split := fmt.Sprint(":", weirtest.FreePort(t)), fmt.Sprint(":", weirtest.FreePort(t))
	r := start(t, "listen:\n"+splitEntries("a", "b", merged, keys)+listenEntry("c", split, keys))
	r.mustReload("listen:\n" + splitEntries("x", "y", split, keys) + listenEntry("z", merged, keys))
	r.settle()
	for _, line := range []string{"service=x from=c", "service=y from=c", "service=z from=a"} {
		if !strings.Contains(r.log.String(), line) {
			t.Errorf("the log lacks %q", line)
		}
	}
}

// The new part has not checked its server when the reload moves the sessions.
func TestSplitMovesSessionsBeforeTheFirstCheck(t *testing.T) {
	t.Parallel()
	a := startRoleServer(t, "a", redisMaster)
	for _, mode := range []string{"healthCheck: { " + primaryCheck + " }", standbyKeys} {
		port, keys := fmt.Sprint(":", weirtest.FreePort(t)), fmt.Sprintf("servers: [ %q ], %s", a.addr, mode)
		r := start(t, "listen:\n"+listenEntry("all", port, keys))
		session := dial(t, "127.0.0.2"+port).expectServer(t, "a")
		r.mustReload("listen:\n" + splitEntries("first", "second", port, keys))
		dial(t, "127.0.0.2"+port).expectServer(t, "a")
		session.expectServer(t, "a")
		if got := r.service("second", "tcp").Active; got != 2 {
			t.Errorf("%s: the second part has %d connections, want 2", mode, got)
		}
	}
}

func TestSplitClosesSessionsThatFailTheFirstCheck(t *testing.T) {
	t.Parallel()
	replica, port := startRoleServer(t, "a", redisReplica), fmt.Sprint(":", weirtest.FreePort(t))
	keys := fmt.Sprintf("servers: [ %q ]", replica.addr)
	r := start(t, "listen:\n"+listenEntry("all", port, keys))
	session := dial(t, "127.0.0.2"+port).expectServer(t, "a")
	r.mustReload("listen:\n" + listenEntry("all", "127.0.0.1"+port, keys) +
		listenEntry("writes", "127.0.0.2"+port, keys+", healthCheck: { "+primaryCheck+" }"))
	session.waitClosed()
}
