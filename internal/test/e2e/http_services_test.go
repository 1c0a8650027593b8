package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// named starts a server that answers with its name, the path and the request body. /fail is answered with 503.
func named(t *testing.T, name string) string {
	t.Helper()
	return serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
		body, _ := io.ReadAll(r.Body)
		if r.URL.Path == "/fail" {
			http.Error(w, name+" fails", http.StatusServiceUnavailable)
			return
		}
		fmt.Fprintf(w, "%s %s %s", name, r.URL.Path, body)
	})
}

// TestMiddlewares sends requests through each middleware, and through several in order.
func TestMiddlewares(t *testing.T) {
	t.Parallel()
	log := filepath.Join(t.TempDir(), "access.log")
	w := weirtest.Weir(t, fmt.Sprintf(`
accessLog: { path: %[3]s }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    both:    { rule: "PathPrefix(%[1]s/api%[1]s)", middlewares: [strip, add], service: app }
    denied:  { rule: "Path(%[1]s/denied%[1]s)", middlewares: [strangers, add], service: app }
    slow:    { rule: "Path(%[1]s/slow%[1]s)", middlewares: [slow], service: app }
    secure:  { rule: "Path(%[1]s/secure%[1]s)", middlewares: [secure], service: app }
  middlewares:
    strip:     { stripPrefix: { prefixes: [ /api ] } }
    add:       { addPrefix: { prefix: /v2 } }
    strangers: { ipAllowList: { sourceRange: [ 192.0.2.0/24 ] } }
    slow:      { rateLimit: { average: 1, burst: 2, period: 1h } }
    secure:    { redirectScheme: { scheme: https, port: "8443" } }
  services: { app: { loadBalancer: { servers: [ %[2]s ] } } }
`, "`", urls(named(t, "app")), log))
	addr := addressOf(t, w, "web")
	c := browser(t)
	for _, tt := range []struct {
		target string
		status int
		body   string
		reason string
	}{
		{"/api/users?id=1", 200, "app /v2/users ", "done"},
		{"/denied", 403, "Forbidden\n", "denied"},
		{"/slow", 200, "app /slow ", "done"},
		{"/slow", 200, "app /slow ", "done"},
		{"/slow", 429, "Too Many Requests\n", "rate-limited"},
		{"/secure", 302, "", "answered"},
	} {
		before := len(readRequests(t, log))
		resp, body := do(t, c, request(t, "GET", addr, "shop.test", tt.target, nil))
		if resp.StatusCode != tt.status || (tt.body != "" && body != tt.body) {
			t.Errorf("%s: status %d, %q, want %d, %q", tt.target, resp.StatusCode, body, tt.status, tt.body)
		}
		if location := resp.Header.Get("Location"); tt.status == 302 && location != "https://shop.test:8443/secure" {
			t.Errorf("%s redirects to %q", tt.target, location)
		}
		weirtest.Eventually(t, soon, func() bool { return len(readRequests(t, log)) > before }, "the request is in the access log")
		if r := readRequests(t, log)[before]; r.RequestPath != tt.target || r.DownstreamStatus != tt.status || r.Reason != tt.reason {
			t.Errorf("the log says %+v", r)
		}
	}
}
