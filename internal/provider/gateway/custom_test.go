package gateway

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
)

const customRoute = "kind: IngressRoute\nmetadata: { name: r, namespace: shop }\nspec: { entryPoints: [ web ], routes: [ { match: 'Host(`a`)', kind: Rule, MORE, services: [ { name: web, port: 80 } ] } ] }\n---\n"

func TestCustoms(t *testing.T) {
	route := func(more string) string { return strings.Replace(customRoute, "MORE", more, 1) }
	service := func(from, to string) string { return strings.Replace(route("priority: 5"), from, to, 1) }
	object := func(kind, name, spec string) string {
		return "kind: " + kind + "\nmetadata: { name: " + name + ", namespace: shop }\nspec: { " + spec + " }\n---\n"
	}
	const users = "kind: Secret\nmetadata: { name: users, namespace: shop }\ntype: Opaque\ndata: { users: YTpiCmM6ZAo= }\n---\n"
	for _, tt := range []struct{ name, manifests, want string }{
		{"a route", route("priority: 5"), "http.routers.shop/r/0.entryPoints[0]=web\nhttp.routers.shop/r/0.priority=5\nhttp.routers.shop/r/0.rule=Host(`a`)\nhttp.routers.shop/r/0.service=shop/web:80\n" +
			"http.services.shop/web:80.loadBalancer.servers[0].url=http://10.0.0.1:8080"},
		{"settings of the servers", service("port: 80", "port: http, passHostHeader: false, strategy: p2c, sticky: { cookie: { name: c } }"),
			"http.routers.shop/r/0.service=shop/r/0/0\nhttp.services.shop/r/0/0.loadBalancer.passHostHeader=false\nhttp.services.shop/r/0/0.loadBalancer.sticky.cookie.name=c"},
		{"pods that want TLS", service("port: 80", "port: 443"), "http.services.shop/web:443/https.loadBalancer.servers[0].url=https://10.0.0.1:8443"},
		{"two services", service("services: [", "services: [ { name: api, port: 80, weight: 3 },"), "http.services.shop/r/0.weighted.services[0].weight=3\nhttp.services.shop/r/0.weighted.services[1].name=shop/web:80"},
		{"a service that is not there", service("name: web,", "name: none,"), "http.routers.shop/r/0.service=503"},
		{"middlewares", users + route("middlewares: [ { name: auth }, { name: other@file } ]") + object("Middleware", "auth", "basicAuth: { secret: users, removeHeader: true }"),
			"http.routers.shop/r/0.middlewares[0]=shop-auth\nhttp.routers.shop/r/0.middlewares[1]=other@file\nhttp.middlewares.shop-auth.basicAuth.users[1]=c:d\nhttp.middlewares.shop-auth.basicAuth.removeHeader=true"},
		{"users for ingress-nginx", strings.Replace(users, "{ users:", "{ auth:", 1) + object("Middleware", "auth", "digestAuth: { secret: users }"), "http.middlewares.shop-auth.digestAuth.users[0]=a:b"},
		{"a middleware of another namespace", route("middlewares: [ { name: auth, namespace: bank } ]"), "http.routers.shop/r/0.service=503"},
		{"one of another namespace by its whole name", route("middlewares: [ { name: bank-auth@kubernetescrd } ]"), "http.routers.shop/r/0.service=503"},
		{"a redirect without a service", strings.Replace(route("middlewares: [ { name: https } ]"), "{ name: web, port: 80 }", "", 1) + object("Middleware", "https", "redirectScheme: { scheme: https }"),
			"http.routers.shop/r/0.service=503\nhttp.routers.shop/r/0.middlewares[0]=shop-https"},
		{"a chain", object("Middleware", "all", "chain: { middlewares: [ { name: a }, { name: b } ] }"), "http.middlewares.shop-all.chain.middlewares[1]=shop-b"},
		{"certificates", strings.Replace(route("priority: 5"), "spec: {", "spec: { tls: { secretName: cert, certResolver: le },", 1) + object("TLSOption", "default", "minVersion: VersionTLS13, sniStrict: true"),
			"http.routers.shop/r/0.tls.certResolver=le\ntls.options.default.minVersion=VersionTLS13\ntls.options.shop-default.minVersion=VersionTLS13"},
		{"default TLS options without the CA", object("TLSOption", "default", "clientAuth: { secretNames: [ none ] }"), // config refuses the key error
			"tls.options.default.error=there is no Secret none with the certificate of a CA in ca.crt or tls.ca"},
		{"copies", service("name: web, port: 80", "name: copies, kind: TraefikService") + object("TraefikService", "copies", "mirroring: { name: web, port: 80, mirrors: [ { name: api, port: 80, percent: 10 } ] }"),
			"http.routers.shop/r/0.service=shop-copies\nhttp.services.shop-copies.mirroring.service=shop/web:80\nhttp.services.shop-copies.mirroring.mirrors[0].percent=10"},
		{"TCP", strings.NewReplacer("IngressRoute", "IngressRouteTCP", "Host(", "HostSNI(").Replace(service("spec: {", "spec: { tls: { passthrough: true },")),
			"tcp.routers.shop/r/0.rule=HostSNI(`a`)\ntcp.routers.shop/r/0.tls.passthrough=true\ntcp.services.shop/web:80.loadBalancer.servers[0].address=10.0.0.1:8080"},
		{"UDP, without the port", object("IngressRouteUDP", "r", "entryPoints: [ dns ], routes: [ { services: [ { name: web, port: 80 } ] } ]"), "udp.routers.shop/r/0.service=none\nudp.services.none.loadBalancer.servers=[]"},
		{"below another route", strings.Replace(route("priority: 5"), "spec: {", "spec: { parentRefs: [ { name: top } ],", 1) + object("IngressRoute", "top", "routes: [ { match: 'Path(`/`)', middlewares: [ { name: auth } ] } ]"),
			"http.routers.shop/r/0.parentRefs[0]=shop/top/0\nhttp.routers.shop/top/0.middlewares[0]=shop-auth\nno http.routers.shop/top/0.service"},
		{"below a route that is not there", strings.Replace(route("priority: 5"), "spec: {", "spec: { parentRefs: [ { name: top } ],", 1), "http.routers.shop/r/0.parentRefs[0]=unusable-parent"},
		{"middlewares of the service", service("port: 80", "port: 80, middlewares: [ { name: auth } ]"), "http.routers.shop/r/0.middlewares[0]=shop-auth\nhttp.routers.shop/r/0.service=shop/web:80"},
		{"middlewares of one of two services", service("services: [", "services: [ { name: copies, kind: TraefikService, middlewares: [ { name: auth } ] },"), "http.routers.shop/r/0.service=503"},
		{"a middleware without the key name", route("middlewares: [ auth ]"), "http.routers.shop/r/0.service=503"},
		{"a chain without the key name", object("Middleware", "all", "chain: { middlewares: [ auth ] }"), ""},
		{"a service of another namespace by its whole name", service("name: web, port: 80", "name: 'bank/web:80@kubernetesgateway', kind: TraefikService"), "http.routers.shop/r/0.service=503"},
		{"a class in the spec", strings.Replace(route("priority: 5"), "spec: {", "spec: { ingressClassName: other,", 1), ""},
		{"TCP to pods that want TLS", strings.NewReplacer("IngressRoute", "IngressRouteTCP", "Host(", "HostSNI(", "port: 80", "port: 80, tls: true").Replace(route("priority: 5")),
			"tcp.services.shop/r/0/0.loadBalancer.servers[0].tls=true"},
		{"the strategy of Traefik v2", service("port: 80", "port: 80, strategy: RoundRobin"), "http.routers.shop/r/0.service=shop/web:80"},
		{"no share for anybody", service("services: [ { name: web,", "services: [ { name: api, port: 80, weight: 0 }, { name: web, weight: 0,"), "http.routers.shop/r/0.service=503"},
		{"another service for failures", service("name: web, port: 80", "name: both, kind: TraefikService") + object("TraefikService", "both", "failover: { service: { name: web, port: 80 }, fallback: { name: api, port: 80 } }"),
			"http.services.shop-both.failover.service=shop/web:80\nhttp.services.shop-both.failover.fallback=shop/api:80"},
		{"another class", strings.Replace(route("priority: 5"), "namespace: shop", "namespace: shop, annotations: { kubernetes.io/ingress.class: other }", 1), ""},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kinds := NewCustomKinds("").All()
			i := slices.IndexFunc(kinds, func(k *kubernetes.Kind) bool { return k.Resource == "secrets" && k.Fields == "type=Opaque" })
			c := parseKinds(t, tt.manifests, append([]*kubernetes.Kind{kinds[i]}, kinds...)) // Secrets are passwords here
			core := parse(t, base+certificateManifest(t))
			c.Services, c.Slices, c.Secrets = core.Services, core.Slices, core.Secrets
			got := strings.ReplaceAll(flat(TranslateCustoms(c, CustomOptions{}, options()).Items), "@"+CustomProvider, "")
			for line := range strings.Lines(tt.want) {
				line = strings.TrimSpace(line)
				if unwanted, ok := strings.CutPrefix(line, "no "); ok && !strings.Contains(got, unwanted) {
					continue
				}
				if !strings.Contains("\n"+got+"\n", "\n"+line+"\n") {
					t.Errorf("no line %s in\n%s", line, got)
				}
			}
			if tt.want == "" && got != "" {
				t.Errorf("got %s", got)
			}
		})
	}
}

// TestDefaultTLSNamespace refuses options and certificates for all routes from any other namespace than the named one.
func TestDefaultTLSNamespace(t *testing.T) {
	all := "kind: TLSOption\nmetadata: { name: default, namespace: team }\nspec: { minVersion: VersionTLS10 }\n---\n" +
		"kind: TLSStore\nmetadata: { name: default, namespace: team }\nspec: { certificates: [ { secretName: none } ] }\n"
	c := parseKinds(t, all, NewCustomKinds("").All())
	for namespace, want := range map[string]bool{"edge": false, "team": true, "": true} {
		r := TranslateCustoms(c, CustomOptions{TLSNamespace: namespace}, options())
		found := slices.ContainsFunc(r.Items, func(i provider.Item) bool { return strings.HasPrefix(i.Path, "tls.options.default") })
		if found != want || len(r.Refused) == 0 {
			t.Errorf("namespace %q: default options used: %v, refused %v", namespace, found, r.Refused)
		}
	}
}

func TestCrossProviderNamespaces(t *testing.T) {
	c := parseKinds(t, strings.Replace(customRoute, "MORE", "middlewares: [ { name: auth@file } ]", 1)+ingressServices("w"), NewCustomKinds("").All())
	for _, tt := range []struct {
		allowed []string
		want    bool
	}{{nil, true}, {[]string{}, false}, {[]string{"shop"}, true}, {[]string{"bank"}, false}} {
		if got := strings.Contains(fmt.Sprint(TranslateCustoms(c, CustomOptions{}, Options{CrossProvider: tt.allowed}).Items), "auth@file"); got != tt.want {
			t.Errorf("%v: the middleware of a file is used: %v", tt.allowed, got)
		}
	}
}

func TestMirrorWithoutPercent(t *testing.T) {
	c := parseKinds(t, ingressServices("a")+"kind: TraefikService\nmetadata: { name: m, namespace: shop }\nspec: { mirroring: { name: a, port: 80, mirrors: [ { name: a, port: 80 } ] } }\n", NewCustomKinds("").All())
	if got := fmt.Sprint(TranslateCustoms(c, CustomOptions{}, options()).Items); !strings.Contains(got, "mirrors:[map[name:shop/a:80@kubernetescrd]]") {
		t.Error(got)
	}
}
