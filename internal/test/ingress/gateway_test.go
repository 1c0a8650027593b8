package ingress

import (
	"fmt"
	"testing"
)

func TestGatewayFeatures(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	add := func(kind, metadata, spec string) {
		w.api.Apply(fmt.Sprintf("{apiVersion: gateway.networking.k8s.io/v1, kind: %s, metadata: {%s}, spec: {%s}}",
			kind, metadata, spec))
	}
	route := func(name, rule string) {
		add("HTTPRoute", "namespace: shop, name: "+name,
			"parentRefs: [{name: edge}], hostnames: ["+name+".test], rules: [{"+rule+"}]")
	}
	https := "port: " + portOf(w.secure) + ", protocol: HTTPS, tls: {certificateRefs: [{name: site}]}"
	add("GatewayClass", "name: weir", "controllerName: github.com/weirlb/weir")
	add("Gateway", "namespace: shop, name: edge", "gatewayClassName: weir, listeners: [{name: http, protocol: HTTP, port: "+
		portOf(w.plain)+"}, {name: all, "+https+"}, {name: one, hostname: retry.test, "+https+"}]")
	const main = "backendRefs: [{name: main, port: 80}], "
	auth := func(settings string) string {
		return main + "filters: [{type: ExternalAuth, externalAuth: {" + settings + "}}]"
	}
	route("retry", main+"retry: {attempts: 3}")
	route("timeout", main+"retry: {attempts: 30}, timeouts: {backendRequest: 1s}")
	route("session", "backendRefs: [{name: both, port: 80}, {name: other, port: 80}], "+
		"sessionPersistence: {sessionName: s, absoluteTimeout: 1h, cookieConfig: {lifetimeType: Permanent}}")
	route("auth", auth("protocol: HTTP, backendRef: {name: login, port: 80}, "+
		"http: {path: /check, allowedHeaders: [Cookie, Login-Status]}"))
	route("grpc", auth("protocol: GRPC, backendRef: {name: login, port: 80}"))
	route("foreign", auth("protocol: HTTP, backendRef: {name: other, namespace: bank, port: 80}"))
	const config = "providers: {kubernetesGateway: {endpoint: %API}}"
	first := w.start(config)
	w.await("retry.test", "/", "200")
	w.check(t, "auth.test", `
		http://retry.test/reset => 200
		http://timeout.test/slow => 200
		http://session.test/ => Set-Cookie: s=*; Max-Age=3600; HttpOnly
		https://retry.test/ => 200
		https://retry.test/ | Sni: session.test => 421
		https://session.test/ | Sni: retry.test => 421
		https://session.test/ | Sni: auth.test => 200
		/ => 401
		/ | Login-Status: 204 => 403
		PUT /a?b | Cookie: session=1 | Show: Cookie => >Seen: PUT /check/a?b | >Remote-User: ann
		http://grpc.test/ | Cookie: session=1 => 500
		http://foreign.test/ => 500`)
	session := w.checkSessions(t, "session.test")
	first.Kill()
	w.start(config)
	w.await("retry.test", "/", "200")
	w.check(t, "session.test", session) // another weir accepts the cookies
	w.service("shop/login", w.pod("moved", nil))
	w.await("auth.test", "/", "200")
}
