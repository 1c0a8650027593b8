//go:build system && scale

package packaging_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/weirlb/weir/internal/test/containertest"
	"github.com/weirlb/weir/internal/test/weirtest"
)

// TestKubernetesScale measures weir in a cluster with many services, and checks that no request fails during a rolling update, nor while the API server
// is away, restarts and is slow. It is away for 15 seconds, or as long as WEIR_API_AWAY says; WEIR_SERVICES is the number of services, and WEIR_STEPS an
// expression for the steps to take. To run it:
// go test -tags system,scale -run TestKubernetesScale -timeout 1h -v ./internal/test/packaging. See clusterload_test.go.
func TestKubernetesScale(t *testing.T) {
	dir := t.TempDir()
	config, out := filepath.Join(dir, "weir.yaml"), filepath.Join(dir, "out")
	if err := os.WriteFile(config, []byte("admin: { address: '127.0.0.1:9080' }\nentryPoints: { web: { address: ':8000' } }\nproviders: { kubernetesGateway: {} }\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	weir := weirtest.Binary(t)
	h := containertest.Kubernetes(t)
	h.Run("ip", "route", "add", "local", "10.50.0.0/15", "dev", "lo") // of all pods
	h.Run("kubectl", "apply", "--server-side", "-f", gatewayAPI(t, "standard"))
	h.Run("kubectl", "wait", "--for=condition=Established", "--timeout=5m", "crd", "--all")
	h.Run("sh", "-c", `(env "$1" "$2" "$3" "$4" >"$0" 2>&1; echo "ended: $?" >>"$0") &`,
		out, loadVariable+"=cluster", os.Args[0], weir, config)
	weirtest.WatchLogFile(t, config+".log")
	var text string
	weirtest.Eventually(t, 40*time.Minute, func() bool {
		all, _ := os.ReadFile(out)
		text = string(all)
		return strings.Contains(text, "\nended: ")
	}, "the measurement ends")
	t.Logf("%s", text)
	if !strings.HasSuffix(text, "\nended: 0\n") {
		log, _ := os.ReadFile(config + ".log")
		t.Errorf("it has failed; the log of weir ends with\n%s", log[max(0, len(log)-5000):])
	}
}
