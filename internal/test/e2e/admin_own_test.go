package e2e_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// fromWeir is how the admin endpoint explains that it refuses a connection of weir.
const fromWeir = "weir itself opened this connection"

// relayTo returns a configuration whose entrypoint tcp relays to an address. front has further keys of the entrypoint.
func relayTo(address, front string) string {
	return fmt.Sprintf(`
entryPoints: { tcp: { address: "127.0.0.1:0" %s } }
tcp:
  routers:  { tcp: { rule: "HostSNI(%s*%[2]s)", service: tcp } }
  services: { tcp: { loadBalancer: { servers: [ { address: %q } ] } } }
`, front, "`", address)
}

// adminRequest sends a request for the admin endpoint on a connection, and returns the whole response.
func adminRequest(t *testing.T, conn net.Conn, method, path string, headers ...string) string {
	t.Helper()
	_ = conn.SetDeadline(time.Now().Add(soon))
	send(t, conn, method+" "+path+" HTTP/1.1\r\nHost: localhost\r\nConnection: close\r\n"+strings.Join(append(headers, "\r\n"), "\r\n"))
	response, err := io.ReadAll(conn)
	if err != nil {
		t.Fatalf("%s %s: %v after %q", method, path, err, response)
	}
	return string(response)
}

func wantResponse(t *testing.T, response string, parts ...string) {
	t.Helper()
	for _, part := range parts {
		if !strings.Contains(response, part) {
			t.Errorf("no %q in the response:\n%s", part, response)
		}
	}
}

func TestAdminRefusesRelayedConnections(t *testing.T) {
	t.Parallel()
	token := strings.Repeat("t", 32)
	for _, tt := range []struct{ name, listen, server, login string }{
		{"IPv4", "127.0.0.1", "127.0.0.1", "remote"},
		{"IPv6", "[::1]", "[::1]", "remote"},
		{"IPv4-mapped", "127.0.0.1", "[::ffff:127.0.0.1]", "remote"},
		{"login never", "127.0.0.1", "127.0.0.1", "never"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			port := weirtest.FreePort(t)
			w := weirtest.Weir(t, relayTo(fmt.Sprintf("%s:%d", tt.server, port), "")+fmt.Sprintf(
				`admin: { address: "%s:%d", login: %s, publicMetrics: true, tokens: { ops: { file: %q } } }`, tt.listen, port, tt.login, writeTemp(t, token)))
			relay := addressOf(t, w, "tcp")
			wantResponse(t, adminRequest(t, dial(t, relay), "GET", "/api/v1/status"), " 403 ", fromWeir)
			wantResponse(t, adminRequest(t, dial(t, relay), "POST", "/api/v1/reload"), " 403 ", fromWeir)
			wantResponse(t, adminRequest(t, dial(t, relay), "GET", "/api/v1/status", "Authorization: Bearer "+token), " 200 ")
			wantResponse(t, adminRequest(t, dial(t, relay), "GET", "/readyz"), " 200 ")
			wantResponse(t, adminRequest(t, dial(t, relay), "GET", "/metrics"), " 200 ")
			if r := weir(t, "reload", "--admin", w.Admin); r.code != 0 {
				t.Errorf("weir reload: %+v", r)
			}
		})
	}
}

func TestAdminSocketRefusesRelayedConnections(t *testing.T) {
	t.Parallel()
	socket, own := filepath.Join(t.TempDir(), "s"), weirtest.FreeAddr(t)
	config := strings.Replace(relayTo("unix://"+socket, ""), "127.0.0.1:0", own, 1) + fmt.Sprintf(`admin: { address: "unix:%s" }`, socket)
	weirtest.Start(t, weirtest.Binary(t), []string{"run", "-c", writeYAML(t, config)}, func() bool {
		return weir(t, "health", "--admin", "unix:"+socket).code == 0
	})
	second := weirtest.Weir(t, relayTo("unix://"+socket, ""))
	for _, relay := range []string{own, addressOf(t, second, "tcp")} {
		wantResponse(t, adminRequest(t, dial(t, relay), "GET", "/api/v1/status"), " 403 ", fromWeir)
	}
	if r := weir(t, "reload", "--admin", "unix:"+socket); r.code != 0 {
		t.Errorf("weir reload: %+v", r)
	}
}

func TestAdminRefusesAnotherWeir(t *testing.T) {
	t.Parallel()
	first := weirtest.Weir(t, "log: { level: info }")
	second := weirtest.Weir(t, relayTo(first.Admin, ""))
	wantResponse(t, adminRequest(t, dial(t, addressOf(t, second, "tcp")), "GET", "/api/v1/status"), " 403 ", fromWeir)
}

// The old process connects only when it has read the PROXY header, which the client sends after the upgrade.
func TestAdminRefusesTheReplacedProcess(t *testing.T) {
	t.Parallel()
	admin := weirtest.FreeAddr(t)
	w := weirtest.WeirToUpgrade(t, relayTo(admin, ", proxyProtocol: { insecure: true }, transport: { sniffTimeout: 5m }")+
		fmt.Sprintf("admin: { address: %q }", admin))
	conn := dial(t, addressOf(t, w.WeirProcess, "tcp"))
	send(t, conn, "PROXY TCP4 ")
	weirtest.Eventually(t, soon, func() bool {
		var status struct{ Connections struct{ Active int } }
		w.JSON("/api/v1/status", &status)
		return status.Connections.Active == 1
	}, "the old process has the connection")
	upgradeWeir(t, w)
	send(t, conn, "192.0.2.1 192.0.2.2 1 2\r\n")
	wantResponse(t, adminRequest(t, conn, "GET", "/api/v1/status"), " 403 ", fromWeir)
}

// The process that opened the connection has exited when the request arrives.
func TestAdminRefusesAMovedConnection(t *testing.T) {
	t.Parallel()
	for _, admin := range []string{weirtest.FreeAddr(t), "unix:" + filepath.Join(t.TempDir(), "s")} {
		config := writeYAML(t, relayTo(weirtest.Refused(t), "")+fmt.Sprintf("admin: { address: %q }", admin))
		weirtest.Start(t, weirtest.Binary(t), []string{"run", "-c", config}, func() bool {
			return weir(t, "health", "--admin", admin).code == 0
		})
		w := weirtest.WeirToUpgrade(t, relayTo(strings.Replace(admin, "unix:", "unix://", 1), ""))
		conn := dial(t, addressOf(t, w.WeirProcess, "tcp"))
		ask(t, conn, "GET /livez HTTP/1.1\r\nHost: localhost\r\n\r")
		upgradeCompletely(t, w)
		wantResponse(t, adminRequest(t, conn, "GET", "/api/v1/status"), " 403 ", fromWeir)
	}
}

const featuresAtAdmin = `
admin: { address: "ADMIN" }
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { http: { endpoint: "http://ADMIN/api/v1/config" } }
http:
  routers:
    server: { rule: "Host('server')", service: admin, middlewares: [ strip ] }
    auth:   { rule: "Host('auth')", service: ok, middlewares: [ auth ] }
    page:   { rule: "Host('page')", service: broken, middlewares: [ page ] }
    mirror: { rule: "Host('localhost')", service: mirror }
    sleep:  { rule: "Host('sleep')", service: sleep }
  middlewares:
    strip: { headers: { customRequestHeaders: { X-Forwarded-For: "" } } }
    auth:  { forwardAuth: { address: "http://ADMIN/api/v1/status" } }
    page:  { errors: { status: [ "500" ], service: admin, query: /api/v1/status } }
  services:
    admin:   { loadBalancer: { servers: [ { url: "http://ADMIN" } ], passHostHeader: false } }
    ok:      { reply: { status: 200 } }
    broken:  { loadBalancer: { servers: [ { url: "http://BROKEN" } ] } }
    mirror:  { mirroring: { service: broken, mirrors: [ { name: copies, percent: 100 } ] } }
    copies:  { loadBalancer: { servers: [ { url: "http://ADMIN" } ] } }
    checked: { loadBalancer: { servers: [ { url: "http://ADMIN" } ], healthCheck: { path: /api/v1/status, interval: 100ms, timeout: 1m } } }
    sleep:
      loadBalancer:
        discovery: { http: { url: "http://ADMIN/api/v1/backends" } }
        holdFor: 10ms
        onDemand: { url: "http://ADMIN/api/v1/reload" }
`

func TestAdminRefusesEveryFeature(t *testing.T) {
	t.Parallel()
	broken := serveHTTP(t, func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(http.StatusInternalServerError) })
	w := weirtest.UnreadyWeir(t, strings.NewReplacer("ADMIN", weirtest.FreeAddr(t), "BROKEN", broken, "'", "`").Replace(featuresAtAdmin))
	web := addressOf(t, w, "web")
	get := func(host string) string {
		return rawHTTP(t, web, "GET /api/v1/status HTTP/1.1\r\nHost: "+host+"\r\nConnection: close\r\n\r\n")
	}
	for _, host := range []string{"server", "auth", "page"} {
		wantResponse(t, get(host), fromWeir)
	}
	get("localhost")
	weirtest.Eventually(t, soon, func() bool { return answered(t, w, "copies", "4xx") == 1 }, "the mirror is refused")
	weirtest.Eventually(t, soon, func() bool {
		get("sleep") // repeatedly: onDemand runs only if a request still waits when weir checks
		return strings.Contains(w.Log(), "/api/v1/reload responded with 403")
	}, "onDemand is refused")
	weirtest.Eventually(t, soon, func() bool {
		var backends []struct{ LastCheckError string }
		w.JSON("/api/v1/backends?service=checked", &backends)
		return strings.Contains(backends[0].LastCheckError, "403")
	}, "the health check is refused")
	weirtest.Eventually(t, soon, func() bool {
		var sources []struct{ Source, Error string }
		w.JSON("/api/v1/sources", &sources)
		return len(sources) == 2 && strings.Contains(sources[0].Error, "403") && strings.Contains(sources[1].Error, "403")
	}, "the provider and discovery are refused")
}
