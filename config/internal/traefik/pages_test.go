package traefik_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
)

// TestInternalServices uses the services that Traefik itself has.
func TestInternalServices(t *testing.T) {
	const document = "entryPoints: { web: { address: \":80\" } }\nhttp: { routers: { r: { rule: \"Path(`/alive`)\", service: %s } } }\n"
	for _, tt := range []struct {
		service string
		want    config.HTTPService
		warns   int
	}{
		{"ping@internal", config.HTTPService{Reply: &config.Reply{Status: 200, ContentType: "text/plain; charset=utf-8", Body: "OK", TerminatingStatus: 503}}, 0}, {"noop@internal", config.HTTPService{Reply: &config.Reply{Status: 418, ContentType: "text/plain; charset=utf-8"}}, 0},
		{"api@internal", config.HTTPService{Admin: &config.AdminPages{Serves: "all"}}, 1}, {"prometheus@internal", config.HTTPService{Admin: &config.AdminPages{Serves: "metrics"}}, 0},
	} {
		cfg := mustParse(t, "x.yaml", strings.ReplaceAll(document, "%s", tt.service))
		if diff := cmp.Diff(&tt.want, cfg.HTTP.Services[tt.service]); diff != "" || len(cfg.Warnings()) != tt.warns {
			t.Errorf("%s: warnings %v, -want +got:\n%s", tt.service, cfg.Warnings(), diff)
		}
		if dump, err := cfg.Dump(); err != nil || !strings.Contains(string(dump), tt.service) {
			t.Errorf("%s: %v\n%s", tt.service, err, dump)
		} else if _, err := config.Parse("dump.yaml", dump); err != nil {
			t.Errorf("its dump is refused: %v", err)
		}
	}
	mustParse(t, "x.yaml", "entryPoints: { web: { address: \":80\", http: { middlewares: timeout-5s@internal } } }\n") // without the section http
	if _, err := config.Parse("x.yaml", []byte(strings.ReplaceAll(document, "%s", "rest@internal"))); err == nil {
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

// TestPagesOfTraefik opens what Traefik opens by itself, and shows the dashboard where its files say.
func TestPagesOfTraefik(t *testing.T) {
	for _, tt := range []struct {
		name, text string
		entries    string            // all entrypoints
		routers    map[string]string // rule and entrypoint by name
		api        *config.AdminPages
		warns      int
	}{
		{"insecure", "api: { insecure: true }\nproviders: { file: { directory: DIR } }", ":80 :8080", map[string]string{"api@internal": "PathPrefix(`/api`) traefik", "dashboard@internal": "PathPrefix(`/`) traefik"}, &config.AdminPages{Serves: "all"}, 2},
		{
			"below a path", "api: { Insecure: true, basepath: /ops/, dashboard: false }\nentryPoints: { web: { address: \":80\" }, traefik: { address: \":9000\" } }",
			":80 :9000", map[string]string{"api@internal": "PathPrefix(`/ops/api`) traefik"}, &config.AdminPages{Serves: "api", BasePath: "/ops"}, 1,
		},
		{"secure", "api:\nentryPoints: { web: { address: \":80\" } }", ":80", nil, nil, 0},
		{"metrics and ping", "metrics: { prometheus: {} }\nping: {}\nproviders: { file: { directory: DIR } }", ":80 :8080", map[string]string{"ping@internal": "Path(`/ping`) traefik", "prometheus@internal": "Path(`/metrics`) traefik"}, nil, 1},
		{"metrics elsewhere", "metrics: { prometheus: { entrypoint: web } }\nentryPoints: { web: { address: \":80\" } }", ":80", map[string]string{"prometheus@internal": "Path(`/metrics`) web"}, nil, 0},
		{"metrics of weir", "metrics: { prometheus: { addRoutersLabels: false } }\nentryPoints: { web: { address: \":80\" } }", ":80", nil, nil, 0},
		{"metrics by a router", "metrics: { prometheus: { manualRouting: true } }\nproviders: { file: { directory: DIR } }", ":80", nil, nil, 1},
	} {
		t.Run(tt.name, func(t *testing.T) {
			dir := t.TempDir()
			write(t, dir, "dynamic/a.yml", "http: { services: { s: { loadBalancer: { servers: {} } } } }\n")
			cfg, err := config.Load(write(t, dir, "traefik.yml", strings.ReplaceAll(tt.text, "DIR", dir+"/dynamic")+"\n"))
			if err != nil {
				t.Fatal(err)
			}
			var entries []string
			for _, e := range cfg.EntryPoints {
				entries = append(entries, e.Address)
			}
			slices.Sort(entries)
			if strings.Join(entries, " ") != tt.entries {
				t.Errorf("listens on %s, want %s", entries, tt.entries)
			}
			routers, api := map[string]string(nil), (*config.AdminPages)(nil)
			if cfg.HTTP != nil {
				for name, r := range cfg.HTTP.Routers {
					if routers == nil {
						routers = make(map[string]string)
					}
					routers[name] = r.Rule + " " + strings.Join(r.EntryPoints, " ")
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
