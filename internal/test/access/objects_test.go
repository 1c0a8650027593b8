package access_test

import (
	"encoding/base64"
	"fmt"
	"strings"
)

// objects describes a site in Kubernetes objects. Each site has a namespace of its own.
type objects struct {
	*world
	common    string // the Service, Secrets and Middlewares
	open      string
	protected string
	neighbour string
}

func (o *objects) String() string { return o.common + o.open + o.protected + o.neighbour }

// manifest returns an object. Objects in the namespaces of neighbours are newer.
func manifest(version, kind, namespace, name, annotations, rest string) string {
	created := "2026-01-01T00:00:00Z"
	if strings.HasPrefix(namespace, "next-to-") {
		created = "2026-02-01T00:00:00Z"
	}
	return fmt.Sprintf("{ apiVersion: %s, kind: %s, metadata: { namespace: %s, name: %s, creationTimestamp: %q, annotations: { %s } }, %s }\n---\n",
		version, kind, namespace, name, created, annotations, rest)
}

func serviceManifests(namespace string, port int) string {
	return manifest("v1", "Service", namespace, "web", "", "spec: { ports: [ { port: 80 } ] }") + fmt.Sprintf(
		"{ apiVersion: discovery.k8s.io/v1, kind: EndpointSlice, metadata: { namespace: %s, name: web-1, labels: { kubernetes.io/service-name: web } },"+
			" addressType: IPv4, ports: [ { port: %d } ], endpoints: [ { addresses: [ 127.0.0.1 ] } ] }\n---\n", namespace, port)
}

func secretManifest(namespace, name, key, value string) string {
	return manifest("v1", "Secret", namespace, name, "", fmt.Sprintf("type: Opaque, data: { %s: %s }", key, base64.StdEncoding.EncodeToString([]byte(value))))
}

func (w *world) newObjects(s *site) *objects {
	return &objects{world: w, common: serviceManifests(s.name, w.sitePort) + secretManifest(s.name, "users", "auth", userLine("alice"))}
}

func (o *objects) withFault(s *site) *objects {
	if s.fault.objects != nil {
		s.fault.objects(s, o)
	}
	return o
}

// wrongText replaces text in the protected route.
func wrongText(name, from, to string, guards ...guard) fault {
	return fault{name: name, guards: guards, objects: func(_ *site, o *objects) {
		if !strings.Contains(o.protected, from) {
			panic(fmt.Sprintf("fault %q: the protected route does not contain %q", name, from))
		}
		o.protected = strings.ReplaceAll(o.protected, from, to)
	}}
}

const traefikIO = "traefik.io/v1alpha1"

func ingressRoute(s *site, namespace, name, route, tls string) string {
	spec := "entryPoints: [ web ]"
	if s.tls {
		spec = "entryPoints: [ secure ], tls: { " + tls + " }"
	}
	return manifest(traefikIO, "IngressRoute", namespace, name, "",
		fmt.Sprintf("spec: { %s, routes: [ { kind: Rule, %s, services: [ { name: web, port: 80 } ] } ] }", spec, route))
}

// customObjectsOf encodes a site in Traefik's custom resources.
func (w *world) customObjectsOf(s *site) *objects {
	o := w.newObjects(s)
	match := fmt.Sprintf("match: \"Host(`%s`) && PathPrefix(`/admin`)\"", s.protectedHost())
	if s.guard == certificate {
		o.common += secretManifest(s.name, "ca", "tls.ca", w.ca)
		o.open = ingressRoute(s, s.name, "open", fmt.Sprintf("match: \"HostRegexp(`^(.+[.])?%s$`)\", priority: 1", s.host()), "")
		o.protected = ingressRoute(s, s.name, "admin", match, "options: { name: mutual }") +
			manifest(traefikIO, "TLSOption", s.name, "mutual", "", "spec: { clientAuth: { secretNames: [ ca ], clientAuthType: RequireAndVerifyClientCert } }")
		return o.withFault(s)
	}
	spec := "spec: { basicAuth: { secret: users } }"
	if s.guard == allowList {
		spec = "spec: { ipAllowList: { sourceRange: [ " + allowedClient + " ] } }"
	}
	o.open = ingressRoute(s, s.name, "open", fmt.Sprintf("match: \"Host(`%s`)\"", s.host()), "")
	o.protected = ingressRoute(s, s.name, "admin", match+", middlewares: [ { name: my-auth } ]", "") + manifest(traefikIO, "Middleware", s.name, "my-auth", "", spec)
	return o.withFault(s)
}

var customFaults = []fault{
	wrongText("unknown entrypoint among known ones", "entryPoints: [", "entryPoints: [ internal,"),
	wrongText("rule with two arguments", "`/admin`", "`/admin`, `/internal`"),
	wrongText("rule with a misspelled matcher", "PathPrefix", "PathPrefx"),
	wrongText("priority that is not a number", "kind: Rule", "kind: Rule, priority: high"),
	wrongText("unknown rule syntax", "kind: Rule", "kind: Rule, syntax: v4"),
	wrongText("unknown parent", "routes:", "parentRefs: [ { name: nobody } ], routes:"),
	wrongText("unknown service", "name: web", "name: nowhere"),
	wrongText("unknown middleware", "[ { name: my-auth } ]", "[ { name: nowhere } ]", byMiddleware...),
	wrongText("middleware in another namespace", "[ { name: my-auth } ]", "[ { name: my-auth, namespace: other } ]", byMiddleware...),
	wrongText("null for the middlewares", "[ { name: my-auth } ]", "null", byMiddleware...),
	wrongText("null for the TLS options", "options: { name: mutual }", "options: null", certificate),
	wrongText("unknown secret of users", "secret: users", "secret: nowhere", login),
	wrongText("invalid source range", allowedClient, "localhost", allowList),
	wrongText("unknown TLS options", "options: { name: mutual }", "options: { name: nowhere }", certificate),
	wrongText("unknown secret of the CA", "secretNames: [ ca ]", "secretNames: [ nowhere ]", certificate),
	{name: "middleware whose joined name is the same", neighbour: true, guards: byMiddleware, objects: func(s *site, o *objects) {
		o.neighbour = strings.Replace(manifest(traefikIO, "Middleware", s.name+"-my", "auth", "", "spec: { headers: { frameDeny: true } }"), "2026-01", "2026-02", 1)
	}},
	{name: "service of the site's namespace", neighbour: true, objects: func(s *site, o *objects) {
		route := ingressRoute(s, "next-to-"+s.name, "route", fmt.Sprintf("match: \"Host(`%s`)\"", s.neighbourHost()), "")
		o.neighbour = strings.Replace(route, "name: web", "name: web, namespace: "+s.name, 1)
	}},
	{name: "the API as service", neighbour: true, objects: func(s *site, o *objects) {
		route := ingressRoute(s, "next-to-"+s.name, "route", fmt.Sprintf("match: \"Host(`%s`)\"", s.neighbourHost()), "")
		o.neighbour = strings.Replace(route, "name: web, port: 80", "name: api@internal, kind: TraefikService", 1)
	}},
}

const (
	nginxIO         = "nginx.ingress.kubernetes.io/"
	traefikIngress  = "traefik.ingress.kubernetes.io/"
	ingressSecurity = "tls: [ { hosts: [ %s ] } ], "
)

func ingress(namespace, name, annotations, spec, host, path string) string {
	return manifest("networking.k8s.io/v1", "Ingress", namespace, name, annotations, fmt.Sprintf(
		"spec: { ingressClassName: weir, %srules: [ { host: %s, http: { paths: [ { path: %s, pathType: Prefix, backend: { service: { name: web, port: { number: 80 } } } } ] } } ] }",
		spec, host, path))
}

// ingressesOf encodes a site in two Ingresses.
func (w *world) ingressesOf(s *site) *objects {
	o := w.newObjects(s)
	annotations := nginxIO + "auth-type: basic, " + nginxIO + "auth-secret: users"
	if s.guard == allowList {
		annotations = nginxIO + "whitelist-source-range: " + allowedClient
	}
	tls := ""
	if s.tls {
		tls = fmt.Sprintf(ingressSecurity, s.host())
	}
	o.open = ingress(s.name, "open", "", tls, s.host(), "/")
	o.protected = ingress(s.name, "admin", annotations, tls, s.host(), "/admin")
	return o.withFault(s)
}

// otherAnnotations replaces the annotations of the protected Ingress.
func otherAnnotations(name, annotations string) fault {
	return fault{name: name, objects: func(s *site, o *objects) {
		start := strings.Index(o.protected, "annotations: {")
		o.protected = o.protected[:start] + "annotations: { " + annotations + o.protected[start+strings.Index(o.protected[start:], " } }"):]
	}}
}

var ingressFaults = []fault{
	{name: "TLS only in the open Ingress", objects: func(s *site, o *objects) {
		o.protected = strings.Replace(o.protected, fmt.Sprintf(ingressSecurity, s.host()), "", 1)
		o.open = ingress(s.name, "open", "", fmt.Sprintf(ingressSecurity, s.host()), s.host(), "/")
	}},
	wrongText("unknown secret of users", "auth-secret: users", "auth-secret: nowhere", login),
	wrongText("unknown type of login", "auth-type: basic", "auth-type: basci", login),
	wrongText("invalid source range", allowedClient, "localhost", allowList),
	wrongText("misspelled annotation", "whitelist-source-range", "whitelist-source-ranges", allowList),
	wrongText("unknown service", "name: web", "name: nowhere"),
	wrongText("unknown entrypoint among known ones", "annotations: {", "annotations: { "+traefikIngress+"router.entrypoints: 'web,secure,internal',"),
	wrongText("priority that is not a number", "annotations: {", "annotations: { "+traefikIngress+"router.priority: high,"),
	otherAnnotations("unknown middleware", traefikIngress+"router.middlewares: nowhere@file"),
	otherAnnotations("snippet of another controller", "nginx.org/location-snippets: 'deny all;'"),
	otherAnnotations("internal location", nginxIO+"configuration-snippet: 'internal;'"),
	otherAnnotations("no semicolon before deny", nginxIO+"configuration-snippet: 'proxy_buffering off deny all;'"),
	otherAnnotations("no semicolon after a list", nginxIO+"configuration-snippet: 'gzip_types text/css return 403;'"),
	otherAnnotations("no semicolon before a block", nginxIO+"server-snippet: 'etag off location /admin { deny all; }'"),
	wrongText("path with a trailing slash", "/admin, pathType: Prefix", "/admin/, pathType: ImplementationSpecific"),
	{name: "canary of the site's host", neighbour: true, objects: func(s *site, o *objects) {
		o.neighbour = serviceManifests("next-to-"+s.name, o.neighbourPort) +
			ingress("next-to-"+s.name, "canary", nginxIO+"canary: 'true', "+nginxIO+"canary-weight: '100'", "", s.host(), "/")
	}},
	{name: "same host and path", neighbour: true, objects: func(s *site, o *objects) {
		o.neighbour = serviceManifests("next-to-"+s.name, o.neighbourPort) + ingress("next-to-"+s.name, "copy", "", "", s.host(), "/admin")
	}},
}

func httpRoute(namespace, name, host, path, filters string) string {
	return manifest("gateway.networking.k8s.io/v1", "HTTPRoute", namespace, name, "", fmt.Sprintf(
		"spec: { parentRefs: [ { namespace: edge, name: edge } ], hostnames: [ %s ],"+
			" rules: [ { matches: [ { path: { type: PathPrefix, value: %s } } ], filters: [ %s ], backendRefs: [ { name: web, port: 80 } ] } ] }", host, path, filters))
}

// httpRoutesOf encodes a site in two routes of the Gateway API. They use middlewares of the files.
func (w *world) httpRoutesOf(s *site) *objects {
	o := w.newObjects(s)
	filter := "{ type: ExtensionRef, extensionRef: { group: weir, kind: Middleware, name: " + strings.ReplaceAll(string(s.guard), " ", "-") + " } }"
	o.open = httpRoute(s.name, "open", s.host(), "/", "")
	o.protected = httpRoute(s.name, "admin", s.host(), "/admin", filter)
	return o.withFault(s)
}

var gatewayFaults = []fault{
	wrongText("unknown middleware", "kind: Middleware, name: ", "kind: Middleware, name: no-"),
	wrongText("filter of another group", "group: weir", "group: traefik.io"),
	wrongText("unknown filter", "type: ExtensionRef", "type: ExternalAuth"),
	wrongText("unknown service", "name: web", "name: nowhere"),
	wrongText("invalid regular expression", "type: PathPrefix, value: /admin", "type: RegularExpression, value: '/admin(?!/public)'"),
	{name: "same host and path", neighbour: true, objects: func(s *site, o *objects) {
		o.neighbour = serviceManifests("next-to-"+s.name, o.neighbourPort) + httpRoute("next-to-"+s.name, "copy", s.host(), "/admin", "")
	}},
	{name: "service of the site's namespace", neighbour: true, objects: func(s *site, o *objects) {
		o.neighbour = strings.Replace(httpRoute("next-to-"+s.name, "route", s.neighbourHost(), "/", ""), "name: web", "name: web, namespace: "+s.name, 1)
	}},
}
