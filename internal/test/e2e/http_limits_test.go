package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// targetServer starts a server that responds with the request's target, and with a header as large as X-Size asks.
func targetServer(t *testing.T) string {
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		n, _ := strconv.Atoi(r.Header.Get("X-Size"))
		w.Header().Set("X-Large", strings.Repeat("a", n))
		_, _ = io.WriteString(w, r.RequestURI)
	}))
	s.Config.MaxHeaderValueCount = 2000 // above weir's limit
	s.Start()
	t.Cleanup(s.Close)
	return s.Listener.Addr().String()
}

// The default limits admit large requests and responses, and the log names the key of a limit that is exceeded.
func TestHeaderLimits(t *testing.T) {
	t.Parallel()
	w := weirtest.Weir(t, site("", "", targetServer(t)))
	addr := addressOf(t, w, "web")
	for _, tt := range []struct{ target, headers, status, key string }{
		{"/", "Cookie: " + strings.Repeat("a", 60<<10) + "\r\n", "200", ""},
		{"/" + strings.Repeat("a", 60<<10), "", "200", ""},
		{"/", strings.Repeat("X: a\r\n", 900), "200", ""},
		{"/", "X-Size: 200000\r\n", "200", ""},
		{"/", "Cookie: " + strings.Repeat("a", 64<<10) + "\r\n", "431", "http.maxHeaderBytes"},
		{"/", strings.Repeat("X: a\r\n", 1000), "431", "http.maxHeaders"},
		{"/", "X-Size: 270000\r\n", "502", "maxResponseHeaderBytes"},
	} {
		text := rawHTTP(t, addr, "GET "+tt.target+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"+tt.headers+"\r\n")
		if !strings.HasPrefix(text, "HTTP/1.1 "+tt.status) {
			t.Errorf("%.20s with %.20q: %.40q, want %s", tt.target, tt.headers, text, tt.status)
		}
		weirtest.Eventually(t, soon, func() bool { return strings.Contains(w.Log(), tt.key) }, "the log names the key")
	}
}

func TestUnsanitizedPaths(t *testing.T) {
	t.Parallel()
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints:
  web: { address: "127.0.0.1:0", http: { sanitizePath: false, middlewares: [compress] } }
http:
  routers:
    all:   { rule: "PathPrefix(%[1]s/%[1]s)", service: app }
    admin: { rule: "PathPrefix(%[1]s/admin%[1]s)", service: app, middlewares: [inside] }
    auth:  { rule: "PathPrefix(%[1]s/auth%[1]s)", service: app, middlewares: [auth] }
    strip: { rule: "PathPrefix(%[1]s/strip%[1]s)", service: app, middlewares: [strip] }
  middlewares:
    compress: { compress: {} }
    inside: { ipAllowList: { sourceRange: [192.0.2.0/24] } }
    auth: { forwardAuth: { address: "http://%[2]s" } }
    strip: { stripPrefix: { prefixes: [/strip] } }
  services:
    app: { loadBalancer: { servers: [ { url: "http://%[2]s" } ] } }
`, "`", targetServer(t)))
	addr := addressOf(t, w, "web")
	for _, tt := range []struct{ sent, status, got string }{
		{`/a/..%2Fb/..%5Cc/..%3B/d\e`, "200", `/a/..%2Fb/..%5Cc/..%3B/d\e`},
		{"/a/..%2Fadmin", "400", ""},
		{`/a\..\admin`, "400", ""},
		{"/a/../admin", "403", ""},
		{"/admin/../a", "200", "/a"},
		{"/auth/private/../public", "200", "/auth/public"},
		{"/auth/public/..%2Fprivate", "400", ""},
		{"/strip/a%2F..%2F..%2Fstrip/b", "400", ""},
	} {
		text := rawHTTP(t, addr, "GET "+tt.sent+" HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n")
		if !strings.HasPrefix(text, "HTTP/1.1 "+tt.status) || (tt.got != "" && !strings.HasSuffix(text, "\r\n\r\n"+tt.got)) {
			t.Errorf("%s: %q", tt.sent, text)
		}
	}
}
