package config

import (
	stdcmp "cmp"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

const confinedSite = `
entryPoints: { web: { address: ":80", asDefault: true }, apps: { address: ":8080" }, dns: { address: ":53/udp" } }
providers:
  docker: {}
  nomad: { namespaces: [ prod, test ] }
  confinement:
    Docker: { hosts: [ "*.apps.test" ], entryPoints: [ apps ], references: [ "public-*@file" ] }
    nomad: { hosts: [] }
    nomad-prod: {}
api: {}
defaults: weir
serversTransport: { maxIdleConnsPerHost: 1 }
http:
  routers: { bank: { entryPoints: [ web, apps ], rule: "Host('bank.test')", service: bank }, top: { rule: "Host('top.test')" }, below: { rule: "Path('/')", parentRefs: [ top ], service: bank } }
  services: { bank: { reply: { status: 200 } }, public-page: { reply: { status: 200 } } }
  middlewares: { secret: { headers: { customRequestHeaders: { X-Key: k } } } }
tcp: { serversTransports: { identity: { tls: { serverName: a } } } }
`

func TestConfinement(t *testing.T) {
	certificate := func(host string) string {
		cert, key := makeCertificate(t, host)
		return fmt.Sprintf("{ certFile: %q, keyFile: %q }", cert, key)
	}
	route := func(rule, more string) string {
		return `http: { routers: { r: { rule: "` + rule + `", ` + more + ` } } }`
	}
	const own, page = "Host('a.apps.test')", "service: public-page@file"
	files := mustParse(t, "a.yaml", ticks(confinedSite))
	for _, tt := range []struct {
		provider, document string
		allowed            bool
	}{
		{"docker", route(own, page), true},
		{"docker", route(own, "service: noop@internal"), true},
		{"docker", `http: { services: { s: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } } } }`, true},
		{"docker", "tls: { certificates: { c: " + certificate("a.apps.test") + " } }", true},
		{"nomad-prod", route("Host('bank.test')", "service: bank"), true},

		{"nomad-test", route(own, page), false},
		{"docker", route("Host('bank.test')", page), false},
		{"docker", route(own+" || Host('bank.test')", page), false},
		{"docker", route(own+" || Path('/')", page), false},
		{"docker", route("!"+own, page), false},
		{"docker", route("HostRegexp('apps.test')", page), false},
		{"docker", route("Host('**.apps.test')", page), false},
		{"docker", `tcp: { routers: { r: { rule: "HostSNI('*')", service: unavailable@internal } } }`, false},
		{"docker", route(own, page+", tls: { domains: [ { main: bank.test } ] }"), false},
		{"docker", "tls: { certificates: { c: " + certificate("bank.test") + " } }", false},
		{"docker", "tls: { stores: { default: { defaultCertificate: " + certificate("a.apps.test") + " } } }", false},

		{"docker", route(own, page+", entryPoints: [ web ]"), false},
		{"docker", `udp: { routers: { r: { service: unavailable@internal } } }`, false},

		{"docker", route(own, "service: bank@file"), false},
		{"docker", route(own, "service: bank"), false},
		{"docker", route(own, "service: api@internal"), false},
		{"docker", route(own, page+", middlewares: [ secret@file ]"), false},
		{"docker", route("Path('/x')", page+", parentRefs: [ top ]"), false},
		{"docker", `http: { services: { s: { mirroring: { service: public-page, mirrors: [ { name: bank } ] } } } }`, false},
		{"docker", `http: { middlewares: { m: { errors: { status: 404, service: bank@file } } } }`, false},
		{"docker", `tcp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], serversTransport: identity@file, proxyProtocol: {} } } } }`, false},
	} {
		_, refused := files.With(providedBy(t, tt.provider, tt.document))
		if (tt.allowed && len(refused) > 0) || (!tt.allowed && !strings.Contains(refused.Error(), "providers.confinement")) {
			t.Errorf("%.200s by %s: refused: %v", tt.document, tt.provider, refused)
		}
	}

	cfg, _ := files.With(providedBy(t, "docker", route(own, page)))
	if got := cfg.HTTP.Routers["r@docker"].EntryPoints; len(got) != 1 || got[0] != "apps" {
		t.Errorf("the default entrypoints are %v", got)
	}
}

// A broken router must not be a way to block the hosts of others.
func TestBlockersAreConfined(t *testing.T) {
	files := mustParse(t, "a.yaml", ticks(confinedSite))
	for router, want := range map[string][]string{
		`rule: "Host('bank.test')"`:                     nil,
		`rule: nonsense, service: bank`:                 nil,
		`rule: "Path('/')", parentRefs: [ top ]`:        nil,
		`rule: "Path('/')", entryPoints: [ web, apps ]`: {"Host('*.apps.test') && Path('/') priority 9 on [apps]"},
	} {
		cfg, _ := files.With(providedBy(t, "docker", "http: { routers: { r: { middlewares: none, "+router+" } } }"))
		if diff := cmp.Diff(want, blockersOf(cfg)); diff != "" {
			t.Errorf("%s (-want +got):\n%s", router, diff)
		}
	}
}

func TestConfinementIsChecked(t *testing.T) {
	for entry, want := range map[string]string{
		`dokcer: {}`:                        "does not name a configured provider",
		`swarm: {}`:                         "does not name a configured provider",
		`docker: { hosts: [ "a.*.test" ] }`: "docker.hosts[0]",
		`docker: { entryPoints: [ wbe ] }`:  `no "wbe" in entryPoints`,
		`docker: { references: [ auth ] }`:  "is not NAME@PROVIDER",
	} {
		_, err := Parse("a.yaml", []byte("entryPoints: { web: { address: ':80' } }\nproviders: { docker: {}, confinement: { "+entry+" } }"))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: got the error %v, want %s", entry, err, want)
		}
	}
}

func TestDefaultTLSOptionsOfProviders(t *testing.T) {
	const (
		mutual = "{ clientAuth: { clientAuthType: RequireAnyClientCert } }"
		modern = "{ minVersion: VersionTLS13 }"
		route  = `{ rule: "Host('a')", service: noop@internal, tls: {} }`
	)
	for _, tt := range []struct {
		name, files, provider, confinement string
		wantFile, wantProvider             string // what the routers get
	}{
		{name: "client certificates apply to all routers", provider: mutual, wantFile: "mutual", wantProvider: "mutual"},
		{name: "so do other settings", provider: modern, wantFile: "modern", wantProvider: "modern"},
		{name: "the files do not remove them", files: modern, provider: mutual, wantFile: "mutual", wantProvider: "mutual"},
		{name: "a provider does not remove them", files: mutual, provider: modern, wantFile: "mutual", wantProvider: "mutual"},
		{name: "otherwise each has its own", files: "{}", provider: modern, wantFile: "plain", wantProvider: "modern"},
		{name: "a confined provider", provider: mutual, confinement: "etcd: {}", wantFile: "plain", wantProvider: "mutual"},
		{name: "broken client certificates", provider: "{ clientAuht: {} }", wantFile: "closed", wantProvider: "closed"},
		{name: "other broken settings", provider: "{ minVersion: 4 }", wantFile: "plain", wantProvider: "plain"},
	} {
		text := "entryPoints: { web: { address: ':80' } }\nproviders: { etcd: {}, confinement: { " + tt.confinement + " } }\n" + ticks("http: { routers: { r: "+route+" } }\n")
		if tt.files != "" {
			text += "tls: { options: { default: " + tt.files + " } }\n"
		}
		cfg, _ := mustParse(t, "a.yaml", text).With(providedBy(t, "etcd", "http: { routers: { r: "+route+" } }\ntls: { options: { default: "+tt.provider+" } }"))
		describe := func(router string) string {
			switch o := cfg.TLS.Options[stdcmp.Or(cfg.HTTP.Routers[router].TLS.Options, "default")]; {
			case o != nil && o.MaxVersion != "":
				return "closed"
			case o != nil && o.ClientAuth != nil:
				return "mutual"
			case o != nil && o.MinVersion == "VersionTLS13":
				return "modern"
			}
			return "plain"
		}
		if file, provided := describe("r"), describe("r@etcd"); file != tt.wantFile || provided != tt.wantProvider {
			t.Errorf("%s: the router of the files gets %s options, the provider's %s", tt.name, file, provided)
		}
	}
}
