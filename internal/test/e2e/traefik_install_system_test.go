//go:build system

package e2e_test

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestTraefikInstallation starts Traefik and weir with the same files, and sends both the same requests. Traefik does not always demand the
// certificates that its files say, so those are for a single host.
func TestTraefikInstallation(t *testing.T) {
	t.Parallel()
	echo := func(name string) string {
		return serveHTTP(t, func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/broken" {
				w.WriteHeader(500)
			}
			fmt.Fprintf(w, "%s %s as=%q from=%q", name, r.RequestURI, r.Header.Get("X-As"), r.Header.Get("X-Forwarded-Prefix"))
		})
	}
	dir, ca := t.TempDir(), weirtest.CA(t)
	site, office := ca.Server("till.example", "books.example"), ca.Client("clerk")
	text := strings.NewReplacer("TILL", echo("till"), "SORRY", echo("sorry"), "CERT", site.CertFile, "KEY", site.KeyFile, "CA", ca.File).Replace(`
http:
  routers:
    alive:  { entryPoints: [ plain ], rule: "Path(` + "`/alive`" + `)", service: ping@internal }
    api:    { entryPoints: [ plain ], rule: "PathPrefix(` + "`/api`" + `)", service: api@internal }
    proof:  { entryPoints: [ moved ], rule: "PathPrefix(` + "`/.well-known/acme-challenge/`" + `)", service: till }
    old:    { entryPoints: [ plain ], rule: "Host(` + "`old.example`" + `)", service: till, middlewares: [ moved@file ] }
    short:  { entryPoints: [ plain ], rule: "PathPrefix(` + "`/till`" + `)", service: till@file, middlewares: [ strip, clerk, nice ] }
    closed: { entryPoints: [ plain ], rule: "Path(` + "`/closed`" + `)", service: till, middlewares: [ nobody ] }
    login:  { entryPoints: [ plain ], rule: "Path(` + "`/login`" + `)", service: till, middlewares: [ users ] }
    empty:  { entryPoints: [ plain ], rule: "Path(` + "`/empty`" + `)", service: empty }
    till:   { rule: "Host(` + "`till.example`" + `)", service: till }
    books:  { rule: "Host(` + "`books.example`" + `)", service: till, tls: { options: clerks } }
  middlewares:
    moved:  { redirectRegex: { regex: "^http://old.(.*)", replacement: "https://new.$1", permanent: true } }
    strip:  { stripPrefix: { prefixes: /till } }
    clerk:  { headers: { customRequestHeaders: { X-As: clerk }, customResponseHeaders: { X-Shop: open }, frameDeny: true } }
    nice:   { errors: { status: [ "500-599" ], service: sorry, query: "/{status}.html" } }
    nobody: { ipAllowList: { sourceRange: [ 192.0.2.0/24 ] } }
    users:  { basicAuth: { users: [ "ada:{SHA}qUqP5cyxm6YcTAhz05Hph5gvu9M=" ] } }
  services:
    till:  { loadBalancer: { servers: [ { url: "http://TILL" } ] } }
    sorry: { loadBalancer: { servers: [ { url: "http://SORRY" } ] } }
    empty: { loadBalancer: { servers: {} } }
tls:
  options: { clerks: { clientAuth: { caFiles: [ CA ], clientAuthType: RequireAndVerifyClientCert } } }
  certificates: [ { certFile: CERT, keyFile: KEY } ]
`)
	if err := os.Mkdir(filepath.Join(dir, "dynamic"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "dynamic", "site.yml"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	install := func() (text, plain, secure, moved string) {
		plain, secure, moved = weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)
		return fmt.Sprintf("global: { checkNewVersion: false }\nentryPoints:\n  plain: { address: %q }\n  secure: { address: %q, asDefault: true, http: { tls: {} } }\n"+
			"  moved: { address: %q, allowACMEByPass: true, http: { redirections: { entryPoint: { to: \":443\" } } } }\n"+
			"api: {}\nping: { manualRouting: true }\nproviders: { providersThrottleDuration: 100ms, file: { directory: %q } }\n",
			plain, secure, moved, filepath.Join(dir, "dynamic")), plain, secure, moved
	}
	client := browser(t)
	theirs, plain, secure, moved := install()
	if err := os.WriteFile(filepath.Join(dir, "traefik.yml"), []byte(theirs), 0o600); err != nil {
		t.Fatal(err)
	}
	weirtest.Start(t, "/opt/weir-test-deps-traefik/bin/traefik", []string{"--configFile=" + filepath.Join(dir, "traefik.yml")}, func() bool {
		resp, err := client.Get("http://" + plain + "/alive")
		if err != nil {
			return false
		}
		resp.Body.Close()
		return resp.StatusCode == 200
	})
	ours, ownPlain, ownSecure, ownMoved := install()
	weirtest.Weir(t, ours+"defaults: traefik\n") // the admin section that Weir adds would select weir's defaults
	for _, request := range []string{"a/alive", "old.example/x?y=1", "a/till/x%2Fy?z=1", "a/till", "a/till/broken", "a/closed", "a/login", "a/empty", "a/none", "till.example/"} {
		want, got := fullAnswer(t, client, "http", plain, request), fullAnswer(t, client, "http", ownPlain, request)
		if got != want {
			t.Errorf("%s: weir answers %s, Traefik %s", request, got, want)
		}
	}
	for _, request := range []string{"a/x", "a/.well-known/acme-challenge/x"} {
		if want, got := fullAnswer(t, client, "http", moved, request), fullAnswer(t, client, "http", ownMoved, request); got != want {
			t.Errorf("%s where all is redirected: weir answers %s, Traefik %s", request, got, want)
		}
	}
	if want, got := traefikRouters(t, client, plain), traefikRouters(t, client, ownPlain); got != want || !strings.Contains(want, "till@file") {
		t.Errorf("weir's API has the routers\n%s\nTraefik's\n%s", got, want)
	}
	for _, tt := range []struct {
		name, request string // the name in the handshake; empty = none
		shows         bool   // a certificate
	}{
		{"till.example", "till.example/", false}, {"till.example", "TILL.example:99/", false}, {"", "till.example/", false}, {"other.example", "till.example/", false},
		{"other.example", "other.example/", false}, {"books.example", "books.example/", true}, {"books.example", "books.example/", false},
		{"till.example", "books.example/", true}, {"", "books.example/", true}, {"other.example", "books.example/", false}, {"books.example", "till.example/", true},
	} {
		var answers [2]string
		for i, addr := range []string{secure, ownSecure} {
			config := &tls.Config{ServerName: tt.name, InsecureSkipVerify: true}
			if tt.name == "" {
				config.ServerName = "127.0.0.1" // is not sent
			}
			if tt.shows {
				config.Certificates = []tls.Certificate{office.TLS}
			}
			transport := &http.Transport{TLSClientConfig: config, DisableKeepAlives: true, DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
				return new(net.Dialer).DialContext(ctx, "tcp", addr)
			}}
			answers[i] = fullAnswer(t, &http.Client{Transport: transport, Timeout: soon}, "https", addr, tt.request)
		}
		if answers[0] != answers[1] {
			t.Errorf("%+v: weir answers %s, Traefik %s", tt, answers[1], answers[0])
		}
	}
}

// traefikRouters returns what the API says of the routers, one a line.
func traefikRouters(t *testing.T, client *http.Client, addr string) (text string) {
	t.Helper()
	resp, err := client.Get("http://" + addr + "/api/http/routers")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	var all []struct {
		Name, Provider, Rule, Service, Status string
		Priority                              int
		Using, Middlewares                    []string
	}
	if err := json.NewDecoder(resp.Body).Decode(&all); err != nil {
		t.Fatal(err)
	}
	for _, r := range all {
		if r.Provider == "file" {
			r.Service = strings.TrimSuffix(r.Service, "@file") // Traefik shows what was written
			text += fmt.Sprintf("%+v\n", r)
		}
	}
	return text
}

// fullAnswer describes a response by its status, the headers that matter, and a server's body.
func fullAnswer(t *testing.T, client *http.Client, scheme, addr, request string) string {
	t.Helper()
	host, path, _ := strings.Cut(request, "/")
	r, err := http.NewRequest("GET", scheme+"://"+addr+"/"+path, nil)
	if err != nil {
		t.Fatal(err)
	}
	r.Host = host
	r.Header.Set("Cookie", "long="+strings.Repeat("x", 12<<10))
	resp, err := client.Do(r)
	if err != nil {
		return "an error"
	}
	defer resp.Body.Close()
	body, _ := io.ReadAll(resp.Body)
	if !strings.Contains(string(body), " as=") {
		body = nil // each has its own pages
	}
	answer := fmt.Sprintf("%d %q", resp.StatusCode, body)
	for _, name := range []string{"Location", "WWW-Authenticate", "X-Shop", "X-Frame-Options"} {
		answer += " " + name + "=" + resp.Header.Get(name)
	}
	return answer
}
