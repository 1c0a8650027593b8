package server

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// startQuoted is start for a configuration with apostrophes in place of backticks.
func startQuoted(t *testing.T, format string, args ...any) *running {
	t.Helper()
	return start(t, strings.ReplaceAll(fmt.Sprintf(format, args...), "'", "`"))
}

func checkLoopBroken(t *testing.T, r *running) {
	t.Helper()
	// The earlier hops fail too, and may be reset while they connect.
	r.eventually(func() bool {
		return slices.ContainsFunc(r.status.Failures(), func(f admin.Failure) bool {
			return f.Reason == "connect-failed" && strings.Contains(f.Cause, "forwarding loop") &&
				strings.Contains(f.Hint, "the server's address")
		})
	}, "a failure that names the loop")
	if n := r.entrypoint("web").Connections; n > 30 {
		t.Errorf("the loop took %d connections", n)
	}
}

func TestHTTPLoopIsBroken(t *testing.T) {
	for _, scheme := range []string{"http", "h2c"} {
		t.Run(scheme, func(t *testing.T) {
			addr := weirtest.FreeAddr(t)
			r := startQuoted(t, `
entryPoints: { web: { address: %q, maxConnections: 200 } }
http:
  routers: { all: { rule: "PathPrefix('/')", service: app } }
  services: { app: { loadBalancer: { servers: [ { url: "%s://%s" } ] } } }
`, addr, scheme, addr)
			for range 3 { // later requests reuse the connections
				if status, _ := fetchText(t, "http://"+addr); status != http.StatusLoopDetected {
					t.Errorf("status %d", status)
				}
			}
			checkLoopBroken(t, r)
		})
	}
}

// A mirror that is weir itself would copy one request forever.
func TestMirrorLoopIsBroken(t *testing.T) {
	addr, app := weirtest.FreeAddr(t), weirtest.Serve(t, weirtest.Answer(emptyOK))
	r := startQuoted(t, `
entryPoints: { web: { address: %[1]q } }
http:
  routers: { all: { rule: "PathPrefix('/')", service: both } }
  services:
    both: { mirroring: { service: app, mirrors: [ { name: copy, percent: 100 } ] } }
    app: { loadBalancer: { servers: [ { url: "http://%[2]s" } ] } }
    copy: { loadBalancer: { servers: [ { url: "http://%[1]s" } ] } }
`, addr, app.Addr)
	if status, _ := fetchText(t, "http://"+addr); status != 200 {
		t.Errorf("status %d", status)
	}
	r.eventually(func() bool {
		return slices.ContainsFunc(r.State().Services, func(s admin.Service) bool {
			return s.Name == "copy" && s.HTTP.Requests["5xx"] == 1
		})
	}, "the last copy is not sent")
	if n := app.Accepted(); n != 6 {
		t.Errorf("the server got %d requests, want the original and five copies", n)
	}
}

func TestTCPLoopIsBroken(t *testing.T) {
	for name, tt := range map[string]struct{ host, entrypoint, transport string }{
		"one address":    {host: "127.0.0.1"},
		"all addresses":  {},
		"PROXY protocol": {"127.0.0.1", `proxyProtocol: { trustedIPs: [127.0.0.1/32] }`, "proxyProtocol: { version: 2 }"},
	} {
		t.Run(name, func(t *testing.T) {
			port := weirtest.FreePort(t)
			r := startQuoted(t, `
entryPoints: { web: { address: "%s:%d", maxConnections: 200, transport: { sniffTimeout: 200ms }, %s } }
tcp:
  routers: { all: { rule: "HostSNI('*')", service: app } }
  services: { app: { loadBalancer: { serversTransport: { %s }, servers: [ { address: "127.0.0.1:%[2]d" } ] } } }
`, tt.host, port, tt.entrypoint, tt.transport)
			readToEnd(fmt.Sprintf("127.0.0.1:%d", port))
			checkLoopBroken(t, r)
		})
	}
}

// A request passes through two TCP and two HTTP entrypoints, and forwardAuth asks through a router of weir.
func TestDeliberateHopsWork(t *testing.T) {
	app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprintf(w, "hops=%s", r.Header.Get("Weir-Hops"))
	}))
	defer app.Close()
	second, third, last := weirtest.FreeAddr(t), weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	r := startQuoted(t, `
entryPoints: { first: { address: "127.0.0.1:0" }, second: { address: %[1]q }, third: { address: %[2]q }, last: { address: %[3]q } }
tcp:
  routers:
    first: { rule: "HostSNI('*')", entryPoints: [first], service: second }
    second: { rule: "HostSNI('*')", entryPoints: [second], service: third }
  services:
    second: { loadBalancer: { servers: [ { address: %[1]q } ] } }
    third: { loadBalancer: { servers: [ { address: %[2]q } ] } }
http:
  routers:
    third: { rule: "PathPrefix('/')", entryPoints: [third], service: last, middlewares: [auth] }
    last: { rule: "PathPrefix('/')", entryPoints: [last], service: app }
  middlewares: { auth: { forwardAuth: { address: "http://%[3]s/auth" } } }
  services:
    last: { loadBalancer: { servers: [ { url: "http://%[3]s" } ] } }
    app: { loadBalancer: { servers: [ { url: %[4]q } ] } }
`, second, third, last, app.URL)
	for range 20 {
		if status, body := fetchText(t, "http://"+r.addr("first")); status != 200 || body != "hops=1" {
			t.Fatalf("%d %s", status, body)
		}
	}
	if _, body := fetchText(t, "http://"+last); body != "hops=" {
		t.Errorf("an ordinary request got the header: %s", body)
	}
}
