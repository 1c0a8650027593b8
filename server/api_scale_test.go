package server

import (
	"encoding/json"
	"net/http"
	"net/http/httptest"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/admin"
)

// requestsForOneObject select objects of manyRouters.
var requestsForOneObject = []string{
	"/api/http/routers/r1@file", "/api/http/services/s1@file", "/api/v1/backends?service=s1", "/api/v1/sources?service=s1",
	"/api/v1/traffic/services?service=s1", "/api/v1/traffic/backends?service=s1",
}

// readAPI calls the admin API without a connection.
func readAPI(t testing.TB, s *admin.Server, path string) string {
	t.Helper()
	rec := httptest.NewRecorder()
	s.ServeRouted(rec, httptest.NewRequest("GET", path, nil), admin.Routed{Serves: "api"}, "test")
	if rec.Code != http.StatusOK {
		t.Fatalf("%s: %d %s", path, rec.Code, rec.Body)
	}
	return rec.Body.String()
}

func TestOneObjectDoesNotReadTheOthers(t *testing.T) {
	const services = 2000
	s := start(t, manyRouters(services)).endpoint.Routed.Load()
	for _, path := range requestsForOneObject {
		// Background work allocates too, so the cheapest request counts.
		least := uint64(services)
		for try := 0; try < 100 && least >= services; try++ {
			var before, after runtime.MemStats
			runtime.ReadMemStats(&before)
			readAPI(t, s, path)
			runtime.ReadMemStats(&after)
			least = after.Mallocs - before.Mallocs
		}
		if least >= services {
			t.Errorf("%s takes %d allocations with %d services", path, least, services)
		}
	}
}

func TestOneObjectIsAsInTheList(t *testing.T) {
	s := start(t, `
entryPoints: { web: { address: "127.0.0.1:0" }, db: { address: "127.0.0.1:0" }, dns: { address: "127.0.0.1:0/udp" } }
http:
  routers:
    a: { entryPoints: [web], rule: "Header(`+"`X-Key`, `hunter2`"+`)", service: s, middlewares: [both] }
    b: { entryPoints: [web], rule: "Path(`+"`/b`"+`)", service: s, middlewares: [key, both] }
    api: { entryPoints: [web], rule: "Path(`+"`/api`"+`)", service: noop@internal }
  middlewares: { both: { chain: { middlewares: [key] } }, key: { headers: { customRequestHeaders: { X-Key: hunter2 } } } }
  services: { s: { loadBalancer: { servers: [ { url: "http://127.0.0.1:1" }, { url: "http://127.0.0.1:2" } ] } } }
tcp:
  routers: { a: { entryPoints: [db], rule: "HostSNI(`+"`*`"+`)", service: s, middlewares: [key] } }
  middlewares: { key: { ipAllowList: { sourceRange: [10.0.0.0/8] } } }
  services: { s: { loadBalancer: { servers: [ { address: "127.0.0.1:3" } ] } } }
udp:
  routers: { a: { entryPoints: [dns], service: s } }
  services: { s: { loadBalancer: { servers: [ { address: "127.0.0.1:4" } ] } } }
`).endpoint.Routed.Load()
	read := func(path string, v any) {
		text := readAPI(t, s, path)
		if err := json.Unmarshal([]byte(text), v); err != nil || strings.Contains(text, "hunter2") {
			t.Fatalf("%s: %v: %s", path, err, text)
		}
	}
	var raw map[string]map[string]map[string]any
	read("/api/rawdata", &raw)
	for key, path := range map[string]string{
		"routers": "http/routers", "services": "http/services", "middlewares": "http/middlewares", "tcpRouters": "tcp/routers",
		"tcpServices": "tcp/services", "tcpMiddlewares": "tcp/middlewares", "udpRouters": "udp/routers", "udpServices": "udp/services",
	} {
		var list []map[string]any
		read("/api/"+path, &list)
		if len(list) == 0 || len(list) != len(raw[key]) {
			t.Errorf("%s has %d objects, and the raw data %d", path, len(list), len(raw[key]))
		}
		for _, listed := range list {
			name, one := listed["name"].(string), map[string]any{}
			read("/api/"+path+"/"+name, &one)
			if diff := cmp.Diff(listed, one) + cmp.Diff(listed, raw[key][name]); diff != "" {
				t.Errorf("%s/%s differs:\n%s", path, name, diff)
			}
		}
	}
	for _, o := range []map[string]any{raw["middlewares"]["both@file"], raw["services"]["s@file"]} {
		if diff := cmp.Diff([]any{"a@file", "b@file"}, o["usedBy"]); diff != "" {
			t.Errorf("the users of %s:\n%s", o["name"], diff)
		}
	}
	for query, want := range map[string]int{"service=s": 4, "service=s&protocol=udp": 1, "backend=127.0.0.1:2": 1, "service=t": 0} {
		var backends []admin.Backend
		read("/api/v1/backends?"+query, &backends)
		if len(backends) != want {
			t.Errorf("%s: %d backends, want %d", query, len(backends), want)
		}
	}
}

// The target for one object is 10 ms. Nothing is cached, so the first request after a change takes as long.
func BenchmarkAPI(b *testing.B) {
	text := strings.Replace(manyRouters(50000), "service: s1 }", "service: s1, middlewares: [m] }", 1) +
		"  middlewares: { m: { addPrefix: { prefix: /a } } }\n"
	s := start(b, text).endpoint.Routed.Load()
	for _, path := range append(requestsForOneObject,
		"/api/http/middlewares/m@file", "/api/http/services?per_page=100", "/api/v1/config") {
		b.Run(strings.ReplaceAll(path[len("/api/"):], "/", "_"), func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				readAPI(b, s, path)
			}
		})
	}
}
