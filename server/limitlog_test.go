package server

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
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

func TestRefusedClientsAreInStatus(t *testing.T) {
	t.Parallel()
	r := start(t, fmt.Sprintf(`listen:
  full: { address: "127.0.0.1:0", servers: [%q], maxConnections: 1 }
  each: { address: "127.0.0.2:0", servers: [%[1]q], middlewares: [one] }
tcp: { middlewares: { one: { inFlightConn: { amount: 1 } } } }
`, weirtest.Serve(t, weirtest.Echo).Addr))
	dial(t, r.addr("full")).say("first")
	dial(t, r.addr("each")).say("first")
	if f := r.status.Findings(); len(f.Problems)+len(f.Notices) > 0 {
		t.Errorf("before a refusal: %+v", f)
	}
	readToEnd(r.addr("full"))
	readToEnd(r.addr("each"))
	r.eventually(func() bool {
		f := r.status.Findings()
		return len(f.Problems) == 1 && f.Problems[0].Code == "limit-reached" && f.Problems[0].Object == "entrypoint full" &&
			len(f.Notices) == 1 && f.Notices[0].Code == "clients-limited" && f.Notices[0].Object == "entrypoint each"
	}, "the full entrypoint is a problem, and the client's limit a notice")
}
