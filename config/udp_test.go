package config

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

// soundUDP is a valid configuration. The tests add errors to it.
const soundUDP = `
entryPoints: {dns: {address: ":53/udp"}, games: {address: ":1000-1010/udp"}}
udp:
  services:
    s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}
    n: {loadBalancer: {affinity: none, servers: [{address: "10.0.0.1:1"}]}}
`

func TestCheckUDPProblems(t *testing.T) {
	tests := []struct {
		name, document string
		want           []string // without the file name
	}{
		{"references", soundUDP + `
  routers:
    r: {entryPoints: [dsn, dns, dns], service: x, middlewares: [clam, s@docker]}
    q: {entryPoints: [games]}
  middlewares: {calm: {rateLimit: {average: 1}}}
  serversTransports: {plain: {}}
  unused: {}
`, []string{
			`9:23: udp.routers.r.entryPoints[0]: no "dsn" in entryPoints (did you mean "dns"?)`,
			`9:33: udp.routers.r.entryPoints[2]: "dns" is listed twice`,
			`9:48: udp.routers.r.service: no "x" in udp.services (did you mean "n"?)`,
			`9:65: udp.routers.r.middlewares[0]: no "clam" in udp.middlewares (did you mean "calm"?)`,
			`9:71: udp.routers.r.middlewares[1]: "s@docker" names the provider "docker", which is not in use (add providers.docker; for an object of the files, remove the @ suffix)`,
			`10:5: udp.routers.q.service: missing (Name of the UDP service for the datagrams)`,
			`13:3: udp.unused: unknown key (known here: routers, middlewares, services, serversTransports)`,
		}},
		{"networks do not mix", `
entryPoints: {web: {address: ":80", udp: {}}, dns: {address: ":53/udp"}}
udp:
  routers: {r: {entryPoints: [web], service: s}}
  services: {s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}}
tcp:
  routers: {r: {entryPoints: [dns], service: s, rule: "HostSNI(` + "`*`" + `)"}}
  services: {s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}}
`, []string{
			`2:37: entryPoints.web.udp: only for an address that ends in /udp`,
			`4:31: udp.routers.r.entryPoints[0]: "web" listens on tcp and this router is for udp`,
			`7:31: tcp.routers.r.entryPoints[0]: "dns" listens on udp and this router is for tcp`,
		}},
		{"nowhere to listen", `
entryPoints: {web: {address: ":80"}}
udp:
  routers: {r: {service: s}}
  services: {s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}}
`, []string{`4:13: udp.routers.r.entryPoints: there is no UDP entrypoint to listen on (add one to entryPoints, with an address that ends in /udp)`}},
		{"two routers at one entrypoint", soundUDP + `
  routers:
    a: {entryPoints: [games], service: s}
    b: {entryPoints: [dns, games], service: s}
    c: {entryPoints: [dns], service: n}
`, []string{
			`10:28: udp.routers.b.entryPoints[1]: "games" has a router already, udp.routers.a at x.yaml:9:5 (use separate entrypoints for each router; QUIC connections can also be told apart by a rule with HostSNI)`,
			`11:23: udp.routers.c.entryPoints[0]: "dns" has a router already, udp.routers.b at x.yaml:10:5 (use separate entrypoints for each router; QUIC connections can also be told apart by a rule with HostSNI)`,
		}},
		{"a router at all entrypoints and another one", soundUDP + `
  routers:
    a: {entryPoints: [games], service: s}
    b: {service: s}
`, []string{
			`10:5: udp.routers.b.entryPoints: "games" has a router already, udp.routers.a at x.yaml:9:5 (use separate entrypoints for each router; QUIC connections can also be told apart by a rule with HostSNI)`,
		}},
		{"rules", soundUDP + `
  routers:
    b: {entryPoints: [games], service: s, priority: 3}
    c: {entryPoints: [games], service: n, rule: "HostSNI(` + "`x.example`" + `)"}
    d: {entryPoints: [dns], service: s, rule: "HostSNI(` + "`x.example`" + `)"}
    e: {entryPoints: [dns], service: s, rule: "ALPN(` + "`h3`" + `)"}
    f: {entryPoints: [dns], service: s}
`, []string{
			`9:53: udp.routers.b.priority: has no effect without a rule (add a rule, or remove the key: without a rule, the router gets what no other router matches)`,
			`10:40: udp.routers.c.service: udp.services.n has no flows (affinity none), but udp.routers.c has a rule at the same entrypoint, games (write affinity: source, or use another entrypoint)`,
		}},
		{"keys of TCP at an entrypoint of UDP", `
entryPoints:
  a:
    address: ":53/udp"
    asDefault: true
    proxyProtocol: {}
    forwardedHeaders: {insecure: true}
    http: {middlewares: [nope]}
    maxConnections: 5
    transport:
      sniffTimeout: 1s
      idleTimeout: 1m
      respondingTimeouts: {}
      keepAliveMaxRequests: 1
      keepAliveMaxTime: 1s
      lifeCycle: {graceTimeOut: 1s}
`, []string{
			`5:16: entryPoints.a.asDefault: has no effect for a UDP entrypoint (a UDP router without entryPoints takes all UDP entrypoints)`,
			`6:5: entryPoints.a.proxyProtocol: has no effect for a UDP entrypoint`,
			`7:5: entryPoints.a.forwardedHeaders: has no effect for a UDP entrypoint`,
			`8:5: entryPoints.a.http: has no effect for a UDP entrypoint`,
			`9:21: entryPoints.a.maxConnections: has no effect for a UDP entrypoint (write udp.maxSessions)`,
			`11:21: entryPoints.a.transport.sniffTimeout: has no effect for a UDP entrypoint`,
			`12:20: entryPoints.a.transport.idleTimeout: has no effect for a UDP entrypoint (write udp.timeout)`,
			`13:7: entryPoints.a.transport.respondingTimeouts: has no effect for a UDP entrypoint`,
			`14:29: entryPoints.a.transport.keepAliveMaxRequests: has no effect for a UDP entrypoint`,
			`15:25: entryPoints.a.transport.keepAliveMaxTime: has no effect for a UDP entrypoint`,
		}},
		{"limits", `
entryPoints:
  a: {address: ":1/udp", udp: {timeout: 0s, maxSessions: 0, maxSessionsPerSource: 0, maxAmplification: -1}}
`, []string{
			`3:41: entryPoints.a.udp.timeout: 0s is below the minimum of 1ms`,
			`3:58: entryPoints.a.udp.maxSessions: 0 is below the minimum of 1`,
			`3:83: entryPoints.a.udp.maxSessionsPerSource: 0 is below the minimum of 1`,
			`3:104: entryPoints.a.udp.maxAmplification: -1 is below the minimum of 0`,
		}},
		{"clashes", `
entryPoints: {a: {address: ":53"}, b: {address: ":50-60/udp"}, c: {address: "10.0.0.1:53/udp"}, d: {address: ":9901/udp"}}
`, []string{
			`2:77: entryPoints.c.address: 10.0.0.1:53/udp clashes with :50-60/udp of entryPoints.b at x.yaml:2:49`,
		}},
		{"middlewares, used or not", soundUDP + `
  routers: {r: {service: s, middlewares: [a]}}
  middlewares:
    a: {}
    b: {ipAllowList: {}, rateLimit: {burst: 0}}
    c: {maxSessionsPerSource: {}}
    d: {maxSessionsPerSource: {amount: 0}}
    e: {inFlightConn: {amount: 1}}
    f: {ipAllowList: {sourceRange: [10.0.0.0/33]}}
`, []string{
			`10:5: udp.middlewares.a: is empty (write one of ipAllowList, ipDenyList, rateLimit, maxSessionsPerSource, crowdSec, geoBlock)`,
			`11:5: udp.middlewares.b: ipAllowList and rateLimit are mutually exclusive (give each its own name)`,
			`11:9: udp.middlewares.b.ipAllowList.sourceRange: missing (Client addresses or networks to accept)`,
			`11:26: udp.middlewares.b.rateLimit.average: missing (Average number of new connections or datagrams allowed per period and client address)`,
			`11:45: udp.middlewares.b.rateLimit.burst: 0 is below the minimum of 1`,
			`12:9: udp.middlewares.c.maxSessionsPerSource.amount: missing (Maximum number of flows per client address)`,
			`13:40: udp.middlewares.d.maxSessionsPerSource.amount: 0 is below the minimum of 1`,
			`14:9: udp.middlewares.e.inFlightConn: unknown key (known here: ipAllowList, ipDenyList, rateLimit, maxSessionsPerSource, crowdSec, geoBlock)`,
			`15:37: udp.middlewares.f.ipAllowList.sourceRange[0]: "10.0.0.0/33" is not a prefix (write an address or a network such as "10.0.0.0/8")`,
		}},
		{"load balancers", soundUDP + `
    a: {loadBalancer: {servers: [{address: x, tls: true}], hashKey: sni, onUnhealthy: close, retries: 4}}
    b: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], strategy: leasttime, retries: -1, responses: -1}}
    c: {loadBalancer: {}}
    d: {}
    e: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], discovery: {dnsSRV: {name: x, resolver: y}}}}
`, []string{
			`8:44: udp.services.a.loadBalancer.servers[0].address: "x" is not ip:port or name:port (write ip:port or name:port, such as "10.0.0.1:5432" or "db.internal:5432")`,
			`8:47: udp.services.a.loadBalancer.servers[0].tls: unknown key (known here: address, weight, priority, maxConnections, checkPort, name, zone)`,
			`8:69: udp.services.a.loadBalancer.hashKey: unknown value "sni" (one of sourceIP, sourceIPPort, payload)`,
			`8:74: udp.services.a.loadBalancer.onUnhealthy: unknown key (known here: strategy, hashKey, hashPayload, hashServerPort, stickTable, affinity, protocol, queryTimeout, servers, keepPort, discovery, quicLB, healthCheck, passiveHealthCheck, slowStart, panicThreshold, responses, retries, serversTransport, responseTimeout, activeStandby, failbackAfter, sourceAddress, preferZone)`,
			`8:103: udp.services.a.loadBalancer.retries: 4 is above the maximum of 3`,
			`9:70: udp.services.b.loadBalancer.strategy: unknown value "leasttime" (one of wrr, leastconn, p2c, maglev, hrw, random, first)`,
			`9:90: udp.services.b.loadBalancer.retries: -1 is below the minimum of 0`,
			`9:105: udp.services.b.loadBalancer.responses: -1 is below the minimum of 0`,
			`10:9: udp.services.c.loadBalancer.servers: the service has no servers (add one, such as { address: "10.0.0.1:5432" }, or write discovery)`,
			`11:5: udp.services.d: is empty (write one of loadBalancer, weighted, failover)`,
			`12:100: udp.services.e.loadBalancer.discovery.dnsSRV.resolver: no "y" in resolvers (resolvers is empty)`,
		}},
		{"tftp", `
udp:
  services:
    a: {loadBalancer: {servers: [{address: "10.0.0.1:69"}], affinity: none, protocol: tftp}}
    b: {loadBalancer: {servers: [{address: "10.0.0.1:69"}], protocol: tftp, responses: 1}}
`, []string{
			`4:87: udp.services.a.loadBalancer.protocol: needs affinity: source (a file takes many datagrams, all of one server)`,
			`5:88: udp.services.b.loadBalancer.responses: cannot be used with protocol tftp (a file takes many datagrams; remove the key)`,
		}},
		{"affinity", soundUDP + `
    a: {loadBalancer: &l {servers: [{address: "10.0.0.1:1"}], protocol: auto, queryTimeout: 1s}}
    b: {loadBalancer: {<<: *l, affinity: none, protocol: oneWay, responses: 1}}
    c: {loadBalancer: {<<: *l, affinity: nome, responses: 1}}
    d: {loadBalancer: {<<: *l, affinity: none, protocol: quic, queryTimeout: 0s}}
`, []string{
			`8:73: udp.services.a.loadBalancer.protocol: has no effect with affinity source (only with affinity: none)`,
			`8:93: udp.services.a.loadBalancer.queryTimeout: has no effect with affinity source (only with affinity: none)`,
			`8:93: udp.services.b.loadBalancer.queryTimeout: has no effect with protocol oneWay (there are no responses; remove the key)`,
			`9:77: udp.services.b.loadBalancer.responses: has no effect with affinity none (there are no flows; remove the key)`,
			`10:42: udp.services.c.loadBalancer.affinity: unknown value "nome" (did you mean "none"?)`,
			`11:58: udp.services.d.loadBalancer.protocol: unknown value "quic" (one of auto, dns, oneWay, tftp)`,
			`11:78: udp.services.d.loadBalancer.queryTimeout: 0s is below the minimum of 1ms`,
		}},
		{"servers transports", soundUDP + `
    a: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: {proxyProtocol: {version: 1}}}}
    b: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: plan}}
    c: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: {proxyProtocol: {version: 3}}}}
    d: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: 5}}
  serversTransports: {plain: {}, old: {proxyProtocol: {version: 1}}, secure: {tls: {}}}
`, []string{
			`8:104: udp.services.a.loadBalancer.serversTransport.proxyProtocol.version: version 1 has no header for datagrams (write 2, or remove the key)`,
			`9:78: udp.services.b.loadBalancer.serversTransport: no "plan" in udp.serversTransports (did you mean "plain"?)`,
			`10:104: udp.services.c.loadBalancer.serversTransport.proxyProtocol.version: 3 is above the maximum of 2`,
			`11:78: udp.services.d.loadBalancer.serversTransport: expected a name or a map, found the number 5`,
			`12:65: udp.serversTransports.old.proxyProtocol.version: version 1 has no header for datagrams (write 2, or remove the key)`,
			`12:79: udp.serversTransports.secure.tls: unknown key (known here: proxyProtocol)`,
		}},
		{"cycles and unknown services", soundUDP + `
    a: {weighted: {services: [{name: b}, {name: a}]}}
    b: {failover: {service: c, fallback: nope}}
    c: {weighted: {services: [{name: a}, {name: s@file}, {name: s, weight: -1}]}}
`, []string{
			`8:49: udp.services.a.weighted.services[1].name: reference cycle: a -> a`,
			`9:42: udp.services.b.failover.fallback: no "nope" in udp.services (there are a, b, c, n, s)`,
			`10:38: udp.services.c.weighted.services[0].name: reference cycle: a -> b -> c -> a`,
			`10:76: udp.services.c.weighted.services[2].weight: -1 is below the minimum of 0`,
		}},
		{"manners that do not go together", soundUDP + `
    dns: {loadBalancer: {affinity: none, protocol: dns, servers: [{address: "10.0.0.1:1"}]}}
    slow: {loadBalancer: {affinity: none, protocol: dns, queryTimeout: 9s, servers: [{address: "10.0.0.1:1"}]}}
    log: {loadBalancer: {affinity: none, protocol: oneWay, servers: [{address: "10.0.0.1:1"}]}}
    odd: {loadBalancer: {affinity: nome, servers: [{address: "10.0.0.1:1"}]}}
    w: {weighted: {services: [{name: s}, {name: odd}, {name: n}]}}
    f: {failover: {service: n, fallback: dns}}
    g: {failover: {service: dns, fallback: slow}}
    h: {failover: {service: log, fallback: f}}
    i: {weighted: {services: [{name: f}, {name: n}]}}
`, []string{
			`11:36: udp.services.odd.loadBalancer.affinity: unknown value "nome" (did you mean "none"?)`,
			`12:62: udp.services.w.weighted.services[2].name: udp.services.n has affinity none, protocol auto, queryTimeout 10s, but udp.services.s has affinity source (these settings must be the same for all servers behind a service)`,
			`13:42: udp.services.f.failover.fallback: udp.services.dns has affinity none, protocol dns, queryTimeout 10s, but udp.services.n has affinity none, protocol auto, queryTimeout 10s (these settings must be the same for all servers behind a service)`,
			`14:44: udp.services.g.failover.fallback: udp.services.slow has affinity none, protocol dns, queryTimeout 9s, but udp.services.dns has affinity none, protocol dns, queryTimeout 10s (these settings must be the same for all servers behind a service)`,
			`15:44: udp.services.h.failover.fallback: udp.services.n has affinity none, protocol auto, queryTimeout 10s, but udp.services.log has affinity none, protocol oneWay (these settings must be the same for all servers behind a service)`,
		}},
		{"bounds of flows where there are none", `
entryPoints: {dns: {address: ":53/udp", udp: {maxAmplification: 3}}, games: {address: ":1/udp", udp: {maxAmplification: 3}}}
udp:
  routers:
    dns:   {entryPoints: [dns], service: w, middlewares: [calm, few]}
    games: {entryPoints: [games], service: s, middlewares: [few]}
  middlewares: {few: {maxSessionsPerSource: {amount: 1}}, calm: {rateLimit: {average: 1}}}
  services:
    w: {weighted: {services: [{name: n}]}}
    n: {loadBalancer: {affinity: none, servers: [{address: "10.0.0.1:1"}]}}
    s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}
`, []string{
			`2:65: entryPoints.dns.udp.maxAmplification: limits flows, but udp.services.n has none (affinity none) (have the servers limit their responses, or write affinity: source there)`,
			`5:65: udp.routers.dns.middlewares[1]: limits flows, but udp.services.n has none (affinity none) (write a rateLimit, which limits datagrams)`,
		}},
		{"health checks", soundUDP + `
    a: {loadBalancer: &l {servers: [{address: "10.0.0.1:1"}], healthCheck: {}}}
    b: {loadBalancer: {<<: *l, healthCheck: {type: dns, expect: 10.0.0.1}}}
    c: {loadBalancer: {<<: *l, healthCheck: {type: dns, name: "a b", recordType: ANY, send: x}}}
    d: {loadBalancer: {<<: *l, healthCheck: {send: x, name: a, recordType: A, path: /}}}
    e: {loadBalancer: {<<: *l, healthCheck: {type: redis}}}
    f: {loadBalancer: {<<: *l, healthCheck: {type: http, port: 8080, mode: http, followRedirects: true, recordType: A}}}
    g: {loadBalancer: {<<: *l, healthCheck: {type: dns, name: a..b, expect: x}}}
`, []string{
			`8:63: udp.services.a.loadBalancer.healthCheck.send: missing (set the data to send: UDP has no connection to check)`,
			`9:32: udp.services.b.loadBalancer.healthCheck.name: missing (the name to ask for)`,
			`10:63: udp.services.c.loadBalancer.healthCheck.name: "a b" is not a domain name`,
			`10:82: udp.services.c.loadBalancer.healthCheck.recordType: unknown value "ANY" (one of A, AAAA, SOA, NS, SRV, TXT, MX, PTR, CNAME)`,
			`10:93: udp.services.c.loadBalancer.healthCheck.send: has no effect for type dns (only for type tcp, tls, udp)`,
			`11:61: udp.services.d.loadBalancer.healthCheck.name: has no effect for type udp (only for type dns)`,
			`11:76: udp.services.d.loadBalancer.healthCheck.recordType: has no effect for type udp (only for type dns)`,
			`11:85: udp.services.d.loadBalancer.healthCheck.path: has no effect for type udp (only for type http, patroni, tftp)`,
			`12:52: udp.services.e.loadBalancer.healthCheck.type: redis does not fit a UDP service (one of udp, dns, tftp, radius, ntp, stun, sip, ping, tcp, http, command)`,
			`13:76: udp.services.f.loadBalancer.healthCheck.mode: not supported by weir (write type)`,
			`13:99: udp.services.f.loadBalancer.healthCheck.followRedirects: not supported by weir (redirects are healthy unless status is set)`,
			`13:117: udp.services.f.loadBalancer.healthCheck.recordType: has no effect for type http (only for type dns)`,
			`14:63: udp.services.g.loadBalancer.healthCheck.name: "a..b" is not a domain name`,
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse("x.yaml", []byte(tt.document))
			var got []string
			for _, p := range problemsOf(t, err) {
				got = append(got, strings.TrimPrefix(p.Error(), "x.yaml:"))
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

func TestUDPDefaults(t *testing.T) {
	seconds := func(n int) Duration { return Duration(n) * Duration(time.Second) }
	load := func(rest string) *Config {
		return mustParse(t, "x.yaml", `
entryPoints: {dns: {address: ":53/udp"}, games: {address: ":1/udp", udp: {maxSessions: 5}}, web: {address: ":80", asDefault: true}}
udp:
  routers: {r: {service: s}}
  services: {s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], `+rest+`}}}
`)
	}
	t.Run("limits", func(t *testing.T) {
		cfg := load("")
		want := map[string]*UDPSessions{
			"dns":   {Timeout: seconds(60), MaxSessions: 65536, MaxSessionsPerSource: 4096},
			"games": {Timeout: seconds(60), MaxSessions: 5, MaxSessionsPerSource: 4096},
			"web":   nil,
		}
		for name, limits := range want {
			if diff := cmp.Diff(limits, cfg.EntryPoints[name].UDP); diff != "" {
				t.Errorf("%s (-want +got):\n%s", name, diff)
			}
		}
	})
	t.Run("a router without entrypoints", func(t *testing.T) {
		if diff := cmp.Diff([]string{"dns", "games"}, load("").UDP.Routers["r"].EntryPoints); diff != "" {
			t.Errorf("(-want +got):\n%s", diff)
		}
	})
	balancers := []struct {
		name, keys string
		want       UDPLoadBalancer // only the fields of the UDP mode
	}{
		{"defaults", "", UDPLoadBalancer{Affinity: "source", Retries: 2}},
		{"flows", "affinity: source, responses: 1, retries: 0", UDPLoadBalancer{Affinity: "source", Responses: 1}},
		{"datagrams", "affinity: none", UDPLoadBalancer{Affinity: "none", Protocol: "auto", QueryTimeout: seconds(10), Retries: 2}},
		{"dns", "affinity: none, protocol: dns, queryTimeout: 1s", UDPLoadBalancer{Affinity: "none", Protocol: "dns", QueryTimeout: seconds(1), Retries: 2}},
		{"one way", "affinity: none, protocol: oneWay", UDPLoadBalancer{Affinity: "none", Protocol: "oneWay", Retries: 2}},
	}
	for _, tt := range balancers {
		t.Run(tt.name, func(t *testing.T) {
			l := load(tt.keys).UDP.Services["s"].LoadBalancer
			got := UDPLoadBalancer{Affinity: l.Affinity, Protocol: l.Protocol, QueryTimeout: l.QueryTimeout, Responses: l.Responses, Retries: l.Retries}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
	checks := []struct{ name, keys, typ, recordType string }{
		{"udp", "send: x", "udp", ""},
		{"dns", "type: dns, name: example.com.", "dns", "A"},
		{"dns without a name", "type: dns", "dns", "NS"},
		{"the root", "type: dns, name: ., recordType: SOA", "dns", "SOA"},
	}
	for _, tt := range checks {
		t.Run("health check "+tt.name, func(t *testing.T) {
			h := load("healthCheck: {" + tt.keys + "}").UDP.Services["s"].LoadBalancer.HealthCheck
			if h.Type != tt.typ || h.RecordType != tt.recordType {
				t.Errorf("type %q and records %q, want %q and %q", h.Type, h.RecordType, tt.typ, tt.recordType)
			}
		})
	}
}

func TestUDPTransport(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
udp:
  serversTransports: {p: {proxyProtocol: {version: 2}}}
  services:
    named:  {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: p@file}}
    inline: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], affinity: none, serversTransport: {proxyProtocol: {}}}}
    none:   {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}
`)
	want := map[string]*UDPServersTransport{
		"named":  {ProxyProtocol: &SendProxyProtocol{Version: 2}},
		"inline": {ProxyProtocol: &SendProxyProtocol{Version: 2}},
		"none":   {},
	}
	for name, transport := range want {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(transport, cfg.UDP.Transport(cfg.UDP.Services[name].LoadBalancer)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

// Keys without effect for UDP are rejected, so a dump must not have them.
func TestDumpOfUDPEntryPoint(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `entryPoints: {"a.b": {address: ":53/udp", transport: {lifeCycle: {graceTimeOut: 5s}}}}`)
	dump, err := cfg.Dump()
	if err != nil {
		t.Fatal(err)
	}
	const want = `entryPoints:
  a.b:
    address: :53/udp
    transport:
      lifeCycle:
        graceTimeOut: 5s
    udp:
      maxSessions: 65536
`
	if !strings.Contains(string(dump), want) {
		t.Errorf("the dump is\n%s\nwant in it\n%s", dump, want)
	}
}

func TestIsDomainName(t *testing.T) {
	long := strings.Repeat("a", 63)
	tests := []struct {
		name, domain string
		want         bool
	}{
		{"plain", "example.com", true},
		{"with its last dot", "example.com.", true},
		{"the root", ".", true},
		{"of a service", "_sip._udp.example.com", true},
		{"the longest label", long, true},
		{"a longer one", long + "a", false},
		{"the longest name", strings.Repeat(long+".", 3) + long[:61], true},
		{"a longer one of short labels", strings.Repeat(long+".", 3) + long[:62], false},
		{"an empty label", "a..b", false},
		{"two dots", "..", false},
		{"nothing", "", false},
		{"a blank", "a b", false},
		{"another alphabet", "bücher.example", false},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			if got := isDomainName(tt.domain); got != tt.want {
				t.Errorf("isDomainName(%q) = %v", tt.domain, got)
			}
		})
	}
}

// Resolvers use a new port for each query, so flows that outlive the response would soon reach the limit.
func TestDNSResponses(t *testing.T) {
	for _, tt := range []struct {
		name, entryPoint, keys, server string
		want, warnings                 int
	}{
		{"clients ask port 53", ":53/udp", "", "10.0.0.1:5353", 1, 0},
		{"servers have port 53", ":5300/udp", "", "10.0.0.1:53", 1, 0},
		{"the check asks DNS", ":5300/udp", `healthCheck: { type: dns, name: "a.example" },`, "10.0.0.1:5353", 1, 0},
		{"in a range", ":50-60/udp", "", "10.0.0.1:5353", 0, 0},
		{"no DNS", ":5300/udp", "", "10.0.0.1:5353", 0, 0},
		{"written", ":53/udp", "responses: 3,", "10.0.0.1:53", 3, 0},
		{"written off", ":53/udp", "responses: 0,", "10.0.0.1:53", 0, 1},
		{"without flows", ":53/udp", "affinity: none,", "10.0.0.1:53", 0, 0},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg := mustParse(t, "x.yaml", fmt.Sprintf(`entryPoints: { e: { address: %q } }
udp:
  routers: { r: { service: all } }
  services:
    all: { weighted: { services: [ { name: s } ] } }
    s:   { loadBalancer: { %s servers: [ { address: %q } ] } }
`, tt.entryPoint, tt.keys, tt.server))
			if got := cfg.UDP.Services["s"].LoadBalancer.Responses; got != tt.want || len(cfg.Warnings()) != tt.warnings {
				t.Errorf("responses %d, want %d; warnings %v", got, tt.want, cfg.Warnings())
			}
		})
	}
}

func TestQUICLBProblems(t *testing.T) {
	_, err := Parse("x.yaml", []byte(`
entryPoints: {quic: {address: ":443/udp"}}
udp:
  routers: {a: {service: a}}
  services:
    a:
      loadBalancer:
        servers: [{address: "10.0.0.1:443"}]
        quicLB:
          nonceLength: 17
          key: "0123"
          serverIDs:
            "0a": "10.0.0.1:443"
            "0bcd": "10.0.0.1:443"
            "0d": "shop:443"
            "xy": "10.0.0.1:443"
    b:
      loadBalancer:
        affinity: none
        servers: [{address: "10.0.0.1:443"}]
        quicLB: {configID: 7, nonceLength: 4, serverIDs: {"0a": "10.0.0.1:443"}}
`))
	var got []string
	for _, p := range problemsOf(t, err) {
		got = append(got, strings.TrimPrefix(p.Error(), "x.yaml:"))
	}
	want := []string{
		`11:16: udp.services.a.loadBalancer.quicLB.key: is not a key of 32 hexadecimal digits (make one with: openssl rand -hex 16)`,
		`14:21: udp.services.a.loadBalancer.quicLB.serverIDs.0bcd: has another length than the first ID (begin short ones with 00)`,
		`15:19: udp.services.a.loadBalancer.quicLB.serverIDs.0d: "shop:443" is not an IP address with a port (write it as in 10.0.0.1:443)`,
		`16:19: udp.services.a.loadBalancer.quicLB.serverIDs.xy: "xy" is not a server's ID (write an even number of hexadecimal digits, in quotes)`,
		`21:9: udp.services.b.loadBalancer.quicLB: has no effect with affinity none (there are no connections; remove one of the keys)`,
		`21:28: udp.services.b.loadBalancer.quicLB.configID: 7 is above the maximum of 6`,
	}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("problems (-want +got):\n%s", diff)
	}
}
