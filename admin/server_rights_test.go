package admin

import (
	"context"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"syscall"
	"testing"
)

// operations are the only commands that need less than rightConfigure. Before you add one, make sure that it cannot run code, change
// the configuration or reveal a secret.
var operations = []string{
	"/api/v1/certificates/renew",
	"/api/v1/sources/confirm", "/api/v1/primary", "/api/v1/connections/close", "/api/v1/drain", "/api/v1/undrain", "/api/v1/weight",
	"/api/v1/hold", "/api/v1/release", "/api/v1/move", "/api/v1/forget", "/api/v1/log-level",
}

// knownOwner is a TCP client that is privileged or not.
type knownOwner bool

func (o knownOwner) Privileged(*http.Request) (bool, error) { return bool(o), nil }
func (knownOwner) Remote() bool                             { return false }
func (knownOwner) Credentials() *syscall.Ucred              { return nil }

// from returns a request of a client that the endpoint has inspected already.
func from(privileged bool, r *http.Request) *http.Request {
	return r.WithContext(context.WithValue(r.Context(), peerKey{}, &connInfo{owner: knownOwner(privileged)}))
}

func TestRightsOfEveryRoute(t *testing.T) {
	optional := threeTokens()
	optional.Login = false
	s := New(Options{Weir: &fixed{state: busy()}, Access: optional, Pprof: true})
	for _, route := range append(s.routes(), profileRoutes...) {
		profile := strings.HasPrefix(route.path, "/debug/")
		command := route.method != http.MethodGet
		configures := profile || (command && !slices.Contains(operations, route.path))
		for _, tt := range []struct {
			name       string
			privileged bool
			routed     bool
			by         string
			header     []string
			refused    bool
		}{
			{name: "root", privileged: true},
			{name: "another user", refused: configures},
			{name: "another user with a readOnly token", header: bearer(viewToken), refused: configures},
			{name: "another user with a full token", header: bearer(opsToken)},
			{name: "through a router", routed: true, privileged: true, refused: command},
			{name: "through a router with a login", routed: true, by: "alice", refused: command},
			{name: "through a router with the process secret", routed: true, header: []string{processSecretHeader, processSecret}, refused: command},
		} {
			ctx, cancel := context.WithCancel(t.Context())
			cancel() // ends profiles at once
			r := from(tt.privileged, httptest.NewRequestWithContext(ctx, route.method, strings.TrimSuffix(route.path, "{$}"), nil))
			if tt.header != nil {
				r.Header.Set(tt.header[0], tt.header[1])
			}
			w := httptest.NewRecorder()
			if tt.routed {
				s.ServeRouted(w, r, Routed{Serves: "all"}, tt.by)
			} else {
				s.Handler().ServeHTTP(w, r)
			}
			if (w.Code == http.StatusForbidden) != tt.refused || (tt.routed && profile && w.Code != http.StatusNotFound) {
				t.Errorf("%s: %s %s: status %d", tt.name, route.method, route.path, w.Code)
			}
		}
	}
}

// otherHost is a TCP client on another host.
type otherHost struct{ knownOwner }

func (otherHost) Remote() bool { return true }

// askAs sends a request from a client that the endpoint has inspected already.
func askAs(t *testing.T, s *Server, client owner, method, path string, header ...string) *httptest.ResponseRecorder {
	r := httptest.NewRequestWithContext(context.WithValue(t.Context(), peerKey{}, &connInfo{owner: client}), method, path, nil)
	if header != nil {
		r.Header.Set(header[0], header[1])
	}
	w := httptest.NewRecorder()
	s.Handler().ServeHTTP(w, r)
	return w
}

func TestOthersAreRestrictedOnEveryRoute(t *testing.T) {
	access := Access{RestrictOthers: true, Tokens: threeTokens().Tokens}
	s := New(Options{Weir: &fixed{state: busy()}, Access: access})
	public := []string{"/{$}", "/dashboard/{file}", "/metrics", "/livez", "/healthz", "/readyz"}
	for _, route := range s.routes() {
		command := route.method != http.MethodGet
		for _, tt := range []struct {
			name    string
			client  owner
			header  []string
			refused bool
			hint    string
		}{
			{"root", knownOwner(true), nil, false, ""},
			{"another user", knownOwner(false), nil, command, "sudo"},
			{"root's proxy", knownOwner(true), []string{"X-Forwarded-For", "192.0.2.1"}, command, "admin.tokens"},
			{"another user with a full token", knownOwner(false), bearer(opsToken), false, ""},
			{"another user with a metrics token", knownOwner(false), bearer(scrapeToken), command, "needs full"},
			{"another host", otherHost{}, nil, !slices.Contains(public, route.path), "admin.tokens"},
		} {
			w := askAs(t, s, tt.client, route.method, strings.TrimSuffix(route.path, "{$}"), tt.header...)
			if (w.Code == http.StatusForbidden) != tt.refused || (tt.refused && !strings.Contains(w.Body.String(), tt.hint)) {
				t.Errorf("%s: %s %s: %d %.200s", tt.name, route.method, route.path, w.Code, w.Body)
			}
		}
	}
	for token, want := range map[string]string{opsToken: `"role": "full"`, "wrong": `"hint": "connect as root`} {
		if w := askAs(t, s, knownOwner(false), "GET", "/api/v1/whoami", bearer(token)...); !strings.Contains(w.Body.String(), want) {
			t.Errorf("whoami with the token %s: %s", token, w.Body)
		}
	}
}

func TestRouteWithoutRightPanics(t *testing.T) {
	defer func() {
		if recover() == nil {
			t.Error("the route is accepted")
		}
	}()
	newRouter([]route{{method: "GET", path: "/new", handle: http.NotFound}})
}

func TestReadinessDetailsNeedReadAccess(t *testing.T) {
	state := busy()
	state.NotReady = []string{"service orders: waiting for discovery"}
	o := Options{Weir: &fixed{state: state}, Access: threeTokens()}
	for _, tt := range []struct {
		path   string
		header []string
		code   int
		lists  bool
	}{
		{"/readyz", nil, 503, false},
		{"/readyz?verbose", nil, 401, false},
		{"/readyz?a=b&%76erbose=0", nil, 401, false},
		{"/readyz?verbose", bearer(scrapeToken), 403, false},
		{"/readyz?verbose", bearer(viewToken), 503, true},
	} {
		if w := call(t, New(o), "GET", tt.path, "", tt.header...); w.Code != tt.code || strings.Contains(w.Body.String(), "orders") != tt.lists {
			t.Errorf("%s with %q: %d %s", tt.path, tt.header, w.Code, w.Body)
		}
	}
	address := serve(t, "127.0.0.1:0", o).Addr().String()
	for token, want := range map[string]string{viewToken: state.NotReady[0], "": "the reasons are shown only to clients with read access"} {
		c, err := NewClientWith(address, ClientOptions{Token: token})
		if err != nil {
			t.Fatal(err)
		}
		if got, err := c.Ready(t.Context()); err != nil || !slices.Equal(got, []string{want}) {
			t.Errorf("Ready with token %q: %q, %v", token, got, err)
		}
		c.http.CloseIdleConnections()
	}
}
