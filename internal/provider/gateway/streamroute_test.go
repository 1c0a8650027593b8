package gateway

import (
	"strings"
	"testing"
)

func TestStreams(t *testing.T) {
	const listeners = `
kind: Gateway
metadata: { name: tls, namespace: shop }
spec:
  gatewayClassName: weir
  listeners:
  - { name: db, port: 5432, protocol: TCP }
  - { name: dns, port: 53, protocol: UDP }
  - { name: through, port: 443, protocol: TLS, tls: { mode: Passthrough } }
---
kind: Service
metadata: { name: dns, namespace: shop }
spec: { ports: [ { port: 53, protocol: UDP } ] }
---
kind: EndpointSlice
metadata: { name: dns-1, namespace: shop, labels: { kubernetes.io/service-name: dns } }
addressType: IPv4
ports: [ { port: 5353, protocol: UDP } ]
endpoints: [ { addresses: [ 10.0.0.2 ] } ]
---
`
	for _, tt := range []struct{ name, route, want, not string }{
		{"TCP", "TCPRoute a rules: [ { backendRefs: [ { name: web, port: 443 } ] } ]",
			"tcp.routers.shop/a/5432.entryPoints[0]=db\ntcp.routers.shop/a/5432.rule=HostSNI(`*`)\ntcp.routers.shop/a/5432.service=shop/web:443\ntcp.services.shop/web:443.loadBalancer.servers[0].address=10.0.0.1:8443", "5432.tls"},
		{"UDP", "UDPRoute a rules: [ { backendRefs: [ { name: dns, port: 53 } ] } ]",
			"udp.routers.shop/a/53/udp.entryPoints[0]=dns\nudp.routers.shop/a/53/udp.service=shop/dns:53\nudp.services.shop/dns:53.loadBalancer.servers[0].address=10.0.0.2:5353", "udp.rule"},
		{"TLS", "TLSRoute a hostnames: [ '*.a.example', b.example ], rules: [ { backendRefs: [ { name: web, port: 443 }, { name: web, port: 80 } ] } ]",
			"tcp.routers.shop/a/443/*.a.example.rule=HostSNI(`**.a.example`)\ntcp.routers.shop/a/443/b.example.rule=HostSNI(`b.example`)\ntcp.routers.shop/a/443/b.example.tls.passthrough=true\n" +
				"tcp.services.shop/a.weighted.services[1].name=shop/web:80", "http."},
		{"of two TCP routes the first", "TCPRoute b rules: [ { backendRefs: [ { name: web, port: 80 } ] } ]\nTCPRoute a rules: [ { backendRefs: [ { name: web, port: 443 } ] } ]",
			"tcp.routers.shop/a/5432.service=shop/web:443", "tcp.routers.shop/b"},
		{"no service", "TCPRoute b rules: [ { backendRefs: [ { name: none, port: 80 } ] } ]", "tcp.routers.shop/b/5432.service=none\ntcp.services.none.loadBalancer.servers=[]", "http."},
	} {
		t.Run(tt.name, func(t *testing.T) {
			manifests := base + listeners
			for line := range strings.Lines(tt.route) {
				kind, rest, _ := strings.Cut(line, " ")
				name, spec, _ := strings.Cut(strings.TrimSpace(rest), " ")
				manifests += "kind: " + kind + "\nmetadata: { name: " + name + ", namespace: shop }\nspec: { parentRefs: [ { name: tls } ], " + spec + " }\n---\n"
			}
			got := flat(Translate(parse(t, manifests), options()).Items)
			for line := range strings.Lines(tt.want) {
				if !strings.Contains("\n"+got+"\n", "\n"+strings.TrimSpace(line)+"\n") {
					t.Errorf("no line %s in\n%s", line, got)
				}
			}
			if strings.Contains(got, tt.not) {
				t.Errorf("%s in\n%s", tt.not, got)
			}
		})
	}
}

// A BackendTLSPolicy applies to connections that weir has decrypted, and not to those that it passes through.
func TestBackendTLSPolicyOfTLSRoute(t *testing.T) {
	const objects = `
kind: Gateway
metadata: { name: tls, namespace: shop }
spec:
  gatewayClassName: weir
  tls: { backend: { clientCertificateRef: { name: cert } } }
  listeners:
  - { name: through, port: 443, protocol: TLS, tls: { mode: Passthrough } }
  - { name: ends, port: 5432, protocol: TLS, tls: { mode: Terminate, certificateRefs: [ { name: cert } ] } }
---
kind: TLSRoute
metadata: { name: a, namespace: shop }
spec: { parentRefs: [ { name: tls } ], hostnames: [ a.example ], rules: [ { backendRefs: [ BACKENDS ] } ] }
---
kind: BackendTLSPolicy
metadata: { name: web, namespace: shop }
spec: { targetRefs: [ { group: "", kind: Service, name: web } ], validation: { hostname: web.example, CA } }
---
`
	const (
		web, api   = "{ name: web, port: 80 }", "{ name: api, port: 80 }"
		system     = "wellKnownCACertificates: System"
		missing    = `caCertificateRefs: [ { group: "", kind: ConfigMap, name: none } ]`
		passed     = "tcp.routers.shop/a/443/a.example.service="
		terminated = "tcp.routers.shop/a/5432/a.example.service="
		encrypted  = "shop/web:80/tls/as/shop/cert"
		settings   = "tcp.services." + encrypted + ".loadBalancer.serversTransport.tls."
	)
	for _, tt := range []struct {
		name, backends, ca string
		want               []string
	}{
		{"policy", web, system, []string{
			passed + "shop/web:80\n", terminated + encrypted + "\n",
			settings + "serverName=web.example\n", settings + "certificates[0].certFile=",
		}},
		{"invalid policy", web, missing, []string{passed + "shop/web:80\n", terminated + "none\n"}},
		{"no policy", api + ", " + api, system, []string{passed + "shop/a\n", terminated + "shop/a\n"}},
		{"policy for one backend", web + ", " + api, system, []string{
			passed + "shop/a\n", terminated + "shop/a/tls/shop/tls\n",
			"tcp.services.shop/a.weighted.services[0].name=shop/web:80\n",
			"tcp.services.shop/a/tls/shop/tls.weighted.services[0].name=" + encrypted + "\n",
			"tcp.services.shop/a/tls/shop/tls.weighted.services[1].name=shop/api:80\n",
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			manifests := strings.NewReplacer("BACKENDS", tt.backends, "CA }", tt.ca+" }").Replace(objects)
			got := flat(Translate(parse(t, base+certificateManifest(t)+manifests), options()).Items) + "\n"
			for _, want := range tt.want {
				if !strings.Contains(got, want) {
					t.Errorf("no %q in\n%s", want, got)
				}
			}
		})
	}
}

func TestEndpoints(t *testing.T) {
	for _, tt := range []struct{ name, endpoints, want string }{
		{"ready, or unknown", "[ { addresses: [ 10.0.0.3, 10.0.0.9 ] }, { addresses: [ 10.0.0.4 ], conditions: { ready: true } }, { addresses: [ 10.0.0.5 ], conditions: { ready: false } } ]", "10.0.0.3:80, 10.0.0.4:80"},
		{"about to stop, with others", "[ { addresses: [ 10.0.0.3 ] }, { addresses: [ 10.0.0.4 ], conditions: { ready: false, serving: true, terminating: true } } ]", "10.0.0.3:80, 10.0.0.4:80 stops"},
		{"about to stop, alone", "[ { addresses: [ 10.0.0.4 ], conditions: { ready: false, serving: true, terminating: true } }, { addresses: [ 10.0.0.5 ], conditions: { ready: false, serving: false, terminating: true } } ]", "10.0.0.4:80"},
		{"none", "null", ""},
		{"zones", "[ { addresses: [ 10.0.0.3 ], hints: { forZones: [ { name: here } ] } }, { addresses: [ 10.0.0.4 ], hints: { forZones: [ { name: there } ] } } ]", "10.0.0.3:80, 10.0.0.4:80 is far"},
		{"zones of some", "[ { addresses: [ 10.0.0.3 ], hints: { forZones: [ { name: here } ] } }, { addresses: [ 10.0.0.4 ] } ]", "10.0.0.3:80, 10.0.0.4:80"},
		{"other zones only", "[ { addresses: [ 10.0.0.4 ], hints: { forZones: [ { name: there } ] } } ]", "10.0.0.4:80"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			slice := "kind: EndpointSlice\nmetadata: { name: NAME, namespace: shop, labels: { kubernetes.io/service-name: api } }\naddressType: FAMILY\nports: [ { port: 80 } ]\nendpoints: " + tt.endpoints + "\n---\n"
			c := parse(t, base+strings.NewReplacer("NAME", "a", "FAMILY", "IPv4").Replace(slice)+strings.NewReplacer("NAME", "b", "FAMILY", "IPv4").Replace(slice)+
				strings.NewReplacer("NAME", "c", "FAMILY", "IPv6", "10.0.0.", "fd00::").Replace(slice))
			tr := &translator{Cluster: c, zone: "here", objects: objects{slices: map[string][]*EndpointSlice{"shop/api": c.Slices}}}
			for _, s := range c.Services {
				if s.Metadata.Name == "api" {
					var words []string
					for _, e := range tr.endpoints(s, s.Spec.Ports[0]) {
						if e.terminating {
							e.address += " stops"
						}
						if e.remote {
							e.address += " is far"
						}
						words = append(words, e.address)
					}
					got := strings.Join(words, ", ")
					if got != tt.want {
						t.Errorf("got %q, want %q", got, tt.want)
					}
				}
			}
		})
	}
}
