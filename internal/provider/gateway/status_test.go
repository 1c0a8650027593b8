package gateway

import (
	"encoding/base64"
	"fmt"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// certificateManifest returns the Secret shop/cert.
func certificateManifest(t *testing.T) string {
	t.Helper()
	c := weirtest.CA(t).Server("b.example")
	encoded := func(file string) string {
		text, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		return base64.StdEncoding.EncodeToString(text)
	}
	return fmt.Sprintf("kind: Secret\nmetadata: { name: cert, namespace: shop }\ntype: kubernetes.io/tls\ndata: { tls.crt: %s, tls.key: %s }\n---\n", encoded(c.CertFile), encoded(c.KeyFile))
}

// short returns conditions as text such as "Accepted ResolvedRefs=False/BackendNotFound".
func short(all []Condition) string {
	var words []string
	for _, c := range all {
		word := c.Type
		if c.Status != "True" {
			word += "=" + c.Status
		}
		if c.Reason != c.Type {
			word += "/" + c.Reason
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func shortUpdates(updates []Update) string {
	var lines []string
	for _, u := range updates {
		name := u.Resource + " " + u.Object.Meta().Name + ": "
		if conditions, ok := u.Status["conditions"].([]Condition); ok {
			lines = append(lines, name+short(conditions))
		}
		listeners, _ := u.Status["listeners"].([]ListenerStatus)
		for _, l := range listeners {
			lines = append(lines, fmt.Sprintf("  %s %d: %s", l.Name, l.AttachedRoutes, short(l.Conditions)))
		}
		parents, _ := u.Status["parents"].([]ParentStatus)
		ancestors, _ := u.Status["ancestors"].([]AncestorStatus)
		for _, a := range ancestors {
			lines = append(lines, fmt.Sprintf("%sat %s: %s", name, a.AncestorRef.Name, short(a.Conditions)))
		}
		for _, p := range parents {
			lines = append(lines, fmt.Sprintf("%sat %s%s: %s", name, p.ParentRef.Name, or(p.ParentRef.SectionName, ""), short(p.Conditions)))
		}
	}
	return strings.Join(lines, "\n")
}

// apply writes updates to the objects, as the API server would.
func apply(c *Cluster, updates []Update) {
	for _, u := range updates {
		switch o := u.Object.(type) {
		case *GatewayClass:
			o.Status.Conditions, o.Status.SupportedFeatures = u.Status["conditions"].([]Condition), u.Status["supportedFeatures"].([]Feature)
		case *Gateway:
			o.Status = GatewayStatus{u.Status["addresses"].([]Address), u.Status["conditions"].([]Condition), u.Status["listeners"].([]ListenerStatus), u.Status["attachedListenerSets"].(int)}
		case *ListenerSet:
			o.Status.Conditions, o.Status.Listeners = u.Status["conditions"].([]Condition), u.Status["listeners"].([]ListenerStatus)
		case *BackendTLSPolicy:
			o.Status.Ancestors = u.Status["ancestors"].([]AncestorStatus)
		case *Route:
			o.Status.Parents = u.Status["parents"].([]ParentStatus)
		}
	}
}

const moreListeners = `
kind: ListenerSet
metadata: { name: more, namespace: shop }
spec:
  parentRef: { name: edge }
  listeners: [ { name: a, port: 80, protocol: HTTP, hostname: a.example }, { name: b, port: 80, protocol: HTTP } ]
---
`

const backendTLS = `
kind: BackendTLSPolicy
metadata: { name: first, namespace: shop }
spec: { targetRefs: [ { group: "", kind: Service, name: web } ], validation: { hostname: web.example, caCertificateRefs: [ { group: "", kind: ConfigMap, name: ca } ] } }
---
kind: BackendTLSPolicy
metadata: { name: second, namespace: shop }
spec: { targetRefs: [ { group: "", kind: Service, name: web } ], validation: { hostname: web.example, wellKnownCACertificates: System } }
---
`

const fine = "gatewayclasses weir: Accepted\ngateways edge: Accepted Programmed\n"

func TestStatuses(t *testing.T) {
	const listener = "kind: Gateway\nmetadata: { name: edge, namespace: shop }\nspec:\n  gatewayClassName: weir\n  listeners:\n"
	const good = "  http 1: Accepted Programmed ResolvedRefs\n"
	to := func(kind, spec string) string {
		return "kind: " + kind + "\nmetadata: { name: r, namespace: shop }\nspec: { parentRefs: [ { name: edge } ], " + spec + " }\n---\n"
	}
	for _, tt := range []struct{ name, manifests, want string }{
		{"a route", base + to("HTTPRoute", "rules: [ { backendRefs: [ { name: web, port: 80 } ] } ]"), fine + good + "httproutes r: at edge: Accepted ResolvedRefs"},
		{"a missing service", base + to("HTTPRoute", "rules: [ { backendRefs: [ { name: none, port: 80 } ] } ]"), fine + good + "httproutes r: at edge: Accepted ResolvedRefs=False/BackendNotFound"},
		{"a missing port", base + to("HTTPRoute", "rules: [ { backendRefs: [ { name: web, port: 81 } ] } ]"), fine + good + "httproutes r: at edge: Accepted ResolvedRefs=False/BackendNotFound"},
		{"no service", base + to("HTTPRoute", "rules: [ { backendRefs: [ { group: x, kind: Y, name: none } ] } ]"), fine + good + "httproutes r: at edge: Accepted ResolvedRefs=False/InvalidKind"},
		{"of another namespace", base + to("HTTPRoute", "rules: [ { backendRefs: [ { namespace: bank, name: web, port: 80 } ] } ]"), fine + good + "httproutes r: at edge: Accepted ResolvedRefs=False/RefNotPermitted"},
		{"another kind", base + to("TCPRoute", "rules: [ { backendRefs: [ { name: web, port: 80 } ] } ]"), fine + "  http 0: Accepted Programmed ResolvedRefs\ntcproutes r: at edge: Accepted=False/NotAllowedByListeners ResolvedRefs"},
		{"an unknown section", base + strings.Replace(to("HTTPRoute", "rules: [ ]"), "name: edge", "name: edge, sectionName: x", 1), fine + "  http 0: Accepted Programmed ResolvedRefs\nhttproutes r: at edgex: Accepted=False/NoMatchingParent ResolvedRefs"},
		{"namespaces by a selector that is not there", "kind: Namespace\nmetadata: { name: shop }\n---\n" + strings.Replace(base, "protocol: HTTP", "protocol: HTTP, allowedRoutes: { namespaces: { from: Selector } }", 1) + to("HTTPRoute", "rules: [ ]"),
			fine + "  http 0: Accepted Programmed ResolvedRefs\nhttproutes r: at edge: Accepted=False/NotAllowedByListeners ResolvedRefs"},
		{"a part that weir does not have", base + to("HTTPRoute", "rules: [ { filters: [ { type: ExternalAuth } ] }, { backendRefs: [ { name: web, port: 80 } ] } ]"), fine + good + "httproutes r: at edge: Accepted PartiallyInvalid/UnsupportedValue ResolvedRefs"},
		{"all that weir does not have", base + to("HTTPRoute", "rules: [ { filters: [ { type: ExternalAuth } ] } ]"), fine + good + "httproutes r: at edge: Accepted=False/UnsupportedValue ResolvedRefs"},
		{"HTTP and gRPC at one host", base + strings.Replace(to("HTTPRoute", "hostnames: [ a.example ], rules: [ ]"), "name: r,", "name: z,", 1) + to("GRPCRoute", "hostnames: [ '*.example' ], rules: [ ]"),
			fine + good + "grpcroutes r: at edge: Accepted ResolvedRefs\nhttproutes z: at edge: Accepted=False/HostnameConflict ResolvedRefs"},
		{"a listener set", strings.Replace(base, "gatewayClassName: weir,", "gatewayClassName: weir, allowedListeners: { namespaces: { from: Same } },", 1) + moreListeners +
			strings.Replace(to("HTTPRoute", "rules: [ ]"), "name: edge", "kind: ListenerSet, name: more", 1),
			"gatewayclasses weir: Accepted\nlistenersets more: Accepted/ListenersNotValid Programmed\n  a 1: Accepted Programmed ResolvedRefs\n" +
				"  b 1: Accepted=False/HostnameConflict Conflicted/HostnameConflict Programmed=False/HostnameConflict ResolvedRefs\n" +
				"gateways edge: Accepted Programmed\n  http 0: Accepted Programmed ResolvedRefs\nhttproutes r: at more: Accepted ResolvedRefs"},
		{"a listener set that the gateway does not want", base + moreListeners, "gatewayclasses weir: Accepted\nlistenersets more: Accepted=False/NotAllowed Programmed=False/NotAllowed\n" +
			"gateways edge: Accepted Programmed\n  http 0: Accepted Programmed ResolvedRefs"},
		{"TLS to pods without a CA", base + backendTLS + to("HTTPRoute", "rules: [ { backendRefs: [ { name: web, port: 443 } ] } ]"),
			fine + good + "backendtlspolicies first: at edge: Accepted=False/NoValidCACertificate ResolvedRefs=False/InvalidCACertificateRef\n" +
				"backendtlspolicies second: at edge: Accepted=False/Conflicted ResolvedRefs\nhttproutes r: at edge: Accepted ResolvedRefs"},
		{"another class", strings.Replace(base, "github.com/weirlb/weir", "example.com/other", 1) + to("HTTPRoute", "rules: [ ]"), ""},
		{"listeners", strings.Replace(base, "kind: Gateway\n", "kind: Gateway\nold: 1\n", 1) + listener +
			"  - { name: a, port: 80, protocol: HTTP, hostname: x.example }\n  - { name: b, port: 80, protocol: HTTP, hostname: x.example }\n  - { name: c, port: 80, protocol: HTTP, hostname: y.example }\n" +
			"  - { name: d, port: 81, protocol: HTTP }\n  - { name: e, port: 53, protocol: UDP }\n  - { name: f, port: 53, protocol: TCP }\n  - { name: g, port: 1, protocol: SCTP }\n" +
			"  - { name: h, port: 443, protocol: HTTPS, hostname: h.example, tls: { certificateRefs: [ { name: none } ] } }\n  - { name: i, port: 443, protocol: TCP }\n" +
			"  - { name: j, port: 5432, protocol: TCP, allowedRoutes: { kinds: [ { kind: HTTPRoute }, { kind: TCPRoute } ] } }\n",
			"gatewayclasses weir: Accepted\ngateways edge: Accepted/ListenersNotValid Programmed\n" +
				"  a 0: Accepted=False/HostnameConflict Conflicted/HostnameConflict Programmed=False/HostnameConflict ResolvedRefs\n  b 0: Accepted=False/HostnameConflict Conflicted/HostnameConflict Programmed=False/HostnameConflict ResolvedRefs\n" +
				"  c 0: Accepted Programmed ResolvedRefs\n  d 0: Accepted=False/PortUnavailable Programmed=False/Invalid ResolvedRefs\n  e 0: Accepted Programmed ResolvedRefs\n  f 0: Accepted Programmed ResolvedRefs\n" +
				"  g 0: Accepted=False/UnsupportedProtocol Programmed=False/Invalid ResolvedRefs\n" +
				"  h 0: Accepted=False/ProtocolConflict Conflicted/ProtocolConflict Programmed=False/ProtocolConflict ResolvedRefs=False/InvalidCertificateRef\n" +
				"  i 0: Accepted=False/ProtocolConflict Conflicted/ProtocolConflict Programmed=False/ProtocolConflict ResolvedRefs\n  j 0: Accepted Programmed ResolvedRefs=False/InvalidRouteKinds"},
		{"a certificate of another namespace, and a kind that HTTPS cannot have", strings.Replace(base, "{ name: http, port: 80, protocol: HTTP }",
			"{ name: a, port: 443, protocol: HTTPS, allowedRoutes: { kinds: [ { kind: HTTPRoute }, { kind: TCPRoute } ] }, tls: { certificateRefs: [ { namespace: bank, name: cert } ] } }", 1),
			"gatewayclasses weir: Accepted\ngateways edge: Accepted Programmed=False/Invalid\n  a 0: Accepted Programmed=False/Invalid ResolvedRefs=False/RefNotPermitted"},
		{"certificates of clients", strings.Replace(base, "kind: Gateway\n", "kind: Gateway\nold: 1\n", 1) + strings.Replace(listener, "  listeners:",
			"  tls: { frontend: { default: { validation: { caCertificateRefs: [ { name: ca } ] } }, perPort: [ { port: 5432, tls: {} } ] } }\n  listeners:", 1) +
			"  - { name: a, port: 443, protocol: HTTPS, tls: { certificateRefs: [ { name: none } ] } }\n  - { name: b, port: 80, protocol: HTTP }\n" +
			"  - { name: c, port: 5432, protocol: TLS, tls: { certificateRefs: [ { name: none } ] } }\n",
			"gatewayclasses weir: Accepted\ngateways edge: Accepted/ListenersNotValid Programmed\n" +
				"  a 0: Accepted=False/NoValidCACertificate Programmed=False/Invalid ResolvedRefs=False/InvalidCACertificateRef\n  b 0: Accepted Programmed ResolvedRefs\n" +
				"  c 0: Accepted Programmed=False/Invalid ResolvedRefs=False/InvalidCertificateRef"},
		{"a certificate for servers that is not there, and clients that need none", strings.Replace(base, "gatewayClassName: weir,",
			"gatewayClassName: weir, tls: { backend: { clientCertificateRef: { name: none } }, frontend: { default: { validation: { mode: AllowInsecureFallback } } } },", 1),
			"gatewayclasses weir: Accepted\ngateways edge: Accepted InsecureFrontendValidationMode/ConfigurationChanged Programmed ResolvedRefs=False/InvalidClientCertificateRef\n  http 0: Accepted Programmed ResolvedRefs"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			c := parse(t, tt.manifests)
			if len(c.Gateways) > 1 { // the test replaces that of base
				c.Gateways = c.Gateways[:1]
			}
			updates := Translate(c, options()).Updates
			if diff := cmp.Diff(strings.TrimSpace(tt.want), shortUpdates(updates)); diff != "" {
				t.Errorf("(-want +got):\n%s", diff)
			}
			apply(c, updates)
			later := options()
			later.Now = later.Now.AddDate(1, 0, 0)
			if again := Translate(c, later).Updates; len(again) > 0 {
				t.Errorf("written again without a change:\n%s", shortUpdates(again))
			}
		})
	}
}

// TestClosedListener checks that nobody gets past a listener with demands on clients that weir cannot verify, by one for more hosts.
func TestClosedListener(t *testing.T) {
	for name, demand := range map[string]string{
		"certificates": "frontendValidation: { caCertificateRefs: [ { name: ca } ] }", "an option of another gateway": "options: { gateway.istio.io/tls-terminate-mode: MUTUAL }",
	} {
		for _, protocol := range []string{"HTTPS", "TLS"} {
			listeners := fmt.Sprintf("{ name: admin, port: 443, protocol: %s, hostname: admin.example, tls: { certificateRefs: [ { name: cert } ], %s } }, "+
				"{ name: all, port: 443, protocol: %s, hostname: '*.example', tls: { certificateRefs: [ { name: cert } ] } }", protocol, demand, protocol)
			route := map[string]string{"HTTPS": "HTTPRoute", "TLS": "TLSRoute"}[protocol]
			c := parse(t, strings.Replace(base, "{ name: http, port: 80, protocol: HTTP }", listeners, 1)+certificateManifest(t)+
				"kind: "+route+"\nmetadata: { name: r, namespace: shop }\nspec: { parentRefs: [ { name: edge } ], hostnames: [ '*.example', admin.example ], rules: [ { backendRefs: [ { name: web, port: 80 } ] } ] }\n")
			r := Translate(c, options())
			got := flat(r.Items)
			if protocol == "HTTPS" {
				if admin, other := answers(t, r.Items, "GET https://admin.example/"), answers(t, r.Items, "GET https://a.example/"); admin != "404" || other != "shop/web:80" {
					t.Errorf("%s: requests get %q and %q:\n%s", name, admin, other, got)
				}
			} else if !strings.Contains(got, "tcp.routers.443/admin.example.service=none") || strings.Contains(got, "tcp.routers.shop/r/443/admin.example.") || !strings.Contains(got, "tcp.routers.shop/r/443/*.example.service=shop/web:80") {
				t.Errorf("%s: connections get in:\n%s", name, got)
			}
			if statuses := shortUpdates(r.Updates); !strings.Contains(statuses, "admin 1: Accepted=False/") {
				t.Errorf("%s: the status is\n%s", name, statuses)
			}
		}
	}
}

// authorityManifest returns a ConfigMap with the certificate of a CA.
func authorityManifest(t *testing.T) string {
	t.Helper()
	text, err := os.ReadFile(weirtest.CA(t).File)
	if err != nil {
		t.Fatal(err)
	}
	return "kind: ConfigMap\nmetadata: { name: ca, namespace: shop }\ndata:\n  ca.crt: |\n    " + strings.ReplaceAll(strings.TrimSpace(string(text)), "\n", "\n    ") + "\n---\n"
}

// TestCertificates checks who needs certificates: clients of a listener, and weir for its servers.
func TestCertificates(t *testing.T) {
	const gateway = "gatewayClassName: weir, tls: { frontend: { default: { validation: { caCertificateRefs: [ { name: ca } ] } } }, backend: { clientCertificateRef: { name: cert } } }"
	manifests := strings.NewReplacer("gatewayClassName: weir", gateway, "{ name: http, port: 80, protocol: HTTP }", "{ name: a, port: 443, protocol: HTTPS, tls: { certificateRefs: [ { name: cert } ] } }").Replace(base) +
		certificateManifest(t) + authorityManifest(t) + strings.Replace(backendTLS, "hostname: web.example,", "hostname: web.example, subjectAltNames: [ { type: URI, uri: 'spiffe://web' }, { type: Hostname, hostname: b } ],", 1) +
		"kind: HTTPRoute\nmetadata: { name: r, namespace: shop }\nspec: { parentRefs: [ { name: edge } ], rules: [ { backendRefs: [ { name: web, port: 443 } ] } ] }\n"
	o := options()
	o.TLS = map[string]any{"minVersion": "VersionTLS13"}
	r := Translate(parse(t, manifests), o)
	got := regexp.MustCompile("clients/[0-9a-f]{32}").ReplaceAllString(flat(r.Items), "clients/X")
	for _, line := range []string{
		"tls.options.clients/X.clientAuth.clientAuthType=RequireAndVerifyClientCert", "tls.options.clients/X.minVersion=VersionTLS13", "http.routers.443/*.tls.options=clients/X",
		"http.routers.shop/r/as/shop/cert/0/0/443/*.tls.options=clients/X", "http.services.shop/web:443/https/as/shop/cert.loadBalancer.serversTransport.insecureSkipVerify=true",
		"http.services.shop/web:443/https/as/shop/cert.loadBalancer.serversTransport.peerCertSANs[0].value=spiffe://web",
		"http.services.shop/web:443/https/as/shop/cert.loadBalancer.serversTransport.peerCertSANs[1].type=DNSName",
	} {
		if !strings.Contains("\n"+got+"\n", "\n"+line+"\n") {
			t.Errorf("no line %s in\n%s", line, got)
		}
	}
	if !strings.Contains(got, ".serversTransport.certificates[0].certFile=") {
		t.Errorf("servers are shown no certificate:\n%s", got)
	}
	if statuses := shortUpdates(r.Updates); !strings.Contains(statuses, "gateways edge: Accepted Programmed ResolvedRefs\n  a 1: Accepted Programmed ResolvedRefs") {
		t.Errorf("the status is\n%s", statuses)
	}
}

// TestStatusesOfOthers checks that what other controllers have written stays, and what weir has written goes when it is no longer true.
func TestStatusesOfOthers(t *testing.T) {
	const route = `
kind: HTTPRoute
metadata: { name: r, namespace: shop, generation: 7 }
spec: { parentRefs: [ { name: other }, { name: edge } ], rules: [ { backendRefs: [ { name: web, port: 80 } ] } ] }
status:
  parents:
  - { parentRef: { name: old }, controllerName: github.com/weirlb/weir, conditions: [ { type: Accepted, status: "True", reason: Accepted } ] }
  - { parentRef: { name: other }, controllerName: example.com/other, conditions: [ { type: Accepted, status: "False", reason: Pending } ] }
`
	c := parse(t, base+route)
	apply(c, Translate(c, options()).Updates)
	parents := c.Routes[0].Status.Parents
	if len(parents) != 2 || parents[0].ControllerName != "example.com/other" || parents[1].ParentRef.Name != "edge" || parents[1].Conditions[0].ObservedGeneration != 7 {
		t.Fatalf("got %+v", parents)
	}
	since := parents[1].Conditions[0].LastTransitionTime
	c.Routes[0].Metadata.Generation = 8
	later := options()
	later.Now = later.Now.AddDate(1, 0, 0)
	apply(c, Translate(c, later).Updates)
	if now := c.Routes[0].Status.Parents[1].Conditions[0]; now.ObservedGeneration != 8 || now.LastTransitionTime != since {
		t.Errorf("after a change that leaves the condition as it is: %+v", now)
	}
}

// TestGrants checks that a grant counts as long as it is there.
func TestGrants(t *testing.T) {
	const route = `
kind: HTTPRoute
metadata: { name: r, namespace: shop }
spec: { parentRefs: [ { name: edge } ], rules: [ { backendRefs: [ { namespace: bank, name: vault, port: 80 } ] } ] }
---
kind: Service
metadata: { name: vault, namespace: bank }
spec: { ports: [ { port: 80 } ] }
---
kind: ReferenceGrant
metadata: { name: g, namespace: bank }
spec: { from: [ { group: gateway.networking.k8s.io, kind: HTTPRoute, namespace: shop } ], to: [ { group: "", kind: Service, name: vault } ] }
`
	c := parse(t, base+route)
	if got := flat(Translate(c, options()).Items); !strings.Contains(got, "service=bank/vault:80") {
		t.Errorf("with the grant:\n%s", got)
	}
	c.Grants = nil
	if got := flat(Translate(c, options()).Items); strings.Contains(got, "vault") || !strings.Contains(got, "service=500") {
		t.Errorf("without it:\n%s", got)
	}
}

func TestAddresses(t *testing.T) {
	const service = `
kind: Service
metadata: { name: weir, namespace: edge }
spec: { type: TYPE, clusterIP: 10.96.0.7, ports: [ { port: 8000, name: http } ] }
status: { loadBalancer: INGRESS }
---
kind: EndpointSlice
metadata: { name: weir-1, namespace: edge, labels: { kubernetes.io/service-name: weir } }
addressType: IPv4
ports: [ { name: http, port: 80 } ]
---
`
	o := options()
	o.Address = StatusAddress{Namespace: "edge", Service: "weir"}
	for _, tt := range []struct{ name, kind, ingress, address, want string }{
		{"a load balancer", "LoadBalancer", "{ ingress: [ { ip: 192.0.2.1 } ] }", "192.0.2.1", "Accepted Programmed"},
		{"one that is not ready", "LoadBalancer", "{ }", "", "Accepted Programmed=False/AddressNotAssigned"},
		{"in the cluster", "ClusterIP", "{ }", "10.96.0.7", "Accepted Programmed"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			manifests := strings.Replace(base, "port: 80, protocol", "port: 8000, protocol", 1) + strings.NewReplacer("TYPE", tt.kind, "INGRESS", tt.ingress).Replace(service)
			updates := Translate(parse(t, manifests), o).Updates
			addresses := updates[1].Status["addresses"].([]Address)
			if got := short(updates[1].Status["conditions"].([]Condition)); got != tt.want || len(addresses) > 0 != (tt.address != "") || (tt.address != "" && addresses[0].Value != tt.address) {
				t.Errorf("%s, addresses %v", got, addresses)
			}
		})
	}
}

// TestCertificatesForSets checks that the CAs that a Gateway names are those of its own namespace, also for listeners of a ListenerSet elsewhere.
func TestCertificatesForSets(t *testing.T) {
	const gateway = "gatewayClassName: weir, allowedListeners: { namespaces: { from: All } }, tls: { frontend: { default: { validation: { caCertificateRefs: [ { name: ca } ] } } } }"
	r := Translate(parse(t, strings.Replace(base, "gatewayClassName: weir", gateway, 1)+authorityManifest(t)+strings.Replace(certificateManifest(t), "namespace: shop", "namespace: bank", 1)+
		"kind: ListenerSet\nmetadata: { name: more, namespace: bank }\nspec: { parentRef: { name: edge, namespace: shop }, listeners: [ { name: a, port: 443, protocol: HTTPS, tls: { certificateRefs: [ { name: cert } ] } } ] }\n"), options())
	if got := flat(r.Items); !strings.Contains(got, "clientAuth.clientAuthType=RequireAndVerifyClientCert") {
		t.Errorf("clients need no certificate, or the listener is closed:\n%s\n%s", got, shortUpdates(r.Updates))
	}
}
