package config

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// TestShortFormEqualsLongForm writes random subsets of keys in both forms.
func TestShortFormEqualsLongForm(t *testing.T) {
	keys := map[string][3][]string{ // of the entrypoint, the router and the load balancer
		"tcp": {
			{"maxConnections: 9", "transport: {idleTimeout: 1m}", "proxyProtocol: {insecure: true}"},
			{"middlewares: [office]", "tls: {passthrough: true}"},
			{"strategy: hrw", "healthCheck: {type: redis, role: primary}", "holdFor: 3s", "discovery: {dnsSRV: {name: a.test}}"},
		},
		"udp": {
			{"udp: {timeout: 9s}", "forwarding: relay"},
			{"middlewares: [office]"},
			{"affinity: none, protocol: dns", "healthCheck: {type: dns, name: a.test}", "slowStart: 1s"},
		},
	}
	servers := [][2]string{
		{"db1", "{address: 'db1:53'}"}, {"'db2:1'", "{address: 'db2:1'}"}, {"10.0.0.1", "{address: '10.0.0.1:53'}"},
		{"'fd00::1'", "{address: '[fd00::1]:53'}"}, {"'[fd00::2]'", "{address: '[fd00::2]:53'}"},
		{"{address: db3, priority: 1}", "{address: 'db3:53', priority: 1}"},
	}
	schema, r := schemaOf(t), rand.New(rand.NewPCG(1, 1))
	for range 60 {
		network, rule := "udp", ""
		if r.IntN(2) == 0 {
			network, rule = "tcp", ", rule: 'HostSNI(`*`)'"
		}
		var chosen [3]string
		for i, options := range keys[network] {
			for _, option := range options {
				if r.IntN(2) == 0 {
					chosen[i] += ", " + option
				}
			}
		}
		server := servers[r.IntN(len(servers))]
		shared := network + ":\n  middlewares: {office: {ipAllowList: {sourceRange: [10.0.0.0/8]}}}\n"
		short := shared + fmt.Sprintf("listen: {a.b: {address: ':53/%s', servers: [%s]%s}}",
			network, server[0], strings.Join(chosen[:], ""))
		long := shared + "  routers: {a.b: {entryPoints: [a.b], service: a.b" + rule + chosen[1] + "}}\n" +
			"  services: {a.b: {loadBalancer: {servers: [" + server[1] + "]" + chosen[2] + "}}}\n" +
			"entryPoints: {a.b: {dedicated: true, address: ':53/" + network + "'" + chosen[0] + "}}"
		dump := func(text string) string {
			out, err := mustParse(t, "x.yaml", text).Dump()
			if err != nil {
				t.Fatal(err)
			}
			return string(out)
		}
		if diff := cmp.Diff(dump(long), dump(short)); diff != "" {
			t.Fatalf("%s\n(-long +short):\n%s", short, diff)
		}
		if errs := schemaErrors(t, schema, "x.yaml", short); len(errs) > 0 {
			t.Fatalf("%s\nthe schema reports %v, want no error", short, errs)
		}
	}
}

func TestShortFormInSeveralFiles(t *testing.T) {
	cfg, err := LoadTexts([]Text{
		{"a.yaml", []byte("listen:\n  a: {address: ':1', servers: &all [db]}\n  b: {address: ':2', servers: *all}")},
		{"b.toml", []byte("[Listen.c]\nAddress = ':3'\nServers = ['db']\nhealthcheck = {INTERVAL = '1s'}")},
		{"c.yaml", []byte("listen:\nentryPoints: {web: {address: ':80'}}\ntcp: {routers: {r: {rule: 'HostSNI(`*`)', service: a}}}")},
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{"a": "db:1", "b": "db:2", "c": "db:3"} {
		if got := cfg.TCP.Services[name].LoadBalancer.Servers[0].Address; got != want {
			t.Errorf("%s: got the server %s, want %s", name, got, want)
		}
	}
	if got := cfg.TCP.Routers["r"].EntryPoints; !slices.Equal(got, []string{"web"}) {
		t.Errorf("a router without entryPoints uses %v, want only web", got)
	}
}

func TestShortFormErrors(t *testing.T) {
	const valid = "listen:\n  a:\n    address: ':1'\n    servers: [db]\n"
	for document, want := range map[string]string{
		"listen: [a]":                                        "1:9: listen: expected a map",
		"listen: {a: ':1'}":                                  "1:13: listen.a: expected a map",
		"listen: {a@b: {}}":                                  `1:10: listen: the name "a@b" has an @`,
		"listn: {}":                                          `1:1: listn: unknown key (did you mean "listen"?)`,
		"listen: {a: {servers: [db]}}":                       "1:10: listen.a.address: missing",
		"listen: {a: {address: ':1'}}":                       "1:10: listen.a.servers: the service has no servers",
		"listen: {a: {address: x, servers: [db]}}":           `1:23: listen.a.address: "x" has no port`,
		"listen: {a: {address: ':1-9', servers: [db]}}":      "1:41: listen.a.servers[0]: has no port",
		"listen: {a: {address: ':1', servers: [db, 5]}}":     "1:43: listen.a.servers[1].address: expected text",
		valid + "    servers: [db2]":                         "5:5: listen.a.servers: duplicate key",
		valid + "    middleware: [m]\ndefaults: traefik":     `5:5: listen.a.middleware: unknown key (did you mean "middlewares"?)`,
		valid + "    middlewares: [m]":                       `5:19: listen.a.middlewares[0]: no "m" in tcp.middlewares`,
		valid + "    middlewares:":                           "listen.a.middlewares: must not be empty",
		valid + "    affinity: none":                         "5:5: listen.a.affinity: unknown key (only for an address that ends in /udp)",
		valid + "    healthCheck: {type: redis, role: main}": `5:38: listen.a.healthCheck.role: unknown value "main"`,
		valid + "    healthCheck: {send: 1234}":              "listen.a.healthCheck.send: expected text, found the number (hidden)",
		valid + "entryPoints: {a: {address: ':2'}}":          "2:3: listen.a: entryPoints.a is defined twice, first at x.yaml:5:15",
	} {
		_, err := Parse("x.yaml", []byte(document))
		if err == nil || !strings.Contains(err.Error(), want) || strings.Contains(err.Error(), "\n") {
			t.Errorf("%s\ngot %v\nwant only %s", document, err, want)
		}
	}
}

func TestListenRefusesEmptyRestrictions(t *testing.T) {
	for _, mode := range []string{"defaults: weir", "defaults: traefik", "defaults: traefik\nonError: skip"} {
		for _, key := range []string{
			"middlewares:", `middlewares: ""`, "middlewares: []", "middlewares: [~]", "Middlewares:",
			"tls:", `tls: ""`, "tls: { options: }", "allow:", "allow: []",
		} {
			_, err := Parse("weir.yaml", []byte(mode+"\nlisten:\n  a:\n    address: ':1'\n    servers: [db]\n    "+key+"\n"))
			if err == nil || !strings.Contains(err.Error(), "listen.a.") {
				t.Errorf("%q with %q: got the error %v, want one about the key", key, mode, err)
			}
		}
	}
}
