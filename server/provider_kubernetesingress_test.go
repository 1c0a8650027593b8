package server

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/server/internal/parttest"
)

const webService = "{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }\n---\n"

// ingressManifest returns an Ingress in the namespace shop that leads to the service web.
func ingressManifest(name, annotations, host, path, more string) string {
	return fmt.Sprintf("{ apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: { name: %s, namespace: shop, annotations: { %s } }, spec: { rules: [ { host: '%s', http: { paths: "+
		"[ { path: %s, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } } ] } } ], %s } }\n---\n", name, annotations, host, path, more)
}

// requestStatus sends a request with header fields, given as names and values, and returns its status; 0 = it has failed.
func requestStatus(t *testing.T, url string, fields ...string) int {
	t.Helper()
	req, err := http.NewRequest("GET", url, nil)
	if err != nil {
		t.Fatal(err)
	}
	req.Host = "x.example"
	for i := 0; i < len(fields); i += 2 {
		req.Header.Set(fields[i], fields[i+1])
	}
	resp, err := (&http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}, DisableKeepAlives: true}).RoundTrip(req)
	if err != nil {
		return 0
	}
	resp.Body.Close()
	return resp.StatusCode
}

func TestIngressProtectionOnEveryEntrypoint(t *testing.T) {
	t.Parallel()
	a, api := serveHTTP(t, "a"), weirtest.StartKubernetes(t)
	api.Apply(podManifest(a.addr) + webService + ingressManifest("site", "", "", "/", "ingressClassName: nginx, tls: [ {} ]") +
		ingressManifest("admin", "nginx.ingress.kubernetes.io/whitelist-source-range: 192.0.2.0/24", "", "/admin", "ingressClassName: nginx"))
	r := start(t, fmt.Sprintf(`
entryPoints:
  web: { address: '127.0.0.1:0' }
  proxied: { address: '127.0.0.2:0', forwardedHeaders: { trustedIPs: [ 127.0.0.0/8 ] } }
  mutual: { address: '127.0.0.3:0', http: { tls: { options: mutual } } }
tls: { options: { mutual: { clientAuth: { clientAuthType: RequireAnyClientCert } } } }
providers: { kubernetesIngress: { endpoint: %q, ingressClass: nginx } }
`, api.URL))
	const forwarded, proto = "X-Forwarded-For", "X-Forwarded-Proto"
	for _, tt := range []struct {
		scheme, entrypoint, path string
		fields                   []string
		want                     int
	}{
		{"https", "web", "/", nil, 200},
		{"https", "web", "/admin", nil, 403},
		{"https", "web", "/admin%2fusers", nil, 403},
		{"https", "web", "/admin", []string{forwarded, "192.0.2.1"}, 403},
		{"http", "web", "/admin", nil, 308},
		{"http", "proxied", "/admin", []string{proto, "https", forwarded, "192.0.2.1"}, 200},
		{"http", "proxied", "/admin", []string{proto, "https", forwarded, "192.0.2.1, 198.51.100.1"}, 403},
		{"https", "mutual", "/", nil, 0},
	} {
		if got := requestStatus(t, tt.scheme+"://"+r.addr(tt.entrypoint)+tt.path, tt.fields...); got != tt.want {
			t.Errorf("%s at %s, %s %q: status %d, want %d", tt.scheme, tt.entrypoint, tt.path, tt.fields, got, tt.want)
		}
	}
	if got := requestStatus(t, "https://"+r.addr("web")+"/.%2Fadmin"); got == 200 {
		t.Error("a dot before an encoded slash gets past the source range")
	}
}

// TestEmptyCrossProviderNamespaces checks that an empty list differs from an absent one.
func TestEmptyCrossProviderNamespaces(t *testing.T) {
	t.Parallel()
	a, api, address := serveHTTP(t, "a"), weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
	api.Apply(gatewayManifests(address[strings.LastIndexByte(address, ':')+1:], a.addr) +
		ingressManifest("site", "traefik.ingress.kubernetes.io/router.middlewares: secret@file", "", "/ingress", "") +
		ingressManifest("hidden", "traefik.ingress.kubernetes.io/router.middlewares: secret@file, traefik.ingress.kubernetes.io/router.entrypoints: none", "", "/ingress/hidden", "") +
		httpRouteManifest("  - { matches: [ { path: { value: /route } } ], filters: [ { type: ExtensionRef, extensionRef: { group: weir, kind: Middleware, name: secret } } ], backendRefs: [ { name: web, port: 80 } ] }\n"))
	text := func(more string) string {
		return fmt.Sprintf("entryPoints: { web: { address: %q } }\nhttp: { middlewares: { secret: { headers: { customRequestHeaders: { Token: x } } } } }\n"+
			"providers: { kubernetesGateway: { endpoint: %[2]q, %[3]s }, kubernetesIngress: { endpoint: %[2]q, %[3]s } }\n", address, api.URL, more)
	}
	r := start(t, text(""))
	if got := r.get("/ingress") + " " + r.get("/ingress/hidden") + " " + r.get("/route"); got != "a 404 a" {
		t.Errorf("without the key, requests get %q", got)
	}
	r.mustReload(text("crossProviderNamespaces: []"))
	r.eventually(func() bool { return r.get("/ingress") == "403" && r.get("/route") == "500" }, "no namespace may use the middleware")
}

// TestNamespaceCannotReplaceCertificate has a host for each kind of claim, and newer objects of all kinds that want to serve it.
func TestNamespaceCannotReplaceCertificate(t *testing.T) {
	t.Parallel()
	api, ca, address := weirtest.StartKubernetes(t), weirtest.CA(t), weirtest.FreeAddr(t)
	owners, day := make(map[string]string), 0 // by certificate
	add := func(namespace, kind, host string, names ...string) {
		day++
		name, secret := fmt.Sprint("o", day), ""
		meta := fmt.Sprintf("metadata: { name: %s, namespace: %s, creationTimestamp: 2020-01-%02dT00:00:00Z }", name, namespace, day)
		if len(names) > 0 {
			c := ca.Server(names...)
			owners[string(c.TLS.Certificate[0])], secret = namespace, name
			api.Apply(fmt.Sprintf("{ apiVersion: v1, kind: Secret, %s, type: kubernetes.io/tls, data: { tls.crt: %s, tls.key: %s } }", meta,
				base64.StdEncoding.EncodeToString(parttest.Read(t, c.CertFile)), base64.StdEncoding.EncodeToString(parttest.Read(t, c.KeyFile))))
		}
		api.Apply(strings.NewReplacer("META", meta, "HOST", host, "SECRET", secret, "PORT", address[strings.LastIndexByte(address, ':')+1:]).Replace(map[string]string{
			"Ingress":      "{ apiVersion: networking.k8s.io/v1, kind: Ingress, META, spec: { tls: [ { hosts: [ 'HOST' ], secretName: 'SECRET' } ], rules: [ { host: 'HOST' } ] } }",
			"IngressRoute": "{ apiVersion: traefik.io/v1alpha1, kind: IngressRoute, META, spec: { tls: { secretName: 'SECRET' }, routes: [ { match: 'Host(`HOST`)' } ] } }",
			"TLSStore":     "{ apiVersion: traefik.io/v1alpha1, kind: TLSStore, " + strings.Replace(meta, name, "default", 1) + ", spec: { certificates: [ { secretName: SECRET } ], defaultCertificate: { secretName: SECRET } } }",
			"Gateway": "{ apiVersion: gateway.networking.k8s.io/v1, kind: Gateway, META, spec: { gatewayClassName: weir, listeners: " +
				"[ { name: https, port: PORT, protocol: HTTPS, hostname: 'HOST', tls: { certificateRefs: [ { name: SECRET } ] } } ] } }",
		}[kind]))
	}
	api.Apply("{ apiVersion: gateway.networking.k8s.io/v1, kind: GatewayClass, metadata: { name: weir }, spec: { controllerName: github.com/weirlb/weir } }")
	add("old", "Ingress", "old.test", "old.test", "ingress.test", "*.lent.test")
	add("shop", "Ingress", "ingress.test", "ingress.test")
	add("shop", "IngressRoute", "route.test", "route.test")
	add("shop", "Gateway", "gateway.test", "gateway.test")
	add("shop", "Ingress", "*.wild.test", "*.wild.test")
	add("shop", "Ingress", "a.exact.test", "a.exact.test")
	add("shop", "Ingress", "none.exact.test")
	add("shop", "Ingress", "a.lent.test")
	add("shop", "Ingress", "b.lent.test", "b.lent.test")
	add("shop", "IngressRoute", "stored.test")
	wanted := []string{"ingress.test", "route.test", "gateway.test", "a.wild.test", "a.files.test", "pinned.test", "none.exact.test"}
	for _, kind := range []string{"Ingress", "IngressRoute", "Gateway"} {
		for _, host := range wanted[:4] {
			add("aaa", kind, host, wanted...)
		}
	}
	add("aaa", "Ingress", "*.exact.test", "*.exact.test")
	add("aaa", "Ingress", "pinned.test", "pinned.test")
	add("store", "TLSStore", "", append(wanted[:5:5], "stored.test")...)
	files := ca.Server("*.files.test")
	owners[string(files.TLS.Certificate[0])] = "files"
	r := start(t, fmt.Sprintf(`
entryPoints: { web: { address: %q } }
defaults: weir
tls: { certificates: [ { certFile: %q, keyFile: %q } ], claims: { pinned: { namespace: shop, hosts: [ pinned.test ] } } }
providers: { kubernetesIngress: { endpoint: %[4]q }, kubernetesCRD: { endpoint: %[4]q }, kubernetesGateway: { endpoint: %[4]q } }
`, address, files.CertFile, files.KeyFile, api.URL))
	for host, want := range map[string]string{
		"ingress.test": "shop", "route.test": "shop", "gateway.test": "shop", "a.wild.test": "shop", "a.exact.test": "shop", "b.lent.test": "shop",
		"a.files.test": "files", "none.exact.test": "files", "pinned.test": "files", "unknown.test": "files",
		"old.test": "old", "a.lent.test": "old", "stored.test": "store", "b.exact.test": "aaa",
	} {
		candidates := r.topology.TLS().Certificates().ForName(host, false)
		if len(candidates) == 0 {
			t.Errorf("%s has no certificate", host)
		}
		for _, c := range candidates {
			if got := owners[string(c.Certificate[0])]; got != want {
				t.Errorf("%s may get the certificate of %q, want that of %s", host, got, want)
			}
		}
	}
	conn, err := handshake(t, address, &tls.Config{ServerName: "ingress.test", RootCAs: ca.Pool()})
	if err != nil {
		t.Fatal(err)
	}
	if got := owners[string(conn.ConnectionState().PeerCertificates[0].Raw)]; got != "shop" {
		t.Errorf("a client gets the certificate of %q", got)
	}
}
