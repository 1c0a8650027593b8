package server

import (
	"io"
	"testing"
)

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
