package gateway

import (
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/weirlb/weir/internal/provider/kubernetes"
)

// grammar generates objects with few distinct names, so that they often interact. <a|b> is a random choice, and $NAME
// is another entry.
var grammar = map[string]string{
	"NS":   `<a|a|a-b>`,
	"AGE":  `creationTimestamp: "203<0|1|2>-01-01T00:00:00Z"`,
	"META": `namespace: $NS, name: <c|b-c|d|e>, $AGE`,
	"SVC":  `<s|t|u>`,
	"HOST": `<a.x|a.x|b.x|www.a.x|c.a.x|a.y|b.y|a.z|<*.x|*.a.x|*.y>|*.x>`,

	"Service": `metadata: { namespace: $NS, name: <$SVC|$SVC|$SVC|weir>, annotations: {
		<|||` + traefik + `service.middlewares: m@file> } },
		spec: { clusterIP: <None|10.1.0.<1|2>>, ports: [ { port: <80|80|80|81> } ] }`,
	"EndpointSlice": `metadata: { namespace: $NS, name: <s|t|u>, labels: { kubernetes.io/service-name: <$SVC|$SVC|weir> } },
		addressType: IPv4, ports: [ { port: <80|443> } ], endpoints: [ $POD, $POD ]`,
	"POD": `{ addresses: [ 10.0.0.<1|2|3|4> ], zone: <p|q>, hints: { forZones: [ { name: <p|q> } ] },
		targetRef: { kind: Pod, name: <self|o|o|o|o|o> } }`,
	"Secret":       `metadata: { namespace: $NS, name: <k|l> }, data: { <$PAIR|$PAIR|> }`,
	"OpaqueSecret": `metadata: { namespace: $NS, name: <l|m> }, data: { auth: <YTpiCg==|YzpkCg==>, <|ca.crt: $CERT> }`,
	"ConfigMap":    `metadata: { namespace: $NS, name: ca }, data: { ca.crt: <$PEM|$PEM|none> }`,
	"DataMap": `metadata: { namespace: a, name: <nginx|tcp|headers> },
		data: { <|X-A: <a|b>|block-cidrs: 10.0.0.0/8|"5432": "a/s:80"|ssl-redirect: "false"> }`,
	"Namespace": `metadata: { name: $NS, labels: { open: <y|y|n>es } }`,

	"GatewayClass": `metadata: { name: weir }, spec: { controllerName: ` + Controller + `<|||||-other> }`,
	"Gateway": `metadata: { namespace: a, name: <g|g|h>, $AGE }, spec: { gatewayClassName: weir,
		<||tls: { backend: { clientCertificateRef: { name: l } } },> allowedListeners: $FROM, listeners: [
		{ name: http, port: 80, protocol: HTTP, allowedRoutes: $FROM }, $LISTENER,
		{ name: tls, port: 53, protocol: TLS, allowedRoutes: $FROM,
		  tls: { mode: <Passthrough|Terminate, certificateRefs: [ { name: k } ]> } },
		{ name: tcp, port: 5432, protocol: TCP, allowedRoutes: $FROM } ] }`,
	"LISTENER": `{ name: host, hostname: "$HOST", allowedRoutes: $FROM, <port: 80, protocol: HTTP|
		port: 443, protocol: HTTPS, tls: { certificateRefs: [ { name: k, namespace: $NS } ] }> }`,
	"FROM":        `{ namespaces: { from: <All|All|Same|Selector>, selector: { matchLabels: { open: "yes" } } } }`,
	"ListenerSet": `metadata: { namespace: $NS, name: g }, spec: { parentRef: { name: g, namespace: a }, listeners: [ $LISTENER ] }`,
	"ReferenceGrant": `metadata: { namespace: $NS, name: <c|d> }, spec: { to: [ { group: "", kind: <Service|Service|Secret> } ],
		from: [ { group: ` + group + `, kind: <HTTPRoute|HTTPRoute|Gateway>, namespace: $NS } ] }`,
	"BackendTLSPolicy": `metadata: { $META }, spec: { targetRefs: [ { group: "", kind: Service, name: $SVC } ],
		validation: { hostname: a.x, caCertificateRefs: [ { group: "", kind: ConfigMap, name: ca } ] } }`,
	"ROUTE":   `metadata: { $META }, spec: { parentRefs: [ $PARENT <||, $PARENT> ], hostnames: [ <|"$HOST"|"$HOST"|"$HOST", "$HOST"> ]`,
	"PARENT":  `{ namespace: a, name: <g|g|g|h|g, kind: ListenerSet|g, sectionName: http> }`,
	"BACKEND": `{ name: $SVC, port: 80 <|, namespace: $NS> }`,
	"HTTPRoute": `$ROUTE, rules: [ { matches: [ { path: { value: </|/|/a|/b> } } ], backendRefs: [ $BACKEND <|, $BACKEND> ],
		<||sessionPersistence: { }|filters: [ { type: ExternalAuth, externalAuth: { protocol: HTTP, backendRef: $BACKEND } } ]|
		filters: [ { type: <RequestMirror|Unknown>, requestMirror: { backendRef: $BACKEND } } ]> } ] }`,
	"GRPCRoute": `$ROUTE, rules: [ { backendRefs: [ $BACKEND <|, $BACKEND> ] } ] }`,
	"TLSRoute":  `$GRPCRoute`,
	"TCPRoute":  `$GRPCRoute`,

	"IngressClass": `metadata: { name: <nginx|other> }, spec: { controller: <` + nginxController + `|` + Controller + `> }`,
	"Ingress": `metadata: { $META, annotations: { <|$NGINX,|$NGINX,> <|$TRAEFIK> } }, spec: {
		ingressClassName: <$CLASS|$CLASS|$CLASS|$CLASS|$CLASS|other>, <||||defaultBackend: $TO,>
		<||tls: [ { hosts: [ <|"$HOST"|"$HOST"> ], secretName: <k|l> } ],> rules: [ $RULE <|||, $RULE> ] }`,
	"RULE": `{ host: "<$HOST|$HOST|$HOST|$HOST|$HOST|$HOST|>",
		http: { paths: [ { path: </|/|/admin>, pathType: <Prefix|Prefix|Exact>, backend: $TO } ] } }`,
	"TO": `{ service: { name: $SVC, port: { number: 80 } } }`,
	"NGINX": strings.ReplaceAll(`<~canary: "true", ~canary-weight: "20", ~canary-by-header: X|~canary: "true", ~canary-weight: "100"|
		~auth-type: basic, ~auth-secret: <l|m>|~whitelist-source-range: 10.0.0.0/8|~server-alias: "$HOST"|
		~from-to-www-redirect: "true"|~use-regex: "true"|~auth-tls-secret: $NS/<l|m>|~ssl-passthrough: "true"|
		~server-snippet: "<deny all;|unknown;>"|~app-root: /app|~default-backend: $SVC|~enable-cors: "true"|~affinity: cookie|
		~auth-url: "http://auth.x", ~auth-proxy-set-headers: a/headers>`, "~", nginx),
	"TRAEFIK": traefik + `router.<tls: "true"|tls.options: <m|n>@file|middlewares: m@file|priority: "<1|99>"|entrypoints: <web|secure>>`,

	"REF":    `{ name: <c|b-c|d> <|, namespace: $NS> }`,
	"TARGET": `{ <name: $SVC, port: 80 <|, passHostHeader: false|, serversTransport: c>|name: <c|b-c>, kind: TraefikService> }`,
	"IngressRoute": `metadata: { $META }, spec: { <|||||ingressClassName: other,> <|parentRefs: [ $REF ],>
		<|tls: { secretName: <k|l>, options: $REF },> routes: [ $MATCH <|, $MATCH> ] }`,
	"MATCH":            "{ match: 'Host(`$HOST`)', middlewares: [ <|$REF> ], services: [ <|$TARGET|$TARGET, $TARGET> ] }",
	"IngressRouteTCP":  `$IngressRoute`,
	"Middleware":       `metadata: { $META }, spec: { <basicAuth: { secret: <l|m> }|chain: { middlewares: [ $REF ] }|errors: { service: $TARGET }> }`,
	"TraefikService":   `metadata: { $META }, spec: { weighted: { services: [ $TARGET, $TARGET ] } }`,
	"ServersTransport": `metadata: { $META }, spec: { rootCAs: [ { <configMap: ca|secret: m> } ] }`,
	"TLSOption":        `metadata: { namespace: $NS, name: <default|c|b-c>, $AGE }, spec: { clientAuth: { secretNames: [ <l|m> ] } }`,
	"TLSStore":         `metadata: { namespace: $NS, name: default, $AGE }, spec: { defaultCertificate: { secretName: <k|l> } }`,
}

var grammarEntry, grammarChoice = regexp.MustCompile(`\$\w+`), regexp.MustCompile(`<[^<>]*>`)

// randomCluster is a cluster whose objects change at random.
type randomCluster struct {
	*rand.Rand
	t       *testing.T
	entries map[string]string            // in addition to grammar
	objects map[string]kubernetes.Object // by kind, namespace and name
}

func (c *randomCluster) expand(text string) string {
	for strings.Contains(text, "<") {
		text = grammarChoice.ReplaceAllStringFunc(text, func(choice string) string {
			all := strings.Split(choice[1:len(choice)-1], "|")
			return all[c.IntN(len(all))]
		})
	}
	return grammarEntry.ReplaceAllStringFunc(text, func(name string) string {
		return c.expand(grammar[name[1:]]) + c.entries[name[1:]]
	})
}

// change adds, replaces or deletes an object.
func (c *randomCluster) change(kind string, remove bool) {
	o := map[string]kubernetes.Object{
		"Service": new(Service), "EndpointSlice": new(EndpointSlice), "Secret": new(Secret), "DataMap": new(DataMap),
		"OpaqueSecret": new(OpaqueSecret), "ConfigMap": new(ConfigMap), "Namespace": new(Namespace),
		"GatewayClass": new(GatewayClass), "Gateway": new(Gateway), "ListenerSet": new(ListenerSet),
		"ReferenceGrant": new(ReferenceGrant), "BackendTLSPolicy": new(BackendTLSPolicy), "Ingress": new(Ingress),
		"IngressClass": new(IngressClass),
	}[kind]
	if slices.Contains(customKinds, kind) {
		o = &Custom{Kind: kind}
	} else if o == nil {
		o = &Route{Kind: kind}
	}
	var document any
	manifest := c.expand("{ $" + kind + " }")
	if err := yaml.Unmarshal([]byte(manifest), &document); err != nil {
		c.t.Fatalf("%s: %v", manifest, err)
	}
	c.decode(document, o)
	o.Trim()
	key := fmt.Sprint(kind, " ", o.Meta().Namespace, " ", o.Meta().Name)
	c.objects[key] = o
	if remove {
		delete(c.objects, key)
	}
}

func (c *randomCluster) decode(document, into any) {
	text, _ := json.Marshal(document)
	if err := json.Unmarshal(text, into); err != nil {
		c.t.Fatalf("%s: %v", text, err)
	}
}

func (c *randomCluster) snapshot() *Cluster {
	all := new(Cluster)
	for _, key := range slices.Backward(slices.Sorted(maps.Keys(c.objects))) {
		all.put(c.objects[key])
	}
	return all
}
