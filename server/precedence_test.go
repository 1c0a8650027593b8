package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestProvidersPrecedence gives a router of the files and one of a provider the same rule, and reverses the order of precedence.
func TestProvidersPrecedence(t *testing.T) {
	file, found := serveHTTP(t, "file"), serveHTTP(t, "found")
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `
http:
  routers: { z: { rule: "PathPrefix(`+"`/`"+`)", service: s }, a: { rule: "Path(`+"`/a`"+`)", service: s } }
  services: { s: { loadBalancer: { servers: [ { url: "http://`+found.addr+`" } ] } } }
tcp:
  routers: { a: { rule: "HostSNI(`+"`db.example`"+`)", service: s, tls: {} } }
  services: { s: { loadBalancer: { servers: [ { address: "`+found.addr+`" } ] } } }
`)
	}))
	defer site.Close()
	document := func(precedence string) string {
		return fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { http: { endpoint: "%s" }%s }
http:
  routers: { b: { rule: "PathPrefix(`+"`/`"+`)", service: s }, z: { rule: "Path(`+"`/a`"+`)", service: s } }
  services: { s: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
`, site.URL, precedence, file.addr)
	}
	r := start(t, document(""))
	both := func() string { return r.get("/") + " " + r.get("/a") }
	if got := both(); got != "file file" {
		t.Errorf("by default: %s", got)
	}
	r.mustReload(document(", precedence: [ HTTP, file ]"))
	if got := both(); got != "found found" {
		t.Errorf("with the provider first: %s", got)
	}
}

// TestUnknownNamesLearnNothing connects with a name that no certificate has.
func TestUnknownNamesLearnNothing(t *testing.T) {
	backend, ca := serveHTTP(t, "b"), weirtest.CA(t)
	cert := ca.Server("a.example")
	document := func(store string) string {
		return fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0", http: { tls: {} } } }
http:
  routers: { a: { rule: "PathPrefix(`+"`/`"+`)", service: s } }
  services: { s: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
tls: { certificates: [ { certFile: %q, keyFile: %q } ]%s }
`, backend.addr, cert.CertFile, cert.KeyFile, store)
	}
	r := start(t, document(", stores: { default: { selfSigned: true } }"))
	shown := func(name string) string {
		conn, err := handshake(t, r.addr("web"), &tls.Config{ServerName: name, InsecureSkipVerify: true})
		if err != nil {
			return err.Error()
		}
		return conn.ConnectionState().PeerCertificates[0].DNSNames[0]
	}
	if a, other := shown("a.example"), shown("b.example"); a != "a.example" || other != "weir.invalid" {
		t.Errorf("for a.example: %s, for b.example: %s", a, other)
	}
	r.mustReload(document(""))
	if other := shown("b.example"); other != "a.example" {
		t.Errorf("without selfSigned, for b.example: %s", other)
	}
}
