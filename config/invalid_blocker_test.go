package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// ticks lets tests write ' for the backtick.
var ticks = strings.NewReplacer("'", "`").Replace

// blockersOf describes the blockers of a configuration, without the names of providers.
func blockersOf(cfg *Config) (all []string) {
	for _, protocol := range protocols {
		for _, r := range (&checker{cfg: cfg}).routersOf(protocol) {
			if r.service != unavailable {
				continue
			}
			text := fmt.Sprintf("%s priority %d on %v", strings.ReplaceAll(r.rule, "`", "'"), r.priority, append(r.entryPoints, r.parents...))
			if r.tls {
				text += " with TLS"
			}
			all = append(all, strings.ReplaceAll(text, "@http", ""))
		}
	}
	return all
}

// providedBy returns the objects in a YAML document as those of a provider.
func providedBy(t *testing.T, provider, text string) (objects []Provided) {
	t.Helper()
	document, err := Document(provider, []byte(ticks(text)))
	if err != nil {
		t.Fatal(err)
	}
	for protocol, kinds := range document {
		for kind, named := range kinds.(map[string]any) {
			for name, value := range named.(map[string]any) {
				objects = append(objects, Provided{Path: protocol + "." + kind + "." + name + "@" + provider, From: provider, Value: value})
			}
		}
	}
	return objects
}

const blockerSite = `
entryPoints: { web: { address: ":80" }, secure: { address: ":443" }, db: { address: ":5432" }, dns: { address: ":53/udp" } }
providers: { http: { endpoint: "http://127.0.0.1/" } }
defaults: weir
tls: { options: { mutual: { clientAuth: { clientAuthType: RequireAnyClientCert } } } }
http:
  routers:
    open: { entryPoints: [ web ], rule: "Host('a')", priority: 50, service: app }
    open-tls: { entryPoints: [ secure ], rule: "Host('a')", tls: {}, service: other }
    public: { entryPoints: [ web ], rule: "Host('a') && Path('/admin/logo')", priority: 90, service: other }
  services:
    app: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } }
    other: { loadBalancer: { servers: [ { url: "http://10.0.0.2" } ] } }
    deny: { reply: { status: 403 } }
  middlewares:
    login: { ipAllowList: { sourceRange: 10.0.0.0/8 } }
    zip: { compress: {} }
    hsts: { headers: { stsSeconds: 1 } }
    hide: { headers: { customRequestHeaders: { X-User: "" } } }
    harmless: { chain: { middlewares: [ zip, hsts ] } }
    guarded: { chain: { middlewares: [ zip, login ] } }
tcp:
  routers: { open: { entryPoints: [ db ], rule: "HostSNI('*')", service: db } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ] } } }
`

// TestBlockers defines the same broken routers in a file and by a provider.
func TestBlockers(t *testing.T) {
	const (
		admin   = "Host('a') && PathPrefix('/admin')"
		onWeb   = `entryPoints: [ web ], rule: "` + admin + `", `
		blocked = admin + " priority 33 on [web]"
	)
	for _, tt := range []struct {
		protocol, routers string
		want              []string
	}{
		// Routers that restrict nothing are left out.
		{"http", "r: { " + onWeb + "service: none }", nil},
		{"http", "r: { " + onWeb + "service: none, middlewares: [ zip, harmless ] }", nil},
		{"http", "r: { " + onWeb + "servce: app }", nil},
		{"http", "r: { " + onWeb + "service: app, priority: high, tls: { certResolver: le } }", nil},

		{"http", "r: { " + onWeb + "service: none, middlewares: [ guarded ] }", []string{blocked}},
		{"http", "r: { " + onWeb + "service: none, middlewares: [ hide ] }", []string{blocked}},
		{"http", "r: { " + onWeb + "service: app, middlewares: [ unknown ] }", []string{blocked}},
		{"http", "r: { " + onWeb + "service: app, password: x }", []string{blocked}},
		{"http", "r: { " + onWeb + "service: deny, ruleSyntax: v9 }", []string{blocked}},
		{"http", "r: { " + onWeb + "service: none, priority: 7, tls: { options: mutual } }", []string{admin + " priority 7 on [web] with TLS"}},
		// Above the broader router, below the narrower one.
		{"http", "r: { " + onWeb + "service: app, middlewares: [ login ], priority: high }", []string{admin + " priority 51 on [web]"}},
		// An unknown host: only the routers of the same service are blocked.
		{"http", `r: { entryPoints: [ web ], rule: "Host('') && Path('/x')", service: app, middlewares: [ login ] }`,
			[]string{"Host('a') && Path('/x') priority 51 on [web]"}},
		{"http", `r: { entryPoints: [ web ], rule: "Host('a', 'b') && Path('/{id:[0-9]+}')", ruleSyntax: v2, service: none, middlewares: [ login ] }`,
			[]string{"(Host('a') || Host('b')) && PathRegexp('^/(?:[0-9]+)$') priority 38 on [web]"}},

		// Entrypoints.
		{"http", `r: { entryPoints: [ internal ], rule: "` + admin + `", service: app, middlewares: [ login ] }`, nil},
		{"http", `r: { entryPoints: [ wbe ], rule: "` + admin + `", service: app, middlewares: [ login ] }`, []string{blocked}},
		{"http", `r: { entryPoints: [ "web db" ], rule: "` + admin + `", service: app, middlewares: [ login ] }`, []string{blocked}},
		{"http", `r: { entryPoints: [ secure, wbe ], rule: "` + admin + `", service: app, middlewares: [ login ] }`, []string{blocked}},
		{"http", `r: { entryPoints: [ web2 ], rule: "Host('a')", service: app, middlewares: [ login ] }`, nil},

		// Layers.
		{"http", `r: { rule: "Path('/x')", parentRefs: [ open ], service: app, middlewares: [ login ] }`, []string{"Host('a') && Path('/x') priority 51 on [web]"}},
		{"http", `r: { rule: "Path('/x')", parentRefs: [ open ], service: app }`, nil},
		{"http", `r: { rule: "Path('/x')", parentRefs: [ nobody ], service: app }`, []string{"Host('a') && Path('/x') priority 51 on [web]"}},
		{"http", "top: { " + onWeb + `ruleSyntax: v9 }, r: { rule: "Path('/x')", parentRefs: [ top ], service: app, middlewares: [ login ] }`, []string{blocked}},
		{"http", "top: { " + onWeb + `}, a: { rule: "Path('/a')", parentRefs: [ top ], service: app }, b: { rule: "Path('/b')", parentRefs: [ top ], service: app, middlewares: [ none ] }`,
			[]string{"Path('/b') priority 10 on [top]"}},
		{"http", "top: { " + onWeb + `}, b: { rule: "Path('/b')", parentRefs: [ top ], service: app, middlewares: [ none ] }`, []string{admin + " priority 0 on [web]"}},

		{"tcp", `r: { entryPoints: [ db ], rule: "HostSNI('a')", service: db, middlewares: [ none ] }`, []string{"HostSNI('a') priority 12 on [db] with TLS"}},
		{"tcp", `r: { entryPoints: [ db ], rule: "ClientIP('10.0.0.1')", service: db, middlewares: [ none ] }`, []string{"ClientIP('10.0.0.1') priority 20 on [db]"}},
		{"tcp", `r: { entryPoints: [ db ], rule: "HostSNI('a')", tls: { passthrough: true, options: mutual }, service: db }`, []string{"HostSNI('a') priority 12 on [db] with TLS"}},
		{"udp", `r: { rule: "HostSNI('a')", service: none, middlewares: [ none ] }`, []string{"HostSNI('a') priority 12 on [dns]"}},
		{"udp", `r: { service: none, middlewares: [ none ] }, s: { service: none, middlewares: [ none ] }`, []string{" priority 0 on [dns]"}},
	} {
		routers := tt.protocol + ": { routers: { " + tt.routers + " } }\n"
		dir := t.TempDir()
		write(t, dir, "a.yaml", ticks(blockerSite)+"onError: skip\n")
		write(t, dir, "b.yaml", ticks(routers))
		fromFile, err := Load(dir)
		if err != nil {
			t.Errorf("%s: %v", tt.routers, err)
			continue
		}
		fromProvider, _ := mustParse(t, "a.yaml", ticks(blockerSite)).With(providedBy(t, "http", routers))
		for source, cfg := range map[string]*Config{"file": fromFile, "provider": fromProvider} {
			if diff := cmp.Diff(tt.want, blockersOf(cfg)); diff != "" {
				t.Errorf("%s, from a %s (-want +got):\n%s", tt.routers, source, diff)
			}
			if cfg.HTTP.Routers["open"].Service != "app" {
				t.Errorf("%s, from a %s: the open router is %+v", tt.routers, source, cfg.HTTP.Routers["open"])
			}
		}
	}
}

// FuzzBlockers checks that no router of a provider harms the other routers, or leaves a configuration that cannot be used.
func FuzzBlockers(f *testing.F) {
	f.Add("http", ticks(`{"rule": "Host('a' && Path(", "middlewares": "x", "tls": "?", "entryPoints": "wbe,db", "priority": "?"}`))
	f.Add("tcp", ticks(`{"rul": "Host('a')", "x": {"rule": "ALPN(h2)", "tls": {}}, "service": "db"}`))
	f.Add("udp", `{"middlewares": ["x"], "priority": "1"}`)
	f.Add("http", `{"parentRefs": ["open", "r"], "middlewares": "login", "rule": ""}`)
	f.Fuzz(func(t *testing.T, protocol, router string) {
		var value map[string]any
		if protocol != "tcp" && protocol != "udp" {
			protocol = "http"
		}
		if json.Unmarshal([]byte(router), &value) != nil {
			return
		}
		objects := providedBy(t, "http", `http: { routers: { bystander: { entryPoints: [ web ], rule: "Host('b')", service: other } } }`)
		cfg, _ := mustParse(t, "a.yaml", ticks(blockerSite)).With(append(objects, Provided{Path: protocol + ".routers.r@http", Value: value}))
		if r := cfg.HTTP.Routers["bystander@http"]; r == nil || r.Service != "other" {
			t.Errorf("the bystander is %+v", r)
		}
	})
}

func TestUnknownEntryPointIsSkipped(t *testing.T) {
	const routers = `http: { routers: { r: { entryPoints: [ internal, web, dns, web ], rule: "Host('b')", service: app, middlewares: [ login ] } } }`
	cfg, refused := mustParse(t, "a.yaml", ticks(blockerSite)).With(providedBy(t, "http", routers))
	if r := cfg.HTTP.Routers["r@http"]; len(refused) > 0 || r.Service != "app" || strings.Join(r.EntryPoints, " ") != "web" {
		t.Errorf("the router is %+v; refused: %v", r, refused)
	}
	if n := strings.Count(cfg.Warnings().Error(), "the router skips this entrypoint"); n != 3 {
		t.Errorf("got the warnings %v", cfg.Warnings())
	}
}

func TestEmptyRestrictionsAreWarnings(t *testing.T) {
	files := mustParse(t, "a.yaml", ticks(strings.Replace(blockerSite, "priority: 50,", "priority: 50, middlewares: [],", 1)))
	cfg, refused := files.With(providedBy(t, "http", `http: { routers: { r: { rule: "Host('b')", service: app, middlewares: "", entryPoints: "", tls: { options: "" } } } }`))
	for _, path := range []string{"open.middlewares", "r@http.middlewares", "r@http.entryPoints", "r@http.tls.options"} {
		if len(refused) > 0 || !strings.Contains(cfg.Warnings().Error(), "http.routers."+path+": is empty") {
			t.Errorf("no warning for %s: %v; refused: %v", path, cfg.Warnings(), refused)
		}
	}
}

func TestWarningNamesTheRouterThatWins(t *testing.T) {
	cfg, _ := withProvided(t, router("copy", "Host(`own`)", "own@file", "auth@file"))
	if want := "http.routers.own.rule: duplicates the rule of http.routers.copy@docker"; !strings.Contains(cfg.Warnings().Error(), want) {
		t.Errorf("got the warnings %v, want %s", cfg.Warnings(), want)
	}
}

// TestConflictsAreBlamedOnTheirCause has objects whose problem is reported in the files, or in the object of another tenant.
func TestConflictsAreBlamedOnTheirCause(t *testing.T) {
	const files = `
entryPoints:
  web: { address: ":80" }
  dns: { address: ":53/udp" }
  syslog: { address: ":514/udp", keepClientAddress: true }
  fast: { address: ":81", forwarding: kernel }
providers: { http: { endpoint: "http://127.0.0.1/" } }
defaults: weir
udp:
  routers: { dns: { entryPoints: [ dns ], service: flowless } }
  services:
    flowless: { loadBalancer: { affinity: none, servers: [ { address: "10.0.0.1:53" } ] } }
    flows: { loadBalancer: { servers: [ { address: "10.0.0.1:443" } ] } }
`
	bystanders := providedBy(t, "http", `
http: { routers: { a: { rule: "Host('a')", service: noop@internal }, z: { rule: "Host('z')", service: noop@internal } } }
tcp: { services: { secure: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], serversTransport: { tls: {} } } } } }
`)
	compile := func(cfg *Config) error {
		if cfg.HTTP != nil && cfg.HTTP.Middlewares["poison@http"] != nil {
			return errors.New("an error without a path")
		}
		return nil
	}
	for _, culprit := range []string{
		`udp: { routers: { m: { entryPoints: [ syslog ], service: flowless } } }`,
		`udp: { routers: { m: { entryPoints: [ dns ], rule: "HostSNI('a')", service: flows } } }`,
		`tcp: { routers: { m: { entryPoints: [ fast ], rule: "HostSNI('*')", service: secure@http } } }`,
		`http: { routers: { m: { rule: "Path('/')", parentRefs: [ a ], service: noop@internal } } }`,
		`http: { middlewares: { poison: { compress: {} } } }`,
	} {
		objects := providedBy(t, "http", culprit)
		cfg, refused := mustParse(t, "a.yaml", files).WithChecked(append(objects, bystanders...), compile)
		if len(refused) != 1 || !strings.HasPrefix(refused[0].Path, objects[0].Path) || cfg.HTTP.Routers["a@http"].Blocks() {
			t.Errorf("%s: refused:\n%v", culprit, refused)
		}
	}
}
