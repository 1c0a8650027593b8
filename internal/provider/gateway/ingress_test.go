package gateway

import (
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

const ingressClass = `
kind: IngressClass
metadata: { name: weir, annotations: { ingressclass.kubernetes.io/is-default-class: "true" } }
spec: { controller: github.com/weirlb/weir }
---
`

// ingressServices returns services that are named by letters.
func ingressServices(names string) (all string) {
	for _, name := range names {
		all += fmt.Sprintf("kind: Service\nmetadata: { name: %c, namespace: shop }\nspec: { ports: [ { port: 80, name: http } ] }\n---\n", name)
	}
	return all
}

func ingressManifest(name, annotations, spec string) string {
	return fmt.Sprintf("kind: Ingress\nmetadata: { name: %s, namespace: shop, annotations: { %s } }\nspec: { %s }\n---\n", name, annotations, spec)
}

func to(service string) string {
	return "backend: { service: { name: " + service + ", port: { number: 80 } } }"
}

func TestIngress(t *testing.T) {
	const nginx = "nginx.ingress.kubernetes.io/"
	one := "rules: [ { host: x.example, http: { paths: [ { path: /, pathType: Prefix, " + to("a") + " } ] } } ]"
	for _, tt := range []struct {
		name, manifests string
		want            map[string]string // service by request
		defines         string            // lines that are there, too
	}{
		{"paths and hosts", ingressManifest("i", "", "rules: [ { host: x.example, http: { paths: [ { path: /a, pathType: Prefix, "+to("a")+" }, { path: /a/b, pathType: Prefix, "+to("b")+
			" }, { path: /a, pathType: Exact, "+to("c")+" } ] } }, { host: '*.example', http: { paths: [ { path: /, pathType: Prefix, "+to("d")+" } ] } } ], defaultBackend: { service: { name: e, port: { name: http } } }"),
			map[string]string{"GET http://x.example/a": "c", "GET http://x.example/a/": "a", "GET http://x.example/ab": "e", "GET http://x.example/a/b/c": "b", "GET http://y.example/a": "d", "GET http://else/": ""}, ""},
		{"a class by annotation", ingressManifest("i", "kubernetes.io/ingress.class: nginx", one), map[string]string{"GET http://x.example/": "a"}, ""},
		{"another class", ingressManifest("i", "", "ingressClassName: other, "+one), map[string]string{"GET http://x.example/": ""}, ""},
		{"without the service", ingressManifest("i", "", strings.Replace(one, "name: a,", "name: none,", 1)), map[string]string{"GET http://x.example/": "503"}, ""},
		{"a certificate", ingressManifest("i", "", "tls: [ { hosts: [ x.example ], secretName: cert } ], "+one),
			map[string]string{"GET https://x.example/": "a", "GET http://x.example/": "a", "GET https://y.example/": ""},
			"http.routers.shop/i/0/0.middlewares[0]=https\nhttp.middlewares.https.redirectScheme.statusCode=308\nhttp.routers.shop/i/0/0/tls.service=shop/a:80"},
		{"a new path", ingressManifest("i", nginx+"rewrite-target: /$2", "rules: [ { http: { paths: [ { path: '/app(/|$)(.*)', pathType: ImplementationSpecific, "+to("a")+" } ] } } ]"),
			map[string]string{"GET http://x/app/b": "a", "GET http://x/APP": "a", "GET http://x/apple": ""},
			"http.middlewares.HASH.replacePathRegex.regex=(?i)^/app(/|$)(.*).*$\nhttp.middlewares.HASH.replacePathRegex.replacement=/${2}"},
		{"a new path for each of two", ingressManifest("i", nginx+"rewrite-target: /b/$1", "rules: [ { http: { paths: [ { path: '/a/(.*)', pathType: ImplementationSpecific, "+to("a")+" }, { path: '/b/(.*)', pathType: ImplementationSpecific, "+to("b")+" } ] } } ]"),
			nil, "http.routers.shop/i/0/0.middlewares[0]=HASH\nhttp.middlewares.HASH.replacePathRegex.regex=(?i)^/a/(.*).*$\nhttp.middlewares.HASH.replacePathRegex.regex=(?i)^/b/(.*).*$"},
		{"an expression that RE2 lacks", ingressManifest("i", nginx+"use-regex: 'true'", "rules: [ { http: { paths: [ { path: '/admin/(?=login)', pathType: ImplementationSpecific, "+to("a")+" }, { path: /, pathType: Prefix, "+to("b")+" } ] } } ]"),
			map[string]string{"GET http://x/admin/a": "503", "GET http://x/a": "b"}, ""},
		{"another site, without a path", ingressManifest("i", nginx+"rewrite-target: 'https://new.example/'", "rules: [ { host: x.example } ]"), map[string]string{"GET http://x.example/a": "503"},
			"http.middlewares.HASH.rules.request[0].redirect=https://new.example/?{query}\nhttp.routers.shop/i/0/0.middlewares[0]=HASH"},
		{"settings", ingressManifest("i", nginx+"proxy-body-size: 8m, "+nginx+"backend-protocol: HTTPS, "+nginx+"affinity: cookie, "+nginx+"session-cookie-name: c, "+nginx+"proxy-read-timeout: '90', "+
			nginx+"whitelist-source-range: '10.0.0.0/8, 192.0.2.1', "+nginx+"limit-rps: '7'", one), map[string]string{"GET http://x.example/": "shop/i/shop/a:80"},
			"http.middlewares.shop/i/0.ipAllowList.sourceRange[1]=192.0.2.1\nhttp.middlewares.shop/i/1.rateLimit.burst=35\nhttp.middlewares.shop/i/2.buffering.maxRequestBodyBytes=8388608\n" +
				"http.services.shop/i/shop/a:80.loadBalancer.scheme=https\nhttp.services.shop/i/shop/a:80.loadBalancer.serversTransport.forwardingTimeouts.responseHeaderTimeout=90s\n" +
				"http.services.shop/i/shop/a:80.loadBalancer.serversTransport.insecureSkipVerify=true\nhttp.services.shop/i/shop/a:80.loadBalancer.sticky.cookie.name=c"},
		{"a password", "kind: Secret\nmetadata: { name: users, namespace: shop }\ntype: Opaque\ndata: { auth: YTpiCmM6ZAo= }\n---\n" + ingressManifest("i", nginx+"auth-type: basic, "+nginx+"auth-secret: users", one), nil,
			"http.middlewares.shop/i/0.basicAuth.users[0]=a:b\nhttp.middlewares.shop/i/0.basicAuth.users[1]=c:d\n" +
				"http.middlewares.shop/i/0.basicAuth.realm=Authentication Required"},
		{"a password that is not there", ingressManifest("i", nginx+"auth-type: basic, "+nginx+"auth-secret: users", one), nil, "http.middlewares.shop/i/0.ipAllowList.sourceRange[0]=0.0.0.0/32"},
		{"a canary", ingressManifest("i", "", one) + ingressManifest("c", nginx+"canary: 'true', "+nginx+"canary-weight: '20', "+nginx+"canary-by-header: X-New", strings.Replace(one, "name: a,", "name: b,", 1)),
			map[string]string{"GET http://x.example/": "shop/i/0/0/canary/0", "GET http://x.example/ X-New: always": "b", "GET http://x.example/ X-New: never": "a"},
			"http.services.shop/i/0/0/canary/0.weighted.services[0].weight=80\nhttp.services.shop/i/0/0/canary/0.weighted.services[1].name=shop/b:80\nhttp.services.shop/i/0/0/canary/0.weighted.services[1].weight=20"},
		{"scripts of all origins, without cookies", ingressManifest("i", nginx+"enable-cors: 'true'", one), nil,
			"http.middlewares.HASH.rules.response[0].headers.Access-Control-Allow-Origin=*"},
		{"scripts of one origin, with cookies", ingressManifest("i", nginx+"enable-cors: 'true', "+nginx+"cors-allow-origin: 'https://a.example'", one), nil,
			"http.middlewares.HASH.rules.response[1].headers.Access-Control-Allow-Credentials=true"},
		{"TLS options", ingressManifest("i", "traefik.ingress.kubernetes.io/router.tls.options: shop-mutual@kubernetescrd, "+nginx+"ssl-redirect: 'false'", one), map[string]string{"GET http://x.example/": ""},
			"http.routers.shop/i/0/0/tls.tls.options=shop-mutual@kubernetescrd"},
		{"a middleware of a file", ingressManifest("i", "traefik.ingress.kubernetes.io/router.middlewares: auth@file", one), nil, "http.routers.shop/i/0/0.middlewares[0]=auth@file"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			kinds := NewIngressKinds("").All()
			if strings.Contains(tt.manifests, "Opaque") {
				kinds = slices.Insert(kinds, 0, kinds[len(kinds)-1]) // Secrets are passwords here
			}
			c := parseKinds(t, ingressClass+ingressServices("abcde")+tt.manifests, kinds)
			c.Secrets = parse(t, certificateManifest(t)).Secrets
			r := TranslateIngresses(c, "nginx", options())
			for request, want := range tt.want {
				if len(want) == 1 {
					want = "shop/" + want + ":80"
				}
				if got := answers(t, r.Items, request); got != want {
					t.Errorf("%s: %q, want %q\n%s", request, got, want, flat(r.Items))
				}
			}
			got := strings.ReplaceAll(flat(r.Items), "@"+IngressProvider, "")
			got = regexp.MustCompile(`(_passive/)?shop/_[0-9a-f]{32}`).ReplaceAllString(got, "HASH")
			for line := range strings.Lines(tt.defines) {
				if !strings.Contains("\n"+got+"\n", "\n"+strings.TrimSpace(line)+"\n") {
					t.Errorf("no line %s in\n%s", line, got)
				}
			}
		})
	}
}

// TestIngressWithoutItsGuard checks that nobody gets in where an annotation that keeps strangers out has no effect.
func TestIngressWithoutItsGuard(t *testing.T) {
	const nginx = "nginx.ingress.kubernetes.io/"
	for annotations, refused := range map[string]bool{
		nginx + "auth-url: 'https://$host/oauth2/auth'":                                       true,
		nginx + "auth-url: 'https://login.example/auth'":                                      false,
		nginx + "auth-type: ldap":                                                             true,
		nginx + "auth-tls-secret: shop/ca":                                                    true,
		nginx + "auth-tls-secret: shop/ca, " + nginx + "auth-tls-verify-client: 'off'":        false,
		nginx + "configuration-snippet: 'if ($geoip_city = y) { return 403; }'":               true,
		nginx + "configuration-snippet: 'if ($session = \"\") { return 302 /login; }'":        true,
		nginx + "configuration-snippet: 'rewrite_by_lua_block { check() }'":                   true,
		nginx + "server-snippet: 'if ($host = b) { return 301 https://a$request_uri; }'":      false,
		nginx + "server-snippet: 'location /admin { deny all; '":                              true,
		nginx + "rate-limit-status-code: '429'":                                               false,
		nginx + "proxy-set-headers: shop/headers":                                             false,
		nginx + "server-snippet: 'ssl_verify_client on;'":                                     true,
		nginx + "configuration-snippet: 'access_by_lua_block { check() }'":                    true,
		nginx + "configuration-snippet: 'more_set_headers \"X-A: b\";'":                       false,
		nginx + "whitelist-source-range: '10.0.0.0/8, 10.0.0.0/33'":                           true,
		nginx + "denylist-source-range: office.example":                                       true,
		nginx + "permanent-redirect: 'https://$hostname/'":                                    true,
		nginx + "mirror-target: x":                                                            false,
		"traefik.ingress.kubernetes.io/router.middlewares: shop-auth@kubernetescrd":           false,
		"traefik.ingress.kubernetes.io/router.middlewares: shop-auth@docker":                  true,
		"traefik.ingress.kubernetes.io/router.tls.options: mutual":                            true,
		"haproxy.org/allow-list: 10.0.0.0/8":                                                  true,
		"haproxy.org/load-balance: leastconn":                                                 false,
		"alb.ingress.kubernetes.io/auth-type: none":                                           false,
		"haproxy.org/allow-list: 10.0.0.0/8, " + nginx + "whitelist-source-range: 10.0.0.0/8": false,

		nginx + "auth-url: no-scheme/verify":                                                 true,
		nginx + "auth-secret: users":                                                         true,
		nginx + "auth-signin: 'https://login.example'":                                       true,
		nginx + "auht-url: 'https://login.example'":                                          true,
		nginx + "whitlist-source-rnage: 10.0.0.0/8":                                          true,
		nginx + "Auth-Type: basic":                                                           true,
		nginx + "limit-rps: many":                                                            true,
		nginx + "ssl-passthrough: 'true'":                                                    true,
		nginx + "ssl-passthrough: 'false'":                                                   false,
		nginx + "enable-global-auth: 'true'":                                                 true,
		nginx + "auth-method: GET":                                                           false,
		nginx + "modsecurity-snippet: SecRuleEngine On":                                      true,
		nginx + "configuration-snipet: 'deny all;'":                                          true,
		nginx + "configuration-snippet: 'include /access;'":                                  true,
		"nginx.ingress.kubernets.io/auth-url: 'https://login.example'":                       true,
		"whitelist-source-range: 10.0.0.0/8":                                                 true,
		"example.com/author: ann":                                                            false,
		traefik + "router.middleware: auth@file":                                             true,
		traefik + "routers.middlewares: auth@file":                                           true,
		traefik + "service.middlewares: auth@file":                                           true,
		traefik + "router.entrypoint: internal":                                              true,
		traefik + "router.priority: high":                                                    true,
		traefik + "router.tls: yes please":                                                   true,
		traefik + "router.pathmatcher: Glob":                                                 true,
		traefik + "router.observability.tracing: 'true'":                                     false,
		"nginx.org/location-snippets: 'deny all;'":                                           true,
		"nginx.org/location-snippets: 'add_header A b;'":                                     false,
		"haproxy.org/backend-config-snippet: http-request deny":                              true,
		"haproxy.org/backend-config-snippet: timeout server 5s":                              false,
		"haproxy-ingress.github.io/config-backend: http-request tarpit":                      true,
		"haproxy-ingress.github.io/path-type: prefix":                                        false,
		"haproxy.org/request-set-header: X-User nobody":                                      true,
		"konghq.com/plugins: key-auth":                                                       true,
		"konghq.com/strip-path: 'true'":                                                      false,
		"alb.ingress.kubernetes.io/scheme: internal":                                         true,
		"ingress.pomerium.io/policy: x":                                                      true,
		"haproxy.org/auth-type: basic-auth, " + nginx + "whitelist-source-range: 10.0.0.0/8": true,
		"haproxy.org/allow-list: 10.0.0.0/8, " + nginx + "whitelist-source-range: 0.0.0.0/0": true,
	} {
		c := parseKinds(t, ingressClass+ingressServices("a")+ingressManifest("i", annotations, "rules: [ { http: { paths: [ { path: /, pathType: Prefix, "+to("a")+" } ] } } ]"), NewIngressKinds("").All())
		r := TranslateIngresses(c, "", options())
		got := strings.ReplaceAll(flat(r.Items), "@"+IngressProvider, "")
		if strings.Contains(got, "http.middlewares.shop/i/0.ipAllowList.sourceRange[0]=0.0.0.0/32") != refused || (refused && !strings.Contains(got, "http.routers.shop/i/0/0.middlewares[0]=shop/i/0")) {
			t.Errorf("%s: refused, want %t:\n%s", annotations, refused, got)
		}
	}
}

// TestHostSettings checks annotations that ingress-nginx applies to all ingresses of a host.
func TestHostSettings(t *testing.T) {
	const nginx = "nginx.ingress.kubernetes.io/"
	at := func(host, path, service string) string {
		return "rules: [ { host: " + host + ", http: { paths: [ { path: '" + path + "', pathType: Prefix, " + to(service) + " } ] } } ]"
	}
	c := parseKinds(t, ingressClass+ingressServices("abc")+ingressManifest("mutual", nginx+"auth-tls-secret: shop/ca", at("x.example", "/", "a"))+
		ingressManifest("same-host", "", at("x.example", "/api", "b"))+ingressManifest("other-host", "", at("y.example", "/", "c"))+
		ingressManifest("expression", nginx+"use-regex: 'true'", at("z.example", "/", "a"))+ingressManifest("admin", "", at("z.example", "/admin", "b")), NewIngressKinds("").All())
	items := TranslateIngresses(c, "", options()).Items
	got := strings.ReplaceAll(flat(items), "@"+IngressProvider, "")
	if !strings.Contains(got, "http.routers.shop/same-host/0/0.middlewares[0]=nobody") || !strings.Contains(got, "http.middlewares.nobody.ipAllowList.sourceRange[0]=0.0.0.0/32") {
		t.Errorf("an ingress lets in clients without the certificate that its host demands:\n%s", got)
	}
	if strings.Contains(got, "http.routers.shop/other-host/0/0.middlewares") {
		t.Errorf("another host is refused, too:\n%s", got)
	}
	for request, want := range map[string]string{"GET http://z.example/ADMIN": "b", "GET http://z.example/admin.php": "b", "GET http://z.example/x": "a", "GET http://y.example/ADMIN": "c"} {
		if got := answers(t, items, request); got != "shop/"+want+":80" {
			t.Errorf("%s: %q, want %s", request, got, want)
		}
	}
}

func TestNotes(t *testing.T) {
	c := parseKinds(t, ingressManifest("i", "nginx.ingress.kubernetes.io/ssl-redirect: maybe, nginx.ingress.kubernetes.io/proxy-buffering: 'on', nginx.ingress.kubernetes.io/server-snippet: x, "+
		"nginx.ingress.kubernetes.io/mirror-target: y, nginx.ingress.kubernetes.io/use-regex: 'true', other/x: z, haproxy.org/x: y, nginx.ingress.kubernetes.io/auth-type: basic", ""), NewIngressKinds("").All())
	var got []string
	for _, n := range Notes(c, "", nil) {
		got = append(got, fmt.Sprint(strings.TrimPrefix(n.Annotation, nginx), " ", n.Effect))
	}
	if want := "auth-type translated, mirror-target not supported, proxy-buffering not needed, server-snippet not supported, ssl-redirect wrong, use-regex translated, haproxy.org/x not needed"; strings.Join(got, ", ") != want {
		t.Errorf("got %s", strings.Join(got, ", "))
	}
}

func TestIngressStatus(t *testing.T) {
	c := parseKinds(t, ingressClass+ingressManifest("i", "", "rules: [ ]"), NewIngressKinds("").All())
	o := options()
	o.Address.IP = "192.0.2.1"
	updates := TranslateIngresses(c, "", o).Updates
	if len(updates) != 1 || fmt.Sprint(updates[0].Status) != "map[loadBalancer:map[ingress:[{192.0.2.1 }]]]" {
		t.Fatalf("got %v", updates)
	}
	c.Ingresses[0].Status.LoadBalancer.Ingress = []IngressAddress{{IP: "192.0.2.1"}}
	if updates := TranslateIngresses(c, "", o).Updates; len(updates) > 0 {
		t.Errorf("written again: %v", updates)
	}
}

// TestRewritesOfManyPaths checks that the middlewares of a router do not grow with the paths of its ingress.
func TestRewritesOfManyPaths(t *testing.T) {
	var paths []string
	for i := range 50 {
		paths = append(paths, fmt.Sprintf("{ path: '/%d/(.*)', pathType: ImplementationSpecific, %s }", i, to("a")))
	}
	c := parseKinds(t, ingressClass+ingressServices("a")+ingressManifest("i", "nginx.ingress.kubernetes.io/rewrite-target: /$1", "rules: [ { http: { paths: [ "+strings.Join(paths, ", ")+" ] } } ]"), NewIngressKinds("").All())
	for _, item := range TranslateIngresses(c, "", options()).Items {
		if router, _ := item.Value.(map[string]any); strings.HasPrefix(item.Path, "http.routers.") && len(router["middlewares"].([]any)) != 1 {
			t.Errorf("%s has the middlewares %v", item.Path, router["middlewares"])
		}
	}
}

// TestIngressesOfTraefik serves what Traefik does while no IngressClass is weir's.
func TestIngressesOfTraefik(t *testing.T) {
	const classes = "kind: IngressClass\nmetadata: { name: edge }\nspec: { controller: traefik.io/ingress-controller }\n---\nkind: IngressClass\nmetadata: { name: other }\nspec: { controller: example.com/x }\n---\n"
	rules := func(host string) string {
		return "tls: [ { secretName: cert } ], rules: [ { host: " + host + ", http: { paths: [ { path: /, pathType: Prefix, " + to("a") + " } ] } } ]"
	}
	manifests := classes + ingressServices("a") + ingressManifest("none", "", rules("a")) + ingressManifest("by-name", "kubernetes.io/ingress.class: traefik", rules("b")) +
		ingressManifest("edge", "", "ingressClassName: edge, "+rules("c")) + ingressManifest("other", "", "ingressClassName: other, "+rules("d"))
	for _, tt := range []struct{ class, more, want string }{
		{"", "", "by-name edge none"},
		{"edge", "", "edge"},
		{"", ingressClass, "none"}, // weir's class is the default one
	} {
		var served []string
		for _, item := range TranslateIngresses(parseKinds(t, tt.more+manifests, NewIngressKinds("").All()), tt.class, options()).Items {
			router, _ := item.Value.(map[string]any)
			if name, found := strings.CutPrefix(item.Path, "http.routers.shop/"); found && strings.HasSuffix(name, "/0/0@"+IngressProvider) {
				served = append(served, strings.TrimSuffix(name, "/0/0@"+IngressProvider))
				if redirected := router["middlewares"] != nil; redirected != (tt.more != "") {
					t.Errorf("class %q, %s: middlewares %v", tt.class, name, router["middlewares"])
				}
			}
		}
		if got := strings.Join(served, " "); got != tt.want {
			t.Errorf("class %q: serves %s, want %s", tt.class, got, tt.want)
		}
	}
}

// TestExternalNames leads to a service that is only a name, which may list no port.
func TestExternalNames(t *testing.T) {
	manifests := "kind: Service\nmetadata: { name: a, namespace: shop }\nspec: { type: ExternalName, externalName: api.example. }\n---\n" +
		ingressManifest("i", "", "rules: [ { http: { paths: [ { path: /, pathType: Prefix, "+to("a")+" } ] } } ]")
	for _, allowed := range []bool{false, true} {
		o := options()
		o.ExternalNames = allowed
		all := fmt.Sprint(TranslateIngresses(parseKinds(t, manifests, NewIngressKinds("").All()), "", o).Items)
		if strings.Contains(all, "http://api.example:80") != allowed {
			t.Errorf("allowed: %v: %s", allowed, all)
		}
	}
}

func TestIngressBackendsAsInNginx(t *testing.T) {
	const service = `
kind: Service
metadata: { name: a, namespace: shop }
spec: { ipFamilies: [ IPv4, IPv6 ], ports: [ { port: 81, targetPort: 80, appProtocol: kubernetes.io/h2c } ] }
---
kind: EndpointSlice
metadata: { name: a, namespace: shop, labels: { kubernetes.io/service-name: a } }
addressType: IPv6
ports: [ { port: 80 } ]
endpoints: [ { addresses: [ "::1" ] } ]
---
`
	paths := "rules: [ { http: { paths: [ { path: /a, " + to("a") + " }, { path: /b, " + to("b") + " } ] } } ]"
	c := parseKinds(t, service+ingressManifest("i", "", paths), NewIngressKinds("").All())
	r := TranslateNginx(c, NginxOptions{WithoutClass: true}, options())
	if got, want := flat(r.Items), "url=http://[::1]:80"; !strings.Contains(got, want) {
		t.Errorf("got\n%s\nwant %s", got, want)
	}
	if len(r.Refused) != 1 || r.Refused[0].Path != "backend b" {
		t.Errorf("got %v, want a report of the missing Service b", r.Refused)
	}
}

func TestUnsupportedHashesAreReported(t *testing.T) {
	for hash, want := range map[string]Effect{"$6$salt$a": Unsupported, "{PLAIN}a": Unsupported, "$apr1$s$a": Translated} {
		secret := fmt.Sprintf("kind: Secret\nmetadata: { name: users, namespace: shop }\ntype: Opaque\n"+
			"data: { auth: %s }\n---\n", base64.StdEncoding.EncodeToString([]byte("ann:"+hash)))
		login := ingressManifest("i", nginx+"auth-type: basic, "+nginx+"auth-secret: users", "")
		kinds := NewIngressKinds("")
		got := Notes(parseKinds(t, secret+login, slices.Insert(kinds.All(), 0, kinds.passwords)), "", nil)
		if !slices.ContainsFunc(got, func(n Note) bool { return n.Annotation == nginx+"auth-type" && n.Effect == want }) {
			t.Errorf("%s: got %v, want auth-type %s", hash, got, want)
		}
	}
}

func TestRivalClassesAreReported(t *testing.T) {
	site := func(name, class, path string) string {
		return ingressManifest(name, classAnnotation+": "+class,
			"rules: [ { host: a.test, http: { paths: [ { path: "+path+", "+to("a")+" } ] } } ]")
	}
	const want = "path a.test/a"
	text := ingressServices("a") + site("a", "nginx", "/a") + site("b", "nginx", "/b") + site("c", "traefik", "/a/")
	both := parseKinds(t, text, NewIngressKinds("").All())
	if got := Notes(both, "", nil); len(got) != 1 || got[0].Annotation != want {
		t.Errorf("got the notes %v, want one for %s", got, want)
	}
	if got := TranslateNginx(both, NginxOptions{Class: "nginx"}, options()).Refused; len(got) != 0 {
		t.Errorf("without the other provider: got %v, want no report", got)
	}
	alone := *both
	alone.Ingresses = both.Ingresses[:2]
	r := TranslateNginx(&alone, NginxOptions{Class: "nginx", OtherClass: new("")}, options()).Refresh(both, time.Time{})
	if len(r.Refused) != 1 || r.Refused[0].Path != want {
		t.Errorf("with a new rival: got %v, want a report for %s", r.Refused, want)
	}
	if got := r.Refresh(&alone, time.Time{}).Refused; len(got) != 0 {
		t.Errorf("after its removal: got %v, want no report", got)
	}
}
