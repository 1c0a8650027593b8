package server

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// TestDashboardThroughARouter opens the dashboard as people do who expose Traefik's: by a router with a login.
func TestDashboardThroughARouter(t *testing.T) {
	token := filepath.Join(t.TempDir(), "ops.token")
	if err := os.WriteFile(token, []byte("0123456789abcdef"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := launchAs(t, `
admin: { address: "127.0.0.1:0", publicMetrics: true, tokens: { ops: { file: `+token+`, role: full } } }
engine: { loops: 2 }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers:
    dashboard: { rule: "PathPrefix(`+"`/api`) || PathPrefix(`/dashboard`"+`)", service: api@internal, middlewares: [ login, small ] }
    metrics:   { rule: "Path(`+"`/prom`"+`)", service: prometheus@internal }
    tokens:    { rule: "Host(`+"`ops.test`"+`)", priority: 1000, service: api@internal }
  middlewares:
    login: { basicAuth: { users: [ "admin:{SHA}0DPiKuNIrrVmD8IUCuw1hQxNqZc=" ] } }
    small: { compress: {} }
`, nil)
	<-r.Ready()
	ask := func(method, host, path, body string, edit func(*http.Request)) (int, string) {
		t.Helper()
		q, err := http.NewRequest(method, "http://"+r.addr("web")+path, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		q.Host = host
		if edit != nil {
			edit(q)
		}
		resp, err := http.DefaultTransport.RoundTrip(q)
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil {
			t.Fatal(err)
		}
		return resp.StatusCode, resp.Header.Get("Location") + string(text)
	}
	admin := func(q *http.Request) { q.SetBasicAuth("admin", "admin") }
	bearer := func(q *http.Request) { q.Header.Set("Authorization", "Bearer 0123456789abcdef") }
	check := func(method, host, path, body string, edit func(*http.Request), status int, want string) {
		t.Helper()
		if got, text := ask(method, host, path, body, edit); got != status || !strings.Contains(text, want) {
			t.Errorf("%s %s%s: %d %.200q, want %d %q", method, host, path, got, text, status, want)
		}
	}
	check("GET", "a.test", "/dashboard/", "", nil, 401, "")
	check("GET", "a.test", "/dashboard/", "", admin, 200, `src="./index.js"`)
	check("GET", "a.test", "/dashboard", "", admin, 302, "/dashboard/")
	check("GET", "a.test", "/dashboard/index.js", "", admin, 200, "api/v1")
	check("HEAD", "a.test", "/dashboard/index.js", "", admin, 200, "")
	check("GET", "a.test", "/api/v1/routers", "", admin, 200, `"dashboard"`)
	check("GET", "a.test", "/api/v1/whoami", "", admin, 200, `"name": "admin"`)
	check("POST", "a.test", "/api/v1/log-level", `{"level": "error"}`, admin, 403, "readOnly")
	check("POST", "a.test", "/api/v1/log-level", strings.Repeat(" ", 5000), admin, 413, "")
	check("GET", "a.test", "/prom", "", nil, 200, "weir_")
	check("GET", "ops.test", "/api/v1/whoami", "", nil, 401, "log in")
	check("GET", "ops.test", "/api/v1/whoami", "", bearer, 200, `"role": "full"`)
	check("POST", "ops.test", "/api/v1/log-level", `{"level": "error"}`, bearer, 200, "error")
}
