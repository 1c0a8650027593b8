package e2e_test

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// secureSite returns a configuration with HTTPS for shop.test on the entrypoint secure. options and server are inserted into
// it.
func secureSite(cert *weirtest.Certificate, options, server string) string {
	return fmt.Sprintf(`
entryPoints:
  secure: { address: "127.0.0.1:0" }
http:
  routers:
    shop: { entryPoints: [secure], rule: "Host(%[1]sshop.test%[1]s)", tls: { %[2]s }, service: app }
  services: { app: { loadBalancer: { servers: [ %[3]s ] } } }
tls:
  certificates: [ { certFile: %[4]s, keyFile: %[5]s } ]
`, "`", options, urls(server), cert.CertFile, cert.KeyFile)
}

// TestHTTPSResumes checks that returning clients resume their TLS session.
func TestHTTPSResumes(t *testing.T) {
	t.Parallel()
	ca := weirtest.CA(t)
	w := weirtest.Weir(t, secureSite(ca.Server("shop.test"), "", goApp(t)))
	addr := addressOf(t, w, "secure")
	config := &tls.Config{RootCAs: ca.Pool(), ServerName: "shop.test", ClientSessionCache: tls.NewLRUClientSessionCache(1)}
	for i := range 3 {
		conn := tls.Client(dial(t, addr), config)
		if _, err := io.WriteString(conn, "GET /said HTTP/1.1\r\nHost: shop.test\r\nConnection: close\r\n\r\n"); err != nil {
			t.Fatal(err)
		}
		if text, err := io.ReadAll(conn); err != nil || !strings.HasPrefix(string(text), "HTTP/1.1 200 ") {
			t.Fatalf("%q, %v", text, err)
		}
		if resumed := conn.ConnectionState().DidResume; resumed != (i > 0) {
			t.Errorf("connection %d is resumed: %v", i, resumed)
		}
		conn.Close()
	}
}

// TestHTTPSBackends verifies server certificates, and presents a client certificate to servers that require one.
func TestHTTPSBackends(t *testing.T) {
	t.Parallel()
	ca, other, people := weirtest.CA(t), weirtest.CA(t), weirtest.CA(t)
	mine := people.Client("weir")
	start := func(config *tls.Config) string {
		s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			who := "nobody"
			if len(r.TLS.PeerCertificates) > 0 {
				who = r.TLS.PeerCertificates[0].Subject.CommonName
			}
			fmt.Fprintf(w, "%s|%s", r.TLS.ServerName, who)
		}))
		s.TLS = config
		s.Config.ErrorLog = quiet()
		s.StartTLS()
		t.Cleanup(s.Close)
		return "https://" + s.Listener.Addr().String()
	}
	named := start(&tls.Config{Certificates: []tls.Certificate{ca.Server("app.internal").TLS}})
	addressed := start(&tls.Config{Certificates: []tls.Certificate{ca.Server("127.0.0.1").TLS}})
	mutual := start(&tls.Config{
		Certificates: []tls.Certificate{ca.Server("127.0.0.1").TLS}, ClientAuth: tls.RequireAndVerifyClientCert, ClientCAs: people.Pool(),
	})
	tests := []struct {
		name, server, transport string
		status                  int
		body                    string
	}{
		{"by-name", named, "serverName: app.internal, rootCAs: [ " + ca.File + " ]", 200, "app.internal|nobody"},
		{"by-address", addressed, "rootCAs: [ " + ca.File + " ]", 200, "|nobody"},
		{"shown-ours", mutual, fmt.Sprintf("rootCAs: [ %s ], certificates: [ { certFile: %s, keyFile: %s } ]", ca.File, mine.CertFile, mine.KeyFile), 200, "|weir"},
		{"insecure", named, "insecureSkipVerify: true", 200, "|nobody"},
		{"of-nobody", named, "serverName: app.internal", 502, ""},
		{"of-another", named, "serverName: app.internal, rootCAs: [ " + other.File + " ]", 502, ""},
		{"wrong-name", named, "serverName: elsewhere.internal, rootCAs: [ " + ca.File + " ]", 502, ""},
		{"wrong-address", named, "rootCAs: [ " + ca.File + " ]", 502, ""},
		{"shown-none", mutual, "rootCAs: [ " + ca.File + " ]", 502, ""},
		{"not-even-tls", "https://" + goApp(t), "rootCAs: [ " + ca.File + " ]", 502, ""},
	}
	var routers, services strings.Builder
	for _, tt := range tests {
		fmt.Fprintf(&routers, "    %[1]s: { rule: \"Host(`%[1]s`)\", service: %[1]s }\n", tt.name)
		fmt.Fprintf(&services, "    %s: { loadBalancer: { servers: [ { url: %q } ], serversTransport: { %s } } }\n", tt.name, tt.server, tt.transport)
	}
	w := weirtest.Weir(t, "entryPoints: { web: { address: \"127.0.0.1:0\" } }\nhttp:\n  routers:\n"+routers.String()+"  services:\n"+services.String())
	addr := addressOf(t, w, "web")
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			c := browser(t)
			for range 2 { // the second request reuses the connection, if there is one
				resp, body := do(t, c, request(t, "GET", addr, tt.name, "/", nil))
				if resp.StatusCode != tt.status || (tt.body != "" && body != tt.body) {
					t.Errorf("status %d, %q, want %d, %q", resp.StatusCode, body, tt.status, tt.body)
				}
			}
		})
	}
}

// TestSystemCAsAreReadAtStart removes the system's CA file after the start. The first request must still verify its server.
func TestSystemCAsAreReadAtStart(t *testing.T) {
	ca := weirtest.CA(t)
	t.Setenv("SSL_CERT_FILE", ca.File)
	t.Setenv("SSL_CERT_DIR", t.TempDir())
	s := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusTeapot) }))
	s.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server("127.0.0.1").TLS}}
	s.Config.ErrorLog = quiet()
	s.StartTLS()
	t.Cleanup(s.Close)
	w := weirtest.Weir(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { app: { rule: "Host(%[1]sapp%[1]s)", service: app } }
  services: { app: { loadBalancer: { servers: [ { url: %[2]q } ] } } }
`, "`", s.URL))
	if err := os.Remove(ca.File); err != nil {
		t.Fatal(err)
	}
	resp, body := do(t, browser(t), request(t, "GET", addressOf(t, w, "web"), "app", "/", nil))
	if resp.StatusCode != http.StatusTeapot {
		t.Errorf("status %d, %q, want the server's 418", resp.StatusCode, body)
	}
}
