package server

import (
	"crypto/tls"
	"encoding/base64"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestKubernetesCRD serves routes that are written for Traefik.
func TestKubernetesCRD(t *testing.T) {
	a, api := serveHTTP(t, "a"), weirtest.StartKubernetes(t)
	route := func(path, middleware string) string {
		return fmt.Sprintf("  - { match: 'PathPrefix(`%s`)', kind: Rule, middlewares: [ %s ], services: [ { name: web, port: 80 } ] }\n", path, middleware)
	}
	users := base64.StdEncoding.EncodeToString([]byte("test:$apr1$H6uskkkW$IgXLP6ewTrSuBkTrqE8wj/\n"))
	api.Apply(podManifest(a.addr) + "{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }\n---\n" +
		"{ apiVersion: v1, kind: Secret, metadata: { name: users, namespace: shop }, type: Opaque, data: { users: " + users + " } }\n---\n" +
		"{ apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: { name: auth, namespace: shop }, spec: { basicAuth: { secret: users } } }\n---\n" +
		"{ apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: { name: broken, namespace: shop }, spec: { basicAuth: { secret: none } } }\n---\n" +
		"{ apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: { name: top, namespace: shop }, spec: { routes: [ { match: 'PathPrefix(`/team`)', kind: Rule, middlewares: [ { name: auth } ] } ] } }\n---\n" +
		"{ apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: { name: below, namespace: shop }, spec: { parentRefs: [ { name: top } ], routes: [ { match: 'PathPrefix(`/team/`)', kind: Rule, services: [ { name: web, port: 80 } ] } ] } }\n---\n" +
		"apiVersion: traefik.io/v1alpha1\nkind: IngressRoute\nmetadata: { name: site, namespace: shop }\nspec:\n  routes:\n" +
		route("/", "") + route("/admin", "{ name: auth }") + route("/lost", "{ name: none }") + route("/broken", "{ name: broken }") + route("/bank", "{ name: auth, namespace: bank }"))
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: '127.0.0.1:0' } }\nproviders: { kubernetesCRD: { endpoint: %q } }\n", api.URL))
	var got []string
	for _, path := range []string{"/", "/admin", "/team/", "/lost", "/broken", "/bank"} {
		got = append(got, r.get(path))
	}
	if want := "a 401 401 503 503 503"; strings.Join(got, " ") != want {
		t.Errorf("requests get %q, want %s", got, want)
	}
	for _, path := range []string{"/admin", "/team/"} {
		req, _ := http.NewRequest("GET", "http://"+r.addr("web")+path, nil)
		req.SetBasicAuth("test", "test")
		resp, err := httpClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != 200 {
			t.Errorf("%s with the password: %s", path, resp.Status)
		}
	}
	if all := r.sourceStatus("IngressRoute shop/site"); len(all) != 3 || !strings.Contains(all[0].Error, "allowCrossNamespace") {
		t.Errorf("what is left out: %+v", all)
	}
}

// TestDefaultTLSOption checks that a TLSOption called default is also for routes without tls, at an entrypoint that terminates TLS for them.
func TestDefaultTLSOption(t *testing.T) {
	a, api := serveHTTP(t, "a"), weirtest.StartKubernetes(t)
	api.Apply(podManifest(a.addr) + "{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }\n---\n" +
		"{ apiVersion: traefik.io/v1alpha1, kind: TLSOption, metadata: { name: default, namespace: edge }, spec: { clientAuth: { clientAuthType: RequireAnyClientCert } } }\n---\n" +
		"{ apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: { name: site, namespace: shop }, spec: { routes: [ { match: 'PathPrefix(`/`)', kind: Rule, services: [ { name: web, port: 80 } ] } ] } }\n")
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: '127.0.0.1:0', http: { tls: {} } } }\nproviders: { kubernetesCRD: { endpoint: %q } }\n", api.URL))
	client := &http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	resp, err := client.Get("https://" + r.addr("web") + "/")
	if err == nil {
		resp.Body.Close()
		t.Fatalf("without a certificate, a client gets %s", resp.Status)
	}
	if !strings.Contains(err.Error(), "certificate required") {
		t.Error(err)
	}
}

// TestFiltersOfBackends checks that each service of a rule gets its share, with its own headers.
func TestFiltersOfBackends(t *testing.T) {
	api, address := weirtest.StartKubernetes(t), weirtest.FreeAddr(t)
	_, port, _ := net.SplitHostPort(address)
	server := func(name string) string {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { _, _ = io.WriteString(w, name+r.Header.Get("For")) }))
		t.Cleanup(s.Close)
		return s.Listener.Addr().String()
	}
	backend := func(name string) string {
		return "{ name: " + name + ", port: 80, filters: [ { type: RequestHeaderModifier, requestHeaderModifier: { set: [ { name: For, value: " + name + " } ] } } ] }"
	}
	api.Apply(gatewayManifests(port, server("web")) + strings.NewReplacer("web", "api").Replace(podManifest(server("api"))+"{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }\n---\n") +
		httpRouteManifest("  - { backendRefs: [ "+backend("web")+", "+backend("api")+" ] }\n"))
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: %q } }\nproviders: { kubernetesGateway: { endpoint: %q } }\n", address, api.URL))
	got := make(map[string]int)
	for range 100 {
		got[r.get("/")]++
	}
	if got["webweb"]+got["apiapi"] != 100 || got["webweb"] < 10 || got["apiapi"] < 10 {
		t.Errorf("services, each with the header it has got: %v", got)
	}
}

// A plugin's options may refer to Secrets, but only in their own namespace.
func TestKubernetesPluginSecrets(t *testing.T) {
	a, api := serveHTTP(t, "a"), weirtest.StartKubernetes(t)
	api.Apply(podManifest(a.addr) + "{ apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop }, spec: { ports: [ { port: 80 } ] } }")
	for _, namespace := range []string{"shop", "bank"} {
		api.Apply(fmt.Sprintf(`
{ apiVersion: v1, kind: Secret, metadata: { name: %[1]s, namespace: %[1]s }, type: Opaque, data: { path: %[2]s } }
---
{ apiVersion: traefik.io/v1alpha1, kind: Middleware, metadata: { name: %[1]s, namespace: shop }, spec: { plugin: { block: { regex: [ "urn:k8s:secret:%[1]s:path" ] } } } }
---
{ apiVersion: traefik.io/v1alpha1, kind: IngressRoute, metadata: { name: %[1]s, namespace: shop }, spec: { routes: [ { match: 'PathPrefix("/%[1]s")', middlewares: [ { name: %[1]s } ], services: [ { name: web, port: 80 } ] } ] } }
`, namespace, base64.StdEncoding.EncodeToString([]byte("hidden"))))
	}
	r := start(t, fmt.Sprintf("entryPoints: { web: { address: '127.0.0.1:0' } }\nproviders: { kubernetesCRD: { endpoint: %q } }\n"+
		"experimental: { plugins: { block: { moduleName: github.com/traefik/plugin-blockpath } } }\n", api.URL))
	for path, want := range map[string]string{"/shop": "a", "/shop/hidden": "403", "/bank": "503"} {
		if got := r.get(path); got != want {
			t.Errorf("%s: got %s, want %s", path, got, want)
		}
	}
}
