package gateway

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/provider"
	"github.com/weirlb/weir/internal/provider/kubernetes"
	"github.com/weirlb/weir/internal/rule"
	"github.com/weirlb/weir/l7/route"
)

// parse returns the objects of YAML documents, in the reverse order: it must not matter.
func parse(t testing.TB, manifests string) *Cluster {
	t.Helper()
	return parseKinds(t, manifests, NewKinds("").All())
}

func parseKinds(t testing.TB, manifests string, kinds []*kubernetes.Kind) *Cluster {
	t.Helper()
	c := new(Cluster)
	for d := yaml.NewDecoder(strings.NewReader(manifests)); ; {
		var document map[string]any
		if err := d.Decode(&document); errors.Is(err, io.EOF) {
			break
		} else if err != nil {
			t.Fatalf("manifest: %v", err)
		}
		if document == nil {
			continue
		}
		text, _ := json.Marshal(document)
		kind := document["kind"].(string)
		i := slices.IndexFunc(kinds, func(k *kubernetes.Kind) bool {
			return strings.HasPrefix(k.Resource, strings.TrimSuffix(strings.ToLower(kind), "y")) && len(k.Resource) < len(kind)+3
		})
		if i < 0 {
			t.Fatalf("unknown kind %s", kind)
		}
		o := kinds[i].New()
		if err := json.Unmarshal(text, o); err != nil {
			t.Fatalf("%s: %v", text, err)
		}
		o.Trim()
		c.put(o)
	}
	return c
}

func (c *Cluster) put(o kubernetes.Object) {
	switch o := o.(type) {
	case *GatewayClass:
		c.Classes = slices.Insert(c.Classes, 0, o)
	case *Gateway:
		c.Gateways = slices.Insert(c.Gateways, 0, o)
	case *Route:
		c.Routes = slices.Insert(c.Routes, 0, o)
	case *ReferenceGrant:
		c.Grants = slices.Insert(c.Grants, 0, o)
	case *Service:
		c.Services = slices.Insert(c.Services, 0, o)
	case *EndpointSlice:
		c.Slices = slices.Insert(c.Slices, 0, o)
	case *Secret:
		c.Secrets = slices.Insert(c.Secrets, 0, o)
	case *Ingress:
		c.Ingresses = slices.Insert(c.Ingresses, 0, o)
	case *IngressClass:
		c.IngressClasses = slices.Insert(c.IngressClasses, 0, o)
	case *OpaqueSecret:
		c.Passwords = slices.Insert(c.Passwords, 0, o)
	case *ConfigMap:
		c.ConfigMaps = slices.Insert(c.ConfigMaps, 0, o)
	case *DataMap:
		c.DataMaps = slices.Insert(c.DataMaps, 0, o)
	case *ListenerSet:
		c.Sets = slices.Insert(c.Sets, 0, o)
	case *BackendTLSPolicy:
		c.Policies = slices.Insert(c.Policies, 0, o)
	case *Custom:
		c.Customs = slices.Insert(c.Customs, 0, o)
	case *Namespace:
		c.Namespaces = slices.Insert(c.Namespaces, 0, o)
	}
}

// base is what most tests need: a class, a gateway for HTTP, and services whose only pod is named by its address.
const base = `
kind: GatewayClass
metadata: { name: weir }
spec: { controllerName: github.com/weirlb/weir }
---
kind: Gateway
metadata: { name: edge, namespace: shop, generation: 3 }
spec: { gatewayClassName: weir, listeners: [ { name: http, port: 80, protocol: HTTP } ] }
---
kind: Service
metadata: { name: web, namespace: shop }
spec: { ports: [ { port: 80, name: http }, { port: 443, name: https } ] }
---
kind: EndpointSlice
metadata: { name: web-1, namespace: shop, labels: { kubernetes.io/service-name: web } }
addressType: IPv4
ports: [ { name: http, port: 8080 }, { name: https, port: 8443 } ]
endpoints: [ { addresses: [ 10.0.0.1 ] } ]
---
kind: Service
metadata: { name: api, namespace: shop }
spec: { ports: [ { port: 80 } ] }
---
`

func options() Options {
	return Options{
		Entrypoints: []Entrypoint{{"web", false, 80}, {"web6", false, 80}, {"secure", false, 443}, {"db", false, 5432}, {"dns", true, 53}, {"dns-tcp", false, 53}},
		Now:         time.Date(2030, 1, 2, 3, 4, 5, 0, time.UTC),
	}
}

// flat returns items as lines such as http.routers.a.rule=x.
func flat(items []provider.Item) string {
	var lines []string
	var add func(at string, value any)
	add = func(at string, value any) {
		switch v := value.(type) {
		case map[string]any:
			for _, key := range slices.Sorted(maps.Keys(v)) {
				add(at+"."+key, v[key])
			}
			if len(v) == 0 {
				lines = append(lines, at+"={}")
			}
		case []any:
			for i, inner := range v {
				add(fmt.Sprintf("%s[%d]", at, i), inner)
			}
			if len(v) == 0 {
				lines = append(lines, at+"=[]")
			}
		case string:
			lines = append(lines, at+"="+v)
		default:
			lines = append(lines, fmt.Sprintf("%s=%T: not a text", at, v))
		}
	}
	for _, i := range items {
		add(strings.ReplaceAll(i.Path, "@"+Provider, ""), i.Value)
	}
	return strings.ReplaceAll(strings.Join(lines, "\n"), "@"+Provider, "")
}

func TestItems(t *testing.T) {
	const route = "kind: HTTPRoute\nmetadata: { name: site, namespace: shop }\nspec:\n  parentRefs: [ { name: edge } ]\n"
	const backend = "backendRefs: [ { name: web, port: 80 } ]"
	const setA = "{ type: RequestHeaderModifier, requestHeaderModifier: { set: [ { name: A, value: b } ] } }"
	for _, tt := range []struct{ name, manifest, want string }{
		{"nothing", "", ""},
		{"a router, a service", route + "  hostnames: [ a.example ]\n  rules: [ { " + backend + " } ]",
			"http.routers.shop/site/0/0/80/a.example.entryPoints[0]=web\nhttp.routers.shop/site/0/0/80/a.example.entryPoints[1]=web6\n" +
				"http.routers.shop/site/0/0/80/a.example.priority=291370581426175\nhttp.routers.shop/site/0/0/80/a.example.rule=Host(`a.example`)\n" +
				"http.routers.shop/site/0/0/80/a.example.service=shop/web:80\n" +
				"http.services.shop/web:80.loadBalancer.scheme=http\nhttp.services.shop/web:80.loadBalancer.servers[0].url=http://10.0.0.1:8080"},
		{"headers", route + "  rules: [ { filters: [ { type: RequestHeaderModifier, requestHeaderModifier: { set: [ { name: A, value: b } ], add: [ { name: C, value: d } ], remove: [ E ] } }, " +
			"{ type: ResponseHeaderModifier, responseHeaderModifier: { remove: [ F ] } } ] } ]",
			"http.middlewares.shop/site/0/0.headers.addRequestHeaders.C=d\nhttp.middlewares.shop/site/0/0.headers.customRequestHeaders.A=b\n" +
				"http.middlewares.shop/site/0/0.headers.customRequestHeaders.E=\nhttp.middlewares.shop/site/0/1.headers.customResponseHeaders.F="},
		{"scripts of other origins", route + "  rules: [ { filters: [ { type: CORS, cors: { allowOrigins: [ 'https://*.a.example', 'https://b' ], allowMethods: [ '*' ], maxAge: 5 } } ] } ]",
			"http.middlewares.shop/site/0/0.headers.accessControlAllowMethods[0]=*\nhttp.middlewares.shop/site/0/0.headers.accessControlAllowOriginList[0]=https://b\n" +
				"http.middlewares.shop/site/0/0.headers.accessControlAllowOriginListRegex[0]=^https://.+\\.a\\.example$\nhttp.middlewares.shop/site/0/0.headers.accessControlMaxAge=5"},
		{"a timeout", route + "  rules: [ { timeouts: { request: 10s }, " + backend + " } ]", "http.middlewares.shop/site/0/timeout.timeout.total=10s\nhttp.routers.shop/site/0/0/80/*.middlewares[0]=shop/site/0/timeout"},
		{"an extension", route + "  rules: [ { filters: [ { type: ExtensionRef, extensionRef: { group: weir, kind: Middleware, name: auth } } ], " + backend + " } ]",
			"http.routers.shop/site/0/0/80/*.middlewares[0]=auth@file"},
		{"what weir does not have answers 500", route + "  rules: [ { filters: [ { type: ExternalAuth } ], " + backend + " } ]",
			"http.routers.shop/site/0/0/80/*.service=500\nhttp.services.500.reply.status=500"},
		{"filters without settings answer 500", route + "  rules: [ { filters: [ { type: RequestMirror } ], " + backend + " }, { filters: [ { type: CORS } ], " + backend + " } ]",
			"http.routers.shop/site/0/0/80/*.service=500\nhttp.routers.shop/site/1/0/80/*.service=500"},
		{"time and number of attempts", route + "  rules: [ { timeouts: { backendRequest: 500ms }, retry: { codes: [ 503 ], attempts: 2, backoff: 100ms }, " + backend + " } ]",
			"http.middlewares.shop/site/0/retry.retry.attemptTimeout=500ms\nhttp.middlewares.shop/site/0/retry.retry.attempts=3\nhttp.middlewares.shop/site/0/retry.retry.initialInterval=100ms\n" +
				"http.middlewares.shop/site/0/retry.retry.status[0]=503\nhttp.middlewares.shop/site/0/retry.retry.status[1]=504\nhttp.routers.shop/site/0/0/80/*.middlewares[0]=shop/site/0/retry"},
		{"filters of single backends", route + "  rules: [ { filters: [ { type: URLRewrite, urlRewrite: { hostname: x } } ], backendRefs: [ { name: web, port: 80, weight: 2, filters: [ " + setA + " ] }, { name: api, port: 80 } ] } ]",
			"http.routers.shop/site/0/0/80/*.middlewares[0]=shop/site/0/0\nhttp.routers.shop/site/0/backend/0.parentRefs[0]=shop/site/0/0/80/*\nhttp.routers.shop/site/0/backend/0.priority=2\n" +
				"http.routers.shop/site/0/backend/0.rule=Random(`2`, `3`)\nhttp.routers.shop/site/0/backend/0.middlewares[0]=shop/site/0/backend/0/0\nhttp.routers.shop/site/0/backend/0.service=shop/web:80\n" +
				"http.routers.shop/site/0/backend/1.rule=PathPrefix(`/`)\nhttp.routers.shop/site/0/backend/1.service=shop/api:80\nhttp.middlewares.shop/site/0/backend/0/0.headers.customRequestHeaders.A=b"},
		{"a redirect of one backend answers 500", route + "  rules: [ { backendRefs: [ { name: web, port: 80, filters: [ { type: RequestRedirect, requestRedirect: { port: 1 } } ] } ] } ]",
			"http.routers.shop/site/0/0/80/*.service=500"},
		{"half of the requests for a missing service", route + "  rules: [ { backendRefs: [ { name: web, port: 80, weight: 1000000 }, { name: none, port: 80, weight: 1000000 } ] } ]",
			"http.services.shop/site/0.weighted.services[0].name=shop/web:80\nhttp.services.shop/site/0.weighted.services[0].weight=62500\n" +
				"http.services.shop/site/0.weighted.services[1].name=500\nhttp.services.shop/site/0.weighted.services[1].weight=62500"},
		{"copies", route + "  rules: [ { filters: [ { type: RequestMirror, requestMirror: { backendRef: { name: api, port: 80 }, fraction: { numerator: 1, denominator: 3 } } } ], " + backend + " } ]",
			"http.services.shop/api:80.loadBalancer.servers=[]\nhttp.services.shop/site/0/mirror.mirroring.mirrors[0].name=shop/api:80\n" +
				"http.services.shop/site/0/mirror.mirroring.mirrors[0].percent=33\nhttp.services.shop/site/0/mirror.mirroring.service=shop/web:80"},
		{"gRPC", "kind: GRPCRoute\nmetadata: { name: site, namespace: shop }\nspec:\n  parentRefs: [ { name: edge } ]\n  rules: [ { matches: [ { method: { service: a.B, method: C } } ], " + backend + " } ]",
			"http.routers.shop/site/grpc/0/0/80/*.rule=Path(`/a.B/C`)\nhttp.routers.shop/site/grpc/0/0/80/*.service=shop/web:80/h2c\nhttp.services.shop/web:80/h2c.loadBalancer.servers[0].url=h2c://10.0.0.1:8080"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			got := flat(Translate(parse(t, base+tt.manifest), options()).Items)
			for line := range strings.Lines(tt.want) {
				if !strings.Contains("\n"+got+"\n", "\n"+strings.TrimSpace(line)+"\n") {
					t.Errorf("no line %s in\n%s", line, got)
				}
			}
			if tt.want == "" && got != "" {
				t.Errorf("got %s", got)
			}
		})
	}
}

// fields are the headers of a request.
type fields map[string]string

func (f fields) Any(name string, match func([]byte) bool) bool {
	for have, value := range f {
		if strings.EqualFold(have, name) && match([]byte(value)) {
			return true
		}
	}
	return false
}

// answers returns which service gets a request such as "POST https://a.example/b?c=d X-E: f"; empty = none.
func answers(t *testing.T, items []provider.Item, request string) string {
	t.Helper()
	words := strings.Fields(request)
	scheme, rest, _ := strings.Cut(words[1], "://")
	host, target, _ := strings.Cut(rest, "/")
	path, query, _ := strings.Cut("/"+target, "?")
	r := &route.Request{Method: []byte(words[0]), Host: []byte(host), Path: []byte(path), RawQuery: []byte(query), TLS: scheme == "https", Client: netip.MustParseAddr("192.0.2.1")}
	if len(words) > 2 {
		r.Headers = fields{strings.TrimSuffix(words[2], ":"): words[3]}
	}
	var routes []*route.Route[string]
	for _, i := range items {
		name, ok := strings.CutPrefix(i.Path, "http.routers.")
		if !ok {
			continue
		}
		value := i.Value.(map[string]any)
		expr, err := rule.Parse(value["rule"].(string))
		if err != nil || len(rule.Check(expr, rule.HTTP)) > 0 {
			t.Fatalf("%s: %v, %v", value["rule"], err, rule.Check(expr, rule.HTTP))
		}
		priority, _ := strconv.Atoi(value["priority"].(string))
		_, tls := value["tls"]
		service, _, _ := strings.Cut(value["service"].(string), "@")
		routes = append(routes, &route.Route[string]{Name: name, Rule: expr, Priority: priority, TLS: tls, Value: service})
	}
	table, err := route.NewTable(routes)
	if err != nil {
		t.Fatal(err)
	}
	if winner, ok := table.Match(r); ok {
		return winner.Value
	}
	return ""
}

// rules returns a route with a service for each rule, such as s0 for the first.
func rules(name, more string, matches ...string) string {
	var b strings.Builder
	fmt.Fprintf(&b, "kind: HTTPRoute\nmetadata: { name: %s, namespace: shop, creationTimestamp: 2030-01-01T00:00:00Z }\nspec:\n  parentRefs: [ { name: edge } ]\n  %s\n  rules:\n", name, more)
	for i, m := range matches {
		fmt.Fprintf(&b, "  - { matches: [ %s ], backendRefs: [ { name: %s%d, port: 80 } ] }\n", m, name, i)
	}
	for i := range matches {
		fmt.Fprintf(&b, "---\nkind: Service\nmetadata: { name: %s%d, namespace: shop }\nspec: { ports: [ { port: 80 } ] }\n", name, i)
	}
	return b.String() + "---\n"
}

const shopTLS = `
kind: Gateway
metadata: { name: edge, namespace: shop }
spec:
  gatewayClassName: weir
  listeners:
  - { name: http, port: 80, protocol: HTTP }
  - { name: all, port: 443, protocol: HTTPS, hostname: "*.b.example", tls: { certificateRefs: [ { name: cert } ] } }
  - { name: main, port: 443, protocol: HTTPS, hostname: b.example, tls: { certificateRefs: [ { name: cert } ] } }
  - { name: through, port: 443, protocol: TLS, hostname: t.b.example, tls: { mode: Passthrough } }
---
`

// TestPrecedence sends requests through weir's own routing. Several cases are reports from other gateways.
func TestPrecedence(t *testing.T) {
	path := func(kind, value string) string {
		return fmt.Sprintf("{ path: { type: %s, value: '%s' } }", kind, value)
	}
	for _, tt := range []struct {
		name, manifests string
		want            map[string]string // service by request
	}{
		{"prefixes are whole elements", rules("s", "", path("PathPrefix", "/"), path("PathPrefix", "/v2")),
			map[string]string{"GET http://x/v2": "s1", "GET http://x/v2/": "s1", "GET http://x/v2/a": "s1", "GET http://x/v2example": "s0", "GET http://x/": "s0"}},
		{"exact, expression, long, short", rules("s", "", path("PathPrefix", "/a"), path("PathPrefix", "/a/b"), path("RegularExpression", "/a/b/[0-9]+"), path("Exact", "/a/b/1"), path("RegularExpression", "/.*")),
			map[string]string{"GET http://x/a/b/1": "s3", "GET http://x/a/b/2": "s2", "GET http://x/a/b/c": "s4", "GET http://x/z/a/b/2": "s4"}},
		{"method before headers before parameters", rules("s", "", "{ }", "{ queryParams: [ { name: q, value: '1' } ] }", "{ headers: [ { name: X-A, value: '1' } ] }", "{ method: POST }"),
			map[string]string{"GET http://x/": "s0", "GET http://x/?q=1": "s1", "GET http://x/?q=1 X-A: 1": "s2", "POST http://x/?q=1 X-A: 1": "s3"}},
		{"hosts before paths", rules("any", "", path("Exact", "/a")) + rules("wild", "hostnames: [ '*.example' ]", path("PathPrefix", "/a")) + rules("one", "hostnames: [ a.example ]", "{ }") + rules("deep", "hostnames: [ '*.b.example' ]", "{ }"),
			map[string]string{"GET http://a.example/a": "one0", "GET http://b.example/a": "wild0", "GET http://x.y.example/a": "wild0", "GET http://example/a": "any0", "GET http://x.b.example/a": "deep0"}},
		{"the older route, then its name", strings.Replace(rules("b", "", "{ }"), "2030", "2029", 1) + rules("a", "", "{ }"), map[string]string{"GET http://x/": "b0"}},
		{"of equals the first name", rules("b", "", "{ }") + rules("a", "", "{ }", "{ }"), map[string]string{"GET http://x/": "a0"}},
		{"the header Host", rules("s", "hostnames: [ a.example, b.example ]", "{ headers: [ { name: Host, value: b.example } ] }", "{ }"),
			map[string]string{"GET http://b.example/": "s0", "GET http://a.example/": "s1"}},
		{"a route without hosts at a domain and its subdomains", strings.ReplaceAll(shopTLS, "edge", "tls") + strings.Replace(rules("s", "", "{ }"), "name: edge", "name: tls, sectionName: all }, { name: tls, sectionName: main", 1),
			map[string]string{"GET https://b.example/": "s0", "GET https://x.y.b.example/": "s0", "GET https://example/": "", "GET http://b.example/": ""}},
		{"an expression that RE2 lacks is not served by another rule", rules("s", "", path("PathPrefix", "/"), path("RegularExpression", "/admin/(?!login).*")),
			map[string]string{"GET http://x/admin/a": "500", "GET http://x/a": "s0"}},
		{"a header and a parameter with expressions that RE2 lacks", rules("s", "", "{ }", "{ path: { value: /a }, headers: [ { name: X-A, type: RegularExpression, value: '(?!b)' } ] }", "{ path: { value: /b }, queryParams: [ { name: q, type: RegularExpression, value: '(' } ] }"),
			map[string]string{"GET http://x/a X-A: c": "500", "GET http://x/a": "s0", "GET http://x/b?q=": "500", "GET http://x/b": "s0"}},
		{"quotes in values", rules("s", "", "{ headers: [ { name: X-A, value: 'a`)||Path(`' } ] }"), map[string]string{"GET http://x/ X-A: a`)||Path(`": "s0", "GET http://x/ X-A: a": ""}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			r := Translate(parse(t, base+certificateManifest(t)+tt.manifests), options())
			for request, want := range tt.want {
				if want != "" && want != "500" {
					want = "shop/" + want + ":80"
				}
				if got := answers(t, r.Items, request); got != want {
					t.Errorf("%s: %q, want %q\n%s", request, got, want, flat(r.Items))
				}
			}
		})
	}
}

func TestOrderDoesNotMatter(t *testing.T) {
	manifests := base + certificateManifest(t) + rules("b", "", "{ }", "{ }") + rules("a", "", "{ }") + strings.ReplaceAll(shopTLS, "edge", "tls")
	c := parse(t, manifests)
	first := Translate(c, options())
	for _, list := range []func(){
		func() { slices.Reverse(c.Routes) }, func() { slices.Reverse(c.Gateways) }, func() { slices.Reverse(c.Slices) }, func() { slices.Reverse(c.Services) },
	} {
		list()
	}
	if diff := cmp.Diff(flat(first.Items), flat(Translate(c, options()).Items)); diff != "" {
		t.Error(diff)
	}
}

// manyRoutes returns a cluster with 5,000 routes and slices.
func manyRoutes(b *testing.B) *Cluster {
	var text bytes.Buffer
	text.WriteString(base)
	for i := range 5000 {
		text.WriteString(strings.ReplaceAll(rules(fmt.Sprintf("r%d-", i), fmt.Sprintf("hostnames: [ h%d.example ]", i), "{ }"), "port: 80 } ] }\n", "port: 80 } ] }\n"))
		fmt.Fprintf(&text, "kind: EndpointSlice\nmetadata: { name: e%d, namespace: shop, labels: { kubernetes.io/service-name: r%d-0 } }\naddressType: IPv4\nports: [ { port: 80 } ]\n"+
			"endpoints: [ { addresses: [ 10.0.0.1 ] }, { addresses: [ 10.0.0.2 ] }, { addresses: [ 10.0.0.3 ] }, { addresses: [ 10.0.0.4 ] } ]\n---\n", i, i)
	}
	return parse(b, text.String())
}

func BenchmarkTranslate(b *testing.B) {
	c := manyRoutes(b)
	b.ReportAllocs()
	for b.Loop() {
		if r := Translate(c, options()); len(r.Items) != 10000 {
			b.Fatalf("%d items", len(r.Items))
		}
	}
}
