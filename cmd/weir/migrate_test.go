package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestMigrateIngress(t *testing.T) {
	const manifest = `
apiVersion: v1
kind: List
items:
- apiVersion: networking.k8s.io/v1
  kind: Ingress
  metadata:
    name: site
    namespace: shop
    annotations: { nginx.ingress.kubernetes.io/rewrite-target: /$1, nginx.ingress.kubernetes.io/SNIPPET: "x", kubernetes.io/ingress.class: nginx }
- { apiVersion: v1, kind: Service, metadata: { name: site } }
`
	run := func(text string, args ...string) (int, string) {
		file := filepath.Join(t.TempDir(), "site.yaml")
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		var out strings.Builder
		code := execute(append([]string{"migrate", "ingress", file}, args...), &out, &out)
		return code, out.String()
	}
	code, out := run(strings.Replace(manifest, "SNIPPET", "configuration-snippet", 1))
	if code != exitFailure || !strings.Contains(out, "configuration-snippet  not supported") || strings.Contains(out, "rewrite-target") || !strings.Contains(out, "1 ingress; annotations: 1 translated") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if code, out = run(strings.Replace(manifest, "SNIPPET", "proxy-buffering", 1), "--all"); code != exitOK || !strings.Contains(out, "rewrite-target") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if got := strings.Count(out, "X-Accel-Redirect"); got != 1 {
		t.Errorf("got %d notes on X-Accel-Redirect, want 1:\n%s", got, out)
	}
	const service = "- { apiVersion: v1, kind: Service, metadata: { name: web, namespace: shop, annotations: { konghq.com/plugins: key-auth } } }\n"
	const backend = "  spec: { defaultBackend: { service: { name: web, port: { number: 80 } } } }\n"
	closed := strings.NewReplacer(`SNIPPET: "x"`, `configuration-snippet: "include /access;"`, "- { apiVersion: v1", backend+service+"- { apiVersion: v1").Replace(manifest)
	if code, out = run(closed); code != exitFailure || !strings.Contains(out, "so all requests are refused") || !strings.Contains(out, "konghq.com/plugins of Service web") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	rejected := strings.Replace(manifest, `SNIPPET: "x"`, `auth-url: "http://login/", nginx.ingress.kubernetes.io/auth-method: a b`, 1)
	if code, out = run(rejected); code != exitFailure || !strings.Contains(out, "forwardAuth.method") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	const settings = "- { kind: ConfigMap, metadata: { name: nginx, namespace: edge }, data: { use-proxy-protocol: 'true' } }\n"
	code, out = run(strings.Replace(manifest, "SNIPPET", "proxy-buffering", 1)+settings, "--configmap", "edge/nginx")
	if code != exitFailure || !strings.Contains(out, "proxyProtocol.trustedIPs") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
	if code, out = run("kind: Service"); code != exitFailure || !strings.Contains(out, "no ingresses") {
		t.Errorf("exit code %d:\n%s", code, out)
	}
}
