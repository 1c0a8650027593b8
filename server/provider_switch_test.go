package server

import (
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/weirlb/weir/config"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// A switcher starts a provider's system. It returns the configuration for it, and a function that routes all requests
// to a service with one server, and stops using any other service. pods has the address of each service.
type switcher func(t testing.TB, pods map[string]string) (text string, route func(service string))

func portOf(addr string) int {
	_, text, _ := net.SplitHostPort(addr)
	port, _ := strconv.Atoi(text)
	return port
}

// kubernetesSwitcher returns the switcher for a provider whose objects manifest returns.
func kubernetesSwitcher(section string, manifest func(service string, port int) string) switcher {
	return func(t testing.TB, pods map[string]string) (string, func(string)) {
		api, address := weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
		for name, addr := range pods {
			api.Apply(strings.ReplaceAll(webService+podManifest(addr), " web", " "+name))
		}
		text := fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { %s: { endpoint: %q } }\n", address, section, api.URL)
		return text, func(service string) { api.Apply(manifest(service, portOf(address))) }
	}
}

// fileSwitcher returns the switcher for a watched directory. It writes a file with the given name, and renames it to
// site.yaml.
func fileSwitcher(name string) switcher {
	return func(t testing.TB, pods map[string]string) (string, func(string)) {
		dir := t.TempDir()
		return fmt.Sprintf("providers: { file: { directory: %q } }\n", dir) + webOnly, func(service string) {
			file := filepath.Join(dir, name)
			err := os.WriteFile(file, []byte(siteOf(service, "http://"+pods[service])), 0o600)
			if err = errors.Join(err, os.Rename(file, filepath.Join(dir, "site.yaml"))); err != nil {
				t.Fatal(err)
			}
		}
	}
}

var switchers = map[string]switcher{
	"file":        fileSwitcher("site.tmp"),
	"fileInPlace": fileSwitcher("site.yaml"),
	"nginx": kubernetesSwitcher("kubernetesIngressNGINX", func(service string, _ int) string {
		ingress := ingressManifest("site", "kubernetes.io/ingress.class: nginx", "", "/", "")
		return strings.Replace(ingress, "name: web", "name: "+service, 1)
	}),
	"ingress": kubernetesSwitcher("kubernetesIngress", func(service string, _ int) string {
		return strings.Replace(ingressManifest("site", "", "", "/", ""), "name: web", "name: "+service, 1)
	}),
	"crd": kubernetesSwitcher("kubernetesCRD", func(service string, _ int) string {
		return "{ apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: { name: site, namespace: shop }, " +
			"spec: { routes: [ { kind: Rule, match: 'PathPrefix(`/`)', services: [ { name: " + service + ", port: 80 } ] } ] } }"
	}),
	"gateway": kubernetesSwitcher("kubernetesGateway", func(service string, port int) string {
		return gatewayManifests(fmt.Sprint(port), "127.0.0.1:1") + httpRouteManifest("  - { backendRefs: [ { name: "+service+", port: 80 } ] }\n")
	}),
	"docker": func(t testing.TB, pods map[string]string) (string, func(string)) {
		d := startDocker(t)
		return d.config() + webOnly, func(service string) {
			d.change(func() {
				d.containers = []map[string]any{{
					"Id": service, "Names": []string{"/" + service}, "State": "running", "HostConfig": map[string]string{"NetworkMode": "host"},
					"Labels": map[string]string{
						"traefik.http.routers." + service + ".rule":                      "PathPrefix(`/`)",
						"traefik.http.services." + service + ".loadbalancer.server.port": fmt.Sprint(portOf(pods[service])),
					},
				}}
			})
		}
	},
	"consulCatalog": func(t testing.TB, pods map[string]string) (string, func(string)) {
		consul := weirtest.StartConsul(t)
		return fmt.Sprintf("providers: { consulCatalog: { watch: true, endpoint: { address: %q } } }\n", consul.Address) + webOnly, func(service string) {
			consul.Set(weirtest.ConsulInstance{
				Node: "n", NodeAddress: "127.0.0.1", ID: service, Service: service, Port: portOf(pods[service]),
				Tags: []string{"traefik.http.routers.site.rule=PathPrefix(`/`)"},
			})
		}
	},
	// In a larger catalog, weir reads the services with new tags first.
	"consulTags": func(t testing.TB, pods map[string]string) (string, func(string)) {
		consul := weirtest.StartConsul(t)
		text := fmt.Sprintf("providers: { consulCatalog: { watch: true, endpoint: { address: %q } } }\n", consul.Address)
		return text + webOnly, func(service string) {
			tags := map[string][]string{service: {"traefik.http.routers.site.rule=PathPrefix(`/`)"}}
			var all []weirtest.ConsulInstance
			for name := range strings.FieldsSeq("blue green a b c d e f g h i j k l m n o p") {
				all = append(all, weirtest.ConsulInstance{
					Node: "n", NodeAddress: "127.0.0.1", ID: name, Service: name, Port: max(portOf(pods[name]), 1),
					Tags: tags[name],
				})
			}
			consul.Set(all...)
		}
	},
	"nomad": func(t testing.TB, pods map[string]string) (string, func(string)) {
		nomad := weirtest.StartNomad(t)
		return fmt.Sprintf("providers: { nomad: { watch: true, endpoint: { address: %q } } }\n", nomad.Address) + webOnly, func(service string) {
			nomad.Set(weirtest.NomadService{
				ID: service, Service: service, Address: "127.0.0.1", Port: portOf(pods[service]),
				Tags: []string{"traefik.http.routers.site.rule=PathPrefix(`/`)"},
			})
		}
	},
	"http": func(t testing.TB, pods map[string]string) (string, func(string)) {
		var document atomic.Value
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, document.Load()) }))
		t.Cleanup(s.Close)
		return fmt.Sprintf("providers: { http: { endpoint: %q, pollInterval: 100ms } }\n", s.URL) + webOnly, func(service string) {
			document.Store(siteOf(service, "http://"+pods[service]))
		}
	},
}

// siteOf returns the section http with a router for all requests, and its service.
func siteOf(service, url string) string {
	return fmt.Sprintf("http: { routers: { site: { rule: 'PathPrefix(`/`)', service: %s } }, "+
		"services: { %[1]s: { loadBalancer: { servers: [ { url: %q } ] } } } }\n", service, url)
}

// switchUnderLoad switches a route between two services while more reports true, and fails if a request fails.
func switchUnderLoad(t testing.TB, s switcher, more func() bool) {
	names, pods := []string{"blue", "green"}, make(map[string]string)
	for _, name := range names {
		pod := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, name) }))
		t.Cleanup(pod.Close)
		pods[name] = pod.Listener.Addr().String()
	}
	text, route := s(t, pods)
	route("blue")
	file := filepath.Join(t.TempDir(), "weir.yaml")
	if err := os.WriteFile(file, []byte(configHead+text), 0o600); err != nil {
		t.Fatal(err)
	}
	r := watched(t, file)
	var last atomic.Value
	var done atomic.Bool
	var load sync.WaitGroup
	defer load.Wait()
	defer done.Store(true)
	load.Go(func() {
		for ; !done.Load(); time.Sleep(time.Millisecond) {
			got := r.get("/")
			last.Store(got)
			if pods[got] == "" {
				t.Errorf("a request gets %q", got)
			}
		}
	})
	for i := 1; more() && !t.Failed(); i++ {
		route(names[i%2])
		r.eventually(func() bool { return last.Load() == names[i%2] }, "the route is switched")
	}
}

func TestRouteSwitchFailsNoRequest(t *testing.T) {
	t.Parallel()
	for name, s := range switchers {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			left := 8
			switchUnderLoad(t, s, func() bool { left--; return left >= 0 })
		})
	}
}

// BenchmarkRouteSwitch measures the time from a change in a provider's system until requests take the new route.
func BenchmarkRouteSwitch(b *testing.B) {
	for name, s := range switchers {
		b.Run(name, func(b *testing.B) { switchUnderLoad(b, s, b.Loop) })
	}
}

// A route to a new service whose servers are still being discovered makes requests wait.
func TestRouteToUndiscoveredService(t *testing.T) {
	t.Parallel()
	green, respond := serveHTTP(t, "green"), make(chan struct{})
	registry := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, req *http.Request) {
		select {
		case <-respond:
			fmt.Fprintf(w, "[%q]", green.addr)
		case <-req.Context().Done():
		}
	}))
	t.Cleanup(registry.Close)
	r := start(t, webOnly+siteOf("blue", "http://127.0.0.1:1"))
	r.mustReload(webOnly + strings.Replace(siteOf("green", "x"), `servers: [ { url: "x" } ]`,
		fmt.Sprintf("queue: { timeout: 1m }, discovery: { http: { url: %q, interval: 2m, timeout: 1m } }", registry.URL), 1))
	got := make(chan string, 1)
	go func() { got <- r.get("/") }()
	r.eventually(func() bool { return len(got) > 0 || r.service("green", "http").Waiting > 0 }, "the request has arrived")
	close(respond)
	if response := <-got; response != "green" {
		t.Errorf("got %q", response)
	}
}

func TestPanicInReload(t *testing.T) {
	t.Parallel()
	text := httpConfig("", "", serveHTTP(t, "a").addr)
	r := start(t, text)
	r.log.Panics.Expect()
	for name, load := range map[string]func() (*config.Config, error){
		"load": func() (*config.Config, error) { panic(errors.New("in the loader")) },
		"compilation": func() (*config.Config, error) {
			cfg, err := config.Parse("weir.yaml", []byte(configHead+text))
			cfg.EntryPoints["web"] = nil
			return cfg, err
		},
	} {
		r.mu.Lock()
		r.loader = load
		r.mu.Unlock()
		logged := len(r.log.String())
		err := r.tryReload(text)
		if err == nil || !strings.Contains(err.Error(), "panic: ") || r.State().Reloads.Last.Error != err.Error() {
			t.Errorf("%s: the reload returns %v, and the state has %+v", name, err, r.State().Reloads.Last)
		}
		if log := r.log.String()[logged:]; !strings.Contains(log, `stack="goroutine `) {
			t.Errorf("%s: the log has no stack:\n%s", name, log)
		}
		if got := r.get("/"); got != "a" {
			t.Errorf("%s: a request gets %q", name, got)
		}
	}
	r.mu.Lock()
	r.loader = nil
	r.mu.Unlock()
	r.mustReload(text)
}
