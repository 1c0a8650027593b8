package server

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestClusterLimits uses up limits at one node, and finds them used up at the others, and free when they are free again.
func TestClusterLimits(t *testing.T) {
	t.Parallel()
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "app") }))
	t.Cleanup(app.Close)
	line := weirtest.Serve(t, weirtest.WhoWhenAsked("line"))
	c := startCluster(t, 3, fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" }, line: { address: "127.0.0.1:0" } }
http:
  routers: { all: { entryPoints: [web], rule: "PathPrefix(`+"`/`"+`)", middlewares: [calm], service: app } }
  middlewares: { calm: { rateLimit: { average: 1, period: 1h, burst: 5, scope: cluster } } }
  services: { app: { loadBalancer: { servers: [ { url: %q } ] } } }
tcp:
  routers: { line: { entryPoints: [line], rule: "HostSNI(`+"`*`"+`)", middlewares: [few], service: line } }
  middlewares: { few: { inFlightConn: { amount: 2, scope: cluster } } }
  services: { line: { loadBalancer: { servers: [ { address: %q } ] } } }
`, app.URL, line.Addr))

	for i := range 5 {
		if got := c.nodes[0].get("/"); got != "app" {
			t.Errorf("request %d of 5: %s", i+1, got)
		}
	}
	first, second := admitted(c.nodes[0]), admitted(c.nodes[0])
	if first == nil || second == nil {
		t.Fatal("refused within the limit")
	}
	for _, r := range c.nodes[1:] { // what they know of both limits comes together
		r.eventually(func() bool {
			conn := admitted(r)
			if conn != nil {
				conn.Close()
			}
			return conn == nil
		}, "the node knows what the first one has admitted")
	}
	for i, r := range c.nodes {
		if got := r.get("/"); got != "429" {
			t.Errorf("node %d answers the sixth request with %s", i, got)
		}
		if admitted(r) != nil {
			t.Errorf("node %d admits a third connection", i)
		}
	}
	_ = second.Close()
	c.nodes[2].eventually(func() bool { return admitted(c.nodes[2]) != nil }, "a connection at another node takes the free place")
}

// admitted returns a connection to the entrypoint line, nil if it is refused. It is closed at the end of the test.
func admitted(r *running) net.Conn {
	conn, err := net.Dial("tcp", r.addr("line"))
	if err != nil {
		return nil // a reset can come before Dial returns
	}
	r.t.Cleanup(func() { conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(time.Minute))
	if _, err := conn.Write([]byte("x\n")); err != nil {
		return nil
	}
	if _, err := conn.Read(make([]byte, 1)); err != nil {
		return nil
	}
	return conn
}
