package gateway

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/dynamic"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l7/route"
)

// testEntrypoints are web and inner without TLS settings, and mutual with them.
var testEntrypoints = []IngressEntrypoint{{"inner", false, false}, {"mutual", true, true}, {"web", false, true}}

// outcome routes a request such as "web https://a.example/x". It returns the service, followed by the middlewares and the router's own TLS settings.
// Middlewares that the items define are shown by their kind.
func outcome(t *testing.T, items []provider.Item, request string) string {
	t.Helper()
	entrypoint, url, _ := strings.Cut(request, " ")
	scheme, rest, _ := strings.Cut(url, "://")
	host, path, _ := strings.Cut(rest, "/")
	kinds := make(map[string]string)
	for _, item := range items {
		if name, ok := strings.CutPrefix(item.Path, "http.middlewares."); ok {
			for kind := range item.Value.(map[string]any) {
				kinds[name] = kind
			}
		}
	}
	var routes []*route.Route[string]
	for _, item := range items {
		router := item.Value.(map[string]any)
		on, named := router["entryPoints"].([]any)
		if !strings.HasPrefix(item.Path, "http.routers.") || (named && !slices.Contains(on, any(entrypoint))) || (!named && entrypoint == "inner") {
			continue
		}
		expr, err := rule.Parse(textOf(router, "rule"))
		if err != nil {
			t.Fatalf("%s: %v", item.Path, err)
		}
		service, _, _ := strings.Cut(textOf(router, "service"), "@")
		words := []string{strings.TrimSuffix(strings.TrimPrefix(service, "shop/"), ":80")}
		middlewares, _ := router["middlewares"].([]any)
		for _, name := range middlewares {
			words = append(words, cmp.Or(kinds[name.(string)], name.(string)))
		}
		tls, secure := router["tls"].(map[string]any)
		if secure {
			words = append(words, cmp.Or(textOf(tls, "options"), "tls"))
		}
		priority, _ := strconv.Atoi(textOf(router, "priority"))
		routes = append(routes, &route.Route[string]{
			Name: item.Path, Rule: expr, Priority: cmp.Or(priority, len(textOf(router, "rule"))), TLS: secure || entrypoint == "mutual", Value: strings.Join(words, " "),
		})
	}
	table, err := route.NewTable(routes)
	if err != nil {
		t.Fatal(err)
	}
	r := &route.Request{Method: []byte("GET"), Host: []byte(host), Path: []byte("/" + path), TLS: scheme == "https", Client: netip.MustParseAddr("192.0.2.1")}
	if winner, ok := table.Match(r); ok {
		return winner.Value
	}
	return ""
}

// manifests writes objects, each newer than the one before.
type manifests struct {
	ingresses, customs, routes string
	count                      int
}

// object returns an object. name is NAMESPACE/NAME, or NAME in the namespace shop.
func (m *manifests) object(kind, name, annotations, spec string) string {
	namespace, name, found := strings.Cut(name, "/")
	if !found {
		namespace, name = "shop", namespace
	}
	m.count++
	annotations = strings.NewReplacer("N/", nginx, "T/", traefik).Replace(annotations)
	return fmt.Sprintf("kind: %s\nmetadata: { name: %s, namespace: %s, creationTimestamp: 2030-01-%02dT00:00:00Z, annotations: { %s } }\nspec: { %s }\n---\n", kind, name, namespace, m.count, annotations, spec)
}

// ingress adds an Ingress with one path. target is "HOST PATHTYPE PATH SERVICE", with - for no host.
func (m manifests) ingress(name, target, annotations string, more ...string) manifests {
	w := strings.Fields(target)
	rules := fmt.Sprintf("rules: [ { host: '%s', http: { paths: [ { pathType: %s, path: '%s', %s } ] } } ]", strings.Trim(w[0], "-"), strings.Replace(w[1], "Specific", "ImplementationSpecific", 1), w[2], to(w[3]))
	text := m.object("Ingress", name, annotations, strings.Join(append(more, rules), ", "))
	m.ingresses += text
	return m
}

func (m manifests) service(name, annotations string) manifests {
	text := m.object("Service", name, annotations, "ports: [ { port: 80 } ]")
	m.ingresses += text
	return m
}

func (m manifests) custom(kind, name, spec string) manifests {
	text := m.object(kind, name, "", spec)
	m.customs += text
	return m
}

// ingressRoute adds an IngressRoute that leads to the service c.
func (m manifests) ingressRoute(name, match, route string, more ...string) manifests {
	return m.custom("IngressRoute", name, strings.Join(append(more, "routes: [ { match: '"+match+"', services: [ { name: c, port: 80 } ], "+route+" } ]"), ", "))
}

// httpRoute adds a Gateway, and an HTTPRoute for x.example that leads to the service web.
func (m manifests) httpRoute(rule string) manifests {
	text := m.object("HTTPRoute", "site", "", "parentRefs: [ { name: edge } ], hostnames: [ x.example ], rules: [ { backendRefs: [ { name: web, port: 80 } ], "+rule+" } ]")
	m.routes += base + text
	return m
}

// accessCase has the outcomes of requests.
type accessCase struct {
	name     string
	objects  manifests
	want     map[string]string
	replaces string // nginx, traefik, or empty for both
	options  func(*Options, *CustomOptions)
}

// runAccessCases translates the objects with all three providers.
func runAccessCases(t *testing.T, cases []accessCase) {
	for _, tt := range cases {
		for replaces, class := range map[string]string{"nginx": ingressClass, "traefik": ""} {
			if tt.replaces != "" && tt.replaces != replaces {
				continue
			}
			t.Run(tt.name+"/"+replaces, func(t *testing.T) {
				o, own := options(), CustomOptions{}
				o.ForIngresses.Entrypoints = testEntrypoints
				if tt.options != nil {
					tt.options(&o, &own)
				}
				c := parseKinds(t, class+ingressServices("abc")+tt.objects.ingresses, NewIngressKinds("").All())
				c.Customs = parseKinds(t, tt.objects.customs, NewCustomKinds("").All()).Customs
				items := slices.Concat(TranslateIngresses(c, "", o).Items, TranslateCustoms(c, own, o).Items, Translate(parse(t, tt.objects.routes), o).Items)
				Reconcile(items)
				for request, want := range tt.want {
					if got := outcome(t, items, request); got != want {
						t.Errorf("%s: %q, want %q", request, got, want)
					}
				}
			})
		}
	}
}

const (
	login      = "T/router.middlewares: auth@file"
	office     = "N/whitelist-source-range: 10.0.0.0/8"
	xTLS       = "tls: [ { hosts: [ x.example ] } ]"
	noRedirect = "N/ssl-redirect: 'false'"
)

type outcomes = map[string]string

var (
	noObjects manifests
	openSite  = noObjects.ingress("site", "x.example Prefix / a", "")
)

func TestTLSBelongsToHost(t *testing.T) {
	secure := noObjects.ingress("site", "x.example Prefix / a", noRedirect, xTLS)
	runAccessCases(t, []accessCase{
		{name: "second ingress", objects: secure.ingress("other/admin", "X.Example Prefix /admin b", login), want: outcomes{"web https://x.example/admin": "503 auth@file tls", "web https://x.example/": "a tls"}},
		{name: "redirect keeps the login", replaces: "nginx", objects: secure.ingress("admin", "x.example Prefix /admin b", login), want: outcomes{"web http://x.example/admin": "b redirectScheme auth@file"}},
		{name: "settings of the entrypoint", objects: noObjects.ingress("site", "x.example Prefix / a", "", xTLS).ingress("api", "x.example Prefix /api b", "T/router.tls: 'true'"),
			want: outcomes{"mutual https://x.example/": "a", "mutual https://x.example/api": "b"}},
		{name: "wildcard with TLS", objects: noObjects.ingress("all", "*.example Prefix / a", "", "tls: [ { hosts: [ '*.example' ] } ]").ingress("admin", "x.example Prefix /admin b", login),
			want: outcomes{"web https://x.example/admin": "b auth@file tls"}},
		{name: "no host with TLS", objects: noObjects.ingress("all", "- Prefix / a", "", "tls: [ {} ]").ingress("admin", "x.example Prefix /admin b", login), want: outcomes{"web https://x.example/admin": "b auth@file tls"}},
		{name: "protected wildcard", replaces: "traefik", objects: secure.ingress("admin", "*.example Prefix /admin b", login), want: outcomes{"web https://x.example/admin": "b auth@file tls"}},
		{name: "alias", objects: noObjects.ingress("site", "x.example Prefix / a", noRedirect+", N/server-alias: WWW.example", xTLS).ingress("admin", "x.example Prefix /admin b", login),
			want: outcomes{"web http://www.example/admin": "b auth@file", "web https://www.example/admin": "b auth@file tls"}},
		{name: "options of the host", objects: noObjects.ingress("site", "x.example Prefix / a", "T/router.tls.options: mtls@file").ingress("api", "x.example Prefix /api b", ""),
			want: outcomes{"web https://x.example/api": "b mtls@file", "web http://x.example/": ""}},
		{name: "newer namespace forces no redirect", objects: openSite.ingress("other/site", "x.example Prefix /x a", "", xTLS), want: outcomes{"web http://x.example/": "a"}},
	})
}

func TestProtectedPathDoesNotFallThrough(t *testing.T) {
	runAccessCases(t, []accessCase{
		{name: "TLS only", objects: openSite.ingress("admin", "x.example Prefix /admin b", login+", T/router.tls: 'true'"),
			want: outcomes{"web http://x.example/admin": "404 redirectScheme", "web https://x.example/admin": "b auth@file tls", "web https://x.example/": "a tls"}},
		{name: "other entrypoint", objects: openSite.ingress("admin", "x.example Prefix /admin b", login+", T/router.entrypoints: 'inner,unknown'"),
			want: outcomes{"web http://x.example/admin": "404", "mutual https://x.example/admin": "404", "inner http://x.example/admin": "b auth@file"}},
		{name: "unknown entrypoint", objects: openSite.ingress("admin", "x.example Prefix /admin b", login+", T/router.entrypoints: unknown"), want: outcomes{"web http://x.example/admin": "404"}},
		{name: "same path on another entrypoint", objects: noObjects.ingress("all", "- Prefix / c", "T/router.entrypoints: inner").ingress("out", "x.example Prefix / a", login).ingress("in", "x.example Prefix / b", "T/router.entrypoints: inner"),
			want: outcomes{"web http://x.example/": "a auth@file", "inner http://x.example/": "b"}},
		{name: "closed host", objects: noObjects.ingress("all", "- Prefix / a", "").ingress("site", "x.example Prefix /a b", "N/server-snippet: 'include /access;'"),
			want: outcomes{"web http://y.example/": "a", "web http://x.example/a": "b ipAllowList"}},
		{name: "IngressRoute below Ingress", objects: openSite.ingressRoute("admin", "Host(`x.example`) && PathPrefix(`/admin`)", "middlewares: [ { name: auth@file } ]"),
			want: outcomes{"web http://x.example/admin": "c auth@file", "web http://x.example/": "a"}},
		{name: "Ingress and IngressRoute below HTTPRoute", objects: noObjects.httpRoute("").ingress("admin", "x.example Prefix /admin b", login).
			ingressRoute("team", "Host(`x.example`) && PathPrefix(`/team`)", "middlewares: [ { name: auth@file } ]").ingressRoute("public", "Host(`x.example`) && PathPrefix(`/team/public`)", ""),
			want: outcomes{"web http://x.example/admin": "b auth@file", "web http://x.example/team": "c auth@file", "web http://x.example/team/public": "c", "web http://x.example/": "web"}},
		{name: "HTTPRoute below Ingress", objects: openSite.httpRoute("matches: [ { path: { value: /admin } } ]"), want: outcomes{"web http://x.example/admin": "web", "web http://x.example/": "a"}},
	})
}

func TestDefaultBackendKeepsToItsHosts(t *testing.T) {
	own := noObjects.ingress("own", "x.example Prefix /x a", login, "defaultBackend: { service: { name: b, port: { number: 80 } } }")
	runAccessCases(t, []accessCase{
		{name: "other hosts", objects: own.ingress("y", "y.example Prefix /x c", ""), want: outcomes{"web http://x.example/y": "b auth@file", "web http://y.example/y": "", "web http://z.example/": ""}},
		{name: "newer rule", objects: own.ingress("root", "x.example Prefix / c", ""), want: outcomes{"web http://x.example/y": "c"}},
	})
}

func TestPathTypes(t *testing.T) {
	admin := func(target, annotations string) manifests {
		return openSite.ingress("admin", "x.example "+target+" b", annotations)
	}
	const x = "web http://x.example"
	runAccessCases(t, []accessCase{
		{name: "specific", objects: admin("Specific /admin", office), want: outcomes{x + "/admin.php": "b ipAllowList", x + "/adm": "a"}},
		{name: "prefix", replaces: "nginx", objects: admin("Prefix /admin", office), want: outcomes{x + "/admin.php": "a", x + "/admin/x": "b ipAllowList"}},
		{name: "prefix of Traefik", objects: admin("Prefix /admin", login), want: outcomes{x + "/admin.php": "b auth@file"}},
		{name: "strict prefix", objects: admin("Prefix /admin", login), options: func(o *Options, _ *CustomOptions) { o.ForIngresses.StrictPrefix = true },
			want: outcomes{x + "/admin.php": "a", x + "/admin/x": "b auth@file"}},
		{name: "open prefix", objects: noObjects.ingress("site", "x.example Prefix / a", office).ingress("public", "x.example Prefix /pub b", ""), want: outcomes{x + "/public": "a ipAllowList", x + "/pub/x": "b"}},
		{name: "slash at the end", objects: noObjects.ingress("site", "x.example Specific /a a", "").ingress("admin", "x.example Specific /a/ b", office), want: outcomes{x + "/a/x": "b ipAllowList"}},
		{name: "exact", objects: admin("Exact /a", login), want: outcomes{x + "/a": "b auth@file", x + "/a/": "a"}},
		{name: "exact among expressions", objects: admin("Exact /admin", office).ingress("regex", "x.example Specific /r c", "N/use-regex: 'true'"), want: outcomes{x + "/ADMIN/x": "b ipAllowList"}},
		{name: "alternatives", objects: admin("Specific /a|/secret", office+", N/use-regex: 'true'"), want: outcomes{x + "/x/Secret": "b ipAllowList"}},
		{name: "literal among expressions", objects: admin("Prefix /a+b", office).ingress("other/regex", "x.example Specific /r c", "N/use-regex: 'true'"), want: outcomes{x + "/a+b": "b ipAllowList"}},
		{name: "path matcher", objects: admin("Specific /(admin|internal)", login+", T/router.pathmatcher: PathRegexp"), want: outcomes{x + "/x/internal": "b auth@file", x + "/x": "a"}},
		{name: "syntax v2", objects: admin("Specific /u/{id:[0-9]+}", login+", T/router.rulesyntax: v2"), want: outcomes{x + "/u/12/x": "b auth@file", x + "/u/x": "a"}},
		{name: "invalid expression", objects: admin("Specific /admin/(?!x)", login+", T/router.pathmatcher: PathRegexp"), want: outcomes{x + "/admin/y": "503 auth@file"}},
		{name: "unknown syntax", objects: admin("Specific /admin/*", "alb.ingress.kubernetes.io/auth-type: oidc"), want: outcomes{x + "/admin/y": "b ipAllowList"}},
		{name: "priority", objects: noObjects.ingress("api", "x.example Prefix /api/v1 a", "").ingress("site", "x.example Prefix / b", login+", T/router.priority: '1000'"), want: outcomes{x + "/api/v1": "b auth@file"}},
		{name: "low priority", objects: noObjects.ingress("api", "x.example Prefix /api a", "T/router.priority: '1'").ingress("site", "x.example Prefix / b", login), want: outcomes{x + "/api": "b auth@file"}},
		{name: "path stays text", objects: admin("Specific /a`)||Host(`y.example", ""), want: outcomes{"web http://y.example/": ""}},
	})
}

func TestServiceAnnotations(t *testing.T) {
	site := func(annotations string) manifests {
		return noObjects.service("d", annotations).ingress("site", "x.example Prefix / d", "")
	}
	const x = "web http://x.example/"
	runAccessCases(t, []accessCase{
		{name: "middlewares", objects: site("T/service.middlewares: auth@file"), want: outcomes{x: "d auth@file"}},
		{name: "misspelt", objects: site("T/service.midlewares: auth@file"), want: outcomes{x: "403"}},
		{name: "other controller", objects: site("haproxy.org/allow-list: 10.0.0.0/8"), want: outcomes{x: "403"}},
		{name: "harmless", objects: site("T/service.sticky.cookie: 'true', service.beta.kubernetes.io/load-balancer-source-ranges: 10.0.0.0/8"), want: outcomes{x: "d"}},
		{name: "canary", objects: openSite.service("d", "T/service.middlewares: auth@file").ingress("new", "x.example Prefix / d", "N/canary: 'true', N/canary-weight: '100'"), want: outcomes{x: "403"}},
	})
}

func TestNamespaceCannotTakeHost(t *testing.T) {
	other, own := openSite.service("aaa/a", ""), outcomes{"web http://x.example/": "a"}
	runAccessCases(t, []accessCase{
		{name: "canary", objects: other.ingress("aaa/new", "x.example Prefix / a", "N/canary: 'true', N/canary-weight: '100'"), want: own},
		{name: "canary of a copy", objects: other.ingress("aaa/site", "x.example Prefix / a", "").ingress("aaa/new", "x.example Prefix / a", "N/canary: 'true', N/canary-weight: '100'"), want: own},
		{name: "alias", objects: other.ingress("aaa/site", "y.example Exact / a", "N/server-alias: x.example"), want: own},
		{name: "default backend", objects: other.ingress("aaa/site", "x.example Prefix /x a", "", "defaultBackend: { service: { name: a, port: { number: 80 } } }"), want: own},
		{name: "priority", replaces: "nginx", objects: other.ingress("aaa/site", "x.example Prefix / a", "T/router.priority: '1000'"), want: own},
	})
}

func TestWildcardPassthroughTakesNoHost(t *testing.T) {
	m := openSite.ingress("aaa/all", "*.example Prefix / a", "N/ssl-passthrough: 'true'")
	c := parseKinds(t, ingressClass+m.ingresses, NewIngressKinds("").All())
	if got := flat(TranslateIngresses(c, "", options()).Items); strings.Contains(got, "tcp.routers.") {
		t.Errorf("the wildcard gets a TCP router:\n%s", got)
	}
}

func TestCrossProviderNamespacesOfIngressesAndRoutes(t *testing.T) {
	only := func(namespaces ...string) func(*Options, *CustomOptions) {
		return func(o *Options, _ *CustomOptions) { o.CrossProvider = append([]string{}, namespaces...) }
	}
	const x, filter = "web http://x.example/", "filters: [ { type: ExtensionRef, extensionRef: { group: weir, kind: Middleware, name: auth } } ]"
	runAccessCases(t, []accessCase{
		{name: "listed", options: only("shop"), objects: noObjects.ingress("site", "x.example Prefix / a", login), want: outcomes{x: "a auth@file"}},
		{name: "middleware", options: only("bank"), objects: noObjects.ingress("site", "x.example Prefix / a", login), want: outcomes{x: "a ipAllowList"}},
		{name: "TLS options", options: only(), objects: noObjects.ingress("site", "x.example Prefix / a", "T/router.tls.options: lax@file"), want: outcomes{x: "a ipAllowList", "mutual https://x.example/": "a ipAllowList"}},
		{name: "transport", options: only(), objects: noObjects.service("d", "T/service.serverstransport: client@file").ingress("site", "x.example Prefix / d", ""), want: outcomes{x: "403"}},
		{name: "listed route", options: only("shop"), objects: noObjects.httpRoute(filter), want: outcomes{x: "web auth@file"}},
		{name: "route", options: only(), objects: noObjects.httpRoute(filter), want: outcomes{x: "500"}},
	})
}

func TestNamesDoNotCrossNamespaces(t *testing.T) {
	const x, host, strip, allow = "web http://x.example/", "Host(`x.example`)", "stripPrefix: { prefixes: [ /a ] }", "ipAllowList: { sourceRange: [ 10.0.0.0/8 ] }"
	other := noObjects.custom("Middleware", "shop-prod/auth", strip)
	both, uses := other.custom("Middleware", "prod-auth", allow), "middlewares: [ { name: prod-auth } ]"
	toService := func(ref string) string { return "routes: [ { match: '" + host + "', services: [ { " + ref + " } ] } ]" }
	runAccessCases(t, []accessCase{
		{name: "missing middleware", objects: other.ingressRoute("r", host, uses), want: outcomes{x: "c shop_prod-auth@kubernetescrd"}},
		{name: "newer middleware", objects: both.ingressRoute("r", host, uses), want: outcomes{x: "c ipAllowList"}},
		{name: "older middleware", objects: noObjects.custom("Middleware", "prod-auth", allow).custom("Middleware", "shop-prod/auth", strip).ingressRoute("r", host, uses), want: outcomes{x: "c ipAllowList"}},
		{name: "ingress", objects: both.ingress("site", "x.example Prefix / a", "T/router.middlewares: shop-prod-auth@kubernetescrd"), want: outcomes{x: "a ipAllowList"}},
		{name: "ingress with a broken middleware", objects: other.custom("Middleware", "prod-auth", "basicAuth: { secret: none }").ingress("site", "x.example Prefix / a", "T/router.middlewares: shop-prod-auth@kubernetescrd"),
			want: outcomes{x: "a error"}},
		{name: "routes", objects: noObjects.ingressRoute("shop-prod/r", "Host(`y.example`)", "").ingressRoute("prod-r", host, ""), want: outcomes{x: "c"}},
		{name: "service", objects: noObjects.custom("TraefikService", "shop-prod/pay", "weighted: {}").custom("IngressRoute", "r", toService("kind: TraefikService, name: prod-pay")), want: outcomes{x: "shop_prod-pay"}},
		{name: "generated service", objects: noObjects.custom("IngressRoute", "r", toService("kind: TraefikService, name: 'prod/pay:81'")), want: outcomes{x: "shop_prod/pay:81"}},
		{name: "safe naming", options: func(_ *Options, own *CustomOptions) { own.SafeNaming = true }, objects: both.ingress("site", "x.example Prefix / a", "T/router.middlewares: shop-prod_auth@kubernetescrd"),
			want: outcomes{x: "a stripPrefix"}},
		{name: "chain in capitals", objects: noObjects.custom("Middleware", "all", "Chain: { middlewares: [ bank-auth@kubernetescrd ] }").ingressRoute("r", host, "middlewares: [ { name: all } ]"),
			want: outcomes{x: "c shop-all@kubernetescrd"}},
	})
}

func TestBrokenIngressRouteBlocks(t *testing.T) {
	const x, secure, host = "web http://x.example/", "web https://x.example/", "Host(`x.example`)"
	withService := func(more string) manifests {
		return noObjects.custom("IngressRoute", "r", "routes: [ { match: '"+host+"', services: [ { name: c, port: 80, "+more+" } ] } ]")
	}
	runAccessCases(t, []accessCase{
		{name: "options of another namespace", objects: noObjects.ingressRoute("r", host, "", "tls: { options: { name: mtls, namespace: bank } }"), want: outcomes{secure: "503 tls"}},
		{name: "options as text", objects: noObjects.ingressRoute("r", host, "", "tls: { options: bank-mtls@kubernetescrd }"), want: outcomes{secure: "503 tls"}},
		{name: "misspelt field", objects: noObjects.ingressRoute("r", host, "middleware: [ { name: auth } ]"), want: outcomes{x: "503"}},
		{name: "command", objects: withService("onDemand: { command: [ id ] }"), want: outcomes{x: "503"}},
		{name: "inline transport", objects: withService("serversTransport: { insecureSkipVerify: true }"), want: outcomes{x: "503"}},
	})
}

func TestListenerWithoutCertificateKeepsItsHost(t *testing.T) {
	gateway := strings.Replace(shopTLS, "hostname: b.example, tls: { certificateRefs: [ { name: cert", "hostname: x.b.example, tls: { certificateRefs: [ { name: none", 1)
	c := parse(t, strings.Replace(base, "name: edge", "name: unused", 1)+gateway+certificateManifest(t)+rules("s", "", "{ path: { value: / } }"))
	items := Translate(c, options()).Items
	if got := answers(t, items, "GET https://x.b.example/") + " " + answers(t, items, "GET https://y.b.example/"); got != "404 shop/s0:80" {
		t.Errorf("got %s", got)
	}
}

func TestIgnoreClasses(t *testing.T) {
	runAccessCases(t, []accessCase{{
		name: "class name", options: func(o *Options, _ *CustomOptions) { o.ForIngresses.IgnoreClasses = true },
		objects: openSite.ingress("y", "y.example Prefix / b", "", "ingressClassName: traefik"), want: outcomes{"web http://x.example/": "a", "web http://y.example/": ""},
	}})
}

func TestNotesNameClosedNeighbours(t *testing.T) {
	m := openSite.ingress("mtls", "x.example Prefix /a a", "N/auth-tls-secret: bank/ca").ingress("other/new", "x.example Prefix / a", "N/canary: 'true'")
	var got []string
	for _, n := range Notes(parseKinds(t, m.ingresses, NewIngressKinds("").All()), "", nil) {
		if n.Effect != Translated {
			got = append(got, n.Ingress.Metadata.Name+" "+strings.TrimPrefix(n.Annotation, nginx))
		}
	}
	if want := "mtls auth-tls-secret, site host x.example, new canary x.example/"; strings.Join(got, ", ") != want {
		t.Errorf("got %q, want %s", got, want)
	}
}

func textOf(m dynamic.Tree, key string) string { return m.Text(key) }
