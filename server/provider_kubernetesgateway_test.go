package server

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// gatewayManifests are a gateway on a port, and the service shop/web with one pod, which is an address of this machine.
func gatewayManifests(port, pod string) string {
	return fmt.Sprintf(`
{ apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: { name: weir }, spec: { controllerName: github.com/weirlb/weir } }
---
apiVersion: gateway.networking.k8s.io/v1
kind: Gateway
metadata: { name: edge, namespace: shop }
spec: { gatewayClassName: weir, listeners: [ { name: http, port: %s, protocol: HTTP } ] }
---
{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }
---
`, port) + podManifest(pod)
}

func podManifest(address string) string {
	host, port, _ := net.SplitHostPort(address)
	return fmt.Sprintf(`
apiVersion: discovery.k8s.io/v1
kind: EndpointSlice
metadata: { name: web-1, namespace: shop, labels: { kubernetes.io/service-name: web } }
addressType: IPv4
ports: [ { port: %s } ]
endpoints: [ { addresses: [ %s ] } ]
---
`, port, host)
}

// httpRouteManifest returns the route shop/site.
func httpRouteManifest(rules string) string {
	return "apiVersion: gateway.networking.k8s.io/v1\nkind: HTTPRoute\nmetadata: { name: site, namespace: shop }\nspec:\n  parentRefs: [ { name: edge } ]\n  rules:\n" + rules
}

func TestKubernetesGateway(t *testing.T) {
	t.Parallel()
	a, b := serveHTTP(t, "a"), serveHTTP(t, "b")
	api, address := weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	const backend = "backendRefs: [ { name: web, port: 80 } ]"
	api.Apply(gatewayManifests(port, a.addr) + httpRouteManifest("  - { matches: [ { path: { type: PathPrefix, value: /a } } ], "+backend+" }\n"))
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { providersThrottleDuration: 0s, kubernetesGateway: { endpoint: %q } }\n", address, api.URL))
	if got := r.get("/a/x") + " " + r.get("/ab"); got != "a 404" {
		t.Errorf("the first requests get %q", got)
	}

	const route = "/apis/gateway.networking.k8s.io/v1/namespaces/shop/httproutes/site"
	r.eventually(func() bool {
		return strings.Contains(fmt.Sprint(api.Object(route)["status"]), "reason:Accepted status:True")
	}, "the status of the route is written")

	// While the API server is away, everything stays. It comes back with another state.
	api.Refuse("", http.StatusServiceUnavailable)
	r.eventually(func() bool { all := r.sourceStatus("kubernetesgateway"); return len(all) == 1 && all[0].Error != "" }, "the failure is shown")
	if got := r.get("/a"); got != "a" {
		t.Errorf("without the API server: %q", got)
	}
	api.Apply(podManifest(b.addr))
	api.Refuse("", 0)
	r.eventually(func() bool { return r.get("/a") == "b" }, "the new pod is used")

	api.Apply(httpRouteManifest("  - { filters: [ { type: RequestRedirect, requestRedirect: { hostname: b.example, statusCode: 301 } } ] }\n"))
	client := &http.Client{CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse }}
	location := func() string {
		resp, err := client.Get("http://" + address + "/x?y=http://z")
		if err != nil {
			return err.Error()
		}
		defer resp.Body.Close()
		return resp.Status + " " + resp.Header.Get("Location")
	}
	want := "301 Moved Permanently http://b.example:" + port + "/x?y=http://z"
	r.eventually(func() bool { return location() == want }, "requests are redirected")

	api.Delete(route)
	r.eventually(func() bool { return location() == "404 Not Found " }, "the route is gone")
}

// TestGatewaysWithAddresses checks that weir listens where gateways need it, and that their routes do not mix.
func TestGatewaysWithAddresses(t *testing.T) {
	a, b := serveHTTP(t, "a"), serveHTTP(t, "b")
	api := weirtest.StartKubernetes(t)
	_, port, _ := net.SplitHostPort(weirtest.FreeAddr(t))
	second := strings.NewReplacer("shop", "bank").Replace(gatewayManifests(port, b.addr))
	route := httpRouteManifest("  - { backendRefs: [ { name: web, port: 80 } ] }\n")
	api.Apply(gatewayManifests(port, a.addr) + route + "---\n" + second + strings.ReplaceAll(route, "shop", "bank"))
	r := start(t, fmt.Sprintf("providers: { providersThrottleDuration: 0s, kubernetesGateway: { endpoint: %q, addresses: [ 127.77.0.0/31 ] } }\n"+
		"http: { routers: { file: { rule: 'Path(`/file`)', service: s } }, services: { s: { loadBalancer: { servers: [ { url: 'http://%s' } ] } } } }\n"+
		"entryPoints: { web: { address: '127.0.0.1:0' } }\n", api.URL, a.addr))
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // open connections outlive an entrypoint for a while
	ask := func(address, path string) string {
		resp, err := client.Get("http://" + net.JoinHostPort(address, port) + path)
		if err != nil {
			return "refused"
		}
		defer resp.Body.Close()
		body, _ := io.ReadAll(resp.Body)
		return fmt.Sprint(resp.StatusCode, " ", string(body))
	}
	// Of gateways of the same age, the first by namespace gets the first address.
	r.eventually(func() bool { return ask("127.77.0.0", "/") == "200 b" && ask("127.77.0.1", "/") == "200 a" }, "each gateway has its own routes")
	if got := ask("127.77.0.0", "/file"); got != "200 b" {
		t.Errorf("a router of the files serves a gateway: %q", got)
	}
	api.Delete("/apis/gateway.networking.k8s.io/v1/namespaces/bank/gateways/edge")
	r.eventually(func() bool { return ask("127.77.0.0", "/") == "refused" && ask("127.77.0.1", "/") == "200 a" }, "the port of a removed gateway is closed")
}

// TestKubernetesIngress checks that ingresses of a class are served, and that the address of weir is in their status.
func TestKubernetesIngress(t *testing.T) {
	t.Parallel()
	a, api := serveHTTP(t, "a"), weirtest.StartKubernetes(t)
	api.Apply(podManifest(a.addr) + "{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }\n---\n" + `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: site, namespace: shop, annotations: { nginx.ingress.kubernetes.io/rewrite-target: /$1, nginx.ingress.kubernetes.io/server-snippet: "proxy_cache pages;" } }
spec: { ingressClassName: nginx, rules: [ { http: { paths: [ { path: /a/(.*), pathType: ImplementationSpecific, backend: { service: { name: web, port: { number: 80 } } } } ] } } ] }
`)
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: '127.0.0.1:0' } }\nproviders: { kubernetesIngress: { endpoint: %q, ingressClass: nginx, ingressEndpoint: { ip: 192.0.2.1 } } }\n", api.URL))
	if got := r.get("/a/x") + " " + r.get("/b"); got != "a 404" {
		t.Errorf("requests get %q", got)
	}
	if all := r.sourceStatus("Ingress shop/site"); len(all) != 1 || !strings.Contains(all[0].Error, "not supported") {
		t.Errorf("what is left out: %+v", all)
	}
	r.eventually(func() bool {
		return strings.Contains(fmt.Sprint(api.Object("/apis/networking.k8s.io/v1/namespaces/shop/ingresses/site")["status"]), "192.0.2.1")
	}, "the status of the ingress is written")
}

// TestBrokenMiddlewareKeepsEverybodyOut checks that a route or ingress whose middleware cannot be used answers 503, and that no other one answers
// in its place.
func TestBrokenMiddlewareKeepsEverybodyOut(t *testing.T) {
	a, api, address := serveHTTP(t, "a"), weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	const ingress = `
---
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: NAME, namespace: shop, annotations: { ANNOTATION } }
spec: { ingressClassName: nginx, rules: [ { http: { paths: [ { path: PATH, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } } ] } } ] }
`
	api.Apply(gatewayManifests(port, a.addr) + httpRouteManifest("  - { matches: [ { path: { value: /route } } ], backendRefs: [ { name: web, port: 80 } ] }\n"+
		"  - { matches: [ { path: { value: /route/admin } } ], filters: [ { type: ExtensionRef, extensionRef: { group: weir, kind: Middleware, name: none } } ], backendRefs: [ { name: web, port: 80 } ] }\n") +
		strings.NewReplacer("NAME", "open", "ANNOTATION", "", "PATH", "/").Replace(ingress) +
		strings.NewReplacer("NAME", "closed", "ANNOTATION", "nginx.ingress.kubernetes.io/auth-url: 'http://127.0.0.1/', nginx.ingress.kubernetes.io/auth-method: a b", "PATH", "/admin").Replace(ingress))
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { kubernetesGateway: { endpoint: %q }, kubernetesIngress: { endpoint: %q, ingressClass: nginx } }\n", address, api.URL, api.URL))
	if got := r.get("/route") + " " + r.get("/route/admin") + " " + r.get("/") + " " + r.get("/admin"); got != "a 503 a 503" {
		t.Errorf("requests get %q", got)
	}
}

// TestOlderBackendTLSPolicy checks that pods that want TLS get no plain requests in a cluster with version 1.3 of the Gateway API.
func TestOlderBackendTLSPolicy(t *testing.T) {
	a, api, address := serveHTTP(t, "a"), weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	api.Refuse("/v1/backendtlspolicies", http.StatusNotFound)
	api.Apply(gatewayManifests(port, a.addr) + httpRouteManifest("  - { backendRefs: [ { name: web, port: 80 } ] }\n") + `
---
apiVersion: gateway.networking.k8s.io/v1alpha3
kind: BackendTLSPolicy
metadata: { name: web, namespace: shop }
spec: { targetRefs: [ { group: "", kind: Service, name: web } ], validation: { hostname: web.example, caCertificateRefs: [ { group: "", kind: ConfigMap, name: none } ] } }
`)
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { kubernetesGateway: { endpoint: %q } }\n", address, api.URL))
	if got := r.get("/"); got != "500" {
		t.Errorf("without the CA of the pods: %q", got)
	}
}
