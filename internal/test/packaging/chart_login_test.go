//go:build system

package packaging_test

import (
	"strings"
	"testing"

	"github.com/weirlb/weir/internal/test/weirtest"
)

// The chart requires a login whatever else is enabled, and gives the token to the commands in its pods.
func TestChartRequiresALogin(t *testing.T) {
	for _, values := range []string{"metrics.enabled=false", "metrics.enabled=true", "cluster.enabled=true,cluster.existingSecret=own"} {
		manifests := weirtest.Run(t, "/opt/weir-test-deps-helm/bin/helm", "template", "weir", "../../../charts/weir", "--set", values)
		for _, want := range []string{
			"login: always", "publicProbes: true", "file: /etc/weir-secrets/admin", "role: full", "chart-secret, weir, admin, operator",
			"name: WEIR_TOKEN", "mountPath: /etc/weir-secrets", "{ key: admin, path: admin }", "key: operator } } }", "fsGroup: 65532",
		} {
			if !strings.Contains(manifests, want) {
				t.Errorf("%s: the manifests lack %q", values, want)
			}
		}
		if open := values == "metrics.enabled=true"; strings.Contains(manifests, ":9901") != open || strings.Contains(manifests, "publicMetrics") != open {
			t.Errorf("%s: wrong address or access to metrics:\n%s", values, manifests)
		}
	}
}
