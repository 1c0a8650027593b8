package server

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
)

func TestServerHistory(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, checkedBy("type: redis, role: primary, interval: 20ms, timeout: 1m", a, b))
	r.awaitEvent("server is on standby")
	r.awaitEvent("server is up")
	for range 3 {
		dial(t, r.addr("web")).say("who")
	}
	standby := r.backend(b.addr)
	if standby.DowntimeSeconds != 0 || standby.StateSince.IsZero() {
		t.Errorf("a healthy replica has the history %+v", standby.BackendHistory)
	}

	b.role.Store(redisLoading)
	r.eventually(func() bool { return r.backend(b.addr).DowntimeSeconds > 0 }, "a failed replica has downtime")
	a.role.Store(redisReplica)
	b.role.Store(redisMaster)
	r.awaitEvent("primary changed")
	promoted := r.backend(b.addr)
	r.eventually(func() bool { return r.backend(a.addr).Active == 0 }, "the former primary's sessions are closed")

	if got := r.backend(b.addr); got.DowntimeSeconds != promoted.DowntimeSeconds || !got.StateSince.After(standby.StateSince) {
		t.Errorf("the history of the new primary went from %+v to %+v", promoted.BackendHistory, got.BackendHistory)
	}
	if got := r.backend(a.addr).Peak; got != 3 {
		t.Errorf("the peak is %d, want 3", got)
	}
	got := r.StateOf(admin.AllParts).Failovers
	if len(got) != 1 || got[0].Changes != 1 || !strings.HasPrefix(got[0].Previous, a.addr) || !got[0].Since.After(standby.StateSince) {
		t.Errorf("got %+v, want one recent change from %s", got, a.addr)
	}
}
