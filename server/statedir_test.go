package server

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/server/internal/parttest"
)

// An embedded server reports a fence that it cannot store, stores it as soon as it can, and knows it after a restart.
func TestFenceIsStoredOrReported(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	dir := filepath.Join(t.TempDir(), "state")
	parttest.Write(t, dir, "not a directory")
	run := func() *running {
		r := launchAs(t, configHead+checkedBy(primaryCheck, a, b), nil, func(r *running) { r.options.StateDir = dir })
		<-r.Ready()
		return r
	}
	r := run()
	unsaved := func() bool {
		matches := func(f admin.Finding) bool { return f.Code == "primaries-unsaved" }
		return slices.ContainsFunc(r.status.Findings().Problems, matches)
	}
	r.eventually(unsaved, "the failed write is a problem")
	a.role.Store(redisLoading)
	b.role.Store(redisMaster)
	r.eventually(func() bool { return r.backend(b.addr).Health == "up" }, "b is up")
	if err := os.Remove(dir); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return !unsaved() }, "the problem ends")
	r.cancel()
	<-r.done

	b.role.Store(redisLoading)
	a.role.Store(redisMaster)
	r = run()
	r.eventually(func() bool { return r.hasConflict(a.addr) }, "a is still fenced")
}
