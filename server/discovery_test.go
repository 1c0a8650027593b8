package server

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"unsafe"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
	"github.com/weirlb/weir/server/internal/plan"
)

// discoveryConfig returns a configuration with a TCP service. keys go to its load balancer.
func discoveryConfig(keys string) string {
	return fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { app: { rule: "HostSNI(`+"`*`"+`)", service: app } }
  services: { app: { loadBalancer: { slowStart: 0s, %s } } }
`, keys)
}

func fileDiscovery(path string) string { return fmt.Sprintf("discovery: { file: { path: %q } }", path) }

// writeEndpoints replaces a file of endpoints atomically.
func writeEndpoints(t *testing.T, path string, addrs ...string) {
	t.Helper()
	text := "[]"
	if len(addrs) > 0 {
		text = `["` + strings.Join(addrs, `", "`) + `"]`
	}
	if err := os.WriteFile(path+".new", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(path+".new", path); err != nil {
		t.Fatal(err)
	}
}

// waitForBackends waits until the service has exactly these backends.
func (r *running) waitForBackends(addrs ...string) {
	r.t.Helper()
	r.eventually(func() bool {
		n := 0
		for _, b := range r.State().Backends {
			if !b.Draining {
				n++
			}
		}
		for _, a := range addrs {
			if b, ok := r.lookup(a); !ok || b.Draining {
				return false
			}
		}
		return n == len(addrs)
	}, fmt.Sprintf("the backends are %v", addrs))
}

func TestServersComeAndGo(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	path := filepath.Join(t.TempDir(), "servers.json")
	r := start(t, discoveryConfig(fileDiscovery(path)))
	web := r.addr("web")

	if conn, err := net.Dial("tcp", web); err == nil { // it may be reset before Dial returns
		conn.Close()
	}
	r.eventually(func() bool { return r.State().Services[0].Ended["no-backend"] == 1 }, "a service without servers has no backend")

	writeEndpoints(t, path, a.Addr)
	r.waitForBackends(a.Addr)
	old := dial(t, web)
	if got := old.say("x"); got != "a" {
		t.Fatalf("answer %q, want a", got)
	}

	writeEndpoints(t, path, a.Addr, b.Addr)
	r.waitForBackends(a.Addr, b.Addr)
	if got := r.backend(a.Addr); got.Connections != 1 {
		t.Errorf("the backend that stayed counts %d connections", got.Connections)
	}

	writeEndpoints(t, path, b.Addr)
	r.waitForBackends(b.Addr)
	if got := old.say("y"); got != "a" {
		t.Errorf("the old connection answers %q", got)
	}
	for range 3 {
		if got := dial(t, web).say("z"); got != "b" {
			t.Errorf("a new connection goes to %q, want b", got)
		}
	}

	if err := os.WriteFile(path, []byte(`["10.0.0`), 0o644); err != nil {
		t.Fatal(err)
	}
	r.eventually(func() bool { return strings.Contains(r.log.String(), "discovery failed") }, "a broken file is told")
	r.waitForBackends(b.Addr)

	writeEndpoints(t, path)
	r.waitForBackends()
}

// A listed server overrides a discovered one and stays when discovery no longer has it.
func TestListedAndFound(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	path := filepath.Join(t.TempDir(), "servers.json")
	writeEndpoints(t, path, a.Addr, b.Addr)
	r := start(t, discoveryConfig(fmt.Sprintf("servers: [ { address: %q, weight: 7 } ], ", a.Addr)+fileDiscovery(path)))
	r.waitForBackends(a.Addr, b.Addr)
	if got := r.backend(a.Addr).Weight; got != 7 {
		t.Errorf("weight %d, want that of the list", got)
	}
	writeEndpoints(t, path, b.Addr)
	r.waitForBackends(a.Addr, b.Addr)
	r.mustReload(discoveryConfig(fileDiscovery(path)))
	r.waitForBackends(b.Addr)
	r.mustReload(discoveryConfig(fmt.Sprintf("servers: [ { address: %q } ]", a.Addr)))
	r.waitForBackends(a.Addr)
}

// A reload keeps sources that have not changed. A new source keeps the backends of the one that it replaces until it has an answer.
func TestReloadKeepsWhatWasFound(t *testing.T) {
	t.Parallel()
	a, b := weirtest.Serve(t, weirtest.WhoWhenAsked("a")), weirtest.Serve(t, weirtest.WhoWhenAsked("b"))
	dir := t.TempDir()
	one, two := filepath.Join(dir, "one.json"), filepath.Join(dir, "two.json")
	writeEndpoints(t, one, a.Addr)
	r := start(t, discoveryConfig(fileDiscovery(one)))
	r.waitForBackends(a.Addr)
	var before unsafe.Pointer
	r.loop.Do(t.Context(), func() { before = object(r.topology.Pool(plan.TCP.Key("app")), "sources", 0) })

	r.mustReload(discoveryConfig("strategy: leastconn, " + fileDiscovery(one)))
	var after unsafe.Pointer
	r.loop.Do(t.Context(), func() { after = object(r.topology.Pool(plan.TCP.Key("app")), "sources", 0) })
	if before != after {
		t.Error("another source asks after a reload that does not concern it")
	}
	r.waitForBackends(a.Addr)

	r.mustReload(discoveryConfig(fileDiscovery(two))) // a file that does not exist
	r.waitForBackends(a.Addr)
	if got := dial(t, r.addr("web")).say("x"); got != "a" {
		t.Errorf("answer %q", got)
	}
	writeEndpoints(t, two, b.Addr)
	r.waitForBackends(b.Addr)
}

// The server is ready when each source has finished its first lookup, successful or not.
func TestNotReadyWhileServersAreLookedUp(t *testing.T) {
	answer := make(chan struct{})
	lists := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		select {
		case <-answer:
		case <-r.Context().Done():
		}
		http.Error(w, "out of order", http.StatusInternalServerError)
	}))
	defer lists.Close()
	r := launch(t, discoveryConfig(fmt.Sprintf("discovery: { http: { url: %q, timeout: 1m } }", lists.URL)))
	r.eventually(func() bool {
		s := r.State()
		return len(s.Entrypoints) == 1 && len(s.NotReady) == 1 && strings.Contains(s.NotReady[0], "app")
	}, "it says which servers are being looked up")
	select {
	case <-r.Ready():
		t.Error("ready before its sources have been asked")
	default:
	}
	close(answer)
	select {
	case <-r.Ready():
	case <-time.After(time.Minute):
		t.Fatal("not ready after its sources have failed")
	}
	if s := r.State(); len(s.NotReady) != 0 {
		t.Errorf("not ready: %v", s.NotReady)
	}
}

// A removed source is not waited for.
func TestReadyWithoutASourceThatWasTakenAway(t *testing.T) {
	lists := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() }))
	defer lists.Close()
	r := launch(t, discoveryConfig(fmt.Sprintf("discovery: { http: { url: %q, timeout: 1h } }", lists.URL)))
	r.eventually(func() bool { return len(r.State().Entrypoints) == 1 }, "entrypoints are open")
	select {
	case <-r.Ready():
		t.Fatal("ready before its source has been asked")
	default:
	}
	r.mustReload(discoveryConfig(`servers: [ { address: "127.0.0.1:1" } ]`))
	select {
	case <-r.Ready():
	case <-time.After(time.Minute):
		t.Fatal("not ready when the source is gone")
	}
}

// A backend that was down and is removed and added again is still down.
func TestHealthIsRetained(t *testing.T) {
	t.Parallel()
	well := weirtest.Serve(t, weirtest.WhoWhenAsked("a"))
	down := weirtest.Refused(t)
	path := filepath.Join(t.TempDir(), "servers.json")
	writeEndpoints(t, path, well.Addr, down)
	r := start(t, discoveryConfig("healthCheck: { interval: 1h, timeout: 1m, fastInterval: 10ms, fall: 2, rise: 1 }, "+fileDiscovery(path)))
	r.waitForBackends(well.Addr, down)
	r.eventually(func() bool { return r.backend(down).Health == "down" }, "it is down")
	checks := r.backend(down).Checks
	writeEndpoints(t, path, well.Addr)
	r.eventually(func() bool { _, there := r.lookup(down); return !there }, "it is gone")
	writeEndpoints(t, path, well.Addr, down)
	r.waitForBackends(well.Addr, down)
	if got := r.backend(down); got.Health != "down" || got.Checks < checks {
		t.Errorf("it is %s after %d checks, want down after %d", got.Health, got.Checks, checks)
	}
}

// Discovery works for UDP and HTTP services.
func TestDiscoveryOfUDPAndHTTP(t *testing.T) {
	site := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, "found") }))
	defer site.Close()
	dir := t.TempDir()
	pages, shouts := filepath.Join(dir, "pages.json"), filepath.Join(dir, "shouts.json")
	writeEndpoints(t, pages, site.Listener.Addr().String())
	writeEndpoints(t, shouts, serveUDPNamed(t, "a"))
	r := start(t, fmt.Sprintf(`entryPoints: { web: { address: "127.0.0.1:0" }, e: { address: "127.0.0.1:0/udp" } }
http:
  routers: { pages: { rule: "PathPrefix(`+"`/`"+`)", service: s } }
  services: { s: { loadBalancer: { %s } } }
udp:
  routers: { r: { service: s } }
  services: { s: { loadBalancer: { %s } } }
`, fileDiscovery(pages), fileDiscovery(shouts)))
	r.eventually(func() bool { return len(r.State().Backends) == 2 }, "both are found")
	if got := r.dialUDP("e").ask(); got != "a" {
		t.Errorf("UDP: answer from %q", got)
	}
	resp, err := http.Get("http://" + r.addr("web") + "/")
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK {
		t.Errorf("HTTP: status %d", resp.StatusCode)
	}
}

// Linux allows 128 inotify instances per user. All file sources share one.
func TestFileSourcesShareInotify(t *testing.T) {
	const sources = 20
	var list []string
	for i := range sources {
		file := fmt.Sprintf("%s/%d.json", t.TempDir(), i)
		parttest.Write(t, file, `["127.0.0.1:1"]`)
		list = append(list, "{ file: { path: "+file+" } }")
	}
	before := inotifyInstances(t)
	start(t, `entryPoints: { web: { address: "127.0.0.1:0" } }
tcp:
  routers: { r: { rule: "HostSNI(`+"`*`"+`)", service: s } }
  services: { s: { loadBalancer: { discovery: [ `+strings.Join(list, ", ")+` ] } } }
`)
	if n := inotifyInstances(t) - before; n != 1 {
		t.Errorf("%d instances for %d sources", n, sources)
	}
}

func inotifyInstances(t *testing.T) (n int) {
	t.Helper()
	entries, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Fatal(err)
	}
	for _, e := range entries {
		if to, err := os.Readlink("/proc/self/fd/" + e.Name()); err == nil && strings.Contains(to, "inotify") {
			n++
		}
	}
	return n
}
