//go:build system

package packaging_test

import (
	"path/filepath"
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
	"github.com/weirlb/weir/internal/versioninfo"
)

const chartIngress = `
apiVersion: networking.k8s.io/v1
kind: Ingress
metadata: { name: chart }
spec: { ingressClassName: chart, rules: [ { host: chart.example, http: { paths: [ { path: /, pathType: Prefix, backend: { service: { name: site, port: { number: 8080 } } } } ] } } ] }
`

// importForCharts imports the image of a test release, and also gives it the charts' default tag.
func importForCharts(h *containertest.Host, image string) {
	const name = "docker.io/library/weir:"
	h.Import(image)
	h.Run("ctr", "-n", "k8s.io", "images", "tag", "--force", name+"latest", name+versioninfo.Number)
}

// checkChart installs the Helm chart with most of its parts in a cluster that has the image of weir, the service site and the Gateway API. Then weir
// serves an ingress, knows its other pods, and has all rights that it needs. Upgrades keep the keys, also from version 0.4.0.
func checkChart(t *testing.T, h *containertest.Host) {
	t.Helper()
	chart, err := filepath.Abs("../../../charts/weir")
	if err != nil {
		t.Fatal(err)
	}
	helm := func(args ...string) {
		t.Helper()
		h.Run("/opt/weir-test-deps-helm/bin/helm", append(args, "chart", chart, "--namespace=chart", "--wait", "--timeout=5m", "--set",
			"gatewayAPI.className=chart,ingress.enabled=true,ingress.className=chart,cluster.enabled=true,metrics.enabled=true,service.type=ClusterIP")...)
	}
	kubectl := func(args ...string) string {
		t.Helper()
		return h.Run("kubectl", append([]string{"--namespace=chart"}, args...)...)
	}
	earlier := filepath.Join(chart, "../../internal/test/packaging/testdata/chart-0.4.0")
	h.Run("/opt/weir-test-deps-helm/bin/helm", "install", "chart", earlier, "--namespace=chart", "--create-namespace")
	keys := kubectl("get", "secret/chart-weir", "-o", "jsonpath={.data}")
	helm("upgrade")
	h.Run("sh", "-c", `printf '%s' "$0" | kubectl apply --validate=strict -f -`, chartIngress)
	address := kubectl("get", "service", "chart-weir", "-o", "jsonpath={.spec.clusterIP}")
	weirtest.Eventually(t, soon, func() bool {
		out, _ := h.TryRun("curl", "-sS", "--max-time", "30", "-H", "Host: chart.example", "http://"+address+"/")
		return out == "hello from a pod"
	}, "the ingress is served")
	weir := func(args ...string) string {
		t.Helper()
		return kubectl(append([]string{"exec", "deployment/chart-weir", "--", "weir"}, args...)...)
	}
	weirtest.Eventually(t, soon, func() bool { return strings.Count(weir("cluster", "nodes"), " alive") == 2 }, "the pods of weir know each other")
	if sources := weir("discovery"); !strings.Contains(sources, "kubernetesingress") || strings.Contains(sources, "forbidden") || strings.Contains(sources, "failed") {
		t.Errorf("weir discovery:\n%s", sources)
	}
	weir("health", "--live")
	weir("reload") // the token in the pod has the role full
	state := func() string {
		return kubectl("get", "secret/chart-weir", "deployment/chart-weir", "-o", "jsonpath={range .items[*]}{.data}{.metadata.generation}{end}")
	}
	before := state()
	helm("upgrade")
	if after := state(); after != before || !strings.HasPrefix(after, keys) {
		t.Errorf("an upgrade to the same values changes the keys or the pods: %s, before %s", after, before)
	}
}
