package config

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

// sound is a valid configuration. The tests add errors to it.
const sound = `
entryPoints: {web: {address: ":80"}, games: {address: "10.0.0.1:1000-1010"}}
tcp:
  services:
    s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}
`

func TestCheckProblems(t *testing.T) {
	tests := []struct {
		name, document string
		want           []string // without the file name
	}{
		{"port clashes", `
entryPoints:
  a: {address: ":80"}
  b: {address: "127.0.0.1:80"}
  c: {address: "[::]:75-80"}
  d: {address: ":9901"}
  e: {address: ":0"}
  f: {address: ":0"}
  g: {address: "0.0.0.0:90"}
  h: {address: "[::]:90"}
`, []string{
			`5:16: entryPoints.c.address: [::]:75-80 clashes with :80 of entryPoints.a at x.yaml:3:16`,
			`6:16: entryPoints.d.address: :9901 clashes with the admin endpoint at 127.0.0.1:9901`,
		}},
		{"addresses", `
admin: {address: "localhost:1"}
entryPoints: {a: {address: "80"}, b: {address: "db:80"}, c: {address: ":80/sctp"}, d: {address: ":9-8"}, e: {address: ":70000"}, f: {}}
`, []string{
			`2:18: admin.address: "localhost" is not an IP address: write the address to listen on, or nothing for all`,
			`3:28: entryPoints.a.address: "80" has no port: write ip:port, or :port for all addresses`,
			`3:48: entryPoints.b.address: "db" is not an IP address: write the address to listen on, or nothing for all`,
			`3:71: entryPoints.c.address: unknown network "sctp": write /tcp, /udp or nothing`,
			`3:97: entryPoints.d.address: 9-8 is not a range of ports`,
			`3:119: entryPoints.e.address: "70000" is not a port: write a number from 0 to 65535`,
			`3:130: entryPoints.f.address: missing (write it like address: ":8080")`,
		}},
		{"PROXY protocol without trusted peers", `
entryPoints: {a: {address: ":80", proxyProtocol: {require: true}}}
`, []string{
			`2:35: entryPoints.a.proxyProtocol: has no trusted proxies, so every PROXY header is ignored (list the proxies in trustedIPs; ` + sendProxyHint + ")",
		}},
		{"networks", `
entryPoints: {a: {address: ":80", proxyProtocol: {trustedIPs: [10.0.0.0/33, "::1", host]}}}
`, []string{
			`2:64: entryPoints.a.proxyProtocol.trustedIPs[0]: "10.0.0.0/33" is not a prefix (write an address or a network such as "10.0.0.0/8")`,
			`2:84: entryPoints.a.proxyProtocol.trustedIPs[2]: "host" is not an address (write an address or a network such as "10.0.0.0/8")`,
		}},
		{"durations", `
entryPoints:
  a: {address: ":80", transport: {sniffTimeout: 0s, idleTimeout: 5 parsecs, lifeCycle: {graceTimeOut: -3s, requestAcceptGraceTimeout: 9000h}}}
  b: {address: ":81", transport: {sniffTimeout: true, idleTimeout: 999999999999, lifeCycle: {graceTimeOut: 1.5}}}
`, []string{
			`3:49: entryPoints.a.transport.sniffTimeout: 0s is below the minimum of 1ms`,
			`3:66: entryPoints.a.transport.idleTimeout: "5 parsecs" is not a duration (write it like "1m30s" or "500ms")`,
			`3:103: entryPoints.a.transport.lifeCycle.graceTimeOut: the duration -3s is negative`,
			`3:135: entryPoints.a.transport.lifeCycle.requestAcceptGraceTimeout: the duration 9000h0m0s is longer than a year`,
			`4:49: entryPoints.b.transport.sniffTimeout: expected a duration, found true`,
			`4:68: entryPoints.b.transport.idleTimeout: 999999999999 seconds is out of range (write it like "1m30s" or "500ms")`,
			`4:108: entryPoints.b.transport.lifeCycle.graceTimeOut: expected a duration, found the number 1.5`,
		}},
		{"references", `
entryPoints: {web: {address: ":80"}}
tcp:
  routers:
    r: {entryPoints: [wbe, web, web], rule: "HostSNI(` + "`*`" + `)", service: mian, middlewares: [clam, x@docker], tls: {options: odl}}
    q: {rule: "HostSNI(` + "`*`" + `)", service: api@internal}
  middlewares: {calm: {inFlightConn: {amount: 1}}}
  services: {main: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: nope}}}
tls: {options: {old: {}}}
`, []string{
			`5:23: tcp.routers.r.entryPoints[0]: no "wbe" in entryPoints (did you mean "web"?)`,
			`5:33: tcp.routers.r.entryPoints[2]: "web" is listed twice`,
			`5:70: tcp.routers.r.service: no "mian" in tcp.services (did you mean "main"?)`,
			`5:90: tcp.routers.r.middlewares[0]: no "clam" in tcp.middlewares (did you mean "calm"?)`,
			`5:96: tcp.routers.r.middlewares[1]: "x@docker" names the provider "docker", which is not in use (add providers.docker; for an object of the files, remove the @ suffix)`,
			`5:122: tcp.routers.r.tls.options: no "odl" in tls.options (did you mean "old"?)`,
			`6:40: tcp.routers.q.service: "api@internal" names the provider "internal": not supported by weir (for an object of the files, remove the @ suffix)`,
			`8:90: tcp.services.main.loadBalancer.serversTransport: no "nope" in tcp.serversTransports (tcp.serversTransports is empty)`,
		}},
		{"nowhere to listen", `
tcp:
  routers: {r: {rule: "HostSNI(` + "`*`" + `)", service: s}}
  services: {s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}}
`, []string{`3:13: tcp.routers.r.entryPoints: there is no TCP entrypoint to listen on (add one to entryPoints)`}},
		{"a broken section hides what refers to it", `
entryPoints: [web]
tcp:
  routers: {r: {entryPoints: [web], rule: "HostSNI(` + "`*`" + `)", service: s, middlewares: [m]}}
  middlewares: 5
  services: all
`, []string{
			`2:14: entryPoints: expected a map, found a list`,
			`5:16: tcp.middlewares: expected a map, found the number 5`,
			`6:13: tcp.services: expected a map, found the text "all"`,
		}},
		{"cycles", `
tcp:
  services:
    a: {weighted: {services: [{name: b}, {name: a}]}}
    b: {failover: {service: c, fallback: d}}
    c: {weighted: {services: [{name: a}]}}
    d: {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}
`, []string{
			`4:49: tcp.services.a.weighted.services[1].name: reference cycle: a -> a`,
			`6:38: tcp.services.c.weighted.services[0].name: reference cycle: a -> b -> c -> a`,
		}},
		{"choices", sound + `
    none: {}
    both: {failover: {service: s, fallback: s}, weighted: {services: [{name: s}]}}
    slip: {loadBalancr: {}}
  middlewares: {m: {}}
`, []string{
			`7:5: tcp.services.none: is empty (write one of loadBalancer, weighted, failover)`,
			`8:5: tcp.services.both: weighted and failover are mutually exclusive (give each its own name)`,
			`9:12: tcp.services.slip.loadBalancr: unknown key (did you mean "loadBalancer"?)`,
			`10:17: tcp.middlewares.m: is empty (write one of ipAllowList, ipDenyList, inFlightConn, rateLimit, crowdSec, geoBlock)`,
		}},
		{"missing", sound + `
    w: {weighted: {services: []}}
    f: {failover: {service: s}}
  middlewares: {a: {ipAllowList: {}}, b: {inFlightConn: {amount: 0}}, c: {rateLimit: {}}}
  routers: {r: {rule: ""}}
`, []string{
			`7:30: tcp.services.w.weighted.services: must not be empty (Services that share the traffic, with their weights)`,
			`8:9: tcp.services.f.failover.fallback: missing (Name of the service to use while the primary service has no usable server)`,
			`9:21: tcp.middlewares.a.ipAllowList.sourceRange: missing (Client addresses or networks to accept)`,
			`9:66: tcp.middlewares.b.inFlightConn.amount: 0 is below the minimum of 1`,
			`9:75: tcp.middlewares.c.rateLimit.average: missing (Average number of new connections or datagrams allowed per period and client address)`,
			`10:13: tcp.routers.r.service: missing (Name of the TCP service for the matching connections)`,
			"10:23: tcp.routers.r.rule: must not be empty (write it like rule: HostSNI(`*`))",
		}},
		{"servers", `
tcp:
  services:
    a: {loadBalancer: {servers: [{address: "10.0.0.3000:5432"}, {address: "10.0.0.1"}, {address: "10.0.0.1:0"}, {address: "10.0.0.1:1", weight: -1}, {address: "[::ffff:10.0.0.1]:1"}, {}]}}
    b: {loadBalancer: {servers: []}}
    c: {loadBalancer: {}}
    d: {loadBalancer: {servers: [{address: "unix:///run/db.sock", checkPort: 8008}, {address: "10.0.0.1:1", checkPort: 65536}], healthCheck: {}}}
`, []string{
			`4:44: tcp.services.a.loadBalancer.servers[0].address: "10.0.0.3000" is neither an address nor the name of a host (a name consists of labels with letters, digits, - and _, separated by dots; write international names in their xn-- form)`,
			`4:75: tcp.services.a.loadBalancer.servers[1].address: "10.0.0.1" is not ip:port or name:port (write ip:port or name:port, such as "10.0.0.1:5432" or "db.internal:5432")`,
			`4:98: tcp.services.a.loadBalancer.servers[2].address: port 0 cannot be connected to (write ip:port or name:port, such as "10.0.0.1:5432" or "db.internal:5432")`,
			`4:145: tcp.services.a.loadBalancer.servers[3].weight: -1 is below the minimum of 0`,
			`4:160: tcp.services.a.loadBalancer.servers[4].address: [::ffff:10.0.0.1]:1 duplicates servers[3]`,
			`4:184: tcp.services.a.loadBalancer.servers[5].address: missing (write it like address: "10.0.0.1:5432")`,
			`5:24: tcp.services.b.loadBalancer.servers: the service has no servers (add one, such as { address: "10.0.0.1:5432" }, or write discovery)`,
			`6:9: tcp.services.c.loadBalancer.servers: the service has no servers (add one, such as { address: "10.0.0.1:5432" }, or write discovery)`,
			`7:78: tcp.services.d.loadBalancer.servers[0].checkPort: a Unix socket has no port (remove the key)`,
			`7:120: tcp.services.d.loadBalancer.servers[1].checkPort: 65536 is above the maximum of 65535`,
		}},
		{"rules", sound + `
  routers:
    a: {service: s, rule: "HostSNI(` + "`db.example.com`" + `)"}
    b: {service: s, rule: "ClientIP(` + "`10.0.0.0/8`" + `) && ALPN(` + "`h2`" + `)"}
    c: {service: s, rule: "HostSNI(` + "`*`" + `"}
    d: {service: s, tls: {}, rule: "Host(` + "`a`" + `) || ClientIP(` + "`a`" + `)"}
    e: {service: s, tls: {}, rule: "HostSNI(` + "`a`" + `) && HostSNI(` + "`b`" + `)"}
    f: {service: s, tls: 1, rule: "HostSNI(` + "`a`" + `)", ruleSyntax: v2}
`, []string{
			"8:27: tcp.routers.a.rule: HostSNI(`db.example.com`) matches only TLS connections, which this router does not accept, at character 1 of the rule (add tls: {} to terminate TLS, or tls: { passthrough: true })",
			"9:27: tcp.routers.b.rule: ALPN(`h2`) matches only TLS connections, which this router does not accept, at character 27 of the rule (add tls: {} to terminate TLS, or tls: { passthrough: true })",
			"10:27: tcp.routers.c.rule: RULE",
			"11:36: tcp.routers.d.rule: RULE",
			"11:36: tcp.routers.d.rule: RULE",
			"12:36: tcp.routers.e.rule: RULE",
			`13:26: tcp.routers.f.tls: expected a map, found the number 1`,
		}},
		{"health checks", `
tcp:
  services:
    a: {loadBalancer: &l {servers: [{address: "10.0.0.1:1"}], healthCheck: {type: udp, send: a}}}
    b: {loadBalancer: {<<: *l, healthCheck: {type: redis, path: /x, send: PING}}}
    c: {loadBalancer: {<<: *l, healthCheck: {type: http, path: x, method: "G T", hostname: "a b", headers: {"a b": c, d: "e\nf"}, status: 99}}}
    d: {loadBalancer: {<<: *l, healthCheck: {user: weir, jitter: 101, fall: 0, mode: http, followRedirects: true}}}
    e: {loadBalancer: {<<: *l, healthCheck: {type: grpc}}}
`, []string{
			`4:83: tcp.services.a.loadBalancer.healthCheck.type: udp does not fit a TCP service (one of tcp, tls, http, postgres, mysql, redis, mongodb, patroni, grpc, dns, ping, command)`,
			`5:65: tcp.services.b.loadBalancer.healthCheck.path: has no effect for type redis (only for type http, patroni, tftp)`,
			`5:75: tcp.services.b.loadBalancer.healthCheck.send: has no effect for type redis (only for type tcp, tls, udp)`,
			`6:64: tcp.services.c.loadBalancer.healthCheck.path: "x" is not the path of a request: it must start with / and have no spaces`,
			`6:75: tcp.services.c.loadBalancer.healthCheck.method: "G T" is not a method`,
			`6:92: tcp.services.c.loadBalancer.healthCheck.hostname: "a b" is not a host name`,
			`6:116: tcp.services.c.loadBalancer.healthCheck.headers.a b: "a b" is not a header name`,
			`6:122: tcp.services.c.loadBalancer.healthCheck.headers.d: "(hidden)" has a control character`,
			`6:139: tcp.services.c.loadBalancer.healthCheck.status: 99 is below the minimum of 100`,
			`7:52: tcp.services.d.loadBalancer.healthCheck.user: has no effect for type tcp (only for type postgres, mysql)`,
			`7:66: tcp.services.d.loadBalancer.healthCheck.jitter: 101 is above the maximum of 100`,
			`7:77: tcp.services.d.loadBalancer.healthCheck.fall: 0 is below the minimum of 1`,
			`7:86: tcp.services.d.loadBalancer.healthCheck.mode: not supported by weir (write type)`,
			`7:109: tcp.services.d.loadBalancer.healthCheck.followRedirects: not supported by weir (redirects are healthy unless status is set)`,
		}},
		{"Traefik's keys", sound + `
  routers:
    x: {service: s, rule: "HostSNI(` + "`a`" + `)", tls: {certResolver: le, domains: [{main: a}]}}
  middlewares: {m: {plugin: {}}}
http: {middlewares: {x: {ipWhiteList: {}}}}
providers: {file: {}}
`, []string{
			`9:21: tcp.middlewares.m.plugin: not supported by weir`,
			`10:26: http.middlewares.x.ipAllowList.sourceRange: missing (Client addresses or networks to accept)`,
			`11:13: providers.file: not supported by weir (only the files given at start can name further files)`,
		}},
		{"TLS to servers", `
tcp:
  serversTransports: {t: {tls: {}, dialTimeout: 3s}}
  services:
    a: {loadBalancer: {servers: [{address: "10.0.0.1:1", tls: true}, {address: "10.0.0.2:1"}], serversTransport: {tls: {}, proxyProtocol: {version: 3}}}}
    b: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: 5}}
`, []string{
			`5:58: tcp.services.a.loadBalancer.servers[0].tls: not supported by weir (either all servers of a service have it or none: make two services and combine them with weighted)`,
			`5:149: tcp.services.a.loadBalancer.serversTransport.proxyProtocol.version: 3 is above the maximum of 2`,
			`6:78: tcp.services.b.loadBalancer.serversTransport: expected a name or a map, found the number 5`,
		}},
		{"TLS", `
tls:
  certificates: [{certFile: "-----BEGIN CERTIFICATE-----", keyFile: k, stores: [other]}, {}]
  stores: {other: {}, default: {defaultCertificate: {certFile: "-----BEGIN CERTIFICATE-----"}, defaultGeneratedCert: {domain: {sans: ["a b"]}}}}
  options:
    a: {minVersion: VersionTLS13, maxVersion: VersionTLS12, cipherSuites: [TLS_RSA_WITH_AES_128_CBC_SHAA], curvePreferences: [P256], alpnProtocols: [""]}
    b: {clientAuth: {clientAuthType: RequireAndVerifyClientCert}}
    c: {minVersion: TLS12, disableSessionTickets: 1}
`, []string{
			`3:29: tls.certificates[0].certFile: the PEM text is cut off (it ends with a line such as -----END CERTIFICATE-----)`,
			`3:81: tls.certificates[0].stores[0]: no store "other" (only default exists)`,
			`3:90: tls.certificates[1].certFile: missing (Certificate and its chain, as a PEM file or PEM text)`,
			`3:90: tls.certificates[1].keyFile: missing (Private key of the certificate, as a PEM file or PEM text)`,
			`4:12: tls.stores.other: no store "other" (only default exists)`,
			`4:33: tls.stores.default.defaultCertificate.keyFile: missing (Private key of the certificate, as a PEM file or PEM text)`,
			`4:64: tls.stores.default.defaultCertificate.certFile: the PEM text is cut off (it ends with a line such as -----END CERTIFICATE-----)`,
			`4:96: tls.stores.default.defaultGeneratedCert.resolver: missing (Name of the entry of certificatesResolvers that obtains the certificate)`,
			`4:119: tls.stores.default.defaultGeneratedCert.domain: "a b" is not a name for a certificate`,
			`6:47: tls.options.a.maxVersion: VersionTLS12 is lower than minVersion VersionTLS13`,
			`6:76: tls.options.a.cipherSuites[0]: unknown cipher suite "TLS_RSA_WITH_AES_128_CBC_SHAA" (did you mean "TLS_RSA_WITH_AES_128_CBC_SHA"?)`,
			`6:127: tls.options.a.curvePreferences[0]: unknown curve "P256" (did you mean "CurveP256"?)`,
			`6:150: tls.options.a.alpnProtocols[0]: must not be empty`,
			`7:9: tls.options.b.clientAuth.caFiles: missing (RequireAndVerifyClientCert needs CA certificates)`,
			`8:21: tls.options.c.minVersion: unknown value "TLS12" (did you mean "VersionTLS12"?)`,
			`8:51: tls.options.c.disableSessionTickets: expected true or false, found the number 1`,
		}},
		{"names", `
entryPoints: {"": {address: ":1"}, "a\nb": {address: ":2"}, ` + strings.Repeat("n", 256) + `: {address: ":3"}}
`, []string{
			`2:15: entryPoints: a name must not be empty`,
			`2:36: entryPoints: the name "a\nb" has a control character`,
			`2:61: entryPoints: the name "` + strings.Repeat("n", 80) + `..." is longer than 255 bytes`,
		}},
		{"sections that lean on others", `
entryPoints: {web: {address: ":80"}}
http:
  routers: {r: {rule: "Path(` + "`x`" + `)", service: nope}}
  services: {s: {loadBalancer: {servers: [{url: "ftp://a"}], healthCheck: {send: x}}}}
cluster: {name: a, bind: "10.0.0.1:7946", join: [pe er]}
`, []string{
			`4:23: http.routers.r.rule: RULE`,
			`4:45: http.routers.r.service: no "nope" in http.services (there is only s)`,
			`5:49: http.services.s.loadBalancer.servers[0].url: "ftp://a" is not the URL of a server (write it like "http://10.0.0.9:8080")`,
			`5:82: http.services.s.loadBalancer.healthCheck.send: has no effect for type http (only for type tcp, tls, udp)`,
			`6:1: cluster.keyFile: missing (traffic between nodes must be encrypted unless it stays on loopback)`,
			`6:50: cluster.join[0]: "pe er" is neither an address nor the name of a host (write an ip or host, with or without a port, like "10.0.0.12:7946", or srv+NAME)`,
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, err := Parse("x.yaml", []byte(tt.document))
			var got []string
			for _, p := range problemsOf(t, err) {
				line := strings.TrimPrefix(p.Error(), "x.yaml:")
				// The messages about rules are tested in package rule.
				if i := strings.Index(line, ".rule: "); i >= 0 && slices.ContainsFunc(tt.want, func(w string) bool {
					return w == line[:i]+".rule: RULE"
				}) {
					line = line[:i] + ".rule: RULE"
				}
				got = append(got, line)
			}
			if diff := cmp.Diff(tt.want, got); diff != "" {
				t.Errorf("problems (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDefaultEntryPoints(t *testing.T) {
	const rest = "\ntcp:\n  routers: {r: {rule: 'HostSNI(`*`)', service: s}}\n  services: {s: {loadBalancer: {servers: [{address: \"10.0.0.1:1\"}]}}}\n"
	tests := []struct {
		name, entryPoints string
		want              []string
	}{
		{"all", `entryPoints: {b: {address: ":2"}, a: {address: ":1"}}`, []string{"a", "b"}},
		{"the marked", `entryPoints: {c: {address: ":3", asDefault: true}, b: {address: ":2"}, a: {address: ":1", asDefault: true}}`, []string{"a", "c"}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg := mustParse(t, "x.yaml", tt.entryPoints+rest)
			if diff := cmp.Diff(tt.want, cfg.TCP.Routers["r"].EntryPoints); diff != "" {
				t.Errorf("entrypoints (-want +got):\n%s", diff)
			}
		})
	}
}

func TestDependentDefaults(t *testing.T) {
	tests := []struct {
		name, check         string
		interval, fast, ill string
		typ, path           string
	}{
		{"defaults", "{}", "2s", "500ms", "2s", "tcp", ""},
		{"short interval", "{interval: 100ms}", "100ms", "100ms", "100ms", "tcp", ""},
		{"all set", "{type: http, path: /p, interval: 10, fastInterval: 3s, unhealthyInterval: 1m}", "10s", "3s", "1m", "http", "/p"},
		{"http", "{type: http}", "2s", "500ms", "2s", "http", "/"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			cfg := mustParse(t, "x.yaml", `tcp: {services: {s: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], healthCheck: `+tt.check+`}}}}`)
			h := cfg.TCP.Services["s"].LoadBalancer.HealthCheck
			got := []string{h.Interval.String(), h.FastInterval.String(), h.Unhealthy.String(), h.Type, h.Path}
			if diff := cmp.Diff([]string{tt.interval, tt.fast, tt.ill, tt.typ, tt.path}, got); diff != "" {
				t.Errorf("interval, fast, unhealthy, type, path (-want +got):\n%s", diff)
			}
		})
	}
}

func TestExplicitZeroBeatsDefault(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
tcp:
  services:
    s:
      loadBalancer:
        servers: [{address: "10.0.0.1:1", weight: 0}, {address: "10.0.0.2:1"}]
        connect: {retries: 0}
        panicThreshold: 0
        slowStart: 0s
`)
	l := cfg.TCP.Services["s"].LoadBalancer
	got := []any{l.Servers[0].Weight, l.Servers[1].Weight, l.Connect.Retries, l.Connect.Timeout.String(), l.PanicThreshold, l.SlowStart.String(), l.Queue.Limit, l.Queue.Timeout.String()}
	want := []any{0, 1, 0, "3s", 0, "0s", 1024, "1s"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("(-want +got):\n%s", diff)
	}
}

func TestTransport(t *testing.T) {
	cfg := mustParse(t, "x.yaml", `
tcp:
  serversTransports: {p: {proxyProtocol: {version: 1}}}
  services:
    named:  {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: p@file}}
    inline: {loadBalancer: {servers: [{address: "10.0.0.1:1"}], serversTransport: {proxyProtocol: {}}}}
    none:   {loadBalancer: {servers: [{address: "10.0.0.1:1"}]}}
`)
	want := map[string]*TCPServersTransport{
		"named":  {ProxyProtocol: &SendProxyProtocol{Version: 1}},
		"inline": {ProxyProtocol: &SendProxyProtocol{Version: 2}},
		"none":   {},
	}
	for name, transport := range want {
		t.Run(name, func(t *testing.T) {
			if diff := cmp.Diff(transport, cfg.TCP.Transport(cfg.TCP.Services[name].LoadBalancer)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
		})
	}
}

func TestManyProblemsAreBounded(t *testing.T) {
	_, err := Parse("x.yaml", []byte("log: {"+func() string {
		var b strings.Builder
		for i := range 1000 {
			b.WriteString("k" + strings.Repeat("x", i%50) + string(rune('a'+i%26)) + string(rune('a'+i/26%26)) + string(rune('a'+i/676)) + ": 1, ")
		}
		return b.String()
	}()+"}"))
	if n := len(problemsOf(t, err)); n != maxProblems {
		t.Errorf("%d problems, want %d", n, maxProblems)
	}
}

func TestWarnings(t *testing.T) {
	const web = "entryPoints: { web: { address: \":80\" }, secure: { address: \":8443\" } }\n"
	const services = "  services: { s: { loadBalancer: { servers: [ { url: \"http://10.0.0.1\" } ] } } }\n"
	db := func(name, address, check string) string {
		return "tcp:\n  routers: { a: { rule: \"HostSNI(`*`)\", service: " + name + " } }\n  services:\n    " + name +
			": { loadBalancer: { servers: [ { address: \"" + address + "\" } ], healthCheck: " + check + " } }\n"
	}
	for _, tt := range []struct {
		name, text string
		paths      []string // of the warnings, in file order
	}{
		{"nothing to say", web + "http:\n  routers: { a: { rule: \"Host(`a`)\", service: s } }\n" + services, nil},
		{"an admin endpoint for everybody", "admin: { address: \":9901\" }\n" + web, []string{"admin.address"}},
		{"an admin endpoint for this host", "admin: { address: \"[::1]:9901\" }\n" + web, nil},
		{"no certificate", web + "http:\n  routers: { a: { rule: \"Host(`a`)\", service: s, tls: {} } }\n" + services, []string{"http.routers.a.tls"}},
		{"no certificate for an entrypoint", "entryPoints: { secure: { address: \":443\", http: { tls: {} } } }\nhttp:\n  routers: { a: { rule: \"Host(`a`)\", service: s } }\n" + services,
			[]string{"entryPoints.secure.http.tls"}},
		{"TLS passed through needs none", web + "tcp:\n  routers: { a: { rule: \"HostSNI(`a`)\", service: s, tls: { passthrough: true } } }\n" +
			"  services: { s: { loadBalancer: { servers: [ { address: \"10.0.0.1:1\" } ] } } }\n", nil},
		{"limits of a cluster without one", web + "http:\n  middlewares: { a: { rateLimit: { average: 1, scope: cluster } }, b: { inFlightReq: { amount: 1, scope: cluster } }, c: { rateLimit: { average: 1 } } }\n" +
			"tcp:\n  middlewares: { a: { inFlightConn: { amount: 1, scope: cluster } } }\nudp:\n  middlewares: { a: { rateLimit: { average: 1, scope: cluster } } }\n",
			[]string{"http.middlewares.a.rateLimit.scope", "http.middlewares.b.inFlightReq.scope", "tcp.middlewares.a.inFlightConn.scope", "udp.middlewares.a.rateLimit.scope"}},
		{"one rule twice", web + "http:\n  routers:\n    a: { rule: \"Host(`a`)\", service: s }\n    b: { rule: \"Host(`a`)\", service: s }\n" + services, []string{"http.routers.b.rule"}},
		{"one rule twice, with an order", web + "http:\n  routers:\n    a: { rule: \"Host(`a`)\", service: s }\n    b: { rule: \"Host(`a`)\", service: s, priority: 1 }\n" + services, nil},
		{"one rule at two entrypoints", web + "http:\n  routers:\n    a: { rule: \"Host(`a`)\", service: s, entryPoints: [web] }\n    b: { rule: \"Host(`a`)\", service: s, entryPoints: [secure] }\n" + services, nil},
		{"a database that is merely connected to", web + db("db", "10.0.0.1:3306", "{}"), []string{"tcp.services.db.loadBalancer.healthCheck"}},
		{"a database by its name", web + db("orders-mariadb", "10.0.0.1:7001", "{ type: tcp }"), []string{"tcp.services.orders-mariadb.loadBalancer.healthCheck"}},
		{"PostgreSQL that is merely connected to", web + db("db", "10.0.0.1:5432", "{ type: tcp }"), []string{"tcp.services.db.loadBalancer.healthCheck"}},
		{"PostgreSQL that is asked something", web + db("db", "10.0.0.1:5432", "{ send: x }"), nil},
		{"a database that is asked as it wants", web + db("db", "10.0.0.1:3306", "{ type: mysql }"), nil},
		{"a database whose agent is asked", web + db("mysql", "10.0.0.1:3306", "{ type: tcp, port: 9200 }"), nil},
		{"Redis does not mind", web + db("db", "10.0.0.1:6379", "{}"), nil},
	} {
		t.Run(tt.name, func(t *testing.T) {
			cfg, err := Load(write(t, t.TempDir(), "weir.yaml", tt.text))
			if err != nil {
				t.Fatal(err)
			}
			var paths []string
			for _, w := range cfg.Warnings() {
				paths = append(paths, w.Path)
				if w.Line == 0 || w.Message == "" || w.Hint == "" {
					t.Errorf("a warning without a place, a message or a way out: %+v", w)
				}
			}
			if diff := cmp.Diff(tt.paths, paths); diff != "" {
				t.Errorf("-want +got:\n%s%v", diff, cfg.Warnings())
			}
			if !slices.IsSortedFunc(cfg.Warnings(), func(a, b Problem) int { return a.Line - b.Line }) {
				t.Errorf("not in the order of the file: %v", cfg.Warnings())
			}
		})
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
		if tt.guard == "" {
			tt.warns++ // no router uses the middleware
		}
		if cfg := mustParse(t, "x.yaml", fmt.Sprintf(routed, tt.guard, tt.admin)); len(cfg.Warnings()) != tt.warns {
			t.Errorf("%+v: %v", tt, cfg.Warnings())
		}
	}
}
