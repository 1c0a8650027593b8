package ingress

import (
	"net"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/weirtest"
)

func portOf(address string) string { return address[strings.LastIndexByte(address, ':')+1:] }

func TestControllerSettings(t *testing.T) {
	t.Parallel()
	w, streams := newWorld(t), weirtest.FreeAddr(t)
	pod, err := net.ListenUDP("udp", &net.UDPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		t.Fatal(err)
	}
	defer pod.Close()
	w.serviceFor("UDP", "shop/dns", pod.LocalAddr().(*net.UDPAddr).Port)
	w.configMap("edge/tcp", object{portOf(streams): "shop/other:80"})
	w.configMap("edge/udp", object{portOf(streams): "shop/dns:80"})
	w.publish("a.test", ingress{},
		ingress{Paths: []string{"/open"}, Annotations: map[string]string{"enable-global-auth": "false"}},
		ingress{Paths: []string{"/snippet"}, Annotations: map[string]string{"configuration-snippet": "expires 1;"}})
	w.names = append(w.names, "%STREAMS", streams)
	weir := w.start(`
  tcp: {address: "%STREAMS"}
  udp: {address: "%STREAMS/udp"}
providers:
  providersThrottleDuration: 0s
  kubernetesIngressNGINX:
    {endpoint: %API, configMap: edge/nginx, tcpServicesConfigMap: edge/tcp, udpServicesConfigMap: edge/udp,
     defaultSSLCertificate: shop/site, defaultBackendService: shop/other, httpsEntryPoint: websecure}`)
	defer weir.Kill()                 // a graceful stop waits for the UDP flow
	w.await("a.test", "/open", "403") // the ConfigMap is missing
	w.configMap("edge/nginx", object{
		"global-auth-url": "http://%LOGIN/", "global-auth-response-headers": "Remote-User", "proxy-body-size": "1k",
		"hsts-max-age": "5", "hsts-include-subdomains": "false", "add-headers": "shop/headers", "hide-headers": "Secret",
		"proxy-set-headers": "shop/headers", "block-user-agents": "~*bot", "use-gzip": "true", "gzip-min-length": "1",
		"server-snippet": "location ~ /metrics { return 410; }",
	})
	w.await("a.test", "/open", "200")
	w.check(t, "a.test", `
		/ => 401
		/ | Cookie: session=1 => >Remote-User: ann
		/snippet | Cookie: session=1 => 403
		https://HOST/open => certificate [*.shop.test] | Strict-Transport-Security: max-age=5
		/open | Send-Secret: a => X-Shared: HOST | >X-Shared: HOST | !Secret: *
		/open | User-Agent: A Bot => 403
		/open | Accept-Encoding: gzip => Content-Encoding: gzip
		/open/metrics => 410
		POST /open | Size: 2000 => 413
		http://unknown.test/a | Cookie: session=1 => other /a
		http://HOST:443/open => !200`)
	w.configMap("edge/nginx", object{"whitelist-source-range": "192.0.2.0/24"})
	w.await("a.test", "/open", "403")

	w.plain = streams
	w.check(t, "a.test", "/ => other / | !>X-Forwarded-For: *")
	client, err := net.Dial("udp", streams)
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	_, _ = client.Write([]byte("query"))
	_ = pod.SetReadDeadline(time.Now().Add(time.Minute))
	if _, err := pod.Read(make([]byte, 16)); err != nil {
		t.Errorf("udp-services: %v", err)
	}
}

// An Ingress must not lift the client certificates that the operator requires.
func TestAnnotationsKeepOperatorsTLS(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.publish("a.test", ingress{Annotations: map[string]string{"auth-tls-secret": "ca", "auth-tls-verify-client": "optional"}})
	w.publish("b.test", ingress{Annotations: map[string]string{"ssl-passthrough": "true"}, Paths: []string{"/ tls"}})
	w.start("tls: {options: {default: {clientAuth: {caFiles: ['%CA']}}}}\nproviders: {kubernetesIngressNGINX: {endpoint: %API}}")
	w.await("", "https://a.test/ | Cert: ann", "200")
	w.check(t, "", "https://a.test/ => closed\nhttps://b.test/ => closed")
}

func TestOriginalForwardedFor(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.publish("a.test", ingress{})
	trusting := weirtest.FreeAddr(t)
	w.start("  trusting: {address: '" + trusting + "', forwardedHeaders: {trustedIPs: [127.0.0.1]}}\n" +
		"providers: {kubernetesIngressNGINX: {endpoint: %API}}")
	w.await("a.test", "/", "200")
	const request = "/ | X-Forwarded-For: 192.0.2.1 | X-Original-Forwarded-For: 192.0.2.2"
	w.check(t, "a.test", request+" => 200 | !>X-Original-Forwarded-For: *")
	w.plain = trusting
	w.check(t, "a.test", request+" => >X-Original-Forwarded-For: 192.0.2.1")
}

func TestRivalClassIsLogged(t *testing.T) {
	t.Parallel()
	w := newWorld(t)
	w.publish("a.test", ingress{})
	w.api.Apply(`{apiVersion: networking.k8s.io/v1, kind: Ingress, metadata: {namespace: shop, name: rival},
  spec: {ingressClassName: traefik, rules: [{host: a.test, http: {paths: [
    {path: /, pathType: Prefix, backend: {service: {name: other, port: {number: 80}}}}]}}]}}`)
	weir := w.start(`providers:
  kubernetesIngressNGINX: {endpoint: %API}
  kubernetesIngress: {endpoint: %API, ingressClass: traefik}`)
	w.await("a.test", "/", "200")
	weir.Stop()
	if got, want := weir.Log(), "has the same host and path"; !strings.Contains(got, want) {
		t.Errorf("got the log\n%s\nwant %q", got, want)
	}
}
