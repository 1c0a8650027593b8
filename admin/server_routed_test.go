package admin

import (
	"net/http/httptest"
	"strings"
	"testing"
)

// Through a router, requests may read; a token gives more, and is needed where others would need one.
func TestRouted(t *testing.T) {
	open, tokens := Access{}, threeTokens()
	tokens.RoutedLogin = true
	all := Routed{Serves: "all"}
	for _, tt := range []struct {
		name         string
		access       Access
		routed       Routed
		by           string
		method, path string
		header       []string
		code         int
		want         string
	}{
		{"root", open, all, "", "GET", "/", nil, 302, "/dashboard/"},
		{"no slash", open, all, "", "GET", "/dashboard", []string{"X-Forwarded-Prefix", "/ops/"}, 302, "/ops/dashboard/"},
		{"false prefix", open, all, "", "GET", "/", []string{"X-Forwarded-Prefix", "//elsewhere.example"}, 302, "/dashboard/"},
		{"page", open, all, "", "GET", "/dashboard/", nil, 200, `src="./index.js"`},
		{"script", open, all, "", "GET", "/dashboard/index.js", nil, 200, "api/v1"},
		{"API", open, all, "", "GET", "/api/v1/whoami", nil, 200, `"role": "readOnly"`},
		{"who has logged in", open, all, "alice", "GET", "/api/v1/whoami", nil, 200, `"name": "alice"`},
		{"who has logged in, with tokens", tokens, all, "alice", "GET", "/api/v1/whoami", basic("her own"), 200, `"login": "router"`},
		{"who has logged in, order", tokens, all, "alice", "POST", "/api/v1/reload", nil, 403, "alice has the role readOnly"},
		{"order", open, all, "", "POST", "/api/v1/reload", nil, 403, "this needs full"},
		{"no token", tokens, all, "", "GET", "/api/v1/status", nil, 401, "log in"},
		{"no token, page", tokens, all, "", "GET", "/dashboard/", nil, 200, "<main"},
		{"no token, script", tokens, all, "", "GET", "/dashboard/index.js", nil, 200, "api/v1"},
		{"wrong token", tokens, all, "", "GET", "/api/v1/status", bearer("wrong"), 401, "wrong token"},
		{"token", tokens, all, "", "GET", "/api/v1/whoami", bearer(opsToken), 200, `"role": "full"`},
		{"another password where none is needed", threeTokens(), all, "", "GET", "/api/v1/whoami", basic("other"), 200, `"role": "readOnly"`},
		{"probe", open, all, "", "GET", "/livez", nil, 404, "not here"},
		{"profile", open, all, "alice", "GET", "/debug/pprof/cmdline", nil, 404, "not here"},
		{"metrics at any path", open, Routed{Serves: "metrics"}, "", "GET", "/prom", nil, 200, "weir_"},
		{"metrics alone", open, all, "", "GET", "/metrics", nil, 404, "not here"},
		{"dashboard alone", open, Routed{Serves: "dashboard"}, "", "GET", "/api/v1/status", nil, 404, "not here"},
		{"API alone", open, Routed{Serves: "api"}, "", "GET", "/dashboard/", nil, 404, "not here"},
		{"below a path", open, Routed{"all", "/ops"}, "", "GET", "/ops/api/v1/whoami", nil, 200, "readOnly"},
		{"below a path, root", open, Routed{"all", "/ops"}, "", "GET", "/ops", nil, 302, "/ops/dashboard/"},
		{"beside a path", open, Routed{"all", "/ops"}, "", "GET", "/opsapi/v1/whoami", nil, 404, "below /ops/"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			s := New(Options{Weir: &fixed{state: busy()}, Access: tt.access, Pprof: true})
			r := httptest.NewRequest(tt.method, tt.path, nil)
			for i := 0; i < len(tt.header); i += 2 {
				r.Header.Set(tt.header[i], tt.header[i+1])
			}
			w := httptest.NewRecorder()
			s.ServeRouted(w, r, tt.routed, tt.by)
			if got := w.Header().Get("Location") + w.Body.String(); w.Code != tt.code || !strings.Contains(got, tt.want) {
				t.Errorf("got %d %.300s, want %d %s", w.Code, got, tt.code, tt.want)
			}
			if tt.path == "/dashboard/" && w.Code == 200 && !strings.Contains(w.Header().Get("Content-Security-Policy"), "script-src 'self'") {
				t.Errorf("the page has %v", w.Header())
			}
		})
	}
}
