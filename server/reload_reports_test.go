package server

import (
	"context"
	"net/http"
	"os"
	"path/filepath"
	"runtime/debug"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/admin"
	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

// The tests here repeat what users of other load balancers and of template tools have reported about reloads.

// watched runs a server that watches files.
func watched(t testing.TB, path string) *running {
	t.Helper()
	return watchedBy(t, config.Loader{Paths: []string{path}}.Load)
}

// watchedBy is watched with a function that loads the files.
func watchedBy(t testing.TB, load func() (*config.Config, error)) *running {
	t.Helper()
	cfg, err := load()
	if err != nil {
		t.Fatal(err)
	}
	r := &running{t: t, log: parttest.NewLog(t)}
	r.Server = New(Options{Config: cfg, Load: load, Watch: true, Log: NewLog(r.log)})
	ctx, cancel := context.WithCancel(t.Context())
	done := make(chan error, 1)
	go func() { done <- r.Run(ctx) }()
	t.Cleanup(func() {
		cancel()
		if err := <-done; err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Log(r.log)
		}
	})
	<-r.Ready()
	return r
}

// If the watcher reads the files before a requested reload has finished, the request gets the watcher's outcome.
func TestOvertakenReloadReportsFailure(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := configHead + tcpConfig("127.0.0.1:0", "127.0.0.1:1")
	parttest.Write(t, file, text)
	loading, proceed := make(chan struct{}), make(chan struct{})
	r := watchedBy(t, func() (*config.Config, error) {
		if strings.Contains(string(debug.Stack()), "(*Reloader).Request") {
			close(loading)
			select {
			case <-proceed:
			case <-t.Context().Done():
			}
		}
		return config.Loader{Paths: []string{file}}.Load()
	})
	result := make(chan error, 1)
	go func() { result <- r.Reload(t.Context()) }()
	select {
	case <-loading:
	case err := <-result:
		t.Fatalf("the reload was not delayed: %v", err)
	}
	parttest.Write(t, file, text+"\nmisspelled: true\n")
	r.eventually(func() bool { return r.State().Reloads.Failed > 0 }, "the watcher has read the invalid file")
	close(proceed)
	if err := <-result; err == nil || !strings.Contains(err.Error(), "misspelled") {
		t.Errorf("the reload returns %v", err)
	}
}

// Traefik: a program rewrites the file in place, and it is read while it is empty or half written.
func TestFileIsReadWhileItIsWritten(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	file := filepath.Join(t.TempDir(), "weir.yaml")
	text := configHead + tcpConfig("127.0.0.1:0", a.Addr)
	parttest.Write(t, file, text)
	r := watched(t, file)
	web := r.addr("web")
	for _, part := range []string{"", "# generated\n", configHead, text[:strings.Index(text, "tcp:")]} {
		if err := os.WriteFile(file, []byte(part), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := r.Server.Reload(t.Context()); err == nil {
			t.Errorf("%q is applied", part)
		}
		if got := dial(t, web).say("x"); got != "a" {
			t.Errorf("answer %q while the file holds %q", got, part)
		}
	}
	if err := os.WriteFile(file, []byte(configHead+tcpConfig("127.0.0.1:0", b.Addr)), 0o644); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return dial(t, web).say("x") == "b" }, "the complete file is in force")
}

// Traefik: one file of a directory has an error, or is missing, and all routers of the others are gone.
func TestOneBadFileOfADirectory(t *testing.T) {
	t.Parallel()
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	dir := t.TempDir()
	parttest.Write(t, dir+"/head.yaml", configHead)
	parttest.Write(t, dir+"/site.yaml", tcpConfig("127.0.0.1:0", a.Addr))
	parttest.Write(t, dir+"/more.yaml", "tcp: { services: { more: { loadBalancer: { servers: [ { address: \""+a.Addr+"\" } ] } } } }\n")
	r := watched(t, dir)
	web := r.addr("web")
	parttest.Write(t, dir+"/more.yaml", "tcp:\n services:\n\t- broken\n")
	r.eventually(func() bool { return !r.State().Reloads.Last.OK }, "the error is noticed")
	if err := os.Remove(dir + "/more.yaml"); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return len(r.State().Services) == 1 }, "one service of two may go")
	if err := os.Remove(dir + "/site.yaml"); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return strings.Contains(r.State().Reloads.Last.Error, "configuration removes") }, "the rest may not")
	if got := dial(t, web).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
}

// Envoy: an option of a cluster changes, and its discovered endpoints are gone until they are sent again.
func TestChangedOptionsKeepDiscoveredServers(t *testing.T) {
	a := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	file := filepath.Join(t.TempDir(), "servers.json")
	parttest.Write(t, file, `[{"targets": ["`+a.Addr+`"]}]`)
	text := func(option string) string {
		return strings.Replace(withBalancer(tcpConfig("127.0.0.1:0"), option),
			"servers: [  ]", "discovery: [ { file: { path: "+file+" } } ]", 1)
	}
	r := start(t, text("strategy: wrr"))
	web := r.addr("web")
	r.eventually(func() bool { _, found := r.lookup(a.Addr); return found }, "the server is found")
	for _, option := range []string{"strategy: leastconn", "strategy: maglev", "strategy: wrr, connect: { retries: 1 }", "strategy: wrr, queue: { limit: 0 }"} {
		r.mustReload(text(option))
		if got := dial(t, web).say("x"); got != "a" {
			t.Errorf("answer %q after %s", got, option)
		}
	}
}

// Caddy: the address of the admin endpoint changes to one in use. The configuration is refused, and the endpoint is gone.
func TestAdminEndpointSurvivesAChangeOfItsAddress(t *testing.T) {
	a, taken := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.Echo)
	file := filepath.Join(t.TempDir(), "weir.yaml")
	parttest.Write(t, file, configHead+tcpConfig("127.0.0.1:0", a.Addr))
	r := watched(t, file)
	at := r.endpoint.Listener().Addr().String()
	parttest.Write(t, file, strings.Replace(configHead, "127.0.0.1:0", taken.Addr, 1)+tcpConfig("127.0.0.1:0", a.Addr))
	r.eventually(func() bool { return strings.Contains(r.log.String(), "admin.address") }, "the log says that it needs a restart")
	client, err := admin.NewClient(at)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := client.Status(t.Context()); err != nil {
		t.Errorf("the admin endpoint: %v", err)
	}
}

// consul-template: a service has no instances at the moment, and its section is rendered without servers, or with a port that is closed.
func TestTemplateWithoutInstances(t *testing.T) {
	t.Parallel()
	a := serveHTTP(t, "a")
	r := start(t, httpConfig("", "", a.addr))
	if err := r.tryReload(httpConfig("", "")); err == nil || !strings.Contains(err.Error(), "1 of 1 server (") {
		t.Errorf("no servers: %v", err)
	}
	err := r.tryReload(httpConfig("", ", healthCheck: { interval: 20ms, fall: 1 }", weirtest.FreeAddr(t)) + "rollout: { trial: 1s }\n")
	if err == nil || !strings.Contains(err.Error(), "no usable server is left for app") {
		t.Errorf("a closed port, without any request: %v", err)
	}
	resp, err := httpClient.Get("http://" + r.addr("web") + "/")
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("status %d", resp.StatusCode)
	}
}

// HAProxy: after a reload, servers that are out of production get requests.
func TestDrainedServersStayOutAfterARollback(t *testing.T) {
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	r := start(t, tcpConfig("127.0.0.1:0", a.Addr, b.Addr))
	web := r.addr("web")
	drain := true
	if _, err := r.operator.Override(t.Context(), admin.Order{Service: "app", Backend: b.Addr, Drain: &drain}); err != nil {
		t.Fatal(err)
	}
	r.mustReload(tcpConfig("127.0.0.1:0", a.Addr))
	if _, err := r.rollout.Rollback(t.Context(), admin.Rollback{}); err != nil {
		t.Fatal(err)
	}
	for range 6 {
		if got := dial(t, web).say("x"); got != "a" {
			t.Fatalf("answer %q from a drained server", got)
		}
	}
}

// A configuration is taken back, and the hook that renews certificates reloads: the mistake must not come back, the certificate must.
func TestCertificateIsRenewedAfterARollback(t *testing.T) {
	ca, echo := weirtest.CA(t), weirtest.Serve(t, weirtest.Echo)
	served := ca.Server("shop.test")
	text := strings.Replace(tcpConfig("127.0.0.1:0", echo.Addr), "service: app }", "tls: {}, service: app }", 1) +
		"tls: { certificates: [ { certFile: " + served.CertFile + ", keyFile: " + served.KeyFile + " } ] }\n"
	r := start(t, text)
	r.mustReload(strings.Replace(text, echo.Addr, weirtest.FreeAddr(t), 1))
	if _, err := r.rollout.Rollback(t.Context(), admin.Rollback{}); err != nil {
		t.Fatal(err)
	}
	before := r.certs.States()[0].NotAfter
	next := ca.Server("shop.test")
	for from, to := range map[string]string{next.CertFile: served.CertFile, next.KeyFile: served.KeyFile} {
		data, err := os.ReadFile(from)
		if err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(to, data, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	old := r.topology.TLS().Certificates()
	if err := r.Server.Reload(t.Context()); err == nil {
		t.Error("the files count again")
	}
	if r.topology.TLS().Certificates() == old {
		t.Errorf("the certificate of %s is still served", before.Format(time.RFC3339))
	}
	if _, found := r.lookup(echo.Addr); !found {
		t.Error("the mistake has come back")
	}
}

func TestPreviewOfAReloadChangesNothing(t *testing.T) {
	t.Parallel()
	r := start(t, tcpConfig("127.0.0.1:0", "127.0.0.1:1"))
	r.mu.Lock()
	r.text = tcpConfig("127.0.0.1:0", "127.0.0.1:1", "127.0.0.1:2")
	r.mu.Unlock()
	preview, err := r.reload.PreviewFiles()
	if err != nil || len(preview.Changes.Added) != 1 || r.State().Generation != 1 {
		t.Errorf("got %+v and %v, generation %d", preview, err, r.State().Generation)
	}
	r.mu.Lock()
	r.text = "unknown: 1"
	r.mu.Unlock()
	if _, err := r.reload.PreviewFiles(); err == nil || !r.State().Reloads.Last.OK {
		t.Errorf("got %v, last reload %+v", err, r.State().Reloads.Last)
	}
}
