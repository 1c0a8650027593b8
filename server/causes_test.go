package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// failure waits for a recent failure with a reason.
func (r *running) failure(reason string) (f admin.Failure) {
	r.t.Helper()
	r.eventually(func() bool {
		all := r.status.Failures()
		i := slices.IndexFunc(all, func(f admin.Failure) bool { return f.Reason == reason })
		if i >= 0 {
			f = all[i]
		}
		return i >= 0
	}, "a failure with the reason "+reason)
	return f
}

func checkCause(t *testing.T, f admin.Failure, cause, hint string) {
	t.Helper()
	if !strings.Contains(f.Cause, cause) || !strings.Contains(f.Hint, hint) {
		t.Errorf("cause %q and hint %q, want %q and %q", f.Cause, f.Hint, cause, hint)
	}
}

// fetchText requests a URL on a connection of its own.
func fetchText(t *testing.T, url string) (status int, body string) {
	t.Helper()
	resp, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(text)
}

// readToEnd connects, and waits until weir closes the connection.
func readToEnd(addr string) {
	if c, err := net.Dial("tcp", addr); err == nil { // weir may reset the connection before Dial returns
		_, _ = io.Copy(io.Discard, c)
		c.Close()
	}
}

const emptyOK = "HTTP/1.1 200 OK\r\nContent-Length: 0\r\nConnection: close\r\n\r\n"

// The cause of an error response appears in the admin API, the log and the access log, but not in the response.
func TestCausesOfErrorResponses(t *testing.T) {
	ca := weirtest.CA(t)
	serve := func(b weirtest.Behaviour) string { return weirtest.Serve(t, b).Addr }
	secure, plain := weirtest.ServeTLS(t, ca.Server("app.test"), weirtest.Answer(emptyOK)).Addr, serve(weirtest.Answer(emptyOK))
	refused := weirtest.Refused(t)
	for _, tt := range []struct {
		name, url, transport, middleware string
		status                           int
		reason, cause, hint              string
	}{
		{"refused", "http://" + refused, "", "", 502, "refused", "connection refused", "listens"},
		{"unknown CA", "https://" + secure, "serverName: app.test", "", 502, "connect-failed", "x509: certificate signed by unknown authority", "rootCAs"},
		{"wrong name", "https://" + secure, "serverName: other.test, rootCAs: " + ca.File, "", 502, "connect-failed", "not other.test", "serverName"},
		{"TLS to plaintext", "https://" + plain, "", "", 502, "connect-failed", "does not look like a TLS handshake", "http:// instead of https://"},
		{"plaintext to TLS", "http://" + secure, "", "", 502, "backend-abort", "without a response", "https:// instead of http://"},
		{"not HTTP", "http://" + serve(weirtest.Answer("SSH-2.0-x\r\n\r\n")), "", "", 502, "bad-response", "status line", "check the port"},
		{"two lengths", "http://" + serve(weirtest.Answer("HTTP/1.1 200 OK\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n")), "", "", 502, "bad-response", "Content-Length occurs more than once", ""},
		{"not HTTP/2", "h2c://" + plain, "", "", 502, "backend-abort", "http2: ", ""},
		{"slow", "http://" + serve(weirtest.Discard), "forwardingTimeouts: { responseHeaderTimeout: 20ms }", "", 504, "response-timeout", "no response headers", "responseHeaderTimeout"},
		{"forwardAuth", "http://" + plain, "", `forwardAuth: { address: "http://` + refused + `/?key=secret" }`, 503, "denied", "middleware m: the authentication server failed: dial tcp " + refused, "address"},
		{"error page", "http://" + refused, "", `errors: { status: ["502"], service: page, query: / }`, 502, "done", "connection refused", "listens"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			accessLog, middleware := filepath.Join(t.TempDir(), "access.log"), tt.middleware
			if middleware == "" {
				middleware = "contentType: {}"
			}
			r := start(t, fmt.Sprintf(`
accessLog: { path: %q }
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { all: { rule: "PathPrefix(`+"`/`"+`)", service: app, middlewares: [m] } }
  middlewares: { m: { %s } }
  serversTransports: { t: { %s } }
  services:
    app: { loadBalancer: { serversTransport: t, servers: [ { url: %q } ] } }
    page: { loadBalancer: { servers: [ { url: "http://%s" } ] } }
`, accessLog, middleware, tt.transport, tt.url, plain))
			status, body := fetchText(t, "http://"+r.addr("web")+"/cart?key=secret")
			if status != tt.status || (body != "" && body != http.StatusText(status)+"\n") {
				t.Fatalf("response %d %q, want only the status %d", status, body, tt.status)
			}
			f := r.failure(tt.reason)
			checkCause(t, f, tt.cause, tt.hint)
			if f.Method != "GET" || f.Host != r.addr("web") || f.Path != "/cart?(hidden)" {
				t.Errorf("request: %s %s %s", f.Method, f.Host, f.Path)
			}
			r.eventually(func() bool { return strings.Contains(r.log.String(), tt.cause) }, "the cause in the log")
			if all := r.log.String() + f.Cause + string(f.Record); strings.Contains(all, "key=secret") {
				t.Errorf("a query is shown: %s", all)
			}
			r.eventually(func() bool {
				text, _ := os.ReadFile(accessLog)
				return strings.Contains(string(text), strings.TrimPrefix(tt.cause, "middleware m: "))
			}, "the cause in the access log")
		})
	}
}

func TestCausesOfFailedConnections(t *testing.T) {
	db := weirtest.ServeTLS(t, weirtest.CA(t).Server("db.test"), weirtest.Who("db"))
	r := start(t, fmt.Sprintf(`
entryPoints:
  db: { address: "127.0.0.1:0" }
  one: { address: "127.0.0.1:0", maxConnections: 1 }
  secure: { address: "127.0.0.1:0" }
tcp:
  routers:
    db: { rule: "HostSNI(`+"`*`"+`)", entryPoints: [db], service: db }
    one: { rule: "HostSNI(`+"`*`"+`)", entryPoints: [one], service: echo }
  services:
    db: { loadBalancer: { serversTransport: { tls: { serverName: db.test } }, servers: [ { address: %q } ] } }
    echo: { loadBalancer: { servers: [ { address: %q } ] } }
http:
  routers: { all: { rule: "Host(`+"`a.test`"+`)", entryPoints: [secure], tls: {}, service: noop@internal } }
`, db.Addr, weirtest.Serve(t, weirtest.Echo).Addr))

	readToEnd(r.addr("db"))
	checkCause(t, r.failure("connect-failed"), "x509: certificate signed by unknown authority", "rootCAs")

	dial(t, r.addr("one")).say("hello")
	readToEnd(r.addr("one"))
	checkCause(t, r.failure("limit"), "the entrypoint has reached its limit", "maxConnections")

	if c, err := tls.Dial("tcp", r.addr("secure"), &tls.Config{ServerName: "a.test"}); err == nil {
		c.Close()
		t.Fatal("the client trusts the default certificate")
	}
	checkCause(t, r.failure("tls-handshake"), "remote error: tls: bad certificate", "does not trust")
}

func TestCertificatesShowStorageError(t *testing.T) {
	file := filepath.Join(t.TempDir(), "file")
	if err := os.WriteFile(file, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	r := startQuoted(t, `
entryPoints: { web: { address: "127.0.0.1:0" } }
certificatesResolvers: { ca: { acme: { caServer: "https://%s/dir", tlsChallenge: {}, storage: "%s/certificates" } } }
http:
  routers: { shop: { rule: "Host('shop.example.com')", tls: { certResolver: ca }, service: noop@internal } }
`, weirtest.Refused(t), file)
	r.eventually(func() bool {
		return slices.ContainsFunc(r.certs.States(), func(c admin.Certificate) bool {
			return strings.Contains(c.Error, "not a directory")
		})
	}, "the storage error is the last error")
}

func TestFailedHealthCheckOfSelfSignedServerHasAHint(t *testing.T) {
	t.Parallel()
	secure := httptest.NewUnstartedServer(http.NotFoundHandler())
	secure.Config.ErrorLog = log.New(io.Discard, "", 0)
	secure.StartTLS()
	defer secure.Close()
	text := httpConfig("", ", healthCheck: { path: /, timeout: 1m }", secure.Listener.Addr().String())
	r := start(t, strings.Replace(text, "http://", "https://", 1))
	r.eventually(func() bool { return r.status.Sample().Backends[0].State == "down" }, "the check has failed")
	if reason := r.status.Sample().Backends[0].Reason; !strings.Contains(reason, "x509") || !strings.Contains(reason, "rootCAs") {
		t.Errorf("the reason is %q", reason)
	}
}

// A router that refuses clients because of a configuration error must not blame the servers.
func TestCausesOfConfigurationErrors(t *testing.T) {
	provider := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"http": {"routers": {}}}`)
	}))
	t.Cleanup(provider.Close)
	const blocked, invalid = "the router is blocked", "the service is invalid or undefined"
	for _, tt := range []struct{ name, protocol, rule, router, cause string }{
		{"HTTP router", "http", "PathPrefix(`/`)", "service: app@http, middlewares: [missing]", blocked},
		{"TCP router", "tcp", "HostSNI(`*`)", "service: app@http, middlewares: [missing]", blocked},
		{"HTTP service", "http", "PathPrefix(`/`)", "service: app@http", invalid},
		{"TCP service", "tcp", "HostSNI(`*`)", "service: app@http", invalid},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			addr := weirtest.FreeAddr(t)
			r := start(t, fmt.Sprintf(`
onError: skip
entryPoints: { web: { address: %q } }
%s:
  routers: { app: { rule: %q, %s } }
providers: { http: { endpoint: %q } }
`, addr, tt.protocol, tt.rule, tt.router, provider.URL))
			if tt.protocol == "http" {
				fetchText(t, "http://"+addr)
			} else {
				readToEnd(addr)
			}
			checkCause(t, r.failure("no-backend"), tt.cause, "weir check")
		})
	}
}
