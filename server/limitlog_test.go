package server

import (
	"strings"
	"testing"
	"time"
)

func TestLimitsAreLogged(t *testing.T) {
	r := start(t, udpConfig("", ", udp: { maxSessionsPerSource: 1 }", serveUDPNamed(t, "a")))
	r.dialUDP("e").ask()
	if _, err := r.dialUDP("e").Write([]byte("x")); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return r.entrypoint("e").UDP.Dropped["too-many-of-source"] == 1 }, "the second flow is refused")
	r.status.LimitLogger()(time.Now())
	if log := r.log.String(); !strings.Contains(log, "reason=too-many-of-source times=1") || !strings.Contains(log, "udp.maxSessionsPerSource") {
		t.Errorf("the log says:\n%s", log)
	}
}
