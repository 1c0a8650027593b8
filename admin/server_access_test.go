package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

const (
	opsToken    = "ops-0123456789abcdef"
	viewToken   = "view-0123456789abcdef"
	scrapeToken = "scrape-0123456789abcdef"
)

// threeTokens has a token for each role.
func threeTokens() Access {
	return Access{Login: true, PublicProbes: true, Tokens: []Token{
		{"ops", RoleFull, Secret(opsToken)}, {"view", RoleReadOnly, Secret(viewToken)}, {"prometheus", RoleMetrics, Secret(scrapeToken)},
	}}
}

func bearer(token string) []string { return []string{"Authorization", "Bearer " + token} }

func basic(password string) []string {
	r := httptest.NewRequest("GET", "/", nil)
	r.SetBasicAuth("anybody", password)
	return []string{"Authorization", r.Header.Get("Authorization")}
}

func TestRoles(t *testing.T) {
	private, metrics := threeTokens(), threeTokens()
	private.PublicProbes, metrics.PublicMetrics = false, true
	reloads := 0
	for _, tt := range []struct {
		name         string
		access       Access
		method, path string
		header       []string
		code         int
	}{
		{"no login needed", Access{}, "POST", "/api/v1/reload", nil, 200},
		{"no login", threeTokens(), "GET", "/api/v1/status", nil, 401},
		{"no login, index", threeTokens(), "GET", "/", nil, 200},
		{"no login, by a script", threeTokens(), "GET", "/version", []string{"Sec-Fetch-Dest", "empty"}, 401},
		{"no login, unknown path", threeTokens(), "GET", "/nothing", nil, 401},
		{"no login, order", threeTokens(), "POST", "/api/v1/reload", nil, 401},
		{"no login, profiles", threeTokens(), "GET", "/debug/pprof/cmdline", nil, 401},
		{"no login, probe", threeTokens(), "GET", "/livez", nil, 200},
		{"no login, HEAD of a probe", threeTokens(), "HEAD", "/readyz", nil, 200},
		{"no login, closed probe", private, "GET", "/healthz", nil, 401},
		{"no login, metrics", threeTokens(), "GET", "/metrics", nil, 401},
		{"no login, open metrics", metrics, "GET", "/metrics", nil, 200},
		{"open metrics open nothing else", metrics, "GET", "/version", nil, 401},
		{"a path that leads to a probe after cleaning", threeTokens(), "GET", "/livez/../api/v1/config", nil, 401},
		{"a probe with a wrong token", threeTokens(), "GET", "/livez", bearer("wrong"), 200},
		{"wrong token", threeTokens(), "GET", "/api/v1/status", bearer("wrong"), 401},
		{"part of a token", threeTokens(), "GET", "/api/v1/status", bearer(opsToken[:10]), 401},
		{"empty token", threeTokens(), "GET", "/api/v1/status", bearer(""), 401},
		{"another scheme", threeTokens(), "GET", "/api/v1/status", []string{"Authorization", "Digest " + opsToken}, 401},
		{"full reads", threeTokens(), "GET", "/api/v1/status", bearer(opsToken), 200},
		{"full orders", threeTokens(), "POST", "/api/v1/reload", bearer(opsToken), 200},
		{"full profiles", threeTokens(), "GET", "/debug/pprof/cmdline", bearer(opsToken), 200},
		{"as a password", threeTokens(), "POST", "/api/v1/reload", basic(opsToken), 200},
		{"wrong password", threeTokens(), "POST", "/api/v1/reload", basic("wrong"), 401},
		{"scheme in another letter case", threeTokens(), "GET", "/version", []string{"Authorization", "bearer " + opsToken}, 200},
		{"readOnly reads", threeTokens(), "GET", "/api/v1/config", bearer(viewToken), 200},
		{"readOnly scrapes", threeTokens(), "GET", "/metrics", bearer(viewToken), 200},
		{"readOnly orders", threeTokens(), "POST", "/api/v1/reload", bearer(viewToken), 403},
		{"readOnly profiles", threeTokens(), "GET", "/debug/pprof/cmdline", bearer(viewToken), 403},
		{"readOnly, unknown path", threeTokens(), "GET", "/nothing", bearer(viewToken), 404},
		{"metrics scrapes", threeTokens(), "GET", "/metrics", bearer(scrapeToken), 200},
		{"metrics probes", private, "GET", "/readyz", bearer(scrapeToken), 200},
		{"metrics reads", threeTokens(), "GET", "/api/v1/status", bearer(scrapeToken), 403},
		{"metrics orders", threeTokens(), "POST", "/api/v1/reload", bearer(scrapeToken), 403},
		{"full, from another site", threeTokens(), "POST", "/api/v1/reload", append(basic(opsToken), "Sec-Fetch-Site", "cross-site"), 403},
	} {
		t.Run(tt.name, func(t *testing.T) {
			reloads = 0
			s := New(Options{
				Weir: &fixed{state: busy()}, Access: tt.access, Pprof: true,
				Config: func(context.Context) ([]byte, error) { return []byte("{}"), nil },
				Reload: func(context.Context) error { reloads++; return nil },
			})
			rec := call(t, s, tt.method, tt.path, "", tt.header...)
			if rec.Code != tt.code {
				t.Errorf("got %d %s, want %d", rec.Code, rec.Body, tt.code)
			}
			challenge := ""
			if tt.code == 401 {
				challenge = "Basic"
				if slices.Contains(tt.header, "Sec-Fetch-Dest") { // no dialog of the browser
					challenge = "Bearer"
				}
			}
			if got, _, _ := strings.Cut(rec.Header().Get("WWW-Authenticate"), " "); got != challenge {
				t.Errorf("status %d with %v, want the challenge %q", rec.Code, rec.Header(), challenge)
			}
			if rec.Code != 200 && reloads > 0 {
				t.Error("the order ran although the response is an error")
			}
			for _, secret := range []string{opsToken, viewToken, scrapeToken} {
				if strings.Contains(rec.Body.String(), secret) {
					t.Errorf("the response contains a token: %s", rec.Body)
				}
			}
		})
	}
}

// Each route but the probes and the dashboard's files needs a login, whatever is added.
func TestEveryRouteNeedsALogin(t *testing.T) {
	s := New(Options{Weir: &fixed{state: busy()}, Access: threeTokens()})
	for _, r := range s.routes() {
		public := strings.HasSuffix(r.path, "z") || r.path == "/{$}" || strings.HasPrefix(r.path, "/dashboard/")
		code := call(t, s, r.method, strings.TrimSuffix(r.path, "{$}"), "").Code
		if (code == http.StatusUnauthorized) == public {
			t.Errorf("%s %s: status %d without login", r.method, r.path, code)
		}
		if r.method == http.MethodGet {
			continue
		}
		if code := call(t, s, r.method, r.path, "", bearer(viewToken)...).Code; code != http.StatusForbidden {
			t.Errorf("%s %s: status %d for readOnly", r.method, r.path, code)
		}
	}
}

func TestWhoAmI(t *testing.T) {
	for _, tt := range []struct {
		name   string
		access Access
		header []string
		want   string
	}{
		{"no login needed", Access{}, nil, `{"name": "", "role": "full", "login": "none"}`},
		{"token", threeTokens(), bearer(viewToken), `{"name": "view", "role": "readOnly", "login": "token"}`},
	} {
		t.Run(tt.name, func(t *testing.T) {
			rec := call(t, New(Options{Weir: &fixed{}, Access: tt.access}), "GET", "/api/v1/whoami", "", tt.header...)
			if got := strings.Join(strings.Fields(rec.Body.String()), " "); got != strings.NewReplacer("{", "{ ", "}", " }").Replace(tt.want) {
				t.Errorf("got %s, want %s", got, tt.want)
			}
		})
	}
}

// An order that names nobody is recorded as that of the user.
func TestOrdersAreByTheUser(t *testing.T) {
	var got []string
	s := New(Options{Weir: &fixed{}, Access: threeTokens(), Commands: Commands{
		Order: func(_ context.Context, o Order) (Ordered, error) { got = append(got, o.By); return Ordered{}, nil },
	}})
	call(t, s, "POST", "/api/v1/drain", `{"service": "a"}`, bearer(opsToken)...)
	call(t, s, "POST", "/api/v1/drain", `{"service": "a", "by": "alice"}`, bearer(opsToken)...)
	s.SetAccess(Access{})
	call(t, s, "POST", "/api/v1/drain", `{"service": "a"}`)
	if diff := cmp.Diff([]string{"ops", "alice", ""}, got); diff != "" {
		t.Errorf("-want +got:\n%s", diff)
	}
}

// After many different wrong tokens, no token of that client is checked for a minute. Others are not affected.
func TestWrongTokensAreLimited(t *testing.T) {
	weirtest.Bubble(t, func(t *testing.T) {
		var log strings.Builder
		s := New(Options{Weir: &fixed{}, Access: threeTokens(), Log: slog.New(slog.NewTextHandler(&log, nil))})
		try := func(from, token string) int {
			req := httptest.NewRequest("GET", "/api/v1/whoami", nil)
			req.RemoteAddr = from
			req.Header.Set("Authorization", "Bearer "+token)
			rec := httptest.NewRecorder()
			s.Handler().ServeHTTP(rec, req)
			if (rec.Code == http.StatusTooManyRequests) != (rec.Header().Get("Retry-After") != "") {
				t.Errorf("status %d with %v", rec.Code, rec.Header())
			}
			return rec.Code
		}
		want := func(code int, from, token string) {
			t.Helper()
			if got := try(from, token); got != code {
				t.Errorf("%s with %s: status %d, want %d", from, token, got, code)
			}
		}
		for range 3 * maxFailures { // a scraper with an old token is no guesser
			want(401, "192.0.2.1:1", "old")
		}
		want(200, "192.0.2.1:2", opsToken)
		for i := range maxFailures - 1 {
			want(401, "192.0.2.1:3", fmt.Sprint("guess", i))
		}
		want(429, "192.0.2.1:4", "another")
		want(429, "192.0.2.1:4", opsToken)
		want(200, "192.0.2.2:1", opsToken)
		time.Sleep(failureWindow)
		want(200, "192.0.2.1:5", opsToken)

		for i := range maxFailures {
			want(401, fmt.Sprintf("[2001:db8::%d]:1", i+1), fmt.Sprint("guess", i))
		}
		want(429, "[2001:db8::ffff]:1", opsToken)
		want(200, "[2001:db8:0:1::1]:1", opsToken)
		if n := strings.Count(log.String(), "\n"); n != 4 {
			t.Errorf("%d lines in the log, want the first failure and the limit of two clients:\n%s", n, &log)
		}
		if strings.Contains(log.String(), "guess") {
			t.Errorf("the log contains what was sent as a token:\n%s", &log)
		}
	})
}

func TestFailuresAreBounded(t *testing.T) {
	s, now := New(Options{Weir: &fixed{}, Access: threeTokens()}), time.Now()
	for i := range 3 * maxFailClients {
		r := httptest.NewRequest("GET", "/version", nil)
		r.RemoteAddr = fmt.Sprintf("10.%d.%d.1:1", i>>8, i&255)
		r.Header.Set("Authorization", "Bearer wrong")
		if _, refused := s.login(s.access.Load(), r, now); refused == nil {
			t.Fatal("a wrong token is accepted")
		}
	}
	if n := len(s.failures.clients); n > maxFailClients {
		t.Errorf("%d clients are remembered", n)
	}
}

func TestClientCertificates(t *testing.T) {
	ca, others := weirtest.CA(t), weirtest.CA(t)
	own := ca.Server("127.0.0.1")
	access := threeTokens()
	access.Certificate, access.ClientCAs = &own.TLS, ca.Pool()
	access.Roles = map[string]Role{"alice": RoleFull, "*": RoleReadOnly}
	strict := access
	strict.Roles = map[string]Role{"alice": RoleFull}
	alice, bob, mallory, server := ca.Client("alice"), ca.Client("bob"), others.Client("alice"), ca.Server("alice")

	reload := func(c *Client) error { _, err := c.Reload(t.Context()); return err }
	who := func(want WhoAmI) func(*Client) error {
		return func(c *Client) error {
			got, err := c.WhoAmI(t.Context())
			if err == nil && *got != want {
				return errors.New(cmp.Diff(want, *got))
			}
			return err
		}
	}
	for _, tt := range []struct {
		name   string
		access Access
		with   *weirtest.Certificate
		token  string
		do     func(*Client) error
		status int // 0 = success
	}{
		{"named", access, alice, "", who(WhoAmI{Name: "alice", Role: RoleFull, Login: "certificate"}), 0},
		{"named, order", access, alice, "", reload, 0},
		{"any other", access, bob, "", who(WhoAmI{Name: "bob", Role: RoleReadOnly, Login: "certificate"}), 0},
		{"any other, order", access, bob, "", reload, 403},
		{"not named", strict, bob, "", who(WhoAmI{}), 401},
		{"another CA", access, mallory, "", who(WhoAmI{}), 401},
		{"a server's certificate", access, server, "", who(WhoAmI{}), 401},
		{"none", access, nil, "", who(WhoAmI{}), 401},
		{"none, with a token", access, nil, opsToken, who(WhoAmI{Name: "ops", Role: RoleFull, Login: "token"}), 0},
		{"another CA, with a token", access, mallory, opsToken, reload, 0},
		{"a certificate and a wrong token", access, alice, "wrong", reload, 401},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ln := serve(t, "127.0.0.1:0", Options{Weir: &fixed{state: busy()}, Access: tt.access, Reload: func(context.Context) error { return nil }})
			o := ClientOptions{Token: tt.token, TLS: &tls.Config{RootCAs: ca.Pool()}}
			if tt.with != nil {
				o.TLS.Certificates = []tls.Certificate{tt.with.TLS}
			}
			c, err := NewClientWith(ln.Addr().String(), o)
			if err != nil {
				t.Fatal(err)
			}
			defer c.http.CloseIdleConnections()
			var api *APIError
			switch err := tt.do(c); {
			case tt.status == 0 && err != nil:
				t.Error(err)
			case tt.status != 0 && (!errors.As(err, &api) || api.Status != tt.status):
				t.Errorf("got %v, want status %d", err, tt.status)
			}
		})
	}
}

// Tokens, client certificates and TLS itself change with a reload.
func TestSetAccess(t *testing.T) {
	ca := weirtest.CA(t)
	own, alice := ca.Server("127.0.0.1"), ca.Client("alice")
	s := New(Options{Weir: &fixed{state: busy()}, Access: threeTokens()})
	ln, err := Listen("127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	done := make(chan error, 1)
	go func() { done <- s.Serve(ln) }()
	defer func() {
		_ = s.Close()
		<-done
	}()
	status := func(c *Client) int {
		_, err := c.WhoAmI(t.Context())
		var api *APIError
		if errors.As(err, &api) {
			return api.Status
		}
		if err != nil {
			t.Fatal(err)
		}
		return 200
	}
	client := func(o ClientOptions) *Client {
		c, err := NewClientWith(ln.Addr().String(), o)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(c.http.CloseIdleConnections)
		return c
	}
	ops := client(ClientOptions{Token: opsToken})
	if got := status(ops); got != 200 {
		t.Errorf("before: status %d", got)
	}
	a := threeTokens()
	a.Tokens = a.Tokens[1:]
	s.SetAccess(a)
	if got := status(ops); got != 401 {
		t.Errorf("removed token: status %d", got)
	}
	a.Certificate, a.ClientCAs, a.Roles = &own.TLS, ca.Pool(), map[string]Role{"*": RoleFull}
	s.SetAccess(a)
	certified := client(ClientOptions{TLS: &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{alice.TLS}}})
	if got := status(certified); got != 200 {
		t.Errorf("with TLS: status %d", got)
	}
	_, err = client(ClientOptions{}).WhoAmI(t.Context())
	if err == nil || !strings.Contains(err.Error(), "requires TLS") {
		t.Errorf("without TLS: %v", err)
	}
	a.ClientCAs = weirtest.CA(t).Pool()
	s.SetAccess(a)
	if got := status(certified); got != 401 {
		t.Errorf("removed CA, on an open connection: status %d", got)
	}
}

// benchmarks of the costs for those who try many tokens
func BenchmarkWrongToken(b *testing.B) {
	s := New(Options{Weir: &fixed{state: busy()}, Access: threeTokens()})
	h := s.Handler()
	r := httptest.NewRequest("GET", "/api/v1/status", nil)
	b.ReportAllocs()
	for i := 0; b.Loop(); i++ {
		r.Header.Set("Authorization", fmt.Sprint("Bearer ", i))
		h.ServeHTTP(discardResponse{http.Header{}}, r)
	}
}

type discardResponse struct{ header http.Header }

func (d discardResponse) Header() http.Header         { return d.header }
func (d discardResponse) Write(b []byte) (int, error) { return io.Discard.Write(b) }
func (d discardResponse) WriteHeader(int)             {}
