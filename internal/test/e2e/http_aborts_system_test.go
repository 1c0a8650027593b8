//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestServerIsKilled kills a server during its response. The client must be able to tell that the response is incomplete.
func TestServerIsKilled(t *testing.T) {
	t.Parallel()
	node := weirtest.Node(t, nodeApp)
	log := filepath.Join(t.TempDir(), "access.log")
	w := weirtest.Weir(t, "accessLog: { path: "+log+" }\n"+site("", "", node.Addr))
	base := "http://" + addressOf(t, w, "web")
	targets := []string{"/half?length", "/half?chunked"}
	var begun []*http.Response
	c := browser(t)
	for _, target := range targets {
		resp, err := c.Get(base + target)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		if _, err := io.ReadFull(resp.Body, make([]byte, len("half of it"))); err != nil {
			t.Fatal(err)
		}
		begun = append(begun, resp)
	}
	node.Kill()
	for i, resp := range begun {
		if rest, err := io.ReadAll(resp.Body); err == nil || isTimeout(err) || len(rest) > 0 {
			t.Errorf("%s ends with %q, %v", targets[i], rest, err)
		}
		if r := awaitRequest(t, log, targets[i]); r.Reason != "backend-abort" || r.EndedBy != "backend" || r.DownstreamStatus != 200 {
			t.Errorf("the log says %+v", r)
		}
	}
	if status, _ := fetch(t, c, base+"/said"); status != 502 {
		t.Errorf("status %d from a stopped server", status)
	}
	node.Start()
	weirtest.Eventually(t, soon, func() bool { status, _ := fetch(t, c, base+"/said"); return status == 200 }, "the server is used again")
}

// TestServersCloseIdleConnections uses a server that closes connections just when weir reuses them. No repeatable request
// may fail.
func TestServersCloseIdleConnections(t *testing.T) {
	t.Parallel()
	addr := weirtest.FreeAddr(t)
	after := weirtest.FreeAddr(t)
	weirtest.Nginx(t, weirtest.NginxOptions{Listen: []string{addr, after}, HTTP: fmt.Sprintf(`
server { listen %s; keepalive_requests 3; return 200 "served"; }
server { listen %s; keepalive_timeout 1ms; return 200 "served"; }`, addr, after)})
	w := weirtest.Weir(t, site("", "", addr, after))
	front := addressOf(t, w, "web")
	if out := wrk(t, "-t1", "-c30", "-d2s", "http://"+front+"/"); strings.Contains(out, "Non-2xx") || strings.Contains(out, "Socket errors") {
		t.Errorf("requests failed:\n%s", out)
	}
	// One request at a time, so that connections are idle in between.
	c := browser(t)
	for range 300 {
		if status, body := fetch(t, c, "http://"+front+"/"); status != 200 || body != "served" {
			t.Fatalf("status %d, %q", status, body)
		}
	}
	if failed := answered(t, w, "app", "5xx"); failed != 0 {
		t.Errorf("%v answers were errors", failed)
	}
	if good := answered(t, w, "app", "2xx"); good < 300 {
		t.Errorf("%v answers", good)
	}
}

// wrk runs wrk and returns its output.
func wrk(t *testing.T, args ...string) string {
	t.Helper()
	return weirtest.Run(t, "wrk", append([]string{"--timeout", "1m"}, args...)...)
}
