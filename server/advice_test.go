package server

import (
	"io"
	"strings"
	"testing"
)

func TestActiveReplicaWithBrokenReplicationIsReplaced(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisReplica), startRoleServer(t, "b", redisReplica)
	config := checkedBy("type: redis, role: replica, interval: 20ms, timeout: 1m", a, b)
	r := start(t, strings.Replace(config, "slowStart: 0s", "activeStandby: true", 1))
	if dial(t, r.addr("web")).say("who") == "b" {
		a, b = b, a
	}
	a.role.Store(strings.Replace(redisReplica, "connected", "handshake", 1))
	r.awaitEvent("active server changed from " + a.addr + " to " + b.addr)
	r.awaitProblems("warning replication-broken server " + a.addr + " of app")
}

func TestSwitchoverIsNoProblem(t *testing.T) {
	t.Parallel()
	a, b := startRoleServer(t, "a", redisMaster), startRoleServer(t, "b", redisReplica)
	r := start(t, checkedBy("type: redis, role: primary, interval: 20ms, timeout: 1m", a, b))
	r.awaitEvent("server is on standby")
	r.status.Sample()
	var sessions []io.Reader
	for range 10 {
		c := dial(t, r.addr("web"))
		c.say("who")
		sessions = append(sessions, c)
	}
	a.role.Store(redisReplica)
	b.role.Store(redisMaster)
	for _, c := range sessions {
		_, _ = io.Copy(io.Discard, c)
	}
	r.awaitEvent("primary changed")
	r.eventually(func() bool { return r.backend(a.addr).OtherRole }, "the former primary is a standby")
	if r.status.Sample().Services[0].Last1m.Errors == 0 {
		t.Error("the closed sessions are missing from the error rate")
	}
	if got := r.status.Findings().Problems; len(got) > 0 {
		t.Errorf("got the problems %+v, want none", got)
	}
}
