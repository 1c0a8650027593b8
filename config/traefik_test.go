package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestTraefikForm compares what Traefik's users write with the same in weir's own words. warns lists parts of the expected warnings.
func TestTraefikForm(t *testing.T) {
	const entry = "entryPoints: { web: { address: \":80\" } }\n"
	for _, tt := range []struct {
		name, traefik, weir string
		warns               []string
	}{
		{"the list of clients by its former name",
			"http: { middlewares: { inside: { ipWhiteList: { sourcerange: [ 10.1.0.0/16 ] } } } }\ntcp: { middlewares: { inside: { ipwhitelist: { sourceRange: [ 10.1.0.0/16 ] } } } }",
			"http: { middlewares: { inside: { ipAllowList: { sourceRange: [ 10.1.0.0/16 ] } } } }\ntcp: { middlewares: { inside: { ipAllowList: { sourceRange: [ 10.1.0.0/16 ] } } } }", nil},
		{"an address with a fragment",
			"http: { middlewares: { a: { forwardAuth: { address: \"http://10.0.0.1/verify?rd=https://login.test/#/\", tls: { insecureSkipVerify: true } } } } }",
			"http: { middlewares: { a: { forwardAuth: { address: \"http://10.0.0.1/verify?rd=https://login.test/\" } } } }", []string{"what follows the # is not sent", "the address is not https"}},
		{"a server twice, with a path",
			"http: { services: { s: { loadBalancer: { servers: [ { url: \"http://10.0.0.1/a\" }, { url: \"http://10.0.0.2\" }, { url: \"http://10.0.0.1:80/\" }, { url: \"http://10.0.0.2/\" } ] } } } }",
			"http: { services: { s: { loadBalancer: { servers: [ { url: \"http://10.0.0.1/a\" }, { url: \"http://10.0.0.2\" } ] } } } }",
			[]string{`"/a" is not used`, "10.0.0.1:80 duplicates servers[0]", "10.0.0.2:80 duplicates servers[1]"}},
		{"a TCP server twice",
			"tcp: { services: { db: { loadBalancer: { servers: [ { address: 10.0.0.1:5432 }, { address: 10.0.0.2:5432 }, { address: 10.0.0.1:5432 }, { address: 10.0.0.1:5432 } ] } } } }",
			"tcp: { services: { db: { loadBalancer: { servers: [ { address: 10.0.0.1:5432, weight: 3 }, { address: 10.0.0.2:5432 } ] } } } }", nil},
		{"a rule of v2",
			"http: { routers: { till: { ruleSyntax: v2, rule: \"Host(`a.test`, `b.test`)\", service: none } }, services: { none: { loadBalancer: { servers: {} } } } }",
			"http: { routers: { till: { priority: 24, rule: \"Host(`a.test`) || Host(`b.test`)\", service: none } }, services: { none: { loadBalancer: { servers: {} } } } }", nil},
		{"all rules of v2",
			"core: { defaultRuleSyntax: v2 }\ntcp: { routers: { db: { priority: 3, rule: \"HostSNI(`*`)\", service: db }, old: { ruleSyntax: v3, rule: \"ClientIP(`10.0.0.1`)\", service: db } }, services: { db: { loadBalancer: { servers: [ { address: 10.0.0.1:5432 } ] } } } }",
			"tcp: { routers: { db: { priority: 3, rule: \"HostSNI(`*`)\", service: db }, old: { ruleSyntax: v3, rule: \"ClientIP(`10.0.0.1`)\", service: db } }, services: { db: { loadBalancer: { servers: [ { address: 10.0.0.1:5432 } ] } } } }", nil},
		{"timeouts of TCP servers",
			"tcp: { serversTransports: { near: { dialTimeout: 2s, dialKeepAlive: 9s } }, services: { db: { loadBalancer: { serversTransport: near@file, terminationDelay: 100, servers: [ { address: 10.0.0.1:5432 } ] } } } }",
			"tcp: { serversTransports: { near: {} }, services: { db: { loadBalancer: { serversTransport: near, connect: { timeout: 2s }, servers: [ { address: 10.0.0.1:5432 } ] } } } }",
			[]string{"near.dialKeepAlive: has no effect", "terminationDelay: has no effect"}},
		{"the PROXY header of Traefik v2",
			"tcpserversTransport: { dialTimeout: 4s }\ntcp: { services: { db: { loadBalancer: { proxyProtocol: { version: 1 }, servers: [ { address: 10.0.0.1:5432 } ] } } } }",
			"tcp: { services: { db: { loadBalancer: { connect: { timeout: 4s }, serversTransport: { proxyProtocol: { version: 1 } }, servers: [ { address: 10.0.0.1:5432 } ] } } } }", nil},
		{"the transport that is always there",
			"http: { services: { app: { loadBalancer: { serversTransport: default@internal, servers: [ { url: http://10.0.0.1 } ] } } } }",
			"http: { services: { app: { loadBalancer: { servers: [ { url: http://10.0.0.1 } ] } } } }", nil},
		{"the time limit of a router",
			"http: { routers: { r: { rule: \"Path(`/`)\", service: noop@internal, middlewares: m, respondingTimeouts: { roundTrip: 30s } } }, middlewares: { m: { addPrefix: { prefix: /m } } } }",
			"http: { routers: { r: { rule: \"Path(`/`)\", service: noop@internal, middlewares: [ timeout-30s@internal, m ] } }, middlewares: { m: { addPrefix: { prefix: /m } } } }", nil},
		{"middlewares of a service",
			"http: { routers: { r: { rule: \"Path(`/`)\", service: s@file, middlewares: m } }, middlewares: { m: { addPrefix: { prefix: /m } } }, services: { s: { middlewares: [ m ], loadBalancer: { servers: {} } } } }",
			"http: { routers: { r: { rule: \"Path(`/`)\", service: s, middlewares: [ m, m ] } }, middlewares: { m: { addPrefix: { prefix: /m } } }, services: { s: { loadBalancer: { servers: {} } } } }", nil},
		{"TLS to single servers",
			"tcp: { services: { db: { loadBalancer: { servers: [ { address: 10.0.0.1:5432, tls: true } ] } }, x: { loadBalancer: { servers: [ { address: 10.0.0.1:5432, tls: false } ] } } } }",
			"tcp: { services: { db: { loadBalancer: { serversTransport: { tls: {} }, servers: [ { address: 10.0.0.1:5432 } ] } }, x: { loadBalancer: { servers: [ { address: 10.0.0.1:5432 } ] } } } }", nil},
		{"TLS to all servers with a transport",
			"tcp: { serversTransports: { ca: { tls: { serverName: db.test }, dialTimeout: 2s }, near: { proxyProtocol: { version: 1 } } }, services: { a: { loadBalancer: { serversTransport: ca@file, servers: [ { address: 10.0.0.1:1, tls: true } ] } }, b: { loadBalancer: { serversTransport: near, servers: [ { address: 10.0.0.1:1, TLS: true } ] } } } }",
			"tcp: { serversTransports: { ca: { tls: { serverName: db.test } }, near: { proxyProtocol: { version: 1 } } }, services: { a: { loadBalancer: { serversTransport: ca, connect: { timeout: 2s }, servers: [ { address: 10.0.0.1:1 } ] } }, b: { loadBalancer: { serversTransport: { tls: {}, proxyProtocol: { version: 1 } }, servers: [ { address: 10.0.0.1:1 } ] } } } }", nil},
		{"TLS with a time limit and a PROXY header",
			"tcpServersTransport: { dialTimeout: 4s }\ntcp: { services: { db: { loadBalancer: { proxyProtocol: { version: 1 }, servers: [ { address: 10.0.0.1:5432, tls: true } ] } } } }",
			"tcp: { services: { db: { loadBalancer: { connect: { timeout: 4s }, serversTransport: { tls: {}, proxyProtocol: { version: 1 } }, servers: [ { address: 10.0.0.1:5432 } ] } } } }", nil},
		{"the collector of traces", "tracing: { sampleRate: 0.5 }", "tracing: { sampleRate: 0.5, otlp: { http: {} } }", nil},
		{"levels and formats of logs", "log: { level: TRACE, format: common }\naccessLog: { format: genericCLF }", "log: { level: debug, format: text }\naccessLog: { format: common }", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			want := mustParse(t, "weir.yaml", entry+tt.weir)
			inEveryLanguage(t, entry+tt.traefik, func(t *testing.T, file string) {
				got, err := Load(file)
				if err != nil {
					t.Fatal(err)
				}
				if diff := cmp.Diff(want, got, sameConfig); diff != "" {
					t.Errorf("what is loaded (-weir +traefik):\n%s", diff)
				}
				warnings := got.Warnings()
				if len(warnings) != len(tt.warns) {
					t.Fatalf("warnings: %v", warnings)
				}
				for i, w := range tt.warns {
					if text := warnings.Error(); !strings.Contains(text, w) {
						t.Errorf("warning %d, %q, is missing in:\n%s", i, w, text)
					}
				}
			})
		})
	}
}

// TestMistakesInTraefikForm has what must not get lost in the conversion, such as the name of a middleware that is a number without quotes.
func TestMistakesInTraefikForm(t *testing.T) {
	const service = "services: { s: { loadBalancer: { servers: {} } } }"
	for text, want := range map[string]string{
		"http: { routers: { r: { rule: \"Path(`/`)\", service: s, middlewares: 401, respondingTimeouts: { roundTrip: 9s } } }, " + service + " }": "http.routers.r.middlewares[1]: ",
		"http: { routers: { r: { rule: \"Path(`/`)\", service: s, middlewares: , respondingTimeouts: { roundTrip: 9s } } }, " + service + " }":    "http.routers.r.middlewares[1]: ",
		"http: { routers: { r: { rule: \"Path(`/`)\", service: s } }, services: { s: { middlewares: 401, loadBalancer: { servers: {} } } } }":     "http.routers.r.middlewares[0]: ",
		"core: { defaultRuleSintax: v2 }":                                  "core.defaultRuleSintax: unknown key",
		"core: { defaultRuleSyntax: v1 }":                                  "core.defaultRuleSyntax: not supported by weir (use v2 or v3)",
		"tcpServersTransport: { dialTimeout: 1s, tls: { serverName: a } }": "tcpServersTransport: not supported by weir (only its timeouts",
	} {
		if _, err := Parse("x.yaml", []byte("entryPoints: { web: { address: \":80\" } }\n"+text+"\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives %v, want %s", text, err, want)
		}
	}
}

// TestExpressionsInBraces warns of rules that would never match, and not of similar ones.
func TestExpressionsInBraces(t *testing.T) {
	for rule, warns := range map[string]bool{
		"HostRegexp(`{host:.+}`)": true, "Path(`/orders/{id:[0-9]+}`)": true, "PathPrefix(`/{lang}/help`)": true,
		"HostRegexp(`^[a-z]{2,3}$`)": false, "PathRegexp(`^/[0-9]{4}$`)": false, "Path(`/a`)": false,
	} {
		cfg := mustParse(t, "x.yaml", "entryPoints: { web: { address: \":80\" } }\nhttp: { routers: { r: { service: ping@internal, rule: \""+rule+"\" } } }\n")
		if got := len(cfg.Warnings()) > 0; got != warns {
			t.Errorf("%s: warnings %v", rule, cfg.Warnings())
		}
	}
}

// TestInternalServices uses the services that Traefik itself has.
func TestInternalServices(t *testing.T) {
	const document = "entryPoints: { web: { address: \":80\" } }\nhttp: { routers: { r: { rule: \"Path(`/alive`)\", service: %s } } }\n"
	for _, tt := range []struct {
		service string
		want    HTTPService
		warns   int
	}{
		{"ping@internal", HTTPService{Reply: &Reply{Status: 200, ContentType: plainText8, Body: "OK", TerminatingStatus: 503}}, 0}, {"noop@internal", HTTPService{Reply: &Reply{Status: 418, ContentType: plainText8}}, 0},
		{"api@internal", HTTPService{Admin: &AdminPages{Serves: "all"}}, 1}, {"prometheus@internal", HTTPService{Admin: &AdminPages{Serves: "metrics"}}, 0},
	} {
		cfg := mustParse(t, "x.yaml", strings.ReplaceAll(document, "%s", tt.service))
		if diff := cmp.Diff(&tt.want, cfg.HTTP.Services[tt.service]); diff != "" || len(cfg.Warnings()) != tt.warns {
			t.Errorf("%s: warnings %v, -want +got:\n%s", tt.service, cfg.Warnings(), diff)
		}
		if dump, err := cfg.Dump(); err != nil || !strings.Contains(string(dump), tt.service) {
			t.Errorf("%s: %v\n%s", tt.service, err, dump)
		} else if _, err := Parse("dump.yaml", dump); err != nil {
			t.Errorf("its dump is refused: %v", err)
		}
	}
	mustParse(t, "x.yaml", "entryPoints: { web: { address: \":80\", http: { middlewares: timeout-5s@internal } } }\n") // without the section http
	if _, err := Parse("x.yaml", []byte(strings.ReplaceAll(document, "%s", "rest@internal"))); err == nil {
		t.Error("rest@internal is accepted")
	}
}

// TestPathOfPing answers at /ping where Traefik does.
func TestPathOfPing(t *testing.T) {
	const entries = "entryPoints: { web: { address: \":80\" }, traefik: { address: \":8080\" } }\n"
	for ping, want := range map[string]string{"ping: {}": "traefik", "ping: { entryPoint: web }": "web", "ping: { entrypoint: web, manualrouting: false }": "web", "ping: { manualRouting: true }": "", "ping: { entryPoint: other }": ""} {
		cfg := mustParse(t, "x.yaml", entries+ping+"\n")
		got := ""
		if cfg.HTTP != nil {
			got = strings.Join(cfg.HTTP.Routers["ping@internal"].EntryPoints, " ")
		}
		if got != want || strings.Contains(ping, "other") != (len(cfg.Warnings()) == 1) {
			t.Errorf("%s: a router at %q, want %q, warnings %v", ping, got, want, cfg.Warnings())
		}
	}
}

// TestHarmlessSettings has what most of Traefik's files say, and nobody needs to be told of.
func TestHarmlessSettings(t *testing.T) {
	const document = "Global: { checkNewVersion: false, sendAnonymousUsage: false }\nlog: { noColor: true }\nentryPoints: { web: { address: \":80\" } }\n" +
		"certificatesResolvers: { le: { acme: { email: a@b.example, keyType: \"\", tlsChallenge: {} } } }\n"
	if w := mustParse(t, "x.yaml", document).Warnings(); len(w) > 0 {
		t.Errorf("warnings: %s", w)
	}
	if w := mustParse(t, "x.yaml", strings.Replace(document, "Version: false", "Version: true", 1)).Warnings(); len(w) > 0 {
		t.Errorf("warnings about a version check: %s", w)
	}
}

// TestEntryPointOfTheDashboard checks that the entrypoint called traefik does not get the routers that name none.
func TestEntryPointOfTheDashboard(t *testing.T) {
	const routers = "http: { routers: { r: { rule: \"Path(`/`)\", service: s } }, services: { s: { loadBalancer: { servers: {} } } } }\n"
	for entries, want := range map[string]string{
		"web: { address: \":80\" }, traefik: { address: \":8080\" }":                  "web",
		"web: { address: \":80\" }, traefik: { address: \":8080\", asDefault: true }": "traefik",
		"traefik: { address: \":8080\" }":                                             "traefik",
	} {
		cfg := mustParse(t, "x.yaml", "entryPoints: { "+entries+" }\n"+routers)
		if got := strings.Join(cfg.HTTP.Routers["r"].EntryPoints, " "); got != want {
			t.Errorf("%s: the router listens on %s, want %s", entries, got, want)
		}
	}
}

// TestInstallConfigurationWithoutEntryPoints listens where Traefik does.
func TestInstallConfigurationWithoutEntryPoints(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "dynamic/a.yml", "http: { routers: { r: { rule: \"Path(`/`)\", service: ping@internal } } }\n")
	cfg, err := Load(write(t, dir, "traefik.yml", "providers: { ecs: { region: x }, file: { directory: "+dir+"/dynamic } }\n"))
	if err != nil {
		t.Fatal(err)
	}
	if e := cfg.EntryPoints["http"]; len(cfg.EntryPoints) != 1 || e == nil || e.Address != ":80" {
		t.Errorf("entrypoints: %+v", cfg.EntryPoints)
	}
	if w := cfg.Warnings().Error(); len(cfg.Warnings()) != 2 || !strings.Contains(w, "listens on :80") || !strings.Contains(w, "providers.ecs: not supported") {
		t.Errorf("warnings: %s", w)
	}
}

// TestLongHeads starts with a limit that weir does not have.
func TestLongHeads(t *testing.T) {
	cfg, err := Load(write(t, t.TempDir(), "traefik.yml", "providers: { ecs: {} }\nentryPoints: { web: { address: \":80\", http: { maxHeaderBytes: 8000000 } } }\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := cfg.EntryPoints["web"].HTTP.MaxHeaderBytes; got != 4<<20 || !strings.Contains(cfg.Warnings().Error(), "larger headers get 431") {
		t.Errorf("limit %d, warnings: %s", got, cfg.Warnings())
	}
}

// TestPagesOfTraefik opens what Traefik opens by itself, and shows the dashboard where its files say.
func TestPagesOfTraefik(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		entries    string            // all entrypoints
		routers    map[string]string // rule and entrypoint by name
		api        *AdminPages
		warns      int
	}{
		{"insecure", "api: { insecure: true }\nproviders: { file: { directory: DIR } }", ":80 :8080", map[string]string{"api@internal": "PathPrefix(`/api`) traefik", "dashboard@internal": "PathPrefix(`/`) traefik"}, &AdminPages{Serves: "all"}, 2},
		{
			"below a path", "api: { Insecure: true, basepath: /ops/, dashboard: false }\nentryPoints: { web: { address: \":80\" }, traefik: { address: \":9000\" } }",
			":80 :9000", map[string]string{"api@internal": "PathPrefix(`/ops/api`) traefik"}, &AdminPages{Serves: "api", BasePath: "/ops"}, 1,
		},
		{"secure", "api:\nentryPoints: { web: { address: \":80\" } }", ":80", nil, nil, 0},
		{"metrics and ping", "metrics: { prometheus: {} }\nping: {}\nproviders: { file: { directory: DIR } }", ":80 :8080", map[string]string{"ping@internal": "Path(`/ping`) traefik", "prometheus@internal": "Path(`/metrics`) traefik"}, nil, 2},
		{"metrics elsewhere", "metrics: { prometheus: { entrypoint: web } }\nentryPoints: { web: { address: \":80\" } }", ":80", map[string]string{"prometheus@internal": "Path(`/metrics`) web"}, nil, 1},
		{"metrics of weir", "metrics: { prometheus: { addRoutersLabels: false } }\nentryPoints: { web: { address: \":80\" } }", ":80", nil, nil, 0},
		{"metrics by a router", "metrics: { prometheus: { manualRouting: true } }\nproviders: { file: { directory: DIR } }", ":80", nil, nil, 2},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir, "dynamic/a.yml", "http: { services: { s: { loadBalancer: { servers: {} } } } }\n")
			cfg, err := Load(write(t, dir, "traefik.yml", strings.ReplaceAll(tt.text, "DIR", dir+"/dynamic")+"\n"))
			if err != nil {
				t.Fatal(err)
			}
			var entries []string
			for _, e := range cfg.EntryPoints {
				entries = append(entries, e.Address)
			}
			if slices.Sort(entries); strings.Join(entries, " ") != tt.entries {
				t.Errorf("listens on %s, want %s", entries, tt.entries)
			}
			routers, api := map[string]string(nil), (*AdminPages)(nil)
			if cfg.HTTP != nil {
				for name, r := range cfg.HTTP.Routers {
					addTo(&routers, name, r.Rule+" "+strings.Join(r.EntryPoints, " "))
				}
				if s := cfg.HTTP.Services["api@internal"]; s != nil {
					api = s.Admin
				}
			}
			if diff := cmp.Diff(tt.routers, routers) + cmp.Diff(tt.api, api); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
			if len(cfg.Warnings()) != tt.warns {
				t.Errorf("warnings, want %d: %v", tt.warns, cfg.Warnings())
			}
		})
	}
}

// TestAdminPagesAreForRouters refuses to show them where no middleware could keep strangers out, and warns where none does.
func TestAdminPagesAreForRouters(t *testing.T) {
	const head = "entryPoints: { web: { address: \":80\" } }\nhttp: { services: { ops: { admin: { basePath: %s } }, w: { weighted: { services: [ { name: %s } ] } } }, " +
		"routers: { r: { rule: \"Path(`/`)\", service: ops, middlewares: %s } }, middlewares: { own: { ipAllowList: { sourceRange: 10.0.0.0/8 } } } }\n"
	for _, tt := range []struct{ base, child, guard, want string }{
		{"/a", "ops", "own", "http.services.w.weighted.services[0].name: only routers can use"},
		{"a", "w2", "own", "http.services.ops.admin.basePath: is not a path"},
	} {
		if _, err := Parse("x.yaml", fmt.Appendf(nil, head, tt.base, tt.child, tt.guard)); err == nil || !strings.Contains(err.Error(), tt.want) {
			t.Errorf("%+v: %v", tt, err)
		}
	}
	const routed = "entryPoints: { web: { address: \":80\" } }\nhttp: { services: { ops: { admin: {} } }, routers: { r: { rule: \"Path(`/`)\", service: ops%s } }, " +
		"middlewares: { own: { ipAllowList: { sourceRange: 10.0.0.0/8 } } } }\n%s"
	for _, tt := range []struct {
		guard, admin string
		warns        int
	}{{"", "", 1}, {", middlewares: own", "", 0}, {"", "admin: { login: never }", 0}, {"", "admin: { tokens: { a: { file: a.token } } }", 0}} {
		if cfg := mustParse(t, "x.yaml", fmt.Sprintf(routed, tt.guard, tt.admin)); len(cfg.Warnings()) != tt.warns {
			t.Errorf("%+v: %v", tt, cfg.Warnings())
		}
	}
}

// With providers, as in all that Traefik starts with, the defaults that clients notice are Traefik's.
func TestTraefiksDefaults(t *testing.T) {
	const text = `
entryPoints: { web: { address: ":80" }, long: { address: ":81", HTTP: { maxheaderbytes: 1310720, encodeQuerySemicolons: true } }, dns: { address: ":53/udp" } }
http: { services: { a: { loadBalancer: { healthCheck: { path: /x }, servers: [ { url: "http://10.0.0.1" } ] } }, b: { loadBalancer: { healthCheck: { path: /x, Fall: 5 }, servers: [ { url: "http://10.0.0.1" } ] } } } }
tcp: { services: { a: { loadBalancer: { healthCheck: {}, servers: [ { address: "10.0.0.1:1" } ] } } } }
tls: { options: { default: {} } }
`
	for _, tt := range []struct {
		providers          string
		fall, rise         int
		heads, longerHeads int
		semicolons         string
	}{
		{"", 3, 2, 32 << 10, 1310720, "keep"},
		{"providers: { docker: {} }", 1, 1, 64 << 10, 1310720 + 4096, "separate"},
	} {
		cfg, err := Load(write(t, t.TempDir(), "x.yaml", text+tt.providers))
		if err != nil {
			t.Fatal(err)
		}
		check, own, tcp := cfg.HTTP.Services["a"].LoadBalancer.HealthCheck, cfg.HTTP.Services["b"].LoadBalancer.HealthCheck, cfg.TCP.Services["a"].LoadBalancer.HealthCheck
		if check.Fall != tt.fall || check.Rise != tt.rise || own.Fall != 5 || tcp.Fall != tt.fall {
			t.Errorf("%q: checks %+v, %+v, %+v", tt.providers, check, own, tcp)
		}
		if cfg.EntryPoints["web"].HTTP.MaxHeaderBytes != tt.heads || cfg.EntryPoints["long"].HTTP.MaxHeaderBytes != tt.longerHeads {
			t.Errorf("%q: heads %d, %d", tt.providers, cfg.EntryPoints["web"].HTTP.MaxHeaderBytes, cfg.EntryPoints["long"].HTTP.MaxHeaderBytes)
		}
		if cfg.TLS.SelfSigned() != (tt.providers != "") {
			t.Errorf("%q: unknown server names get a self-signed certificate: %v", tt.providers, cfg.TLS.SelfSigned())
		}
		if web, long := cfg.EntryPoints["web"].HTTP, cfg.EntryPoints["long"].HTTP; web.QuerySemicolons != tt.semicolons || long.QuerySemicolons != "encode" {
			t.Errorf("%q: semicolons: %s, %s", tt.providers, web.QuerySemicolons, long.QuerySemicolons)
		}
		if ignores := cfg.EntryPoints["web"].HTTP.OtherHost == "ignore"; ignores != (tt.providers != "") {
			t.Errorf("%q: ignores Host beside the URL of another: %v", tt.providers, ignores)
		}
	}
}

// TestKeysInOtherLetterCase loads settings that weir converts, written as Traefik's list of options has them.
func TestKeysInOtherLetterCase(t *testing.T) {
	cfg, err := Load(write(t, t.TempDir(), "x.yaml", `
log: { filepath: /log }
accesslog: { filepath: /requests }
core: { stricttlsoptions: true }
providers: { kubernetescrd: { crossprovidernamespaces: [], safenaming: true } }
http: { middlewares: { m: { stripPrefix: { prefixes: [ "api", " /b " ] } } } }
`))
	if err != nil {
		t.Fatal(err)
	}
	if cfg.Log.Path != "/log" || cfg.AccessLog.Path != "/requests" || cfg.Providers.KubernetesCRD.CrossProviderNamespaces == nil {
		t.Errorf("log %q, access log %q, namespaces %v", cfg.Log.Path, cfg.AccessLog.Path, cfg.Providers.KubernetesCRD.CrossProviderNamespaces)
	}
	if got := cfg.HTTP.Middlewares["m"].StripPrefix.Prefixes; got[1] != "/b" || !strings.Contains(cfg.Warnings().Error(), `no path starts with "api"`) {
		t.Errorf("prefixes %q, warnings %v", got, cfg.Warnings())
	}
}

// In a file with providers, a weighted service passes over others only with a healthCheck, and then all of them need one.
func TestTraefiksWeighted(t *testing.T) {
	const text = `
entryPoints: { web: { address: ":80" } }
http:
  routers:
    blind: { rule: Path("/blind"), service: blind }
    told:  { rule: Path("/told"), service: told }
    wrong: { rule: Path("/wrong"), service: wrong }
    mixed: { rule: Path("/mixed"), service: mixed }
  services:
    blind: { weighted: { services: [ { name: checked }, { name: plain } ] } }
    told:  { weighted: { healthCheck: {}, services: [ { name: checked } ] } }
    wrong: { weighted: { healthCheck: {}, services: [ { name: checked }, { name: plain } ] } }
    mixed: { weighted: { services: [ { name: plain }, { name: later@docker } ] } }
    plain: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } }
    checked: { loadBalancer: { healthCheck: { path: /x }, servers: [ { url: "http://10.0.0.1" } ] } }
`
	for _, tt := range []struct {
		more         string
		keeps, wrong bool
	}{
		{"", false, false},
		{"providers: { docker: {} }", true, false},
		{"providers: { docker: {} }\nonError: skip", true, true},
	} {
		written := text + tt.more
		if tt.more == "" {
			written = strings.ReplaceAll(text, "@docker", "")
			written += "    later: { reply: { status: 200 } }\n"
		}
		cfg, err := Load(write(t, t.TempDir(), "x.yaml", written))
		if err != nil {
			t.Fatal(err)
		}
		keeps := func(service string) bool { return cfg.HTTP.Services[service].Weighted.KeepShares }
		if keeps("blind") != tt.keeps || keeps("told") || keeps("mixed") {
			t.Errorf("%q: shares stay: %v, %v, %v", tt.more, keeps("blind"), keeps("told"), keeps("mixed"))
		}
		if got := cfg.HTTP.Routers["wrong"]; (got == nil) != tt.wrong {
			t.Errorf("%q: a service without a health check below one with it: the router is %+v", tt.more, got)
		}
	}
}
