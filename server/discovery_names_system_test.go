//go:build system

package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// serversOnOnePort starts two servers on one port, at different addresses.
func serversOnOnePort(t *testing.T) (a, b, port string) {
	t.Helper()
	a = weirtest.ServeAt(t, "127.0.0.2:0", weirtest.WhoWhenAsked("a")).Addr
	_, port, _ = net.SplitHostPort(a)
	return a, weirtest.ServeAt(t, "127.0.0.3:"+port, weirtest.WhoWhenAsked("b")).Addr, port
}

// A server's name gets addresses, loses one, and then the name server fails.
func TestServersByName(t *testing.T) {
	a, b, port := serversOnOnePort(t)
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test"})
	r := start(t, dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "App.weir.test:%s", weight: 3, maxConnections: 7, priority: 2 }`, port)))
	r.waitForBackends()
	if !strings.Contains(r.log.String(), "level=WARN") || !strings.Contains(r.log.String(), "App.weir.test") {
		t.Errorf("a name that is not there is not told:\n%s", r.log.String())
	}

	weirtest.NSUpdate(t, ns.Addr, "update add app.weir.test 1 A 127.0.0.2\nupdate add app.weir.test 1 A 127.0.0.3")
	r.waitForBackends(a, b)
	for _, addr := range []string{a, b} {
		if got := r.backend(addr); got.Weight != 3 || got.Max != 7 || got.Priority != 2 || got.Name != "app.weir.test" {
			t.Errorf("%+v is not as the configuration has it", got)
		}
	}
	weirtest.NSUpdate(t, ns.Addr, "update delete app.weir.test A 127.0.0.2")
	r.waitForBackends(b)
	if got := dial(t, r.addr("web")).say("x"); got != "b" {
		t.Errorf("answer %q", got)
	}

	ns.Kill()
	r.eventually(func() bool { return strings.Contains(r.log.String(), "discovery failed") }, "the failure is told")
	r.waitForBackends(b)
	// Changed options apply at once, even if the name cannot be resolved.
	r.mustReload(dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "App.weir.test:%s", weight: 9 }`, port)))
	r.waitForBackends(b)
	if got := r.backend(b); got.Weight != 9 || got.Max != 0 {
		t.Errorf("after a reload %+v", got)
	}
}

// The new address of a server is looked up after a failed connection, before the TTL of the old one ends.
func TestMovedServerIsFound(t *testing.T) {
	_, b, port := serversOnOnePort(t)
	weirtest.ServeAt(t, "127.0.0.4:"+port, weirtest.Who("old")).Refuse()
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app 3600 A 127.0.0.4"})
	text := strings.Replace(dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "app.weir.test:%s" }`, port)), "maxTTL: 1s", "maxTTL: 1h", 1)
	r := start(t, text)
	r.waitForBackends("127.0.0.4:" + port)
	weirtest.NSUpdate(t, ns.Addr, "update delete app.weir.test A\nupdate add app.weir.test 3600 A 127.0.0.3")
	if conn, err := net.Dial("tcp", r.addr("web")); err == nil { // it may be reset before Dial returns
		conn.Close()
	}
	r.waitForBackends(b)
	if got := dial(t, r.addr("web")).say("x"); got != "b" {
		t.Errorf("answer %q", got)
	}
}

// So it is after a failed health check, in a cluster too.
func TestServerThatFailsItsCheckIsLookedUp(t *testing.T) {
	for _, cluster := range []string{"", "cluster: { name: test, node: lb-0, bind: %q, stateFile: %q }\n"} {
		_, b, port := serversOnOnePort(t)
		old := weirtest.ServeAt(t, "127.0.0.4:"+port, weirtest.Who("old"))
		ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app 3600 A 127.0.0.4"})
		text := strings.Replace(dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "app.weir.test:%s" }`, port)), "maxTTL: 1s", "maxTTL: 1h", 1)
		text = strings.Replace(text, "slowStart: 0s", "slowStart: 0s, healthCheck: { interval: 200ms, timeout: 1m }", 1)
		if cluster != "" {
			text += fmt.Sprintf(cluster, weirtest.FreeAddr(t), filepath.Join(t.TempDir(), "state"))
		}
		r := start(t, text)
		r.waitForBackends(old.Addr)
		r.eventually(func() bool { return r.backend(old.Addr).Health == "up" }, "the old server is up")
		weirtest.NSUpdate(t, ns.Addr, "update delete app.weir.test A\nupdate add app.weir.test 3600 A 127.0.0.3")
		old.Refuse()
		r.waitForBackends(b)
	}
}

// An address that several names resolve to, or that is also listed itself, is one backend. The listed address has precedence.
func TestServerByNameAndAddress(t *testing.T) {
	a, b, port := serversOnOnePort(t)
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "one A 127.0.0.2\ntwo A 127.0.0.2\ntwo A 127.0.0.3"})
	r := start(t, dnsConfig(ns.Addr, fmt.Sprintf(
		`{ address: "one.weir.test:%[1]s", weight: 2 }, { address: "two.weir.test:%[1]s", weight: 3 }, { address: "127.0.0.2:%[1]s", weight: 4 }`, port)))
	r.waitForBackends(a, b)
	want := []string{"configuration", "server one.weir.test:" + port, "server two.weir.test:" + port}
	if got := r.backend(a); got.Weight != 4 || !slices.Equal(got.Sources, want) {
		t.Errorf("%+v", got)
	}
	if got := r.backend(b); got.Weight != 3 {
		t.Errorf("%+v", got)
	}
	r.mustReload(dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "one.weir.test:%[1]s", weight: 2 }`, port)))
	r.waitForBackends(a)
	if got := r.backend(a); got.Weight != 2 || got.Name != "one.weir.test" {
		t.Errorf("by its name alone %+v", got)
	}
}

// Servers with one name and different ports are different backends, each with its own options.
func TestPortsOfOneName(t *testing.T) {
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")).Addr, weirtest.Serve(t, weirtest.WhoWhenAsked("b")).Addr
	_, one, _ := net.SplitHostPort(a)
	_, two, _ := net.SplitHostPort(b)
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app A 127.0.0.1"})
	r := start(t, dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "app.weir.test:%s", weight: 2 }, { address: "app.weir.test:%s" }`, one, two)))
	r.waitForBackends(a, b)
	if x, y := r.backend(a).Weight, r.backend(b).Weight; x != 2 || y != 1 {
		t.Errorf("weights %d and %d, want 2 and 1", x, y)
	}
}

// If a reload replaces a server's address by its name, the backend stays in use until the name is resolved.
func TestAddressBecomesName(t *testing.T) {
	a, _, port := serversOnOnePort(t)
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app A 127.0.0.2"})
	r := start(t, dnsConfig(ns.Addr, fmt.Sprintf(`{ address: %q }`, a)))
	r.waitForBackends(a)
	old := r.backend(a)
	ns.Kill()
	r.mustReload(dnsConfig(ns.Addr, fmt.Sprintf(`{ address: "app.weir.test:%s" }`, port)))
	r.eventually(func() bool { return strings.Contains(r.log.String(), "discovery failed") }, "nobody knows the name")
	r.waitForBackends(a)
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
	ns.Start()
	r.eventually(func() bool { return r.backend(a).Name == "app.weir.test" }, "the name is known")
	if got := r.backend(a); got.Connections != old.Connections+1 {
		t.Errorf("it is another backend: %+v", got)
	}
}

func TestUDPServerByName(t *testing.T) {
	_, port, _ := net.SplitHostPort(serveUDPNamed(t, "a"))
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app A 127.0.0.1"})
	r := start(t, udpConfig("", "", "app.weir.test:"+port)+fmt.Sprintf("resolvers: { default: { nameservers: [ %q ] } }\n", ns.Addr))
	r.waitForBackends("127.0.0.1:" + port)
	if got := r.dialUDP("e").ask(); got != "a" {
		t.Errorf("answer from %q", got)
	}
}

// The server's name is used in the TLS handshake, to verify the certificate, as Host if the client's is not passed, and by health
// checks.
func TestHTTPServerByName(t *testing.T) {
	ca := weirtest.CA(t)
	cert := ca.Server("app.weir.test")
	type call struct{ sni, host, path string }
	calls := make(chan call, 100)
	site := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		calls <- call{r.TLS.ServerName, r.Host, r.URL.Path}
	}))
	site.TLS = &tls.Config{Certificates: []tls.Certificate{cert.TLS}}
	site.StartTLS()
	defer site.Close()
	_, port, _ := net.SplitHostPort(site.Listener.Addr().String())
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app A 127.0.0.1\nother A 127.0.0.1"})
	text := func(name, keys string) string {
		return fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { app: { rule: "PathPrefix(`+"`/`"+`)", service: app } }
  services:
    app:
      loadBalancer:
        servers: [ { url: "https://%s:%s/base", preservePath: true } ]
        serversTransport: { rootCAs: [ %q ] }
        healthCheck: { path: /healthz, interval: 1h, timeout: 1m }
        %s
resolvers: { default: { nameservers: [ %q ], minTTL: 100ms } }
`, name, port, ca.File, keys, ns.Addr)
	}
	expect := func(want call) {
		t.Helper()
		select {
		case got := <-calls:
			if got != want {
				t.Errorf("%+v, want %+v", got, want)
			}
		case <-time.After(time.Minute):
			t.Fatalf("no call, want %+v", want)
		}
	}
	r := start(t, text("app.weir.test", "passHostHeader: false"))
	named := "app.weir.test:" + port
	expect(call{"app.weir.test", named, "/healthz"})
	r.eventually(func() bool { return r.backend("127.0.0.1:"+port).Health == "up" }, "the probe believes the certificate")
	get := func() int {
		t.Helper()
		resp, err := http.Get("http://" + r.addr("web") + "/x")
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	if got := get(); got != http.StatusOK {
		t.Fatalf("status %d", got)
	}
	expect(call{"app.weir.test", named, "/base/x"})
	r.mustReload(text("app.weir.test", ""))
	if got := get(); got != http.StatusOK {
		t.Fatalf("status %d", got)
	}
	expect(call{"app.weir.test", r.addr("web"), "/base/x"})

	// Both names have one address, but the certificate is not valid for this one.
	r.mustReload(text("other.weir.test", ""))
	r.eventually(func() bool { return r.backend("127.0.0.1:"+port).Name == "other.weir.test" }, "the other name is known")
	if got := get(); got == http.StatusOK {
		t.Error("a server with another's certificate is believed")
	}
	r.eventually(func() bool {
		b := r.backend("127.0.0.1:" + port)
		return strings.Contains(b.LastCheckError, "certificate")
	}, "the health check asks for the other name")
}

// When a name gets another address, requests go to the new server, although connections to the old one are open and working.
func TestHTTPLeavesMovedServer(t *testing.T) {
	site := func(addr, name string) string {
		l, err := net.Listen("tcp", addr)
		if err != nil {
			t.Fatal(err)
		}
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, name) })}
		go s.Serve(l)
		t.Cleanup(func() { s.Close() })
		return l.Addr().String()
	}
	_, port, _ := net.SplitHostPort(site("127.0.0.2:0", "old"))
	site("127.0.0.3:"+port, "new")
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test", Records: "app A 127.0.0.2"})
	r := start(t, fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { app: { rule: "PathPrefix(`+"`/`"+`)", service: app } }
  services: { app: { loadBalancer: { servers: [ { url: "http://app.weir.test:%s" } ] } } }
resolvers: { default: { nameservers: [ %q ], minTTL: 100ms } }
`, port, ns.Addr))
	get := func() string {
		t.Helper()
		resp, err := http.Get("http://" + r.addr("web") + "/")
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		text, err := io.ReadAll(resp.Body)
		if err != nil || resp.StatusCode != http.StatusOK {
			t.Errorf("status %d, %v", resp.StatusCode, err)
		}
		return string(text)
	}
	if got := get(); got != "old" {
		t.Fatalf("answer of %q", got)
	}
	weirtest.NSUpdate(t, ns.Addr, "update delete app.weir.test A\nupdate add app.weir.test 1 A 127.0.0.3")
	r.eventually(func() bool { return get() == "new" }, "the new server answers")
	for range 20 {
		if got := get(); got != "new" {
			t.Errorf("answer of %q", got)
		}
	}
}

// A name without address does not prevent the start.
func TestHTTPServerWithoutAddress(t *testing.T) {
	ns := weirtest.BIND(t, weirtest.DNSZone{Origin: "weir.test"})
	r := start(t, fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { app: { rule: "PathPrefix(`+"`/`"+`)", service: app } }
  services: { app: { loadBalancer: { servers: [ { url: "http://none.weir.test" } ] } } }
resolvers: { default: { nameservers: [ %q ] } }
`, ns.Addr))
	resp, err := http.Get("http://" + r.addr("web") + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusServiceUnavailable || !strings.Contains(r.log.String(), "none.weir.test") {
		t.Errorf("status %d, log\n%s", resp.StatusCode, r.log.String())
	}
}
