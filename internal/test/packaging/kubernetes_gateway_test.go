//go:build system

package packaging_test

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// gatewayAPI returns the directory with the definitions of the Gateway API. channel is standard or experimental.
func gatewayAPI(t *testing.T, channel string) string {
	t.Helper()
	out, err := exec.Command("go", "-C", "../../../tools/gatewayapi", "list", "-f", "{{.Module.Dir}}", "sigs.k8s.io/gateway-api/pkg/consts").Output()
	if err != nil {
		t.Fatalf("find the Gateway API: %v", err)
	}
	return filepath.Join(strings.TrimSpace(string(out)), "config/crd", channel)
}

// checkGatewayExample applies the example for the Gateway API in a cluster that has the image of weir and the service site. It also checks that
// the rights in the example are enough.
func checkGatewayExample(t *testing.T, h *containertest.Host) {
	t.Helper()
	example, err := filepath.Abs("../../../examples/kubernetes-gateway")
	if err != nil {
		t.Fatal(err)
	}
	h.Run("kubectl", "apply", "--server-side", "-f", gatewayAPI(t, "standard"))
	h.Run("kubectl", "wait", "--for=condition=Established", "--timeout=5m", "crd", "--all")
	h.Run("kubectl", "apply", "-f", filepath.Join(example, "weir.yaml"), "-f", filepath.Join(example, "site.yaml"))
	h.Run("kubectl", "rollout", "status", "--namespace=weir", "--timeout=5m", "deployment/weir")
	address := h.Run("kubectl", "get", "service", "weir", "--namespace=weir", "-o", "jsonpath={.spec.clusterIP}")
	ask := func(args ...string) string {
		out, _ := h.TryRun("curl", append([]string{"-sS", "--max-time", "30", "--resolve", "site.example.com:80:" + address, "--resolve", "site.example.com:443:" + address}, args...)...)
		return out
	}
	weirtest.Eventually(t, soon, func() bool { return ask("http://site.example.com/") == "hello from a pod" }, "the route is served")
	began := time.Now()
	h.Run("kubectl", "wait", "--for=condition=Accepted", "--timeout=5m", "gateway/edge", "gatewayclass/weir")
	h.Run("kubectl", "wait", "--for=jsonpath={.status.parents[0].conditions[?(@.type==\"ResolvedRefs\")].status}=True", "--timeout=5m", "httproute/site")
	t.Logf("the status was there %s after the first answer", time.Since(began))

	ca := weirtest.CA(t)
	cert := ca.Server("site.example.com")
	h.Run("kubectl", "create", "secret", "tls", "site", "--cert", cert.CertFile, "--key", cert.KeyFile)
	h.Run("kubectl", "patch", "gateway", "edge", "--type=json", "-p",
		`[{"op":"add","path":"/spec/listeners/-","value":{"name":"https","port":443,"protocol":"HTTPS","tls":{"certificateRefs":[{"name":"site"}]}}}]`)
	weirtest.Eventually(t, soon, func() bool { return ask("--cacert", ca.File, "https://site.example.com/") == "hello from a pod" }, "the certificate of the Secret is used")

	sources := h.Run("kubectl", "exec", "--namespace=weir", "deployment/weir", "--", "weir", "discovery")
	if !strings.Contains(sources, "kubernetesgateway") || strings.Contains(sources, "forbidden") || strings.Contains(sources, "failed") {
		t.Errorf("weir discovery:\n%s", sources)
	}
}
