package config

import (
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// loadServices loads a configuration with the TCP services, written as flow mappings.
func loadServices(t *testing.T, services string) *Config {
	t.Helper()
	cfg, err := Load(write(t, t.TempDir(), "weir.yaml", "entryPoints: { db: { address: \":1\" } }\ntcp:\n  services:\n"+services))
	if err != nil {
		t.Fatal(err)
	}
	return cfg
}

func TestMySQLStickiness(t *testing.T) {
	const two = `servers: [ { address: "10.0.0.1:3306" }, { address: "10.0.0.2:3306" } ]`
	const others = `servers: [ { address: "10.0.0.1:1" }, { address: "10.0.0.2:1" } ]`
	for _, tt := range []struct {
		name, services string
		want           []string
	}{
		{"port", "    s: { loadBalancer: { strategy: wrr, " + two + " } }\n", []string{"tcp.services.s.loadBalancer"}},
		{"name", "    our-MariaDB: { loadBalancer: { strategy: wrr, " + others + " } }\n", []string{"tcp.services.our-MariaDB.loadBalancer"}},
		{"type of check", "    s: { loadBalancer: { strategy: wrr, healthCheck: { type: mysql }, " + others + " } }\n", []string{"tcp.services.s.loadBalancer"}},
		{"found at run time", "    s: { loadBalancer: { strategy: wrr, discovery: { dns: { name: db.example.com, port: 3306 } } } }\n", []string{"tcp.services.s.loadBalancer"}},
		{"by the port too", "    s: { loadBalancer: { strategy: hrw, hashKey: sourceIPPort, " + two + " } }\n", []string{"tcp.services.s.loadBalancer"}},
		{"two services", "    a: { loadBalancer: { servers: [ { address: \"10.0.0.1:3306\" } ] } }\n    b: { loadBalancer: { servers: [ { address: \"10.0.0.2:3306\" } ] } }\n" +
			"    s: { weighted: { services: [ { name: a }, { name: b } ] } }\n", []string{"tcp.services.s.weighted"}},

		{"default", "    s: { loadBalancer: { " + two + " } }\n", nil},
		{"sticks", "    s: { loadBalancer: { strategy: hrw, " + two + " } }\n", nil},
		{"sticks by maglev", "    s: { loadBalancer: { strategy: maglev, " + two + " } }\n", nil},
		{"one server", "    s: { loadBalancer: { servers: [ { address: \"10.0.0.1:3306\" } ] } }\n", nil},
		{"one at a time", "    s: { loadBalancer: { servers: [ { address: \"10.0.0.1:3306\" }, { address: \"10.0.0.2:3306\", priority: 1 } ] } }\n", nil},
		{"another database on that port", "    s: { loadBalancer: { healthCheck: { type: postgres }, " + two + " } }\n", nil},
		{"something else", "    s: { loadBalancer: { " + others + " } }\n", nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var got []string
			for _, w := range loadServices(t, tt.services).Warnings() {
				got = append(got, w.Path)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("-want +got:\n%s", diff)
			}
		})
	}
}

func TestDefaultsToHRW(t *testing.T) {
	const two = `servers: [ { address: "10.0.0.1:3306" }, { address: "10.0.0.2:3306" } ]`
	for keys, want := range map[string]bool{
		two:                             true,
		two + ", strategy: wrr":         false,
		two + ", activeStandby: true":   false,
		two + ", hashKey: sourceIPPort": false,
		two + ", healthCheck: { type: mysql, role: primary }":    true,
		two + ", healthCheck: { type: postgres }":                false,
		two + ", healthCheck: { type: postgres, role: replica }": true,
		`servers: [ { address: "db.example.com:3306" } ]`:        true,
		`servers: [ { address: "10.0.0.1:3306" } ]`:              false,
	} {
		cfg := loadServices(t, "    s: { loadBalancer: { "+keys+" } }\n")
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		got, dumped := cfg.DefaultsToHRW("s", false), mustParse(t, "dump.yaml", string(dump)).DefaultsToHRW("s", false)
		if got != want || dumped != want {
			t.Errorf("%s: got %t, and %t from the dump, want %t", keys, got, dumped, want)
		}
	}
	implied := loadServices(t, "    s: { loadBalancer: { "+two+" } }\n")
	written := loadServices(t, "    s: { loadBalancer: { strategy: wrr, "+two+" } }\n")
	if implied.Sum() != written.Sum() || len(written.WrittenDefaults()) > 0 {
		t.Error("the default changes the checksum, which nodes of release 0.6.0 compare")
	}
}

func TestProvidedServiceDefaultsToHRW(t *testing.T) {
	servers := []any{map[string]any{"address": "10.0.0.1:3306"}, map[string]any{"address": "10.0.0.2:3306"}}
	cfg, problems := mustParse(t, "weir.yaml", "providers: { docker: {} }").With([]Provided{
		{Path: "tcp.services.implied@docker", Value: map[string]any{"loadBalancer": map[string]any{"servers": servers}}},
		{Path: "tcp.services.written@docker", Value: map[string]any{
			"loadBalancer": map[string]any{"servers": servers, "strategy": "wrr"},
		}},
	})
	if !cfg.DefaultsToHRW("implied@docker", false) || cfg.DefaultsToHRW("written@docker", false) {
		t.Errorf("only the service without a strategy must use hrw; problems: %v", problems)
	}
}

func TestHasPostgres(t *testing.T) {
	cfg := loadServices(t, `
    port:  { loadBalancer: { servers: [ { address: "10.0.0.1:5432" } ] } }
    check: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], healthCheck: { type: postgres } } }
    found: { loadBalancer: { discovery: { dns: { name: db.example.com, port: 5432 } } } }
    other: { loadBalancer: { servers: [ { address: "10.0.0.1:15432" } ] } }
    redis: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" } ], healthCheck: { type: redis } } }
    spread: { weighted: { services: [ { name: other }, { name: port } ] } }
    spare: { failover: { service: other, fallback: check } }
    others: { failover: { service: other, fallback: redis } }
`)
	for name, want := range map[string]bool{
		"port": true, "check": true, "found": true, "spread": true, "spare": true, "other": false, "redis": false, "others": false, "none": false,
	} {
		if got := cfg.TCP.HasPostgres(name); got != want {
			t.Errorf("%s: %v, want %v", name, got, want)
		}
	}
}

const roleConfig = `
entryPoints: { db: { address: ":5432" } }
tcp:
  routers: { db: { rule: "HostSNI(` + "`*`" + `)", service: db } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" } ], KEYS } } }
`

func TestRoleDefaults(t *testing.T) {
	for _, tt := range []struct {
		keys, onUnhealthy string
		holdFor           time.Duration
	}{
		{"healthCheck: { type: postgres }", "keep", 0},
		{"healthCheck: { type: postgres, role: primary }", "close", 10 * time.Second},
		{"healthCheck: { type: postgres, role: replica, maxLag: 1s, passwordFile: /p }, onUnhealthy: keep, holdFor: 0s", "keep", 0},
		{"healthCheck: { type: postgres, role: primary }, queue: { limit: 0 }", "close", 0},
		{"healthCheck: { type: patroni }", "close", 10 * time.Second},
	} {
		cfg := mustParse(t, "weir.yaml", strings.Replace(roleConfig, "KEYS", tt.keys, 1))
		dump, err := cfg.Dump()
		if err != nil {
			t.Fatal(err)
		}
		for _, c := range []*Config{cfg, mustParse(t, "dump.yaml", string(dump))} {
			if l := c.TCP.Services["db"].LoadBalancer; l.OnUnhealthy != tt.onUnhealthy || time.Duration(l.HoldFor) != tt.holdFor {
				t.Errorf("%s: onUnhealthy %s, holdFor %v", tt.keys, l.OnUnhealthy, l.HoldFor)
			}
		}
	}
}

func TestRoleProblems(t *testing.T) {
	for keys, want := range map[string]string{
		"healthCheck: { type: mongodb, role: primary, passwordFile: /a }":                      "without a login",
		"healthCheck: { type: patroni, scheme: http, tls: {} }":                                "contradicts scheme",
		"healthCheck: { type: redis, tls: { serverName: 'a b' } }":                             "is not a host name",
		"healthCheck: { type: http, method: HEAD, expect: ok }":                                "has no body",
		"healthCheck: { send: a, steps: [ { expect: b } ] }":                                   "cannot be combined",
		"healthCheck: { steps: [ { expect: b }, {} ] }":                                        "steps[1]: is empty",
		"healthCheck: { type: tcp, role: primary }":                                            "only for type postgres, mysql, redis",
		"healthCheck: { type: postgres, role: leader }":                                        "primary, replica",
		"healthCheck: { type: postgres, role: primary, maxLag: 1s }":                           "without role: replica",
		"healthCheck: { type: redis, user: weir }":                                             "has no effect for type redis",
		"healthCheck: { type: redis, role: primary, sentinel: { master: a, servers: [ x ] } }": `"x" is not ip:port or name:port`,
		"healthCheck: { type: patroni, role: replica, maxLag: 1s }":                            "/replica?lag=16MB",
		"healthCheck: { type: postgres, passwordFile: /p }":                                    "without role",
		"healthCheck: { type: postgres, role: primary }, panicThreshold: 50":                   "panicThreshold: sends connections to servers that do not have the role",
	} {
		_, err := Parse("weir.yaml", []byte(strings.Replace(roleConfig, "KEYS", keys, 1)))
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %q", keys, err, want)
		}
	}
}

func TestDumpLeavesRecognitionOpen(t *testing.T) {
	dump, err := mustParse(t, "weir.yaml", `listen:
  a: { address: ":1", discovery: { dnsSRV: { name: _a._tcp.test } }, activeStandby: true }
  b: { address: ":1/udp", discovery: { dnsSRV: { name: _b._udp.test } }, responses: 0 }
`).Dump()
	if err != nil || strings.Contains(string(dump), "healthCheck:") || !strings.Contains(string(dump), "responses: 0") {
		t.Errorf("want no healthCheck, and responses: 0; got %v:\n%s", err, dump)
	}
}
