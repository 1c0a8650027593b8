package traefik_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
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
			"http: { middlewares: { inside: { ipAllowList: { sourceRange: [ 10.1.0.0/16 ] } } } }\ntcp: { middlewares: { inside: { ipAllowList: { sourceRange: [ 10.1.0.0/16 ] } } } }",
			[]string{"http.middlewares.inside: no router uses", "tcp.middlewares.inside: no router uses"}},
		{"an address with a fragment",
			"http: { middlewares: { a: { forwardAuth: { address: \"http://10.0.0.1/verify?rd=https://login.test/#/\", tls: { insecureSkipVerify: true } } } } }",
			"http: { middlewares: { a: { forwardAuth: { address: \"http://10.0.0.1/verify?rd=https://login.test/\" } } } }", []string{"no router uses", "what follows the # is not sent", "the address is not https"}},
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
				got, err := config.Load(file)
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
		if _, err := config.Parse("x.yaml", []byte("entryPoints: { web: { address: \":80\" } }\n"+text+"\n")); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s\ngives %v, want %s", text, err, want)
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

// TestInstallConfigurationWithoutEntryPoints listens where Traefik does.
func TestInstallConfigurationWithoutEntryPoints(t *testing.T) {
	dir := t.TempDir()
	write(t, dir, "dynamic/a.yml", "http: { routers: { r: { rule: \"Path(`/`)\", service: ping@internal } } }\n")
	cfg, err := config.Load(write(t, dir, "traefik.yml", "providers: { knative: { endpoint: x }, file: { directory: "+dir+"/dynamic } }\n"))
	if err != nil {
		t.Fatal(err)
	}
	if e := cfg.EntryPoints["http"]; len(cfg.EntryPoints) != 1 || e == nil || e.Address != ":80" {
		t.Errorf("entrypoints: %+v", cfg.EntryPoints)
	}
	if w := cfg.Warnings().Error(); len(cfg.Warnings()) != 2 || !strings.Contains(w, "listens on :80") || !strings.Contains(w, "providers.knative: not supported") {
		t.Errorf("warnings: %s", w)
	}
}

// TestKeysInOtherLetterCase loads settings that weir converts, written as Traefik's list of options has them.
func TestKeysInOtherLetterCase(t *testing.T) {
	cfg, err := config.Load(write(t, t.TempDir(), "x.yaml", `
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

func TestAccessLogByTraefiksName(t *testing.T) {
	tests := []struct{ document, want string }{
		{"accessLog: { filePath: /a.log }", "/a.log common"},
		{"accessLog: { filePath: /a.log, format: json }", "/a.log json"},
		{"accessLog: { path: /a.log }", "/a.log json"},
	}
	for _, tt := range tests {
		log := mustParse(t, "x.yaml", tt.document).AccessLog
		if got := log.Path + " " + log.Format; got != tt.want {
			t.Errorf("%s: %s, want %s", tt.document, got, tt.want)
		}
	}
}

func TestServersTransportOfAll(t *testing.T) {
	const services = `
http:
  serversTransports: { default: { serverName: default.internal }, own: {} }
  services:
    none:   { loadBalancer: { servers: [ { url: "https://10.0.0.1" } ] } }
    named:  { loadBalancer: { servers: [ { url: "https://10.0.0.1" } ], serversTransport: own } }
    inline: { loadBalancer: { servers: [ { url: "https://10.0.0.1" } ], serversTransport: { serverName: a } } }
    other:  { weighted: { services: [ { name: none } ] } }
`
	cfg := mustParse(t, "x.yaml", "serversTransport: { insecureSkipVerify: true, forwardingTimeouts: { dialTimeout: 7s } }"+services)
	for name, want := range map[string]bool{"none": true, "named": false, "inline": false} {
		lb := cfg.HTTP.Services[name].LoadBalancer
		if got := cfg.HTTP.Transport(lb).InsecureSkipVerify; got != want {
			t.Errorf("%s: insecureSkipVerify %v, want %v", name, got, want)
		}
		if got := lb.Connect.Timeout.String() == "7s"; got != want {
			t.Errorf("%s: the timeout is %s", name, lb.Connect.Timeout)
		}
	}
	if lb := mustParse(t, "x.yaml", services).HTTP.Services["none"].LoadBalancer; lb.ServersTransport != (config.HTTPServersTransportRef{}) {
		t.Errorf("an entry named default is used by a service that names none: %+v", lb.ServersTransport)
	}
	_, err := config.Parse("x.yaml", []byte("serversTransport: { insecure: true }"+services))
	if got := problemsOf(t, err); len(got) != 1 || got[0].Line != 1 || got[0].Col != 21 {
		t.Errorf("a key that is not known: %v", got)
	}
}
