package config

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const namesDocker = `
entryPoints:
  web: { address: ":80", http: { middlewares: [ all@docker ], tls: { options: strict@docker } } }
  db: { address: ":5432" }
  dns: { address: ":53/udp" }
providers: { docker: {} }
http:
  routers:
    shop: { rule: "Host(` + "`shop`" + `)", service: shop@docker, middlewares: [ auth@docker, auth@docker ] }
  middlewares: { both: { chain: { middlewares: [ auth@docker ] } } }
  services: { split: { weighted: { services: [ { name: shop@docker }, { name: own } ] } }, own: { loadBalancer: { servers: [ { url: "http://10.0.0.9" } ] } } }
tcp:
  routers: { db: { entryPoints: [ db ], rule: "HostSNI(` + "`*`" + `)", service: db@docker, middlewares: [ lan@docker ] } }
udp:
  routers: { dns: { service: dns@docker } }
`

func TestFilesNameObjectsOfProviders(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", namesDocker)
	var waits []string
	for _, m := range cfg.Missing() {
		waits = append(waits, m.Path)
		if m.Provider != "docker" || m.Line == 0 || !strings.Contains(m.Message, "waits for docker") {
			t.Errorf("%+v", m)
		}
	}
	slices.Sort(waits)
	want := []string{
		"entryPoints.web.http.middlewares[0]", "entryPoints.web.http.tls.options", "http.middlewares.both.chain.middlewares[0]",
		"http.routers.shop.middlewares[0]", "http.routers.shop.middlewares[1]", "http.routers.shop.service", "http.services.split.weighted.services[0].name",
		"tcp.routers.db.middlewares[0]", "tcp.routers.db.service", "udp.routers.dns.service",
	}
	if diff := cmp.Diff(want, waits); diff != "" {
		t.Errorf("missing (-want +got):\n%s", diff)
	}
	for _, path := range want {
		if !strings.Contains(cfg.Warnings().Error(), path) {
			t.Errorf("no warning about %s", path)
		}
	}
	if s := cfg.HTTP.Services["shop@docker"]; s == nil || s.LoadBalancer == nil || len(s.LoadBalancer.Servers) != 0 {
		t.Errorf("in the place of the service: %+v", s)
	}
	dump, err := cfg.Dump()
	if err != nil {
		t.Fatal(err)
	}
	if again := mustParse(t, "dump.yaml", string(dump)); again.Sum() != cfg.Sum() {
		t.Errorf("the dump is another configuration:\n%s", dump)
	}

	server := map[string]any{"url": "http://10.0.0.1:80"}
	with, refused := cfg.With([]Provided{
		service("shop", server), service("shop2", server),
		{"http.middlewares.auth@docker", "container a", map[string]any{"addPrefix": map[string]any{"prefix": "/x"}}, nil},
		router("other", "Host(`b`)", "shop@docker", "nowhere@docker"),
	})
	if len(refused) != 1 || refused[0].Path != "http.routers.other@docker.middlewares[0]" {
		t.Errorf("left out: %v", refused)
	}
	if m := with.HTTP.Middlewares["auth@docker"]; m == nil || m.AddPrefix == nil || len(with.HTTP.Services["shop@docker"].LoadBalancer.Servers) != 1 {
		t.Errorf("what is there is not used: %+v", m)
	}
	if n := len(with.Missing()); n != 5 || len(cfg.Missing()) != len(want) {
		t.Errorf("%d missing with the provider, and %d without", n, len(cfg.Missing()))
	}
}

func TestReferencesToOtherProviders(t *testing.T) {
	for _, tt := range []struct{ providers, service, want string }{
		{"", "a@docker", `names the provider "docker", which is not in use (add providers.docker`},
		{"providers: { docker: {} }", "a@internal", `names the provider "internal": not supported by weir`},
		{"providers: { docker: {} }", "a@dokcer", `names the provider "dokcer": not supported by weir`},
		{"providers: { docker: {} }", "shop", `no "shop" in http.services (there is only s)`},
		{"providers: { docker: {} }", "shop@file", `no "shop@file" in http.services (there is only s)`},
		{"providers: { docker: {} }", "s@file", ""},
	} {
		_, err := Parse("weir.yaml", []byte(tt.providers+soundHTTP+"  routers: { r: { rule: \"Host(`a`)\", service: "+tt.service+" } }\n"))
		if (tt.want == "" && err != nil) || (tt.want != "" && (err == nil || !strings.Contains(err.Error(), tt.want))) {
			t.Errorf("%s: %v, want %q", tt.service, err, tt.want)
		}
	}
}

// Objects of files and providers that do not go together cost that of the provider, and nothing else.
func TestFilesWinOverProviders(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", `
entryPoints: { web: { address: ":80" }, dns: { address: ":53/udp" } }
providers: { docker: {} }
http:
  routers: { a: { rule: "Host(`+"`a`"+`)", service: z } }
  services: { z: { weighted: { services: [ { name: loop@docker }, { name: good@docker } ] } } }
udp:
  routers: { z: { service: mix } }
  services:
    mix: { weighted: { services: [ { name: own }, { name: flows@docker } ] } }
    own: { loadBalancer: { affinity: none, servers: [ { address: "10.0.0.1:53" } ] } }
`)
	flows := map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"address": "10.0.0.2:53"}}}}
	with, refused := cfg.With([]Provided{
		service("good", map[string]any{"url": "http://10.0.0.1:80"}), router("good", "Host(`b`)", "good@docker", ""),
		{"http.services.loop@docker", "container loop", map[string]any{"weighted": map[string]any{"services": []any{map[string]any{"name": "z@file"}}}}, nil},
		{"udp.services.flows@docker", "container flows", flows, nil},
		{"udp.services.alone@docker", "container alone", flows, nil},
		{"udp.routers.a@docker", "container alone", map[string]any{"service": "alone@docker"}, nil},
	})
	got := make(map[string]string)
	for _, p := range refused {
		got[p.File] = p.Path
	}
	want := map[string]string{
		"container loop":  "http.services.loop@docker.weighted.services[0].name",
		"container flows": "udp.services.flows@docker.loadBalancer",
		"container alone": "udp.routers.a@docker.entryPoints",
	}
	if !maps.Equal(got, want) || len(refused) != len(want) {
		t.Errorf("left out: %v, want %v", refused, want)
	}
	if with.HTTP.Routers["good@docker"] == nil || with.UDP.Services["alone@docker"] == nil || with.UDP.Routers["z"] == nil {
		t.Error("others are left out, too")
	}
}

// A configuration from another node has the sections of its own node.
func TestWithKeepsSectionsOfTheNode(t *testing.T) {
	cfg := *mustParse(t, "weir.yaml", withDocker)
	cfg.Log.Level = "debug"
	cfg.EntryPoints = map[string]*EntryPoint{"web": {Address: ":81"}}
	with, _ := cfg.With([]Provided{service("a", map[string]any{"url": "http://10.0.0.1:80"})})
	if with.Log.Level != "debug" || with.EntryPoints["web"].Address != ":81" || with.HTTP.Services["a@docker"] == nil {
		t.Errorf("log level %q, entrypoint %+v", with.Log.Level, with.EntryPoints["web"])
	}
}

// Labels lead to a service of a file, which distributes to the services of labels.
func TestReferencesBothWays(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", `
entryPoints: { dns: { address: ":53/udp" } }
providers: { docker: {} }
udp: { services: { canary: { weighted: { services: [ { name: old@docker, weight: 9 }, { name: new@docker } ] } } } }
`)
	server := func(name, address string) Provided {
		return Provided{"udp.services." + name + "@docker", "container " + name, map[string]any{"loadBalancer": map[string]any{"servers": []any{map[string]any{"address": address}}}}, nil}
	}
	for _, objects := range [][]Provided{{server("old", "10.0.0.1:53"), server("new", "10.0.0.2:53")}, {server("new", "10.0.0.2:53")}, nil} {
		objects = append(objects, Provided{"udp.routers.dns@docker", "container a", map[string]any{"service": "canary@file"}, nil})
		with, refused := cfg.With(objects)
		if len(refused) > 0 || with.UDP.Routers["dns@docker"].Service != "canary" || len(with.Missing()) != 3-len(objects) {
			t.Errorf("%d objects: left out %v, missing %v", len(objects), refused, with.Missing())
		}
	}
}
