package config

import (
	"fmt"
	"strings"
	"testing"
)

// TestKernelForwarding checks that what the kernel cannot do is refused, and says why.
func TestKernelForwarding(t *testing.T) {
	const base = `
stickTables: { clients: {} }
entryPoints:
  db: { address: ":5432", forwarding: kernel DB }
  dns: { address: ":53/udp", forwarding: kernel DNS }
  web: { address: ":80" }
tcp:
  routers: { db: { entryPoints: db, rule: "HostSNI(BT*BT)", service: db ROUTER } MORE }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" SERVER } ] LB } }, two: { weighted: { services: [ { name: db } ] } } }
  middlewares: { few: { inFlightConn: { amount: 1 } } }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "10.0.0.1:53" } ] UDPLB } } }
http:
  routers: { web: { entryPoints: [ web HTTP ], rule: "Host(BTaBT)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } } }
`
	for _, tt := range []struct{ place, text, want string }{
		{"", "", ""},
		{"DB", ", keepClientAddress: true", ""},
		{"LB", ", healthCheck: { type: tcp }, strategy: maglev", ""},
		{"DB", ", maxConnections: 5", "entryPoints.db.maxConnections"},
		{"DB", ", http3: {}", "entryPoints.db.http3"},
		{"DB", ", proxyProtocol: { insecure: true }", "entryPoints.db.proxyProtocol"},
		{"DNS", ", udp: { maxSessions: 5 }", "entryPoints.dns.udp"},
		{"ROUTER", ", tls: {}", "tcp.routers.db.tls"},
		{"HostSNI(BT*BT)", "ClientIP(BT10.0.0.0/8BT)", "tcp.routers.db.rule: a rule other than HostSNI(`*`) needs the relay"},
		{"ROUTER", ", middlewares: few", "tcp.routers.db.middlewares"},
		{"MORE", ", other: { entryPoints: db, rule: \"HostSNI(`a`)\", tls: { passthrough: true }, service: db }", ""},
		{"MORE", ", other: { entryPoints: db, rule: \"ClientIP(`10.0.0.1`)\", service: db }", "tcp.routers.other.entryPoints"},
		{"LB", ", rebalance: 1m", "loadBalancer.rebalance"},
		{"SERVER", ", maxConnections: 5", ""},
		{"LB", ", serversTransport: { proxyProtocol: {} }", "loadBalancer.serversTransport"},
		{"UDPLB", ", affinity: none", "loadBalancer.affinity"},
		{"LB", ", stickTable: clients", "loadBalancer.stickTable: this setting needs the relay"},
		{"UDPLB", ", stickTable: clients", "loadBalancer.stickTable: this setting needs the relay"},
		{"UDPLB", ", strategy: hrw, hashKey: payload, hashPayload: { length: 8 }", "hashKey: this setting needs the relay"},
		{"HTTP", ", db", "http.routers.web.entryPoints"},
		{"DB", ", directServerReturn: true", "entryPoints.db.address"},
		{"DNS", ", directServerReturn: true", "entryPoints.dns.address"},
		{"entryPoints: [ web HTTP ],", "", ""},
	} {
		text := strings.ReplaceAll(strings.Replace(base, tt.place, tt.text, min(1, len(tt.place))), "BT", "`")
		for _, place := range []string{"DB", "DNS", "ROUTER", "MORE", "SERVER", "UDPLB", "LB", "HTTP"} {
			text = strings.Replace(text, " "+place, "", 1)
		}
		_, err := Parse("weir.yaml", []byte(text))
		got := ""
		if err != nil {
			got = err.Error()
			if tt.want == "" || !strings.Contains(got, tt.want) {
				t.Errorf("%s: %s", tt.text, got)
			}
		} else if tt.want != "" {
			t.Errorf("%s is accepted", tt.text)
		}
	}
}

// TestDirectServerReturn checks that what it cannot do is refused.
func TestDirectServerReturn(t *testing.T) {
	const base = `
entryPoints: { dns: { address: "192.0.2.10:53/udp", forwarding: kernel, directServerReturn: true ENTRYPOINT } }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "10.0.0.1:53" SERVER } ], healthCheck: { type: dns, name: example.org } LB } } }
`
	for _, tt := range []struct{ old, new, want string }{
		{"", "", ""},
		{":53/udp", ":50-59/udp", "cannot change ports"},
		{" LB", ", keepPort: true", ""},
		{"10.0.0.1:53", "10.0.0.1:5353", "cannot change ports"},
		{" ENTRYPOINT", ", keepClientAddress: false", "entryPoints.dns.keepClientAddress"},
		{"kernel", "relay", "entryPoints.dns.directServerReturn"},
		{" LB", ", strategy: leastconn", "loadBalancer.strategy"},
		{" LB", ", passiveHealthCheck: {}", "loadBalancer.passiveHealthCheck"},
		{" SERVER", ", maxConnections: 9", "servers[0].maxConnections"},
	} {
		_, err := Parse("weir.yaml", []byte(strings.NewReplacer(" ENTRYPOINT", "", " SERVER", "", " LB", "").Replace(strings.Replace(base, tt.old, tt.new, 1))))
		if got := fmt.Sprint(err); (err == nil) != (tt.want == "") || !strings.Contains(got, tt.want) {
			t.Errorf("%s: %s, want %q", tt.new, got, tt.want)
		}
	}
}

// TestForwardingAuto checks who forwards, and why.
func TestForwardingAuto(t *testing.T) {
	const base = `
entryPoints: { db: { address: ":5432", forwarding: auto }, dns: { address: ":53/udp", forwarding: auto }, web: { address: ":80", forwarding: auto } }
tcp:
  routers: { db: { entryPoints: db, rule: "HostSNI(BT*BT)", service: db MORE } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:5432" } ], healthCheck: { type: postgres } } } }
udp:
  routers: { dns: { service: dns } }
  services: { dns: { loadBalancer: { servers: [ { address: "10.0.0.1:53" } ] } } }
http:
  routers: { web: { entryPoints: web, rule: "Host(BTaBT)", service: web } }
  services: { web: { loadBalancer: { servers: [ { url: "http://10.0.0.1" } ] } } }
`
	for _, tt := range []struct{ more, db string }{{"", ""}, {", tls: {}", "tcp.routers.db.tls"}} {
		cfg, err := Parse("weir.yaml", []byte(strings.NewReplacer("BT", "`", " MORE", tt.more).Replace(base)))
		if err != nil {
			t.Fatal(err)
		}
		want := map[string]string{"db": tt.db, "dns": "udp.services.dns.loadBalancer", "web": "http.routers.web.entryPoints"}
		for _, c := range cfg.ForwardingChoices() {
			if c.Kernel != (want[c.EntryPoint] == "") || !strings.HasPrefix(c.Why, want[c.EntryPoint]) || cfg.EntryPoints[c.EntryPoint].ForwardsInKernel() != c.Kernel {
				t.Errorf("with %q: %+v", tt.more, c)
			}
			delete(want, c.EntryPoint)
		}
		if len(want) > 0 || len(cfg.HTTP.Routers["web"].EntryPoints) == 0 {
			t.Errorf("no choice for %v; the HTTP router is at %v", want, cfg.HTTP.Routers["web"].EntryPoints)
		}
	}
}

// TestKernelCancels checks that PostgreSQL's clients can cancel queries, or the user knows that they cannot.
func TestKernelCancels(t *testing.T) {
	for _, tt := range []struct {
		service string
		lost    bool
	}{
		{"healthCheck: { type: postgres }", true},
		{"healthCheck: { type: postgres, role: replica }", true},
		{"healthCheck: { type: postgres, role: primary }", false},
		{"healthCheck: { type: postgres }, strategy: hrw", false},
		{"healthCheck: { type: redis }", false},
	} {
		for _, forwarding := range []string{"kernel", "auto", "relay"} {
			cfg := mustParse(t, "weir.yaml", `
entryPoints: { db: { address: ":6000", forwarding: `+forwarding+` } }
tcp:
  routers: { db: { rule: "HostSNI(`+"`*`"+`)", service: db } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:6000" }, { address: "10.0.0.2:6000" } ], `+tt.service+` } } }
`)
			warned := strings.Contains(fmt.Sprint(cfg.Warnings()), "cancel a query")
			warns := tt.lost && forwarding == "kernel" && !cfg.DefaultsToHRW("db", false)
			if inKernel := cfg.EntryPoints["db"].ForwardsInKernel(); warned != warns || inKernel != (forwarding == "kernel" || (forwarding == "auto" && !tt.lost)) {
				t.Errorf("%s, %s: the kernel forwards: %t, and there is a warning: %t", forwarding, tt.service, inKernel, warned)
			}
		}
	}
}

func TestMongoDBCursorsNeedOneServer(t *testing.T) {
	for settings, want := range map[string]bool{
		"healthCheck: {type: mongodb}":                true,
		"healthCheck: {type: mongodb}, strategy: hrw": false,
		"healthCheck: {type: mongodb, role: primary}": false,
		"healthCheck: {type: mongodb, role: replica}": false,
	} {
		cfg := mustParse(t, "weir.yaml", "listen: {db: {address: ':6000', servers: ['10.0.0.1:1', '10.0.0.2:1'], "+settings+"}}")
		if got := strings.Contains(fmt.Sprint(cfg.Warnings()), "cursor"); got != want {
			t.Errorf("%s: warning %t, want %t", settings, got, want)
		}
	}
}

// TestWithoutConntrackEvents checks that what needs them is refused.
func TestWithoutConntrackEvents(t *testing.T) {
	for _, network := range []struct{ suffix, section, rule string }{{"", "tcp", "rule: \"HostSNI(`*`)\", "}, {"/udp", "udp", ""}} {
		for _, tt := range []struct{ entrypoint, server, service, want string }{
			{"forwarding: kernel, conntrackEvents: false", "", ", strategy: maglev", ""},
			{"forwarding: kernel, conntrackEvents: true", "", ", strategy: leastconn", ""},
			{"conntrackEvents: false", "", "", "entryPoints.in.conntrackEvents: needs a kernel"},
			{"forwarding: kernel, conntrackEvents: false", "", ", strategy: p2c", "loadBalancer.strategy: cannot be used at entryPoints.in: with conntrackEvents: false"},
			{"forwarding: kernel, conntrackEvents: false", "", ", passiveHealthCheck: {}", "loadBalancer.passiveHealthCheck"},
			{"forwarding: kernel, conntrackEvents: false", ", maxConnections: 9", "", "servers[0].maxConnections"},
		} {
			_, err := Parse("weir.yaml", fmt.Appendf(nil, `
entryPoints: { in: { address: ":7000%s", %s } }
%s:
  routers: { in: { %sservice: in } }
  services: { in: { loadBalancer: { servers: [ { address: "10.0.0.1:7000" %s } ] %s } } }
`, network.suffix, tt.entrypoint, network.section, network.rule, tt.server, tt.service))
			if got := fmt.Sprint(err); (err == nil) != (tt.want == "") || !strings.Contains(got, tt.want) {
				t.Errorf("%s, %+v: %s", network.section, tt, got)
			}
		}
	}
}

// TestKernelFailover checks the warnings about connections that cannot continue on another node.
func TestKernelFailover(t *testing.T) {
	const kept = `address: "192.0.2.10:6000", keepClientAddress: true`
	for _, tt := range []struct{ entrypoint, strategy, want string }{
		{`address: "192.0.2.10:6000"`, "maglev", "entryPoints.db.forwarding"},
		{`address: ":6000"`, "maglev", "entryPoints.db.forwarding"},
		{`address: "192.0.2.11:6000"`, "maglev", ""},
		{`address: "192.0.2.10:6000", keepClientAddress: false`, "maglev", ""},
		{kept, "wrr", ""},
		{kept + ", conntrackEvents: false", "wrr", "entryPoints.db.conntrackEvents"},
		{kept + ", conntrackEvents: false", "hrw", ""},
	} {
		cfg := mustParse(t, "weir.yaml", `
entryPoints: { db: { forwarding: kernel, `+tt.entrypoint+` } }
tcp:
  routers: { db: { rule: "HostSNI(`+"`*`"+`)", service: db } }
  services: { db: { loadBalancer: { servers: [ { address: "10.0.0.1:6000" }, { address: "10.0.0.2:6000" } ], strategy: `+tt.strategy+` } } }
cluster: { name: prod, node: a, bind: "10.0.0.3:7946", keyFile: /etc/weir/key, addresses: [ { address: 192.0.2.10 } ] }
`)
		got := ""
		for _, w := range cfg.Warnings() {
			if strings.Contains(w.Message, "reset") {
				got += w.Path
			}
		}
		if got != tt.want {
			t.Errorf("%s, %s: warnings about %q, want %q", tt.entrypoint, tt.strategy, got, tt.want)
		}
	}
}
