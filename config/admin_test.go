package config

import (
	"errors"
	"slices"
	"strings"
	"testing"
)

func TestAdminAccess(t *testing.T) {
	const (
		tokens = `tokens: { ops: { file: /run/ops.token } }`
		pair   = `certFile: a.pem, keyFile: a.key`
		certs  = `tls: { ` + pair + `, caFiles: ca.pem, roles: { "*": readOnly } }`
	)
	for _, tt := range []struct {
		name, admin   string
		login         bool
		error, warned string // path and part of the text; empty = none
	}{
		{"default", ``, false, "", ""},
		{"loopback", `address: "127.0.0.1:9901"`, false, "", ""},
		{"socket", `address: "unix:/run/weir.sock"`, false, "", ""},
		{"on the network", `address: ":9901"`, false, "", "admin.address: other hosts get only the probes and /metrics at :9901"},
		{"on the network, for metrics", `address: "10.0.0.5:9901", publicMetrics: true`, false, "", ""},
		{"open to all users", `othersReadOnly: false`, false, "", ""},
		{"open to all hosts", `address: ":9901", othersReadOnly: false`, false, "", "anyone who can connect to :9901 can control weir"},
		{"open on purpose", `address: ":9901", login: never`, false, "", ""},
		{"open, and others are to log in", `address: ":9901", login: remote`, false, "admin.login: no client could log in", ""},
		{"only TLS", `address: ":9901", tls: { ` + pair + ` }`, false, "", "admin.tokens or admin.tls.caFiles"},
		{"open on purpose, with TLS", `address: ":9901", login: never, tls: { ` + pair + ` }`, false, "", ""},
		{"everybody is to log in, and cannot", `login: always`, false, "admin.login: no client could log in", ""},
		{"tokens", `address: ":9901", ` + tokens, true, "", "admin.tokens: the network can read the tokens"},
		{"tokens with TLS", `address: ":9901", tls: { ` + pair + ` }, ` + tokens, true, "", ""},
		{"client certificates", `address: ":9901", ` + certs, true, "", ""},
		{"tokens for nobody", `address: ":9901", login: never, ` + tokens, false, "", "admin.login: with login: never, clients can read"},
		{"tokens on loopback", tokens, false, "", ""},
		{"tokens on loopback for everybody", `login: always, ` + tokens, true, "", ""},
		{"certificates without roles", `address: ":9901", tls: { ` + pair + `, caFiles: ca.pem }`, false, "roles is missing", ""},
		{"roles without certificates", `tls: { ` + pair + `, roles: { a: full } }`, false, "admin.tls.roles: has no effect", ""},
		{"an unknown role", `address: ":9901", tls: { ` + pair + `, caFiles: ca.pem, roles: { a: root } }`, false, `admin.tls.roles.a: unknown role "root"`, ""},
		{"TLS on a socket", `address: "unix:/run/weir.sock", tls: { ` + pair + ` }`, false, "admin.tls: is not possible", ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg, err := Parse("weir.yaml", []byte("entryPoints: { web: { address: \":80\" } }\nadmin: { "+tt.admin+" }\n"))
			if tt.error != "" {
				if err == nil || !strings.Contains(err.Error(), tt.error) {
					t.Errorf("got %v, want an error with %q", err, tt.error)
				}
				return
			}
			if err != nil {
				t.Fatal(err)
			}
			if got := cfg.Admin.NeedsLogin(); got != tt.login {
				t.Errorf("a login is needed: %v, want %v", got, tt.login)
			}
			warnings := cfg.Warnings()
			if (tt.warned == "" && len(warnings) > 0) || (tt.warned != "" && (len(warnings) != 1 || !strings.Contains(warnings.Error(), tt.warned))) {
				t.Errorf("got the warnings %v, want %q", warnings, tt.warned)
			}
			again, err := cfg.Dump()
			if err != nil {
				t.Fatal(err)
			}
			if _, err := Parse("dump.yaml", again); err != nil {
				t.Errorf("the dump is refused: %v", err)
			}
		})
	}
}

func TestOthersAreRestrictedUnlessWritten(t *testing.T) {
	for text, want := range map[string]bool{
		"log: {}":                                         true,
		"providers: { docker: {} }":                       true,
		"admin: { othersReadOnly: true }":                 true,
		"admin: { tokens: { ops: { file: ops.token } } }": true,
		"admin: { othersReadOnly: false }":                false,
		"admin: { othersreadonly: false }":                false,
		"admin: { login: never }":                         false,
	} {
		cfg := mustParse(t, "weir.yaml", text)
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		if got, again := cfg.Admin.RestrictsOthers(), mustParse(t, "dump.yaml", string(dump)).Admin.RestrictsOthers(); got != want || again != want {
			t.Errorf("%s: restricted %t, after a dump %t, want %t", text, got, again, want)
		}
	}
}

func TestRolesInAnyLetterCase(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", `
admin:
  address: ":9901"
  tokens: { a: { file: a.token, role: FULL }, b: { file: b.token } }
  tls: { certFile: a.pem, keyFile: a.key, caFiles: [ca.pem], roles: { alice: readonly } }
`)
	if a := cfg.Admin; a.Tokens["a"].Role != "full" || a.Tokens["b"].Role != "readOnly" || a.TLS.Roles["alice"] != "readOnly" {
		t.Errorf("roles are %v, %v and %v", a.Tokens["a"].Role, a.Tokens["b"].Role, a.TLS.Roles)
	}
	want := []NamedFile{
		{"admin.tls.certFile", "a.pem"}, {"admin.tls.keyFile", "a.key"}, {"admin.tls.caFiles[0]", "ca.pem"},
		{"admin.tokens.a.file", "a.token"}, {"admin.tokens.b.file", "b.token"},
	}
	if got := cfg.NamedFiles(); !slices.Equal(got, want) {
		t.Errorf("files %v, want %v", got, want)
	}
}

func TestParseAdminToken(t *testing.T) {
	for _, tt := range []struct{ name, content, token, error string }{
		{"a line", "0123456789abcdef\n", "0123456789abcdef", ""},
		{"from Windows", " 0123456789abcdef\r\n\r\n", "0123456789abcdef", ""},
		{"empty", "\n", "", "0 characters"},
		{"short", "0123456789abcde", "", "15 characters"},
		{"two", "0123456789abcdef\n0123456789abcdeF\n", "", "one token"},
		{"not ASCII", "0123456789abcdéf", "", "ASCII"},
		{"long", strings.Repeat("x", 2000), "", "longer"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got, err := ParseAdminToken([]byte(tt.content))
			if err == nil {
				err = errors.New("")
			}
			if got != tt.token || !strings.Contains(err.Error(), tt.error) || strings.Contains(err.Error(), "0123") {
				t.Errorf("got %q, %v", got, err)
			}
		})
	}
}

func TestMetricsLanguage(t *testing.T) {
	selection := func(entrypoints, routers, services, servers bool) PrometheusMetrics {
		return PrometheusMetrics{entrypoints, routers, services, servers, nil, nil}
	}
	all := selection(true, true, true, true)
	for _, tt := range []struct {
		text     string
		want     PrometheusMetrics
		warnings int
	}{
		{"log: {}", all, 0},
		{"metrics: {}", all, 0},
		{"metrics: { prometheus: {} }", all, 0},
		{"metrics: { prometheus: true }", all, 0},
		{"metrics:\n  prometheus:\n", all, 0},
		{"metrics: { prometheus: { addServicesLabels: false } }", selection(true, true, false, true), 0},
		{"metrics: { prometheus: { addRoutersLabels: \"false\", addserverslabels: false } }", selection(true, false, true, false), 0},
		{"metrics: { prometheus: { entryPoint: metrics, manualRouting: true } }", all, 0},
	} {
		t.Run(tt.text, func(t *testing.T) {
			cfg := mustParse(t, "weir.yaml", tt.text)
			if got := cfg.Metrics.Selected(); got != tt.want {
				t.Errorf("got %+v, want %+v", got, tt.want)
			}
			if len(cfg.Warnings()) != tt.warnings {
				t.Errorf("warnings %v", cfg.Warnings())
			}
		})
	}
}
