//go:build system

package e2e_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// changing returns a configuration with services, routers, middlewares, options and certificates that depend on i. The TLS
// options of the host stay the same, because a client that connected with other ones would get a 421.
func changing(i int, plain, secure string, servers []string, certs []*weirtest.Certificate) string {
	service, other := "one", "two"
	if i%2 == 1 {
		service, other = other, service
	}
	cert := certs[i%len(certs)]
	return fmt.Sprintf(`
entryPoints:
  web:    { address: %[2]q, transport: { keepAliveMaxRequests: %[3]d } }
  secure: { address: %[4]q }
http:
  routers:
    all:     { entryPoints: [web], rule: "PathPrefix(%[1]s/%[1]s)", service: %[5]s }
    path-%[3]d: { entryPoints: [web], rule: "PathPrefix(%[1]s/%[3]d%[1]s)", service: %[6]s, middlewares: [strip] }
    secure:  { entryPoints: [secure], rule: "PathPrefix(%[1]s/%[1]s)", tls: { options: own }, service: mixed }
  middlewares: { strip: { stripPrefix: { prefixes: [ "/%[3]d" ] } } }
  services:
    %[5]s: { loadBalancer: { slowStart: 0s, strategy: %[12]s, servers: [ { url: "http://%[7]s" }, { url: "http://%[8]s", weight: %[13]d } ] } }
    %[6]s: { loadBalancer: { servers: [ { url: "http://%[7]s" } ], serversTransport: { maxIdleConnsPerHost: %[14]d } } }
    mixed: { weighted: { services: [ { name: one, weight: %[13]d }, { name: two } ] } }
tls:
  certificates: [ { certFile: %[9]s, keyFile: %[10]s } ]
  options: { own: { minVersion: %[11]s } }
`, "`", plain, 1000+i, secure, service, other, servers[i%len(servers)], servers[(i+1)%len(servers)], cert.CertFile, cert.KeyFile,
		[]string{"VersionTLS12", "VersionTLS13"}[i/2%2], []string{"wrr", "p2c", "leastconn"}[i%3], 1+i%4, 10+i%3)
}

// TestReloadsUnderLoad changes everything that a reload can change, fifty times under load. No request may fail.
func TestReloadsUnderLoad(t *testing.T) {
	t.Parallel()
	const reloads = 50
	var servers []string
	for range 3 {
		servers = append(servers, serveHTTP(t, func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, "served") }))
	}
	ca := weirtest.CA(t)
	certs := []*weirtest.Certificate{ca.Server("shop.test"), ca.Server("shop.test")}
	plain, secure := weirtest.FreeAddr(t), weirtest.FreeAddr(t)
	w := weirtest.Weir(t, changing(0, plain, secure, servers, certs))

	stop := make(chan struct{})
	var load sync.WaitGroup
	var asked atomic.Int64
	// One client opens a TLS connection per request, the other reuses them. Both leave CPU time to the tests beside this one, as wrk does.
	for _, url := range []string{"https://" + secure + "/", "http://" + plain + "/"} {
		c := browser(t)
		transport := c.Transport.(*http.Transport)
		transport.DisableKeepAlives = strings.HasPrefix(url, "https")
		transport.TLSClientConfig = trusting(ca, "shop.test")
		load.Go(func() {
			for {
				select {
				case <-stop:
					return
				case <-time.After(5 * time.Millisecond):
				}
				resp, err := c.Get(url)
				if err != nil {
					t.Errorf("GET %s: %v", url, err)
					return
				}
				body, err := io.ReadAll(resp.Body)
				resp.Body.Close()
				if err != nil || resp.StatusCode != 200 || string(body) != "served" {
					t.Errorf("GET %s: status %d, %q, %v", url, resp.StatusCode, body, err)
					return
				}
				asked.Add(1)
			}
		})
	}
	report := make(chan string, 1)
	wrkPath := weirtest.Tool(t, "wrk")
	wrkRun := startProgram(t, wrkPath, "--timeout", "1m", "-t1", "-c20", "-d60s", "-s", "testdata/wait20ms.lua", "http://"+plain+"/")
	const connections = `weir_entrypoint_connections_total{entrypoint="web"}`
	weirtest.Eventually(t, soon, func() bool { return metrics(t, w)[connections] >= 20 }, "wrk has connected")
	for i := 1; i <= reloads; i++ {
		before := asked.Load()
		w.Reload(changing(i, plain, secure, servers, certs))
		weirtest.Eventually(t, soon, func() bool { return asked.Load() > before }, "the clients send requests")
	}
	close(stop)
	load.Wait()
	go func() { report <- wrkRun.interrupt() }()
	if out := within(t, report, "wrk ends"); strings.Contains(out, "Non-2xx") || strings.Contains(out, "Socket errors") || !strings.Contains(out, "Requests/sec") {
		t.Errorf("requests failed:\n%s", out)
	}
	if asked.Load() < reloads {
		t.Errorf("only %d requests in addition to those of wrk", asked.Load())
	}
	// The file watcher may have reloaded before the command; then both count.
	if g := w.Generation(); g < reloads+1 {
		t.Errorf("generation %d after %d reloads", g, reloads)
	}
	m := metrics(t, w)
	for _, class := range []string{"3xx", "4xx", "5xx"} {
		for _, entrypoint := range []string{"web", "secure"} {
			if n := m[fmt.Sprintf(`weir_entrypoint_http_requests_total{code=%q,entrypoint=%q}`, class, entrypoint)]; n != 0 {
				t.Errorf("%v answers of %s at %s", n, class, entrypoint)
			}
		}
	}
}
