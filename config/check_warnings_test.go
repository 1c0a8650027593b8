package config

import (
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
)

// TestMain gives the host a fixed address, so that no test depends on its real interfaces.
func TestMain(m *testing.M) {
	interfaceAddrs = func() ([]net.Addr, error) {
		return []net.Addr{&net.IPNet{IP: net.IPv4(198, 51, 100, 7), Mask: net.CIDRMask(24, 32)}}, nil
	}
	os.Exit(m.Run())
}

// wantWarning checks that a document has one warning, which has a position and a hint and contains want. If want is
// empty, the document must have no warning.
func wantWarning(t *testing.T, document, want string) {
	t.Helper()
	got := mustParse(t, "x.yaml", document).Warnings()
	switch {
	case want == "" && len(got) == 0:
	case want == "", len(got) != 1, !strings.Contains(got.Error(), want), got[0].Line == 0, got[0].Hint == "":
		t.Errorf("%s\ngives %v\nwant %q", document, got, want)
	}
}

func TestServerIsOwnEntryPoint(t *testing.T) {
	for _, tt := range []struct {
		entryPoint, protocol, server string
		warns                        bool
	}{
		{":8080", "http", "localhost:8080", true},
		{":8080", "http", "App.Localhost.:8080", true},
		{":80", "http", "127.0.0.1", true},
		{":8080", "tcp", "127.0.0.9:8080", true},
		{":8080", "tcp", "[::1]:8080", true},
		{":8080", "tcp", "198.51.100.7:8080", true},
		{":8080", "tcp", "192.0.2.10:8080", true}, // announced by BGP
		{"127.0.0.1:8080", "tcp", "0.0.0.0:8080", true},
		{"0.0.0.0:8080", "tcp", "localhost:8080", true},
		{"[::1]:8080", "tcp", "localhost:8080", true},
		{"10.0.0.1:8000-8100", "tcp", "10.0.0.1:8100", true},
		{":5000/udp", "udp", "127.0.0.1:5000", true},

		{":8080", "http", "localhost:8081", false},
		{":8080", "http", "notlocalhost:8080", false},
		{":8080", "tcp", "198.51.100.8:8080", false},
		{"198.51.100.7:8080", "tcp", "localhost:8080", false},
		{"127.0.0.1:8080", "tcp", "127.0.0.2:8080", false},
		{"0.0.0.0:8080", "tcp", "[::1]:8080", false},
		{":8000-8100", "tcp", "127.0.0.1:8101", false},
		{":5000/udp", "tcp", "127.0.0.1:5000", false},
		{":5000", "udp", "127.0.0.1:5000", false},
	} {
		server, want := fmt.Sprintf("address: %q", tt.server), ""
		if tt.protocol == "http" {
			server = fmt.Sprintf("url: %q", "http://"+tt.server)
		}
		if tt.warns {
			want = "is weir's own entrypoint in,"
		}
		wantWarning(t, fmt.Sprintf(`
entryPoints: { in: { address: %q }, low: { address: ":1-9" }, high: { address: ":60000" } }
bgp: { as: 1, addresses: [192.0.2.10], peers: [ { address: 192.0.2.1, as: 2 } ] }
%s: { services: { s: { loadBalancer: { servers: [ { %s } ] } } } }`, tt.entryPoint, tt.protocol, server), want)
	}
}

func TestLiteralVariable(t *testing.T) {
	const header = "http: { middlewares: { m: { headers: { customRequestHeaders: { X-Key: '%s' } } } } }"
	for value, want := range map[string]string{
		"${API_KEY}":          `X-Key: weir does not expand ${API_KEY} (write {{ env "API_KEY" }}`,
		"Bearer ${API_KEY}":   "${API_KEY}",
		"${API_KEY:-hunter2}": "${API_KEY} (",
		"${hunter2}":          "${...}",
		"x${HUNTER2}y":        "${...}",
		"a ${b} and ${SOME}":  "${SOME}",
		"Hello, ${name}":      "",
		"${1}":                "",
		`\${API_KEY}`:         "",
		"$API_KEY":            "",
	} {
		document := fmt.Sprintf(header, value)
		wantWarning(t, document, want)
		if got := mustParse(t, "x.yaml", document).Warnings().Error(); strings.Contains(strings.ToLower(got), "hunter2") {
			t.Errorf("%s: the warning shows the secret: %s", value, got)
		}
	}
	for document, want := range map[string]string{
		"log: { path: '/var/log/${NODE}.log' }":                                                                     "log.path: weir does not expand ${NODE}",
		"http: { middlewares: { m: { grpcWeb: {} }, p: { plugin: { a: { key: '${KEY}' } } } } }":                    "plugin.a.key: weir does not expand ${KEY}",
		"http: { middlewares: { m: { stripPrefix: { prefixes: '/a, /${APP}' } } } }":                                "prefixes[1]: weir does not expand",
		"http: { middlewares: { m: { redirectRegex: { regex: '(?P<ID>.*)', replacement: '${ID}' } } } }":            "",
		"http: { middlewares: { m: { redirectRegex: { regex: '(.*)', replacement: 'https://${DOMAIN}/${1}' } } } }": `{{ env "DOMAIN" }}`,
		`tcp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], holdFor: 1s,
		  onDemand: { command: [sh, -c, "start ${UNIT}"] } } } } }`: "",
	} {
		wantWarning(t, strings.ReplaceAll(document, "\t", ""), want)
	}
}

func TestSuspicionExplainsError(t *testing.T) {
	for document, want := range map[string]string{
		"entryPoints: { web: { address: ':${PORT}' } }":                                            `{{ env "PORT" }}`,
		"engine: { loops: '${LOOPS}' }":                                                            "weir does not expand",
		"http: { middlewares: { m: { jwt: { keys: [ { secret: '${KEY}' } ], audience: [a] } } } }": `{{ env "KEY" }}`,
		"rollout: { trial: 5000 }":                                                                 "write 5000ms",
	} {
		_, err := Parse("x.yaml", []byte(document))
		if got := problemsOf(t, err); len(got) != 1 || !strings.Contains(got[0].Hint, want) {
			t.Errorf("%s\ngives %v\nwant the hint %s", document, got, want)
		}
	}
}

func TestDurationInMilliseconds(t *testing.T) {
	const document = `tcp: { services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ], healthCheck: { interval: %s } } } } }`
	for interval, want := range map[string]string{
		"5000":   "so 5000 means 1h23m20s (write 5000ms for milliseconds",
		`"5000"`: "so 5000 means", "30000": "so 30000 means", "500": "so 500 means",
		"5000ms": "", "5000s": "", "30": "", "300": "", "3600": "", "86400": "",
	} {
		wantWarning(t, fmt.Sprintf(document, interval), want)
	}
	wantWarning(t, `entryPoints: { web: { address: ":80", transport: { respondingTimeouts: { idleTimeout: 500 } } } }`, "")
}

func TestPlaintextOnHTTPSEntryPoint(t *testing.T) {
	const (
		everyHandshake = "no router on this entrypoint has tls"
		oneRouter      = "http.routers.a.entryPoints: the router has no tls"
		secure         = `b: { rule: 'Host("b")', service: noop@internal, tls: {} }`
		passthrough    = `tcp: { routers: { p: { rule: 'HostSNI("p")', service: s, tls: { passthrough: true } } }, services: { s: { loadBalancer: { servers: [ { address: "10.0.0.1:1" } ] } } } }`
	)
	for _, tt := range []struct{ entryPoint, keys, routers, more, want string }{
		{`in: { address: ":443" }`, "", "", "", everyHandshake},
		{`websecure: { address: ":8443" }`, "", "", "", everyHandshake},
		{`HTTPS: { address: ":8443" }`, "", "", "", everyHandshake},
		{`in: { address: ":443" }`, "entryPoints: [in]", secure, "", oneRouter},
		{`in: { address: ":443" }`, "entryPoints: [in]", "", "providers: { docker: {} }", oneRouter},

		{`in: { address: ":8443" }`, "", "", "", ""},
		{`in: { address: ":443" }`, "tls: {}", "", "", ""},
		{`in: { address: ":443", http: { tls: {} } }`, "", "", "", ""},
		{`in: { address: ":443" }`, "", secure, "", ""},
		{`in: { address: ":443" }`, "", "", passthrough, ""},
		{`in: { address: ":443" }`, "", "", "providers: { docker: {} }", ""},
		{`websecure: { address: ":8443", forwardedHeaders: { trustedIPs: [10.0.0.0/8] } }`, "", "", "", ""},
	} {
		wantWarning(t, fmt.Sprintf(`
entryPoints: { %s }
tls: { certificates: [ { certFile: c, keyFile: k } ] }
http: { routers: { a: { rule: 'Host("a")', service: noop@internal, %s }, %s } }
%s`, tt.entryPoint, tt.keys, tt.routers, tt.more), tt.want)
	}
}

func TestUnusedAccessControl(t *testing.T) {
	const (
		office = "{ ipAllowList: { sourceRange: [192.0.2.0/24] } }"
		unused = ".middlewares.m: no router uses this access control"
	)
	for _, tt := range []struct{ middleware, entryPoint, router, more, want string }{
		{office, "", "", "", "http" + unused},
		{"{ ipDenyList: { sourceRange: [192.0.2.0/24] } }", "", "", "", unused},
		{"{ basicAuth: { usersFile: f } }", "", "", "", unused},
		{"{ digestAuth: { usersFile: f } }", "", "", "", unused},
		{"{ forwardAuth: { address: 'http://a' } }", "", "", "", unused},
		{"{ jwt: { jwksUrl: 'http://a', audience: [a] } }", "", "", "", unused},
		{"{ headers: { allowedHosts: [a] } }", "", "", "", unused},
		{office, "", "middlewares: [m]", "tcp: { middlewares: { m: " + office + " } }", "tcp" + unused},
		{office, "", "middlewares: [m]", "udp: { middlewares: { m: " + office + " } }", "udp" + unused},

		{"{ headers: { frameDeny: true } }", "", "", "", ""},
		{"{ compress: {} }", "", "", "", ""},
		{office, "", "middlewares: [m@file]", "", ""},
		{office, "", "middlewares: [outer]", "", ""},
		{office, "http: { middlewares: [outer] }", "", "", ""},
		{office, "", "", "providers: { docker: {} }", ""},
		{office, "", "middlewares: [m], priorty: 1", "onError: skip", ""},
	} {
		wantWarning(t, fmt.Sprintf(`
entryPoints: { web: { address: ":80", %s } }
http:
  routers: { r: { rule: 'Host("a")', service: noop@internal, %s } }
  middlewares: { m: %s, inner: { chain: { middlewares: [m@file] } }, outer: { chain: { middlewares: [inner] } } }
%s`, tt.entryPoint, tt.router, tt.middleware, tt.more), tt.want)
	}
}

func TestOnDemandNeedsNoCertificateFiles(t *testing.T) {
	const document = `
entryPoints: { websecure: { address: ":443" } }
certificatesResolvers: { le: { acme: { tlsChallenge: {}, %s } } }
http: { routers: { r: { rule: 'PathPrefix("/")', service: noop@internal, tls: {} } } }`
	wantWarning(t, fmt.Sprintf(document, "onDemand: { names: ['*.example.com'] }"), "")
	wantWarning(t, fmt.Sprintf(document, ""), "tls.certificates is empty")
}

func TestOmittedRouterHidesNoRouter(t *testing.T) {
	cfg := mustParse(t, "weir.yaml", `
onError: skip
entryPoints: { web: { address: ":80" } }
http:
  routers: { a: { rule: 'Path("/")', service: broken }, b: { rule: 'Path("/")', service: noop@internal } }
  services: { broken: { loadBalancer: { strategy: best } } }
`)
	if len(cfg.HTTP.Routers) != 1 || len(cfg.Warnings()) > 0 {
		t.Errorf("routers: %v, warnings: %v", cfg.HTTP.Routers, cfg.Warnings())
	}
}
