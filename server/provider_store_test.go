package server

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// keyStore is a system that holds a configuration.
type keyStore struct {
	name    string // after the @
	section string // of its provider
	set     func(key, value string)
	stop    func()
	empty   func() // starts it again without its data; nil = that cannot happen
}

// follow checks that weir serves what the system has: a route that appears, changes, and stays while the system is away, also across a restart.
func (k keyStore) follow(t *testing.T) {
	t.Helper()
	a, b, dir := serveHTTP(t, "a"), serveHTTP(t, "b"), t.TempDir()
	text := "providers: { providersThrottleDuration: 0s, " + k.section + " }\n" + httpConfig("", "", serveHTTP(t, "file").addr)
	k.set("http/services/shop/loadBalancer/servers/0/url", "http://"+a.addr)
	k.set("http/routers/shop/service", "shop")
	k.set("http/routers/shop/rule", "PathPrefix(`/shop`)")
	r, stop := startWithState(t, text, dir)
	if got := r.get("/shop"); got != "a" {
		t.Errorf("the first request gets %q", got)
	}
	k.set("http/services/shop/loadBalancer/servers/0/url", "http://"+b.addr)
	r.eventually(func() bool { return r.get("/shop") == "b" }, "the other server is used")

	k.set("http/routers/broken/rule", "Hots(`x`)")
	k.set("http/routers/more/service", "shop")
	k.set("http/routers/more/rule", "PathPrefix(`/more`)")
	r.eventually(func() bool { return r.get("/more") == "b" }, "a route beside a broken one is served")
	if got := r.get("/shop"); got != "b" {
		t.Errorf("beside a broken route: %q", got)
	}
	r.eventually(func() bool { return strings.Contains(r.log.String(), "http.routers.broken@"+k.name) }, "the log names the broken one")

	k.stop()
	r.eventually(func() bool { return r.sourceStatus(k.name)[0].Outcome == "failed" }, "the system is away")
	if got := r.get("/shop"); got != "b" {
		t.Errorf("without the system: %q", got)
	}
	stop()
	r, stop = startWithState(t, text, dir)
	defer func() { stop() }()
	if got := r.get("/shop"); got != "b" {
		t.Errorf("after a restart without the system: %q", got)
	}
	if k.empty == nil {
		return
	}
	k.empty()
	r.eventually(func() bool { return strings.Contains(r.sourceStatus(k.name)[0].Error, "lost its data") }, "the system has lost its data")
	if got := r.get("/shop"); got != "b" {
		t.Errorf("after the system has lost its data: %q", got)
	}
	k.set("http", "")
	r.eventually(func() bool { return r.get("/shop") == "file" }, "the system says that nothing is left")
}

func TestHTTPProvider(t *testing.T) {
	t.Parallel()
	document := make(map[string]any)
	var text atomic.Value
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, text.Load().(string)) }))
	defer site.Close()
	keyStore{
		name: "http", section: `http: { endpoint: "` + site.URL + `", pollInterval: 100ms }`,
		stop: site.Close,
		set: func(key, value string) {
			parts := strings.Split(strings.Replace(key, "/servers/0/url", "/servers", 1), "/")
			m := document
			for _, part := range parts[:len(parts)-1] {
				if m[part] == nil {
					m[part] = make(map[string]any)
				}
				m = m[part].(map[string]any)
			}
			m[parts[len(parts)-1]] = value
			if parts[len(parts)-1] == "servers" {
				m["servers"] = []any{map[string]any{"url": value}}
			}
			body, err := json.Marshal(document)
			if err != nil {
				t.Fatal(err)
			}
			text.Store(string(body))
		},
	}.follow(t)
}

func TestConsulProvider(t *testing.T) {
	t.Parallel()
	agent := weirtest.Consul(t, "secret")
	keyStore{
		name: "consul", section: `consul: { endpoints: [ "` + agent.URL + `" ], token: secret }`, stop: agent.Stop,
		set: func(key, value string) { agent.Set("traefik/"+key, value) },
	}.follow(t)
}

// TestKeysOfTheManual writes the keys of docs/reference/key-value.md as it says.
func TestKeysOfTheManual(t *testing.T) {
	manual, err := os.ReadFile("../docs/reference/key-value.md")
	if err != nil {
		t.Fatal(err)
	}
	agent, app := weirtest.Consul(t, ""), serveHTTP(t, "shop")
	for line := range strings.Lines(string(manual)) {
		if command, ok := strings.CutPrefix(line, "$ etcdctl put "); ok {
			key, value, _ := strings.Cut(strings.TrimSpace(command), " ")
			agent.Set(key, strings.Replace(strings.Trim(value, "'"), "10.0.0.9:8080", app.addr, 1))
		}
	}
	r := start(t, `providers: { consul: { endpoints: [ "`+agent.URL+`" ] } }`+"\n"+webOnly)
	if got := r.get("/"); got != "404" {
		t.Errorf("another host gets %q", got)
	}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+r.addr("web")+"/", nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "shop.example.com"
	resp, err := httpClient.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if body, _ := io.ReadAll(resp.Body); string(body) != "shop" {
		t.Errorf("the request gets %q", body)
	}
}

// TestCertificateOfAStore checks that a store's certificate is served, and a renewed one after it.
func TestCertificateOfAStore(t *testing.T) {
	t.Parallel()
	agent, app, ca := weirtest.Consul(t, ""), serveHTTP(t, "shop"), weirtest.CA(t)
	put := func(cert *weirtest.Certificate) {
		agent.Set("traefik/tls/certificates/0/certFile", string(parttest.Read(t, cert.CertFile)))
		agent.Set("traefik/tls/certificates/0/keyFile", string(parttest.Read(t, cert.KeyFile)))
	}
	first, second := ca.Server("shop.example.com"), ca.Server("shop.example.com")
	put(first)
	agent.Set("traefik/http/services/shop/loadbalancer/servers/0/url", "http://"+app.addr)
	agent.Set("traefik/http/routers/shop/service", "shop")
	agent.Set("traefik/http/routers/shop/rule", "Host(`shop.example.com`)")
	agent.Set("traefik/http/routers/shop/tls", "true")
	r := start(t, `providers: { providersThrottleDuration: 0s, consul: { endpoints: [ "`+agent.URL+`" ] } }`+"\n"+webOnly)
	served := func() *x509.Certificate {
		conn, err := tls.Dial("tcp", r.addr("web"), &tls.Config{ServerName: "shop.example.com", RootCAs: ca.Pool()})
		if err != nil {
			t.Log(err)
			return nil
		}
		defer conn.Close()
		return conn.ConnectionState().PeerCertificates[0]
	}
	if !served().Equal(parttest.Leaf(t, first)) {
		t.Error("the certificate of the store is not served")
	}
	put(second)
	r.eventually(func() bool { return served().Equal(parttest.Leaf(t, second)) }, "the renewed certificate is served")
}
