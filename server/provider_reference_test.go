package server

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// get returns the status and the body of a response.
func get(t *testing.T, client *http.Client, url string) (int, string) {
	t.Helper()
	resp, err := client.Get(url)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	if err != nil {
		t.Fatal(err)
	}
	return resp.StatusCode, string(body)
}

func TestFileNamesWhatDockerDefines(t *testing.T) {
	t.Parallel()
	own, a := serveHTTP(t, "own"), serveHTTP(t, "a")
	docker := startDocker(t)
	r := start(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { docker: { endpoint: "unix://%s" } }
http:
  routers:
    direct:  { rule: "Path(`+"`/direct`"+`)", service: a@docker }
    guarded: { rule: "Path(`+"`/guarded`"+`)", service: own, middlewares: [ both ] }
    split:   { rule: "Path(`+"`/split`"+`)", service: split }
    rest:    { rule: "PathPrefix(`+"`/`"+`)", service: own, priority: 1 }
  middlewares: { both: { chain: { middlewares: [ m@docker ] } } }
  services:
    own:   { loadBalancer: { servers: [ { url: "http://%s" } ] } }
    split: { weighted: { services: [ { name: a@docker, weight: 1000 }, { name: own } ] } }
`, docker.socket, own.addr))
	state := func() string {
		var all []string
		for _, path := range []string{"direct", "guarded", "split", "else"} {
			status, body := get(t, httpClient, "http://"+r.addr("web")+"/"+path)
			all = append(all, fmt.Sprint(status, " ", strings.TrimSpace(body)))
		}
		return strings.Join(all, ", ")
	}
	const without = "503 Service Unavailable, 503 Service Unavailable, 200 own, 200 own"
	if got := state(); got != without {
		t.Errorf("without containers: %s", got)
	}
	if missing := r.sourceStatus("weir.yaml: "); len(missing) != 3 || !strings.Contains(missing[0].Error, "waits for docker to define") {
		t.Errorf("shown as missing: %+v", missing)
	}
	if log := r.log.String(); strings.Count(log, "waits for docker") != 3 {
		t.Error("the log does not name what is missing, each once")
	}
	docker.set(a.addr + " rule=Path(`/none`)")
	r.eventually(func() bool { return strings.HasPrefix(state(), "200 a, 503 Service Unavailable, 200 a") }, "the service is there")
	r.eventually(func() bool {
		missing := r.sourceStatus("weir.yaml: ")
		return len(missing) == 1 && strings.HasSuffix(missing[0].Source, "http.middlewares.both.chain.middlewares[0]")
	}, "only the middleware is shown as missing")
	docker.set()
	r.eventually(func() bool { return state() == without }, "the container has gone")
}

// TestMissingTLSOptionsAdmitNobody checks that clients do not get through with other options, which may not demand a certificate.
func TestMissingTLSOptionsAdmitNobody(t *testing.T) {
	own, docker, ca := serveHTTP(t, "own"), startDocker(t), weirtest.CA(t)
	cert := ca.Server("a.example", "b.example")
	r := start(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
providers: { docker: { endpoint: "unix://%s" } }
http:
  routers:
    a:      { rule: "Host(`+"`a.example`"+`)", service: own, tls: { options: mutual@docker } }
    b:      { rule: "Host(`+"`b.example`"+`)", service: own, tls: { options: mutual@docker } }
    b-open: { rule: "Host(`+"`b.example`"+`) && Path(`+"`/open`"+`)", service: own, tls: {} }
  services: { own: { loadBalancer: { servers: [ { url: "http://%s" } ] } } }
tls: { certificates: [ { certFile: %q, keyFile: %q } ] }
`, docker.socket, own.addr, cert.CertFile, cert.KeyFile))
	if _, err := handshake(t, r.addr("web"), &tls.Config{ServerName: "a.example", RootCAs: ca.Pool()}); err == nil {
		t.Error("a client connects without the options")
	}
	client := &http.Client{Transport: &http.Transport{
		TLSClientConfig: &tls.Config{ServerName: "b.example", RootCAs: ca.Pool()},
	}}
	defer client.CloseIdleConnections()
	ask := func(path string) int {
		req, err := http.NewRequest("GET", "https://"+r.addr("web")+path, nil)
		if err != nil {
			t.Fatal(err)
		}
		req.Host = "b.example"
		resp, err := client.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		return resp.StatusCode
	}
	if open, closed := ask("/open"), ask("/"); open != 200 || closed != 421 {
		t.Errorf("another router of the host answers %d, and that with the options %d", open, closed)
	}
}

// TestCertificatesAsText checks that certificates, keys and CAs work as text everywhere, and that no key is shown.
func TestCertificatesAsText(t *testing.T) {
	ca := weirtest.CA(t)
	cert, client := ca.Server("a.example", "127.0.0.1"), ca.Client("alice")
	secure := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "secure") }))
	secure.TLS = &tls.Config{Certificates: []tls.Certificate{ca.Server("backend.example").TLS}, ClientCAs: ca.Pool(), ClientAuth: tls.RequireAndVerifyClientCert}
	secure.StartTLS()
	defer secure.Close()
	text := func(file string) string { return fmt.Sprintf("%q", parttest.Read(t, file)) }
	r := start(t, fmt.Sprintf(`
entryPoints: { web: { address: "127.0.0.1:0" } }
http:
  routers: { all: { rule: "PathPrefix(`+"`/`"+`)", service: s, tls: { options: mutual } } }
  services: { s: { loadBalancer: { servers: [ { url: "%s" } ], serversTransport: { serverName: backend.example, rootCAs: [ %s ], certificates: [ { certFile: %s, keyFile: %s } ] } } } }
tls:
  certificates: [ { certFile: %s, keyFile: %s } ]
  options: { mutual: { clientAuth: { caFiles: [ %s ] } } }
`, secure.URL, text(ca.File), text(client.CertFile), text(client.KeyFile), text(cert.CertFile), text(cert.KeyFile), text(ca.File)))
	browser := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: ca.Pool(), Certificates: []tls.Certificate{client.TLS}}}}
	defer browser.CloseIdleConnections()
	if status, body := get(t, browser, "https://"+r.addr("web")+"/"); status != 200 || body != "secure" {
		t.Errorf("answer %d %q", status, body)
	}
	shown := readAPI(t, r.endpoint.Routed.Load(), "/api/v1/config") + r.log.String() + fmt.Sprintf("%+v", r.State())
	for _, c := range []*weirtest.Certificate{cert, client} {
		if secret := strings.Split(string(parttest.Read(t, c.KeyFile)), "\n")[1]; strings.Contains(shown, secret) {
			t.Error("a private key is shown")
		}
	}
	if all := r.certs.States(); len(all) != 1 || all[0].File != "tls.certificates[0]" {
		t.Errorf("certificates: %+v", all)
	}
}
