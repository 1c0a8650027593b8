package traefik_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/config"
)

func TestPassiveChecksLikeTraefik(t *testing.T) {
	const services = `http: { services: { s: { loadBalancer: { passiveHealthCheck: { failureWindow: 2s }, servers: [ { url: "http://10.0.0.1" } ] } } } }
`
	for document, want := range map[string]config.PassiveHealthCheck{
		services:                                 {MaxFailedAttempts: 5, FailureWindow: config.Duration(2e9), EjectionTime: config.Duration(10e9), MaxEjectionPercent: 50},
		services + "providers: { docker: {} }\n": {MaxFailedAttempts: 1, FailureWindow: config.Duration(2e9), EjectionTime: config.Duration(2e9), MaxEjectionPercent: 50, EjectLast: true},
	} {
		cfg, err := config.Load(write(t, t.TempDir(), "x.yaml", document))
		if err != nil {
			t.Fatal(err)
		}
		if got := cfg.HTTP.Services["s"].LoadBalancer.PassiveHealthCheck; got != want {
			t.Errorf("%s%+v", document, got)
		}
	}
}

// TestClosesLikeTraefik: refused TLS clients of a Traefik installation see what Traefik shows them.
func TestClosesLikeTraefik(t *testing.T) {
	for document, want := range map[string]bool{"log: {}\n": true, "providers: { docker: {} }\n": false} {
		cfg, err := config.Load(write(t, t.TempDir(), "x.yaml", document))
		if err != nil {
			t.Fatal(err)
		}
		if cfg.AlertsTLSClients() != want {
			t.Errorf("%salerts: %v", document, !want)
		}
	}
}

// A service without servers answers 503 in a Traefik installation, whether or not it has the key.
func TestServersMayBeMissing(t *testing.T) {
	const services = "http: { services: { a: { loadBalancer: { sticky: { cookie: {} } } } } }\ntcp: { services: { b: { loadBalancer: { serversTransport: {} } } } }\n"
	for document, want := range map[string]int{services: 2, services + "providers: { docker: {} }\n": 0} {
		_, err := config.Load(write(t, t.TempDir(), "x.yaml", document))
		var problems config.Problems
		errors.As(err, &problems)
		if len(problems) != want {
			t.Errorf("%s%v", document, err)
		}
	}
}

// TestDefaults checks whose defaults a file gets, and that its dump has the same ones.
func TestDefaults(t *testing.T) {
	const site = `
entryPoints: { web: { address: ":80" } }
http: { services: { s: { loadBalancer: { healthCheck: { path: /up, interval: 9s }, servers: [ { url: "http://10.0.0.1" } ] } } } }
`
	for document, fall := range map[string]int{
		site:                               3,
		site + "providers: { docker: {} }": 1,
		site + "providers: { docker: {} }\nadmin: { address: \"127.0.0.1:9901\" }":                    3,
		site + "providers: { docker: {} }\nadmin: { address: \"127.0.0.1:9901\" }\ndefaults: traefik": 1,
		site + "providers: { docker: {} }\ndefaults: weir":                                            3,
		site + "Defaults: Traefik": 1,
		site + "defaults: traefik\nrollout: { allowRemoval: false }\naccessLog: { addInternals: true }": 1,
	} {
		cfg, err := config.Load(write(t, t.TempDir(), "x.yaml", document))
		if err != nil {
			t.Fatalf("%s\n%v", document, err)
		}
		if got := cfg.HTTP.Services["s"].LoadBalancer.HealthCheck.Fall; got != fall {
			t.Errorf("%s\nfall is %d, want %d", document, got, fall)
		}
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		again, err := config.Load(write(t, t.TempDir(), "x.yaml", string(dump)))
		if err != nil {
			t.Fatalf("%v\n%s", err, dump)
		}
		if diff := cmp.Diff(cfg, again, sameConfig); diff != "" || cfg.AllowsRemoval() != again.AllowsRemoval() {
			t.Errorf("%s\nthe dump differs (-was +dump):\n%s", document, diff)
		}
	}
}

// TestLongHeads starts with a limit that weir does not have.
func TestLongHeads(t *testing.T) {
	cfg, err := config.Load(write(t, t.TempDir(), "traefik.yml", "providers: { knative: {} }\nentryPoints: { web: { address: \":80\", http: { maxHeaderBytes: 8000000 } } }\n"))
	if err != nil {
		t.Fatal(err)
	}
	if got := cfg.EntryPoints["web"].HTTP.MaxHeaderBytes; got != 4<<20 || !strings.Contains(cfg.Warnings().Error(), "larger headers get 431") {
		t.Errorf("limit %d, warnings: %s", got, cfg.Warnings())
	}
}

// With providers, as in all that Traefik starts with, the defaults that clients notice are Traefik's.
func TestTraefiksDefaults(t *testing.T) {
	const text = `
entryPoints: { web: { address: ":80" }, long: { address: ":81", HTTP: { maxheaderbytes: 1310720, encodeQuerySemicolons: true } }, dns: { address: ":53/udp" } }
http: { services: { a: { loadBalancer: { healthCheck: { path: /x, Interval: 9s }, servers: [ { url: "http://10.0.0.1" } ] } }, b: { loadBalancer: { healthCheck: { path: /x, Fall: 5 }, servers: [ { url: "http://10.0.0.1" } ] } } } }
tcp: { services: { a: { loadBalancer: { healthCheck: {}, servers: [ { address: "10.0.0.1:1" } ] } } } }
tls: { options: { default: {} } }
`
	for _, tt := range []struct {
		providers          string
		fall, rise         int
		heads, longerHeads int
		semicolons         string
	}{
		{"", 3, 2, 64 << 10, 1310720, "keep"},
		{"providers: { docker: {} }", 1, 1, 128 << 10, 1310720 + 4096, "separate"},
	} {
		cfg, err := config.Load(write(t, t.TempDir(), "x.yaml", text+tt.providers))
		if err != nil {
			t.Fatal(err)
		}
		check, own, tcp := cfg.HTTP.Services["a"].LoadBalancer.HealthCheck, cfg.HTTP.Services["b"].LoadBalancer.HealthCheck, cfg.TCP.Services["a"].LoadBalancer.HealthCheck
		if check.Fall != tt.fall || check.Rise != tt.rise || own.Fall != 5 || tcp.Fall != 3 || tcp.Rise != tt.rise {
			t.Errorf("%q: checks %+v, %+v, %+v", tt.providers, check, own, tcp)
		}
		if patient := tcp.FastInterval == tcp.Interval; patient != (tt.providers != "") {
			t.Errorf("%q: fastInterval is %v without interval", tt.providers, tcp.FastInterval)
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
		cfg, err := config.Load(write(t, t.TempDir(), "x.yaml", written))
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

func TestCheckTimeoutLikeTraefik(t *testing.T) {
	for check, want := range map[string]string{"path: /up": "5s", "Timeout: 2s": "2s", "type: http": "1s"} {
		cfg := mustParse(t, "x.yaml", `
defaults: traefik
http: { services: { s: { loadBalancer: { healthCheck: { `+check+` }, servers: [ { url: "http://10.0.0.1" } ] } } } }
`)
		if got := cfg.HTTP.Services["s"].LoadBalancer.HealthCheck.Timeout.String(); got != want {
			t.Errorf("%s: got the timeout %s, want %s", check, got, want)
		}
	}
}

func TestStickyServiceEjectsOnlyOnRequest(t *testing.T) {
	const sticky = "sticky: { cookie: {} }, "
	for keys, want := range map[string]int{"": 5, sticky: 0, sticky + "passiveHealthCheck: { failureWindow: 5s }, ": 1} {
		cfg := mustParse(t, "x.yaml", `
defaults: traefik
http: { services: { s: { loadBalancer: { `+keys+`servers: [ { url: "http://10.0.0.1" } ] } } } }
`)
		if got := cfg.HTTP.Services["s"].LoadBalancer.PassiveHealthCheck.MaxFailedAttempts; got != want {
			t.Errorf("%s: got maxFailedAttempts %d, want %d", keys, got, want)
		}
	}
}
